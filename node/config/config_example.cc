#include <fmt/format.h>

#include <string>
#include <string_view>

#include "node/config/config_settings.h"

namespace dynamo {
namespace {

constexpr size_t kColumns = 100;

std::string Comment(std::string_view text) {
  std::string out;
  while (text.size() > kColumns) {
    const size_t end = text.rfind(' ', kColumns);
    if (end == std::string_view::npos) break;
    out += fmt::format("# {}\n", text.substr(0, end));
    text.remove_prefix(end + 1);
  }
  return out + fmt::format("# {}\n", text);
}

}  // namespace

std::string ExampleConfig() {
  std::string out =
      "# Settings of dynamo-node; see dynamo-node(1). A commented line shows the default.\n"
      "# Flags and DYNAMO_* environment variables override this file. Restart the node after a change.\n";
  std::string topic;
  for (const Setting& setting : Settings()) {
    if (setting.topic != topic) out += fmt::format("\n# --- {} ---\n", setting.topic);
    topic = setting.topic;
    const std::string value = ShowValue(setting, {});
    out += fmt::format("\n{}#{}:{}{}\n", Comment(setting.help), setting.name, value.empty() ? "" : " ", value);
  }
  return out;
}

}  // namespace dynamo
