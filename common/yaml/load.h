// Loads a file with one YAML document, within limits that are checked before parsing.
#pragma once

#include <yaml-cpp/yaml.h>

#include <string>
#include <string_view>

#include "common/base/result.h"

namespace dynamo {

// kInvalidArgument, with the message "FILE:LINE: what".
Error YamlErrorAt(const std::string& file, const YAML::Mark& mark, const std::string& what);

// kInvalidArgument: the key of a map is "<<", which the parser takes for an ordinary name.
Status CheckIsNoMergeKey(const YAML::Node& key, const std::string& file);

// kInvalidArgument: not UTF-8, not YAML, several documents, too large, nested
// too deeply, or too large through its aliases. The message begins with `file`.
Result<YAML::Node> LoadYaml(std::string_view bytes, const std::string& file);

}  // namespace dynamo
