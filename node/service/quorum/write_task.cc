#include "node/service/quorum/write_task.h"

#include <algorithm>
#include <utility>

#include "node/service/quorum/quorum_errors.h"

namespace dynamo {

Result<WriteQuorum> ResolveWrite(const WriteOptions& options, const BucketProperties& properties,
                                 uint32_t effective_n) {
  if (options.n_val && *options.n_val != properties.n_val) return Fail(NotTheBucketsN(*options.n_val));
  WriteQuorum quorum;
  quorum.n = std::max(effective_n, properties.n_val);
  quorum.w = Resolve(options.w, properties.w, effective_n);
  quorum.pw = Resolve(options.pw, properties.pw, effective_n);
  quorum.dw = Resolve(options.dw, properties.dw, effective_n);
  quorum.node_confirms = Resolve(options.node_confirms, properties.node_confirms, effective_n);
  if (Status valid = Validate(quorum); !valid) return Fail(std::move(valid.error()));
  quorum.n = effective_n;
  return quorum;
}

Result<WriteTask> MakeWriteTask(ShardContext& shard, const KeyPtr& key, const BucketProperties& properties,
                                const WriteOptions& options, TimePoint deadline) {
  if (shard.TypeOf(key->key)->consistent())
    return Fail(Errc::kInvalidArgument, "only the leader of a partition writes to a consistent bucket type");
  const auto effective_n = static_cast<uint32_t>(shard.PreferenceListOf(*key).owners.size());
  const Result<WriteQuorum> quorum = ResolveWrite(options, properties, effective_n);
  if (!quorum) return Fail(quorum.error());
  WriteTask task;
  task.key = key;
  task.quorum = *quorum;
  task.sloppy = options.sloppy_quorum.value_or(properties.sloppy_quorum);
  task.sync = shard.TypeOf(key->key)->durability == BucketType::Durability::kSync || quorum->dw > 0;
  task.deadline = deadline;
  // The words "quorum" and "all" follow N, so they need only one owner.
  constexpr uint32_t kSmallestN = 1;
  task.owners_min =
      std::max({Resolve(options.w, properties.w, kSmallestN), Resolve(options.pw, properties.pw, kSmallestN),
                Resolve(options.dw, properties.dw, kSmallestN),
                Resolve(options.node_confirms, properties.node_confirms, kSmallestN)});
  return task;
}

}  // namespace dynamo
