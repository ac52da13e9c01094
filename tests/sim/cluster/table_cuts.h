// An administrator who keeps the log of tables and makes pins, while the Bank works, all else fails, and the
// destination fails, too. Afterwards a new cluster restores some cuts of the log and of the backups (P26).
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "node/env/handler/recovery_handler.h"
#include "tests/sim/cluster/bank.h"

namespace dynamo::sim {

struct RestoredCut {
  WallMicros time_us = 0;
  std::map<std::string, std::set<table::Item>> tables;
};
// Runs the job in a new cluster of one node, which has a copy of the folder in `job.url` and the same planted bug. A
// gap is an error.
Result<RestoredCut> RestoreElsewhere(SimCluster* source, SimBackupFolders::Files files, BackupJob job);

// A complete backup.
struct MadeBackup {
  std::string url, id;
  TimePoint began, ended;
  WallMicros cut_us = 0;
};

// Trivially copyable: sent between processes as bytes.
struct CutCounts {
  uint64_t logs = 0, holes = 0;
  uint64_t times = 0, pins = 0, backups = 0;
  uint64_t times_with_right_clocks = 0;

  uint64_t total() const { return times + pins + backups; }
  void Add(const CutCounts& other);
};

class TableCuts {
 public:
  // Does nothing unless the plan has cuts. The pointers outlive it, and it outlives the nodes' calls. `say` may be
  // empty.
  TableCuts(SimCluster* cluster, const Plan& plan, const Bank* bank, std::function<void(const std::string&)> say);

  void Start();
  // Ends the faults of the destination.
  void Stop();
  // Call it after all faults. It runs the world, and leaves the feeds with no reader but the relay.
  std::vector<oracle::Violation> Check(const std::vector<MadeBackup>& backups);
  const CutCounts& counts() const { return counts_; }

 private:
  using Files = SimBackupFolders::Files;
  struct MadePin {
    TimePoint began, ended;
  };

  Async<> Administer();
  Async<> Sleep(Duration duration);
  Status Ask(SimCluster::RecoveryCall call);
  // These run on a node, and end with it.
  Async<Status> Switch(bool on, RecoveryHandler* recovery);
  Async<Status> MakePin(RecoveryHandler* recovery);
  // Fails unless the log is current and has the time. Then takes its window, its pins and its files.
  Async<Status> TakeLog(WallMicros time, RecoveryHandler* recovery);

  void CheckLog();
  void CheckTime(const Files& files, WallMicros time);
  void CheckPins();
  void CheckBackups(std::vector<MadeBackup> backups);
  // A table that did not exist yet has no items.
  Result<RestoredCut> RestoreAccounts(const Files& files, BackupJob job);
  void Judge(const std::string& what, const Result<RestoredCut>& cut, TimePoint has_before, TimePoint lacks_after);
  void EndAbandonedReaders();
  size_t FirstMember() const;
  void Report(std::string what) { violations_.push_back({"P26", kTablesType, std::move(what)}); }

  SimCluster* cluster_;
  LogPlan plan_;
  bool has_cuts_;
  const Bank* bank_;
  std::function<void(const std::string&)> say_;
  Rng rng_;
  bool is_on_ = false, stopping_ = false;
  std::map<std::string, MadePin> made_pins_;
  Files at_loss_;  // What a cluster leaves that is lost during the faults.
  Files files_;
  LogWindow window_;
  std::vector<Pin> pins_;
  std::vector<oracle::Violation> violations_;
  CutCounts counts_;
};

}  // namespace dynamo::sim
