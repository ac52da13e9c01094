#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <chrono>
#include <iterator>
#include <memory>
#include <ostream>
#include <sstream>
#include <string>
#include <vector>

#include "common/admin/client.h"
#include "common/base/text.h"
#include "tools/dynamoctl/commands.h"
#include "tools/dynamoctl/doctor/kubernetes_findings.h"
#include "tools/dynamoctl/output_text.h"

namespace dynamo::ctl {
namespace {

constexpr int kExitCodeOfGraveFindings = 3;
constexpr char kPageOnBackups[] = "docs/production.md#backups";
// A day, and the time that a backup may take.
constexpr std::chrono::hours kBackupAgeMax{30};

struct DoctorArguments {
  std::vector<std::string> backup_urls;
  bool reads_resources = false;
};

// The latest complete backup in any of the places counts.
void CheckBackups(admin::Client* client, const std::vector<std::string>& urls, std::vector<admin::Finding>* found) {
  using namespace std::chrono;
  milliseconds latest{0};
  for (const std::string& url : urls) {
    const Result<admin::Backups> listed = client->GetBackups(url);
    if (!listed) {
      return found->push_back({"backups-unreadable", admin::kGrave,
                               fmt::format("The backups in {} cannot be listed: {}", url, listed.error().message),
                               "Check the URL, and the credentials of the nodes.", "docs/reference/backup.md#s3"});
    }
    for (const admin::Backups::Summary& backup : listed->backups) {
      if (backup.complete && backup.unreadable.empty()) latest = std::max(latest, milliseconds(backup.began_ms));
    }
  }
  const auto age = duration_cast<hours>(system_clock::now().time_since_epoch() - latest);
  if (latest == milliseconds(0)) {
    found->push_back({"no-backup", admin::kGrave, "There is no complete backup in " + admin::NamesText(urls),
                      fmt::format("Check the URL. If it is right, run `dynamoctl backup create {}`.", urls.front()),
                      kPageOnBackups});
  } else if (age >= kBackupAgeMax) {
    found->push_back({"old-backup", admin::kWarning, fmt::format("The latest backup is {} hours old", age.count()),
                      "Make a backup every day.", kPageOnBackups});
  }
}

Result<std::vector<admin::Finding>> Examine(const Settings& settings, DoctorArguments arguments) {
  // The nodes wait for members that do not answer.
  admin::Client client(settings.admin, std::chrono::seconds(60));
  Result<admin::Findings> of_nodes = client.GetFindings();
  if (!of_nodes) return Fail(std::move(of_nodes.error()));
  std::vector<admin::Finding> found = std::move(of_nodes->findings);
  std::vector<std::string>& urls = arguments.backup_urls;
  if (arguments.reads_resources) {
    std::ostringstream text;
    text << settings.in->rdbuf();
    Result<KubernetesFindings> of_resources = ExamineResources(text.view());
    if (!of_resources) return Fail(std::move(of_resources.error()));
    std::ranges::move(of_resources->findings, std::back_inserter(found));
    std::ranges::move(of_resources->backup_urls, std::back_inserter(urls));
  }
  if (urls.empty() && !of_nodes->backup_url.empty()) urls.push_back(of_nodes->backup_url);
  if (!urls.empty()) {
    CheckBackups(&client, urls, &found);
  } else if (!arguments.reads_resources) {
    found.push_back({"backups-unknown", admin::kWarning,
                     "The backups were not checked, because their place is not known",
                     "Name the place with `--backups URL`, or run `kubectl dynamo doctor`. If there is none, make a "
                     "backup every day.",
                     kPageOnBackups});
  }
  admin::SortWorstFirst(&found);
  return found;
}

Status Doctor(const Settings& settings, const DoctorArguments& arguments) {
  const Result<std::vector<admin::Finding>> found = Examine(settings, arguments);
  if (!found) return Fail(found.error());
  const auto grave = std::ranges::count(*found, admin::kGrave, &admin::Finding::level);
  if (grave > 0) *settings.exit_code = kExitCodeOfGraveFindings;
  if (settings.json()) return PrintJson(settings, boost::json::object{{"findings", admin::ToJson(*found)}});
  for (const admin::Finding& one : *found) {
    *settings.out << fmt::format("{:<9}{}\n{:<9}{}\n{:<9}See {}\n", MessageText(one.level), MessageText(one.text), "",
                                 MessageText(one.remedy), "", MessageText(one.page));
  }
  *settings.out << (found->empty() ? "No findings.\n"
                                   : fmt::format("\n{}, {} grave.\n", CountText(found->size(), "finding"), grave));
  return {};
}

}  // namespace

void AddDoctorCommand(CLI::App& app, const Settings* settings, Chosen* chosen) {
  const auto arguments = std::make_shared<DoctorArguments>();
  CLI::App* doctor = app.add_subcommand(
      "doctor",
      "Check the cluster's health, and its set-up against the production checklist; exit code 3: a grave finding");
  RefuseEmpty(
      doctor->add_option("--backups", arguments->backup_urls,
                         "Place of the backups, file:///FOLDER or s3://BUCKET/PREFIX; default: that of a backup "
                         "which a member has made since its start"));
  doctor->add_flag("--kubernetes", arguments->reads_resources,
                   "Also check the Kubernetes resources on standard input, as kubectl dynamo doctor sends them");
  doctor->callback([=] { *chosen = [=] { return Doctor(*settings, *arguments); }; });
}

}  // namespace dynamo::ctl
