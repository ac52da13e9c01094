// The newest format of Redis keys that all members read.
//
// A member that has been down since this node started may run any release. So a node stores that it has once seen all
// members read the newer format, and writes that format after a start unless a member is known to be older.
#pragma once

#include "node/core/redis/key_metadata.h"
#include "node/env/async/job.h"
#include "node/service/base/shard_context.h"

namespace dynamo {

class RedisFormat {
 public:
  explicit RedisFormat(ShardContext* shard) : shard_(shard) {}

  // Both need a topology.
  Async<Status> Load();
  void OnView();

  redis::MetadataFormat Current() const { return current_; }

 private:
  Async<Result<Duration>> StoreAgreement();

  ShardContext* shard_;
  redis::MetadataFormat current_ = redis::MetadataFormat::kFirst;
  bool agreed_ = false;
  Job storing_{shard_->env, [this] { return StoreAgreement(); }};
};

}  // namespace dynamo
