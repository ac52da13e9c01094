#include "tests/sim/cluster/last_set.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "node/core/crdt/crdt_codec.h"
#include "node/core/ring/token_map.h"
#include "node/core/values/key_text.h"

namespace dynamo::sim {
namespace {

constexpr Duration kChangeMax = std::chrono::seconds(11);
// Enough for records of their own.
constexpr int kElements = 40;
constexpr size_t kElementBytes = 50;

CrdtChange Addition() {
  CrdtChange change;
  change.type = CrdtType::kSet;
  for (int i = 0; i < kElements; ++i) {
    change.add.push_back(fmt::format("element{}", i));
    change.add.back().resize(kElementBytes, '.');
  }
  return change;
}

}  // namespace

LastSet::LastSet(SimCluster* cluster) : cluster_(cluster), set_{"sets", "last", "set"} {
  const auto topology = cluster_->NewestTopology();
  storage_key_ = StorageKeyOf(set_, topology->ring_seed);
  const auto partition_of = [&](const ObjectKey& key) {
    return PartitionOf(PositionOf(key, topology->ring_seed), topology->partitions);
  };
  for (int i = 0; counter_.key.empty() || partition_of(counter_) != partition_of(set_); ++i) {
    counter_ = {"counters", "last", "counter" + std::to_string(i)};
  }
}

std::vector<std::string> LastSet::ChangeThroughAll(const ObjectKey& key, CrdtChange change) {
  std::vector<std::string> failures;
  for (size_t node = 0; node < cluster_->size(); ++node) {
    if (cluster_->IsOut(node)) continue;
    UpdateRequest request;
    request.key = key;
    request.change = change;
    request.options.w = QuorumValue::All();
    request.options.timeout = std::chrono::seconds(10);
    const auto changed =
        cluster_->world().Await(cluster_->clients(), cluster_->Update(node, std::move(request), kChangeMax));
    if (!changed) {
      failures.push_back(fmt::format("{} cannot be changed at {}: {}", ToString(key), node, changed.error().message));
    }
  }
  return failures;
}

std::vector<std::string> LastSet::DeleteCounterBeside() {
  std::vector<std::string> failures;
  CrdtChange increment, removal;
  increment.increment = 1;
  removal.clear = true;
  for (const std::vector<std::string>& more :
       {ChangeThroughAll(set_, Addition()), ChangeThroughAll(counter_, increment),
        ChangeThroughAll(counter_, removal)}) {
    failures.insert(failures.end(), more.begin(), more.end());
  }
  actors_ = Actors();
  return failures;
}

std::vector<std::string> LastSet::CheckActors() {
  std::vector<std::string> wrong = ChangeThroughAll(set_, Addition());
  if (const size_t now = Actors(); now > actors_) {
    wrong.push_back(fmt::format("{} has grown from {} to {} actors since a counter was deleted beside it",
                                ToString(set_), actors_, now));
  }
  return wrong;
}

const Bytes* LastSet::StoredAt(size_t node) const {
  const SimDisk::Family& objects = cluster_->node(node).disk().applied(ColumnFamily::kObjects);
  const auto stored = objects.find(storage_key_);
  return stored == objects.end() ? nullptr : &stored->second;
}

size_t LastSet::Actors() const {
  std::set<ActorId> actors;
  for (size_t node = 0; node < cluster_->size(); ++node) {
    const Bytes* const stored = StoredAt(node);
    if (stored == nullptr) continue;
    const auto head = DecodeHead(*stored);
    for (const DotRange& range : head.value().applied.ranges()) actors.insert(range.actor);
  }
  return actors.size();
}

void LastSet::LoseElements() {
  for (size_t node = 0; node < cluster_->size(); ++node) {
    if (cluster_->IsOut(node) || StoredAt(node) == nullptr) continue;
    cluster_->node(node).Crash();
    cluster_->node(node).disk().Rot(ColumnFamily::kElements, {}, {});
    cluster_->node(node).Start();
    return;
  }
}

}  // namespace dynamo::sim
