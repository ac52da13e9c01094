// The table of all settings.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "node/config/config.h"

namespace dynamo {

// Points at a setting's value; the type pointed at is the setting's type.
using Field = std::variant<std::string*, std::vector<std::string>*, uint16_t*, uint32_t*, uint64_t*, Duration*, bool*,
                           LogLevel*, TlsMode*, AuditLevel*>;

struct Setting {
  std::string name;  // "data-dir"; ends in the unit, if there is one.
  std::string help;
  std::function<Field(NodeConfig&)> field;
  uint64_t least = 0;  // Bounds of numbers and durations, in the setting's unit.
  uint64_t most = UINT64_MAX;
  bool common = false;     // Shown by --help; all settings are shown by --help-all.
  std::string topic = {};  // Heading in the help.
};

const std::vector<Setting>& Settings();
const Setting* FindSetting(std::string_view name);

// "DYNAMO_DATA_DIR".
std::string EnvironmentName(const Setting& setting);

// Whether the value is the path of a file or directory.
bool IsPath(const Setting& setting);

// The values given for one setting, and their source: "--peer-port", "node.yaml:3: peer-port".
struct Given {
  std::vector<std::string> values;
  std::string where;
};
using GivenSettings = std::map<std::string, Given, std::less<>>;

// Parses the values. Letter case, and quotes, blanks and line ends around a value, are ignored.
// kInvalidArgument: the values are not of the setting's type, or out of its bounds.
Status Assign(const Setting& setting, const Given& given, NodeConfig& config);

// The value as written in a settings file; durations in milliseconds.
std::string ShowValue(const Setting& setting, NodeConfig config);
// "TEXT", "NUMBER", "MS", "BYTES", ...
std::string TypeName(const Setting& setting);

// A YAML file of all settings with their help and defaults, each commented out.
std::string ExampleConfig();

// One YAML file: a map from setting names to scalars or, for lists, sequences.
// kInvalidArgument: not YAML, an unknown or repeated name, a value of another shape;
// the message begins with `file` and the line. Bounded in depth and size.
Result<GivenSettings> ParseYamlSettings(std::string_view text, const std::string& file);

}  // namespace dynamo
