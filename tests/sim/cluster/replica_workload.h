// Clients that write the same items of a global table at several sites, an administrator who adds and deletes replicas
// and an index, and the properties P27 to P29 of what they see (docs/dev/global-tables.md).
#pragma once

#include <deque>

#include "node/env/handler/replica_handler.h"
#include "tests/sim/cluster/faulty_sites.h"
#include "tests/sim/cluster/stamp_watch.h"

namespace dynamo::sim {

// Of the shard that has `tables`.
table::ReplicaHandler* ReplicasBeside(SimNode* node, const table::TableHandler* tables);

class ReplicaWorkload {
 public:
  // `group` outlives it.
  explicit ReplicaWorkload(FaultySites* group) : group_(group), rng_(group->rng.Fork()), stamps_(group) {}
  void Detach() { stamps_.Detach(); }

  // Creates the table at one site, with items that no client changes.
  Status Create();
  void Start();
  void Stop() { stopped_ = true; }
  bool idle() const { return running_ == 0; }
  // Of the site's writes, only those that its lag has promised need to stay.
  void OnLost(const std::string& site) { lost_ = site; }
  // The site's volumes go back in time.
  void OnRollback(const std::string& site) { rolled_back_ = site; }

  // After all faults. Deletes stale replicas, and returns what is not yet as it must be at rest.
  std::string WhyRestless(const SiteNames& live);
  // At rest.
  void Judge();

 private:
  struct Write {
    std::string site;
    Bytes key;
    table::Item item;                           // Empty: a deletion.
    TimePoint began, ended = TimePoint::max();  // It stays so if the outcome is unknown.
    bool refused = false;
    StampWatch::Stamp stamp = {};  // At most its own.
  };
  struct Replica {
    table::TablePtr table;
    std::map<Bytes, table::Item> items = {};  // By key.
  };
  using Work = Async<Status> (ReplicaWorkload::*)(std::string site, SimNode* node, table::TableHandler* tables);

  Async<Status> RunAt(std::string site, Work work);
  Async<> KeepRunning(std::string site, Work work, Duration pause_max);
  // These run on a node, and end with it.
  Async<Status> Fill(std::string site, SimNode* node, table::TableHandler* tables);
  Async<Status> Use(std::string site, SimNode* node, table::TableHandler* tables);
  Async<Status> Administer(std::string site, SimNode* node, table::TableHandler* tables);
  Async<Status> Inspect(std::string site, SimNode* node, table::TableHandler* tables);
  Async<Status> WriteAll(std::string site, table::TableHandler* tables, table::TablePtr table,
                         std::vector<table::WriteItem> writes);
  Async<Status> CheckCopies(table::TableHandler* tables, const Replica* replica);
  table::WriteItem DrawWrite(const std::string& name);

  Async<> WatchLag(std::string site);
  void CheckLag(const std::string& from, const std::string& to, TimePoint through);
  std::string WhyNotEqual() const;
  std::string WhyDeleteMarkersStay();
  bool MustStay(const Write& write) const;
  void JudgeKey(const Bytes& key);
  void Report(const char* property, std::string what);

  FaultySites* group_;
  Rng rng_;
  StampWatch stamps_;
  std::deque<Write> writes_;
  uint64_t values_ = 0;
  // Since when each site is known to serve the table without a break. A deletion begins at its request.
  std::map<std::string, TimePoint> serves_since_, deleted_at_;
  std::map<std::string, Replica> replicas_;  // At rest.
  std::string lost_, rolled_back_;
  const double deletions_ = rng_.Chance(0.5) ? 0.15 : 0.5;
  uint32_t running_ = 0;
  bool stopped_ = false;
};

}  // namespace dynamo::sim
