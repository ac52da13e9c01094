// Redis commands, for the keys of one shard. Any node runs commands that only read. Commands that write run at the
// key's first owner, after it has caught up with R replicas.
#pragma once

#include "node/service/quorum/reads.h"
#include "node/service/quorum/router.h"
#include "node/service/values/redis/commands_mutation.h"
#include "node/service/values/redis/consistent_commands.h"
#include "node/service/values/redis/lagging_keys.h"

namespace dynamo {

class CommandRequests {
 public:
  // All outlive it.
  CommandRequests(LocalShard* shard, Router* router, consistent::Groups* groups);

  // As RedisHandler.
  Async<Result<CommandsReply>> Execute(KeyPtr key, CommandsRequest request, Origin origin);
  LongSteps& long_steps() { return keys_.long_steps; }
  RedisDatabases& databases() { return consistent_.databases(); }
  // Whether this node runs the commands of the key, as its first owner that is up.
  bool RunsCommandsOf(const PlacedKey& key) const;

  // For Router::Write.
  Result<WriteTask> Prepare(const KeyPtr& key, const BucketProperties& properties, CommandsRequest* request,
                            TimePoint deadline);
  Async<std::optional<Result<CommandsReply>>> RunHere(WriteTask task, BucketProperties properties,
                                                      CommandsRequest* request);

 private:
  // The bucket type decides who runs the commands, and this node may learn of the type only now.
  Async<Result<CommandsReply>> ExecuteInNewType(KeyPtr key, CommandsRequest request, Origin origin);

  // ---- Reads
  Async<Result<CommandsReply>> ReadForCommands(KeyPtr key, CommandsRequest request, Origin origin);
  // The same, but through another node if broken links leave this one without a quorum.
  Async<Result<CommandsReply>> ReadOrRelay(KeyPtr key, CommandsRequest request, Origin origin);
  // Reads only the `needed` fields of this owner's copy, or passes the read to another owner. nullopt: the key is to be
  // read whole. `request` outlives the call.
  Async<std::optional<Result<CommandsReply>>> ReadLargeCopy(KeyPtr key, BucketProperties properties,
                                                            const CommandsRequest* request,
                                                            std::optional<redis::FieldsNeeded> needed, Origin origin,
                                                            WallMicros now);
  // Lets an owner run commands that only read. nullopt: it has not. Half of the time is then left, unless they
  // read all fields. `key_bytes`: the size of the key; 0: unknown.
  Async<std::optional<Result<CommandsReply>>> PassRead(
      NodeId owner, CommandsRequest request, size_t key_bytes, TimePoint deadline,
      peer::ForwardCommands::Purpose purpose = peer::ForwardCommands::RUN);
  // As FieldReader::Read, once this owner has caught up. kUnavailable, with kRefuse: the key is one of the LaggingKeys,
  // so ask another owner.
  enum class IfLagging : uint8_t { kFetch, kRefuse };
  Async<Result<std::optional<FieldReader::SomeFields>>> ReadSomeFields(KeyPtr key, BucketProperties properties,
                                                                       redis::FieldsNeeded needed, TimePoint deadline,
                                                                       IfLagging if_lagging);
  // As ReadSomeFields, but large siblings are merged first.
  Async<Result<std::optional<FieldReader::SomeFields>>> ReadMergedFields(KeyPtr key, BucketProperties properties,
                                                                         redis::FieldsNeeded needed, TimePoint deadline,
                                                                         IfLagging if_lagging);
  // If this node has large siblings of the key, asks for a write that merges them. kOverloaded, kTimeout: too many
  // wait.
  Async<Status> MergeLargeSiblings(KeyPtr key, TimePoint deadline);
  // As ReadReplicas. If a replica has a larger object than `room` holds, waits for more room and reads again.
  Async<Result<ReadState>> ReadInRoom(KeyPtr key, BucketProperties properties, bool unless_large,
                                      MemoryQuota::Share* room, TimePoint deadline);
  Result<CommandsReply> ReplyOfRead(const PlacedKey& key, const CommandsRequest& request, const Object& object,
                                    const redis::SomeFields* some, WallMicros now);

  // ---- Which node runs the commands
  // Of those that are up and can write; none: there is none.
  NodeId FirstOwnerOf(const PlacedKey& key) const;
  // As Router::Write, but through the intermediary, if there is one.
  Async<Result<CommandsReply>> Relay(KeyPtr key, CommandsRequest request, Origin origin);
  // If an owner that may run the key's commands is down only for this node: the other owners, then other members.
  std::vector<NodeId> IntermediariesOf(const PlacedKey& key) const;

  // ---- Memory
  // Waits until there is room for BytesOfStep, whose errors it returns. `commands` outlives the call.
  Async<Result<MemoryQuota::Share>> AwaitRoom(KeyPtr key, const std::vector<redis::Command>* commands,
                                              TimePoint deadline);
  Async<Result<MemoryQuota::Share>> MeasureAndAwaitRoom(KeyPtr key, const std::vector<redis::Command>* commands,
                                                        TimePoint deadline);
  Async<Result<MemoryQuota::Share>> AwaitRoomOfLongStep(size_t bytes, TimePoint deadline);
  Async<Result<MemoryQuota::Share>> AwaitRoomFor(const std::vector<redis::Command>* commands, size_t bytes,
                                                 TimePoint deadline);

  LocalShard* shard_;
  Router* router_;
  RedisKeys keys_;
  ConsistentCommands consistent_;
  LaggingKeys lagging_;

  KeyLocks merges_;  // Held by the read that waits for siblings to be merged.
};

}  // namespace dynamo
