#include "operator/controller/volumes.h"

#include <algorithm>
#include <map>

#include "operator/cluster/objects/objects.h"
#include "operator/cluster/spec/quantity.h"
#include "operator/cluster/spec/user_spec.h"
#include "operator/controller/leftovers.h"

namespace dynamo::op {
namespace {

using kube::ArrayAt;
using kube::Object;
using kube::StringAt;
namespace json = kube::json;

const kube::Resource& StorageClasses() {
  static const kube::Resource resource{"storage.k8s.io", "v1", "StorageClass", "storageclasses"};
  return resource;
}

bool OwnedBy(const Object& claim, const std::string& uid) {
  return std::ranges::any_of(ArrayAt(claim, "metadata.ownerReferences"),
                             [&uid](const json::value& owner) { return StringAt(owner.get_object(), "uid") == uid; });
}

}  // namespace

void ReadVolume(const Object& claim, const std::string& cluster_uid, NodeView* node) {
  node->volume_uid = kube::UidOf(claim);
  node->volume_cluster_id = kube::LabelOf(claim, kClusterIdLabel);
  node->volume_bound = StringAt(claim, "status.phase") == "Bound";
  node->volume_deleting = kube::IsBeingDeleted(claim);
  node->volume_name = StringAt(claim, "spec.volumeName");
  node->volume_requested = StringAt(claim, "spec.resources.requests.storage");
  node->volume_size = StringAt(claim, "status.capacity.storage");
  node->volume_asked = kube::AnnotationOf(claim, kAskedSizeAnnotation);
  node->volume_unfilled = kube::AnnotationOf(claim, kUnfilledAnnotation);
  node->volume_class = StringAt(claim, "spec.storageClassName");
  node->volume_owned = OwnedBy(claim, cluster_uid);
  // Before it is bound, Kubernetes itself is changing the claim.
  node->volume_prunable =
      node->volume_bound && !node->volume_deleting && kube::AnnotationOf(claim, kSyncOptionsAnnotation).empty();
  for (const json::value& item : ArrayAt(claim, "status.conditions")) {
    const Object& condition = item.get_object();
    if (StringAt(condition, "status") != "True") continue;
    const std::string type = StringAt(condition, "type"), message = StringAt(condition, "message");
    if (!message.empty()) node->volume_trouble = type + ": " + message;
    if (type != "FileSystemResizePending") continue;
    node->volume_pending_since = kube::ParseTime(StringAt(condition, "lastTransitionTime")).value_or(0);
  }
}

kube::Answer<std::vector<GuardSecret>> ReadGuardSecrets(const kube::LiveReader& reader, const ClusterSpec& spec) {
  std::vector<std::string> in_use;
  if (spec.tls_peers == ClusterSpec::PeerTls::kOperatorManaged || spec.OwnsClientSecret())
    in_use.push_back(spec.AuthorityName());
  if (spec.admin_token) in_use.push_back(spec.AdminSecretName());
  if (spec.auth_by_resources) in_use.push_back(UsersSecretName(spec.name));
  std::vector<GuardSecret> guards;
  for (const std::string& name : in_use) {
    const auto found = reader.Get(kube::Secrets(), spec.namespace_, name);
    if (!found) return tl::unexpected(found.error());
    const Object secret = found->value_or(Object{});
    if (BelongsTo(secret, spec) && !kube::IsBeingDeleted(secret)) guards.push_back({name, IsOwnedBy(secret, spec)});
  }
  return guards;
}

kube::Answer<void> ReadStorageClasses(const kube::LiveReader& reader, const ClusterSpec& spec, Observed* observed) {
  const int64_t wanted = ParseBytes(spec.storage_size).value_or(0);
  std::map<std::string, bool> known;
  for (NodeView& node : observed->nodes) {
    const auto requested = ParseStoredBytes(node.volume_requested);
    if (!node.expected || !requested || *requested >= wanted) continue;
    if (node.volume_class.empty()) {
      node.volume_can_grow = false;
      continue;
    }
    if (!known.contains(node.volume_class)) {
      const auto found = reader.Get(StorageClasses(), "", node.volume_class);
      if (!found && found.error().kind == kube::ApiError::Kind::kForbidden) {
        observed->classes_forbidden = found.error().message;
        continue;
      }
      if (!found) return tl::unexpected(found.error());
      known[node.volume_class] = *found && kube::BoolAt(**found, "allowVolumeExpansion");
    }
    node.volume_can_grow = known[node.volume_class];
  }
  return {};
}

}  // namespace dynamo::op
