// Runs the planner on random scenes and checks that every action is justified.
#include <gtest/gtest.h>

#include <map>
#include <string>

#include "operator/cluster/objects/template_hash.h"
#include "operator/cluster/plan/plan_shared.h"
#include "operator/cluster/plan/planner.h"
#include "tests/lib/test_form.h"
#include "tests/unit/operator/plan/random_scene.h"

namespace dynamo::op {
namespace {

using Step = Operation::Step;
using Type = Operation::Type;

constexpr uint64_t kScenes = 100'000;

// Returns why an action is not justified; empty: it is.
struct Judge {
  const RandomScene& scene;

  const Operation* operation() const { return scene.status.operation ? &*scene.status.operation : nullptr; }
  bool In(Step step) const { return operation() != nullptr && operation()->step == step; }
  const admin::Topology* Ring() const { return scene.observed.AgreedRing(/*all_members=*/false); }

  std::string operator()(const Wait& wait) const { return wait.reason.empty() ? "wait without a reason" : ""; }
  std::string operator()(const Settled&) const {
    if (operation() != nullptr) return "settled during an operation";
    if (scene.spec.hibernated) return scene.observed.Replicas() == 0 ? "" : "hibernated, but pods exist";
    if (scene.observed.FirstUnreadyNode() != nullptr) return "settled, but a node is not ready";
    return scene.observed.Replicas() == scene.spec.replicas ? "" : "settled with another size";
  }
  std::string operator()(const ChooseClusterId&) const { return "second cluster ID"; }
  std::string operator()(const FormRing&) const { return "second ring"; }
  std::string operator()(const ApplyObjects& apply) const {
    if (scene.observed.objects_current) return "current objects applied";
    for (size_t rack = 0; rack < apply.replicas.size(); ++rack) {
      const auto& now = scene.observed.racks[rack].replicas;
      if (now && *now != apply.replicas[rack]) return "replicas changed while applying objects";
    }
    return "";
  }
  std::string operator()(const Record& record) const {
    const Operation& next = record.operation;
    if (operation() == nullptr) {
      if (next.type == Type::kReplace) return ReplacementBegun(next);
      if (next.type == Type::kHibernate || next.type == Type::kWake) return AfterHibernate(record);
      if (next.type == Type::kGrowVolumes)
        return next.step == Step::kResize || next.step == Step::kRecreate
                   ? ""
                   : "expansion does not begin with its first step";
      if (next.type == Type::kRollout)
        return next.step == Step::kRestart ? "" : "rollout does not begin with its first step";
      const bool first = next.step == Step::kAddPod || next.step == Step::kLeave;
      if (!first) return "operation does not begin with its first step";
      // A pod that never joined, and is only removed.
      const NodeView* node = scene.observed.FindNode(next.node);
      const bool goes = next.step == Step::kAddPod && node != nullptr &&
                        !IsWanted(scene.spec, scene.observed, node->rack, node->ordinal);
      if (scene.observed.AgreedRing(/*all_members=*/!goes) == nullptr) return "begun without an agreed ring";
      if (!AllNormal(*Ring())) return "begun while a member joins or leaves";
      return "";
    }
    if (next.type == Type::kGrowVolumes && operation()->type == next.type) return "";
    const bool others_go = operation()->type == Type::kScaleUp && In(Step::kJoin) && next.step == Step::kLeave;
    if ((next.type != operation()->type && !others_go) || !PodOf(next.node))
      return "type or node of the operation changed";
    if (next.step != Step::kRemovePod || !In(Step::kLeave)) return "";
    if (Ring() == nullptr) return "pod removed without an agreed ring";
    for (const Operation& one : EachOf(next)) {
      const admin::Member* member = FindMember(*Ring(), one.node_id);
      if (member != nullptr && member->state != "left") return "pod removed whose node is " + member->state;
      const NodeView* node = scene.observed.FindNode(one.node);
      if (node != nullptr && node->hints.value_or(0) > 0) return "pod removed that stores hints";
    }
    return "";
  }
  // The running operation for this pod; nullopt: it is about others.
  std::optional<Operation> PodOf(const std::string& name) const {
    for (const Operation& one : EachOf(*operation())) {
      if (one.node == name) return one;
    }
    return std::nullopt;
  }
  // A node with another volume where one joins or leaves.
  bool LostOnItsWay() const {
    return std::ranges::any_of(EachOf(*operation()), [this](const Operation& one) {
      const NodeView* node = scene.observed.FindNode(one.node);
      return node->identity && node->identity->node_id != one.node_id && node->volume_uid != one.volume_uid;
    });
  }
  // Only an idle cluster begins to hibernate, and its sizes are recorded.
  std::string AfterHibernate(const Record& record) const {
    const bool sleeps = record.operation.type == Type::kHibernate;
    if (sleeps != scene.spec.hibernated) return "hibernated or woken without a request";
    if (scene.status.hibernation) return record.hibernation ? "recorded sizes overwritten" : "";
    if (!sleeps) return "woken, but not hibernated";
    if (Ring() == nullptr || !AllNormal(*Ring())) return "hibernated while the ring changes";
    return record.hibernation && record.hibernation->replicas.size() == 3 ? "" : "sizes not recorded";
  }
  // A replacement begins only after a confirmed suspicion.
  std::string ReplacementBegun(const Operation& next) const {
    const auto& suspicion = scene.status.suspicion;
    if (next.step != Step::kAwaitPod && next.step != Step::kDropVolume)
      return "replacement does not begin with its first step";
    if (!suspicion || suspicion->node_id != next.lost.node_id) return "replaced without a suspicion";
    const auto since = kube::ParseTime(suspicion->since);
    if (!since || *since + 30'000'000 > scene.observed.now) return "replaced at the first observation";
    return scene.spec.replace_lost_volumes ? "" : "replaced against the policy";
  }
  std::string operator()(const Finish& finish) const {
    if (operation() == nullptr) return "no operation";
    if (operation()->type == Type::kGrowVolumes) return "";
    if (In(Step::kStopPods)) return finish.awake ? "awake during hibernation" : "";
    if (In(Step::kStartPods)) return finish.awake && scene.spec.hibernated ? "awake, but hibernation is requested" : "";
    if (Ring() == nullptr) return "finished without an agreed ring";
    return finish.ring_epoch == static_cast<int64_t>(Ring()->epoch) ? "" : "finished at another epoch";
  }
  std::string operator()(const AskNode& ask) const {
    if (operation() == nullptr) return "requested without a recorded operation";
    if (Ring() == nullptr && ask.what != AskNode::What::kRepair) return "requested without an agreed ring";
    if (operation()->type == Type::kReplace) return Replaced(ask);
    if (In(Step::kJoin) && ask.node_id != operation()->node_id) {
      const admin::Member* other = FindMember(*Ring(), ask.node_id);
      const NodeView* node = scene.observed.FindNode(ask.node);
      if (other == nullptr || (node->identity && node->identity->node_id == ask.node_id))
        return "requested for another node that runs";
      if (ask.what == AskNode::What::kCancelLeave) return other->state == "joining" ? "" : "cancel out of turn";
      const bool done = other->state == "leaving" && Ring()->pending_owners.empty();
      return ask.what == AskNode::What::kForget && done ? "" : "member forgotten";
    }
    const std::vector<Operation> pods = EachOf(*operation());
    if (std::ranges::find(pods, ask.node_id, &Operation::node_id) == pods.end())
      return "requested for a node that is not recorded";
    const bool gone = LostOnItsWay();
    switch (ask.what) {
      case AskNode::What::kCapacity:
      case AskNode::What::kJoin: return In(Step::kJoin) ? "" : "join out of turn";
      case AskNode::What::kCancelLeave: {
        const bool unwanted = In(Step::kJoin) && scene.spec.replicas < scene.observed.Replicas();
        return In(Step::kCancelLeave) || gone || unwanted ? "" : "cancel out of turn";
      }
      case AskNode::What::kForget:
        if (In(Step::kRemoveVolume))
          return FindMember(*Ring(), ask.node_id)->state == "left" ? "" : "a member was forgotten that has not left";
        return gone && Ring()->pending_owners.empty() ? "" : "member forgotten";
      case AskNode::What::kLeave: break;
      default: return "request does not match the operation";
    }
    const auto& safety = scene.observed.safety;
    if (!In(Step::kLeave)) return "leave out of turn";
    if (!safety || safety->epoch != Ring()->epoch) return "leave without a safety check";
    for (const auto& partition : safety->partitions) {
      if (partition.ready < 3) return "leave with a quorum at risk";
    }
    return "";
  }
  std::string operator()(const ScaleRack& scale) const {
    const auto& now = scene.observed.FindRack(scale.rack)->replicas;
    if (!now) return "missing StatefulSet scaled";
    if (In(Step::kStopPods)) return scale.replicas == 0 ? "" : "scaled up during hibernation";
    if (In(Step::kStartPods)) {
      return scale.replicas == scene.status.hibernation->replicas.at(scale.rack) ? "" : "woken with another size";
    }
    if (scale.replicas > *now) {
      if (In(Step::kAddPod)) return "";
      const std::string last = "demo-" + scale.rack + "-" + std::to_string(scale.replicas - 1);
      const admin::Topology* ring = scene.observed.NewestRing();
      const KnownNode* known = scene.status.FindNode(last);
      const admin::Member* member = ring == nullptr || known == nullptr ? nullptr : FindMember(*ring, known->node_id);
      const bool scaled_away = !scene.observed.FindNode(last)->expected && member != nullptr && HoldsPlace(*member);
      return scaled_away ? "" : "scaled up out of turn";
    }
    return In(Step::kRemovePod) ? "" : "scaled down out of turn";
  }
  std::string operator()(const CertificateStep& keep) const {
    using What = CertificateStep::What;
    const CertificatesView& view = *scene.observed.certificates;
    bool trusted = view.next.has_value(), used = true, issued = true;
    for (const UseView& use : view.uses) {
      trusted = trusted && use.behind_with_trust.empty() && !use.trusted.empty() && use.trusted.front() == "new";
      used = used && use.behind_with_leaf.empty();
      issued = issued && use.signed_by == "new";
    }
    switch (keep.what) {
      case What::kMakeAuthority: return view.authority ? "second authority" : "";
      case What::kMakeNext: return view.next ? "third authority" : "";
      case What::kTrustNext: return view.next || view.authority ? "" : "missing authority trusted";
      case What::kIssue: return keep.by_next && !trusted ? "issued by an authority that not all nodes trust" : "";
      case What::kPromote: return issued && used ? "" : "promoted before all nodes use its certificates";
      case What::kDropOld: return !view.next && used ? "" : "authority in use dropped";
    }
    return "";
  }
  std::string operator()(const SetPeerMode& set) const {
    const bool between = set.mode == "optional" || scene.status.tls_peer_mode == "optional";
    if (!between) return "direct change from plaintext to TLS";
    for (const NodeView* node : scene.observed.ExpectedNodes()) {
      if (IsOutdated(scene.spec, scene.status, *node)) return "next step before all nodes finished the previous one";
    }
    return operation() == nullptr ? "" : "during an operation";
  }
  std::string operator()(const SetSecurity& set) const {
    return LowerOf(set.security, scene.spec.WantedSecurity()) == set.security ? "" : "more security than is wanted";
  }
  std::string operator()(const GrowVolume& grow) const {
    const NodeView* node = scene.observed.FindNode(grow.node);
    const bool its_turn = In(Step::kResize) && operation()->volume_uid == grow.volume_uid;
    const bool beside_comparison = operation() != nullptr && operation()->type == Type::kAntiEntropy;
    if (!its_turn && !beside_comparison && WhyFull(*node).empty()) return "volume expanded out of turn";
    // A request that was never fulfilled, after spec.storage.size was set back.
    const bool taken_back = scene.spec.storage_size == "5Gi" && node->volume_size == "10Gi";
    if (taken_back && node->volume_requested == "20Gi")
      return grow.size == "10241Mi" ? "" : "reduced to the current size";
    if (node->volume_requested != "10Gi" || grow.size != "20Gi") return "volume expanded that has its size";
    return node->volume_can_grow.value_or(false) ? "" : "volume expanded without support of its class";
  }
  std::string operator()(const OrphanPods& orphan) const {
    if (!In(Step::kRecreate) || operation()->rack != orphan.rack) return "StatefulSet deleted out of turn";
    const RackView* rack = scene.observed.FindRack(orphan.rack);
    if (rack->deleting || rack->volume_size == scene.spec.storage_size) return "current StatefulSet deleted";
    return rack->replicas == operation()->replicas ? "" : "StatefulSet deleted before its size was recorded";
  }
  std::string operator()(const UpdateSites&) const { return "sites changed in a cluster that has none"; }
  std::string operator()(const MarkVolumes&) const {
    return scene.status.restore.state.empty() ? "marked without a first restore" : "";
  }
  std::string operator()(const OwnVolumes& own) const {
    return own.owned == scene.spec.delete_volumes_with_cluster ? "" : "owner reference against the policy";
  }
  // The suspected node does not run in that pod, and only a recorded volume is dropped.
  std::string operator()(const Suspect& suspect) const {
    if (operation() != nullptr) return "suspected during an operation";
    if (!suspect.suspicion) return scene.status.suspicion ? "" : "nothing was suspected";
    const NodeView* node = scene.observed.FindNode(suspect.suspicion->node);
    const bool stands = node->identity && node->identity->node_id == suspect.suspicion->node_id;
    return stands || suspect.suspicion->since.empty() ? "suspected, but running" : "";
  }
  std::string operator()(const DropVolume& drop) const {
    const NodeView* node = scene.observed.FindNode(drop.node);
    if (node->identity) return "volume of a responding node dropped";
    if (In(Step::kAddPod) || In(Step::kAwaitPod)) {
      const bool gone = node->volume_uid == drop.volume_uid && node->kube_node.state == KubeNodeView::State::kGone;
      return !gone ? "available new volume dropped" : IsOfAMember(drop.volume_uid) ? "volume of a member dropped" : "";
    }
    if (!In(Step::kDropVolume)) return "volume dropped out of turn";
    const bool ours = drop.volume_uid == operation()->lost.volume_uid && drop.kube_node == operation()->lost.kube_node;
    if (!ours) return "other volume dropped";
    const bool there = node->volume_uid == drop.volume_uid && !node->volume_deleting;
    return there && node->kube_node.state != KubeNodeView::State::kGone ? "dropped, but the Kubernetes node exists"
                                                                        : "";
  }
  // The pod cannot start, or it is the recorded one and may be unavailable.
  std::string operator()(const RestartPod& restart) const {
    const NodeView* node = scene.observed.FindNode(restart.node);
    if (operation() == nullptr)
      return node->identity || node->pod_ready ? "restarted without a recorded operation" : "";
    if (node->pod_uid != restart.pod_uid) return "other pod restarted";
    const bool grows = operation()->type == Type::kGrowVolumes && node->volume_size != "20Gi";
    if (!grows && !IsOutdated(scene.spec, scene.status, *node)) return "current pod restarted";
    const bool all_start = operation()->type == Type::kCreate || operation()->type == Type::kWake;
    if ((!node->identity || all_start) && !node->pod_ready) return "";
    if (!In(Step::kRestart) || !PodOf(restart.node)) return "restarted out of turn";
    if (Ring() == nullptr || !AllNormal(*Ring())) return "restarted while the ring changes";
    if (std::ranges::count_if(Ring()->members, HoldsPlace) == 1) return "";  // There is no other member.
    const auto& safety = scene.observed.safety_without;
    if (!safety || safety->epoch != Ring()->epoch) return "restarted without a safety check";
    for (const auto& partition : safety->partitions) {
      if (partition.ready_without < 2 && partition.ready_without < partition.ready) return "restarted below a quorum";
    }
    return "";
  }
  std::string Replaced(const AskNode& ask) const {
    if (ask.what == AskNode::What::kRepair) return In(Step::kRepair) ? "" : "repair out of turn";
    const admin::Member* lost = FindMember(*Ring(), operation()->lost.node_id);
    if (ask.what == AskNode::What::kForget) {
      const bool has_handed_over = lost != nullptr && lost->state == "leaving" && Ring()->pending_owners.empty();
      if (In(Step::kReplace) && has_handed_over && ask.node_id == lost->id) return "";
      if (!In(Step::kForget)) return "forgotten out of turn";
      return FindMember(*Ring(), ask.node_id)->state == "replaced" ? "" : "member with a place forgotten";
    }
    if (!In(Step::kReplace)) return "replaced out of turn";
    if (ask.node_id != operation()->node_id) return "replaced by another node";
    if (lost == nullptr || !HoldsPlace(*lost)) return "replaced twice";
    for (const NodeView& node : scene.observed.nodes) {
      if (node.identity && node.identity->node_id == lost->id) return "replaced, but responding";
    }
    for (const auto& partition : scene.observed.safety->partitions) {
      if (partition.ready < 2) return "replaced below a read quorum";
    }
    return "";
  }
  std::string operator()(const RemoveVolume& remove) const {
    if (!In(Step::kRemoveVolume)) return "volume removed out of turn";
    if (!scene.spec.delete_volumes_when_scaled) return "volume removed against the policy";
    const NodeView* node = scene.observed.FindNode(remove.node);
    if (node == nullptr || node->volume_uid != remove.volume_uid) return "other volume removed";
    const auto recorded = PodOf(remove.node);
    if (recorded && remove.volume_uid == recorded->volume_uid) return "";
    return IsOfAMember(remove.volume_uid) ? "volume of a member removed" : "";
  }
  // IDs as in the scenes.
  bool IsOfAMember(const std::string& volume_uid) const {
    return std::ranges::any_of(scene.ring.members, [&](const admin::Member& member) {
      const bool newcomer = member.id.starts_with("new-id-");
      const std::string volume = newcomer ? "new-volume-" + member.id.substr(7) : "volume-" + member.id.substr(3);
      return HoldsPlace(member) && volume == volume_uid;
    });
  }
};

bool AnyForeign(const Scene& scene) {
  return std::ranges::any_of(scene.observed.nodes, [](const NodeView& node) {
    return (!node.volume_cluster_id.empty() && node.volume_cluster_id != kOwnId) ||
           (node.identity && !node.identity->cluster_id.empty() && node.identity->cluster_id != kOwnId);
  });
}

TEST(PlannerWithRandomScenes, JustifiesEveryAction) {
  std::map<std::string, int> actions;
  for (uint64_t seed = 1; seed <= kScenes; seed += CaseStride()) {
    const RandomScene scene(seed);
    const Action action = Plan(scene.spec, scene.status, scene.observed);
    const std::string said = ToString(action);
    ASSERT_EQ(std::visit(Judge{scene}, action), "") << said << ", seed " << seed;
    const bool waits = std::holds_alternative<Wait>(action) || action == Action(OwnVolumes{false});
    ASSERT_TRUE(waits || !scene.spec.paused || std::holds_alternative<CertificateStep>(action))
        << said << ", seed " << seed;
    ASSERT_TRUE(waits || !AnyForeign(scene)) << said << ", seed " << seed;
    ++actions[said.substr(0, said.find_first_of("(: "))];
  }
  if (CaseStride() > 1) return;
  // All scenes together cover every kind of action of a formed cluster.
  for (const char* kind :
       {"Wait", "Settled", "Record", "Finish", "ApplyObjects", "AskNode", "ScaleRack", "RemoveVolume", "Suspect",
        "DropVolume", "RestartPod", "GrowVolume", "OwnVolumes", "OrphanPods", "CertificateStep", "SetPeerMode"}) {
    EXPECT_GT(actions[kind], 20) << kind;
  }
}

TEST(PlannerWithRandomScenes, IsDeterministic) {
  for (uint64_t seed = 1; seed <= 500; ++seed) {
    const RandomScene scene(seed), again(seed);
    ASSERT_EQ(Plan(scene.spec, scene.status, scene.observed), Plan(again.spec, again.status, again.observed)) << seed;
  }
}

}  // namespace
}  // namespace dynamo::op
