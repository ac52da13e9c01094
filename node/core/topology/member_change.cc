#include "node/core/topology/member_change.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <set>
#include <utility>

#include "common/base/hash.h"
#include "node/core/ring/token_assignment.h"
#include "node/core/topology/ns_in_use.h"
#include "node/core/topology/preference_list.h"

namespace dynamo {
namespace {

Member* FindIn(Topology& topology, NodeId id) {
  const auto found = std::ranges::lower_bound(topology.members, id, {}, &Member::id);
  return found != topology.members.end() && found->id == id ? &*found : nullptr;
}

bool IsGone(const Topology& topology, const Member& member) {
  return topology.StatusOf(member.id) == MembershipStatus::kRemoved;
}

Status CheckNewcomer(const Topology& topology, const Member& joining) {
  const auto invalid = [](std::string why) -> Status { return Fail(Errc::kInvalidArgument, std::move(why)); };
  if (!joining.id || joining.name.empty()) return invalid("a new member needs a node id and a name");
  const std::string who = fmt::format("node {} ({})", ToString(joining.id), joining.name);
  if (joining.capacity == 0) return invalid(who + " has capacity 0, but must have at least 1");
  if (const Member* known = topology.Find(joining.id)) {
    if (!IsGone(topology, *known)) return Fail(Errc::kAlreadyExists, who + " is already a member");
    return invalid(who + " has left or was replaced: empty its volume to start it as a new node");
  }
  const Member* namesake = topology.FindByName(joining.name);
  if (namesake != nullptr && !IsGone(topology, *namesake)) {
    return invalid(fmt::format("the name {} belongs to node {}: replace or remove that node", joining.name,
                               ToString(namesake->id)));
  }
  return {};
}

void AddMember(Topology& next, Member member) {
  member.state = MemberState::kJoining;
  const auto place = std::ranges::lower_bound(next.members, member.id, {}, &Member::id);
  next.members.insert(place, std::move(member));
}

// Returns the member if its state is kNormal, else an error.
Result<Member*> FindNormal(Topology& next, NodeId id) {
  Member* member = FindIn(next, id);
  if (member == nullptr) return Fail(Errc::kInvalidArgument, "node " + ToString(id) + " is not a member");
  if (member->state != MemberState::kNormal) {
    return Fail(Errc::kInvalidArgument, "node " + ToString(id) + " has left or was replaced");
  }
  return member;
}

Status Stage(Topology& next, const ChangeMembers& change) {
  std::set<NodeId> named;
  const auto once = [&named](NodeId id) -> Status {
    if (named.insert(id).second) return {};
    return Fail(Errc::kInvalidArgument, "node " + ToString(id) + " is given twice");
  };
  for (const Member& joining : change.join) {
    if (Status fit = CheckNewcomer(next, joining); !fit) return fit;
    if (Status first = once(joining.id); !first) return first;
    AddMember(next, joining);
  }
  for (NodeId id : change.leave) {
    const auto member = FindNormal(next, id);
    if (!member) return Fail(member.error());
    if (Status first = once(id); !first) return first;
    (*member)->state = MemberState::kLeaving;
  }
  for (const auto& [id, capacity] : change.capacity) {
    const auto member = FindNormal(next, id);
    if (!member) return Fail(member.error());
    if (Status first = once(id); !first) return first;
    if (capacity == 0) return Fail(Errc::kInvalidArgument, "the capacity of node " + ToString(id) + " must not be 0");
    (*member)->capacity = capacity;
  }
  return {};
}

void GrowConsistentTypes(Topology& next, size_t members) {
  for (auto& [name, type] : next.types) {
    if (type.n_wanted == 0 || type.deleted()) continue;
    const uint32_t n_val = ConsistentNFor(members, type.n_wanted);
    if (n_val <= type.n_val) continue;
    type.n_next = n_val;
    type.n_since = next.version.epoch + 1;
  }
}

// Chooses voters among the members that stay; if all members leave or join, keeps the current ones.
void RechooseVoters(Topology& next) {
  std::vector<NodeId> voters = ChooseVoters(next.members, /*moving=*/!next.pending.empty());
  if (!voters.empty()) next.voters = std::move(voters);
}

// For each partition, whether it has the same owners in both maps for every N, so that no data moves.
std::vector<bool> OwnersStay(const Topology& topology) {
  auto none_moved = std::make_shared<Topology>(topology);
  none_moved->moved.assign(topology.partitions, false);
  PreferenceLists now(std::move(none_moved)), target(AfterChange(topology));
  std::vector<bool> stay(topology.partitions, true);
  for (const uint32_t n_val : NsInUse(topology)) {
    for (PartitionId partition = 0; partition < topology.partitions; ++partition) {
      const std::vector<NodeId>& before = now.For(partition, n_val).owners;
      const PreferenceList& after = target.For(partition, n_val);
      const bool same = before.size() == after.owners.size() &&
                        std::ranges::all_of(before, [&](NodeId owner) { return after.Owns(owner); });
      if (!same) stay[partition] = false;
    }
  }
  return stay;
}

// `next` still has the old epoch, but already the maps of the change. `moved`: partitions that have already moved.
void Begin(Topology& next, std::vector<bool> moved) {
  next.change_since = next.version.epoch + 1;
  next.moved = OwnersStay(next);
  for (PartitionId partition = 0; partition < next.partitions; ++partition) {
    if (moved[partition]) next.moved[partition] = true;
  }
  RechooseVoters(next);
  EndChangeIfDone(next);
}

// Whether the member has replaced a lost one and is still receiving its data.
bool IsRebuilding(const Topology& topology, NodeId newcomer) {
  const Member* member = topology.Find(newcomer);
  if (topology.pending.empty() || member == nullptr || member->state != MemberState::kJoining) return false;
  return std::ranges::any_of(topology.current.owners(), [&topology](NodeId owner) {
    return topology.Find(owner)->state == MemberState::kReplaced;
  });
}

void CancelOperationUnderWay(Topology& next) {
  for (TopologyOperation& operation : next.operations) {
    if (operation.epoch == next.change_since) operation.cancelled = true;
  }
}

TokenMap Substituted(const TokenMap& map, NodeId lost, NodeId with) {
  std::vector<NodeId> owners = map.owners();
  std::ranges::replace(owners, lost, with);
  return TokenMap(std::move(owners));
}

class Words {
 public:
  explicit Words(std::string_view kind) { out_.String(kind); }
  Words& Node(NodeId id) {
    out_.U64(id.value);
    return *this;
  }
  Words& Number(uint64_t number) {
    out_.Varint(number);
    return *this;
  }
  Words& Newcomer(const Member& member) {
    out_.U64(member.id.value);
    out_.String(member.name);
    out_.String(member.zone);
    out_.Varint(member.capacity);
    return *this;
  }
  uint64_t Fingerprint() const { return Checksum64(bytes_); }

 private:
  Bytes bytes_;
  ByteWriter out_{&bytes_};
};

}  // namespace

Status CheckIdle(const Topology& topology) {
  if (topology.change_since == 0) return {};
  return Fail(Errc::kConflict, NameOfChange(topology) + " is in progress: wait for it, or cancel it");
}

void BeginChange(Topology& next, TokenMap target) {
  next.pending = std::move(target);
  Begin(next, std::vector<bool>(next.partitions, false));
}

void EndChangeIfDone(Topology& next) {
  if (std::ranges::find(next.moved, false) == next.moved.end()) {
    if (!next.pending.empty()) next.current = std::exchange(next.pending, TokenMap());
    next.moved.clear();
    for (auto& [name, type] : next.types) {
      if (type.n_next != 0) type.n_val = std::exchange(type.n_next, 0);
      if (type.n_val >= type.n_wanted) type.n_wanted = 0;
    }
    for (Member& member : next.members) {
      if (member.state == MemberState::kJoining) member.state = MemberState::kNormal;
      const bool taken_over = member.state == MemberState::kLost && next.current.TokensOf(member.id) == 0;
      if (taken_over) member.state = MemberState::kReplaced;
    }
    RechooseVoters(next);
  }
  const bool leaving = std::ranges::count(next.members, MemberState::kLeaving, &Member::state) > 0;
  if (!next.pending.empty() || leaving) return;
  next.change_since = 0;
  next.cancelling = false;
}

Result<Applied> Apply(Topology& next, const ChangeMembers& change) {
  if (Status idle = CheckIdle(next); !idle) return Fail(std::move(idle.error()));
  if (Status staged = Stage(next, change); !staged) return Fail(std::move(staged.error()));
  const auto takers = static_cast<size_t>(std::ranges::count_if(next.members, TakesTokens));
  if (takers == 0) return Fail(Errc::kInvalidArgument, "no member would be left");
  if (takers > next.partitions) {
    return Fail(Errc::kInvalidArgument, fmt::format("{} partitions are too few for {} members: each needs at least one",
                                                    next.partitions, takers));
  }
  if (!change.join.empty()) GrowConsistentTypes(next, takers);
  auto placement = PlaceTokens(next.members, next.partitions, next.LargestN(), next.current);
  if (!placement) return Fail(std::move(placement.error()));
  const bool rebalance = change.join.empty() && change.leave.empty() && change.capacity.empty();
  if (rebalance && placement->map == next.current) return Applied::kUnchanged;
  BeginChange(next, std::move(placement->map));
  return Applied::kChanged;
}

Result<Applied> Apply(Topology& next, const ReplaceMember& change) {
  // The disk of a replacement may be lost, too. The other owners have all data that it received, so it can be replaced
  // in the same place.
  const bool again = IsRebuilding(next, change.lost);
  // A leaving member may still have a hint for the member whose disk is lost.
  if (!next.pending.empty() && !again) return Fail(std::move(CheckIdle(next).error()));
  if (again) {
    CancelOperationUnderWay(next);
    next.current = std::exchange(next.pending, TokenMap());
  }
  Member* declared = FindIn(next, change.lost);
  const bool is_declared = declared != nullptr && (declared->state == MemberState::kLost || again);
  const auto lost = is_declared ? Result<Member*>(declared) : FindNormal(next, change.lost);
  if (!lost) return Fail(lost.error());
  Member with = change.with;
  if (with.capacity == 0) with.capacity = (*lost)->capacity;
  if (with.zone.empty()) with.zone = (*lost)->zone;
  // The replacement may have the name of the lost member.
  (*lost)->state = MemberState::kReplaced;
  if (Status fit = CheckNewcomer(next, with); !fit) return Fail(std::move(fit.error()));
  const NodeId id = with.id;
  AddMember(next, std::move(with));
  BeginChange(next, Substituted(next.current, change.lost, id));
  return Applied::kChanged;
}

Result<Applied> Apply(Topology& next, const CancelChange&) {
  if (next.pending.empty()) return Fail(Errc::kConflict, "no partition is moving: there is no change to cancel");
  if (next.cancelling) return Fail(Errc::kConflict, NameOfChange(next) + " is already being cancelled");
  const bool lost = std::ranges::any_of(
      next.current.owners(), [&next](NodeId owner) { return next.Find(owner)->state == MemberState::kReplaced; });
  if (lost) {
    return Fail(Errc::kConflict,
                "a replacement cannot be cancelled, because the replaced disk is lost. Once it is complete, "
                "remove the new member");
  }
  CancelOperationUnderWay(next);
  // Partitions that have moved are owned by the pending map and must move back; the others stay where they are. So the
  // maps are swapped and the bits inverted, and for a change of N both values of N are swapped.
  std::swap(next.current, next.pending);
  for (auto& [name, type] : next.types) {
    if (type.n_next == 0) continue;
    std::swap(type.n_val, type.n_next);
    type.n_since = next.version.epoch + 1;
  }
  next.moved.flip();
  next.cancelling = true;
  for (Member& member : next.members) {
    if (member.state == MemberState::kJoining) {
      member.state = MemberState::kLeaving;
    } else if (member.state == MemberState::kLeaving) {
      member.state = MemberState::kNormal;
    }
  }
  Begin(next, next.moved);
  return Applied::kChanged;
}

Result<Applied> Apply(Topology& next, const FinishTransfer& change) {
  if (change.partitions.empty()) return Fail(Errc::kInvalidArgument, "no partition given");
  // The change has ended or was cancelled. A node that repeats its last request gets the same answer.
  if (next.pending.empty() || change.since != next.change_since) return Applied::kUnchanged;
  bool changed = false;
  for (PartitionId partition : change.partitions) {
    if (partition >= next.partitions) return Fail(Errc::kInvalidArgument, "no such partition");
    changed = changed || !next.moved[partition];
    next.moved[partition] = true;
  }
  if (!changed) return Applied::kUnchanged;
  EndChangeIfDone(next);
  return Applied::kChanged;
}

Result<Applied> Apply(Topology& next, const FinishLeaving& change) {
  Member* member = FindIn(next, change.node);
  if (member == nullptr) return Fail(Errc::kInvalidArgument, "node " + ToString(change.node) + " is not a member");
  if (IsGone(next, *member)) return Applied::kUnchanged;
  if (member->state != MemberState::kLeaving || !next.pending.empty()) {
    return Fail(Errc::kConflict, "node " + ToString(change.node) + " is not leaving, or still owns partitions");
  }
  member->state = MemberState::kLeft;
  EndChangeIfDone(next);
  return Applied::kChanged;
}

Result<Applied> Apply(Topology& next, const ForgetMember& change) {
  const Member* member = next.Find(change.node);
  if (member == nullptr) return Applied::kUnchanged;
  const bool owns = next.current.TokensOf(change.node) > 0 || next.pending.TokensOf(change.node) > 0;
  if (owns && !next.pending.empty()) {
    return Fail(Errc::kConflict, "the partitions of node " + ToString(change.node) + " are still being moved");
  }
  if (owns && IsGone(next, *member)) {
    return Fail(Errc::kConflict,
                "node " + ToString(change.node) + " is lost but still has tokens: replace it, or rebalance");
  }
  if (member->state == MemberState::kLeaving) return Apply(next, FinishLeaving{change.node});
  if (!IsGone(next, *member)) {
    return Fail(Errc::kInvalidArgument,
                "node " + ToString(change.node) + " is still a member: remove or replace it first");
  }
  if (std::ranges::find(next.voters, change.node) != next.voters.end()) {
    return Fail(Errc::kConflict, "node " + ToString(change.node) + " is still a voter");
  }
  next.members.erase(next.members.begin() + (member - next.members.data()));
  return Applied::kChanged;
}

uint64_t FingerprintOf(const ChangeMembers& change) {
  Words words("change-members");
  words.Number(change.join.size()).Number(change.leave.size()).Number(change.capacity.size());
  for (const Member& joining : change.join) words.Newcomer(joining);
  for (NodeId id : change.leave) words.Node(id);
  for (const auto& [id, capacity] : change.capacity) words.Node(id).Number(capacity);
  return words.Fingerprint();
}

uint64_t FingerprintOf(const ReplaceMember& change) {
  return Words("replace-member").Node(change.lost).Newcomer(change.with).Fingerprint();
}

uint64_t FingerprintOf(const CancelChange&) { return Words("cancel-change").Fingerprint(); }

uint64_t FingerprintOf(const ForgetMember& change) { return Words("forget-member").Node(change.node).Fingerprint(); }

ChangeProgress ProgressOf(const Topology& topology) {
  ChangeProgress progress;
  if (topology.pending.empty()) return progress;
  const std::vector<bool> stay = OwnersStay(topology);
  for (PartitionId partition = 0; partition < topology.partitions; ++partition) {
    progress.to_move += stay[partition] ? 0 : 1;
    progress.moved += !stay[partition] && topology.moved[partition] ? 1 : 0;
  }
  return progress;
}

std::string IdOfChange(const Topology& topology) {
  if (topology.change_since == 0) return "";
  const auto made = std::ranges::find(topology.operations, topology.change_since, &TopologyOperation::epoch);
  return made == topology.operations.end() ? "" : made->id;
}

std::string NameOfChange(const Topology& topology) {
  if (topology.change_since == 0) return "";
  const std::string id = IdOfChange(topology);
  return fmt::format("the change {}of epoch {}", id.empty() ? "" : fmt::format("'{}' ", id), topology.change_since);
}

}  // namespace dynamo
