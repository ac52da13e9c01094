#include "node/api/admin/admin_backups.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <utility>

#include "common/base/text.h"
#include "node/core/redis/key_name.h"
#include "node/core/table/definition.h"
#include "node/core/version/ordered_bucket.h"
#include "node/env/handler/recovery_handler.h"

namespace dynamo {
namespace {

constexpr uint64_t kMicrosPerMilli = 1000;
// The last three types are other names of the two before them.
constexpr std::array<std::pair<std::string_view, BackupJob::Kind>, 7> kBackupOperations = {
    {{"backup", BackupJob::Kind::kCreate},
     {"verify-backup", BackupJob::Kind::kVerify},
     {"restore", BackupJob::Kind::kRestore},
     {"delete-backup", BackupJob::Kind::kDelete},
     {"delete-backups-except", BackupJob::Kind::kDelete},
     {"restore-tables", BackupJob::Kind::kRestore},
     {"restore-without-tables", BackupJob::Kind::kRestore}}};
constexpr std::array<std::string_view, 3> kJobStates = {"running", "done", "failed"};

Status CheckSourceOfTables(const admin::BackupOperation& operation, std::string_view type, BackupJob::Kind kind) {
  constexpr uint64_t kAtMsMax = 253'402'300'799'999;  // The end of the year 9999.
  const auto refuse = [](const char* why) { return Fail(Errc::kInvalidArgument, why); };
  const std::array sources{operation.at_ms != 0, operation.latest, !operation.pin.empty(), operation.without_tables};
  const auto named = std::ranges::count(sources, true);
  if (named > 1) return refuse("'atMs', 'latest', 'pin' and 'withoutTables' exclude each other");
  if (named > 0 && kind != BackupJob::Kind::kRestore)
    return refuse("only a restore takes 'atMs', 'latest', 'pin' or 'withoutTables'");
  if (type == "restore-tables" && !operation.reads_log())
    return refuse("restore-tables requires 'atMs', 'latest' or 'pin'");
  if (type == "restore-without-tables" && operation.reads_log())
    return refuse("restore-without-tables takes no 'atMs', 'latest' or 'pin'");
  if ((operation.without_tables || type == "restore-without-tables") && operation.bucket_type == kTablesType)
    return refuse("a restore without tables cannot select tables");
  if (!operation.reads_log()) return {};
  if (operation.at_ms > kAtMsMax) return refuse("'atMs' is too large: it counts milliseconds since 1970");
  if (!operation.backup.empty()) return refuse("a restore from the log takes no 'backup'");
  if ((!operation.bucket_type.empty() && operation.bucket_type != kTablesType) || !operation.key.empty())
    return refuse("the log restores only whole tables: take other objects from a backup");
  return {};
}

// Rounds inward. An interval within one millisecond has no time that a request could name.
std::vector<admin::LogInterval> WindowInMillis(const LogWindow& window) {
  std::vector<admin::LogInterval> out;
  for (const LogInterval& interval : window) {
    const admin::LogInterval rounded{(interval.earliest_us + kMicrosPerMilli - 1) / kMicrosPerMilli,
                                     interval.latest_us / kMicrosPerMilli};
    if (rounded.earliest_ms <= rounded.latest_ms) out.push_back(rounded);
  }
  return out;
}

uint64_t WholeMillisOf(Duration duration) {
  return static_cast<uint64_t>(std::chrono::floor<std::chrono::milliseconds>(std::max(duration, Duration(0))).count());
}

}  // namespace

bool IsBackupOperation(std::string_view type) {
  return std::ranges::any_of(kBackupOperations, [type](const auto& known) { return known.first == type; });
}

Result<BackupJob> FromAdmin(const admin::BackupOperation& operation, std::string_view type) {
  const auto kind = std::ranges::find(kBackupOperations, type, [](const auto& known) { return known.first; });
  if (operation.url.empty())
    return Fail(Errc::kInvalidArgument, "'url' is missing: file:///FOLDER or s3://BUCKET/PREFIX");
  if ((!operation.key.empty() && operation.bucket.empty()) ||
      (!operation.bucket.empty() && operation.bucket_type.empty())) {
    return Fail(Errc::kInvalidArgument, "a key requires a bucket, and a bucket requires a bucket type");
  }
  if (!operation.as.empty() &&
      (operation.bucket_type != kTablesType || operation.bucket.empty() || !table::IsValidName(operation.as))) {
    return Fail(Errc::kInvalidArgument, "a new name needs a table, and has 3 to 255 letters, digits, '_', '.' or '-'");
  }
  if (const Status valid = CheckSourceOfTables(operation, type, kind->second); !valid) return Fail(valid.error());
  BackupJob job;
  job.kind = kind->second;
  job.url = operation.url;
  job.backup = operation.backup;
  job.full = operation.full;
  job.share = operation.share;
  job.keep = operation.keep;
  job.except = operation.except;
  job.replace = operation.replace;
  job.dry_run = operation.dry_run;
  job.resume_only = operation.resume_only;
  job.type = operation.bucket_type;
  job.as = operation.as;
  job.at_us = operation.latest ? BackupJob::kLatest : operation.at_ms * kMicrosPerMilli;
  job.pin = operation.pin;
  job.without_tables = operation.without_tables || type == "restore-without-tables";
  const auto decoded = [&operation](const std::string& name) {
    return operation.percent_encoded ? PercentDecode(name, /*plus_is_space=*/false) : name;
  };
  const ObjectKey stored =
      redis::StoredName({operation.bucket_type, decoded(operation.bucket), decoded(operation.key)});
  job.bucket = stored.bucket;
  if (!operation.key.empty()) job.key = stored.key;
  return job;
}

admin::Backup ToAdmin(const BackupProgress& progress) {
  admin::Backup out;
  out.id = progress.operation_id;
  out.type =
      std::ranges::find(kBackupOperations, progress.job.kind, [](const auto& known) { return known.second; })->first;
  out.state = kJobStates.at(static_cast<size_t>(progress.state));
  // A cancelled job may end before its parts do, which still set and clear the error.
  out.error = progress.cancelled && progress.state == BackupProgress::State::kFailed ? "cancelled" : progress.error;
  out.url = progress.job.url;
  out.backup = progress.job.backup;
  out.parts = progress.parts;
  out.parts_done = progress.parts_done;
  out.objects = progress.objects;
  out.bytes = progress.bytes;
  out.bytes_written = progress.bytes_written;
  out.kept = progress.kept;
  out.expired = progress.expired;
  out.younger = progress.younger;
  out.gaps = progress.gaps;
  out.notes = progress.notes;
  out.deleted = progress.deleted;
  out.in_use = progress.in_use;
  out.dry_run = progress.job.dry_run;
  out.began_ms = progress.began_us / 1000;
  out.ended_ms = progress.ended_us / 1000;
  out.bucket_type = progress.job.type;
  out.bucket = PercentEncode(progress.job.bucket);
  out.key = PercentEncode(progress.job.key);
  out.as = progress.job.as;
  const WallMicros asked_us = progress.job.at_us == BackupJob::kLatest ? 0 : progress.job.at_us;
  out.cut_ms = (progress.cut_us != 0 ? progress.cut_us : asked_us) / kMicrosPerMilli;
  return out;
}

admin::Backups ToAdmin(const BackupListing& listing) {
  admin::Backups out;
  out.of_other_cluster = listing.of_other_cluster;
  for (const BackupSummary& backup : listing.backups) {
    out.backups.push_back({backup.id, backup.began_us / kMicrosPerMilli, backup.ended_us / kMicrosPerMilli,
                           backup.objects, backup.bytes, backup.bytes_written, backup.complete, backup.latest,
                           backup.unreadable, backup.cut_us / kMicrosPerMilli});
  }
  out.log = WindowInMillis(listing.log);
  for (const PinSummary& pin : listing.pins)
    out.pins.push_back({pin.id, pin.name, pin.table, pin.created_us / kMicrosPerMilli});
  out.log_error = listing.log_error;
  out.log_cluster_id = listing.log_cluster;
  out.log_rounds = listing.log_rounds;
  return out;
}

admin::BackupLog ToAdmin(const LogStatus& log) {
  return {.url = log.url,
          .days = log.days,
          .window = WindowInMillis(log.window),
          .current = log.is_current,
          .lag_ms = WholeMillisOf(log.lag),
          .ahead_ms = WholeMillisOf(log.ahead),
          .backlog_bytes = log.backlog_bytes,
          .error = log.error,
          .restore_error = log.restore_error};
}

}  // namespace dynamo
