#include "node/service/shard/client_requests.h"

#include <algorithm>
#include <map>
#include <utility>

#include "node/core/replication/quorum.h"
#include "node/env/async/shard_call.h"
#include "node/protocol/error_text.h"
#include "node/service/quorum/reads.h"
#include "node/service/records/key_properties.h"
#include "node/service/replica/replica_calls.h"

namespace dynamo {
namespace {

// Riak's clients may send 0 for R or W, which means 1.
void AtLeastOne(QuorumValue* quorum) {
  if (*quorum == QuorumValue::Number(0)) *quorum = QuorumValue::One();
}
void AtLeastOne(std::optional<QuorumValue>* quorum) {
  if (*quorum) AtLeastOne(&**quorum);
}

// These return nullopt for a request that writes nothing.
std::optional<size_t> WrittenBytesOf(const GetRequest& /*request*/) { return std::nullopt; }
std::optional<size_t> WrittenBytesOf(const FetchRequest& /*request*/) { return std::nullopt; }
std::optional<size_t> WrittenBytesOf(const PutRequest& request) { return request.content.value.size(); }
std::optional<size_t> WrittenBytesOf(const DeleteRequest& /*request*/) { return 0; }
std::optional<size_t> WrittenBytesOf(const UpdateRequest& /*request*/) { return 0; }

}  // namespace

Result<TimePoint> ClientRequests::DeadlineOf(const std::optional<Duration>& timeout) const {
  const ShardContext& context = shard_->context();
  const Duration wanted = timeout.value_or(context.config->request_timeout);
  if (wanted <= Duration(0)) return Fail(Errc::kInvalidArgument, "the timeout must be more than 0");
  return context.Now() + std::min(wanted, context.config->request_timeout_max);
}

Result<ClientRequests::Routed> ClientRequests::ValidateAndRoute(const ObjectKey& key,
                                                                const std::optional<Duration>& timeout) const {
  if (Status valid = CheckName(key); !valid) return Fail(std::move(valid.error()));
  if (Status serving = shard_->context().CheckServing(); !serving) return Fail(std::move(serving.error()));
  if (Status open = CheckOpenToClients(shard_->context(), key); !open) return Fail(std::move(open.error()));
  if (Status current = shard_->context().sites().CheckReadable(key.type); !current)
    return Fail(std::move(current.error()));
  const Result<TimePoint> deadline = DeadlineOf(timeout);
  if (!deadline) return Fail(deadline.error());
  const ShardContext& context = shard_->context();
  Routed routed;
  routed.key = PlaceOnRing(key, context.topology());
  routed.origin.deadline = *deadline;
  routed.key_shard = shard_->shards()[context.ShardOf(routed.key->partition)].get();
  return routed;
}

template <class Reply, class Request>
Async<Reply> ClientRequests::Dispatch(Request request) {
  const Result<Routed> routed = ValidateAndRoute(request.key, request.options.timeout);
  if (!routed) co_return Fail(routed.error());
  const auto& [key, origin, key_shard] = *routed;
  ShardContext& here = shard_->context();
  if (const auto bytes = here.HasDebts() ? WrittenBytesOf(request) : std::nullopt;
      bytes && here.HasType(key->key.type)) {
    Status turn = co_await here.AwaitCompactions(key->partition, here.NOf(key->key), *bytes, origin.deadline);
    if (!turn) co_return Fail(std::move(turn.error()));
  }
  if (key_shard == shard_) co_return co_await key_shard->values().Serve(key, std::move(request), origin);
  auto moved = std::make_shared<Request>(std::move(request));
  ShardWork<Reply> work = [key_shard, moved, key, origin]() -> Async<Reply> {
    return key_shard->values().Serve(key, std::move(*moved), origin);
  };
  co_return co_await CallShard<Reply>(here.env, key_shard->context().env, here.ShardOf(key->partition),
                                      origin.deadline + kShardGrace, std::move(work));
}

Async<Result<GetReply>> ClientRequests::Get(GetRequest request) {
  AtLeastOne(&request.options.r);
  return Dispatch<Result<GetReply>>(std::move(request));
}

Async<Result<PutReply>> ClientRequests::Put(PutRequest request) {
  AtLeastOne(&request.options.w);
  return Dispatch<Result<PutReply>>(std::move(request));
}

Async<Status> ClientRequests::Delete(DeleteRequest request) {
  AtLeastOne(&request.read_options.r);
  AtLeastOne(&request.options.w);
  return Dispatch<Status>(std::move(request));
}

Async<Result<FetchReply>> ClientRequests::Fetch(FetchRequest request) {
  AtLeastOne(&request.options.r);
  return Dispatch<Result<FetchReply>>(std::move(request));
}

Async<Result<UpdateReply>> ClientRequests::Update(UpdateRequest request) {
  AtLeastOne(&request.options.w);
  return Dispatch<Result<UpdateReply>>(std::move(request));
}

Async<Result<CommandsReply>> ClientRequests::Execute(CommandsRequest request) {
  if (!request.named_keys.empty() && !request.options.timeout)
    request.options.timeout = shard_->context().config->request_timeout + ExtraTimeFor(request);
  return Dispatch<Result<CommandsReply>>(std::move(request));
}

bool ClientRequests::HasTransactions(std::string_view type) const {
  return shard_->values().databases().MayHaveTransactions(type);
}

bool ClientRequests::HasType(std::string_view type) const {
  return shard_->context().has_topology() && shard_->context().HasType(std::string(type));
}

Async<Status> ClientRequests::CreateType(std::string type) {
  return shard_->values().databases().Create(std::move(type));
}

WallMicros ClientRequests::CorrectedWallTime() const { return shard_->context().CorrectedWallTime(); }

Status ClientRequests::CheckNotRemoved() const {
  return shard_->context().removed() ? Fail(shard_->context().WhyNotServing()) : Status();
}

LongSteps& ClientRequests::long_steps() { return shard_->values().long_steps(); }

Async<Result<NamePage>> ClientRequests::List(ListRequest request) {
  if (request.type.empty()) co_return Fail(Errc::kInvalidArgument, "Type cannot be zero-length");
  if (Status serving = shard_->context().CheckServing(); !serving) co_return Fail(std::move(serving.error()));
  const ObjectKey type{request.type, {}, {}};
  if (type.type == kTablesType) co_await shard_->context().FetchTopologyIfTypeUnknown(type);
  if (Status open = CheckOpenToClients(shard_->context(), {request.type, request.bucket, {}}); !open)
    co_return Fail(std::move(open.error()));
  if (Status current = shard_->context().sites().CheckReadable(type.type); !current)
    co_return Fail(std::move(current.error()));
  const Result<TimePoint> deadline = DeadlineOf(request.timeout);
  if (!deadline) co_return Fail(deadline.error());
  const bool lists_buckets = request.bucket.empty();
  Result<NamePage> page = co_await shard_->listings().List(std::move(request), *deadline);
  if (page && lists_buckets)
    std::erase_if(page->names, [&type](const std::string& bucket) { return IsOrdered(type.type, bucket); });
  co_return page;
}

Async<Result<BucketProperties>> ClientRequests::GetProperties(std::string type, std::string bucket) {
  if (!shard_->context().has_topology()) co_return Fail(Errc::kUnavailable, "this node has not joined a cluster");
  co_await shard_->context().FetchTopologyIfTypeUnknown({type, bucket, {}});
  Result<BucketProperties> properties = shard_->router().PropertiesOf(type, bucket);
  if (properties) properties->site_state = shard_->context().sites().StateOf(type);
  co_return properties;
}

Async<Status> ClientRequests::SetProperties(std::string type, std::string bucket, BucketPropertiesChange change) {
  if (bucket.empty()) co_return Fail(Errc::kInvalidArgument, "Bucket cannot be zero-length");
  co_return co_await ChangeProperties(std::move(type), std::move(bucket), change);
}

Async<Status> ClientRequests::SetTypeProperties(std::string type, BucketPropertiesChange change) {
  return ChangeProperties(std::move(type), /*bucket=*/"", change);
}

Async<Status> ClientRequests::ChangeProperties(std::string type, std::string bucket, BucketPropertiesChange change) {
  if (Status serving = shard_->context().CheckServing(); !serving) co_return serving;
  const Result<BucketProperties> now = co_await GetProperties(type, bucket);
  if (!now) co_return Fail(now.error());
  if (Status open = CheckOpenToClients(shard_->context(), {type, bucket, {}}); !open) co_return open;
  for (auto* quorum : {&change.r, &change.w, &change.rw}) AtLeastOne(quorum);
  const ShardContext& here = shard_->context();
  if (Status allowed = CheckAllowMult(here, {type, bucket, {}}, now->allow_mult, change.allow_mult); !allowed)
    co_return allowed;
  BucketProperties wanted = *now;
  Apply(change, &wanted);
  // Validated as reads, writes and deletes (which use `rw` for both) will resolve them.
  for (const QuorumValue& asked : {QuorumValue(), wanted.rw}) {
    ReadOptions reads;
    WriteOptions writes;
    reads.r = writes.w = asked;
    const auto read = ResolveRead(reads, wanted, wanted.n_val);
    const auto write = ResolveWrite(writes, wanted, wanted.n_val);
    if (!read) co_return Fail(Errc::kInvalidArgument, "Invalid bucket properties: " + FullText(read.error()));
    if (!write) co_return Fail(Errc::kInvalidArgument, "Invalid bucket properties: " + FullText(write.error()));
  }
  const TimePoint deadline = here.Now() + here.config->request_timeout + kShardGrace;
  ShardWork<Status> work = [set = set_properties_, type = std::move(type), bucket = std::move(bucket),
                            change]() -> Async<Status> { return set(type, bucket, change); };
  co_return co_await CallShard<Status>(here.env, shard_->shards().front()->context().env, 0, deadline, std::move(work));
}

Async<Result<std::vector<PreferredNode>>> ClientRequests::GetPreferenceList(ObjectKey key) {
  const Result<Routed> routed = ValidateAndRoute(key, std::nullopt);
  if (!routed) co_return Fail(routed.error());
  ShardContext& here = shard_->context();
  co_await here.FetchTopologyIfTypeUnknown(key);
  if (!here.HasType(key.type)) co_return Fail(here.WhyNoType(key.type));
  const PlacedKey& placed = *routed->key;
  const ReplicaPlan plan = ChooseReplicas(here, here.PreferenceListOf(placed), /*sloppy=*/true, {}).plan;
  std::vector<PreferredNode> out;
  for (const ReplicaTarget& target : plan.targets) {
    out.push_back({placed.partition, here.topology().Find(target.node)->name, !target.fallback_for});
  }
  co_return out;
}

std::vector<RingMember> ClientRequests::RingMembers() const {
  const ShardContext& here = shard_->context();
  std::vector<RingMember> out;
  if (!here.has_topology()) return out;
  const Topology& topology = here.topology();
  std::map<NodeId, uint32_t> partitions;
  for (PartitionId partition = 0; partition < topology.partitions; ++partition) {
    ++partitions[topology.MapOf(partition).owner(partition)];
  }
  for (const Member& member : topology.members) {
    const uint32_t owned = partitions[member.id];
    if (owned == 0 && topology.StatusOf(member.id) != MembershipStatus::kMember) continue;
    out.push_back({member.name, owned, here.IsUp(member.id)});
  }
  return out;
}

}  // namespace dynamo
