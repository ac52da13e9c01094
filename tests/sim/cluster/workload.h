// Clients that read, write and delete, and record what they saw for the oracle.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "tests/oracle/check.h"
#include "tests/oracle/history.h"
#include "tests/sim/cluster/clients.h"

namespace dynamo::sim {

class Workload {
 public:
  static constexpr std::string_view kBucket = "bucket";

  // `say` (may be empty) gets a line for each operation.
  Workload(SimCluster* cluster, WorkloadPlan plan, std::function<void(const std::string&)> say);

  // Creates the bucket types without sync that the plan needs.
  static Status CreateTypes(SimCluster* cluster, const WorkloadPlan& plan);
  // Requests and final reads then go to any of these clusters, which share the bucket types, with default quorums.
  void SpreadOver(std::vector<SimCluster*> sites) { sites_ = std::move(sites); }
  // It outlives the clients.
  void Start(Clients* clients);

  // Writes every key. Returns their number.
  Async<size_t> WriteAll();
  // Reads every key through every member, from all owners with a disk, into the final reads. Returns the reads that
  // fail after all retries.
  Async<std::vector<std::string>> ReadAll();

  const oracle::History& history() const { return history_; }
  // What is wrong with a copy of all objects that was made between these times of Now().
  std::vector<oracle::Violation> CheckCopy(const std::map<ObjectKey, Bytes>& objects, uint64_t begun, uint64_t ended);
  uint64_t Now() { return history_.Now(); }
  // Called by the observer of the disks.
  void OnReaped(const std::string& key) { history_.OnReaped(key); }
  void Excuse(oracle::WriteId id) { history_.Excuse(id); }
  const OperationCounts& counts() const { return counts_; }
  // Dots that named two different writes (P8).
  const std::vector<std::string>& dot_conflicts() const { return dot_conflicts_; }
  const std::vector<ObjectKey>& keys() const { return keys_; }
  // Responses that no node may give, one line each.
  const std::vector<std::string>& wrong_answers() const { return wrong_answers_; }
  // Called when the outcome of a write is known. `here`: the listener's cluster has coordinated it.
  using EndListener = std::function<void(const oracle::WriteRecord&, bool here)>;
  void OnEnd(const SimCluster* cluster, EndListener listener) { on_end_[cluster] = std::move(listener); }

 private:
  // What a client remembers of a read.
  struct Memory {
    Bytes token;
    oracle::Context context;
  };
  struct Client {
    int id = 0;
    Rng rng{0};
    std::map<ObjectKey, Memory> memories;  // The last read of each key, for stale contexts.
  };

  Async<> ReadAllAt(SimCluster* site, std::vector<std::string>* failures);
  Async<> Operate(int id, Rng stream, std::string* concerned);
  bool IsLoopKey(const ObjectKey& key) const;
  Async<bool> Read(Client* client, const ObjectKey& key);
  Async<> Put(Client* client, ObjectKey key, Memory memory);
  Async<> Delete(Client* client, ObjectKey key, std::optional<Memory> memory);
  // Keys of the type `default` are judged like those with siblings, so a write that has seen nothing sends this.
  Async<Result<Bytes>> ContextOfAbsent(SimCluster* site, size_t node, ObjectKey key, Duration limit);
  Async<Status> PutOnce(int client, Rng rng, PutRequest request, oracle::WriteId id);

  // ---- workload_faults.cc: misuse. Misbehave returns whether it did something.

  Async<bool> Misbehave(Client* client, ObjectKey key);
  // Writes through several nodes at once, all with the same context, and waits for all.
  Async<> PutAtOnce(Client* client, ObjectKey key, Memory memory, int writes);
  Async<> PutRefused(Client* client, ObjectKey key, PutRequest request, const char* what);
  Bytes ForgeContext(Client* client, const ObjectKey& key);

  SimCluster* DrawSite(Rng& rng) const { return sites_[sites_.size() == 1 ? 0 : rng.Below(sites_.size())]; }
  WorkloadPlan PlanAt(const SimCluster* site) const;
  void EndWrite(const SimCluster* site, oracle::WriteId id, const Status& status,
                std::optional<oracle::LwwOrder> order);
  oracle::Observation Observe(const ObjectKey& key, const Object& object);

  SimCluster* cluster_;
  std::vector<SimCluster*> sites_{cluster_};
  WorkloadPlan plan_;
  std::function<void(const std::string&)> say_;
  std::vector<ObjectKey> keys_;
  std::map<ObjectKey, Bytes> absent_contexts_;
  std::map<const SimCluster*, EndListener> on_end_;
  oracle::History history_;
  OperationCounts counts_;
  std::map<std::pair<std::string, Dot>, std::string> dots_;
  std::vector<std::string> dot_conflicts_, wrong_answers_;
  std::map<int, Client> clients_;  // By id.
};

}  // namespace dynamo::sim
