// What a request is about.
#pragma once

#include <compare>
#include <optional>
#include <string>

#include "common/admin/usage.h"
#include "node/api/usage/tally.h"

namespace dynamo::usage {

// The names are those that people give.
struct Target {
  Kind kind = kType;
  std::string name;                     // Of the table or the bucket type.
  std::string part = {};                // The index or the bucket.
  std::optional<std::string> key = {};  // Of an item, the partition key. nullopt: a Scan or a listing.

  friend auto operator<=>(const Target&, const Target&) = default;
};

// Of limited size: the end of a longer name is replaced by "..." and a hash.
Target Shortened(Target target);
admin::Place PlaceOf(const Target& target);

}  // namespace dynamo::usage
