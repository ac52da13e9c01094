// A simulated cluster in which a test causes each event. Calls run the world until they are answered.
#pragma once

#include <fmt/format.h>

#include <functional>
#include <memory>
#include <optional>
#include <source_location>
#include <stdexcept>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "tests/sim/cluster/cluster.h"

namespace dynamo::sim {

// For tests that need only one key.
inline const ObjectKey kKey{"siblings", "bucket", "key"};

// The value of an answer. An error ends the test with its message.
template <class T>
T Must(Result<T> answer, std::source_location at = std::source_location::current()) {
  if (!answer) throw std::runtime_error(fmt::format("{}:{}: {}", at.file_name(), at.line(), answer.error().message));
  if constexpr (!std::is_void_v<T>) return std::move(*answer);
}

// Of a call that was begun; nullopt: it has not ended.
template <class T>
using Answer = std::shared_ptr<const std::optional<T>>;

inline ReadOptions WithR(QuorumValue r) {
  ReadOptions options;
  options.r = r;
  return options;
}
inline WriteOptions WithW(QuorumValue w) {
  WriteOptions options;
  options.w = w;
  return options;
}

// The values of all siblings, sorted, without tombstones.
std::vector<std::string> ValuesOf(const Object& object);

// The world has to exist before the cluster.
class OwnWorld {
 protected:
  explicit OwnWorld(uint64_t seed) : own_world_(seed) {}
  SimWorld own_world_;
};

class TestCluster : private OwnWorld, public SimCluster {
 public:
  // All nodes run, and all but the spares are members. If all are spares, there is no cluster yet.
  explicit TestCluster(SimClusterConfig config = {}, uint64_t seed = 42);

  // ---- Time

  TimePoint now() { return world().now(); }
  void RunFor(Duration duration) { world().RunFor(duration); }
  // Returns whether `done` has become true.
  bool RunUntil(const std::function<bool()>& done, Duration limit = std::chrono::minutes(3)) {
    return world().RunUntil(done, world().now() + limit);
  }
  bool AwaitWhole() {
    return RunUntil([this] { return IsWhole(); });
  }
  // The cluster is whole, and no hint is left.
  bool AwaitDelivered() {
    return RunUntil([this] {
      if (!IsWhole() || HintsAtRest() > 0) return false;
      for (size_t i = 0; i < size(); ++i) {
        if (!IsOut(i) && HintsAt(i) > 0) return false;  // A node that has just started has not counted them yet.
      }
      return true;
    });
  }

  // ---- Requests of clients through a node. Those of SimCluster, which take a limit, are coroutines for Begin.

  using SimCluster::Delete;
  using SimCluster::Fetch;
  using SimCluster::Get;
  using SimCluster::Put;
  using SimCluster::Update;
  Result<GetReply> Get(size_t at, const ObjectKey& key, const ReadOptions& options = {});
  Result<PutReply> Put(size_t at, const ObjectKey& key, const std::string& value, const Bytes& context = {},
                       const WriteOptions& options = {});
  Result<PutReply> Put(size_t at, PutRequest request);
  // Supersedes what a read finds.
  Result<PutReply> Replace(size_t at, const ObjectKey& key, const std::string& value) {
    return Put(at, key, value, Must(Get(at, key)).context);
  }
  // Deletes what a read of so many owners finds.
  Status Delete(size_t at, const ObjectKey& key, QuorumValue r = QuorumValue::All());
  Status Delete(size_t at, DeleteRequest request);
  Result<FetchReply> Fetch(size_t at, const ObjectKey& key);
  Result<UpdateReply> Update(size_t at, const ObjectKey& key, CrdtChange change, const Bytes& context = {});
  // The values that a read has to find; empty: none.
  std::vector<std::string> Read(size_t at, const ObjectKey& key, const ReadOptions& options = {}) {
    return ValuesOf(Must(Get(at, key, options)).object);
  }

  // Runs the world until the call has ended.
  template <class T>
  T Await(Async<T> call) {
    return world().Await(clients(), std::move(call));
  }
  template <class T>
  Answer<T> Begin(Async<T> call) {
    auto answer = std::make_shared<std::optional<T>>();
    clients().Spawn(Keep(std::move(call), answer));
    return answer;
  }

  // ---- Requests of administrators

  std::string NewOperation() { return "operation" + std::to_string(++operations_); }
  using SimCluster::Change;
  using WhatToChange = decltype(TopologyChange::what);
  // Returns the epoch of the change.
  Result<uint64_t> Change(size_t at, TopologyChange change);
  Result<uint64_t> Change(size_t at, WhatToChange what) { return Change(at, {NewOperation(), {}, std::move(what)}); }
  Answer<Result<uint64_t>> BeginChange(size_t at, TopologyChange change);
  // Asks one member after the other until the change is decided, while others fail.
  void Decide(WhatToChange what);
  // The node as it would join.
  Member MemberOf(size_t index);
  ChangeMembers Joining(const std::vector<size_t>& nodes);
  ChangeMembers Leaving(const std::vector<size_t>& nodes);
  std::shared_ptr<const Topology> TopologyAt(size_t index) { return node(index).admin().CurrentTopology(); }
  // These nodes, or all if none is named, have the same topology.
  bool AwaitAgreed(std::vector<size_t> nodes = {});
  // Returns once no change is running, all members are up and agree, and no hint or unowned object is left. If that
  // takes too long, returns the reason.
  std::string AwaitRest();
  // They report this state to administrators.
  bool AwaitState(const std::vector<size_t>& nodes, std::string_view state);

  // ---- Faults

  // No messages between these nodes and all others, until the network heals.
  void CutOff(const std::vector<size_t>& nodes);
  // No messages between these two, until the network heals. Returns once both know that only others reach the other.
  void CutLink(size_t one, size_t other);
  // Returns once all running nodes know that these are down.
  void Crash(const std::vector<size_t>& nodes);
  // Starts the nodes that do not run.
  void StartAll();
  // Stops the node and removes its objects, but not its identity.
  void LoseObjects(size_t index);

  // ---- What is stored where

  Bytes StorageKey(const ObjectKey& key) { return StorageKeyOf(key, NewestTopology()->ring_seed); }
  // The owners of the key in their order, then the fallbacks.
  std::vector<size_t> WalkOf(const ObjectKey& key);
  // The node's own copy, encoded; nullptr: it has none.
  const Bytes* StoredAt(size_t index, const ObjectKey& key);
  size_t Copies(const ObjectKey& key);
  size_t HintsAt(size_t index) { return node(index).disk().applied(ColumnFamily::kHints).size(); }
  // The sum of a counter over all running nodes.
  uint64_t Sample(std::string_view name);

 private:
  template <class T>
  static Async<> Keep(Async<T> call, std::shared_ptr<std::optional<T>> answer) {
    answer->emplace(co_await std::move(call));
  }
  uint64_t operations_ = 0;
};

}  // namespace dynamo::sim
