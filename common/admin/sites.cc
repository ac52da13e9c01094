#include "common/admin/sites.h"

#include <fmt/format.h>

#include <algorithm>

namespace dynamo::admin {

std::vector<std::string> Sites::SharersOf(const std::string& type) const {
  std::vector<std::string> names;
  for (const Site& site : sites) {
    if (std::ranges::count(site.types, type) > 0) names.push_back(site.name);
  }
  return names;
}

std::string LagText(std::optional<uint64_t> lag_ms) {
  if (!lag_ms || *lag_ms == 0) return lag_ms ? "0" : "unknown";
  constexpr std::pair<uint64_t, const char*> kUnits[] = {{3'600'000, "h"}, {60'000, "min"}, {1000, "s"}};
  for (const auto& [ms, unit] : kUnits) {
    if (*lag_ms >= 2 * ms || *lag_ms == ms) return fmt::format("{} {}", (*lag_ms + ms - 1) / ms, unit);
  }
  return fmt::format("{} ms", *lag_ms);
}

std::string ReplicaText(const Sites::Table& table) {
  return table.state + ", lag " + LagText(table.lag_ms) + (table.message.empty() ? "" : "; " + table.message);
}

}  // namespace dynamo::admin
