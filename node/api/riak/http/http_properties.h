// Bucket properties and preference lists in the JSON format of Riak's HTTP API.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "node/core/version/object_key.h"
#include "node/env/handler/request_handler.h"

namespace dynamo {

// {"props": {...}}
std::string PropertiesToJson(const BucketProperties& properties, const ObjectKey& key);
// kInvalidArgument: malformed JSON (the message names the line and column), or an error of ChangeOf.
Result<BucketPropertiesChange> PropertiesFromJson(std::string_view json, const BucketProperties& today,
                                                  const ObjectKey& key);

// {"preflist": [...]}
std::string PreferenceListToJson(const std::vector<PreferredNode>& nodes);

}  // namespace dynamo
