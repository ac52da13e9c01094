#include "tests/sim/cluster/ring_watch.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "node/core/crdt/crdt_codec.h"
#include "node/core/reap/prune.h"
#include "node/core/redis/hash_and_set_parts.h"
#include "node/core/redis/key_value.h"
#include "node/core/topology/ns_in_use.h"
#include "node/core/topology/preference_list.h"
#include "node/core/values/encoded_value.h"
#include "node/core/values/key_text.h"
#include "node/core/version/object.h"
#include "node/service/values/table/table_calls.h"
#include "tests/sim/names.h"

namespace dynamo::sim {
namespace {

uint32_t NOf(const Topology& topology, const Bytes& storage_key) {
  const Result<ObjectKey> key = ParseStorageKey(storage_key);
  const auto type = key ? topology.types.find(key->type) : topology.types.end();
  return type == topology.types.end() ? topology.LargestN() : PlacedBy(type->second);
}

std::vector<NodeId> OwnersOf(const Topology& topology, const Bytes& storage_key) {
  const PartitionId partition = PartitionOf(PositionOfStorageKey(storage_key), topology.partitions);
  return WalkRing(topology, partition, NOf(topology, storage_key)).owners;
}

// Whether the disk has everything in `dropped`. With reaping, an owner may have cut entries without a sibling from the
// version vector.
bool HasAllOf(const SimDisk& disk, const Bytes& key, const Bytes& dropped, bool reaps) {
  const Bytes* stored = ObjectOn(disk, key, Medium::kDurable);
  if (IsCrdt(dropped)) return !CheckCrdt(dropped) || (stored != nullptr && HasSeen(SeenOf(*stored), SeenOf(dropped)));
  const auto theirs = stored == nullptr ? Fail(Errc::kNotOwner, "nothing") : DecodeValueHeader(*stored);
  const Result<Object> ours = redis::DecodeStored(dropped);
  return !ours || (theirs && Dominates(*theirs, HeaderOf(reaps ? PruneVector(*ours, ours->vclock) : *ours)));
}

// The first owner that lacks a part of `dropped` on stable storage.
std::optional<size_t> OwnerLacking(SimCluster& cluster, const Topology& topology, const Bytes& key,
                                   const Bytes& dropped) {
  for (const NodeId owner : OwnersOf(topology, key)) {
    const auto at = cluster.FindNode(owner);
    if (!at || cluster.node(*at).disk().lost() || cluster.node(*at).disk().spoiled()) continue;
    const bool reaps = cluster.config().service.reap_interval > Duration(0);
    if (!HasAllOf(cluster.node(*at).disk(), key, dropped, reaps)) return at;
  }
  return std::nullopt;
}

// A Redis key whose expiry some clock has reached.
bool MayHaveExpired(SimCluster& cluster, const Bytes& dropped) {
  const Result<Object> object = redis::DecodeStored(dropped);
  const auto metadata = object && object->siblings.size() == 1 ? redis::MetadataOf(object->siblings[0]) : std::nullopt;
  if (!metadata || metadata->expiry.at_ms == 0) return false;
  Duration ahead{0};
  for (size_t i = 0; i < cluster.size(); ++i) ahead = std::max(ahead, cluster.node(i).clock_errors().ahead);
  const WallMicros latest =
      kWallEpoch + static_cast<WallMicros>((cluster.world().now() + ahead).time_since_epoch().count());
  return metadata->expiry.at_ms <= latest / 1000;
}

bool MayBeReaped(SimCluster& cluster, const Bytes& dropped) {
  if (MayHaveExpired(cluster, dropped)) return true;
  if (cluster.config().service.reap_interval == Duration(0)) return false;
  const Result<CrdtHead> head = DecodeHead(dropped);
  const Result<Object> object = redis::DecodeStored(dropped);
  return head ? head->absent() : object && object->deleted();
}

// An entry of a feed or a stream that the node's own copy of the floor has passed, or a key of a dropped bucket.
bool IsBelowFloor(const SimDisk& disk, const Topology& topology, const Bytes& storage_key) {
  const Result<ObjectKey> key = ParseStorageKey(storage_key);
  if (!key || key->type != kTablesType) return false;
  if (table::IsDroppable(table::KindOf(key->bucket))) {
    const ObjectKey floor{kTablesType, key->bucket, FirstKeyIn(key->bucket, PartitionIn(key->bucket, key->key))};
    return *key != floor && ObjectOn(disk, StorageKeyOf(floor, topology.ring_seed)) != nullptr;
  }
  const bool is_of_feed = table::KindOf(key->bucket) == table::BucketKind::kFeeds;
  if (!is_of_feed && table::KindOf(key->bucket) != table::BucketKind::kStream) return false;
  const table::KeyName name = is_of_feed ? table::Layout(topology.partitions).Fence(PartitionIn(key->bucket, key->key))
                                         : table::KeyName{key->bucket, KeyOfPrefix(PrefixOfKey(key->key))};
  const Bytes* stored = ObjectOn(disk, StorageKeyOf({kTablesType, name.bucket, name.key}, topology.ring_seed));
  const Result<Bytes> floor = stored == nullptr ? Bytes() : table::ValueOfObject(*stored);
  // A damaged floor was intact when the node read it.
  if (!floor) return true;
  if (is_of_feed) return key->key <= table::DecodeFence(*floor).value().Floor();
  return key->key != name.key && (floor->empty() || key->key <= *floor);
}

// A floor is decided, so it also holds for a former owner that has dropped its fence or has an old one.
bool IsBelowFloorOfAnyNode(SimCluster& cluster, const Topology& topology, const Bytes& storage_key) {
  const Result<ObjectKey> key = ParseStorageKey(storage_key);
  const table::BucketKind kind = key ? table::KindOf(key->bucket) : table::BucketKind::kNone;
  if (kind != table::BucketKind::kFeeds && !table::IsDroppable(kind)) return false;
  for (size_t i = 0; i < cluster.size(); ++i) {
    if (IsBelowFloor(cluster.node(i).disk(), topology, storage_key)) return true;
  }
  return false;
}

std::set<NodeId> TokenHolders(const TokenMap& map) { return {map.owners().begin(), map.owners().end()}; }

}  // namespace

std::string WrongLists(const Topology& topology) {
  const uint32_t n = topology.LargestN();
  for (PartitionId partition = 0; partition < topology.partitions; ++partition) {
    const std::set<NodeId> holders = TokenHolders(topology.MapOf(partition));
    std::set<std::string> zones, zones_owning;
    for (const NodeId node : holders) zones.insert(topology.Find(node)->zone);
    const std::vector<NodeId> owners = WalkRing(topology, partition, n).owners;
    for (const NodeId node : owners) zones_owning.insert(topology.Find(node)->zone);
    const size_t distinct = std::set<NodeId>(owners.begin(), owners.end()).size();
    if (distinct != owners.size() || distinct != std::min<size_t>(n, holders.size())) {
      return fmt::format("partition {} has {} distinct owners in {}", partition, distinct, owners.size());
    }
    if (zones_owning.size() != std::min<size_t>(n, zones.size())) {
      return fmt::format("partition {} is in {} zones of {}", partition, zones_owning.size(), zones.size());
    }
  }
  return "";
}

void RingWatch::Look() {
  for (size_t i = 0; i < cluster_->size(); ++i) {
    if (!cluster_->node(i).started()) continue;
    const auto topology = cluster_->node(i).admin().CurrentTopology();
    if (topology == nullptr || seen_[i] == topology) continue;
    seen_[i] = topology;
    OnNews(topology, i);
  }
}

void RingWatch::OnNews(const std::shared_ptr<const Topology>& topology, size_t index) {
  const Hash128 hash = HashOf(*topology);
  const auto [known, fresh] = versions_.try_emplace(topology->version, hash);
  if (known->second != hash) {
    report_({"P9", "", fmt::format("node {} has another topology of epoch {}", index, topology->version.epoch)});
  }
  if (!fresh) return;
  if (newest_ == nullptr || newest_->version < topology->version) newest_ = topology;
  if (std::string wrong = WrongLists(*topology); !wrong.empty()) {
    report_({"P9", "", fmt::format("epoch {}: {}", topology->version.epoch, wrong)});
  }
}

std::vector<std::string> DroppedTooEarly(SimCluster& cluster, size_t index, const WriteOps& ops) {
  std::vector<std::string> wrong;
  SimNode& node = cluster.node(index);
  const auto topology = node.running() && node.started() ? node.admin().CurrentTopology() : nullptr;
  if (topology == nullptr) return wrong;
  for (const WriteOp& op : ops) {
    if (op.kind != WriteOp::Kind::kDelete || op.family != ColumnFamily::kObjects) continue;
    // The object is gone from memory, but still on stable storage.
    const Bytes* dropped = ObjectOn(node.disk(), op.key, Medium::kDurable);
    if (dropped == nullptr || IsBelowFloor(node.disk(), *topology, op.key)) continue;
    const auto owners = OwnersOf(*topology, op.key);
    // Owners drop only what is reaped, and that must not come back (P5).
    if (std::ranges::find(owners, cluster.IdOf(index)) != owners.end() && MayBeReaped(cluster, *dropped)) continue;
    const auto lacking = OwnerLacking(cluster, *topology, op.key, *dropped);
    // A node that is behind has compared with the owners that it knows. These may have handed the object on.
    if (!lacking || !OwnerLacking(cluster, *cluster.NewestTopology(), op.key, *dropped)) continue;
    if (IsBelowFloorOfAnyNode(cluster, *topology, op.key)) continue;
    const Result<ObjectKey> key = ParseStorageKey(op.key);
    wrong.push_back(fmt::format("node {} drops what owner {} lacks of {}", index, *lacking,
                                key ? ToString(*key) : "a malformed key"));
  }
  return wrong;
}

std::string WhyRingMoves(SimCluster& cluster) {
  const auto newest = cluster.NewestTopology();
  if (newest == nullptr) return "no node has a topology";
  if (!newest->pending.empty()) {
    return fmt::format("{} of {} partitions have moved", std::ranges::count(newest->moved, true), newest->partitions);
  }
  if (newest->change_since != 0) return "a member leaves";
  std::set<NodeId> members;
  for (const Member& member : newest->members) {
    if (newest->StatusOf(member.id) == MembershipStatus::kMember) members.insert(member.id);
  }
  for (const NodeId id : members) {
    const auto at = cluster.FindNode(id);
    if (!at || !cluster.node(*at).started()) return fmt::format("member {} does not run", ToString(id));
    AdminHandler& admin = cluster.node(*at).admin();
    if (!admin.Ready()) return fmt::format("node {} is not ready", *at);
    if (*admin.CurrentTopology() != *newest) return fmt::format("node {} has another topology", *at);
    size_t known = 0;
    for (const NodeInfo& info : admin.Members()) {
      // Non-members that ask to join are listed, too.
      known += members.contains(info.id) ? 1 : 0;
      const bool removed = newest->StatusOf(info.id) == MembershipStatus::kRemoved;
      if (removed) return fmt::format("node {} knows node {}, which was removed", *at, ToString(info.id));
    }
    if (known != members.size()) return fmt::format("node {} knows {} members of {}", *at, known, members.size());
    for (const HintCount& count : admin.Hints()) {
      if (count.hints > 0) return fmt::format("node {} keeps {} hints", *at, count.hints);
    }
  }
  return "";
}

std::vector<std::string> Unowned(SimCluster& cluster) {
  std::vector<std::string> unowned;
  const auto newest = cluster.NewestTopology();
  for (size_t i = 0; i < cluster.size(); ++i) {
    const NodeId id = cluster.IdOf(i);
    const Member* member = newest->Find(id);
    // A disk that was declared lost keeps its objects, but never serves again.
    if (member == nullptr || member->state == MemberState::kReplaced || cluster.node(i).disk().lost()) continue;
    for (const auto& [key, object] : cluster.node(i).disk().applied(ColumnFamily::kObjects)) {
      const std::vector<NodeId> owners = OwnersOf(*newest, key);
      if (std::ranges::find(owners, id) != owners.end()) continue;
      unowned.push_back(fmt::format("node {} has an unowned object", i));
      break;
    }
  }
  return unowned;
}

}  // namespace dynamo::sim
