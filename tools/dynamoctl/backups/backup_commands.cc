#include <fmt/chrono.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <chrono>
#include <ctime>
#include <memory>
#include <ostream>
#include <random>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "common/admin/client.h"
#include "common/admin/log_window.h"
#include "common/admin/restore_outcome.h"
#include "common/base/text.h"
#include "node/core/redis/key_name.h"
#include "node/core/version/ordered_bucket.h"
#include "tools/dynamoctl/backups/backup_log_command.h"
#include "tools/dynamoctl/commands.h"
#include "tools/dynamoctl/output_text.h"

namespace dynamo::ctl {
namespace {

constexpr std::chrono::milliseconds kAskJobEvery{250};
// A job may take hours, and the node may be slow to answer for a moment.
constexpr int kAsksFailedMax = 20;
constexpr std::chrono::seconds kListTimeout{120};
constexpr int kGapsExitCode = 3;

struct BackupArguments {
  std::string type, operation_id;
  admin::BackupOperation operation;
  std::string at;  // As typed.
};

std::string DrawId(const std::string& type) {
  std::random_device device;
  return fmt::format("{}-{:08x}{:08x}", type, device(), device());
}

std::string TimeText(uint64_t ms) {
  return fmt::format("{:%Y-%m-%d %H:%M:%S}", fmt::gmtime(static_cast<std::time_t>(ms / 1000)));
}

std::string ProgressText(const admin::Backup& job) {
  const std::string waiting = job.error.empty() ? "" : ", waiting: " + job.error;
  if (job.parts == 0) return "starting" + waiting;
  // In steps of ten: each text is a line in the log of a scheduled backup.
  return fmt::format("{} %{}", 10 * job.parts_done / job.parts * 10, waiting);
}

// Polls the job until it ends, and prints its progress.
Result<admin::Backup> WaitForJob(const Settings& settings, admin::Client& client, admin::Backup job) {
  std::string printed;
  int failed = 0;
  while (job.state == "running") {
    const std::string now = ProgressText(job);
    if (now != printed && !settings.json()) *settings.out << now << '\n' << std::flush;
    printed = now;
    std::this_thread::sleep_for(kAskJobEvery);
    auto next = client.GetOperation<admin::Backup>(job.id);
    if (!next && next.error().code == Errc::kNotFound) {
      return Fail(Errc::kUnavailable,
                  "the node has restarted, which ended operation " + job.id + ": repeat the command");
    }
    if (!next && ++failed == kAsksFailedMax) return next;
    if (!next) continue;
    failed = 0;
    job = std::move(*next);
  }
  return job;
}

// " under siblings/carts", or nothing for all objects.
std::string NamesText(const admin::BackupOperation& operation) {
  std::string names;
  for (const std::string* name : {&operation.bucket_type, &operation.bucket, &operation.key}) {
    if (!name->empty()) names += (names.empty() ? " under " : "/") + LineText(*name);
  }
  return names;
}

// The definition of a table is an object too, so a table with one item has two.
std::string ObjectsText(const admin::Backup& job, const admin::BackupOperation& operation) {
  const bool of_tables = job.type == "restore" && (operation.reads_log() || operation.bucket_type == "tables");
  return fmt::format("{}{}, {}", CountText(job.objects, "object"), of_tables ? " (items and table definitions)" : "",
                     BytesText(job.bytes));
}

std::string OutcomeOfLogText(const admin::Backup& job, const admin::BackupOperation& operation) {
  const std::string time = admin::MomentText(job.cut_ms);
  if (admin::RestoredNothing(job)) return fmt::format("the log has no tables{} at {}", NamesText(operation), time);
  return fmt::format("tables as of {}: {} {}", time, ObjectsText(job, operation),
                     operation.dry_run ? "would be restored" : "restored");
}

std::string OutcomeText(const admin::Backup& job, const admin::BackupOperation& operation) {
  if (operation.reads_log()) return OutcomeOfLogText(job, operation);
  const std::string objects = ObjectsText(job, operation);
  if (job.type == "delete-backup") {
    const std::string with = job.deleted.empty() ? "" : fmt::format("{} and ", fmt::join(job.deleted, ", "));
    std::string text = fmt::format("deleted {}{} that no other backup uses", with, CountText(job.parts, "file"));
    for (const std::string& id : job.in_use)
      text += fmt::format("\n{} was not deleted: it is being restored or verified", id);
    return text;
  }
  if (job.type == "verify-backup") {
    const std::string log = job.cut_ms == 0 ? "the log" : "the log up to " + admin::MomentText(job.cut_ms);
    if (job.backup.empty()) return fmt::format("{}: {} read", log, objects);
    return fmt::format("backup {}{}: {} read", job.backup, job.cut_ms == 0 ? "" : " and " + log, objects);
  }
  if (job.type == "restore" && admin::RestoredNothing(job)) {
    const bool may_expire = operation.bucket_type.empty() || redis::HasDatabases(operation.bucket_type);
    return fmt::format("backup {} has no objects{}{}", job.backup, NamesText(operation),
                       may_expire ? ", or only expired Redis keys" : "");
  }
  if (job.type == "restore") {
    return fmt::format("backup {}: {} {}; {} already existed, {} written or deleted since the restore began{}{}",
                       job.backup, objects, operation.dry_run ? "would be restored" : "restored", job.kept, job.younger,
                       job.expired == 0 ? "" : fmt::format(", {} expired", job.expired),
                       job.objects == 0 && job.younger > 0
                           ? ". If a member is down, that includes the minute before: repeat the restore later"
                           : "");
  }
  return fmt::format("backup {}: {}, {} written{}", job.backup, objects, BytesText(job.bytes_written),
                     job.cut_ms == 0 ? "" : "; tables as of " + admin::MomentText(job.cut_ms));
}

// JSON holds only UTF-8.
admin::BackupOperation WithNamesForJson(admin::BackupOperation operation) {
  operation.bucket = PercentEncode(operation.bucket);
  operation.key = PercentEncode(operation.key);
  operation.percent_encoded = true;
  return operation;
}

// After a lost catalog or a take-over, the tables are in the log only before its last hole.
std::string HintAtHole(admin::Client& client, const admin::Backup& job) {
  const Result<admin::Backups> folder = client.GetBackups(job.url);
  if (!folder) return "";
  std::optional<uint64_t> before_hole_ms;
  for (const admin::LogInterval& interval : folder->log) {
    if (interval.latest_ms < job.cut_ms) before_hole_ms = interval.latest_ms;
  }
  if (!before_hole_ms) return "";
  return fmt::format(
      "; the log has a hole before that time, and this restores what it had before the hole: dynamoctl "
      "backup restore {} --at {}",
      job.url, admin::MomentText(*before_hole_ms));
}

Status RunJob(const Settings& settings, const BackupArguments& arguments) {
  admin::Client client(settings.admin);
  const std::string id = arguments.operation_id.empty() ? DrawId(arguments.type) : arguments.operation_id;
  auto job = client.Start<admin::Backup>(id, arguments.type, WithNamesForJson(arguments.operation));
  if (job) job = WaitForJob(settings, client, std::move(*job));
  if (!job) return Fail(job.error());
  if (settings.json()) *settings.out << ToJson(*job) << '\n';
  if (job->state != "done") return Fail(Errc::kUnavailable, job->error);
  if (job->type == "restore" && admin::RestoredNothing(*job) &&
      (!arguments.operation.bucket_type.empty() || arguments.operation.reads_log())) {
    const std::string hint = arguments.operation.reads_log() ? HintAtHole(client, *job) : "";
    return Fail(Errc::kNotFound, OutcomeText(*job, arguments.operation) + hint);
  }
  if (!settings.json()) {
    *settings.out << OutcomeText(*job, arguments.operation) << '\n';
    for (const std::string& note : job->notes) *settings.out << LineText(note) << '\n';
    for (const std::string& gap : job->gaps) *settings.out << "incomplete: " << gap << '\n';
  }
  if (!job->gaps.empty()) *settings.exit_code = kGapsExitCode;
  return {};
}

Status Cancel(const Settings& settings) {
  admin::Client client(settings.admin);
  auto job = client.Start<admin::Backup>(DrawId("cancel-backup"), "cancel-backup", admin::BackupOperation{});
  if (job) job = WaitForJob(settings, client, std::move(*job));
  if (!job) return Fail(job.error());
  if (settings.json()) {
    *settings.out << ToJson(*job) << '\n';
  } else if (job->state == "done") {
    *settings.out << fmt::format("operation {} had already finished\n", job->id);
  } else {
    *settings.out << fmt::format("operation {} has ended: {}\n", job->id, job->error);
  }
  return {};
}

void PrintLogOfFolder(const Settings& settings, const admin::Backups& listed) {
  if (!listed.log_error.empty()) PrintMessage(*settings.err, "the log of tables cannot be read: " + listed.log_error);
  if (!listed.log.empty()) *settings.out << "\nThe log of tables:\n" << DescribeWindow(listed.log, /*current=*/true);
  if (listed.pins.empty()) return;
  std::vector<Row> rows;
  rows.reserve(listed.pins.size());
  for (const admin::Backups::Pin& pin : listed.pins)
    rows.push_back({LineText(pin.id), TimeText(pin.created_ms), LineText(pin.table), LineText(pin.name)});
  *settings.out << '\n';
  PrintTable(*settings.out, {"PIN", "CREATED (UTC)", "TABLE", "NAME"}, rows);
}

Status List(const Settings& settings, const std::string& url) {
  const auto backups = admin::Client(settings.admin, kListTimeout).GetBackups(url);
  if (!backups) return Fail(backups.error());
  if (!backups->log_error.empty()) *settings.exit_code = kGapsExitCode;
  if (settings.json()) return PrintJson(settings, ToJson(*backups));
  if (backups->backups.empty() && backups->log.empty() && url.find("//", url.find("://") + 3) != std::string::npos) {
    *settings.err << "dynamoctl: there is no backup in " << url
                  << "; check the double slash in the path, which is not the same as a single slash\n";
  }
  Row heads{"BACKUP", "BEGAN (UTC)", "TOOK", "OBJECTS", "SIZE", "WRITTEN", "STATE"};
  const bool has_cuts = std::ranges::any_of(backups->backups, [](const auto& backup) { return backup.cut_ms != 0; });
  if (has_cuts) heads.emplace_back("TABLES AS OF");
  std::vector<Row> rows;
  for (const admin::Backups::Summary& backup : backups->backups) {
    if (!backup.unreadable.empty()) {
      rows.push_back({backup.id, "", "", "", "", "", backup.unreadable});
      continue;
    }
    const auto took = static_cast<int64_t>((backup.ended_ms - std::min(backup.began_ms, backup.ended_ms)) / 1000);
    rows.push_back({backup.id, TimeText(backup.began_ms), SecondsText(took), std::to_string(backup.objects),
                    BytesText(backup.bytes), BytesText(backup.bytes_written),
                    backup.complete ? "complete" : "incomplete"});
    if (backup.cut_ms != 0) rows.back().push_back(admin::MomentText(backup.cut_ms));
  }
  PrintTable(*settings.out, heads, rows);
  PrintLogOfFolder(settings, *backups);
  return {};
}

Result<uint64_t> LatestTimeIn(const std::string& url, admin::Client& client) {
  const auto listed = client.GetBackups(url);
  if (!listed) return Fail(listed.error());
  if (!listed->log_error.empty())
    return Fail(Errc::kCorrupt, listed->log_error + "; name a time that backup list shows");
  if (!listed->log.empty()) return listed->log.back().latest_ms;
  return Fail(Errc::kNotFound, fmt::format("there is no log of tables in {}, or it has no base yet", url));
}

// The time that --at names.
Result<uint64_t> TimeToRestore(const BackupArguments& arguments, admin::Client& client) {
  using namespace std::chrono;
  constexpr seconds kClockErrorMax{5};
  if (arguments.at == "latest") {
    if (arguments.operation_id.empty()) return LatestTimeIn(arguments.operation.url, client);
    const auto begun = client.GetOperation<admin::Backup>(arguments.operation_id);
    if (!begun && begun.error().code != Errc::kNotFound) return Fail(begun.error());
    return begun && begun->cut_ms != 0 ? begun->cut_ms : LatestTimeIn(arguments.operation.url, client);
  }
  auto at_ms = admin::ParseMoment(arguments.at);
  const auto now = floor<milliseconds>(system_clock::now().time_since_epoch());
  if (!at_ms || milliseconds(*at_ms) <= now + kClockErrorMax) return at_ms;
  // This machine's clock may be behind.
  if (*at_ms <= LatestTimeIn(arguments.operation.url, client).value_or(0)) return at_ms;
  return Fail(Errc::kInvalidArgument, fmt::format("{} is in the future: it is {} now", admin::MomentText(*at_ms),
                                                  admin::MomentText(static_cast<uint64_t>(now.count()))));
}

// Says first what will happen.
Status RestoreFromLog(const Settings& settings, BackupArguments arguments) {
  admin::BackupOperation& operation = arguments.operation;
  if (!arguments.at.empty()) {
    admin::Client client(settings.admin, kListTimeout);
    const auto at_ms = TimeToRestore(arguments, client);
    if (!at_ms) return Fail(at_ms.error());
    operation.at_ms = *at_ms;
  }
  const std::string time =
      operation.pin.empty() ? admin::MomentText(operation.at_ms) : "pin " + LineText(operation.pin);
  if (!settings.json()) {
    *settings.out << fmt::format("Restoring {} as of {}. Existing tables are not changed.",
                                 operation.bucket.empty() ? "all tables" : "table " + LineText(operation.bucket), time)
                  << (operation.dry_run ? " This is a dry run: objects are only counted.\n" : "\n") << std::flush;
  }
  Status done = RunJob(settings, arguments);
  if (!done && done.error().code == Errc::kUnavailable && arguments.at == "latest")
    done.error().message += fmt::format("; if you repeat the command, use --at {} instead of latest", time);
  return done;
}

// Says first what will happen.
Status RestoreBackup(const Settings& settings, BackupArguments arguments) {
  admin::BackupOperation& operation = arguments.operation;
  const auto known = admin::Client(settings.admin, kListTimeout).GetBackups(operation.url);
  if (!known) return Fail(known.error());
  const auto backup = std::ranges::find_if(known->backups, [&](const auto& one) {
    return operation.backup.empty() ? one.latest : one.id == operation.backup;
  });
  if (backup == known->backups.end()) {
    const std::string id = operation.backup.empty() ? "" : " " + operation.backup;
    return Fail(Errc::kNotFound, "there is no backup" + id + " in " + operation.url);
  }
  if (!backup->unreadable.empty()) return Fail(Errc::kCorrupt, backup->unreadable);
  operation.backup = backup->id;
  if (!settings.json()) {
    *settings.out << fmt::format(
                         "Restoring backup {} from {} UTC ({} in all){}. Objects deleted since then will reappear. {}.",
                         backup->id, TimeText(backup->began_ms), CountText(backup->objects, "object"),
                         operation.without_tables ? " without its tables" : "",
                         operation.replace ? "Existing objects are replaced, unless they are written during the restore"
                                           : "Existing objects are not changed")
                  << (operation.dry_run ? " This is a dry run: objects are only counted.\n" : "\n") << std::flush;
  }
  return RunJob(settings, arguments);
}

Status Restore(const Settings& settings, const BackupArguments& arguments) {
  const bool reads_log = !arguments.at.empty() || !arguments.operation.pin.empty();
  return reads_log ? RestoreFromLog(settings, arguments) : RestoreBackup(settings, arguments);
}

using ArgumentsPtr = std::shared_ptr<BackupArguments>;

// `type`: of the operation.
CLI::App* AddJob(CLI::App& backup, const char* name, const char* help, const char* type,
                 const ArgumentsPtr& arguments) {
  arguments->type = type;
  CLI::App* command = backup.add_subcommand(name, help);
  command->add_option("URL", arguments->operation.url, "file:///FOLDER, the same on all nodes, or s3://BUCKET/PREFIX")
      ->required();
  command->add_option(
      "--operation-id", arguments->operation_id,
      "Id of the operation; repeating the command with the same id shows its progress instead of starting another");
  return command;
}

void AddRestore(CLI::App& backup, const Settings* settings, Chosen* chosen) {
  const auto restored = std::make_shared<BackupArguments>();
  admin::BackupOperation& wanted = restored->operation;
  CLI::App* restore =
      AddJob(backup, "restore", "Write the objects of a backup, or the tables of a point in time, to the cluster",
             "restore", restored);
  CLI::Option* id = RefuseEmpty(restore->add_option("BACKUP", wanted.backup, "Id of the backup; default: the latest"));
  restore->add_flag("--replace", wanted.replace, "Replace existing objects; default: keep them");
  restore->add_flag("--dry-run", wanted.dry_run, "Only count what would be restored");
  CLI::Option* type = restore->add_option("--type", wanted.bucket_type, "Only objects of this bucket type");
  CLI::Option* bucket =
      restore
          ->add_option("--bucket", wanted.bucket,
                       "Only objects of this bucket, or of this Redis database with --type redis or redis-consistent")
          ->needs(type);
  CLI::Option* key = restore->add_option("--key", wanted.key, "Only this object")->needs(bucket);
  CLI::Option* table = restore->add_option("--table", wanted.bucket, "Only this table of the DynamoDB API")
                           ->excludes(type)
                           ->each([restored](const std::string&) { restored->operation.bucket_type = kTablesType; });
  CLI::Option* as =
      restore->add_option("--as", wanted.as, "Name of the restored table; default: its name in the backup")
          ->needs(table);
  CLI::Option* at = restore
                        ->add_option("--at", restored->at,
                                     "Restore tables from the log, as they were at this time: 2027-01-04T14:02:59Z, "
                                     "seconds since 1970, or latest")
                        ->check([](const std::string& text) {
                          const auto time = admin::ParseMoment(text);
                          return time || text == "latest" ? "" : time.error().message;
                        });
  CLI::Option* pin =
      restore->add_option("--pin", wanted.pin, "Restore tables from the log, as they were at this pin of backup list")
          ->excludes(at);
  CLI::Option* without_tables =
      restore->add_flag("--without-tables", wanted.without_tables, "Leave out the tables, to restore them from the log")
          ->excludes(table);
  for (CLI::Option* from_log : {at, pin}) from_log->excludes(id, type, without_tables);
  for (CLI::Option* selection : {type, bucket, key, table, as, pin}) RefuseEmpty(selection);
  restore->callback([=] { *chosen = [=] { return Restore(*settings, *restored); }; });
}

}  // namespace

void AddBackupCommands(CLI::App& app, const Settings* settings, Chosen* chosen) {
  CLI::App* backup = app.add_subcommand("backup", "Make, list, verify, restore and delete backups");
  backup->require_subcommand(1);
  const auto run = [settings, chosen](CLI::App* command, const ArgumentsPtr& arguments) {
    command->callback([=] { *chosen = [=] { return RunJob(*settings, *arguments); }; });
  };

  const auto created = std::make_shared<BackupArguments>();
  CLI::App* create =
      AddJob(*backup, "create", "Back up all objects; exit code 3 if some may be missing", "backup", created);
  create->add_option("--id", created->operation.backup, "Id of the backup; default: the current time");
  create->add_flag("--full", created->operation.full,
                   "Write all objects again, including those that are in earlier backups");
  create->add_flag("--share", created->operation.share, "Allow several clusters to store backups at the same URL");
  run(create, created);

  const auto url = std::make_shared<std::string>();
  CLI::App* list =
      backup->add_subcommand("list", "List the backups, oldest first, and the window and the pins of the log");
  list->add_option("URL", *url, "file:///FOLDER or s3://BUCKET/PREFIX")->required();
  list->callback([=] { *chosen = [=] { return List(*settings, *url); }; });

  const auto verified = std::make_shared<BackupArguments>();
  CLI::App* verify =
      AddJob(*backup, "verify", "Read a backup and compare all checksums; exit code 3 if it is incomplete",
             "verify-backup", verified);
  RefuseEmpty(verify->add_option("BACKUP", verified->operation.backup,
                                 "Id of the backup; default: the latest, and the log of tables up to its latest time"));
  run(verify, verified);

  AddRestore(*backup, settings, chosen);
  AddBackupLogCommand(*backup, settings, chosen);

  const auto deleted = std::make_shared<BackupArguments>();
  CLI::App* remove = AddJob(*backup, "delete", "Delete a backup, or all old ones", "delete-backup", deleted);
  CLI::Option* id = remove->add_option("BACKUP", deleted->operation.backup, "Id of the backup");
  CLI::Option* keep = remove
                          ->add_option("--keep", deleted->operation.keep,
                                       "Keep this many of the latest complete backups and delete the others")
                          ->check(CLI::PositiveNumber)
                          ->excludes(id);
  remove->add_option("--except", deleted->operation.except, "Keep this backup, too; may be repeated")
      ->allow_extra_args(false)
      ->needs(keep)
      ->each([deleted](const std::string&) { deleted->type = "delete-backups-except"; });
  run(remove, deleted);

  CLI::App* cancel =
      backup->add_subcommand("cancel", "Cancel the backup, verification, restore or deletion that the node is running");
  cancel->callback([=] { *chosen = [=] { return Cancel(*settings); }; });
}

}  // namespace dynamo::ctl
