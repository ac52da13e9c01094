// What commands need of a large hash or set (hash_and_set_parts.h), and what is read for them.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "common/base/hash.h"
#include "node/core/redis/fields.h"

namespace dynamo::redis {

// The cursor of HSCAN and SSCAN that goes on with this field. It is never 0, and a JavaScript number holds it exactly.
// A cursor that no field has begins with the first one: a scan may repeat fields, but skips none.
inline uint64_t CursorOfField(std::string_view name) { return (HashOf(name).low >> 12) + 1; }

// Orders the fields of a divided key (consistent/directory.h).
inline constexpr uint32_t kFieldPositions = 1u << 24;
inline uint32_t PositionOfField(std::string_view name) { return static_cast<uint32_t>(HashOf(name).high >> 40); }

struct FieldsNeeded {
  // Neighbours in the order of names.
  struct Page {
    uint64_t cursor = 0;
    uint64_t count = 0;
  };

  std::vector<Bytes> names;  // Sorted.
  uint64_t random = 0;       // So many others, chosen by chance.
  std::optional<Page> page = std::nullopt;

  bool only_named() const { return random == 0 && !page; }
};

struct SomeFields {
  // All fields from one name on and before another one. A divided key bounds their positions instead.
  struct Page {
    Bytes from = {};
    std::optional<Bytes> next = {};  // nullopt: there are no further ones.
    uint32_t first_position = 0, end_position = kFieldPositions;

    bool HasPosition(uint32_t position) const { return position >= first_position && position < end_position; }
    // Of the next page; 0: there is none.
    uint64_t cursor() const { return next ? CursorOfField(*next) : end_position % kFieldPositions; }
  };

  Fields fields;
  // Each is any of the key's fields with the same chance, whatever those before it are.
  std::vector<Bytes> drawn = {};
  std::optional<Page> page = std::nullopt;
};

}  // namespace dynamo::redis
