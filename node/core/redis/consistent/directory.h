// The large hashes and sets of consistent databases are *divided*: their fields are in *parts*, which are objects of
// their own, and the key's value is a *directory* of the parts. A change writes the directory and one part.
//
// A hash of its name gives each field a position. A part has all fields from its first position to that of the next
// part. So the cursor of a scan is a position, and no node keeps anything for it.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "common/base/bytes.h"
#include "node/core/redis/some_fields.h"
#include "node/core/version/object.h"

namespace dynamo::redis {

// Begins a directory. As the value of an undivided hash it would say that there are no fields.
inline constexpr std::string_view kDirectoryMark{"\0parts\1", 7};

struct Directory {
  static constexpr size_t kPartsMax = 4096;

  struct Part {
    uint32_t first = 0;  // No field of the part has a lower position. It also names the part.
    uint64_t count = 0;  // Of its fields; never 0.
  };

  uint64_t bytes = 0;  // Of the names and values of all fields.
  std::vector<Part> parts;

  uint64_t count() const;
  // The part that has a field of this position, or would get it.
  size_t PlaceOf(uint32_t position) const;
  uint32_t EndOf(size_t place) const { return place + 1 < parts.size() ? parts[place + 1].first : kFieldPositions; }
};

// nullopt: the object is no divided key.
std::optional<Directory> DirectoryOf(const Object& key);
Bytes EncodeDirectory(const Directory& directory);

// What has to be read for some commands.
struct ChosenParts {
  struct Draw {
    size_t place = 0;
    uint64_t offset = 0;  // Among the fields of the part.
  };

  std::vector<size_t> places;  // Ascending.
  std::vector<Draw> draws = {};
  std::optional<SomeFields::Page> page = {};
};
// `needed`: nullopt for all fields. Equal seeds draw from the same parts, also after a few changes.
ChosenParts ChooseParts(const Directory& directory, const std::optional<FieldsNeeded>& needed, uint64_t seed);

// `values`: those of the chosen parts. All fields get the stamp. After an accepted loss, a part may be absent or older
// than its directory, and then counts as it is.
SomeFields FieldsOfParts(const Directory& directory, const ChosenParts& chosen,
                         const std::vector<std::string_view>& values, const Stamp& written);

struct Division {
  struct Part {
    uint32_t first = 0;
    Bytes value;
  };

  Directory directory;
  std::vector<Part> rebuilt;
};
// Replaces the parts at `places` by parts that hold `fields`, which all belong there. `before` may have no parts; then
// `places` is empty, too. `bytes`: as in the directory.
Division Divide(const Directory& before, const std::vector<size_t>& places, const Fields& fields, uint64_t bytes);

}  // namespace dynamo::redis
