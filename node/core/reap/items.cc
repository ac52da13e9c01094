#include "node/core/reap/items.h"

#include <utility>

namespace dynamo {

uint32_t ReapItems::entries() const {
  size_t entries = 0;
  for (const EntriesToPrune& vector : vectors) entries += vector.entries.size();
  return static_cast<uint32_t>(entries);
}

ReapItems ReapItems::At(const std::vector<uint32_t>& indices) const {
  ReapItems some;
  auto next = indices.begin();
  for (; next != indices.end() && *next < objects.size(); ++next) some.objects.push_back(objects[*next]);
  size_t first = objects.size();
  for (const EntriesToPrune& vector : vectors) {
    EntriesToPrune left{vector.storage_key, {}};
    const size_t end = first + vector.entries.size();
    for (; next != indices.end() && *next < end; ++next) left.entries.Add(vector.entries.entries()[*next - first]);
    if (!left.entries.empty()) some.vectors.push_back(std::move(left));
    first = end;
  }
  return some;
}

}  // namespace dynamo
