// Coordinates the requests of clients for one shard's keys. Any node reads; a write needs one of the key's first N
// healthy nodes, and is forwarded to one of them if this node is none. Dynamo sections 4.5 and 6.4.
#pragma once

#include <memory>
#include <optional>
#include <set>

#include "node/env/handler/crdt_handler.h"
#include "node/env/handler/redis_handler.h"
#include "node/env/handler/request_handler.h"
#include "node/protocol/peer.pb.h"
#include "node/service/base/service_metrics.h"
#include "node/service/quorum/bucket_table.h"
#include "node/service/quorum/get_operation.h"
#include "node/service/quorum/reads.h"
#include "node/service/quorum/write_task.h"
#include "node/service/replica/data_path.h"

namespace dynamo {

// Where a request comes from and when it ends.
struct Origin {
  TimePoint deadline;
  bool forwarded = false;  // By another node; it is not forwarded again, unless that is its purpose.
  peer::ForwardCommands::Purpose purpose = peer::ForwardCommands::RUN;
};

class Coordinator {
 public:
  explicit Coordinator(DataPath parts);

  // As RequestHandler, CrdtHandler and RedisHandler, for keys of this shard. kUnavailable: this node must not
  // coordinate the forwarded request; nothing was changed.
  Async<Result<GetReply>> Get(KeyPtr key, GetRequest request, Origin origin);
  Async<Result<PutReply>> Put(KeyPtr key, PutRequest request, Origin origin);
  Async<Status> Delete(KeyPtr key, DeleteRequest request, Origin origin);
  Async<Result<FetchReply>> Fetch(KeyPtr key, FetchRequest request, Origin origin);
  Async<Result<UpdateReply>> Update(KeyPtr key, UpdateRequest request, Origin origin);
  Async<Result<CommandsReply>> Execute(KeyPtr key, CommandsRequest request, Origin origin);
  // Whether this node runs the Redis commands of the key, as its first owner that is up.
  bool RunsCommandsOf(const PlacedKey& key) const;

  void SetBuckets(std::shared_ptr<const BucketMap> buckets) { buckets_ = std::move(buckets); }
  const BucketMap& buckets() const { return *buckets_; }
  // kNotFound: no such bucket type. Needs a topology.
  Result<BucketProperties> PropertiesOf(const std::string& type, const std::string& bucket) const;

 private:
  // Does the work, unless too many requests are in flight, and counts it.
  template <class Reply>
  Async<Reply> Serve(Operation operation, KeyPtr key, Origin origin, Async<Reply> work);

  // ---- Reads
  Async<Result<GetReply>> Read(KeyPtr key, ReadOptions options, Origin origin);
  Async<Result<GetReply>> ReadObject(KeyPtr key, BucketProperties properties, ReadOptions options, TimePoint deadline);
  Async<Result<FetchReply>> ReadValue(KeyPtr key, ReadOptions options, TimePoint deadline);
  Async<Result<CommandsReply>> ReadForCommands(KeyPtr key, CommandsRequest request, Origin origin);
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
  // As ReadSomeFields, but large siblings are merged first.
  Async<Result<std::optional<Replica::SomeFields>>> ReadMergedFields(KeyPtr key, BucketProperties properties,
                                                                     redis::FieldsNeeded needed, TimePoint deadline,
                                                                     IfLagging if_lagging);
  // If this node has large siblings of the key, asks for a write that merges them. kOverloaded, kTimeout: too many
  // wait.
  Async<Status> MergeLargeSiblings(KeyPtr key, TimePoint deadline);
  // As ReadReplicas. If a replica has a larger object than `room` holds, waits for more room and reads again.
  Async<Result<ReadState>> ReadInRoom(KeyPtr key, BucketProperties properties, bool unless_large,
                                      ValueRoom::Share* room, TimePoint deadline);
  // Of those that are up and can write; none: there is none.
  NodeId FirstOwnerOf(const PlacedKey& key) const;

  // ---- Writes
  // Plans the write and runs it here, or forwards it once. Repeated if the owners change before it begins.
  template <class Reply, class Request>
  Async<Reply> Write(KeyPtr key, Request request, Origin origin);
  // As Write, but through the intermediary, if there is one.
  Async<Result<CommandsReply>> Relay(KeyPtr key, CommandsRequest request, Origin origin);
  // If an owner that may run the key's commands is down only for this node: the other owners, then other members.
  std::vector<NodeId> IntermediariesOf(const PlacedKey& key) const;
  std::set<NodeId> UnavailableForWrites(const WriteTask& plan, bool by_clock, const Origin& origin) const;
  // This node if possible, else the fastest that can; none: no node can. Of Redis commands, the first owner.
  NodeId CoordinatorOf(const WriteTask& plan, const std::set<NodeId>& unavailable, const Origin& origin) const;

  Result<WriteTask> PlanObject(const KeyPtr& key, const BucketProperties& properties, const WriteOptions& options,
                               const Bytes& context, TimePoint deadline) const;
  Result<WriteTask> Plan(const KeyPtr& key, const BucketProperties& properties, PutRequest* request,
                         TimePoint deadline) const;
  Result<WriteTask> Plan(const KeyPtr& key, const BucketProperties& properties, DeleteRequest* request,
                         TimePoint deadline) const;
  Result<WriteTask> Plan(const KeyPtr& key, const BucketProperties& properties, UpdateRequest* request,
                         TimePoint deadline) const;
  Result<WriteTask> Plan(const KeyPtr& key, const BucketProperties& properties, CommandsRequest* request,
                         TimePoint deadline) const;
  // nullopt: nothing was written, since the owners have changed, or this node was paused after a read.
  Async<std::optional<Result<PutReply>>> Run(WriteTask plan, BucketProperties properties, PutRequest* request);
  Async<std::optional<Status>> Run(WriteTask plan, BucketProperties properties, DeleteRequest* request);
  Async<std::optional<Result<UpdateReply>>> Run(WriteTask plan, BucketProperties properties, UpdateRequest* request);
  Async<std::optional<Result<CommandsReply>>> Run(WriteTask plan, BucketProperties properties,
                                                  CommandsRequest* request);
  Async<Status> CheckCondition(KeyPtr key, BucketProperties properties, PutCondition condition, TimePoint deadline);
  // Merges what R replicas have of a counter, set or Redis key into this node's own state. `room`: of a Redis key, as
  // for ReadInRoom.
  enum class CaughtUp : uint8_t { kWasCurrent, kMerged };
  Async<Result<CaughtUp>> CatchUp(KeyPtr key, BucketProperties properties, TimePoint deadline,
                                  ValueRoom::Share* room = nullptr);

  // Waits until there is room for BytesOfStep, whose errors it returns. `commands` outlives the call.
  Async<Result<ValueRoom::Share>> AwaitRoom(KeyPtr key, const std::vector<redis::Command>* commands,
                                            TimePoint deadline);
  Async<Result<ValueRoom::Share>> MeasureAndAwaitRoom(KeyPtr key, const std::vector<redis::Command>* commands,
                                                      TimePoint deadline);
  Async<Result<ValueRoom::Share>> AwaitRoomOfLongStep(size_t bytes, TimePoint deadline);
  Async<Result<ValueRoom::Share>> AwaitRoomFor(const std::vector<redis::Command>* commands, size_t bytes,
                                               TimePoint deadline);

  DataPath parts_;
  ValueRoom room_;
  // How much of it those steps may have that can wait for the end of a rest (LongSteps).
  ValueRoom part_of_long_steps_;
  // For what other nodes answer. No request of another node waits for it, so that two nodes never wait for each other.
  ValueRoom answer_room_;
  // For reads of some fields, until their commands have run. It is not held while another node runs the read.
  ValueRoom fields_room_;
  KeyLocks merges_;  // Held by the read that waits for siblings to be merged.
  KeyHolds holds_;
  std::shared_ptr<const BucketMap> buckets_ = std::make_shared<BucketMap>();
  uint32_t in_flight_ = 0;
};

}  // namespace dynamo
