#include "node/service/replica/pruned_entries.h"

#include <algorithm>

namespace dynamo {

void PrunedEntries::Add(const Hash128& position, const VersionVector& entries, TimePoint now) {
  std::erase_if(pruned_, [now](const auto& entry) { return entry.second.until <= now; });
  Pruned& entry = pruned_[position];
  entry.entries.Join(entries);
  entry.until = now + kept_;
  if (pruned_.size() <= kKeysMax) return;
  pruned_.erase(std::ranges::min_element(pruned_, {}, [](const auto& known) { return known.second.until; }));
}

const VersionVector* PrunedEntries::Of(const Hash128& position, TimePoint now) const {
  const auto entry = pruned_.find(position);
  return entry == pruned_.end() || entry->second.until <= now ? nullptr : &entry->second.entries;
}

}  // namespace dynamo
