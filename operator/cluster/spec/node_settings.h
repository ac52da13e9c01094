// Settings of the nodes from spec.config, checked before a pod is restarted with them.
#pragma once

#include <string>

#include "common/base/result.h"
#include "common/kube/kube_object.h"

namespace dynamo::op {

// Converts a value to the form that all versions of the node read: sizes in bytes and durations in
// milliseconds. kInvalidArgument: the value is invalid; the message says why. The name is checked
// by the node only.
Result<std::string> SettingOf(const std::string& name, const kube::json::value& value);

}  // namespace dynamo::op
