#include "operator/controller/leftovers.h"

#include <algorithm>
#include <utility>

#include "operator/cluster/objects/objects.h"

namespace dynamo::op {

bool IsOwnedBy(const kube::Object& object, const ClusterSpec& spec) {
  return std::ranges::any_of(kube::ArrayAt(object, "metadata.ownerReferences"),
                             [&spec](const kube::json::value& owner) {
                               return owner.is_object() && kube::StringAt(owner.get_object(), "uid") == spec.uid;
                             });
}

bool BelongsTo(const kube::Object& object, const ClusterSpec& spec) {
  if (IsOwnedBy(object, spec)) return true;
  const bool written = kube::LabelOf(object, "app.kubernetes.io/managed-by") == "dynamo-operator" &&
                       kube::LabelOf(object, "app.kubernetes.io/instance") == spec.name;
  const auto is_namesake = [&spec](const kube::json::value& owner) {
    return owner.is_object() && kube::StringAt(owner.get_object(), "kind") == DynamoClusters().kind &&
           kube::StringAt(owner.get_object(), "name") == spec.name;
  };
  return written && std::ranges::all_of(kube::ArrayAt(object, "metadata.ownerReferences"), is_namesake);
}

kube::Answer<std::vector<Leftover>> FindLeftovers(const kube::LiveReader& reader, const ClusterSpec& spec,
                                                  const Observed& observed) {
  std::vector<Leftover> leftovers;
  for (ObjectName& obsolete : ObsoleteObjects(spec, observed.pod_monitors, observed.cert_manager)) {
    // cert-manager may delete the Secret with its Certificate, and pods do not start without it.
    const bool mounted =
        obsolete.resource.kind == Certificates().kind && observed.clients.tls_secrets.contains(obsolete.name);
    if (mounted && !(spec.OwnsClientSecret() && obsolete.name == spec.ClientSecretName())) continue;
    const auto there = reader.Get(obsolete.resource, spec.namespace_, obsolete.name);
    if (!there) return tl::unexpected(there.error());
    if (!*there || !IsOwnedBy(**there, spec) || kube::IsBeingDeleted(**there)) continue;
    leftovers.push_back({std::move(obsolete.resource), std::move(obsolete.name), kube::UidOf(**there)});
  }
  return leftovers;
}

}  // namespace dynamo::op
