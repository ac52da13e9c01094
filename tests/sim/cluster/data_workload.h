// Clients that read, change and delete counters and sets, and record what they saw for the oracle.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "node/env/handler/crdt_handler.h"
#include "tests/oracle/data_history.h"
#include "tests/sim/cluster/clients.h"
#include "tests/sim/cluster/cluster.h"
#include "tests/sim/cluster/plan.h"

namespace dynamo::sim {

class DataWorkload {
 public:
  // Does nothing if the plan has no clients for it. `say` (may be empty) gets a line for each operation.
  DataWorkload(SimCluster* cluster, const Plan& plan, std::function<void(const std::string&)> say);

  // Creates the bucket types of counters and sets, if the plan needs them.
  static Status CreateTypes(SimCluster* cluster, const Plan& plan);
  // It outlives the clients.
  void Start(Clients* clients);

  // Deletes some keys without context, each at one node, which may lack changes. Nothing else is under way. Returns
  // what fails.
  Async<std::vector<std::string>> DeleteSome();
  // Reads every key through every member, from all owners with a disk, into the final reads. Returns the reads that
  // fail after all retries.
  Async<std::vector<std::string>> ReadAll();
  // Deletes every key at all owners, and reads that it is gone. Returns what fails.
  Async<std::vector<std::string>> DeleteAll();
  // What is wrong with the history, and with single replies.
  std::vector<oracle::Violation> Check() const;
  // The same for a copy of all values that was made between these moments.
  using Moment = std::vector<uint64_t>;  // The time of each key.
  std::vector<oracle::Violation> CheckCopy(const std::map<ObjectKey, Bytes>& states, const Moment& begun,
                                           const Moment& ended) const;
  Moment Now();

  // ---- For a restore, when nothing else is under way: the changes and what they lead to are not in the history.

  // Adds to each key of the type. Returns the value after it, and what was added.
  struct Addition {
    oracle::DataSeen after, added;
  };
  Async<std::map<ObjectKey, Addition>> ChangeEach(size_t node, std::string type);
  // Each key has what was added meanwhile, on top of the copy that was restored or, if the restore came later, of what
  // was there before.
  Async<std::vector<std::string>> CompareRestored(size_t node, std::map<ObjectKey, Bytes> copy,
                                                  std::map<ObjectKey, Addition> before,
                                                  std::map<ObjectKey, Addition> meanwhile);

  std::vector<ObjectKey> keys() const;
  const OperationCounts& counts() const { return counts_; }

 private:
  using History = oracle::DataHistory;

  // What a client remembers of its last reply about a key.
  struct Memory {
    Bytes token;
    History::Context context;
    oracle::Elements elements;  // Some that the context has seen.
  };
  struct Key {
    ObjectKey key;
    CrdtType type = CrdtType::kCounter;
    History history;
  };
  struct Client {
    int id = 0;
    Rng rng{0};
    std::map<ObjectKey, Memory> memories;
  };

  Async<> Operate(int id, Rng stream, std::string* concerned);
  Async<bool> Read(Client* client, Key* key);
  Async<> Change(Client* client, Key* key, History::Change change, Bytes token);
  // Adds an element with a context that no node may accept.
  Async<> AddWithForgedContext(Client* client, Key* key);
  Async<Result<UpdateReply>> Send(Client* client, const Key* key, History::Change change, Bytes token);
  oracle::Elements DrawElements(Rng& rng);
  void CheckReply(Key* key, const History::Change& change, const CrdtValue& value);
  // W disks have what an acknowledged change added.
  void CheckStored(const Key& key, History::ChangeId id, const History::Change& change);
  Async<Result<FetchReply>> ReadOwners(size_t node, ObjectKey key);

  SimCluster* cluster_;
  WorkloadPlan requests_;  // Their quorums and timeouts.
  DataPlan plan_;
  std::function<void(const std::string&)> say_;
  std::vector<Key> keys_;
  OperationCounts counts_;
  std::vector<oracle::Violation> wrong_replies_;
  uint64_t elements_ = 0;          // Drawn so far that are added only once.
  std::map<int, Client> clients_;  // By id.
};

}  // namespace dynamo::sim
