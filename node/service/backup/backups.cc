#include "node/service/backup/backups.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/base/text.h"
#include "node/env/async/awaited.h"
#include "node/service/backup/backup_creation.h"
#include "node/service/backup/backup_deletion.h"
#include "node/service/backup/backup_verification.h"
#include "node/service/backup/running_mark.h"
#include "node/service/backup/stored_log.h"

namespace dynamo {
namespace {

constexpr Duration kCancelMax = std::chrono::seconds(10);

BackupSummary SummaryOf(const StoredBackup& backup) {
  BackupSummary summary;
  summary.id = backup.id;
  if (!backup.manifest) {
    summary.unreadable = backup.manifest.error().message;
    return summary;
  }
  summary.began_us = backup.manifest->began_us;
  summary.ended_us = backup.manifest->ended_us;
  summary.cut_us = backup.manifest->cut_us;
  summary.complete = backup.manifest->complete;
  summary.objects = backup.manifest->objects;
  summary.bytes = backup.manifest->bytes;
  summary.bytes_written = backup.manifest->bytes_written;
  return summary;
}

// The latest of this cluster, or of any if it has none, as after a move, or before this node is in a cluster. One that
// cannot be read counts as the latest unless its id shows that it is older. `backups`: oldest first, at least one.
const StoredBackup& LatestOf(const std::vector<StoredBackup>& backups, const ShardContext& shard) {
  const Bytes cluster = shard.has_topology() ? ToBytes(shard.topology().cluster.value) : Bytes();
  const StoredBackup* latest = nullptr;
  for (const StoredBackup& backup : backups) {
    if (!backup.manifest) continue;
    const bool own = backup.manifest->cluster == cluster;
    if (latest == nullptr || own || latest->manifest->cluster != cluster) latest = &backup;
  }
  if (latest == nullptr) return backups.back();
  const auto may_be_later = [latest](const StoredBackup& backup) {
    return !backup.manifest && IsBackupId(backup.id) && !IsIdFromBefore(backup.id, latest->manifest->began_us);
  };
  const auto unreadable = std::ranges::find_if(backups, may_be_later);
  return unreadable == backups.end() ? *latest : *unreadable;
}

// kNotFound: there is none.
Async<Result<std::string>> LatestBackup(BackupStoragePtr storage, const ShardContext* shard) {
  const auto backups = co_await ReadBackups(std::move(storage));
  if (!backups) co_return Fail(backups.error());
  if (backups->empty()) co_return Fail(Errc::kNotFound, "there is no backup");
  const StoredBackup& latest = LatestOf(*backups, *shard);
  if (!latest.manifest) {
    const Error& error = latest.manifest.error();
    co_return Fail(error.code, error.message + "; this backup may be the latest: name another one, or delete it");
  }
  co_return latest.id;
}

// The id of the backup may have been chosen since `known` was asked for.
bool IsSame(BackupJob known, const BackupJob& asked) {
  if (asked.backup.empty()) known.backup.clear();
  return known == asked;
}

}  // namespace

Status Backups::Check(const BackupJob& job) const {
  const ShardContext& shard = *node_.shard;
  if (!shard.has_topology() || !shard.serving) {
    return Fail(Errc::kUnavailable, "this node has not joined a cluster, or is starting");
  }
  if (!job.backup.empty() && !IsBackupId(job.backup)) {
    return Fail(Errc::kInvalidArgument,
                "the id of a backup has 1 to 100 letters, digits, '.', '_' and '-', and begins with a letter or digit");
  }
  if (job.kind == BackupJob::Kind::kDelete && job.backup.empty() == (job.keep == 0)) {
    return Fail(Errc::kInvalidArgument, "either the backup to delete or the number to keep is needed");
  }
  if (job.reads_log() && (job.kind != BackupJob::Kind::kRestore || job.type != kTablesType || !job.backup.empty() ||
                          job.without_tables || (job.at_us != 0 && !job.pin.empty()))) {
    return Fail(Errc::kInvalidArgument,
                "the log has only tables, and a restore from it takes either a time or a pin, but no backup's id");
  }
  if (job.without_tables && job.type == kTablesType)
    return Fail(Errc::kInvalidArgument, "a restore of tables cannot leave out the tables");
  // Times decide which backup is the latest, and whether another one is still being made.
  if (job.kind == BackupJob::Kind::kCreate || job.kind == BackupJob::Kind::kDelete) {
    if (Status right = shard.CheckClock(); !right) return right;
  }
  if (IsRunning()) {
    return Fail(Errc::kOverloaded, fmt::format("operation {} is running here: wait for its end, or ask another node",
                                               jobs_.back()->operation_id));
  }
  return {};
}

Result<BackupProgress> Backups::StartJob(std::string operation_id, BackupJob job) {
  if (job.reads_log() && job.type.empty()) job.type = kTablesType;
  if (auto known = Job(operation_id)) {
    if (IsSame(known->job, job)) return *known;
    return Fail(Errc::kAlreadyExists,
                fmt::format("operation {} was started with other arguments: choose another id", operation_id));
  }
  if (Status possible = Check(job); !possible) return Fail(std::move(possible.error()));
  const ShardEnv& env = node_.shard->env;
  auto storage = env.backups->Open(job.url);
  if (!storage) return Fail(std::move(storage.error()));
  if (job.kind == BackupJob::Kind::kCreate && job.backup.empty()) {
    job.backup = NewBackupId(env.clock->WallNow(), env.random->Secret());
  }
  const auto progress = std::make_shared<BackupProgress>();
  progress->operation_id = std::move(operation_id);
  progress->job = std::move(job);
  progress->began_us = env.clock->WallNow();
  if (jobs_.size() >= kJobsKept) ForgetAJob();
  jobs_.push_back(progress);
  env.scope->Spawn(Run(this, std::move(*storage), progress));
  return *progress;
}

// Failures can come in floods, and a client that repeats a failed job does less harm than one that repeats another.
void Backups::ForgetAJob() {
  const auto listed = jobs_.end() - kJobsListed;
  const auto failed = std::ranges::find(jobs_.begin(), listed, BackupProgress::State::kFailed, &BackupProgress::state);
  jobs_.erase(failed == listed ? jobs_.begin() : failed);
}

Result<BackupProgress> Backups::CancelJob() {
  if (!IsRunning()) return Fail(Errc::kNotFound, "no job of backups is running here");
  BackupProgress& running = *jobs_.back();
  running.cancelled = true;
  node_.shard->env.log.Info("backup_job_cancelled operation={}", running.operation_id);
  return running;
}

std::optional<BackupProgress> Backups::Job(const std::string& operation_id) const {
  const auto found = std::ranges::find(jobs_, operation_id, [](const auto& job) { return job->operation_id; });
  return found == jobs_.end() ? std::nullopt : std::optional(**found);
}

std::vector<BackupProgress> Backups::Jobs() const {
  std::vector<BackupProgress> all;
  for (size_t i = jobs_.size() - std::min(jobs_.size(), kJobsListed); i < jobs_.size(); ++i) all.push_back(*jobs_[i]);
  return all;
}

Async<> Backups::Run(Backups* self, BackupStoragePtr storage, BackupProgressPtr progress) {
  const Logger& log = self->node_.shard->env.log;
  log.Info("backup_job_started operation={} url={}", progress->operation_id, Quoted(progress->job.url));
  const ShardEnv& env = self->node_.shard->env;
  // A job ends by itself soon after it was cancelled, unless a folder or node that it waits for does not answer.
  const auto hangs = [progress, clock = env.clock, until = TimePoint::max()]() mutable {
    if (progress->cancelled) until = std::min(until, clock->Now() + kCancelMax);
    return clock->Now() >= until;
  };
  const auto ended =
      co_await AwaitUnless<Status>(env.scope, env.clock, self->RunJob(std::move(storage), progress), hangs);
  const Status done = ended ? *ended : Fail(Errc::kUnavailable, "cancelled");
  progress->state = done ? BackupProgress::State::kDone : BackupProgress::State::kFailed;
  progress->error = done ? std::string() : done.error().message;
  progress->ended_us = env.clock->WallNow();
  log.Info("backup_job_ended operation={} backup={} objects={} gaps={} error={}", progress->operation_id,
           progress->job.backup, progress->objects, progress->gaps.size(), Quoted(progress->error));
}

Async<Status> Backups::RunJob(BackupStoragePtr storage, BackupProgressPtr progress) {
  const BackupJob::Kind kind = progress->job.kind;
  if (kind == BackupJob::Kind::kDelete) co_return co_await DeleteBackups(node_.shard, storage, progress);
  if (kind == BackupJob::Kind::kCreate) {
    BackupCreation creation(&node_, storage, progress);
    co_return co_await creation.Run();
  }
  // The restore finds its base.
  if (progress->job.reads_log()) co_return co_await restore_(&node_, progress);
  if (kind == BackupJob::Kind::kVerify && progress->job.backup.empty())
    co_return co_await VerifyLatest(storage, progress);
  co_return co_await ReadBackup(storage, progress);
}

Async<Status> Backups::ReadBackup(BackupStoragePtr storage, BackupProgressPtr progress) {
  if (progress->job.backup.empty()) {
    const Result<std::string> latest = co_await LatestBackup(storage, node_.shard);
    if (!latest) co_return Fail(latest.error());
    progress->job.backup = *latest;
  }
  BackupVerification verification(node_.shard, storage, progress);
  const bool restores = progress->job.kind == BackupJob::Kind::kRestore;
  co_return co_await WhileReading(node_.shard, storage, progress,
                                  restores ? restore_(&node_, progress) : verification.Run());
}

Async<Status> Backups::VerifyLatest(BackupStoragePtr storage, BackupProgressPtr progress) {
  const Status backup = co_await ReadBackup(storage, progress);
  if (!backup && !(backup.error().code == Errc::kNotFound && progress->job.backup.empty())) co_return backup;
  BackupJob latest = progress->job;
  latest.at_us = BackupJob::kLatest;
  const Result<PlaceInLog> place = co_await FindInLog(node_.shard, std::move(latest));
  const size_t gaps = progress->gaps.size();
  Status read;
  if (place) {
    BackupVerification verification(node_.shard, place->storage, progress);
    read = co_await verification.RunOnLog(*place);
  } else if (place.error().code == Errc::kCorrupt) {
    AddWarning(progress.get(), place.error().message);
  } else if (place.error().code == Errc::kNotFound) {
    co_return backup;
  } else {
    co_return Fail(place.error());
  }
  for (size_t i = gaps; i < progress->gaps.size(); ++i) progress->gaps[i].insert(0, "in the log: ");
  co_return read;
}

Async<Result<BackupListing>> Backups::List(std::string url) {
  auto storage = node_.shard->env.backups->Open(url);
  if (!storage) co_return Fail(std::move(storage.error()));
  const auto backups = co_await ReadBackups(*storage);
  if (!backups) co_return Fail(backups.error());
  std::vector<BackupSummary> summaries;
  std::ranges::transform(*backups, std::back_inserter(summaries), SummaryOf);
  if (!backups->empty()) {
    const std::string& latest = LatestOf(*backups, *node_.shard).id;
    for (BackupSummary& summary : summaries) summary.latest = summary.id == latest;
  }
  // A restore needs the backups only, so a damaged file fails no listing.
  const auto folder = co_await ReadBackupFile<peer::BackupFolder>(*storage, "folder");
  const ShardContext& shard = *node_.shard;
  const bool other = folder && shard.has_topology() && folder->cluster() != ToBytes(shard.topology().cluster.value);
  BackupListing listing{std::move(summaries), other};
  co_await ListLog(&shard, std::move(url), &listing);
  co_return listing;
}

}  // namespace dynamo
