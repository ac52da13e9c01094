#include "operator/cluster/objects/render_list.h"

#include <boost/json/serialize.hpp>
#include <utility>

#include "operator/cluster/objects/objects.h"
#include "operator/cluster/placement.h"

namespace dynamo::op {

Result<std::string> RenderList(const std::string& cluster, const std::string& default_image) {
  const auto object = kube::ParseObject(cluster);
  if (!object) return Fail(object.error());
  auto spec = ParseSpec(*object);
  if (!spec) return Fail(spec.error());
  if (spec->refused) return Fail(Errc::kInvalidArgument, spec->refused->message);
  if (spec->service_refused) return Fail(Errc::kInvalidArgument, spec->service_refused->message);
  if (spec->tls_peers != ClusterSpec::PeerTls::kDisabled) spec->tls_peer_mode = "required";
  RenderInput input;
  input.spec = &*spec;
  input.cluster_id = kube::StringAt(*object, "status.clusterID");
  input.default_image = default_image;
  input.ring_formed = true;
  input.pod_monitors = input.cert_manager = true;
  input.refuses_plaintext = spec->announces_tls;
  input.has_users = !spec->auth_users_secret.empty();
  input.needs_own_machines = NeedsOwnMachines(*spec, {}, {});
  input.replicas = SizesOf(*spec);
  kube::json::array items;
  for (RenderedObject& rendered : RenderAll(input)) items.push_back(std::move(rendered.object));
  return kube::json::serialize(kube::Object{{"apiVersion", "v1"}, {"kind", "List"}, {"items", std::move(items)}}) +
         "\n";
}

}  // namespace dynamo::op
