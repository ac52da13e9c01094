#include "operator/controller/bucket_type_reconciler.h"

#include <fmt/format.h>

#include <algorithm>
#include <sstream>
#include <utility>

#include "common/admin/reserved_types.h"
#include "common/base/text.h"
#include "operator/cluster/spec/user_spec.h"
#include "operator/controller/node_requests.h"

namespace dynamo::op {
namespace {

using kube::Object;
using kube::StringAt;

constexpr Duration kPollType = std::chrono::seconds(10), kPollReadyType = std::chrono::minutes(5);

constexpr int64_t kReplicasThatSpareOne = 3;
constexpr uint32_t kConsistentReplicasMax = 7;

admin::CreateTypeOperation TypeIn(const Object& object) {
  admin::CreateTypeOperation type;
  type.name = StringAt(object, "spec.typeName");
  if (type.name.empty()) type.name = kube::NameOf(object);
  if (const std::string policy = StringAt(object, "spec.policy"); !policy.empty()) type.policy = policy;
  if (const std::string sync = StringAt(object, "spec.durability"); !sync.empty()) type.durability = sync;
  type.n_val = static_cast<uint32_t>(kube::IntAt(object, "spec.replicas", 3));
  if (const std::string datatype = StringAt(object, "spec.datatype"); !datatype.empty()) type.datatype = datatype;
  return type;
}

bool DiffersForGood(const admin::Topology::Type& there, const admin::CreateTypeOperation& wanted) {
  return there.policy != wanted.policy || there.durability != wanted.durability || there.datatype != wanted.datatype;
}

bool OwnerAllowsAnyReplicas(const Object& cluster, const std::string& type) {
  std::string allowed = kube::AnnotationOf(cluster, kAllowReplicasAnnotation);
  std::ranges::replace(allowed, ',', ' ');
  std::istringstream names(allowed);
  for (std::string name; names >> name;) {
    if (name == type) return true;
  }
  return false;
}

int64_t ReplicationFactorOf(const Object& cluster) { return kube::IntAt(cluster, "spec.replication.factor", 3); }

// A type may hold the data of others. So only the cluster's owner can allow a change of a built-in type, or fewer
// replicas than the cluster promises.
bool MayChangeReplicas(const Object& cluster, const admin::Topology::Type& there, uint32_t wanted) {
  const bool too_few = wanted < there.n_val && wanted < ReplicationFactorOf(cluster);
  if (wanted == there.n_val || (!too_few && !IsBuiltInType(there.name))) return true;
  return OwnerAllowsAnyReplicas(cluster, there.name);
}

// A type that loses its quorum with one node makes the whole cluster unavailable.
bool MayCreate(const Object& cluster, const admin::CreateTypeOperation& wanted) {
  return wanted.n_val >= std::min(kReplicasThatSpareOne, ReplicationFactorOf(cluster)) ||
         OwnerAllowsAnyReplicas(cluster, wanted.name);
}

std::string UnfitForClients(const admin::CreateTypeOperation& type) {
  return fmt::format("{} clients need the bucket type {} with the policy {} and no datatype",
                     type.name.starts_with(kRedisType) ? "Redis" : "DynamoDB", type.name,
                     type.name == kRedisType ? "siblings or consistent" : "consistent");
}

// The policy of a type cannot be changed.
bool LocksOutClients(const admin::CreateTypeOperation& type) {
  if (type.name != kRedisType && ApiOfConsistentType(type.name).empty()) return false;
  return type.datatype || (type.policy != "consistent" && (type.name != kRedisType || type.policy != "siblings"));
}

// What the nodes refuse in any cluster; empty: nothing. The API server may have an older definition of the resource.
std::string WhyInvalid(const admin::CreateTypeOperation& type) {
  if (type.policy != "consistent") return "";
  if (type.datatype) return "a consistent bucket type has no datatype";
  if (type.durability != "sync") return "a consistent bucket type needs the durability sync";
  const bool fits = type.n_val % 2 == 1 && type.n_val <= kConsistentReplicasMax;
  return fits ? "" : "a consistent bucket type needs 1, 3, 5 or 7 replicas";
}

// Empty: there are enough. A cluster that is to shrink counts with its future size, which the type would block.
std::string WhyTooFewNodes(const Object& cluster, const admin::Topology& ring, const admin::CreateTypeOperation& type) {
  const int64_t members = std::ranges::count_if(ring.members, HoldsPlace);
  const int64_t nodes = std::min(members, kube::IntAt(cluster, "spec.replicas", members));
  if (type.policy != "consistent" || nodes >= type.n_val) return "";
  return fmt::format(
      "a consistent bucket type with {0} replicas needs {0} nodes, but the cluster {1} {2}: raise spec.replicas of the "
      "DynamoCluster, or ask for fewer replicas",
      type.n_val, nodes == members ? "has" : "is to have", nodes);
}

// Empty if there are enough members.
std::string RemarkOnReplicas(const admin::Topology& ring, uint32_t replicas) {
  const auto members = std::ranges::count_if(ring.members, HoldsPlace);
  if (members == 0 || std::cmp_greater_equal(members, replicas)) return "";
  return fmt::format("the cluster has {}, so objects have {}, not {}, until it grows", CountText(members, "node"),
                     CountText(members, "copy", "copies"), replicas);
}

NextPass NotReady(Subject* subject, const std::string& reason, const std::string& message) {
  return After(subject->Report(false, reason, message), kPollType);
}

NextPass ReportChange(Subject* subject, const Result<admin::Operation>& change, const std::string& reason) {
  if (!change) {
    const bool passes = change.error().code == Errc::kConflict || MayPass(change.error());
    return NotReady(subject, passes ? "NodesBusy" : "NodeRefused", change.error().message);
  }
  return change->state == "failed" ? NotReady(subject, "NodeRefused", change->message) : NotReady(subject, reason, "");
}

// Only the two nodes at its ends know of a broken link. Null: each node reaches all members.
const NodeView* FirstThatMissesAMember(const std::vector<NodeView>& ready, const NodeAdminOptions& options) {
  const auto found = std::ranges::find_if(ready, [&options](const NodeView& node) {
    const auto reach = AskForReach(options, node);
    return !reach || reach->unreached > 0;
  });
  return found == ready.end() ? nullptr : &*found;
}

// In the words of the cluster's condition; empty: none is.
std::string WhichVolumeIsFull(const Object& cluster) {
  const auto conditions = kube::Conditions::FromStatus(cluster);
  const kube::Condition* volumes = conditions.Get("VolumesReady");
  return volumes != nullptr && volumes->reason == "VolumeFull" ? volumes->message : "";
}

}  // namespace

BucketTypeReconciler::BucketTypeReconciler(kube::RestClient* client, Logger log, NodeAdminOptions nodes)
    : ResourceReconciler(client, &DynamoBucketTypes(), std::move(log)), nodes_(std::move(nodes)) {}

kube::Answer<std::string> BucketTypeReconciler::RivalOf(const Object& object, const Object& cluster,
                                                        const admin::Topology::Type& there) {
  const auto all = client()->List(resource(), kube::NamespaceOf(object));
  if (!all) return tl::unexpected(all.error());
  const Object* oldest = &object;
  for (const Object& other : all->items) {
    const admin::CreateTypeOperation type = TypeIn(other);
    const bool counts = StringAt(other, "spec.cluster") == kube::NameOf(cluster) && type.name == there.name &&
                        !kube::IsBeingDeleted(other) && !DiffersForGood(there, type) && WhyInvalid(type).empty() &&
                        MayChangeReplicas(cluster, there, type.n_val);
    if (counts && kube::IsOlder(other, *oldest)) oldest = &other;
  }
  return TypeIn(*oldest).n_val == TypeIn(object).n_val ? "" : kube::NameOf(*oldest);
}

NextPass BucketTypeReconciler::Pass(Subject* subject) {
  const Object object = subject->object();
  if (kube::IsBeingDeleted(object)) return std::nullopt;
  const auto nodes =
      FindJobNodes(kube::LiveReader(client()), kube::NamespaceOf(object), StringAt(object, "spec.cluster"));
  if (!nodes) return tl::unexpected(nodes.error());
  if (!nodes->unavailable.empty()) return NotReady(subject, "ClusterUnavailable", nodes->unavailable);

  admin::Client node = nodes_.connect(NodeToAsk(nodes_, *nodes), nodes_.operation_timeout);
  const auto topology = node.GetTopology();
  if (!topology) return NotReady(subject, "NodeDown", topology.error().message);
  const admin::Topology& ring = *topology;

  const admin::CreateTypeOperation wanted = TypeIn(object);
  const auto there = std::ranges::find(ring.types, wanted.name, &admin::Topology::Type::name);
  const std::string paused = WhyPaused(nodes->cluster);
  if (const std::string invalid = WhyInvalid(wanted); !invalid.empty())
    return NotReady(subject, "SpecInvalid", invalid);
  const std::string too_few = WhyTooFewNodes(nodes->cluster, ring, wanted);
  if (there == ring.types.end()) {
    // A type that differs from that of the backup could never be deleted, and would make the restore impossible.
    if (StringAt(nodes->cluster, "status.restore.state") == "Pending")
      return NotReady(subject, kClusterRestoring,
                      "the cluster has not finished its initial restore yet, which brings its types");
    if (LocksOutClients(wanted))
      return NotReady(
          subject, "SpecInvalid",
          fmt::format("{}: correct the resource, or create this type with dynamoctl", UnfitForClients(wanted)));
    if (!MayCreate(nodes->cluster, wanted)) {
      return NotReady(
          subject, "TooFewReplicas",
          fmt::format("with replicas: {} the loss of one node would make the cluster unavailable and stop its backups. "
                      "Ask for more, or put the name {} in the annotation {} of the DynamoCluster",
                      wanted.n_val, wanted.name, kAllowReplicasAnnotation));
    }
    if (!too_few.empty()) return NotReady(subject, "TooFewNodes", too_few);
    if (!paused.empty()) return NotReady(subject, kClusterPaused, paused);
    return ReportChange(subject, node.Start(kube::UidOf(object) + "-create", "create-bucket-type", wanted), "Creating");
  }
  if (DiffersForGood(*there, wanted)) {
    return NotReady(subject, "TypeDiffers",
                    fmt::format("the bucket type {} exists with policy {}, durability {}{}, which cannot be changed",
                                wanted.name, there->policy, there->durability,
                                there->datatype ? " and datatype " + *there->datatype : " and no datatype"));
  }
  const std::string full = WhichVolumeIsFull(nodes->cluster);
  if (there->n_next != 0) {
    const std::string waits =
        full.empty() ? ""
                     : "; " + full + ", or revert the change with dynamoctl cluster cancel in the pod of a ready node";
    return NotReady(subject, "ReplicasChanging", fmt::format("to {}{}", there->n_next, waits));
  }
  if (!MayChangeReplicas(nodes->cluster, *there, wanted.n_val)) {
    return NotReady(subject, "ChangeNotAllowed",
                    fmt::format("the bucket type {0} has {1} replicas. A built-in type, or fewer replicas than the "
                                "cluster's replication.factor, need the name {0} in the annotation {2} of the "
                                "DynamoCluster",
                                wanted.name, there->n_val, kAllowReplicasAnnotation));
  }
  const auto rival = RivalOf(object, nodes->cluster, *there);
  if (!rival) return tl::unexpected(rival.error());
  if (!rival->empty()) {
    return NotReady(subject, "TypeClaimed",
                    fmt::format("the older DynamoBucketType {} sets another number of replicas", *rival));
  }
  if (there->n_val == wanted.n_val) {
    const std::string remark = LocksOutClients(wanted) ? UnfitForClients(wanted) : RemarkOnReplicas(ring, wanted.n_val);
    return After(subject->Report(true, "Ready", remark), kPollReadyType);
  }
  if (wanted.n_val > there->n_val && !too_few.empty()) return NotReady(subject, "TooFewNodes", too_few);
  if (!paused.empty()) return NotReady(subject, kClusterPaused, paused);
  // The change would wait for a node that is away, and keep it from being replaced.
  if (std::cmp_less(nodes->ready.size(), kube::IntAt(nodes->cluster, "status.replicas")))
    return NotReady(subject, "NodeDown", "the number of replicas changes only while all nodes are ready");
  if (const NodeView* apart = FirstThatMissesAMember(nodes->ready, nodes_)) {
    return NotReady(
        subject, "NodeDown",
        fmt::format("the number of replicas changes only while all nodes reach each other, and {} does not report that",
                    apart->name));
  }
  // Likewise, it would keep nodes from being added.
  if (!full.empty())
    return NotReady(subject, "VolumeFull", "the number of replicas changes only while all nodes have space: " + full);
  admin::ChangeTypeOperation change;
  change.name = wanted.name;
  change.n_val = wanted.n_val;
  const std::string operation = fmt::format("{}-replicas-{}", kube::UidOf(object), ring.epoch);
  return ReportChange(subject, node.Start(operation, "change-bucket-type", change), "ReplicasChanging");
}

}  // namespace dynamo::op
