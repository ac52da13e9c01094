// Detects whether an applied object was modified since. Fields that the API server and others add
// are ignored.
#pragma once

#include "common/kube/kube_object.h"

namespace dynamo::op {

// `there` has every field of `desired` with an equal value. Quantities and durations are compared by
// value, and empty fields may be missing.
bool MatchesDesired(const kube::json::value& there, const kube::json::value& desired);

// A list of `there` has more items than in `desired`, such as variables, containers or volumes.
bool HasAdditions(const kube::json::value& there, const kube::json::value& desired);

}  // namespace dynamo::op
