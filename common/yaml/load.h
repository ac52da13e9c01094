// Loads a file with one YAML document, within limits that are checked before parsing.
#pragma once

#include <yaml-cpp/yaml.h>

#include <string>
#include <string_view>

#include "common/base/result.h"

namespace dynamo {

// kInvalidArgument, with the message "FILE:LINE: what".
Error YamlErrorAt(const std::string& file, const YAML::Mark& mark, const std::string& what);

// Accepts UTF-8 and UTF-16. kInvalidArgument: not YAML, another encoding, several documents, too large, nested
// too deeply, or too large through its aliases. The message begins with `file` and the line.
Result<YAML::Node> LoadYaml(std::string_view bytes, const std::string& file);

}  // namespace dynamo
