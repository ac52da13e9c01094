#include "node/service/membership/membership_context.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "node/core/topology/shard_table.h"

namespace dynamo {
namespace {

constexpr int64_t kJitterDivisor = 10;

}  // namespace

MembershipContext::MembershipContext(ShardEnv shard_env, const MembershipConfig& membership_config, NodeInfo self)
    : env(std::move(shard_env)),
      config(membership_config),
      table(std::move(self)),
      detector(config.failure_detector, &table, env.random->rng().Fork()) {
  Refresh();
}

void MembershipContext::SetShardTable(NodeId member, const Bytes& shard_table) {
  if (shard_table.empty() || shard_table.size() > kPartitionsMax || ShardTableOf(member) == shard_table) return;
  auto changed = std::make_shared<ShardTables>(*shard_tables_);
  (*changed)[member] = shard_table;
  shard_tables_ = std::move(changed);
}

std::string_view MembershipContext::ShardTableOf(NodeId member) const {
  const auto found = shard_tables_->find(member);
  return found == shard_tables_->end() ? std::string_view() : found->second;
}

void MembershipContext::MakeOwnShardTable() {
  const uint32_t shards = table.self().shards;
  if (topology == nullptr || shards == 1 || !ShardTableOf(self_id()).empty()) return;
  SetShardTable(self_id(), DealPartitions(*topology, self_id(), shards));
}

void MembershipContext::Refresh() {
  MakeOwnShardTable();
  // This runs after every message, and the view rarely changes. So compare hashes and counters first.
  const bool same =
      view_ && view_->topology == topology && view_->nodes_hash == table.hash() && view_->removed == IsRemoved() &&
      view_->refuse_writes == refuse_writes && view_->rolled_back == rolled_back && view_->full_disks == full_disks &&
      view_->had_full_disks == had_full_disks && view_->wrong_clocks == wrong_clocks && view_->clocks == clocks &&
      view_->redis_addresses == redis_addresses && view_->shard_tables == shard_tables_ &&
      view_->short_reserves == short_reserves && view_->debts == debts;
  if (same && view_verdicts_ == detector.verdicts()) return;
  view_verdicts_ = detector.verdicts();
  std::set<NodeId> up;
  for (const auto& [node, info] : table.others()) {
    if (detector.IsUp(info)) up.insert(up.end(), node);
  }
  up.insert(self_id());
  const bool same_up = view_ && view_->up == up;
  std::map<NodeId, TimePoint> reached_by_others;
  for (const NodeId node : detector.ReachedByOthers()) {
    const bool known = view_ && view_->reached_by_others.contains(node);
    reached_by_others[node] = known ? view_->reached_by_others.at(node) : env.clock->Now();
  }
  if (same && same_up && view_->reached_by_others == reached_by_others) return;
  if (view_ && !same_up) LogUpChanges(view_->up, up);
  const bool same_peers = same_up && view_->topology == topology;
  auto fresh = std::make_shared<ClusterView>();
  fresh->topology = topology;
  fresh->removed = IsRemoved();
  fresh->nodes = table.others();
  fresh->nodes.emplace(self_id(), table.self());
  fresh->nodes_hash = table.hash();
  if (view_) fresh->late = view_->late;
  std::erase_if(fresh->late,
                [&](const auto& entry) { return up.contains(entry.first) || entry.second < env.clock->Now(); });
  for (const NodeId node : view_ ? view_->up : up) {
    if (!up.contains(node) && !detector.HasRefused(node))
      fresh->late[node] = env.clock->Now() + config.failure_detector.suspicion_timeout;
  }
  fresh->up = std::move(up);

  fresh->reached_by_others = std::move(reached_by_others);
  fresh->refuse_writes = refuse_writes;
  fresh->rolled_back = rolled_back;
  fresh->full_disks = full_disks;
  fresh->had_full_disks = had_full_disks;
  fresh->wrong_clocks = wrong_clocks;
  fresh->short_reserves = short_reserves;
  fresh->debts = debts;
  fresh->clocks = clocks;
  fresh->redis_addresses = redis_addresses;
  fresh->shard_tables = shard_tables_;
  view_ = std::move(fresh);
  if (!same_peers) {
    up_peers_ = FindUpPeers();
    misses_member_ = FindMissingMember();
  }
  env.metrics->gauge("dynamo_membership_nodes_known", "Nodes that this node knows, itself included")
      .Set(static_cast<int64_t>(view_->nodes.size()));
  env.metrics->gauge("dynamo_membership_nodes_up", "Nodes that are up according to this node, itself included")
      .Set(static_cast<int64_t>(view_->up.size()));
  Publish();
}

void MembershipContext::Publish() const {
  for (const auto& subscriber : subscribers_) subscriber(view_);
}

void MembershipContext::LogUpChanges(const std::set<NodeId>& before, const std::set<NodeId>& after) const {
  const auto name_of = [this](NodeId node) {
    const NodeInfo* info = table.Find(node);
    return info == nullptr ? std::string() : info->name;
  };
  for (const NodeId node : after) {
    if (!before.contains(node)) env.log.Info("node_up node={} name={}", ToString(node), name_of(node));
  }
  for (const NodeId node : before) {
    if (after.contains(node)) continue;
    env.log.Warn("node_down node={} name={}", ToString(node), name_of(node));
    env.metrics
        ->gauge("dynamo_membership_last_down_timestamp_seconds", "When this node last marked the member as down",
                {{"member", ToString(node)}})
        .Set(static_cast<int64_t>(env.clock->WallNow() / 1'000'000));
  }
}

std::vector<NodeId> MembershipContext::FindUpPeers() const {
  std::vector<NodeId> peers;
  for (const NodeId node : view_->up) {
    if (node != self_id() && IsMember(node)) peers.push_back(node);
  }
  return peers;
}

bool MembershipContext::FindMissingMember() const {
  if (topology == nullptr) return false;
  return std::ranges::any_of(topology->members, [this](const Member& member) {
    const bool removed = topology->StatusOf(member.id) == MembershipStatus::kRemoved;
    return !removed && !view_->IsUp(member.id);
  });
}

MembershipStatus MembershipContext::StatusOf(NodeId node) const {
  return topology ? topology->StatusOf(node) : MembershipStatus::kMember;
}

bool MembershipContext::IsRemoved() const {
  if (!topology) return false;
  return removed_by >= topology->version || StatusOf(self_id()) == MembershipStatus::kRemoved;
}

Duration MembershipContext::Jittered(Duration interval) const {
  const int64_t slack = interval.count() / kJitterDivisor;
  return interval + Duration(env.random->rng().Between(-slack, slack));
}

void MembershipContext::CountDropped(const char* reason) const {
  env.metrics
      ->counter("dynamo_membership_dropped_total", "Rejected membership messages and gossip updates",
                {{"reason", reason}})
      .Add();
}

}  // namespace dynamo
