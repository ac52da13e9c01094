#include "node/core/reap/items.h"

#include <algorithm>
#include <utility>

#include "node/core/version/object_key.h"

namespace dynamo {
namespace {

std::string TypeOfItem(const auto& item) { return ParseStorageKey(item.storage_key).value_or(ObjectKey()).type; }

}  // namespace

bool ReapItems::Has(const Bytes& storage_key) const {
  return std::ranges::binary_search(objects, storage_key, {}, &LeafEntry::storage_key) ||
         std::ranges::binary_search(vectors, storage_key, {}, &EntriesToPrune::storage_key);
}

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

std::map<std::string, ReapItems> ReapItems::ByType() const {
  std::map<std::string, ReapItems> types;
  for (const LeafEntry& object : objects) types[TypeOfItem(object)].objects.push_back(object);
  for (const EntriesToPrune& vector : vectors) types[TypeOfItem(vector)].vectors.push_back(vector);
  return types;
}

void ReapItems::RemoveType(const std::string& type) {
  const auto has_type = [&type](const auto& item) { return TypeOfItem(item) == type; };
  std::erase_if(objects, has_type);
  std::erase_if(vectors, has_type);
}

}  // namespace dynamo
