#include "tests/sim/cluster/backup_jobs.h"

#include <fmt/format.h>

#include <set>
#include <utility>

namespace dynamo::sim {
namespace {

using State = BackupProgress::State;

const std::string kFolder = "s3://backups/simulated";
const std::string kLast = "last";  // The backup that is made after all faults.
constexpr Duration kJobAnswerMax = std::chrono::seconds(5);
constexpr Duration kLookEvery = std::chrono::seconds(1);
// After the end of all faults, until a job is cancelled, and then until it has ended.
constexpr Duration kPatience = std::chrono::seconds(30), kCancelledMax = std::chrono::seconds(60);
constexpr Duration kJobMax = std::chrono::minutes(5);
constexpr Duration kSlowStorage = std::chrono::seconds(1);

}  // namespace

BackupJobs::BackupJobs(SimCluster* cluster, const Plan& plan, Workload* workload, DataWorkload* data,
                       ConsistentWorkload* consistent, std::function<void(const std::string&)> say,
                       std::function<void(oracle::Violation)> report)
    : cluster_(cluster),
      plan_(plan.backups),
      workload_(workload),
      data_(data),
      consistent_(consistent),
      say_(std::move(say)),
      report_(std::move(report)),
      // Hints on nodes that are down are not in a backup.
      promises_all_(plan.workload.sloppy == false && plan.workload.w > plan.cluster.n_val / 2 &&
                    plan.workload.durability == BucketType::Durability::kSync) {}

Async<> BackupJobs::Sleep(Duration duration) {
  Clock& clock = cluster_->client_clock();
  co_await SleepUntil(cluster_->clients(), clock, clock.Now() + duration);
}

// ---- Jobs

Async<Result<BackupProgress>> BackupJobs::Begin(size_t node, BackupJob job) {
  const std::string id = fmt::format("job{}", ++jobs_);
  job.url = kFolder;
  auto begun = co_await cluster_->AskBackups(
      node, [id, job](BackupHandler& backups) { return backups.StartJob(id, job); }, kJobAnswerMax);
  if (say_) say_(fmt::format("{} for {} at {}: {}", id, job.backup, node, begun ? "begins" : begun.error().message));
  // It may begin later.
  if (!begun && begun.error().code == Errc::kTimeout) {
    begun = BackupProgress();
    begun->operation_id = id;
  }
  co_return begun;
}

Async<Result<BackupProgress>> BackupJobs::Look(size_t node, std::string id, bool cancel) {
  const auto look = [id, cancel](BackupHandler& backups) -> Result<BackupProgress> {
    if (cancel) static_cast<void>(backups.CancelJob());
    auto job = backups.Job(id);
    return job ? Result<BackupProgress>(std::move(*job)) : Fail(Errc::kNotFound, "the node has started anew");
  };
  co_return co_await cluster_->AskBackups(node, look, kJobAnswerMax);
}

Async<Result<BackupProgress>> BackupJobs::Await(size_t node, std::string id, Duration limit) {
  const TimePoint late = cluster_->client_clock().Now() + limit;
  for (;;) {
    auto job = co_await Look(node, id);
    // A node that hangs answers later.
    const bool ended = job ? job->state != State::kRunning : job.error().code != Errc::kTimeout;
    if (ended && say_) {
      say_(fmt::format("{} ends: {}", id,
                       !job                 ? job.error().message
                       : job->error.empty() ? fmt::format("{} objects, {} gaps", job->objects, job->gaps.size())
                                            : job->error));
    }
    if (ended) co_return job;
    if (cluster_->client_clock().Now() >= late) co_return Fail(Errc::kTimeout, id + " does not end");
    co_await Sleep(kLookEvery);
  }
}

// ---- Beside clients and faults

void BackupJobs::Start() {
  if (!plan_.made) return;
  idle_ = false;
  cluster_->clients().Spawn(Run(cluster_->world().MakeRng("backups")));
}

Async<> BackupJobs::Run(Rng rng) {
  while (!stopping_) {
    co_await Sleep(Duration(rng.Between(0, plan_.between_max.count())));
    if (!stopping_) co_await Make(rng.Fork());
  }
  idle_ = true;
}

Async<> BackupJobs::Make(Rng rng) {
  const size_t node = rng.Below(cluster_->size());
  BackupJob job;
  job.backup = fmt::format("backup{}", jobs_);
  job.full = rng.Chance(0.2);
  const uint64_t begun = promises_all_ ? workload_->Now() : 0;
  DataWorkload::Moment data_begun = data_->Now();
  if (!promises_all_) data_begun.assign(data_begun.size(), 0);
  const std::vector<uint64_t> group_reads = consistent_->BeginBackup();
  const TimePoint began = cluster_->world().now();
  auto made = co_await Begin(node, job);
  if (!made) co_return;
  const std::string id = made->operation_id;
  do {
    made = co_await Await(node, id, kPatience);
  } while (!stopping_ && !made && made.error().code == Errc::kTimeout);
  if (!made && made.error().code == Errc::kTimeout) {
    static_cast<void>(co_await Look(node, id, /*cancel=*/true));
    made = co_await Await(node, id, kCancelledMax);
    if (!made && made.error().code == Errc::kTimeout) report_({"P15", "", made.error().message + " when cancelled"});
  }
  if (!made || made->state != State::kDone || !made->gaps.empty()) co_return;
  made_.push_back({kFolder, job.backup, began, cluster_->world().now(), made->cut_us});
  Check(job.backup, begun, data_begun, group_reads);
}

void BackupJobs::Check(const std::string& backup, uint64_t begun, const DataWorkload::Moment& data_begun,
                       const std::vector<uint64_t>& group_reads) {
  const BackupContent content = ReadBackup(cluster_->backups().files(kFolder), backup);
  consistent_->OnBackup(group_reads, content.objects);
  if (cluster_->DisksHurt() > 0) return;
  std::vector<oracle::Violation> found = workload_->CheckCopy(content.objects, begun, workload_->Now());
  for (oracle::Violation& violation : data_->CheckCopy(content.objects, data_begun, data_->Now())) {
    found.push_back(std::move(violation));
  }
  for (const std::string& key : content.twice) found.push_back({"P3", key, "it is there twice"});
  for (oracle::Violation& violation : found) {
    violation.what = fmt::format("in {}: {}", backup, violation.what);
    report_(std::move(violation));
  }
}

// ---- After all faults

Async<std::vector<std::string>> BackupJobs::RunBesideAHungNode() {
  std::vector<std::string> wrong;
  std::vector<size_t> members;
  for (size_t i = 0; i < cluster_->size(); ++i) {
    if (!cluster_->IsOut(i)) members.push_back(i);
  }
  Rng rng = cluster_->world().MakeRng("a hung node");
  const size_t hangs = rng.Below(members.size());
  const size_t at = members[(hangs + 1) % members.size()];
  SimNode& hung = cluster_->node(members[hangs]);
  SimWorld& world = cluster_->world();
  // With N=1 the others cannot do its work.
  if (cluster_->config().n_val > 1) {
    world.At(kNobody, world.now() + Duration(rng.Between(0, 3'000'000)), [&hung] { hung.Pause(); });
  }
  for (const BackupJob::Kind kind : {BackupJob::Kind::kCreate, BackupJob::Kind::kVerify}) {
    BackupJob job;
    job.kind = kind;
    job.backup = kLast;
    job.full = true;
    const uint64_t begun = workload_->Now();
    const DataWorkload::Moment data_begun = data_->Now();
    const std::vector<uint64_t> group_reads = consistent_->BeginBackup();
    auto done = co_await Begin(at, job);
    if (done) done = co_await Await(at, done->operation_id, kJobMax);
    if (!done || done->state != State::kDone) {
      wrong.push_back(done ? done->error : done.error().message);
    } else if (kind == BackupJob::Kind::kCreate && done->gaps.empty()) {
      Check(kLast, begun, data_begun, group_reads);
    }
  }
  world.At(kNobody, world.now(), [&hung] {
    if (hung.paused()) hung.Resume();
  });
  co_return wrong;
}

Async<std::vector<std::string>> BackupJobs::RestoreWhileClientsWrite() {
  std::vector<std::string> wrong;
  size_t node = 0;
  while (cluster_->IsOut(node)) ++node;
  std::set<std::string> types;
  for (const ObjectKey& key : data_->keys()) types.insert(key.type);
  cluster_->backups().SetLatency(Duration(0), kSlowStorage);
  for (const std::string& type : types) {
    for (std::string& what : co_await Restore(node, type)) wrong.push_back(std::move(what));
  }
  co_return wrong;
}

Async<std::vector<std::string>> BackupJobs::Restore(size_t node, std::string type) {
  std::vector<std::string> wrong;
  BackupJob job;
  job.kind = BackupJob::Kind::kRestore;
  job.backup = kLast;
  job.replace = true;
  job.type = type;
  // Otherwise there is nothing to restore.
  const auto before = co_await data_->ChangeEach(node, type);
  auto restore = co_await Begin(node, job);
  while (restore && restore->state == State::kRunning && restore->parts == 0) {
    co_await Sleep(Duration(10'000));
    restore = co_await Look(node, restore->operation_id);
  }
  const auto meanwhile = co_await data_->ChangeEach(node, type);
  if (restore) restore = co_await Await(node, restore->operation_id, kJobMax);
  if (!restore || restore->state != State::kDone) {
    wrong.push_back("restore: " + (restore ? restore->error : restore.error().message));
    co_return wrong;
  }
  const BackupContent content = ReadBackup(cluster_->backups().files(kFolder), kLast);
  co_return co_await data_->CompareRestored(node, content.objects, before, meanwhile);
}

}  // namespace dynamo::sim
