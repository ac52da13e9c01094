// One write as its coordinator carries it out: key, quorum, deadline and mutation.
#pragma once

#include <memory>
#include <set>

#include "node/core/replication/quorum.h"
#include "node/env/handler/request_handler.h"
#include "node/service/quorum/mutation.h"

namespace dynamo {

struct WriteTask {
  KeyPtr key;
  WriteQuorum quorum;
  bool sloppy = true;
  bool sync = true;  // Every ack is of stable storage.
  TimePoint deadline;
  uint32_t owners_min = 0;  // The largest quorum that was given as a number. With a lower N the write cannot succeed.
  std::set<NodeId> unavailable = {};  // Found unreachable by this request.
  std::set<NodeId> full_disks = {};   // Found by this request, perhaps before a probe has told.
  std::shared_ptr<Mutation> mutation = {};

  const WriteTraits& traits() const { return mutation->traits(); }
};

// The quorum of a write, completed from the bucket's properties and checked against N; see ResolveRead.
Result<WriteQuorum> ResolveWrite(const WriteOptions& options, const BucketProperties& properties, uint32_t effective_n);

// All but the mutation. kInvalidArgument: see ResolveWrite.
Result<WriteTask> MakeWriteTask(ShardContext& shard, const KeyPtr& key, const BucketProperties& properties,
                                const WriteOptions& options, TimePoint deadline);

}  // namespace dynamo
