// Reads a key from its replicas, as any member may. Dynamo section 4.5.
#pragma once

#include "node/env/handler/request_handler.h"
#include "node/service/quorum/get_operation.h"

namespace dynamo {

// The decoded records of a large value take more memory than their names and values.
inline constexpr size_t kDecodedFieldsFactor = 4;

// The options of a read, completed from the bucket's properties and checked against N.
struct ResolvedRead {
  ReadQuorum quorum;
  bool notfound_ok = true;
  bool basic_quorum = false;
  bool sloppy = true;
};
// `effective_n`: min(n_val, members), from which "quorum" and "all" are computed. A number may be as high as n_val: if
// there are fewer members, nodes are missing, and the request is valid. kInvalidArgument, with the messages that
// clients match.
Result<ResolvedRead> ResolveRead(const ReadOptions& options, const BucketProperties& properties, uint32_t effective_n);
// The N of a read: the type's, or a lower one.
Result<uint32_t> NForRead(const ReadOptions& options, const BucketProperties& properties);

// What R replicas have. The errors are those of RequestHandler. `limits`: see GetPlan.
Async<Result<ReadState>> ReadReplicas(LocalShard* shard, KeyPtr key, BucketProperties properties, ReadOptions options,
                                      TimePoint deadline, ReadLimits limits = {});

// The same, for WithRoom. NeedsRoom, with `factor` times its size: the value exceeds `limits`. kTooLarge: it exceeds
// the limit in `options`. `held`: ends with the read.
Async<Result<ReadState>> ReadWithin(LocalShard* shard, KeyPtr key, BucketProperties properties, ReadOptions options,
                                    TimePoint deadline, ReadLimits limits, size_t factor, MemoryQuota::Share held = {});
// The same once the shard has room for the value, which `share` then holds. It outlives the call. kOverloaded: there
// was no room in time.
Async<Result<ReadState>> ReadInRoom(LocalShard* shard, KeyPtr key, BucketProperties properties, ReadOptions options,
                                    TimePoint deadline, MemoryQuota::Share* share);

// Whether this node has all that R replicas have. False: perhaps not; ReadReplicas finds out.
Async<bool> IsCurrent(LocalShard* shard, KeyPtr key, BucketProperties properties, TimePoint deadline);
enum class CaughtUp : uint8_t { kNo, kWasCurrent, kMerged };
// Merges what R replicas have of a large value into this node's replica. Requests take turns, so that those that
// wait for the same changes fetch them once. kNo: it is none, or was not merged. Errors as for ReadReplicas, and
// kReadOnly: this node is behind and its disk is full, so that nothing was fetched.
Async<Result<CaughtUp>> CatchUpIfLarge(LocalShard* shard, KeyPtr key, BucketProperties properties, TimePoint deadline);
// Merges what R replicas have into this node's state of the key. `read`: replaces ReadReplicas, if it is given.
Async<Result<CaughtUp>> CatchUp(LocalShard* shard, KeyPtr key, BucketProperties properties, TimePoint deadline,
                                std::function<Async<Result<ReadState>>()> read = {});

}  // namespace dynamo
