#include "node/service/membership/topology_store.h"

#include <algorithm>
#include <utility>

#include "node/protocol/messages.h"
#include "node/service/membership/membership_volume.h"

namespace dynamo {
namespace {

// Each step is an administrative change, so a larger jump is invalid.
constexpr uint64_t kGenerationJumpMax = 1u << 10;
constexpr uint64_t kEpochJumpMax = 1u << 20;

bool JumpsTooFar(const TopologyVersion& from, const TopologyVersion& to) {
  return to.generation - from.generation > kGenerationJumpMax ||
         (to.epoch > from.epoch && to.epoch - from.epoch > kEpochJumpMax);
}

bool ShareSecret(const Topology& a, const Topology& b) {
  return std::ranges::any_of(a.context_keys, [&b](const ContextKey& key) {
    return std::ranges::find(b.context_keys, key.secret, &ContextKey::secret) != b.context_keys.end();
  });
}

}  // namespace

Async<Status> TopologyStore::Load() {
  auto empty = co_await IsEmptyVolume(context_->env);
  if (!empty) co_return Fail(std::move(empty.error()));
  auto stored = co_await LoadTopology(context_->env);
  if (!stored) co_return Fail(std::move(stored.error()));
  const NodeId self = context_->self_id();
  if (*stored && (*stored)->StatusOf(self) != MembershipStatus::kMember) {
    co_return Fail(Errc::kWrongCluster, "node " + ToString(self) + " is not a member of cluster " +
                                            ToString((*stored)->cluster) +
                                            ", or was removed from it: empty its volume to start it as a new node");
  }
  volume_was_empty_ = *empty;
  co_await addresses_->Load();
  if (!*stored) co_return Status();
  co_await lone_member_->Load();
  Install(std::move(*stored));
  co_return Status();
}

Status TopologyStore::CheckAcceptable(const Topology& candidate) const {
  const TopologyPtr& current = context_->topology;
  if (!current) {
    if (!volume_was_empty_) return Fail(Errc::kWrongCluster, "this volume holds data but no topology");
    if (candidate.StatusOf(context_->self_id()) != MembershipStatus::kMember) {
      return Fail(Errc::kWrongCluster, "this node is not a member of the topology");
    }
    return {};
  }
  if (candidate.cluster != current->cluster) {
    return Fail(Errc::kWrongCluster, "this node belongs to cluster " + ToString(current->cluster));
  }
  if (candidate.version <= current->version) return Fail(Errc::kAlreadyExists, "the current topology is as new");
  const bool same_ring = candidate.partitions == current->partitions && candidate.ring_seed == current->ring_seed;
  if (!same_ring || JumpsTooFar(current->version, candidate.version)) {
    return Fail(Errc::kInvalidArgument, "the topology is not a successor of the current one");
  }
  return {};
}

Async<Status> TopologyStore::Adopt(TopologyPtr candidate) {
  Status acceptable = CheckAcceptable(*candidate);
  if (!acceptable) {
    if (acceptable.error().code != Errc::kAlreadyExists) context_->CountDropped("topology");
    co_return acceptable;
  }
  if (storing()) co_return Fail(Errc::kUnavailable, "another topology is being stored: try again");
  // Until this is set, nothing else changes the topology.
  stored_ = Event(*context_->env.scope);
  // Synced together with the topology, so that the node can reach its peers after a crash.
  co_await addresses_->Store();
  Status stored = co_await StoreTopology(context_->env, candidate);
  stored_.Set();
  // Gossip brings the topology again until it is stored.
  failures_.Record(context_->env.log, context_->env.clock->Now(), stored);
  // A node whose storage accepts no writes uses the topology all the same, so that its reads go to the
  // current owners.
  if (!stored && !context_->env.storage->refuses_writes()) co_return stored;
  Install(std::move(candidate));
  co_return Status();
}

Async<Status> TopologyStore::AdoptEncoded(Bytes encoded, bool from_member) {
  auto decoded = DecodeTopology(encoded);
  if (!decoded) {
    context_->CountDropped("malformed");
    co_return Fail(std::move(decoded.error()));
  }
  // All members that this node knows may have been replaced while it was down.
  if (!from_member && !(context_->topology && ShareSecret(*context_->topology, *decoded))) {
    context_->CountDropped("stranger");
    co_return Fail(Errc::kWrongCluster, "the topology comes from a non-member");
  }
  co_return co_await Adopt(std::make_shared<const Topology>(std::move(*decoded)));
}

Async<> TopologyStore::HandleOffer(NodeId from, Bytes encoded, Responder respond) {
  const Status adopted = co_await AdoptEncoded(std::move(encoded), context_->IsMember(from));
  if (!adopted && adopted.error().code != Errc::kAlreadyExists) {
    respond(EncodeFailure(adopted.error()));
    co_return;
  }
  peer::Response response;
  response.mutable_done();
  respond(EncodeResponse(response));
}

void TopologyStore::Install(TopologyPtr adopted) {
  const Topology& topology = *adopted;
  lone_member_->OnTopology(topology);
  context_->topology = std::move(adopted);
  context_->env.transport->SetCluster(topology.cluster);
  context_->table.SetTopology(topology.version);
  updates_->Spread(context_->table.self());
  for (const Member& member : topology.members) {
    if (context_->StatusOf(member.id) != MembershipStatus::kRemoved) continue;
    context_->table.Forget(member.id);
    clocks_->Forget(member.id);
  }
  context_->env.metrics->gauge("dynamo_topology_epoch", "Epoch of the topology that this node uses")
      .Set(static_cast<int64_t>(topology.version.epoch));
  context_->env.log.Info("topology cluster={} generation={} epoch={} members={} partitions={}",
                         ToString(topology.cluster), topology.version.generation, topology.version.epoch,
                         topology.members.size(), topology.partitions);
  context_->Refresh();
}

}  // namespace dynamo
