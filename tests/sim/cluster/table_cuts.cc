#include "tests/sim/cluster/table_cuts.h"

#include <fmt/format.h>

#include "node/protocol/backup_files.h"
#include "node/protocol/log_files.h"
#include "node/service/values/table/table_calls.h"
#include "tests/sim/cluster/table_workload.h"
#include "tests/sim/cluster/test_cluster.h"

namespace dynamo::sim {
namespace {

const std::string kLogUrl = "s3://backups/logged";
constexpr Duration kLogCallMax = std::chrono::seconds(20), kRestoreMax = std::chrono::minutes(30);
// A base that has failed often is repeated after up to thirty rounds.
constexpr Duration kLogCurrentWithin = std::chrono::minutes(8);
// A node takes the middle of a probe for the time at which another clock was read.
constexpr Duration kErrorOfMedian = std::chrono::milliseconds(500);
// With larger errors, stamps may count as ahead, and a time then means the next round.
constexpr Duration kRightClockErrorMax = std::chrono::milliseconds(500);
constexpr size_t kTimesOfTransfersJudged = 3, kPinsJudged = 2, kBackupsJudged = 2;

WallMicros WallTimeAt(TimePoint time) { return kWallEpoch + static_cast<WallMicros>(time.time_since_epoch().count()); }

Async<Status> ReadTables(table::TableHandler* tables, RestoredCut* cut) {
  const auto names = co_await tables->List("", table::CatalogHead::kTablesMax, tables->NewDeadline());
  if (!names) co_return Fail(names.error());
  for (const std::string& name : *names) {
    const Result<table::TablePtr> table = co_await tables->Load(name, tables->NewDeadline());
    if (!table) co_return Fail(table.error());
    const auto items = co_await ReadAllPages(tables, *table, {(*table)->layout.Segment((*table)->schema(), nullptr)});
    if (!items) co_return Fail(items.error());
    cut->tables[name] = {items->begin(), items->end()};
  }
  co_return Status{};
}

}  // namespace

Result<RestoredCut> RestoreElsewhere(SimCluster* source, SimBackupFolders::Files files, BackupJob job) {
  SimClusterConfig config;
  config.nodes = config.n_val = 1;
  config.partitions = 8;
  config.planted = source->config().planted;
  config.bug = source->config().bug;
  TestCluster cluster(config);
  cluster.backups().files(job.url) = std::move(files);
  job.kind = BackupJob::Kind::kRestore;
  job.type = kTablesType;
  BackupHandler& backups = cluster.node(0).service().backups();
  if (const auto begun = backups.StartJob("restore", std::move(job)); !begun) return Fail(begun.error());
  const auto has_ended = [&backups] { return backups.Job("restore")->state != BackupProgress::State::kRunning; };
  if (!cluster.RunUntil(has_ended, kRestoreMax)) return Fail(Errc::kTimeout, "the restore does not end");
  const BackupProgress done = backups.Job("restore").value();
  if (!done.error.empty()) return Fail(Errc::kConflict, done.error);
  if (!done.gaps.empty()) return Fail(Errc::kConflict, done.gaps.front());
  RestoredCut cut{done.cut_us, {}};
  return cluster.world()
      .Await(cluster.node(0).scope(0), ReadTables(&cluster.node(0).service().tables(0), &cut))
      .map([&cut] { return std::move(cut); });
}

void CutCounts::Add(const CutCounts& other) {
  logs += other.logs;
  holes += other.holes;
  times += other.times;
  pins += other.pins;
  backups += other.backups;
  times_with_right_clocks += other.times_with_right_clocks;
}

TableCuts::TableCuts(SimCluster* cluster, const Plan& plan, const Bank* bank,
                     std::function<void(const std::string&)> say)
    : cluster_(cluster),
      plan_(plan.log),
      has_cuts_(plan.consistent.cuts),
      bank_(bank),
      say_(std::move(say)),
      rng_(cluster->world().MakeRng("cuts")) {}

Async<> TableCuts::Sleep(Duration duration) {
  Clock& clock = cluster_->client_clock();
  co_await SleepUntil(cluster_->clients(), clock, clock.Now() + duration);
}

// ---- Beside clients and faults

void TableCuts::Start() {
  if (plan_.kept) cluster_->clients().Spawn(Administer());
}

void TableCuts::Stop() {
  stopping_ = true;
  if (!plan_.kept) return;
  cluster_->backups().SetFailures(0);
  at_loss_ = cluster_->backups().files(kLogUrl);
}

Async<> TableCuts::Administer() {
  while (!stopping_) {
    const size_t node = rng_.Below(cluster_->size());
    if (!is_on_ || rng_.Chance(0.02)) {
      const auto change = std::bind_front(&TableCuts::Switch, this, !is_on_);
      if (!co_await cluster_->OnRecovery(node, change, kLogCallMax)) co_await Sleep(std::chrono::seconds(1));
      continue;
    }
    const bool fails = rng_.Chance(0.25);
    const double failures = !fails ? 0 : rng_.Chance(0.5) ? 1 : 0.2 * rng_.Fraction();
    if (say_) say_(fmt::format("the destination fails at a rate of {:.2f}", failures));
    cluster_->backups().SetFailures(failures);
    co_await Sleep(Duration(rng_.Between(0, plan_.between_max.count())));
    if (!stopping_)
      static_cast<void>(co_await cluster_->OnRecovery(node, std::bind_front(&TableCuts::MakePin, this), kLogCallMax));
  }
}

Async<Status> TableCuts::Switch(bool on, RecoveryHandler* recovery) {
  const Result<LogStatus> status = co_await recovery->SetLog({on ? kLogUrl : "", plan_.days});
  if (status) is_on_ = on;
  co_return status.map([](const LogStatus&) {});
}

Async<Status> TableCuts::MakePin(RecoveryHandler* recovery) {
  const TimePoint began = cluster_->world().now();
  const auto accounts =
      std::make_shared<const table::Table>(table::Table{{"accounts", {}}, table::Layout(1), 0, 0, {}});
  const Result<Pin> pin = co_await recovery->CreatePin("pin", accounts, {});
  if (say_) say_(pin ? "pin " + pin->id : "no pin: " + pin.error().message);
  if (pin) made_pins_[pin->id] = {began, cluster_->world().now()};
  co_return Status{};
}

// ---- After all faults

size_t TableCuts::FirstMember() const {
  size_t node = 0;
  while (cluster_->IsOut(node)) ++node;
  return node;
}

Status TableCuts::Ask(SimCluster::RecoveryCall call) {
  SimWorld& world = cluster_->world();
  for (const TimePoint until = world.now() + kLogCurrentWithin;; world.RunFor(std::chrono::seconds(2))) {
    const Status done = world.Await(cluster_->clients(), cluster_->OnRecovery(FirstMember(), call, kLogCallMax));
    if (done || world.now() >= until) return done;
  }
}

Async<Status> TableCuts::TakeLog(WallMicros time, RecoveryHandler* recovery) {
  const Result<std::vector<Pin>> pins = co_await recovery->ListPins();
  if (!pins) co_return Fail(pins.error());
  Result<LogStatus> status = co_await recovery->ReadLog();
  if (status && status->url.empty()) status = co_await recovery->SetLog({kLogUrl, plan_.days});
  if (!status) co_return Fail(status.error());
  const WallMicros latest = status->window.empty() ? 0 : status->window.back().latest_us;
  if (!status->is_current || latest < time || latest > WallTimeAt(cluster_->world().now() + std::chrono::minutes(1))) {
    co_return Fail(Errc::kUnavailable, fmt::format("current: {}, until {}, error: {}", status->is_current,
                                                   FormatLogTime(latest), status->error));
  }
  pins_ = *pins;
  window_ = status->window;
  files_ = cluster_->backups().files(kLogUrl);
  co_return Status{};
}

std::vector<oracle::Violation> TableCuts::Check(const std::vector<MadeBackup>& backups) {
  if (!has_cuts_) return {};
  if (plan_.kept) CheckLog();
  CheckBackups(backups);
  if (violations_.empty()) EndAbandonedReaders();
  return violations_;
}

void TableCuts::CheckLog() {
  // The median of the clocks is right again after some probes.
  const WallMicros now = WallTimeAt(cluster_->world().now() + std::chrono::seconds(1));
  const Status current = Ask(std::bind_front(&TableCuts::TakeLog, this, now));
  if (!current) return Report("the log does not become current: " + current.error().message);
  ++counts_.logs;
  if (const Status stopped = Ask(std::bind_front(&TableCuts::Switch, this, false)); !stopped)
    return Report("the log does not stop: " + stopped.error().message);
  counts_.holes += window_.size() - 1;

  CheckTime(at_loss_, BackupJob::kLatest);
  std::vector<WallMicros> times;
  for (const TimePoint time : bank_->DrawTimesOfTransfers(rng_)) {
    const WallMicros wall = WallTimeAt(time);
    const auto has_it = [wall](const LogInterval& part) { return part.earliest_us <= wall && wall <= part.latest_us; };
    if (std::ranges::any_of(window_, has_it)) times.push_back(wall);
  }
  rng_.Shuffle(&times);
  times.resize(std::min(times.size(), kTimesOfTransfersJudged));
  // And an end of an interval, or any time within it.
  const auto [earliest, latest] = window_[rng_.Below(window_.size())];
  times.push_back(rng_.Chance(0.5)   ? earliest + rng_.Below(latest - earliest + 1)
                  : rng_.Chance(0.5) ? earliest
                                     : latest);
  for (const WallMicros time : times) CheckTime(files_, time);
  CheckPins();
}

void TableCuts::CheckTime(const Files& files, WallMicros time) {
  BackupJob job;
  job.url = kLogUrl;
  job.at_us = time;
  const Result<RestoredCut> cut = RestoreAccounts(files, job);
  const auto says = [&cut](std::string_view text) { return cut.error().message.find(text) != std::string::npos; };
  if (time == BackupJob::kLatest && !cut && (says("no base yet") || says("there is no log"))) return;
  if (time == BackupJob::kLatest) time = cut ? cut->time_us : 0;
  Duration error{0};
  for (size_t node = 0; node < cluster_->size(); ++node) {
    const auto [ahead, behind] = cluster_->node(node).clock_errors();
    error = std::max({error, ahead, behind});
  }
  const bool has_time = error <= kRightClockErrorMax && time != 0;
  ++counts_.times;
  counts_.times_with_right_clocks += has_time;
  const TimePoint at = TimePoint() + Duration(static_cast<int64_t>(time - kWallEpoch));
  Judge(fmt::format("the cut of {}{}", FormatLogTime(time), &files == &at_loss_ ? ", the last before a loss" : ""), cut,
        has_time ? at - error - kErrorOfMedian : TimePoint::min(),
        has_time ? at + error + kErrorOfMedian : TimePoint::max());
}

void TableCuts::CheckPins() {
  std::erase_if(pins_,
                [this](const Pin& pin) { return pin.state != Pin::State::kAvailable || !made_pins_.contains(pin.id); });
  rng_.Shuffle(&pins_);
  pins_.resize(std::min(pins_.size(), kPinsJudged));
  for (const Pin& pin : pins_) {
    BackupJob job;
    job.url = kLogUrl;
    job.pin = pin.id;
    ++counts_.pins;
    Judge("pin " + pin.id, RestoreAccounts(files_, job), made_pins_[pin.id].began, made_pins_[pin.id].ended);
  }
}

void TableCuts::CheckBackups(std::vector<MadeBackup> backups) {
  for (const MadeBackup& backup : backups) {
    if (backup.cut_us == 0) Report(backup.id + " calls itself complete, and is not one cut");
  }
  rng_.Shuffle(&backups);
  backups.resize(std::min(backups.size(), kBackupsJudged));
  for (const MadeBackup& backup : backups) {
    BackupJob job;
    job.url = backup.url;
    job.backup = backup.id;
    ++counts_.backups;
    Judge(backup.id, RestoreAccounts(cluster_->backups().files(backup.url), job), backup.began, backup.ended);
  }
}

Result<RestoredCut> TableCuts::RestoreAccounts(const Files& files, BackupJob job) {
  job.bucket = "accounts";
  const Result<RestoredCut> cut = RestoreElsewhere(cluster_, files, std::move(job));
  return !cut && cut.error().message.find("no table accounts") != std::string::npos ? RestoredCut() : cut;
}

void TableCuts::Judge(const std::string& what, const Result<RestoredCut>& cut, TimePoint has_before,
                      TimePoint lacks_after) {
  const Status whole = cut.and_then(
      [&](RestoredCut restored) { return bank_->CheckCut(restored.tables["accounts"], has_before, lacks_after); });
  if (say_) say_(fmt::format("{}: {}", what, whole ? "holds" : whole.error().message));
  if (!whole) Report(fmt::format("{}: {}", what, whole.error().message));
}

// The reader of a backup or a base whose node has died stays for the rest of its lease, which is longer than a run. The
// log has to end its own readers.
void TableCuts::EndAbandonedReaders() {
  SimWorld& world = cluster_->world();
  // A base that the stop cancels may still be beginning.
  if (plan_.kept) world.RunFor(std::chrono::seconds(10));
  std::set<uint64_t> readers_of_log;
  for (const auto& [name, content] : files_) {
    peer::LogRound round;
    if (name.starts_with("log/rounds/") && DecodeBackupBlock(content, &round)) readers_of_log.insert(round.reader());
  }
  const auto run = [&](consistent::Call call) {
    return world.Await(cluster_->clients(),
                       cluster_->RunInGroup(FirstMember(), std::move(call), kLogCallMax, kLogCallMax));
  };
  const table::Layout layout(cluster_->config().partitions);
  for (PartitionId partition = 0; partition < layout.partitions(); ++partition) {
    const Result<table::Fence> fence =
        run(table::CallOn({layout.Fence(partition)}, table::Look(), peer::GroupCall::READ))
            .and_then(table::Decode<table::Records>)
            .and_then([](const table::Records& found) { return table::DecodeFence(found.records.front().value); });
    if (!fence) continue;  // P21 reports a feed that stays.
    for (const table::FeedCursor& cursor : fence->cursors) {
      if (cursor.lease && !readers_of_log.contains(cursor.reader))
        static_cast<void>(
            run(table::CallOn({layout.Fence(partition)}, table::Seal{0, cursor.reader, table::Seal::Action::kEnd})));
    }
  }
}

}  // namespace dynamo::sim
