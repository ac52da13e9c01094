#include "node/core/consistent/stored_redis_key.h"

#include <algorithm>
#include <utility>

#include "node/core/redis/hash_and_set_parts.h"
#include "node/core/redis/key_value.h"

namespace dynamo::consistent {
namespace {

// A hash stands for the name of the key, which can be long.
class PartNames {
 public:
  PartNames(const KeyName& key, uint32_t partitions)
      : common_{OrderedBucket(partitions, kBucketOfPartsKind + key.bucket),
                KeyOfPrefix(PrefixOfKey(key.key)) + ToBytes(HashOf(key.key))} {}

  KeyName Of(uint32_t first_position) const {
    KeyName name = common_;
    ByteWriter(&name.key).U32(first_position);
    return name;
  }

 private:
  KeyName common_;
};

// Parts have no stamps: a consistent key has no siblings whose fields would have to be merged.
std::vector<redis::Stamp> WritersOf(const Object& divided) {
  return redis::MetadataOf(divided.siblings.front()).value_or(redis::KeyMetadata()).seen;
}

bool IsLargeState(const redis::KeyState& state) {
  return state.exists() && (state.is_part() || redis::IsLarge({state.field_count(), state.field_bytes(), {}}));
}

redis::ChosenParts AllParts(const redis::Directory& directory) {
  return redis::ChooseParts(directory, /*needed=*/std::nullopt, /*seed=*/0);
}

}  // namespace

std::vector<KeyName> NamesOfParts(const KeyName& key, const redis::Directory& directory,
                                  const std::vector<size_t>& places, uint32_t partitions) {
  const PartNames parts(key, partitions);
  std::vector<KeyName> names;
  names.reserve(places.size());
  for (const size_t place : places) names.push_back(parts.Of(directory.parts[place].first));
  return names;
}

std::vector<KeyName> NamesOfAllParts(const KeyName& key, const redis::Directory& directory, uint32_t partitions) {
  return NamesOfParts(key, directory, AllParts(directory).places, partitions);
}

Object WholeKeyOf(Object divided, const redis::Directory& directory, const std::vector<std::string_view>& parts) {
  const std::vector<redis::Stamp> writers = WritersOf(divided);
  const redis::SomeFields all = redis::FieldsOfParts(directory, AllParts(directory), parts, std::ranges::max(writers));
  Sibling& sibling = divided.siblings.front();
  sibling.content.value = redis::EncodeFields(all.fields, writers);
  if (all.fields.empty()) sibling = {sibling.dot, /*tombstone=*/true, sibling.last_modified_us, {}};
  return divided;
}

StoredRedisKey::StoredRedisKey(View* view, size_t place, uint32_t partitions)
    : view_(view), place_(place), partitions_(partitions), directory_(redis::DirectoryOf(view->Get(place))) {}

void StoredRedisKey::Choose(const std::optional<redis::FieldsNeeded>& needed, uint64_t seed) {
  if (directory_) chosen_ = redis::ChooseParts(*directory_, needed, seed);
}

uint64_t StoredRedisKey::ElementsToRead() const {
  if (directory_) {
    uint64_t elements = 0;
    for (const size_t place : chosen_.places) elements += directory_->parts[place].count;
    return elements;
  }
  const Object& stored = view_->Get(place_);
  if (stored.siblings.empty() || stored.deleted()) return 0;
  const Sibling& sibling = stored.siblings.front();
  const std::optional<redis::KeyMetadata> metadata = redis::MetadataOf(sibling);
  return metadata && metadata->kind != redis::Kind::kString ? ByteReader(sibling.content.value).Varint() : 0;
}

std::optional<std::vector<std::string_view>> StoredRedisKey::ValuesOf(const std::vector<KeyName>& parts) const {
  std::vector<std::string_view> values;
  for (const KeyName& part : parts) {
    const Object* const object = view_->Find(part);
    if (object == nullptr) return std::nullopt;
    values.push_back(object->siblings.empty() ? std::string_view() : object->siblings.front().content.value);
  }
  return values;
}

std::optional<redis::NamedKey> StoredRedisKey::Read(WallMicros now) {
  const Object& stored = view_->Get(place_);
  redis::NamedKey key{{Object(), now}, &stored};
  if (directory_) {
    const auto values = ValuesOf(NamesOfParts(name(), *directory_, chosen_.places, partitions_));
    if (!values) return std::nullopt;
    key.some = redis::FieldsOfParts(*directory_, chosen_, *values, std::ranges::max(WritersOf(stored)));
    redis::FieldsSummary others{directory_->count() - ElementsToRead(), directory_->bytes, {}};
    for (const auto& [field, value] : key.some.fields)
      others.bytes -= std::min<uint64_t>(others.bytes, field.size() + value.value.size());
    if (others.count == 0) others.bytes = 0;
    key.state = {stored, std::exchange(key.some.fields, {}), others, now};
  } else {
    key.state = {stored, now};
  }
  if (key.state.exists() || stored.siblings.empty() || stored.deleted()) return key;
  // Precedes the commands, so that WATCH gets the version of the tombstone. The tombstone keeps the time of the value,
  // because a restore leaves alone what clients have changed meanwhile.
  DeleteParts();
  view_->PutTombstone(place_, stored.siblings.front().last_modified_us);
  return redis::NamedKey{{view_->Get(place_), now}, &view_->Get(place_)};
}

void StoredRedisKey::Write(const redis::KeyState& state, WallMicros now, Large large) {
  // A key that has come and gone gets a new version, too, which WATCH notices.
  if (!state.exists()) {
    DeleteParts();
    view_->PutTombstone(place_, now);
    return;
  }
  Content content = state.ToContent(now);
  if (state.is_part() || (large == Large::kDivided && IsLargeState(state))) {
    content.value = WriteParts(state);
  } else {
    DeleteParts();
  }
  view_->Put(place_, std::move(content), now);
}

Bytes StoredRedisKey::WriteParts(const redis::KeyState& state) {
  const redis::Directory before = directory_.value_or(redis::Directory());
  const std::vector<size_t> places = state.is_part() ? chosen_.places : AllParts(before).places;
  redis::Division division = redis::Divide(before, places, state.fields(), state.field_bytes());
  const PartNames names(name(), partitions_);
  for (const size_t place : places) {
    const uint32_t first = before.parts[place].first;
    if (!std::ranges::binary_search(division.rebuilt, first, {}, &redis::Division::Part::first))
      view_->PutTombstone(names.Of(first));
  }
  for (auto& [first, value] : division.rebuilt) {
    KeyName part = names.Of(first);
    const Object* const stored = view_->Find(part);
    const bool stays =
        stored != nullptr && !stored->siblings.empty() && stored->siblings.front().content.value == value;
    if (!stays) view_->Put(std::move(part), std::move(value));
  }
  return redis::EncodeDirectory(division.directory);
}

void StoredRedisKey::DeleteParts() {
  if (!directory_) return;
  for (KeyName& part : NamesOfAllParts(name(), *directory_, partitions_)) view_->PutTombstone(std::move(part));
  directory_.reset();
  chosen_ = {};
}

std::optional<Object> StoredRedisKey::ReadWhole() const {
  if (!directory_) return view_->Get(place_);
  const auto values = ValuesOf(NamesOfAllParts(name(), *directory_, partitions_));
  if (!values) return std::nullopt;
  return WholeKeyOf(view_->Get(place_), *directory_, *values);
}

void StoredRedisKey::OnReplaced() {
  DeleteParts();
  const Object& written = view_->Get(place_);
  if (ElementsToRead() == 0) return;
  const redis::KeyState state(written, /*now=*/0);
  if (!IsLargeState(state)) return;
  Sibling divided = written.siblings.front();
  divided.content.value = WriteParts(state);
  view_->Put(name(), std::move(divided));
}

}  // namespace dynamo::consistent
