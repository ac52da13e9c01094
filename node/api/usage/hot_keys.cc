#include "node/api/usage/hot_keys.h"

#include "common/base/hash.h"

namespace dynamo::usage {

void HotKeys::Add(const Target& target) {
  uint64_t hash = seed_ + target.kind;
  for (const std::string_view name : {std::string_view(target.name), std::string_view(target.part)})
    hash = HashOf(name, hash).low;
  hash = HashOf(target.key ? *target.key : std::string_view(), hash).low;
  Cell &first = cells_[hash % kCells], &second = cells_[(hash % kCells) ^ 1];
  if (first.hash == hash || second.hash == hash) {
    Cell& own = first.hash == hash ? first : second;
    ++own.lead;
    if (++own.hits == 2) own.target = std::make_unique<Target>(Shortened(target));
    return;
  }
  Cell& weaker = first.lead <= second.lead ? first : second;
  if (weaker.lead == 0) {
    weaker = {hash, 1, 1, nullptr};
  } else {
    --weaker.lead;
  }
}

void HotKeys::CountInto(KeyCounts* counts) const {
  for (const Cell& cell : cells_) {
    if (cell.target != nullptr) (*counts)[*cell.target] += cell.hits;
  }
}

void HotKeys::Clear() {
  cells_ = {};
  seed_ += kKinds.size();
}

}  // namespace dynamo::usage
