#include "node/service/membership/lone_member.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "node/protocol/messages.h"
#include "node/service/membership/peer_call.h"

namespace dynamo {
namespace {

constexpr char kLoneMemberKey[] = "lone-member";
// After the cluster has grown. The address may have another owner by then.
constexpr Duration kLookForCopiesFor = std::chrono::days(365);

}  // namespace

Async<> LoneMember::Load() {
  const auto stored = co_await context_->env.storage->Get(ColumnFamily::kMeta, kLoneMemberKey);
  peer::LoneMember record;
  if (stored && *stored && record.ParseFromString(**stored)) record_ = std::move(record);
}

Async<> LoneMember::Store() {
  const ShardEnv& env = context_->env;
  WriteOps ops{{WriteOp::Kind::kPut, ColumnFamily::kMeta, kLoneMemberKey, record_->SerializeAsString()}};
  const Result<WriteSequence> written = co_await env.storage->Write(std::move(ops));
  failures_.Record(env.log, env.clock->Now(), written ? Status() : Fail(written.error()));
}

void LoneMember::OnTopology(const Topology& next) {
  const TopologyPtr& present = context_->topology;
  if (present == nullptr || present->MemberIds().size() > 1 || next.MemberIds().size() == 1) return;
  peer::LoneMember self;
  self.set_node(context_->self_id().value);
  self.set_address(context_->table.self().peer_address);
  self.set_epoch(next.version.epoch);
  self.set_wall_us(context_->env.clock->WallNow());
  Merge(self);
}

void LoneMember::Merge(const peer::LoneMember& other) {
  if (record_ && record_->epoch() >= other.epoch()) return;
  record_ = other;
  context_->env.scope->Spawn(Store());
}

bool LoneMember::MayHaveCopy() const {
  if (!record_ || context_->IsMember(NodeId{record_->node()})) return false;
  if (std::ranges::count(context_->topology->voters, context_->self_id()) == 0) return false;
  if (context_->env.clock->WallNow() > record_->wall_us() + kLookForCopiesFor.count()) return false;
  const auto listens_there = [this](NodeId member) {
    const NodeInfo* info = context_->table.Find(member);
    return info != nullptr && info->peer_address == record_->address();
  };
  return context_->table.self().peer_address != record_->address() &&
         std::ranges::none_of(context_->up_peers(), listens_there);
}

// Gossip would introduce this cluster to any node that has got the address since.
Async<std::optional<std::string>> LoneMember::FindCopy() const {
  const peer::LoneMember lone = *record_;
  peer::Request request;
  request.mutable_identify();
  const TimePoint deadline = context_->In(context_->config.gossip_timeout);
  const auto answer = co_await Ask(context_->env, lone.address(), EncodeRequest(request), deadline);
  if (!answer || !answer->has_identity()) co_return std::nullopt;
  ByteReader in(answer->identity().info());
  if (DecodeNodeInfo(in).id != NodeId{lone.node()}) co_return std::nullopt;
  co_return lone.address();
}

}  // namespace dynamo
