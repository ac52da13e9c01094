#include "node/service/base/shard_context.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "common/base/check.h"
#include "node/core/replication/error_details.h"

namespace dynamo {

Status ShardContext::CheckServing() const {
  if (!has_topology()) {
    return Fail(Errc::kUnavailable, "this node has not joined a cluster: create one, or wait until it has joined");
  }
  if (removed() || !serving) return Fail(WhyNotServing());
  return {};
}

Error ShardContext::WhyNotServing() const {
  if (removed()) {
    return {Errc::kWrongCluster, "this node was removed from cluster " + ToString(topology().cluster) +
                                     ": use another node, and empty its volume before it starts again"};
  }
  if (!rolled_back) return {Errc::kUnavailable, "this node is starting, or reaches no other member"};
  return {Errc::kUnavailable,
          "this node's volume has lost acknowledged writes, and is rebuilt once the other owners serve: use another "
          "node, and see dynamoctl doctor"};
}

Duration ShardContext::OffAt(WallMicros wall) const {
  if (view_ == nullptr) return Duration(0);
  const Duration off = view_->clocks.Off(wall, Now());
  return std::chrono::abs(off) > config->membership.clock_ahead_max ? off : Duration(0);
}

WallMicros ShardContext::CorrectedWallTime() const {
  const WallMicros wall = env.clock->WallNow();
  return wall - static_cast<WallMicros>(OffAt(wall).count());
}

WallMicros ShardContext::MedianWallTime() const {
  // Of two clocks the lower one counts, so one wrong clock is never ahead here.
  if (view_->clocks.clocks == 0 && topology().MemberIds().size() > 2) return 0;
  const WallMicros wall = env.clock->WallNow();
  return wall - static_cast<WallMicros>(view_->clocks.Off(wall, Now()).count());
}

Error ShardContext::WhyNoType(const std::string& name) const {
  const auto type = topology().types.find(name);
  if (type == topology().types.end() || !type->second.may_return) return UnknownTypeError(name);
  return {Errc::kUnavailable, fmt::format("bucket type {} is being deleted, and stays if it has a key", name),
          Effect::kNone};
}

bool ShardContext::IsClockConfirmed() const {
  return view_->clocks.confirmed || topology().MemberIds() == std::vector{self};
}

bool ShardContext::IsClockCompared() const {
  return view_->clocks.clocks > 0 || topology().MemberIds() == std::vector{self};
}

Status ShardContext::CheckClock() const {
  const Duration off = ClockOff();
  if (off == Duration(0)) return {};
  return Fail(Errc::kUnavailable,
              fmt::format("this node's clock is {} s {} the clocks of the other members: correct it",
                          std::chrono::duration_cast<std::chrono::seconds>(std::chrono::abs(off)).count(),
                          off > Duration(0) ? "ahead of" : "behind"));
}

bool ShardContext::Adopt(ClusterViewPtr view) {
  const auto before = view_ == nullptr ? nullptr : view_->topology;
  view_ = std::move(view);
  for (const auto& waiting : std::exchange(wait_for_view_, {})) waiting->Set();
  const std::shared_ptr<const Topology>& now = view_->topology;
  if (now == nullptr || now == before || (before != nullptr && *before == *now)) return false;
  // Each check of the epoch of a message relies on this.
  DYNAMO_CHECK(before == nullptr || before->version <= now->version);
  lists_.emplace(now);
  if (const auto own = view_->shard_tables->find(self); own != view_->shard_tables->end()) shard_table_ = own->second;
  signer_.emplace(now->context_keys);
  if (!now->sites.name.empty()) {
    std::vector<ContextKey> keys = now->context_keys;
    keys.push_back({UINT32_MAX, now->sites.context_secret, /*signs=*/false});
    site_verifier_.emplace(keys);
    keys.back().signs = true;
    site_signer_.emplace(keys);
  }
  for (const auto& waiting : std::exchange(wait_for_topology_, {})) waiting->Set();
  return true;
}

// Members verify from an earlier epoch on than that from which any signs.
const ContextSigner& ShardContext::SignerOf(const ObjectKey& key) const {
  const auto type = sites().types.find(key.type);
  if (type == sites().types.end() || (type->second.listed.empty() && type->second.removed.empty())) return *signer_;
  return type->second.paired.empty() ? *site_verifier_ : *site_signer_;
}

Status ShardContext::CheckSiteTakesWrites(const std::string& type) const {
  if (cross_site_writes.closed && sites().SharingOf(type) != nullptr)
    return Fail({Errc::kUnavailable, "this node is stopping", Effect::kNone});
  return sites().CheckWritable(type);
}

Async<Status> ShardContext::AwaitCompactions(PartitionId partition, uint32_t n, size_t bytes, TimePoint deadline) {
  // Keys, versions and the journal.
  constexpr size_t kBytesBesideAWrite = 256;
  const std::vector<NodeId>& owners = OwnersOf(partition, n);
  std::vector<DebtLevel> levels;
  for (const NodeId owner : owners) {
    const auto debt = view_->debts.find(owner);
    if (IsUp(owner)) levels.push_back(debt == view_->debts.end() ? 0 : debt->second);
  }
  std::ranges::sort(levels);
  const DebtLevel of_majority = levels.empty() ? 0 : levels[std::min(owners.size() / 2, levels.size() - 1)];
  if (of_majority == 0) co_return Status{};
  const TimePoint now = Now();
  const std::optional<TimePoint> turn = debt_pace_.Admit(now, env.scope->trace().tenant, bytes + kBytesBesideAWrite,
                                                         of_majority, now + (deadline - now) / 2);
  if (!turn) {
    metrics->shed.Add();
    co_return Fail({Errc::kOverloaded, "overload: the disks cannot compact as fast as clients write", Effect::kNone});
  }
  if (*turn > now) co_await env.Sleep(*turn - now, Phase::kQueue);
  co_return Status{};
}

bool ShardContext::Supports(NodeId node, uint32_t version) const {
  const auto info = view_->nodes.find(node);
  return info != view_->nodes.end() && info->second.protocol_version >= version;
}

ShardIndex ShardContext::ShardAt(NodeId member, PartitionId partition) const {
  const auto info = view_->nodes.find(member);
  if (info != view_->nodes.end() && info->second.shards <= 1) return 0;
  const auto table = view_->shard_tables->find(member);
  // A message for one partition always finds its shard.
  if (info == view_->nodes.end() || table == view_->shard_tables->end()) return partition;
  return ShardIn(table->second, partition, info->second.shards);
}

const BucketType* ShardContext::TypeOf(const ObjectKey& key) const {
  const auto type = topology().types.find(key.type);
  return type == topology().types.end() ? nullptr : &type->second;
}

Async<> ShardContext::FetchTopologyIfTypeUnknown(ObjectKey key) {
  if (catch_up && !HasType(key.type)) static_cast<void>(co_await catch_up());
}

uint32_t ShardContext::NOf(const ObjectKey& key) const {
  const BucketType* type = TypeOf(key);
  return type == nullptr ? BucketType{}.n_val : PlacedBy(*type);
}

const PreferenceList& ShardContext::PreferenceListOf(const PlacedKey& key) {
  return PreferenceListOf(key.partition, NOf(key.key));
}

bool ShardContext::IsPendingOwner(NodeId node, const PlacedKey& key) {
  return std::ranges::find(PendingOwnersOf(key), node) != PendingOwnersOf(key).end();
}

Status ShardContext::CheckEpochCoversOwnerChange(const PlacedKey& key, uint64_t sent_at) {
  const BucketType* type = TypeOf(key.key);
  const bool other_n = type != nullptr && sent_at < type->n_since;
  if (!other_n && (sent_at >= topology().change_since || PendingOwnersOf(key).empty())) return {};
  return Fail(Errc::kNotOwner,
              fmt::format("sent at epoch {}, but the owners of the key have changed by epoch {}", sent_at, epoch()));
}

bool ShardContext::departing() const {
  if (!has_topology() || !topology().pending.empty()) return false;
  const Member* member = topology().Find(self);
  return member != nullptr && member->state == MemberState::kLeaving;
}

Async<bool> ShardContext::WaitForEpoch(uint64_t wanted, TimePoint deadline) {
  while (epoch() < wanted && Now() < deadline) {
    const auto adopted = wait_for_topology_.emplace_back(std::make_shared<Event>(*env.scope));
    co_await WaitUntil(*adopted, *env.clock, deadline);
    std::erase(wait_for_topology_, adopted);
  }
  co_return epoch() >= wanted;
}

Async<bool> ShardContext::WaitForLateMembers(TimePoint deadline) {
  TimePoint until = Now();
  for (const auto& [node, time] : view_->late) until = std::max(until, time);
  until = std::min(until, deadline - config->replica_timeout);
  if (until <= Now()) co_return false;
  const auto adopted = wait_for_view_.emplace_back(std::make_shared<Event>(*env.scope));
  co_await WaitUntil(*adopted, *env.clock, until);
  std::erase(wait_for_view_, adopted);
  co_return true;
}

const std::vector<NodeId>& ShardContext::PendingOwnersOf(const PlacedKey& key) {
  return PendingOwnersOf(key.partition, NOf(key.key));
}

}  // namespace dynamo
