// Finds the most frequent keys in fixed memory, with constant work for each request.
//
// Each key belongs to a pair of cells, and each cell holds a majority vote (Boyer and Moore) among its keys. A key with
// more than about a thousandth of the requests keeps its cell. The counts are never too high.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <memory>

#include "node/api/usage/target.h"

namespace dynamo::usage {

using KeyCounts = std::map<Target, uint64_t>;

class HotKeys {
 public:
  // `target` has a key.
  void Add(const Target& target);
  // Adds the keys that have come at least twice.
  void CountInto(KeyCounts* counts) const;
  // Afterwards other keys share the cells.
  void Clear();

 private:
  static constexpr size_t kCells = 1024;
  struct Cell {
    uint64_t hash = 0;
    uint32_t lead = 0, hits = 0;
    std::unique_ptr<Target> target;  // From the second hit on, so that evenly spread requests copy no names.
  };

  uint64_t seed_ = 0;
  std::array<Cell, kCells> cells_;
};

}  // namespace dynamo::usage
