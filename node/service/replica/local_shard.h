// One shard of this node, as the replication protocols use it: its context, its data, and its calls to peers.
#pragma once

#include "node/service/base/peers.h"
#include "node/service/base/shard_memory.h"
#include "node/service/journal/journal.h"
#include "node/service/replica/actor_ids.h"
#include "node/service/replica/hint_writer.h"
#include "node/service/replica/key_index_and_stubs.h"
#include "node/service/replica/lost_objects.h"
#include "node/service/replica/object_pruner.h"
#include "node/service/replica/patch_queues.h"
#include "node/service/replica/read_batches.h"
#include "node/service/replica/replica.h"
#include "node/service/replica/shard_clock.h"
#include "node/service/replica/stubs/object_reader.h"
#include "node/service/replica/write_batches.h"

namespace dynamo {

class LocalShard : public ShardContext {
 public:
  LocalShard(ShardEnv ports, const ServiceConfig* settings, ServiceMetrics* counters)
      : ShardContext(std::move(ports), settings, counters) {}

  // Needs a topology. May be called again after a failure.
  Async<Status> Load() {
    Status loaded = co_await hybrid_clock.Load();
    if (loaded) loaded = co_await hints.Load();
    if (loaded) loaded = co_await key_index.Load();
    if (loaded) loaded = co_await journal.Load();
    if (loaded) loaded = co_await lost_objects.Load();
    if (loaded) loaded = co_await generations.Load();
    co_return loaded;
  }

  ShardMemory memory{env, *config};
  ShardClock hybrid_clock{this};
  ActorIds actors{env.random};
  HintStore hints{this};
  ReapGenerations generations{this, &hints};
  KeyIndex key_index{this};
  ObjectReader objects{this, &key_index};
  Journal journal{this};
  LostObjects lost_objects{this};
  LocalStore store{this};
  Replica replica{this};
  HintWriter hint_writer{this};
  ObjectPruner pruner{this};

  Peers peers{this};
  PeerHandlers peer_handlers;
  CopyServer copies{this};
  ReadBatches read_batches{this};
  WriteBatches write_batches{this, &peers};
  PatchQueues patch_queues{this};

  // A large value is fetched from other replicas, and compared with them, once at a time.
  KeyLocks fetches{env.scope, config->key_waiters_max}, comparisons{env.scope, /*waiters_max=*/0};
};

}  // namespace dynamo
