#include "common/admin/findings.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "common/base/text.h"

namespace dynamo::admin {

void SortWorstFirst(std::vector<Finding>* findings) {
  std::multimap<int, Finding> sorted;
  for (Finding& one : *findings) {
    const int rank = one.level == kGrave ? 0 : one.level == kWarning ? 1 : 2;
    sorted.emplace(rank, std::move(one));
  }
  findings->clear();
  for (auto& [rank, one] : sorted) findings->push_back(std::move(one));
}

std::string NamesText(const std::vector<std::string>& names, ptrdiff_t named_max) {
  if (names.size() < 2) return names.empty() ? "" : names.front();
  const ptrdiff_t first = std::min(std::ssize(names) - 1, named_max), rest = std::ssize(names) - first;
  return fmt::format("{} and {}", fmt::join(names.begin(), names.begin() + first, ", "),
                     rest == 1 ? names.back() : CountText(rest, "other"));
}

std::vector<uint32_t> PartitionsWithoutMajority(const Safety& safety, const Topology& topology) {
  std::set<uint32_t> partitions;
  for (const Safety::Partition& each : safety.partitions) {
    const auto needs_it = [&each](const auto& type) {
      return type.policy == "consistent" && (type.n_val == each.n_val || type.n_next == each.n_val);
    };
    if (2 * each.ready <= each.owners && std::ranges::any_of(topology.types, needs_it))
      partitions.insert(each.partition);
  }
  return {partitions.begin(), partitions.end()};
}

}  // namespace dynamo::admin
