// What the pods of nodes and of triggers have in common. Both comply with the restricted pod security standard.
#pragma once

#include <string>

#include "common/kube/kube_object.h"
#include "operator/cluster/spec/spec.h"

namespace dynamo::op {

kube::Object Variable(const std::string& name, const std::string& value);
// `default_image`: as in RenderInput.
std::string ImageOf(const ClusterSpec& spec, const std::string& default_image);
kube::Object PodSecurityContext(bool openshift);
kube::Object ContainerSecurityContext();

}  // namespace dynamo::op
