#include "node/config/local_settings.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <string_view>
#include <utility>

namespace dynamo {
namespace {

constexpr char kInMemory[] = "-inMemory";

// The setting that an argument with a value stands for, or an empty name if it has no effect.
const std::map<std::string_view, std::string> kArgumentsWithValue{
    {"-port", "dynamodb-port"}, {"-dbPath", "data-dir"}, {"-cors", "dynamodb-allowed-origins"}, {"-jar", ""}};

bool HasNoEffect(std::string_view argument) {
  constexpr std::string_view kSwitches[] = {"-sharedDb", "-disableTelemetry", "-optimizeDbBeforeStartup",
                                            "-delayTransientStatuses"};
  const bool is_for_java = argument.starts_with("-D") || argument.starts_with("-X");
  return is_for_java || std::ranges::find(kSwitches, argument) != std::end(kSwitches);
}

}  // namespace

Result<ArgumentsOfDynamodbLocal> TakeArgumentsOfDynamodbLocal(std::vector<std::string>* arguments) {
  GivenSettings given;
  std::vector<std::string> others;
  bool is_in_memory = false;
  for (size_t i = 0; i < arguments->size(); ++i) {
    const std::string& argument = (*arguments)[i];
    if (const auto known = kArgumentsWithValue.find(argument); known != kArgumentsWithValue.end()) {
      if (++i == arguments->size() || (*arguments)[i].starts_with('-'))
        return Fail(Errc::kInvalidArgument, argument + ": missing value");
      if (!known->second.empty()) given[known->second] = {{(*arguments)[i]}, argument};
    } else if (argument == kInMemory) {
      is_in_memory = true;
    } else if (!HasNoEffect(argument)) {
      others.push_back(argument);
    }
  }
  const bool names_folder = given.contains("data-dir") || std::ranges::any_of(others, [](std::string_view other) {
                              return other.starts_with("--data-dir");
                            });
  if (is_in_memory && names_folder)
    return Fail(Errc::kInvalidArgument, "-inMemory keeps no data, so it excludes -dbPath and --data-dir");
  if (is_in_memory) given["data-dir"] = {{""}, kInMemory};
  GivenSettings defaults;
  if (others.size() < arguments->size()) defaults["data-dir"] = {{"."}, "-dbPath"};
  *arguments = std::move(others);
  return ArgumentsOfDynamodbLocal{std::move(given), std::move(defaults)};
}

Status AssignLocalDefaults(const GivenSettings& given, NodeConfig& config) {
  for (const char* name : {"seeds", "seeds-dns", "seeds-kubernetes", "advertise-address", "tls-site-folder"}) {
    const auto found = given.find(name);
    if (found == given.end()) continue;
    return Fail(Errc::kInvalidArgument,
                fmt::format("{}: a node with --local is a cluster by itself, and connects to no "
                            "other node; omit either the setting or --local",
                            found->second.where));
  }
  // As from a variable that is not set. The data would end with the process.
  if (const auto folder = given.find("data-dir");
      folder != given.end() && config.data_dir.empty() && folder->second.where != kInMemory)
    return Fail(Errc::kInvalidArgument, folder->second.where + ": is empty; omit it for a temporary folder");
  const std::pair<const char*, const char*> defaults[] = {{"dynamodb-port", "8000"}, {"http-port", "0"},
                                                          {"pb-port", "0"},          {"peer-port", "0"},
                                                          {"shards", "1"},           {"memory-budget-bytes", "256Mi"},
                                                          {"log-level", "warn"},     {"volumes-encrypted", "true"},
                                                          {"audit", "off"}};
  for (const auto& [name, value] : defaults) {
    if (given.contains(name)) continue;
    if (Status assigned = Assign(*FindSetting(name), {{value}, kLocalFlag}, config); !assigned) return assigned;
  }
  config.local = LocalConfig{.admin_port_was_given = given.contains("admin-port")};
  // A container gets another address at each start.
  config.advertise_address = kLoopbackAddress;
  config.service.membership.stays_alone = true;
  return {};
}

}  // namespace dynamo
