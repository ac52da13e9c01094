#include "node/service/replica/pruned_entries.h"

#include <algorithm>

namespace dynamo {

void PrunedEntries::Add(const Hash128& position, const VersionVector& entries, TimePoint now) {
  std::erase_if(cuts_, [now](const auto& cut) { return cut.second.until <= now; });
  Cut& cut = cuts_[position];
  cut.entries.Join(entries);
  cut.until = now + kept_;
  if (cuts_.size() <= kKeysMax) return;
  cuts_.erase(std::ranges::min_element(cuts_, {}, [](const auto& known) { return known.second.until; }));
}

const VersionVector* PrunedEntries::Of(const Hash128& position, TimePoint now) const {
  const auto cut = cuts_.find(position);
  return cut == cuts_.end() || cut->second.until <= now ? nullptr : &cut->second.entries;
}

}  // namespace dynamo
