// The settings of dynamo-node --local: its defaults, and the arguments of DynamoDB Local.
#pragma once

#include <string>
#include <vector>

#include "node/config/config_settings.h"

namespace dynamo {

inline constexpr char kLocalFlag[] = "--local";

struct ArgumentsOfDynamodbLocal {
  GivenSettings settings;
  GivenSettings defaults;  // As there, the data is in the working directory.
};
// Removes those arguments. kInvalidArgument: one lacks its value, or two contradict.
Result<ArgumentsOfDynamodbLocal> TakeArgumentsOfDynamodbLocal(std::vector<std::string>* arguments);

// Assigns the defaults of a local node, except the settings that were given, and sets `config.local`.
// kInvalidArgument: a setting that connects the node with others was given.
Status AssignLocalDefaults(const GivenSettings& given, NodeConfig& config);

}  // namespace dynamo
