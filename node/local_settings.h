// The settings of dynamo-node --local: its defaults, and the arguments of DynamoDB Local.
#pragma once

#include <string>
#include <vector>

#include "node/config_settings.h"

namespace dynamo {

inline constexpr char kLocalFlag[] = "--local";

// Removes DynamoDB Local's arguments, and returns the settings that they stand for. As there, the data is in the
// working directory unless -dbPath or -inMemory is among them. kInvalidArgument: one lacks its value, or two
// contradict.
Result<GivenSettings> TakeArgumentsOfDynamodbLocal(std::vector<std::string>* arguments);

// Assigns the defaults of a local node, except the settings that were given, and sets `config.local`.
// kInvalidArgument: a setting that connects the node with others was given.
Status AssignLocalDefaults(const GivenSettings& given, NodeConfig& config);

}  // namespace dynamo
