// Templates: what the spec adds to the objects that the operator renders.
#pragma once

#include <string>
#include <vector>

#include "common/base/result.h"
#include "common/kube/kube_object.h"
#include "operator/cluster/spec/spec.h"

namespace dynamo::op {

// Objects are merged field by field, and so are lists whose items Kubernetes tells apart by a name or path.
// Tolerations, spread constraints and the terms of affinities are added to the rendered ones, and a Kubernetes node
// must match the required terms of both. Other lists and values are replaced. A null changes nothing, except that it
// removes a securityContext, or a field of that or of resources.
void MergeTemplate(const kube::Object& over, kube::Object* rendered);

// An upper bound of what a pod's required terms grow by as JSON, when those of the template `pods` are combined with
// those of `spec` and get the rack's zone. Builds none of them. Nothing else of a spec occurs in a pod many times.
size_t BytesAddedToTerms(const kube::Object& pods, const ClusterSpec& spec);

// kInvalidArgument: the template changes what the operator decides for `spec`, or is malformed. The message names the
// field.
Status CheckPodTemplate(const kube::Object& pods, const ClusterSpec& spec);
Status CheckServiceTemplate(const kube::Object& service, const ClusterSpec& spec);
// kInvalidArgument: the affinity of `pod`, which is the field `where`, has a value of the wrong kind where terms are
// added.
Status CheckAffinity(const kube::Object& pod, const std::string& where);

// Names each spread constraint of the template that has no effect, and what to use instead: a pod has only one for a
// topologyKey and whenUnsatisfiable, and the rendered one stays.
std::vector<std::string> IgnoredConstraints(const kube::Object& pods, const kube::json::array& rendered);

}  // namespace dynamo::op
