#include "node/core/topology/topology.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <set>

#include "node/core/ring/token_assignment.h"
#include "node/core/version/ordered_bucket.h"

namespace dynamo {
namespace {

bool LeftForGood(MemberState state) {
  return state == MemberState::kLeft || state == MemberState::kReplaced || state == MemberState::kLost;
}

Status CheckMembers(const std::vector<Member>& members) {
  if (members.empty()) return Fail(Errc::kInvalidArgument, "a cluster needs at least one member");
  std::set<NodeId> ids;
  std::set<std::string_view> names;
  for (const Member& member : members) {
    if (member.name.empty())
      return Fail(Errc::kInvalidArgument, fmt::format("member {} has no name", ToString(member.id)));
    if (!member.id) return Fail(Errc::kInvalidArgument, fmt::format("member {} has no id", member.name));
    if (!ids.insert(member.id).second) {
      return Fail(Errc::kInvalidArgument, fmt::format("two members have the id {}", ToString(member.id)));
    }
    if (!names.insert(member.name).second) {
      return Fail(Errc::kInvalidArgument, fmt::format("two members have the name {}", member.name));
    }
    if (member.capacity == 0) {
      return Fail(Errc::kInvalidArgument,
                  fmt::format("member {} has capacity 0, but must have at least 1", member.name));
    }
    if (member.state != MemberState::kNormal) {
      return Fail(Errc::kInvalidArgument,
                  fmt::format("member {} is joining or leaving: a new cluster needs normal members", member.name));
    }
  }
  return {};
}

Status CheckSpec(const ClusterSpec& spec) {
  if (!spec.cluster) return Fail(Errc::kInvalidArgument, "a new cluster needs an id");
  if (spec.context_secret.empty())
    return Fail(Errc::kInvalidArgument, "a new cluster needs a secret for signing contexts");
  if (spec.n_val == 0) return Fail(Errc::kInvalidArgument, "N must be at least 1");
  if (!IsValidPartitionCount(spec.partitions)) {
    return Fail(Errc::kInvalidArgument, fmt::format("{} partitions: expected a power of two from {} to {}",
                                                    spec.partitions, kPartitionsMin, kPartitionsMax));
  }
  if (spec.partitions < spec.members.size()) {
    return Fail(Errc::kInvalidArgument, fmt::format("{} partitions are too few for {} members: each needs at least one",
                                                    spec.partitions, spec.members.size()));
  }
  return CheckMembers(spec.members);
}

std::map<std::string, BucketType> FirstTypes(uint32_t n_val) {
  const BucketType siblings{.policy = ConflictPolicy::kSiblings, .n_val = n_val};
  const BucketType lww{.policy = ConflictPolicy::kLastWriterWins, .n_val = n_val};
  return {{std::string(kDefaultType), lww}, {"siblings", siblings}, {"lww", lww}};
}

}  // namespace

uint32_t ImpliedWantedN(std::string_view name, const BucketType& type) {
  const bool n_is_as_created = type.n_next == 0 && type.n_since == type.life_since;
  return name == kTablesType && type.consistent() && type.n_val == 1 && n_is_as_created ? BucketType{}.n_val : 0;
}

const Member* Topology::Find(NodeId id) const {
  const auto found = std::lower_bound(members.begin(), members.end(), id,
                                      [](const Member& member, NodeId wanted) { return member.id < wanted; });
  return found != members.end() && found->id == id ? &*found : nullptr;
}

const Member* Topology::FindByName(std::string_view name) const {
  const Member* gone = nullptr;
  for (const Member& member : members) {
    if (member.name != name) continue;
    if (!LeftForGood(member.state)) return &member;
    gone = &member;
  }
  return gone;
}

MembershipStatus Topology::StatusOf(NodeId id) const {
  const Member* member = Find(id);
  if (member == nullptr) return MembershipStatus::kNonMember;
  return LeftForGood(member->state) ? MembershipStatus::kRemoved : MembershipStatus::kMember;
}

std::vector<NodeId> Topology::MemberIds() const {
  std::vector<NodeId> ids;
  for (const Member& member : members) {
    if (!LeftForGood(member.state)) ids.push_back(member.id);
  }
  return ids;
}

uint32_t Topology::LargestN() const {
  uint32_t n_val = 1;
  for (const auto& [name, type] : types) n_val = std::max({n_val, type.n_val, type.n_next});
  return n_val;
}

const BucketType* Topology::FindType(const std::string& name) const {
  const auto found = types.find(name);
  return found == types.end() || found->second.deleted() ? nullptr : &found->second;
}

bool Topology::NeedsFormat9() const {
  const auto was_deleted = [](const auto& entry) { return entry.second.deleted() || entry.second.life_since != 0; };
  return std::ranges::any_of(types, was_deleted) || sites.HasDetails();
}

bool Topology::NeedsFormat10() const {
  const auto is_stated = [](const auto& entry) {
    const auto& [name, type] = entry;
    return type.n_wanted != ImpliedWantedN(name, type) || type.may_return || type.has_transactions;
  };
  return std::ranges::any_of(types, is_stated) || sites.HasRefusals();
}

bool Topology::HasConsistentTypes() const {
  return std::ranges::any_of(types, [](const auto& entry) { return entry.second.consistent(); });
}

std::vector<uint32_t> PartitionsWithOtherOwners(const Topology& before, const Topology& after) {
  const auto stay = [&](bool moved_before, bool moved_after) {
    const TokenMap& was = moved_before ? before.pending : before.current;
    const TokenMap& is = moved_after ? after.pending : after.current;
    return was == is && std::ranges::all_of(before.types, [&](const auto& entry) {
             const auto type = after.types.find(entry.first);
             return type == after.types.end() || entry.second.NWhere(moved_before) == type->second.NWhere(moved_after);
           });
  };
  // The map and the N that determine a partition's owners differ between partitions, but there are few combinations.
  const std::array<bool, 4> same = {stay(false, false), stay(false, true), stay(true, false), stay(true, true)};
  std::vector<uint32_t> others;
  for (uint32_t partition = 0; partition < after.partitions; ++partition) {
    const size_t which = (before.HasMoved(partition) ? 2 : 0) + (after.HasMoved(partition) ? 1 : 0);
    if (!same[which]) others.push_back(partition);
  }
  return others;
}

Result<Topology> CreateTopology(const ClusterSpec& spec) {
  if (Status ok = CheckSpec(spec); !ok) return Fail(ok.error());
  Result<Placement> placement = PlaceTokens(spec.members, spec.partitions, spec.n_val, TokenMap());
  if (!placement) return Fail(placement.error());

  Topology topology;
  topology.cluster = spec.cluster;
  topology.version = {.generation = 1, .epoch = 1};
  topology.partitions = spec.partitions;
  topology.ring_seed = spec.ring_seed;
  topology.voters = ChooseVoters(spec.members);
  topology.members = spec.members;
  std::sort(topology.members.begin(), topology.members.end(),
            [](const Member& a, const Member& b) { return a.id < b.id; });
  topology.current = std::move(placement->map);
  topology.context_keys = {{.id = 1, .secret = spec.context_secret, .signs = true}};
  topology.types = FirstTypes(spec.n_val);
  topology.sites = spec.sites;
  return topology;
}

std::vector<NodeId> ChooseVoters(const std::vector<Member>& members, bool moving) {
  constexpr std::ptrdiff_t kEnough = 3;
  const bool few = std::ranges::count(members, MemberState::kNormal, &Member::state) < kEnough;
  // The k-th member of every zone comes before the (k+1)-th member of any zone.
  std::map<std::string_view, std::set<NodeId>> zones;
  size_t eligible = 0;
  for (const Member& member : members) {
    const bool still_there = moving && few && member.state == MemberState::kLeaving;
    if (member.state != MemberState::kNormal && !still_there) continue;
    eligible += zones[member.zone].insert(member.id).second ? 1 : 0;
  }
  if (eligible == 0) return {};
  const size_t wanted = std::min(kVotersMax, eligible - (eligible % 2 == 0 ? 1 : 0));
  std::vector<NodeId> voters;
  while (voters.size() < wanted) {
    for (auto& [zone, ids] : zones) {
      if (ids.empty() || voters.size() == wanted) continue;
      voters.push_back(*ids.begin());
      ids.erase(ids.begin());
    }
  }
  std::sort(voters.begin(), voters.end());
  return voters;
}

Hash128 HashOf(const Topology& topology) { return HashOf(EncodeTopology(topology)); }

}  // namespace dynamo
