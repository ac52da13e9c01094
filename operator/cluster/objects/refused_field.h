// Finds the field of a DynamoCluster for which the API server refuses an object that was rendered from it.
#pragma once

#include <string>

#include "common/kube/kube_object.h"
#include "operator/cluster/spec/spec.h"

namespace dynamo::op {

// Server-side apply cannot read the object: it has an unknown field, or a value of another type. The API server answers
// that with 500, although the same request can never succeed.
bool IsUnreadable(const std::string& message);

// `message` is the API server's, with a path in `object`. Returns a field such as
// "spec.podTemplate.spec.containers[node].env[WORKERS].value"; empty: the message names nothing that `spec` sets.
std::string RefusedField(const ClusterSpec& spec, const kube::Object& object, const std::string& message);

}  // namespace dynamo::op
