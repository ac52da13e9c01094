#include "tests/sim/scenarios/reap/reaping.h"

#include <algorithm>
#include <utility>

#include "node/core/values/key_text.h"

namespace dynamo::sim {

SimClusterConfig ReapingOften(std::string_view planted) {
  SimClusterConfig config;
  config.nodes = 5;
  config.shards = 2;
  config.partitions = 8;
  config.service.reap_interval = std::chrono::seconds(4);
  config.service.reap_age_min = std::chrono::milliseconds(1);
  config.service.reap_vclock_entries_max = 10;
  config.service.anti_entropy_interval = std::chrono::seconds(3);
  config.planted = planted;
  return config;
}

std::vector<ObjectKey> SomeKeys(int count) {
  std::vector<ObjectKey> keys;
  keys.reserve(static_cast<size_t>(count));
  for (int i = 0; i < count; ++i) keys.push_back({i % 2 == 0 ? "siblings" : "lww", "b", "key" + std::to_string(i)});
  return keys;
}

std::vector<ObjectKey> PutAndDelete(TestCluster& cluster, int count) {
  const std::vector<ObjectKey> keys = SomeKeys(count);
  for (const ObjectKey& key : keys) Must(cluster.Put(0, key, "to be deleted"));
  for (const ObjectKey& key : keys) Must(cluster.Delete(1, key));
  return keys;
}

bool AllGone(TestCluster& cluster, const std::vector<ObjectKey>& keys) {
  return cluster.HintsAtRest() == 0 &&
         std::ranges::all_of(keys, [&](const ObjectKey& key) { return cluster.Copies(key) == 0; });
}

bool AwaitGone(TestCluster& cluster, const std::vector<ObjectKey>& keys) {
  return cluster.RunUntil([&] { return AllGone(cluster, keys); });
}

std::vector<std::string> CameBack(TestCluster& cluster, const std::vector<ObjectKey>& keys) {
  std::vector<std::string> back;
  for (const ObjectKey& key : keys) {
    for (size_t at = 0; at < cluster.size(); ++at) {
      const std::string place = ToString(key) + " at node " + std::to_string(at);
      if (const Bytes* stored = cluster.IsOut(at) ? nullptr : cluster.StoredAt(at, key)) {
        const Result<Object> object = DecodeObject(*stored);
        if (!object || !object->deleted()) back.push_back(place + ", on disk");
      }
      if (!cluster.node(at).running() || cluster.node(at).paused()) continue;
      const auto found = cluster.Get(at, key);
      if (found && !ValuesOf(found->object).empty()) back.push_back(place + ": " + ValuesOf(found->object)[0]);
    }
  }
  return back;
}

void OnReapingStep(TestCluster& cluster, const std::function<void(size_t node)>& listener) {
  for (size_t index = 0; index < cluster.size(); ++index) {
    DiskWatch watch;
    watch.visible = [listener, index](const WriteOps& ops) {
      for (const WriteOp& op : ops) {
        const bool raised = op.family == ColumnFamily::kMeta && op.key.starts_with("reap/");
        const bool removed = op.family == ColumnFamily::kObjects && op.kind == WriteOp::Kind::kDelete;
        if (raised || removed) listener(index);
      }
    };
    cluster.node(index).disk().Watch(listener ? std::move(watch) : DiskWatch{});
  }
}

}  // namespace dynamo::sim
