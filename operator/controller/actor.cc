#include "operator/controller/actor.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "common/admin/json.h"
#include "operator/cluster/kubernetes_phrases.h"
#include "operator/cluster/objects/refused_field.h"
#include "operator/cluster/placement.h"
#include "operator/cluster/plan/plan_shared.h"
#include "operator/cluster/spec/job.h"
#include "operator/cluster/spec/quantity.h"
#include "operator/controller/backup/restore_log.h"
#include "operator/controller/certificate_secrets.h"
#include "operator/controller/kube_nodes.h"
#include "operator/controller/leftovers.h"
#include "operator/controller/node_access.h"

namespace dynamo::op {
namespace {

using kube::Object;

tl::unexpected<Trouble> Fails(const kube::ApiError& error) { return tl::unexpected(TroubleOf(error)); }
Trouble NameTaken(const RenderedObject& rendered) {
  return {"NameTaken", fmt::format("{} {} already exists and does not belong to this cluster: rename the cluster, or "
                                   "delete the object if it is not needed",
                                   kube::StringAt(rendered.object, "kind"), kube::NameOf(rendered.object))};
}

// Blames the spec if the API server names a field that comes from there.
Trouble NotApplied(const ClusterSpec& spec, const RenderedObject& rendered, const kube::ApiError& error) {
  Trouble trouble = TroubleOf(error);
  const std::string field = trouble.reason == "ObjectRefused" ? RefusedField(spec, rendered.object, error.message) : "";
  if (field.empty()) return trouble;
  return {"SpecInvalid", fmt::format("{}: refused by the API server: {}", field, error.message)};
}

tl::unexpected<Trouble> Refuses(const NodeView& node, const Error& error) {
  return tl::unexpected(
      Trouble{MayPass(error) ? "NodeDown" : "NodeRefused", fmt::format("node {}: {}", node.name, error.message)});
}

}  // namespace

Trouble TroubleOf(const kube::ApiError& error) {
  using Kind = kube::ApiError::Kind;
  if (IsUnreadable(error.message)) return {"ObjectRefused", error.message};
  switch (error.kind) {
    case Kind::kForbidden:
      return {IsAboutPermissions(error.message) ? "PermissionMissing" : "ObjectRefused", error.message};
    case Kind::kInvalid: return {"ObjectRefused", error.message};
    case Kind::kConflict: return {"Overtaken", error.message};
    case Kind::kUnauthorized: return {"NotAuthenticated", error.message};
    default: return {error.status == 0 ? "ApiServerUnreachable" : "ApiServerFailed", error.message};
  }
}

bool IsRefusal(const Trouble& trouble) {
  return trouble.reason == "SpecInvalid" || trouble.reason == "ObjectRefused" || trouble.reason == "NameTaken" ||
         trouble.reason == "PermissionMissing";
}

bool MayPass(const Trouble& trouble) {
  static const std::set<std::string> reasons = {"ApiServerUnreachable", "ApiServerFailed", "NotAuthenticated",
                                                "PodsStarting",         "PodStopping",     "PodRuns",
                                                "MachineBack",          "NodeDown"};
  return reasons.contains(trouble.reason);
}

Actor::Actor(kube::RestClient* client, kube::EventRecorder* events, OperatorOptions options, GenerateId generate_id)
    : client_(client), events_(events), options_(std::move(options)), generate_id_(std::move(generate_id)) {}

// Visitor for one call of Act.
struct Actor::Pass {
  const Actor& actor;
  const Object& object;
  const ClusterSpec& spec;
  const ClusterStatus& status;
  const Observed& observed;
  using Done = tl::expected<void, Trouble>;

  kube::Answer<Object> PatchStatus(Object fields) const {
    const Object patch{{"metadata", {{"resourceVersion", kube::ResourceVersionOf(object)}}},
                       {"status", std::move(fields)}};
    return actor.client_->StatusPatch(DynamoClusters(), spec.namespace_, spec.name, patch);
  }
  Done WriteStatus(Object fields) const {
    const auto written = PatchStatus(std::move(fields));
    if (!written) return Fails(written.error());
    return {};
  }
  void RecordEvent(const std::string& event, const std::string& message, bool warning = false) const {
    const auto type = warning ? kube::EventType::kWarning : kube::EventType::kNormal;
    if (!event.empty()) actor.events_->Record(object, type, event, message);
  }

  Done operator()(const Wait&) const { return {}; }
  Done operator()(const Settled&) const { return {}; }

  Done operator()(const ChooseClusterId& action) const {
    Object fields{{"clusterID", action.adopted.empty() ? actor.generate_id_() : action.adopted}};
    if (!action.adopted.empty()) fields["adopted"] = true;
    // Only a new cluster is filled, and only once, whatever the spec says later.
    FirstRestore restore;
    // The other sites seed a site that copies their ring.
    const bool may_have_predecessor = spec.has_log && spec.sites.like.empty();
    if (action.adopted.empty() && (!spec.restore_url.empty() || may_have_predecessor))
      restore = {"Pending", spec.restore_url, spec.restore_backup, spec.restore_time};
    for (const NodeView& node : observed.nodes) {
      if (!action.adopted.empty() && !node.volume_unfilled.empty()) restore = ParseUnfilledMark(node.volume_unfilled);
    }
    if (restore.IsPending()) fields["restore"] = ToJson(restore);
    return WriteStatus(std::move(fields));
  }

  Done operator()(const Record& action) const {
    Operation operation = action.operation;
    if (operation.id.empty()) operation.id = actor.generate_id_();
    operation.progress.clear();
    operation.progressed_at = kube::Time(actor.client_->clock()->Wall());
    if (operation.started_at.empty()) operation.started_at = operation.progressed_at;
    Object fields{{"operation", ToJson(operation)}};
    if (action.hibernation) fields["hibernation"] = ToJson(*action.hibernation);
    if (action.rebuild_repair) fields["antiEntropy"] = RebuiltOf(operation, *action.rebuild_repair);
    auto done = WriteStatus(std::move(fields));
    if (done) RecordEvent(action.event, action.message, action.warning);
    return done;
  }

  Done operator()(const Finish& action) const {
    Object fields{{"operation", nullptr}, {"ring", {{"epoch", action.ring_epoch}}}};
    if (action.awake) fields["hibernation"] = nullptr;
    if (action.keys_repaired) fields["antiEntropy"] = Compared(*action.keys_repaired);
    auto done = WriteStatus(std::move(fields));
    if (done) RecordEvent(action.event, action.message);
    return done;
  }

  Object RebuiltOf(const Operation& operation, const RebuildRepair& repair) const {
    return {{"lastReplacement",
             {{"completed", kube::Time(actor.client_->clock()->Wall())},
              {"node", operation.node},
              {"nodeID", operation.node_id},
              {"keysRepaired", repair.keys_repaired},
              {"comparisonsFailed", repair.comparisons_failed}}}};
  }

  Object Compared(int64_t keys_repaired) const {
    return {{"lastCompleted", kube::Time(actor.client_->clock()->Wall())},
            {"keysRepaired", keys_repaired},
            {"token", status.operation->token}};
  }

  Done operator()(const MarkVolumes&) const {
    const std::string mark = UnfilledMarkOf(status.restore);
    Object annotations;
    annotations[kUnfilledAnnotation] = mark.empty() ? kube::json::value(nullptr) : kube::json::value(mark);
    for (const NodeView& node : observed.nodes) {
      if (!HasWrongMark(node, status)) continue;
      const auto claim = ReadClaim(node.name, node.volume_uid);
      if (!claim) return tl::unexpected(claim.error());
      if (auto done = PatchClaim(*claim, {{"metadata", {{"annotations", annotations}}}}); !done) return done;
    }
    return {};
  }

  // The user changes spec.restoreFrom and then deletes the first restore. Both may have happened since the spec or the
  // restore was read, so this is called after the restore was found missing.
  Done CheckRestoreFrom() const {
    const auto cluster = actor.client_->Get(DynamoClusters(), spec.namespace_, spec.name);
    if (!cluster) return Fails(cluster.error());
    const bool follows_spec = spec.restore_url.empty() || (spec.restore_url == observed.restore_url &&
                                                           spec.restore_backup == observed.restore_backup &&
                                                           spec.restore_time == observed.restore_time);
    if (follows_spec && kube::IntAt(*cluster, "metadata.generation") == spec.generation) return {};
    return tl::unexpected(Trouble{"Overtaken", "spec.restoreFrom may have changed"});
  }

  Done operator()(const ApplyObjects& action) const {
    using Which = ApplyObjects::Which;
    // First: the marks are there before the first restore begins, and gone before clients write.
    if (auto marked = action.which == Which::kAll ? (*this)(MarkVolumes{}) : Done(); !marked) return marked;
    const kube::LiveReader reader(actor.client_);
    auto leftovers = FindLeftovers(reader, spec, observed);
    if (!leftovers) return Fails(leftovers.error());
    if (!observed.stale_restore_uid.empty())
      leftovers->push_back({DynamoRestores(), FirstRestoreName(spec.name), observed.stale_restore_uid});
    if (action.which != Which::kAll) leftovers->clear();
    for (const Leftover& leftover : *leftovers) {
      const auto deleted =
          actor.client_->Delete(leftover.resource, spec.namespace_, leftover.name, {.uid = leftover.uid});
      if (!deleted) return Fails(deleted.error());
    }
    Done all;
    RenderInput input = InputOf(spec, status, actor.options_, observed, action.replicas);
    if (spec.admin_token || input.token_in_use) {
      // The user may have changed it while the nodes were asked.
      auto token = ReadAdminToken(reader, spec.namespace_, spec.AdminSecretName());
      if (!token) return Fails(token.error());
      input.admin_token = std::move(*token);
    }
    if (input.admin_token.empty()) input.admin_token = actor.generate_id_();
    for (const RenderedObject& rendered : RenderAll(input)) {
      if (action.which == Which::kBinding && !IsBinding(spec, rendered)) continue;
      if (action.which == Which::kBudget && !IsDisruptionBudget(rendered)) continue;
      const auto state = CompareObject(reader, spec, rendered);
      if (!state) return Fails(state.error());
      if (*state == ObjectState::kCurrent) continue;
      if (*state == ObjectState::kMissing && rendered.resource.kind == DynamoRestores().kind) {
        if (auto checked = CheckRestoreFrom(); !checked) return checked;
      }
      Done applied;
      if (*state == ObjectState::kForeign) {
        applied = tl::unexpected(NameTaken(rendered));
      } else if (const auto answer = actor.client_->Apply(rendered.resource, rendered.object); !answer) {
        applied = tl::unexpected(NotApplied(spec, rendered, answer.error()));
      }
      if (!applied) applied.error().of_service = IsClientService(spec, rendered.object);
      // Once there is a ring, an object that is refused does not keep the others from being applied.
      if (!applied && (status.ring_epoch == 0 || !IsRefusal(applied.error()))) return applied;
      if (!applied && all) all = applied;
    }
    return all;
  }

  Done operator()(const FormRing& action) const {
    admin::CreateOperation create;
    create.cluster_id = status.cluster_id;
    create.partitions = static_cast<uint32_t>(spec.partitions);
    create.n_val = static_cast<uint32_t>(spec.factor);
    if (!spec.sites.like.empty()) {
      if (spec.refused) return tl::unexpected(*spec.refused);
      create.like = spec.sites.peers.at(spec.sites.like);
    }
    for (const std::string& name : action.members) {
      const NodeView* node = observed.FindNode(name);
      if (node == nullptr || node->pod_address.empty())
        return tl::unexpected(Trouble{"PodsStarting", name + " has no IP address yet"});
      const bool ipv6 = node->pod_address.find(':') != std::string::npos;
      const std::string host = ipv6 ? "[" + node->pod_address + "]" : node->pod_address;
      create.members.push_back({fmt::format("{}:{}", host, kPeerPort), ZoneInRing(spec, observed, *node, nullptr), 0});
    }
    const NodeView* asked = observed.FindNode(action.node);
    if (asked == nullptr) return tl::unexpected(Trouble{"PodsStarting", action.node + " does not exist"});
    const auto formed = AskToForm(actor.options_.nodes, *asked, status.operation->id, create);
    if (!formed) return Refuses(*asked, formed.error());
    return {};
  }

  std::string ZoneOfNewcomer(const std::string& node_id, const admin::Topology* ring) const {
    const auto joins = std::ranges::find_if(
        observed.nodes, [&](const NodeView& node) { return node.identity && node.identity->node_id == node_id; });
    return ring == nullptr || joins == observed.nodes.end() ? "" : ZoneInRing(spec, observed, *joins, ring);
  }

  Done operator()(const AskNode& action) const {
    using What = AskNode::What;
    if (action.what == What::kRepair) return StartRepair(action);
    std::vector<std::string> about = action.leave;
    about.push_back(action.node_id);
    const NodeView* node = observed.ReadyMemberExcept(about);
    if (node == nullptr)
      return tl::unexpected(Trouble{"NodeDown", "no ready member can handle the change of " + action.node});
    // The ID makes retries idempotent. It contains the epoch, so that a request that was cancelled
    // since can be made again.
    const admin::Topology* ring = observed.AgreedRing(/*all_members=*/false);
    const std::string type = NameOf(action.what),
                      id = fmt::format("{}-{}-{}", status.operation->id, type, ring == nullptr ? 0 : ring->epoch);
    admin::MemberOperation change;
    if (action.join.empty() && action.leave.empty()) change.node_id = action.node_id;
    if (action.what == What::kReplace) change.old_id = status.operation->lost.node_id;
    change.capacity = static_cast<uint32_t>(action.capacity);
    for (const std::string& joins : action.join) change.join.push_back({joins, ZoneOfNewcomer(joins, ring), 0});
    change.leave = action.leave;
    const auto asked = AskToChange(actor.options_.nodes, *node, id, change.node_id.empty() ? "change" : type, change);
    if (!asked) return Refuses(*node, asked.error());
    return {};
  }

  Done operator()(const UpdateSites& action) const {
    const NodeView* node = observed.ReadyMemberExcept({});
    if (node == nullptr) return tl::unexpected(Trouble{"NodeDown", "no ready member can change the sites"});
    const NodeAdminOptions& nodes = actor.options_.nodes;
    Done all;
    for (const auto& [type, operation] : action.operations) {
      const auto done = nodes.connect(*node, nodes.operation_timeout).Start(actor.generate_id_(), type, operation);
      if (!done && all) all = Refuses(*node, done.error());
      if (!done && MayPass(done.error())) break;
    }
    return all;
  }

  Done StartRepair(const AskNode& action) const {
    const NodeView* node = observed.FindNode(action.node);
    if (node == nullptr) return tl::unexpected(Trouble{"PodsStarting", action.node + " does not exist"});
    const auto started = AskToRepair(actor.options_.nodes, *node, RepairIdOf(*status.operation));
    if (!started) return Refuses(*node, started.error());
    return {};
  }

  Done operator()(const RestartPod& action) const {
    const auto deleted = actor.client_->Delete(kube::Pods(), spec.namespace_, action.node, {action.pod_uid});
    if (!deleted && deleted.error().kind != kube::ApiError::Kind::kNotFound) return Fails(deleted.error());
    return {};
  }

  Done operator()(const Suspect& action) const {
    Object fields{{"suspicion", nullptr}};
    if (action.suspicion) fields["suspicion"] = admin::ToJson(*action.suspicion);
    return WriteStatus(std::move(fields));
  }

  Done operator()(const DropVolume& action) const {
    // Checks once more, without caches, that the volume is unreachable.
    const kube::LiveReader reader(actor.client_);
    const std::string id = KubeNodeIdOf(status, action.node, action.volume_uid);
    const auto kube_node = FindKubeNode(reader, action.kube_node, id);
    if (!kube_node) return Fails(kube_node.error());
    if (kube_node->state != KubeNodeView::State::kGone)
      return tl::unexpected(Trouble{"MachineBack", "Kubernetes node " + action.kube_node + " is back"});
    const auto pod = reader.Get(kube::Pods(), spec.namespace_, action.node);
    if (!pod) return Fails(pod.error());
    if (*pod) {
      const auto runs = RunsOnKubeNode(reader, **pod, id);
      if (!runs) return Fails(runs.error());
      if (*runs)
        return tl::unexpected(Trouble{"PodRuns", "pod " + action.node + " runs on an existing Kubernetes node"});
    }
    const auto removed = actor.client_->Delete(kube::PersistentVolumeClaims(), spec.namespace_, "data-" + action.node,
                                               {action.volume_uid});
    if (!removed && removed.error().kind != kube::ApiError::Kind::kNotFound) return Fails(removed.error());
    if (!*pod || kube::IsBeingDeleted(**pod)) return {};
    const auto stopped = actor.client_->Delete(kube::Pods(), spec.namespace_, action.node, {kube::UidOf(**pod)});
    if (!stopped && stopped.error().kind != kube::ApiError::Kind::kNotFound) return Fails(stopped.error());
    return {};
  }

  Done operator()(const ScaleRack& action) const {
    const std::string name = spec.StatefulSetName(action.rack);
    const auto set = actor.client_->Get(kube::StatefulSets(), spec.namespace_, name);
    if (!set) return Fails(set.error());
    const Object patch{{"metadata", {{"resourceVersion", kube::ResourceVersionOf(*set)}}},
                       {"spec", {{"replicas", action.replicas}}}};
    const auto scaled = actor.client_->MergePatch(kube::StatefulSets(), spec.namespace_, name, patch);
    if (!scaled) return Fails(scaled.error());
    if (action.cause == ScaleRack::Cause::kScaledByOthers) {
      RecordEvent(
          "ScalingUndone",
          fmt::format("the StatefulSet {} was scaled to {}, but the ring needs {} of its pods; to remove nodes, "
                      "change spec.replicas of the DynamoCluster",
                      name, kube::IntAt(*set, "spec.replicas"), action.replicas),
          /*warning=*/true);
    }
    return {};
  }

  Done operator()(const CertificateStep& action) const {
    using What = CertificateStep::What;
    const auto applied =
        ApplyCertificateStep(actor.client_, spec, status.cluster_id, action, actor.options_.generate_key);
    if (!applied) return Fails(applied.error());
    const bool has_certificates = std::ranges::any_of(observed.certificates.value_or(CertificatesView()).uses,
                                                      [](const UseView& use) { return use.leaf.has_value(); });
    if (action.what == What::kMakeAuthority && has_certificates) {
      RecordEvent("AuthorityReplaced",
                  fmt::format("the Secret {} had no certificate authority, so there is a new one: clients must load "
                              "ca.crt of their Secret again within {}",
                              spec.AuthorityName(), FormatDuration(spec.client_grace_ms)),
                  /*warning=*/true);
    }
    if (action.what == What::kMakeNext)
      RecordEvent("AuthorityRotating", "created the next certificate authority; distributing it to the nodes");
    if (action.what == What::kPromote)
      RecordEvent("AuthorityRotated", "all nodes use certificates of the new certificate authority");
    if (action.what == What::kIssue)
      RecordEvent("CertificateIssued", "issued the " + NameOf(action.use) + " certificate");
    return {};
  }
  Done operator()(const SetPeerMode& action) const { return WriteStatus({{"tls", {{"peers", action.mode}}}}); }

  Done operator()(const SetSecurity& action) const {
    Object fields{{"security", ToJson(action.security)}};
    if (!action.peer_mode.empty()) fields["tls"] = Object{{"peers", action.peer_mode}};
    const auto written = PatchStatus(std::move(fields));
    if (!written) return Fails(written.error());
    if (RecordedSecurity(*written)) return {};
    return tl::unexpected(Trouble{"DefinitionOutdated",
                                  "the API server drops status.security: upgrade the custom resource definitions to "
                                  "those of this operator"});
  }

  tl::expected<Object, Trouble> ReadClaim(const std::string& node, const std::string& uid) const {
    auto claim = actor.client_->Get(kube::PersistentVolumeClaims(), spec.namespace_, "data-" + node);
    if (!claim) return Fails(claim.error());
    if (kube::UidOf(*claim) == uid) return std::move(*claim);
    return tl::unexpected(Trouble{"Overtaken", "data-" + node + " is another volume now"});
  }
  // Fails if the claim was changed since it was read.
  Done PatchClaim(const Object& claim, Object patch) const {
    patch.emplace("metadata", Object{});
    patch["metadata"].get_object()["resourceVersion"] = kube::ResourceVersionOf(claim);
    const auto patched =
        actor.client_->MergePatch(kube::PersistentVolumeClaims(), spec.namespace_, kube::NameOf(claim), patch);
    if (!patched) return Fails(patched.error());
    return {};
  }

  Done operator()(const GrowVolume& action) const {
    const auto claim = ReadClaim(action.node, action.volume_uid);
    if (!claim) return tl::unexpected(claim.error());
    Object asked{{"annotations", {{kAskedSizeAnnotation, action.size}}}};
    auto done = PatchClaim(
        *claim, {{"metadata", asked}, {"spec", {{"resources", {{"requests", {{"storage", action.size}}}}}}}});
    const bool less =
        ParseBytes(action.size) < ParseStoredBytes(kube::StringAt(*claim, "spec.resources.requests.storage"));
    if (done || !less || done.error().reason != "ObjectRefused") return done;
    // Before version 1.32 Kubernetes accepts no smaller request. Without the annotation the
    // operator stops trying.
    asked["annotations"].get_object()[kAskedSizeAnnotation] = nullptr;
    return PatchClaim(*claim, {{"metadata", asked}});
  }

  Done operator()(const OwnVolumes& action) const {
    // First, since the action is repeated only while a volume needs it.
    kube::json::array log_owners;
    if (action.owned) log_owners.push_back(OwnerReference(spec));
    const auto logged = SetOwnersOfRestoreLog(actor.client_, spec.namespace_, spec.name, std::move(log_owners));
    if (!logged) {
      // The fate of the data does not depend on the log.
      const Trouble trouble = TroubleOf(logged.error());
      if (!IsRefusal(trouble)) return tl::unexpected(trouble);
      RecordEvent(trouble.reason, "the log of restores does not follow spec.storage.retention: " + trouble.message,
                  /*warning=*/true);
    }
    for (const GuardSecret& guard : observed.guards) {
      if (guard.owned == action.owned) continue;
      const auto secret = actor.client_->Get(kube::Secrets(), spec.namespace_, guard.name);
      if (!secret) return Fails(secret.error());
      const auto patched = actor.client_->MergePatch(kube::Secrets(), spec.namespace_, guard.name,
                                                     RetentionPatch(*secret, action.owned));
      if (!patched) return Fails(patched.error());
    }
    for (const NodeView& node : observed.nodes) {
      if (node.volume_uid.empty() || node.volume_deleting) continue;
      if (node.volume_owned == action.owned && !node.volume_prunable) continue;
      const auto claim = ReadClaim(node.name, node.volume_uid);
      if (!claim) return tl::unexpected(claim.error());
      if (auto done = PatchClaim(*claim, RetentionPatch(*claim, action.owned)); !done) return done;
    }
    return {};
  }

  // Keeps other owners, and options for Argo CD that the user has set.
  Object RetentionPatch(const Object& retained, bool owned) const {
    kube::json::array owners = kube::ArrayAt(retained, "metadata.ownerReferences");
    const auto ours = std::ranges::remove_if(
        owners, [this](const auto& owner) { return kube::StringAt(owner.get_object(), "uid") == spec.uid; });
    owners.erase(ours.begin(), ours.end());
    if (owned) owners.push_back(OwnerReference(spec));
    Object metadata{{"resourceVersion", kube::ResourceVersionOf(retained)}, {"ownerReferences", std::move(owners)}};
    if (kube::AnnotationOf(retained, kSyncOptionsAnnotation).empty()) metadata["annotations"] = KeepFromPruning();
    return {{"metadata", std::move(metadata)}};
  }

  // The pods keep running and are adopted by the next StatefulSet.
  Done operator()(const OrphanPods& action) const {
    const std::string name = spec.StatefulSetName(action.rack);
    const auto deleted = actor.client_->Delete(kube::StatefulSets(), spec.namespace_, name, {action.set_uid, "Orphan"});
    if (!deleted && deleted.error().kind != kube::ApiError::Kind::kNotFound) return Fails(deleted.error());
    return {};
  }

  Done operator()(const RemoveVolume& action) const {
    // Checks once more, without caches, that no pod uses the volume.
    const kube::LiveReader reader(actor.client_);
    const auto pod = reader.Get(kube::Pods(), spec.namespace_, action.node);
    if (!pod) return Fails(pod.error());
    if (*pod) return tl::unexpected(Trouble{"PodStopping", "pod " + action.node + " still uses the volume"});
    const auto removed = actor.client_->Delete(kube::PersistentVolumeClaims(), spec.namespace_, "data-" + action.node,
                                               {action.volume_uid});
    if (!removed && removed.error().kind != kube::ApiError::Kind::kNotFound) return Fails(removed.error());
    return {};
  }
};

tl::expected<void, Trouble> Actor::Act(const Action& action, const Object& object, const ClusterSpec& spec,
                                       const ClusterStatus& status, const Observed& observed) {
  return std::visit(Pass{*this, object, spec, status, observed}, action);
}

}  // namespace dynamo::op
