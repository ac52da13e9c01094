// Renders the objects of a DynamoCluster without a Kubernetes cluster, for inspection and linters.
#pragma once

#include <string>

#include "common/base/result.h"

namespace dynamo::op {

// `cluster` is a DynamoCluster in JSON. Returns a List of all its objects in JSON.
Result<std::string> RenderList(const std::string& cluster, const std::string& default_image);

}  // namespace dynamo::op
