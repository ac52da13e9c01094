// Keeps oversized fields of the API server's objects out of memory. Parsed, nested lists take over 20 times the bytes
// of their text, and a field without a schema can fill the whole object with them.
#pragma once

#include <cstddef>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "common/kube/kube_object.h"

namespace dynamo::kube {

// Parses an object, a list of objects or a watch event. A field that would exceed its limit is null in the result, so
// such an object must never be written back whole. metadata.managedFields always has a limit. kInvalidArgument: not a
// JSON object.
Result<Object> ParseWithin(const std::vector<SizeLimit>& limits, std::string_view text);

// The size of the field that ParseWithin has left out of the object; 0: it has not.
size_t OmittedBytes(const Object& object, std::string_view field);

}  // namespace dynamo::kube
