// Clients of the Redis API. They send single commands, pipelines and transactions to the sessions of all nodes.
//
// Some keys last for the whole run: counters, hashes that become large enough to be stored in parts, and small sets
// that lose their last member. Strings, locks and sets that are deleted, renamed or expire get new names every few
// seconds, because only the last commands of such a key show in its final value.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "node/core/redis/key_state.h"
#include "tests/oracle/check.h"
#include "tests/sim/cluster/clients.h"
#include "tests/sim/cluster/cluster.h"
#include "tests/sim/cluster/plan.h"
#include "tests/sim/cluster/redis_connection.h"
#include "tests/sim/cluster/redis_history.h"

namespace dynamo::sim {

class RedisWorkload {
 public:
  using Report = std::function<void(oracle::Violation)>;

  // Does nothing if the plan has no clients for it. `say` (may be empty) gets a line for each command.
  RedisWorkload(SimCluster* cluster, const Plan& plan, std::function<void(const std::string&)> say, Report report);

  static Status CreateBucketType(SimCluster* cluster, const Plan& plan);
  // Before any fault: runs one of the races of redis_races.h, and stores the keys that stay.
  void Prepare();
  // It outlives the clients.
  void Start(Clients* clients);
  // After all faults: reads every key from all owners, which repairs them, and by commands. Returns the reads that
  // fail.
  Async<std::vector<std::string>> Check();
  // Lists the keys through every member: what Check has found. Returns what fails.
  Async<std::vector<std::string>> ScanAll();

  std::vector<ObjectKey> keys() const;
  const OperationCounts& counts() const { return counts_; }

 private:
  struct Counter {
    int64_t acknowledged = 0, possible = 0;
  };
  // A command, and what its end means. The reply is an error unless the call is acknowledged.
  struct Step {
    redis::Command command;
    std::function<void(const RedisCall&, const redis::Reply&)> ended;
    bool writes = true;
  };
  struct Client {
    size_t node;
    Duration timeout;
    RedisConnection connection;
  };

  // ---- Commands (redis_workload_steps.cc)

  Step DrawStep(Rng* rng);
  Step Count(Rng* rng);
  Step FillHash(Rng* rng, const std::string& key);
  Step EmptyHash(Rng* rng, const std::string& key);
  Step ReadField(Rng* rng, const std::string& key);
  Step AddMember(const std::string& key);
  Step Take(const char* command, const std::string& key, const std::vector<std::string>& items);
  Step Set(Rng* rng, const std::string& key);
  Step Lock(const std::string& key, const std::string& token);
  Step Unlock(Rng* rng, const std::string& key, const std::string& token);
  Step Read(const char* command, const std::string& key);
  Step Delete(const std::string& key);
  // The command deletes the key, and returns what it had.
  Step Drain(const std::string& key, redis::Command command);
  Step Expire(Rng* rng, const std::string& key);
  Step Rename(const std::string& key);
  static Step Prolong(Rng* rng, const std::string& key);
  // The items in a reply that a client has written. Others are reported.
  std::vector<std::string> ItemsIn(const std::string& key, const redis::Reply& reply);
  std::string NewItem() { return "i" + std::to_string(++items_); }
  // The name that the key has at present.
  std::string Passing(std::string_view name);
  static std::string ValueOfField(const std::string& field);

  // ---- Operations

  Async<> Operate(int id, Rng rng, std::string* changed);
  Client Connect(Rng* rng, size_t node, Duration timeout);
  Async<Result<std::vector<redis::Reply>>> Send(Client* client, std::vector<redis::Command> commands);
  // `transaction`: between MULTI and EXEC.
  Async<> Run(Client* client, std::vector<Step> steps, bool transaction);
  Async<> CountWatched(Rng* rng, Client* client);
  Async<> HoldLock(Rng* rng, Client* client);
  // Each page through another node, unless `through` names one.
  Async<Status> Scan(Rng* rng, std::optional<size_t> through);
  // Tries again while it fails.
  Async<Result<redis::Reply>> Insist(Rng* rng, std::optional<size_t> through, redis::Command command);
  Duration Slack() const;

  // ---- After all faults

  void CheckKey(const std::string& name, const redis::KeyState& state, const RedisCall& read);
  Async<> CheckReply(Rng* rng, size_t node, std::string name, redis::KeyState state);
  bool MayLoseLeases() const;
  std::vector<std::string> Names() const;

  SimCluster* cluster_;
  WorkloadPlan requests_;
  RedisPlan plan_;
  std::function<void(const std::string&)> say_;
  Report report_;
  const Clients* clients_ = nullptr;
  std::map<std::string, Counter> counters_;
  std::map<std::string, RedisHistory> histories_;
  std::map<std::string, std::string> sources_;  // Of RENAME, by its target. Each target is used once.
  std::set<std::string> leases_;                // Set before the faults, for a day.
  std::set<std::string> present_;               // Keys that must exist from now on.
  std::set<std::string> listed_;                // Keys that each listing must have.
  bool was_alone_ = false;                      // A member had no other to compare its clock with.
  uint64_t items_ = 0;
  OperationCounts counts_;
};

}  // namespace dynamo::sim
