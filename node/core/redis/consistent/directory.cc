#include "node/core/redis/consistent/directory.h"

#include <algorithm>
#include <numeric>
#include <set>
#include <span>
#include <utility>

#include "common/base/check.h"
#include "common/base/rng.h"
#include "node/core/redis/key_value.h"

namespace dynamo::redis {
namespace {

constexpr uint8_t kPartFormat = 1;

// A step with a part and its directory stays small enough to share its message with other steps.
constexpr size_t kFieldsPerPartMax = 128, kBytesOfAPartMax = 8u << 10;
constexpr size_t kPartsPerPageMax = 64;

struct PlacedField {
  uint32_t position = 0;
  std::string_view name, value;
};

std::vector<size_t> AllPlacesOf(const Directory& directory) {
  std::vector<size_t> places(directory.parts.size());
  std::iota(places.begin(), places.end(), 0);
  return places;
}

void ChoosePage(const Directory& directory, const FieldsNeeded::Page& wanted, ChosenParts* chosen) {
  const auto begin = static_cast<uint32_t>(wanted.cursor < kFieldPositions ? wanted.cursor : 0);
  const size_t first = directory.PlaceOf(begin);
  const size_t end = std::min(directory.parts.size(), first + kPartsPerPageMax);
  size_t place = first;
  for (uint64_t fields = 0; place < end && fields < wanted.count; ++place) {
    fields += directory.parts[place].count;
    chosen->places.push_back(place);
  }
  chosen->page = {.first_position = begin, .end_position = directory.EndOf(place - 1)};
}

// Draws until so many different fields have come.
void ChooseDraws(const Directory& directory, uint64_t different, uint64_t seed, ChosenParts* chosen) {
  std::vector<uint64_t> fields_before{0};
  for (const Directory::Part& part : directory.parts) fields_before.push_back(fields_before.back() + part.count);
  Rng chance(seed);
  for (std::set<uint64_t> drawn; drawn.size() < different;) {
    const auto number = static_cast<uint64_t>((static_cast<__uint128_t>(chance.Next()) * fields_before.back()) >> 64);
    drawn.insert(number);
    const auto place = static_cast<size_t>(std::ranges::upper_bound(fields_before, number) - fields_before.begin() - 1);
    chosen->draws.push_back({place, number - fields_before[place]});
    chosen->places.push_back(place);
  }
}

Bytes EncodePart(std::span<const PlacedField> fields) {
  Bytes encoded;
  ByteWriter out(&encoded);
  out.U8(kPartFormat);
  for (const PlacedField& field : fields) {
    out.String(field.name);
    out.String(field.value);
  }
  return encoded;
}

std::vector<PlacedField> DecodePart(std::string_view encoded) {
  std::vector<PlacedField> fields;
  ByteReader in(encoded);
  if (in.U8() != kPartFormat) return fields;
  while (!in.at_end()) {
    const std::string_view name = in.String(), value = in.String();
    if (!in.ok()) break;
    fields.push_back({PositionOfField(name), name, value});
  }
  return fields;
}

bool FitsIntoAPart(std::span<const PlacedField> fields) {
  size_t bytes = 0;
  for (const PlacedField& field : fields) bytes += field.name.size() + field.value.size();
  return fields.size() <= kFieldsPerPartMax && bytes <= kBytesOfAPartMax;
}

// Halves the fields until they fit. `spare_parts`: by how many parts the directory may still grow.
void AddParts(uint32_t first, std::span<const PlacedField> fields, size_t* spare_parts, Division* division) {
  // Fields of one position stay together.
  const uint32_t middle = fields[fields.size() / 2].position;
  const auto lower =
      static_cast<size_t>(std::ranges::lower_bound(fields, middle, {}, &PlacedField::position) - fields.begin());
  if (lower == 0 || *spare_parts == 0 || FitsIntoAPart(fields)) {
    division->directory.parts.push_back({first, fields.size()});
    division->rebuilt.push_back({first, EncodePart(fields)});
    return;
  }
  --*spare_parts;
  AddParts(first, fields.first(lower), spare_parts, division);
  AddParts(middle, fields.subspan(lower), spare_parts, division);
}

}  // namespace

uint64_t Directory::count() const {
  uint64_t all = 0;
  for (const Part& part : parts) all += part.count;
  return all;
}

size_t Directory::PlaceOf(uint32_t position) const {
  const auto after = std::ranges::upper_bound(parts, position, {}, &Part::first);
  return after == parts.begin() ? 0 : static_cast<size_t>(after - parts.begin() - 1);
}

std::optional<Directory> DirectoryOf(const Object& key) {
  // The objects of ordinary databases have no timestamp.
  if (key.timestamp == 0 || key.siblings.size() != 1 || key.deleted()) return std::nullopt;
  const std::string_view value = key.siblings.front().content.value;
  if (!value.starts_with(kDirectoryMark)) return std::nullopt;
  const std::optional<KeyMetadata> metadata = MetadataOf(key.siblings.front());
  if (!metadata || metadata->kind == Kind::kString || metadata->seen.empty()) return std::nullopt;

  ByteReader in(value.substr(kDirectoryMark.size()));
  Directory directory{in.Varint(), {}};
  for (uint64_t lowest = 0; !in.at_end();) {
    const uint64_t gap = in.Varint(), count = in.Varint();
    const bool fits = gap < kFieldPositions - lowest && count > 0 && count <= kFieldPositions;
    if (!in.ok() || !fits || directory.parts.size() == Directory::kPartsMax) return std::nullopt;
    directory.parts.push_back({static_cast<uint32_t>(lowest + gap), count});
    lowest += gap + 1;
  }
  if (directory.parts.empty()) return std::nullopt;
  return directory;
}

Bytes EncodeDirectory(const Directory& directory) {
  Bytes encoded(kDirectoryMark);
  ByteWriter out(&encoded);
  out.Varint(directory.bytes);
  for (uint32_t lowest = 0; const Directory::Part& part : directory.parts) {
    out.Varint(part.first - lowest);
    out.Varint(part.count);
    lowest = part.first + 1;
  }
  return encoded;
}

ChosenParts ChooseParts(const Directory& directory, const std::optional<FieldsNeeded>& needed, uint64_t seed) {
  if (!needed) return {AllPlacesOf(directory)};
  // The commands may remove the named fields before they draw.
  const uint64_t different = needed->random == 0 ? 0 : needed->random + needed->names.size();
  if (different > std::min<uint64_t>(directory.count() / 2, 4 * directory.parts.size()))
    return {AllPlacesOf(directory)};

  ChosenParts chosen;
  for (const Bytes& name : needed->names) chosen.places.push_back(directory.PlaceOf(PositionOfField(name)));
  if (needed->page) ChoosePage(directory, *needed->page, &chosen);
  if (different > 0) ChooseDraws(directory, different, seed, &chosen);
  std::ranges::sort(chosen.places);
  const auto repeated = std::ranges::unique(chosen.places);
  chosen.places.erase(repeated.begin(), repeated.end());
  return chosen;
}

SomeFields FieldsOfParts(const Directory& directory, const ChosenParts& chosen,
                         const std::vector<std::string_view>& values, const Stamp& written) {
  SomeFields some{.fields = {}, .drawn = std::vector<Bytes>(chosen.draws.size()), .page = chosen.page};
  for (size_t i = 0; i < chosen.places.size(); ++i) {
    const size_t place = chosen.places[i];
    std::vector<PlacedField> fields = DecodePart(values[i]);
    std::erase_if(fields, [&](const PlacedField& field) { return field.position >= directory.EndOf(place); });
    for (const PlacedField& field : fields) some.fields.try_emplace(Bytes(field.name), written, Bytes(field.value));
    for (size_t draw = 0; draw < chosen.draws.size() && !fields.empty(); ++draw) {
      if (chosen.draws[draw].place == place) some.drawn[draw] = fields[chosen.draws[draw].offset % fields.size()].name;
    }
  }
  return some;
}

Division Divide(const Directory& before, const std::vector<size_t>& places, const Fields& fields, uint64_t bytes) {
  std::vector<PlacedField> placed;
  placed.reserve(fields.size());
  for (const auto& [name, field] : fields) placed.push_back({PositionOfField(name), name, field.value});
  std::ranges::sort(placed, {}, [](const PlacedField& field) { return std::pair(field.position, field.name); });

  Division division{{bytes, {}}, {}};
  size_t spare_parts = Directory::kPartsMax - std::max<size_t>(before.parts.size(), 1);
  if (before.parts.empty()) AddParts(/*first=*/0, placed, &spare_parts, &division);
  std::span<const PlacedField> left = placed;
  for (size_t place = 0; place < before.parts.size(); ++place) {
    const auto end = std::ranges::lower_bound(left, before.EndOf(place), {}, &PlacedField::position);
    const std::span<const PlacedField> own(left.begin(), end);
    left = left.subspan(own.size());
    if (!std::ranges::binary_search(places, place)) {
      DYNAMO_CHECK(own.empty());  // Commands change only fields whose parts were read.
      division.directory.parts.push_back(before.parts[place]);
    } else if (!own.empty()) {
      AddParts(std::min(before.parts[place].first, own.front().position), own, &spare_parts, &division);
    }
  }
  return division;
}

}  // namespace dynamo::redis
