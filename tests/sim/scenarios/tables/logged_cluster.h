// The cluster of the scenarios for the log of tables.
#pragma once

#include "node/protocol/backup_files.h"
#include "node/protocol/log_files.h"
#include "tests/sim/cluster/table_cuts.h"
#include "tests/sim/scenarios/backup/backup_jobs.h"
#include "tests/sim/scenarios/tables/orders_cluster.h"

namespace dynamo::sim {

// Its log has a round every second, once a test has started it.
class LoggedCluster : public OrdersCluster {
 public:
  using Items = std::set<table::Item>;

  static SimClusterConfig Config(std::string_view bug = kNoBug, size_t members = 3, size_t spares = 0) {
    SimClusterConfig config = ConsistentCluster::Config(members, spares);
    config.planted = bug;
    config.service.log_round_interval = std::chrono::seconds(1);
    return config;
  }
  explicit LoggedCluster(const SimClusterConfig& config = Config(), uint32_t n_val = 3)
      : OrdersCluster(config, n_val) {}

  // For conditions that are expensive, or that run the world.
  bool Poll(const std::function<bool()>& done, Duration limit = std::chrono::minutes(3)) {
    for (const TimePoint until = now() + limit; now() < until; RunFor(std::chrono::milliseconds(200))) {
      if (done()) return true;
    }
    return false;
  }

  // ---- The log

  RecoveryHandler& recovery() { return node(at).service().recovery(0); }
  LogStatus Log() { return Must(On(recovery().ReadLog())); }
  void StartLog(uint32_t days = LogSettings::kDaysByDefault) {
    Must(On(recovery().SetLog({kBackups, days})));
    Logged();
  }
  // A time between the earlier calls and the later ones.
  WallMicros Moment() {
    RunFor(std::chrono::milliseconds(50));
    const WallMicros time = client_clock().WallNow();
    RunFor(std::chrono::milliseconds(50));
    return time;
  }
  // Returns such a time just after the round that has brought it into the window.
  WallMicros Logged() {
    EXPECT_TRUE(Poll([this] { return On(recovery().ReadLog()).value_or(LogStatus()).is_current; }));
    const WallMicros time = Moment();
    EXPECT_TRUE(Poll([&] { return Log().window.back().latest_us >= time; })) << Log().error;
    return time;
  }
  std::string NewPin() { return Must(On(recovery().CreatePin("pin", orders, {}))).id; }
  void AwaitPin(const std::string& id) {
    EXPECT_TRUE(Poll([&] { return Must(On(recovery().LoadPin(id))).state == Pin::State::kAvailable; }));
  }

  // ---- Its files

  SimBackupFolders::Files& files() { return backups().files(kBackups); }
  // The oldest first, with their names.
  std::vector<std::pair<std::string, peer::LogRound>> RoundsWithChanges() {
    std::vector<std::pair<std::string, peer::LogRound>> rounds;
    for (const auto& [name, content] : files()) {
      peer::LogRound round;
      if (name.starts_with("log/rounds/")) Must(DecodeBackupBlock(content, &round));
      if (!round.files().empty()) rounds.emplace_back(name, std::move(round));
    }
    return rounds;
  }
  // Those of all logged changes.
  std::set<table::Stamp> Stamps() {
    std::set<table::Stamp> stamps;
    for (const auto& [name, content] : files()) {
      if (!name.starts_with("log/changes/")) continue;
      for (const std::string_view block : Must(SplitIntoBlocks(content))) {
        peer::BackupRecords records;
        Must(DecodeBackupBlock(block, &records));
        for (const peer::BackupRecord& record : records.records()) stamps.insert(record.stamp());
      }
    }
    return stamps;
  }

  // ---- Restores

  static BackupJob From(WallMicros time, std::string pin = "") {
    BackupJob job = JobOf(BackupJob::Kind::kRestore);
    job.at_us = time;
    job.pin = std::move(pin);
    return job;
  }
  // As dynamoctl and the operator choose the latest time.
  WallMicros LatestListed() {
    return Must(On(node(at).service().backups().List(kBackups))).log.back().latest_us / 1000 * 1000;
  }
  // Into another cluster.
  Result<RestoredCut> Restored(BackupJob job) { return RestoreElsewhere(this, files(), std::move(job)); }
  // After a failed restore, the only item is the error.
  Items ItemsAt(BackupJob job, const std::string& name = "orders") {
    Result<RestoredCut> cut = Restored(std::move(job));
    return cut ? cut->tables[name] : Items{cut.error().message};
  }
  Items ItemsAt(WallMicros time, const std::string& name = "orders") { return ItemsAt(From(time), name); }
  // Into this cluster.
  BackupProgress RestoreAs(const std::string& name, BackupJob job) {
    job.type = kTablesType;
    job.bucket = orders->definition.name;
    job.as = name;
    return RunJob(*this, at, std::move(job));
  }

  // ---- Tables and partitions

  table::TablePtr Load(const std::string& name) { return Must(On(tables().Load(name, tables().NewDeadline()))); }
  table::TablePtr CreateTable(const table::Definition& definition) {
    Must(On(tables().Create(definition, tables().NewDeadline())));
    return Load(definition.name);
  }
  Items Present(const table::Index* index = nullptr) {
    const std::vector<table::Item> items = Scan(index);
    return {items.begin(), items.end()};
  }
  // An item of `orders`, or of another table with the same key.
  table::Item ItemIn(PartitionId partition, const std::string& tag = "tag", table::TablePtr of = nullptr) {
    if (of == nullptr) of = orders;
    for (int i = 0;; ++i) {
      table::Item item = table::ItemWith(
          {{"pk", table::Text(std::to_string(i))}, {"sk", table::Text("k")}, {"tag", table::Text(tag)}});
      const table::KeyName name = of->layout.NameOf(of->schema(), nullptr, item).value();
      if (PartitionIn(name.bucket, name.key) == partition) return item;
    }
  }
  table::Item PutIn(PartitionId partition, const std::string& tag = "tag") {
    table::Item item = ItemIn(partition, tag);
    EXPECT_EQ(Write(item), table::Written::Outcome::kDone);
    return item;
  }
  void PutTogether(const std::vector<std::pair<table::TablePtr, table::Item>>& items) {
    std::vector<table::TableWrite> writes;
    for (const auto& [table, item] : items) writes.push_back({table, {table::WriteItem::Kind::kPut, item}});
    EXPECT_EQ(Must(On(tables().Transact(std::move(writes), "", tables().NewDeadline()))).outcome,
              table::Transacted::Outcome::kCommitted);
  }
  size_t FirstOwnerOf(PartitionId partition) {
    const table::KeyName fence = orders->layout.Fence(partition);
    return WalkOf({kTablesType, fence.bucket, fence.key})[0];
  }
  // As if its last leader's time had been ahead. The next rounds raise the other clocks.
  void AdvanceClockOf(PartitionId partition, Duration by) {
    const table::Seal seal{client_clock().WallNow() + static_cast<WallMicros>(by.count())};
    Must(table::CheckAllSealed(On(tables().calls()->SealEach({{partition, seal}}))));
  }
  void SetAllClocks(Duration skew) {
    for (size_t i = 0; i < size(); ++i) node(i).SetSkew(skew);
  }
  bool AreFeedsEmpty() {
    for (size_t i = 0; i < size(); ++i) {
      for (const auto& [key, object] : node(i).disk().applied(ColumnFamily::kObjects)) {
        if (table::KindOf(ParseStorageKey(key)->bucket) == table::BucketKind::kFeeds) return false;
      }
    }
    return true;
  }
};

// `holds` gets a cluster without a log.
inline void CutsHoldOnlyWithout(std::vector<std::string_view> bugs, bool (*holds)(LoggedCluster&),
                                SimClusterConfig config = LoggedCluster::Config()) {
  bugs.insert(bugs.begin(), kNoBug);
  for (const std::string_view planted : bugs) {
    config.planted = planted;
    LoggedCluster cluster(config);
    EXPECT_EQ(holds(cluster), planted == kNoBug) << planted;
  }
}

}  // namespace dynamo::sim
