#include "node/api/admin/admin_backups.h"

#include <algorithm>
#include <array>
#include <utility>

#include "common/base/text.h"
#include "node/core/redis/key_name.h"
#include "node/core/table/definition.h"
#include "node/core/version/ordered_bucket.h"

namespace dynamo {
namespace {

// Earlier releases know no exceptions, and would delete those backups, too: they refuse the last type.
constexpr std::array<std::pair<std::string_view, BackupJob::Kind>, 5> kBackupOperations = {
    {{"backup", BackupJob::Kind::kCreate},
     {"verify-backup", BackupJob::Kind::kVerify},
     {"restore", BackupJob::Kind::kRestore},
     {"delete-backup", BackupJob::Kind::kDelete},
     {"delete-backups-except", BackupJob::Kind::kDelete}}};
constexpr std::array<std::string_view, 3> kJobStates = {"running", "done", "failed"};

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
  out.parts = progress.trees;
  out.parts_done = progress.trees_done;
  out.objects = progress.objects;
  out.bytes = progress.bytes;
  out.bytes_written = progress.bytes_written;
  out.kept = progress.kept;
  out.expired = progress.expired;
  out.younger = progress.younger;
  out.gaps = progress.gaps;
  out.deleted = progress.deleted;
  out.in_use = progress.in_use;
  out.dry_run = progress.job.dry_run;
  return out;
}

admin::Backups ToAdmin(const BackupListing& listing) {
  constexpr uint64_t kMicrosPerMilli = 1000;
  admin::Backups out;
  out.of_other_cluster = listing.of_other_cluster;
  for (const BackupSummary& backup : listing.backups) {
    out.backups.push_back({backup.id, backup.began_us / kMicrosPerMilli, backup.ended_us / kMicrosPerMilli,
                           backup.objects, backup.bytes, backup.bytes_written, backup.complete, backup.latest,
                           backup.unreadable});
  }
  return out;
}

}  // namespace dynamo
