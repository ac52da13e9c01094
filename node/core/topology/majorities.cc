#include "node/core/topology/majorities.h"

#include <algorithm>
#include <utility>

namespace dynamo::consistent {
namespace {

bool MostOf(const std::vector<NodeId>& owners, const std::function<bool(NodeId)>& agrees) {
  return 2 * static_cast<size_t>(std::ranges::count_if(owners, std::cref(agrees))) > owners.size();
}

}  // namespace

bool Majorities::IsPresentOwner(NodeId node) const { return std::ranges::find(present, node) != present.end(); }

std::vector<NodeId> Majorities::All() const {
  std::vector<NodeId> all = present;
  std::ranges::copy_if(future, std::back_inserter(all), [this](NodeId node) { return !IsPresentOwner(node); });
  return all;
}

bool Majorities::AreReached(const std::function<bool(NodeId)>& agrees) const {
  return MostOf(present, agrees) && (future.empty() || MostOf(future, agrees));
}

std::vector<NodeId> Majorities::FewestOf(std::vector<NodeId> owners) const {
  for (auto end = owners.begin(); end != owners.end();) {
    ++end;
    if (!AreReached([&](NodeId node) { return std::find(owners.begin(), end, node) != end; })) continue;
    owners.erase(end, owners.end());
    return owners;
  }
  return {};
}

Majorities MajoritiesOf(std::vector<NodeId> present, std::vector<NodeId> future, const std::set<NodeId>& lost) {
  const auto is_lost = [&lost](NodeId node) { return lost.contains(node); };
  const bool after_loss = !MostOf(present, std::not_fn(is_lost));
  if (after_loss) std::erase_if(present, is_lost);
  if (!MostOf(future, std::not_fn(is_lost))) std::erase_if(future, is_lost);
  if (present.empty()) present = future;
  return {std::move(present), std::move(future), after_loss};
}

}  // namespace dynamo::consistent
