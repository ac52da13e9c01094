#include "operator/cluster/plan/planner.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/json/serialize.hpp>

#include "operator/cluster/backup_log.h"
#include "operator/cluster/objects/objects.h"
#include "operator/cluster/plan/detect_lost_volume.h"
#include "operator/cluster/plan/explain_wait.h"
#include "operator/cluster/plan/plan_identity.h"
#include "operator/cluster/plan/plan_security.h"
#include "operator/cluster/plan/plan_shared.h"
#include "operator/cluster/plan/plan_sites.h"
#include "operator/cluster/plan/precedence.h"
#include "operator/cluster/predecessor.h"
#include "operator/cluster/spec/job.h"

namespace dynamo::op {
namespace {

// The pod was scheduled for a claim that was deleted since. Its new claim waits for a pod that is
// not scheduled yet, so no volume is ever provisioned for it.
bool IsStuck(const NodeView& node) {
  return node.pod_pending && !node.pod_deleting && !node.pod_kube_node.empty() && !node.volume_uid.empty() &&
         !node.volume_bound && node.volume_name.empty();
}

// Number of pods of a StatefulSet that was deleted: the ordinals from 0 on that have a volume or a
// member.
int PlacesHeld(const ClusterStatus& status, const Observed& observed, const std::string& rack) {
  int places = 0;
  for (const NodeView& node : observed.nodes) {
    const bool held = !node.volume_uid.empty() || KeepsPlace(node, status, observed);
    if (node.rack == rack && node.ordinal == places && held) ++places;
  }
  return places;
}

std::vector<int> ReplicasNow(const ClusterStatus& status, const Observed& observed) {
  std::vector<int> out;
  out.reserve(observed.racks.size());
  for (const RackView& rack : observed.racks) {
    const bool recreated =
        status.operation && status.operation->step == Operation::Step::kRecreate && status.operation->rack == rack.name;
    const int missing = recreated            ? status.operation->replicas
                        : status.hibernation ? 0
                                             : PlacesHeld(status, observed, rack.name);
    out.push_back(rack.replicas.value_or(missing));
  }
  return out;
}

// Certificates expire during any operation, so they are handled independently of it.
std::optional<Action> MaintainCertificates(const ClusterSpec& spec, const ClusterStatus& status,
                                           const Observed& observed) {
  if (observed.certificates) {
    if (auto next = NextCertificateStep(*observed.certificates, spec.tls_rotate_token, observed.now)) return *next;
    // cert-manager writes the Secret only after its Certificate, one of the objects, was applied.
    const auto wait = WaitForSecret(observed);
    if (wait && status.ring_epoch == 0 && (wait->degraded || observed.objects_current)) {
      // The mode may be that of an earlier cluster's pods, which have stopped since.
      const bool started = status.operation && std::ranges::any_of(observed.nodes, &NodeView::pod_exists);
      return (started ? std::nullopt : BeginPeerMode(spec, status, observed)).value_or(*wait);
    }
  }
  if (status.ring_epoch > 0 || status.operation) return std::nullopt;
  return BeginPeerMode(spec, status, observed);
}

// Also in a paused cluster: certificates expire all the same, and new ones restart no node. Clients need
// their authority.
std::optional<Action> RenewCertificates(const ClusterSpec& spec, const ClusterStatus& status,
                                        const Observed& observed) {
  if (ForeignVolume(status, observed) != nullptr || ForeignNode(status, observed) != nullptr) return std::nullopt;
  if (WhyNotOtherCertificates(spec, status, observed)) return std::nullopt;
  if (observed.binding_outdated) return ApplyObjects{ReplicasNow(status, observed), ApplyObjects::Which::kBinding};
  if (!observed.certificates) return std::nullopt;
  return NextCertificateStep(*observed.certificates, spec.tls_rotate_token, observed.now);
}

// The first restore goes on while no objects are applied. A mark that outlasts it would let a cluster that adopts the
// volumes run it again.
bool NeedsMarks(const ClusterStatus& status, const Observed& observed) {
  if (status.restore.state.empty() || ForeignVolume(status, observed) != nullptr) return false;
  return std::ranges::any_of(observed.nodes, [&status](const NodeView& node) { return HasWrongMark(node, status); });
}

// Also of each GuardSecret.
bool AnyVolumeOwned(const Observed& observed, bool owned) {
  if (std::ranges::count(observed.guards, owned, &GuardSecret::owned) > 0) return true;
  return std::ranges::any_of(observed.nodes, [owned](const NodeView& node) {
    return !node.volume_uid.empty() && !node.volume_deleting && node.volume_owned == owned;
  });
}

Action Continue(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) {
  switch (status.operation->type) {
    case Operation::Type::kCreate: return ContinueCreate(spec, status, observed);
    case Operation::Type::kScaleUp: return ContinueScaleUp(spec, status, observed);
    case Operation::Type::kScaleDown: return ContinueScaleDown(spec, status, observed);
    case Operation::Type::kReplace: return ContinueReplace(spec, status, observed);
    case Operation::Type::kRollout: return ContinueRollout(spec, status, observed);
    case Operation::Type::kAntiEntropy: return ContinueAntiEntropy(status, observed);
    case Operation::Type::kHibernate: return ContinueHibernate(spec, status, observed);
    case Operation::Type::kGrowVolumes: return ContinueGrowing(spec, status, observed);
    case Operation::Type::kWake: return ContinueWake(spec, status, observed);
  }
  return Wait{"OperationUnknown", "unknown type of operation", true};
}

// The operation may wait forever, has changed nothing that another one needs, and can begin again at any time.
bool MayNeverEnd(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed,
                 const Operation& operation) {
  const bool grows = operation.step == Operation::Step::kResize;
  if (!grows && operation.step != Operation::Step::kAddPod) return false;
  ClusterStatus running = status;
  running.operation = operation;
  const Action next = Continue(spec, running, observed);
  const Wait* wait = std::get_if<Wait>(&next);
  return wait != nullptr && (grows || wait->degraded);
}

std::optional<Action> BeginMending(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) {
  return BeginRollout(spec, status, observed, /*broken=*/true);
}

std::optional<Action> BeginRestarting(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) {
  auto restart = BeginRollout(spec, status, observed, /*broken=*/false);
  // A pod that starts would wait for the Secret too, and not become ready.
  const auto wait = restart ? WaitForSecret(observed) : std::nullopt;
  return wait ? *wait : restart;
}

std::optional<Action> BeginScaleOrCapacity(const ClusterSpec& spec, const ClusterStatus& status,
                                           const Observed& observed) {
  Action scaling = BeginScaling(spec, status, observed);
  return std::holds_alternative<Settled>(scaling) ? std::nullopt : std::optional(std::move(scaling));
}

std::optional<Action> BeginScaleUp(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) {
  const std::vector<int> wanted = WantedSizes(spec, observed);
  for (size_t i = 0; i < wanted.size(); ++i) {
    if (observed.racks[i].replicas.value_or(0) < wanted[i]) return BeginScaleOrCapacity(spec, status, observed);
  }
  return std::nullopt;
}

// What can begin in an idle cluster. The first one goes first: nodes that are not ready, and last what takes nodes
// away.
struct Rule {
  Wish wish;
  std::optional<Action> (*begin)(const ClusterSpec&, const ClusterStatus&, const Observed&);
};
constexpr Rule kRules[] = {
    {Wish::kReplace, BeginReplacing},     {Wish::kSleep, BeginHibernateOrWake}, {Wish::kMend, BeginMending},
    {Wish::kScale, HandleExtraPod},       {Wish::kScale, BeginScaleUp},         {Wish::kPeerMode, BeginPeerMode},
    {Wish::kPeerMode, BeginSecurityStep}, {Wish::kGrow, BeginGrowing},          {Wish::kRestart, BeginRestarting},
    {Wish::kScale, BeginScaleOrCapacity}, {Wish::kCompare, BeginAntiEntropy},
};

std::optional<Wait> WaitForNode(const Observed& observed) {
  const NodeView* down = observed.FirstUnreadyNode();
  if (down == nullptr) return WaitForCutOff(observed);
  const bool blocked = !down->trouble.empty();
  return Wait{blocked ? "PodsBlocked" : "NodeDown",
              fmt::format("{} {}", down->name,
                          blocked                              ? down->trouble
                          : down->pod_ready && !down->identity ? "does not answer the operator"
                                                               : "is not ready"),
              blocked};
}

// The LogReconciler looks at the destination, and says in LogCurrent what it finds.
Wait WaitForDestination(const ClusterStatus& status) {
  const kube::Condition* found = status.conditions.Get(kLogCurrent);
  if (found == nullptr) return {kCheckingDestination, "no node has listed spec.backup.log.url yet"};
  const bool needs_help = found->reason == kLogFound || found->reason == kLogInUse || found->reason == kLogUnusable ||
                          found->reason == kDestinationUnreadable;
  return {needs_help ? found->reason : kCheckingDestination, "the Service admits no clients yet: " + found->message,
          needs_help};
}

// The fields of the spec that ask for a first restore.
std::vector<std::string> FieldsThatRestore(const ClusterSpec& spec) {
  std::vector<std::string> fields;
  if (!spec.restore_url.empty()) fields.emplace_back("spec.restoreFrom");
  if (spec.restores_found_log) fields.emplace_back("spec.backup.log.whenFound");
  return fields;
}

// The data of the backup that the cluster begins with is not complete yet.
std::optional<Wait> WaitForRestore(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) {
  if (!status.restore.IsPending()) return std::nullopt;
  if (observed.restore_url.empty()) return WaitForDestination(status);
  const std::string& state = observed.restore_state;
  // The status notes the end first, and the Service follows it.
  if (EndsFirstRestore(spec, state)) return Wait{"Restored", "the first restore has ended"};
  const char* closed = observed.closed ? "; the Service admits no clients yet" : "";
  if (state != "Partial" && state != "Failed")
    return Wait{"Restoring", fmt::format("from {}: {}{}", observed.restore_url, observed.restore_message, closed)};
  return Wait{state == "Partial" ? "RestoreIncomplete" : "RestoreFailed",
              fmt::format("{}; to try again with what the spec says now: kubectl delete dynamorestore {} "
                          "--namespace {}; to go on with what was restored, remove {}{}",
                          observed.restore_message, FirstRestoreName(spec.name), spec.namespace_,
                          fmt::join(FieldsThatRestore(spec), " and "), closed),
              true};
}

struct Choice {
  Action action;
  Wish wish = Wish::kCompare;
  bool acts = false;  // False: nothing can be done but to wait, if only for the operation that `action` records.
  std::optional<Wait> wait = {};  // What the changes before it, and the nodes, wait for.
};

// The next step of an idle cluster. What waits holds up nothing but itself. A hibernated cluster can only wake up.
Choice BeginNext(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) {
  if (status.hibernation) return {*BeginHibernateOrWake(spec, status, observed), Wish::kSleep, true};
  const Running running = RunningIn(status, observed);
  std::optional<Choice> chosen;
  std::optional<Wait> wait;
  const auto keep = [&wait](const Wait& another) {
    if (!wait || (another.degraded && !wait->degraded)) wait = another;
  };
  for (const Rule& rule : kRules) {
    const auto action = rule.begin(spec, status, observed);
    if (!action) continue;
    if (const Wait* waits = std::get_if<Wait>(&*action)) {
      keep(*waits);
    } else if (TurnOf(rule.wish, running) == Turn::kWait) {
      // A lost volume has its own rule, which says what is waited for.
      if (running == Running::kMoving) keep({"RingChanging", "a member is joining or leaving"});
    } else if (const Record* record = std::get_if<Record>(&*action);
               record == nullptr || !MayNeverEnd(spec, status, observed, record->operation)) {
      chosen = Choice{*action, rule.wish, true};
      break;
    } else if (!chosen) {
      chosen = Choice{*action, rule.wish, false};
    }
  }
  for (const NodeView* node : observed.ExpectedNodes()) {
    if (const std::string full = WhyFull(*node); !full.empty()) {
      constexpr char kHoldsUp[] =
          ". A change of the ring may wait for that space, and no node is added or restarted before its end: "
          "dynamoctl cluster cancel in the pod of a ready node reverts it";
      keep({"VolumeFull", running == Running::kMoving ? full + kHoldsUp : full, true});
    }
    if (const auto stays = WhyNotStop(*node)) keep(*stays);
  }
  if (const auto refused = WaitForRefusedGrowth(observed)) keep(*refused);
  if (const auto secret = spec.refused ? std::nullopt : WaitForSecret(observed)) keep(*secret);
  if (const auto down = WaitForNode(observed)) keep(*down);
  if (const auto restore = WaitForRestore(spec, status, observed)) keep(*restore);
  Choice choice = chosen.value_or(Choice{wait ? Action(*wait) : Action(Settled{})});
  choice.wait = wait;
  return choice;
}

// A comparison or an expansion may take hours, and must not hide what needs a person meanwhile.
Action WithWhatElseIsBlocked(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed,
                             Action action) {
  const Wait* wait = std::get_if<Wait>(&action);
  if (wait == nullptr || !IsInBackground(*status.operation)) return action;
  ClusterStatus idle = status;
  idle.operation.reset();
  const std::optional<Wait> other = BeginNext(spec, idle, observed).wait;
  if (!other || !other->degraded || other->reason == wait->reason) return action;
  return Wait{other->reason, fmt::format("{}; meanwhile: {}: {}", other->message, wait->reason, wait->message), true};
}

const char* EventOfEnd(Operation::Type type) {
  switch (type) {
    case Operation::Type::kScaleUp: return "JoinPostponed";
    case Operation::Type::kScaleDown: return "DecommissionPostponed";
    case Operation::Type::kGrowVolumes: return "VolumeResizeInterrupted";
    case Operation::Type::kAntiEntropy: return "AntiEntropyInterrupted";
    default: return "RolloutInterrupted";
  }
}

// The pod that restarts cannot start, and one that is to go may have taken its machine.
bool MayWaitForUnwantedPod(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) {
  const NodeView* restarted = observed.FindNode(status.operation->node);
  if (restarted == nullptr || restarted->trouble.empty()) return false;
  const auto extra = HandleExtraPod(spec, status, observed);
  const NodeView* pod = extra ? observed.FindNode(std::get<Record>(*extra).operation.node) : nullptr;
  return pod != nullptr && !IsWanted(spec, observed, pod->rack, pod->ordinal);
}

// Ends the running operation if another one goes first. It begins again afterwards.
std::optional<Action> GiveWay(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) {
  const Operation& operation = *status.operation;
  const admin::Topology* ring = observed.AgreedRing(/*all_members=*/false);
  if (ring == nullptr) return std::nullopt;
  const Running running = RunningIn(operation, *ring);
  const auto end = [&](const std::string& why) {
    return Finish{static_cast<int64_t>(ring->epoch), EventOfEnd(operation.type),
                  fmt::format("{}{}{}", operation.node, operation.node.empty() ? "" : ": ", why)};
  };
  // Also while the loss is not confirmed, or must be handled manually.
  if (TurnOf(Wish::kReplace, running) == Turn::kBegin && !FindLostVolumes(status, observed).empty() &&
      TurnOf(WishOf(operation.type), Running::kRebuilding) == Turn::kWait) {
    return end("a volume appears to be lost");
  }
  if (running == Running::kRestarting && MayWaitForUnwantedPod(spec, status, observed))
    return end("a pod that never joined is removed first");
  ClusterStatus idle = status;
  idle.operation.reset();
  const Choice next = BeginNext(spec, idle, observed);
  if (!next.acts || TurnOf(next.wish, running) != Turn::kBegin) return std::nullopt;
  const Record* record = std::get_if<Record>(&next.action);
  // The API server may refuse the larger claim, so no comparison begins anew for it.
  if (operation.type == Operation::Type::kAntiEntropy && record != nullptr &&
      record->operation.step == Operation::Step::kResize) {
    idle.operation = record->operation;
    if (Action first = Continue(spec, idle, observed); std::holds_alternative<GrowVolume>(first)) return first;
  }
  // Another new pod may have room.
  const bool adds = operation.step == Operation::Step::kAddPod;
  if (record != nullptr && (adds ? record->operation.node == operation.node : record->operation.type == operation.type))
    return std::nullopt;
  const Suspect* suspect = std::get_if<Suspect>(&next.action);
  if (suspect != nullptr && !suspect->suspicion) return std::nullopt;  // The node is back: nothing is wished.
  return end(record == nullptr ? "another change takes precedence"
                               : NameOf(record->operation.type) + " takes precedence");
}

}  // namespace

bool EndsFirstRestore(const ClusterSpec& spec, const std::string& state) {
  return state == "Complete" || ((state == "Partial" || state == "Failed") && FieldsThatRestore(spec).empty());
}

bool HasWrongMark(const NodeView& node, const ClusterStatus& status) {
  return !node.volume_uid.empty() && !node.volume_deleting && node.volume_unfilled != UnfilledMarkOf(status.restore);
}

std::optional<Wait> WaitForExternalCertificate(const Observed& observed) {
  if (!observed.certificates) return std::nullopt;
  for (const ExternalCertificate& external : observed.certificates->external) {
    if (observed.now < external.not_after) continue;
    // cert-manager gets the chance to renew the certificate first.
    return Wait{"CertificateExpired",
                fmt::format("the certificate in the Secret {} expired at {}; nodes cannot start with it",
                            external.secret, kube::Time(external.not_after)),
                observed.objects_current || !external.by_cert_manager};
  }
  return std::nullopt;
}

std::optional<Wait> WaitForSecret(const Observed& observed) {
  if (!observed.admin_secret_fault.empty()) return Wait{"SecretInvalid", observed.admin_secret_fault, true};
  if (!observed.certificates || !observed.certificates->missing) return WaitForExternalCertificate(observed);
  const MissingSecret& missing = *observed.certificates->missing;
  return Wait{missing.reason, missing.message, missing.degraded};
}

namespace {

Action PlanNext(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) {
  // Comes before everything else: the user may delete the resource next, and expects the data to be
  // kept.
  if (!spec.delete_volumes_with_cluster && AnyVolumeOwned(observed, true)) return OwnVolumes{false};
  // Drains go on whatever the operator waits for.
  if (status.ring_epoch > 0 && observed.budget_outdated)
    return ApplyObjects{ReplicasNow(status, observed), ApplyObjects::Which::kBudget};
  if (spec.paused) {
    if (auto renewal = RenewCertificates(spec, status, observed)) return *renewal;
    if (NeedsMarks(status, observed)) return MarkVolumes{};
    return WaitWhilePaused(spec, status);
  }
  if (auto first = CheckIdentity(spec, status, observed)) return *first;
  if (spec.delete_volumes_with_cluster && AnyVolumeOwned(observed, false)) return OwnVolumes{true};
  if (std::ranges::any_of(observed.nodes, &NodeView::volume_prunable))
    return OwnVolumes{spec.delete_volumes_with_cluster};
  if (auto security = RecordSecurity(spec, status, observed)) return *security;
  const bool trusted = !WhyNotOtherCertificates(spec, status, observed);
  if (auto certificates = trusted ? MaintainCertificates(spec, status, observed) : std::nullopt) return *certificates;
  if (!trusted && NeedsMarks(status, observed)) return MarkVolumes{};
  for (const RackView& rack : observed.racks) {
    if (rack.deleting) return Wait{"StatefulSetMissing", "the StatefulSet of rack " + rack.name + " is being deleted"};
  }
  // StatefulSets keep the replicas that the ring needs, whatever the spec says, as soon as the ring
  // is being formed.
  const bool formed = status.ring_epoch > 0 || (status.operation && status.operation->step == Operation::Step::kForm);
  if (!formed && (spec.refused || spec.service_refused)) return Settled{};
  if (formed && trusted && (!observed.objects_current || observed.objects_changed))
    return ApplyObjects{ReplicasNow(status, observed)};
  for (const NodeView* node : observed.ExpectedNodes()) {
    if (IsStuck(*node)) return RestartPod{node->name, node->pod_uid};
  }
  if (UpdateSites update = PlanSites(spec, status, observed); !update.operations.empty() && !observed.sites_refused)
    return update;
  if (auto restored = RestorePlaces(status, observed)) return *restored;
  if (status.operation) {
    const bool stops = status.operation->type == Operation::Type::kHibernate;
    if (auto restart = stops ? std::nullopt : RestartBroken(spec, status, observed)) return *restart;
    if (auto way = GiveWay(spec, status, observed)) return *way;
    if (auto grow = GrowFullVolume(spec, observed)) return *grow;
    Action next = WithWayPastLostVolume(status, observed, Continue(spec, status, observed));
    next = WithNodesInTheWay(status, observed, std::move(next));
    return WithWhatElseIsBlocked(spec, status, observed, DegradeIfStuck(spec, *status.operation, observed, next));
  }
  if (status.ring_epoch == 0) {
    if (spec.hibernated && std::ranges::none_of(observed.nodes, &NodeView::pod_exists)) return Settled{};
    const auto stays = [](const NodeView& node) { return node.pod_exists && !node.pod_deleting; };
    if (spec.hibernated && std::ranges::none_of(observed.nodes, stays))
      return Wait{"PodStopping", "the pods of an earlier cluster are stopping"};
    Operation create;
    create.type = Operation::Type::kCreate;
    create.step = Operation::Step::kObjects;
    return Record{create, "", ""};
  }
  // No rollout begins beside a lost volume, and its replacement may need this node.
  if (!status.hibernation && !FindLostVolumes(status, observed).empty()) {
    if (auto restart = RestartBroken(spec, status, observed)) return *restart;
  }
  return WithWayPastLostVolume(status, observed, BeginNext(spec, status, observed).action);
}

}  // namespace

Action Plan(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) {
  if (auto back = TakeBackPeerTls(spec, status, observed)) return *back;
  std::optional<Trouble> refused = spec.refused;
  if (const auto wait = WhyNotOtherCertificates(spec, status, observed)) refused = Trouble{wait->reason, wait->message};
  ClusterSpec rest = spec;
  rest.refused = refused;
  Action action =
      DegradeIfEndless(rest, status, observed, WithWhatAPodAwaits(observed, PlanNext(rest, status, observed)));
  if (refused) action = WithRefusal(*refused, std::move(action));
  if (const auto missing = SiteMissingFromSpec(spec, observed)) action = WithRefusal(*missing, std::move(action));
  if (spec.service_refused) action = WithRefusal(*spec.service_refused, std::move(action));
  if (Wait* wait = std::get_if<Wait>(&action); wait != nullptr && observed.still_closed)
    wait->message += "; until that changes, the Service admits no clients, although the first restore has ended";
  return action;
}

namespace {

struct Describe {
  std::string operator()(const Wait& a) const { return fmt::format("Wait({}: {})", a.reason, a.message); }
  std::string operator()(const Settled&) const { return "Settled"; }
  std::string operator()(const ChooseClusterId& a) const { return fmt::format("ChooseClusterId({})", a.adopted); }
  std::string operator()(const Record& a) const {
    return fmt::format("Record({}/{} {})", NameOf(a.operation.type), NameOf(a.operation.step), PodsOf(a.operation));
  }
  std::string operator()(const Finish& a) const { return fmt::format("Finish({})", a.event); }
  std::string operator()(const ApplyObjects& a) const {
    return fmt::format("ApplyObjects({})", fmt::join(a.replicas, ","));
  }
  std::string operator()(const UpdateSites& a) const {
    std::vector<std::string> all;
    all.reserve(a.operations.size());
    for (const auto& [type, operation] : a.operations)
      all.push_back(fmt::format("{} {}/{}", type, operation.site, operation.bucket_type));
    return fmt::format("UpdateSites({})", fmt::join(all, ", "));
  }
  std::string operator()(const MarkVolumes&) const { return "MarkVolumes"; }
  std::string operator()(const FormRing& a) const {
    return fmt::format("FormRing({}: {})", a.node, fmt::join(a.members, ","));
  }
  std::string operator()(const AskNode& a) const { return fmt::format("AskNode({} {})", NameOf(a.what), a.node); }
  std::string operator()(const ScaleRack& a) const { return fmt::format("ScaleRack({} {})", a.rack, a.replicas); }
  std::string operator()(const RemoveVolume& a) const { return fmt::format("RemoveVolume({})", a.node); }
  std::string operator()(const Suspect& a) const {
    return fmt::format("Suspect({})", a.suspicion ? a.suspicion->node : "");
  }
  std::string operator()(const RestartPod& a) const { return fmt::format("RestartPod({})", a.node); }
  std::string operator()(const CertificateStep& a) const { return fmt::format("CertificateStep({})", ToString(a)); }
  std::string operator()(const SetPeerMode& a) const { return fmt::format("SetPeerMode({})", a.mode); }
  std::string operator()(const SetSecurity& a) const {
    return fmt::format("SetSecurity({} {})", kube::json::serialize(ToJson(a.security)), a.peer_mode);
  }
  std::string operator()(const GrowVolume& a) const { return fmt::format("GrowVolume({} {})", a.node, a.size); }
  std::string operator()(const OwnVolumes& a) const { return fmt::format("OwnVolumes({})", a.owned); }
  std::string operator()(const OrphanPods& a) const { return fmt::format("OrphanPods({})", a.rack); }
  std::string operator()(const DropVolume& a) const { return fmt::format("DropVolume({})", a.node); }
};

}  // namespace

std::string NameOf(AskNode::What what) {
  switch (what) {
    case AskNode::What::kJoin: return "join";
    case AskNode::What::kLeave: return "leave";
    case AskNode::What::kCancelLeave: return "cancel-leave";
    case AskNode::What::kReplace: return "replace";
    case AskNode::What::kForget: return "forget";
    case AskNode::What::kRepair: return "repair";
    case AskNode::What::kCapacity: return "capacity";
  }
  return "unknown";
}

std::string ToString(const Action& action) { return std::visit(Describe{}, action); }

}  // namespace dynamo::op
