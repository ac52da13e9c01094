// Finds the objects of one shard that fail their checksum or lack records, and repairs them from the other owners.
#pragma once

#include <functional>
#include <optional>
#include <set>

#include "node/service/background/throttle.h"
#include "node/service/replica/replica_calls.h"

namespace dynamo {

class CorruptKeys {
 public:
  // Both outlive it. `throttle`: of checks.
  CorruptKeys(LocalShard* shard, Throttle* throttle);

  // The object is soon repaired.
  void Add(const Bytes& storage_key);
  // Called before the other owners are asked for an object.
  void OnRepairing(std::function<void(const PlacedKey&)> listener) { repairing_ = std::move(listener); }

  struct Checked {
    uint64_t repaired = 0;
    bool complete = false;        // All that can be read was read.
    bool has_corrupt = false;     // Some objects are still damaged.
    bool has_unreadable = false;  // The storage cannot even tell which objects some leaves have.
  };
  // Reads all objects of the partition with their records, while `wanted`, and repairs those that are damaged.
  Async<Checked> Check(PartitionId partition, std::function<bool()> wanted);
  Async<> RepairAll();
  // Counts the objects that can be read again.
  uint64_t repaired() const { return repaired_; }

 private:
  Async<Result<Duration>> Turn();
  Async<Status> CheckObject(KeyValue stored);
  // False: try again later.
  Async<bool> Repair(KeyPtr key);
  Async<std::optional<Bytes>> JoinOfOthers(KeyPtr key, ReapGeneration* reap_generation);

  LocalShard* shard_;
  Throttle* throttle_;
  std::set<Bytes> keys_;  // Storage keys.
  Mutex repairs_;
  uint64_t repaired_ = 0;
  std::function<void(const PlacedKey&)> repairing_;
  Job job_;
};

}  // namespace dynamo
