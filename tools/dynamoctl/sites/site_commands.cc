// dynamoctl site, and type share.
#include <fmt/ranges.h>

#include <CLI/CLI.hpp>
#include <random>
#include <thread>

#include "common/admin/client.h"
#include "tools/dynamoctl/commands.h"
#include "tools/dynamoctl/output_text.h"
#include "tools/dynamoctl/sites/certificates.h"

namespace dynamo::ctl {
namespace {

std::string StateOfSite(const admin::Sites& all, const admin::Sites::Site& site) {
  if (site.partitions_to_compare == 0 || (site.state != "seeding" && site.state != "comparing")) return site.state;
  return fmt::format("{}: {} of {} partitions left", site.state, site.partitions_to_compare, all.partitions);
}

std::string NameOfOwnSite(const admin::Sites& all) {
  return all.name + (all.stale ? " (STALE)" : all.drained ? " (DRAINED)" : "");
}

Status PrintSites(const Settings& settings, const admin::Sites& all) {
  if (settings.json()) return PrintJson(settings, ToJson(all));
  std::ostream& out = *settings.out;
  out << (all.name.empty() ? "This cluster has no other sites; see dynamoctl site add"
                           : "This is site " + NameOfOwnSite(all))
      << '\n';
  std::vector<Row> rows;
  for (const admin::Sites::Site& site : all.sites)
    rows.push_back({site.name, admin::LagText(site.lag_ms), StateOfSite(all, site),
                    site.types.empty() ? "-" : fmt::to_string(fmt::join(site.types, ", ")), site.address});
  if (!rows.empty()) PrintTable(out, {"SITE", "LAG", "STATE", "TYPES", "ADDRESS"}, rows);
  for (const admin::Sites::Site& site : all.sites) {
    if (!site.message.empty()) out << fmt::format("{}: {}\n", site.name, site.message);
    for (const std::string& warning : site.warnings) out << fmt::format("{}: warning: {}\n", site.name, warning);
    for (const admin::Sites::Table& table : site.tables)
      out << fmt::format("{}: table {}: {}\n", site.name, table.name, admin::ReplicaText(table));
  }
  if (!all.removed.empty()) out << fmt::format("Removed: {}\n", fmt::join(all.removed, ", "));
  return {};
}

// Each of these operations can be repeated, and one that was undone must take effect again: so the id is new.
Result<admin::Operation> StartSiteOperation(admin::Client& client, const std::string& type,
                                            const admin::SiteOperation& operation) {
  std::random_device random;
  return client.Start(fmt::format("{}-{:08x}{:08x}", type, random(), random()), type, operation);
}

Status CheckSharesAType(const admin::Sites& all) {
  if (std::ranges::any_of(all.sites, [](const auto& site) { return !site.types.empty(); })) return {};
  return Fail(Errc::kConflict, "this cluster shares no bucket type, so no other site has its writes");
}

Status NameUnsharedTypes(const Settings& settings, admin::Client& client, const admin::Sites& all) {
  return client.GetTopology().map([&](const admin::Topology& topology) {
    std::vector<std::string> names;
    for (const auto& type : topology.types) {
      if (all.SharersOf(type.name).empty()) names.push_back(type.name);
    }
    if (!all.SharersOf("tables").empty())
      *settings.err << "dynamoctl: tables without replicas are at no other site, and still take writes\n";
    if (!names.empty())
      *settings.err << fmt::format("dynamoctl: these bucket types are at no other site, and still take writes: {}\n",
                                   fmt::join(names, ", "));
  });
}

// Waits until all sites have what this one has acknowledged so far.
Status AwaitSites(const Settings& settings, bool drains, std::chrono::seconds timeout) {
  using Clock = std::chrono::steady_clock;
  admin::Client client(settings.admin);
  const Result<admin::Sites> before = client.GetSites();
  if (!before) return Fail(before.error());
  if (Status shares = CheckSharesAType(*before); !shares) return shares;
  if (drains) {
    if (const auto started = StartSiteOperation(client, "drain-site", {}); !started) return Fail(started.error());
  }
  for (const Clock::time_point began = Clock::now();; std::this_thread::sleep_for(std::chrono::milliseconds(100))) {
    const Clock::duration waited = Clock::now() - began;
    const Result<admin::Sites> all = client.GetSites();
    if (!all) return Fail(all.error());
    if (drains && !all->drained) return Fail(Errc::kConflict, "the site was resumed meanwhile");
    if (Status shares = CheckSharesAType(*all); !shares) return shares;
    const bool done = std::ranges::all_of(all->sites, [&](const admin::Sites::Site& site) {
      const bool answers = site.state == "replicating" || site.state == "comparing";
      return (site.types.empty() && (drains || site.state != "lists differ")) ||
             (answers && site.lag_ms &&
              std::chrono::milliseconds(*site.lag_ms) <= (drains ? Clock::duration(0) : waited));
    });
    if (!done && waited < timeout) continue;
    if (Status printed = PrintSites(settings, *all); !printed) return printed;
    if (done) return drains ? NameUnsharedTypes(settings, client, *all) : Status();
    return Fail(
        Errc::kTimeout,
        fmt::format("after {} s, not all sites are known to have all writes{}", timeout.count(),
                    drains ? "; this site stays drained: repeat the command, or run dynamoctl site resume" : ""));
  }
}

// Makes the command run an operation of that type, and returns the arguments for its options.
admin::SiteOperation* RunsOperation(CLI::App* command, const Settings* settings, Chosen* chosen,
                                    const std::string& type, const std::string& says) {
  const auto operation = std::make_shared<admin::SiteOperation>();
  command->callback([=] {
    *chosen = [=]() -> Status {
      admin::Client client(settings->admin);
      const auto done = StartSiteOperation(client, type, *operation);
      if (!done) return Fail(done.error());
      if (settings->json()) return PrintJson(*settings, ToJson(*done));
      *settings->out << says << '\n';
      return {};
    };
  });
  return operation.get();
}

void AddWaitingCommands(CLI::App* site, const Settings* settings, Chosen* chosen) {
  const auto seconds = std::make_shared<uint32_t>(600);
  CLI::App* status = site->add_subcommand("status", "Show the lag and the state of each other site");
  const CLI::Option* waits = status->add_flag("--wait")->description(
      "First wait until all sites are seeded, and have what this site has acknowledged so far");
  CLI::App* drain = site->add_subcommand(
      "drain", "Refuse writes to shared bucket types, and wait until the other sites have all earlier ones");
  for (CLI::App* command : {status, drain}) {
    command->add_option("--timeout-seconds", *seconds, "How long to wait")->capture_default_str();
    command->callback([=] {
      *chosen = [=] {
        if (command == drain || waits->count() > 0)
          return AwaitSites(*settings, command == drain, std::chrono::seconds(*seconds));
        return admin::Client(settings->admin).GetSites().and_then(std::bind_front(PrintSites, *settings));
      };
    });
  }
}

}  // namespace

std::string DescribeSites(const admin::Sites& all) {
  std::string text = "Site     " + NameOfOwnSite(all);
  for (const admin::Sites::Site& site : all.sites)
    text += fmt::format("; {}: lag {}, {}{}{}", site.name, admin::LagText(site.lag_ms), site.state,
                        site.warnings.empty() ? "" : ", ", fmt::join(site.warnings, ", "));
  return text + '\n';
}

void AddSiteCommands(CLI::App& app, const Settings* settings, Chosen* chosen) {
  CLI::App* site = app.add_subcommand("site", "Connect this cluster with clusters in other regions");
  site->require_subcommand(1);

  const auto wanted = std::make_shared<SiteCertificates>();
  CLI::App* certificates =
      site->add_subcommand("certificates", "Make a certificate for each site, and their authority unless it exists");
  certificates->add_option("sites", wanted->sites, "Names of the sites")->required()->delimiter(',');
  RefuseEmpty(certificates->add_option("--folder", wanted->folder, "Gets the authority, and a folder for each site"))
      ->capture_default_str();
  certificates->add_flag("--kubernetes", wanted->kubernetes, "Also write the manifest of a Secret for each site");
  certificates->callback([=] { *chosen = [=] { return MakeSiteCertificates(*settings, *wanted); }; });

  CLI::App* add = site->add_subcommand("add", "Add another site, or change its address");
  admin::SiteOperation* operation = RunsOperation(add, settings, chosen, "add-site",
                                                  "The site has this address now; a new site must add this site, too");
  add->add_option("site", operation->site, "Name in the site's certificate")->required();
  add->add_option("address", operation->address, "Its site port, HOST:PORT,...: a load balancer, or some of its nodes")
      ->required();

  AddWaitingCommands(site, settings, chosen);
  RunsOperation(site->add_subcommand("resume", "Take writes again after a drain"), settings, chosen, "resume-site",
                "This site is not drained any more");

  CLI::App* remove = site->add_subcommand("remove", "Remove another site for good; its name cannot be used again");
  operation = RunsOperation(remove, settings, chosen, "remove-site",
                            "Removed here; remove it at each other remaining site, too");
  remove->add_option("site", operation->site, "Name of the site")->required();
  RefuseEmpty(remove->add_option("--type", operation->bucket_type, "Remove it only from this bucket type"));

  CLI::App* share = app.get_subcommand("type")->add_subcommand("share", "Replicate a bucket type between sites");
  operation = RunsOperation(share, settings, chosen, "share-bucket-type",
                            "Shared here; the data flows once each listed site has run the same command");
  share->add_option("name", operation->bucket_type, "Name of the bucket type")->required();
  share->add_option("--sites", operation->sites, "All sites that share it, this one included, as NAME,...")
      ->required()
      ->delimiter(',');
}

}  // namespace dynamo::ctl
