#include "operator/cluster/plan/precedence.h"

#include <array>

#include "operator/cluster/plan/detect_lost_volume.h"

namespace dynamo::op {
namespace {

using Step = Operation::Step;
using Type = Operation::Type;

constexpr Turn kBegin = Turn::kBegin, kBeside = Turn::kBeside, kTakeBack = Turn::kTakeBack, kWait = Turn::kWait;

// By Wish, then by Running. A node that was lost is rebuilt before the number of nodes changes: the next loss could
// cost data.
constexpr std::array<std::array<Turn, 5>, 8> kTurns = {{
    // nothing, partitions move, a node is rebuilt, pods restart, all pods
    {kBegin, kTakeBack, kBeside, kBegin, kWait},  // kReplace
    {kBegin, kWait, kWait, kBegin, kWait},        // kSleep
    {kBegin, kBeside, kWait, kBeside, kWait},     // kMend
    {kBegin, kWait, kWait, kWait, kWait},         // kScale
    {kBegin, kWait, kWait, kWait, kWait},         // kPeerMode
    {kBegin, kBeside, kBeside, kBeside, kWait},   // kGrow
    {kBegin, kWait, kWait, kWait, kWait},         // kRestart
    {kBegin, kWait, kWait, kWait, kWait},         // kCompare
}};

}  // namespace

Turn TurnOf(Wish wish, Running running) {
  return kTurns.at(static_cast<size_t>(wish)).at(static_cast<size_t>(running));
}

Wish WishOf(Operation::Type type) {
  switch (type) {
    case Type::kReplace: return Wish::kReplace;
    case Type::kCreate:
    case Type::kScaleUp:
    case Type::kScaleDown: return Wish::kScale;
    case Type::kRollout: return Wish::kRestart;
    case Type::kAntiEntropy: return Wish::kCompare;
    case Type::kGrowVolumes: return Wish::kGrow;
    case Type::kHibernate:
    case Type::kWake: return Wish::kSleep;
  }
  return Wish::kScale;
}

Running RunningIn(const Operation& operation, const admin::Topology& ring) {
  if (operation.type == Type::kReplace) return Running::kRebuilding;
  if (operation.type == Type::kCreate || operation.type == Type::kHibernate || operation.type == Type::kWake)
    return Running::kAllPods;
  const admin::Member* member = FindMember(ring, operation.node_id);
  // Until the node is asked to join or leave, the operation has changed nothing in the ring.
  const bool asked = operation.step == Step::kJoin ? member != nullptr : member == nullptr || member->state != "normal";
  switch (operation.step) {
    case Step::kAwaitReady: return Running::kRestarting;
    case Step::kRecreate: return Running::kAllPods;
    case Step::kJoin:
    case Step::kLeave: return asked || !AllNormal(ring) ? Running::kMoving : Running::kNothing;
    case Step::kCancelLeave:
    case Step::kRemovePod:
    case Step::kRemoveVolume: return Running::kMoving;
    default: return Running::kNothing;
  }
}

Running RunningIn(const ClusterStatus& status, const Observed& observed) {
  if (!FindLostVolumes(status, observed).empty()) return Running::kRebuilding;
  const admin::Topology* ring = observed.AgreedRing(/*all_members=*/false);
  return ring != nullptr && !AllNormal(*ring) ? Running::kMoving : Running::kNothing;
}

}  // namespace dynamo::op
