// How a Redis key of a consistent type is stored: as one object or, if it is a large hash or set, divided into parts
// (core/redis/consistent/directory.h). The parts are in the key's partition, so a step changes them with the key.
//
// Whatever replaces or deletes a divided key deletes its parts in the same step. Clients, backups and exports see only
// the whole key.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "node/core/consistent/view.h"
#include "node/core/redis/commands.h"
#include "node/core/redis/consistent/directory.h"

namespace dynamo::consistent {

// `places`: in the directory.
std::vector<KeyName> NamesOfParts(const KeyName& key, const redis::Directory& directory,
                                  const std::vector<size_t>& places, uint32_t partitions);
std::vector<KeyName> NamesOfAllParts(const KeyName& key, const redis::Directory& directory, uint32_t partitions);
// The key as one object. `parts`: the values of all parts, in their order.
Object WholeKeyOf(Object divided, const redis::Directory& directory, const std::vector<std::string_view>& parts);

// One key in one run of a procedure.
class StoredRedisKey {
 public:
  // `view` outlives it. `place`: of the key in the call.
  StoredRedisKey(View* view, size_t place, uint32_t partitions);

  bool is_divided() const { return directory_.has_value(); }
  // For a divided key, precedes Read. Arguments as for redis::ChooseParts.
  void Choose(const std::optional<redis::FieldsNeeded>& needed, uint64_t seed);
  // That Read decodes.
  uint64_t ElementsToRead() const;
  // Deletes a value that has expired at `now`. nullopt: the view lacks a chosen part.
  std::optional<redis::NamedKey> Read(WallMicros now);

  enum class Large : uint8_t { kWhole, kDivided };
  // Stores the state that Read has returned, after its changes.
  void Write(const redis::KeyState& state, WallMicros now, Large large);

  // These two are for the procedures of objects. nullopt: the view lacks a part.
  std::optional<Object> ReadWhole() const;
  // Follows a write that has replaced the key's object: divides the new value if it is large.
  void OnReplaced();

 private:
  const KeyName& name() const { return view_->names()[place_]; }
  std::optional<std::vector<std::string_view>> ValuesOf(const std::vector<KeyName>& parts) const;
  // Returns the new directory. `state` has all fields of the chosen parts, or all that there are.
  Bytes WriteParts(const redis::KeyState& state);
  void DeleteParts();

  View* view_;
  size_t place_;
  uint32_t partitions_;
  std::optional<redis::Directory> directory_;
  redis::ChosenParts chosen_;
};

}  // namespace dynamo::consistent
