#include "operator/cluster/objects/pod_parts.h"

namespace dynamo::op {

kube::Object Variable(const std::string& name, const std::string& value) { return {{"name", name}, {"value", value}}; }

std::string ImageOf(const ClusterSpec& spec, const std::string& default_image) {
  return spec.image.empty() ? default_image + ":" + spec.version : spec.image;
}

// OpenShift assigns each namespace its own range of user and group IDs and rejects pods that set others.
kube::Object PodSecurityContext(bool openshift) {
  constexpr int kImageUser = 65532;  // As in the Dockerfile.
  kube::Object out{{"runAsNonRoot", true}, {"seccompProfile", {{"type", "RuntimeDefault"}}}};
  if (openshift) return out;
  for (const char* id : {"runAsUser", "runAsGroup", "fsGroup"}) out[id] = kImageUser;
  out["fsGroupChangePolicy"] = "OnRootMismatch";
  return out;
}

kube::Object ContainerSecurityContext() {
  return {{"allowPrivilegeEscalation", false},
          {"readOnlyRootFilesystem", true},
          {"capabilities", {{"drop", kube::json::array{"ALL"}}}}};
}

}  // namespace dynamo::op
