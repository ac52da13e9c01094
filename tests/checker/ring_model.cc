// Changes of owners: what nodes accept, owe and drop meanwhile.
#include <fmt/format.h>

#include <algorithm>
#include <bit>

#include "tests/checker/rings.h"

namespace dynamo::checker {
namespace {

constexpr uint8_t kUpNode = 0, kGone = 1;
constexpr uint8_t kFewerOwners = 1;

uint8_t MaskOf(int node) { return static_cast<uint8_t>(1u << node); }
bool In(uint8_t mask, int node) { return ((mask >> node) & 1) != 0; }
bool Up(const RingState& state, int node) { return state.nodes[static_cast<size_t>(node)].life == kUpNode; }
NodeId IdOf(int node) { return NodeId{static_cast<uint64_t>(node) + 1}; }
int NumberOf(NodeId id) { return static_cast<int>(id.value) - 1; }
char Letter(int node) { return static_cast<char>('A' + node); }

RingNode& At(RingState& state, int node) { return state.nodes[static_cast<size_t>(node)]; }
const RingNode& At(const RingState& state, int node) { return state.nodes[static_cast<size_t>(node)]; }
const RingTopology& HeldBy(const RingState& state, int node) { return state.topologies[At(state, node).epoch]; }
const RingTopology& Newest(const RingState& state) { return state.topologies[state.newest]; }

uint8_t MaskOf(const std::array<uint8_t, kRingOwners>& nodes) {
  uint8_t mask = 0;
  for (const uint8_t node : nodes) mask |= MaskOf(node);
  return mask;
}
uint8_t OwnersOf(const RingTopology& topology) { return MaskOf(topology.owners); }
// Pending owners that are no owners yet.
uint8_t PendingOf(const RingTopology& topology) {
  return topology.moving != 0 ? static_cast<uint8_t>(MaskOf(topology.pending) & ~OwnersOf(topology)) : uint8_t{0};
}
uint8_t HoldersOf(const RingTopology& topology) { return OwnersOf(topology) | PendingOf(topology); }

OwnersChange ChangeOf(const RingTopology& topology) {
  OwnersChange change;
  for (const uint8_t node : topology.owners) change.current.push_back(IdOf(node));
  for (const uint8_t node : topology.pending) {
    if (topology.moving != 0) change.pending.push_back(IdOf(node));
  }
  return change;
}

// The nodes that a hint must reach. A hint for a node that is no longer an owner or pending owner goes to all
// owners.
uint8_t OwedBy(const RingNode& reloader, const RingTopology& newest, int write) {
  uint8_t owed = 0;
  for (int owner = 0; owner < kRingNodes; ++owner) {
    if (!In(reloader.hints[static_cast<size_t>(owner)], write)) continue;
    owed |= In(HoldersOf(newest), owner) ? MaskOf(owner) : HoldersOf(newest);
  }
  return owed;
}

// Owners by the newest topology that have the write, or will get it by a hint.
int OwnersWith(const RingState& state, int write) {
  uint8_t with = 0, up = 0;
  for (int node = 0; node < kRingNodes; ++node) {
    if (!Up(state, node)) continue;
    up |= MaskOf(node);
    if (In(At(state, node).data, write)) with |= MaskOf(node);
    with |= OwedBy(At(state, node), Newest(state), write);
  }
  return std::popcount(static_cast<uint8_t>(with & up & OwnersOf(Newest(state))));
}

// How many owners must have the write after a partition has changed owners: as many as before, less lost disks.
// Writes in hints are still to arrive. A write whose coordinator did not know the owners is not promised to reads.
int OwnersNeeded(const RingState& state, int write) {
  const RingWrite& known = state.writes[static_cast<size_t>(write)];
  const bool owed = std::ranges::any_of(state.nodes, [&](const RingNode& node) {
    return std::ranges::any_of(node.hints, [write](uint8_t mask) { return In(mask, write); });
  });
  if (known.acked == 0 || known.stale != 0 || owed) return 0;
  return std::min(OwnersWith(state, write), kRingW - known.destroyed) - known.hints_lost;
}

bool Holds(const RingNode& node, int write) {
  return In(node.data, write) || std::ranges::any_of(node.hints, [write](uint8_t mask) { return In(mask, write); });
}

void Adopt(RingState& state, int node) {
  RingNode& adopting = At(state, node);
  adopting.epoch = state.newest;
  const uint8_t since = Newest(state).since;
  if (adopting.compared_since != since || Newest(state).moving == 0) adopting.compared = 0;
  adopting.compared_since = Newest(state).moving == 0 ? 0 : since;
}

std::string NamesIn(uint8_t mask) {
  std::string names;
  for (int node = 0; node < kRingNodes; ++node) {
    if (In(mask, node)) names += Letter(node);
  }
  return names.empty() ? "no node" : names;
}

}  // namespace

RingState RingModel::Initial() const {
  RingState state{};
  state.topologies[0].owners = {0, 1, 2};
  state.changes = static_cast<uint8_t>(scope_.changes);
  state.losses = static_cast<uint8_t>(scope_.losses);
  state.wipes = static_cast<uint8_t>(scope_.wipes);
  state.writes_left = static_cast<uint8_t>(scope_.writes);
  return state;
}

// For a put that was sent at an epoch: see ShardContext::CheckEpochCoversOwnerChange.
bool RingModel::Accepts(const State& state, int node, int sent_at) const {
  const RingTopology& topology = HeldBy(state, node);
  if (!Up(state, node) || !In(HoldersOf(topology), node)) return false;
  return !On(RingRule::kEpochFencing) || topology.moving == 0 || sent_at >= topology.since;
}

void RingModel::Steps(const State& state, bool with_text, std::vector<Step>* steps) const {
  steps->clear();
  Adoptions(state, with_text, steps);
  Begins(state, with_text, steps);
  Comparisons(state, with_text, steps);
  OwnershipChanges(state, with_text, steps);
  Writes(state, with_text, steps);
  HintsDelivered(state, with_text, steps);
  Drops(state, with_text, steps);
  Losses(state, with_text, steps);
}

// Gossip brings the newest topology. Nodes without it use their old one.
void RingModel::Adoptions(const State& state, bool with_text, std::vector<Step>* steps) const {
  for (int node = 0; node < kRingNodes; ++node) {
    if (!Up(state, node) || At(state, node).epoch == state.newest) continue;
    State next = state;
    Adopt(next, node);
    steps->push_back({next, with_text ? fmt::format("{} hears of epoch {}", Letter(node), state.newest) : ""});
  }
}

// Decided by a majority that knows the newest topology. The node that asked has the result.
void RingModel::Begins(const State& state, bool with_text, std::vector<Step>* steps) const {
  const RingTopology& now = Newest(state);
  if (state.changes == 0 || now.moving != 0 || state.newest + 2 >= kRingEpochsMax) return;
  for (size_t place = 0; place < kRingOwners; ++place) {
    for (int spare = kRingOwners; spare < kRingNodes; ++spare) {
      // Spares are equivalent until they have owned something.
      const bool used = In(OwnersOf(now), spare) || At(state, spare).data != 0 || !Up(state, spare);
      const bool first = spare == kRingOwners || In(OwnersOf(now), spare - 1) || At(state, spare - 1).data != 0;
      if (used || !first) continue;
      State next = state;
      --next.changes;
      const auto epoch = static_cast<uint8_t>(++next.newest);
      RingTopology& changed = next.topologies[epoch];
      changed = now;
      changed.pending = now.owners;
      changed.pending[place] = static_cast<uint8_t>(spare);
      changed.moving = 1;
      changed.since = epoch;
      Adopt(next, spare);
      const bool dead = !Up(state, now.owners[place]);
      const std::string text = with_text ? fmt::format("epoch {}: {} is to own in place of {}{}", epoch, Letter(spare),
                                                       Letter(now.owners[place]), dead ? ", which is destroyed" : "")
                                         : "";
      steps->push_back({next, text});
    }
  }
}

// The owner that the receiver replaces is copied. With the others it compares, which merges in both directions.
void RingModel::Comparisons(const State& state, bool with_text, std::vector<Step>* steps) const {
  for (int receiver = 0; receiver < kRingNodes; ++receiver) {
    const RingTopology& topology = HeldBy(state, receiver);
    if (!Up(state, receiver) || !In(PendingOf(topology), receiver)) continue;
    const NodeId replaced = PredecessorOf(dynamo::checker::ChangeOf(topology), IdOf(receiver));
    for (const uint8_t owner : topology.owners) {
      // See TransferSource::MayAsk.
      const bool confirms =
          In(PendingOf(HeldBy(state, owner)), receiver) && At(state, owner).epoch >= At(state, receiver).epoch;
      const bool may_ask = confirms || !On(RingRule::kCopyAfterConfirmation);
      if (!Up(state, owner) || !In(OwnersOf(HeldBy(state, owner)), owner) || !may_ask) continue;
      State next = state;
      At(next, receiver).data |= At(state, owner).data;
      if (IdOf(owner) != replaced) At(next, owner).data |= At(state, receiver).data;
      At(next, receiver).compared |= MaskOf(owner);
      steps->push_back(
          {next, with_text ? fmt::format("{} copies from {} and compares", Letter(receiver), Letter(owner)) : ""});
    }
  }
}

void RingModel::OwnershipChanges(const State& state, bool with_text, std::vector<Step>* steps) const {
  const RingTopology& now = Newest(state);
  if (now.moving == 0) return;
  const OwnersChange change = dynamo::checker::ChangeOf(now);
  for (uint8_t suspected = 0; suspected < MaskOf(kRingNodes); ++suspected) {
    if (std::popcount(suspected) > scope_.suspects) continue;
    const auto is_up = [&](NodeId id) { return Up(state, NumberOf(id)) && !In(suspected, NumberOf(id)); };
    const bool covered = std::ranges::all_of(ReceiversOf(change), [&](NodeId receiver) {
      const RingNode& node = At(state, NumberOf(receiver));
      std::set<NodeId> compared;
      for (int owner = 0; owner < kRingNodes; ++owner) {
        if (In(node.compared, owner) && node.compared_since == now.since) compared.insert(IdOf(owner));
      }
      const bool by_proof = !On(RingRule::kTakeoverByProof) || IsCovered(change, receiver, compared, is_up);
      return node.life == kUpNode && node.epoch == state.newest && by_proof;
    });
    if (!covered) continue;
    State next = state;
    const auto epoch = static_cast<uint8_t>(++next.newest);
    RingTopology& taken = next.topologies[epoch];
    taken.owners = now.pending;
    for (int write = 0; write < kRingWritesMax; ++write) {
      if (OwnersWith(next, write) < OwnersNeeded(state, write)) next.broken = kFewerOwners;
    }
    for (const NodeId receiver : ReceiversOf(change)) Adopt(next, NumberOf(receiver));
    steps->push_back({next, with_text
                                ? fmt::format("epoch {}: taken over{}", epoch,
                                              suspected != 0 ? ", with " + NamesIn(suspected) + " held for down" : "")
                                : ""});
  }
}

// At any node that is an owner by its own topology.
void RingModel::Writes(const State& state, bool with_text, std::vector<Step>* steps) const {
  if (state.writes_left == 0) return;
  const int write = scope_.writes - state.writes_left;
  for (int node = 0; node < kRingNodes; ++node) {
    if (Up(state, node) && In(OwnersOf(HeldBy(state, node)), node)) WriteAt(state, node, write, with_text, steps);
  }
}

// Any subset of its messages arrives.
void RingModel::WriteAt(const State& state, int coordinator, int write, bool with_text,
                        std::vector<Step>* steps) const {
  const RingTopology& topology = HeldBy(state, coordinator);
  const int epoch = At(state, coordinator).epoch;
  const uint8_t pending = PendingOf(topology);
  uint8_t takers = 0;
  for (int node = 0; node < kRingNodes; ++node) {
    const bool asked =
        node != coordinator && In(OwnersOf(topology) | (On(RingRule::kPendingWritten) ? pending : 0), node);
    if (asked && Accepts(state, node, epoch)) takers |= MaskOf(node);
  }
  for (uint8_t got = takers;; got = static_cast<uint8_t>((got - 1) & takers)) {
    State next = state;
    --next.writes_left;
    At(next, coordinator).data |= MaskOf(write);
    for (int node = 0; node < kRingNodes; ++node) {
      if (In(got, node)) At(next, node).data |= MaskOf(write);
      const bool owed = On(RingRule::kPendingWritten) && In(pending, node) && !In(got, node);
      if (owed) At(next, coordinator).hints[static_cast<size_t>(node)] |= MaskOf(write);
    }
    RingWrite& new_version = next.writes[static_cast<size_t>(write)];
    new_version.new_version = 1;
    new_version.stale = topology.owners != Newest(state).owners ? 1 : 0;
    // Pending owners count for no quorum.
    new_version.acked = 1 + std::popcount(static_cast<uint8_t>(got & OwnersOf(topology))) >= kRingW ? 1 : 0;
    steps->push_back(
        {next, with_text ? fmt::format("w{} at {}, which holds epoch {}; {} get it{}", write + 1, Letter(coordinator),
                                       epoch, NamesIn(got), new_version.acked != 0 ? "; acknowledged" : "")
                         : ""});
    if (got == 0) break;
  }
}

// Delivers to the owner of the hint and to pending owners, or to all owners if that node no longer is one. Keeps
// hints for nodes that are unreachable.
void RingModel::HintsDelivered(const State& state, bool with_text, std::vector<Step>* steps) const {
  for (int from = 0; from < kRingNodes; ++from) {
    const RingTopology& topology = HeldBy(state, from);
    for (int owner = 0; owner < kRingNodes; ++owner) {
      const uint8_t hint = At(state, from).hints[static_cast<size_t>(owner)];
      if (!Up(state, from) || hint == 0) continue;
      uint8_t to = MaskOf(owner);
      if (!In(HoldersOf(topology), owner)) {
        to = HoldersOf(topology);
      } else if (In(OwnersOf(topology), owner) && On(RingRule::kHintsGoToPending)) {
        to |= PendingOf(topology);
      }
      State next = state;
      At(next, from).hints[static_cast<size_t>(owner)] = 0;
      bool reached = false;
      for (int node = 0; node < kRingNodes; ++node) {
        if (!In(to, node)) continue;
        const bool gets = node == from || Accepts(state, node, At(state, from).epoch);
        if (gets) At(next, node).data |= hint;
        if (!gets) At(next, from).hints[static_cast<size_t>(node)] |= hint;
        reached = reached || gets;
      }
      // Waits for the owner of the hint.
      if (!reached || In(At(next, from).hints[static_cast<size_t>(owner)], std::countr_zero(hint))) continue;
      steps->push_back(
          {next,
           with_text ? fmt::format("{} hands its hint for {} to {}", Letter(from), Letter(owner), NamesIn(to)) : ""});
    }
  }
}

// Writes on a node that will no longer own them.
void RingModel::Drops(const State& state, bool with_text, std::vector<Step>* steps) const {
  for (int from = 0; from < kRingNodes; ++from) {
    const uint8_t unowned = At(state, from).data;
    if (!Up(state, from) || unowned == 0 || In(HoldersOf(HeldBy(state, from)), from)) continue;
    State next = state;
    At(next, from).data = 0;
    const uint8_t owners = OwnersOf(HeldBy(state, from));
    bool proved = true;
    for (int owner = 0; owner < kRingNodes; ++owner) {
      if (!In(owners, owner) || !On(RingRule::kSafeDrop)) continue;
      // The node is an owner by its own topology too, and not behind the sender.
      const bool lacks = (unowned & ~At(state, owner).data) != 0;
      proved = proved && Up(state, owner) && In(OwnersOf(HeldBy(state, owner)), owner) &&
               At(state, owner).epoch >= At(state, from).epoch &&
               (!lacks || Accepts(state, owner, At(state, from).epoch));
      At(next, owner).data |= unowned;
    }
    if (!proved) continue;
    steps->push_back({next, with_text ? fmt::format("{} drops what it is to own no more", Letter(from)) : ""});
  }
}

void RingModel::Losses(const State& state, bool with_text, std::vector<Step>* steps) const {
  const auto lose = [&](int node, bool destroyed, State& next) {
    const RingNode& lost = At(state, node);
    for (int write = 0; write < kRingWritesMax; ++write) {
      RingWrite& known = next.writes[static_cast<size_t>(write)];
      known.lost += Holds(lost, write) ? 1 : 0;
      known.destroyed += destroyed && Holds(lost, write) ? 1 : 0;
      for (const uint8_t hint : lost.hints) known.hints_lost += In(hint, write) ? 1 : 0;
    }
  };
  for (int node = 0; node < kRingNodes; ++node) {
    const bool receives = In(PendingOf(Newest(state)), node) && Up(state, node);
    const bool holds = Up(state, node) && (At(state, node).data != 0 || In(OwnersOf(Newest(state)), node));
    if (holds && state.losses > 0) {
      State next = state;
      --next.losses;
      lose(node, /*destroyed=*/true, next);
      At(next, node) = RingNode{};
      At(next, node).life = kGone;
      steps->push_back({next, with_text ? fmt::format("the disk of {} is destroyed", Letter(node)) : ""});
    }
    if (receives && state.wipes > 0 && At(state, node).data != 0) {
      State next = state;
      --next.wipes;
      lose(node, /*destroyed=*/false, next);
      RingNode& wiped = At(next, node);
      wiped.data = 0;
      wiped.hints = {};
      if (On(RingRule::kWipedReceiverStartsAgain)) wiped.compared = 0;
      steps->push_back({next, with_text ? fmt::format("{} comes back without its data", Letter(node)) : ""});
    }
  }
}

std::string RingModel::Check(const State& state) const {
  if (state.broken == kFewerOwners) return "P9 an acknowledged write is with fewer owners than before";
  for (int write = 0; write < kRingWritesMax; ++write) {
    const RingWrite& known = state.writes[static_cast<size_t>(write)];
    if (known.acked == 0) continue;
    const auto disks = std::ranges::count_if(state.nodes, [write](const RingNode& node) { return Holds(node, write); });
    if (disks < kRingW - known.lost) return "P10/P13 too few disks hold an acknowledged write";
  }
  return "";
}

}  // namespace dynamo::checker
