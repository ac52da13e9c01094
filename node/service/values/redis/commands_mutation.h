// Runs Redis commands on this node's state of a key, and makes the new version of their result. Of a large hash or
// set, only a patch is sent to the replicas.
#pragma once

#include "node/core/redis/hash_and_set_parts.h"
#include "node/core/redis/lua/compiled_scripts.h"
#include "node/env/handler/redis_handler.h"
#include "node/service/values/object/object_mutations.h"
#include "node/service/values/redis/field_reader.h"
#include "node/service/values/redis/key_holds.h"

namespace dynamo {

// What the Redis commands of one shard share.
struct RedisKeys {
  explicit RedisKeys(LocalShard* local);

  // See LongSteps. MustRest spares most commands the cost of a coroutine.
  bool MustRest(const std::vector<redis::Command>& commands) const {
    return long_steps.MustWait(commands, shard->Now());
  }
  Async<Status> AwaitEndOfRest(const std::vector<redis::Command>* commands, TimePoint deadline) const {
    return long_steps.Await(shard->env.scope, shard->env.clock, commands, deadline);
  }
  // `some`: the fields that were read, if `object` is a head.
  redis::ExecContext ContextFor(const PlacedKey& key, const CommandsRequest& request, const Object& object,
                                const redis::SomeFields* some, WallMicros now);

  LocalShard* shard;
  FieldReader fields;
  redis::CompiledScripts scripts;
  KeyHolds holds;
  LongSteps long_steps;
};

class CommandsMutation final : public Mutation {
 public:
  CommandsMutation(RedisKeys* keys, KeyPtr key, CommandsRequest commands)
      : Mutation(keys->shard, std::move(key), {.needs_owner = true, .at_first_owner = true}),
        request(std::move(commands)),
        keys_(keys) {}

  Async<Status> Read(TimePoint deadline) override;
  Status CheckStillCurrent() const override;
  Result<NewVersion> Apply() override;
  // Replaces the patch by the whole object, since the key is large no more.
  Async<Status> ReadWholeValue(NewVersion* version) override;

  const CommandsRequest request;
  Hash128 on_w_nodes;                    // The digest of a state that W nodes are known to have.
  std::optional<TimePoint> compared_at;  // When this node began to compare its state with that of others.

  // Set by Apply.
  redis::Results results;

  size_t withheld_bytes = 0;  // As in CommandsReply.
  bool unchanged = false;     // The commands have run, and there is nothing to write.

 private:
  struct Before : ObjectBefore {
    // The fields that the commands need. `object` is then the head.
    std::optional<redis::SomeFields> fields = std::nullopt;
  };

  Async<Result<Before>> ReadKey();
  Result<NewVersion> RunCommands(const Before& state);
  Result<NewVersion> VersionOfUnchanged(const Before& state);
  NewVersion PatchedVersionOf(ActorId actor, const Before& state, std::vector<redis::RecordChange> changes,
                              const Object& head) const;

  RedisKeys* keys_;
  Before before_;
  WallMicros read_at_ = 0;
};

}  // namespace dynamo
