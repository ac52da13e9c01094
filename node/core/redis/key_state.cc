#include "node/core/redis/key_state.h"

#include <algorithm>
#include <limits>

#include "node/core/redis/consistent/directory.h"
#include "node/core/redis/hash_and_set_parts.h"
#include "node/core/redis/numbers.h"

namespace dynamo::redis {
namespace {

// A removed sum matters only while its actor counts on, unaware of the removal. Each restart makes a new actor. Within
// one cluster that takes a cut; between sites, an actor may be unaware for days.
constexpr ptrdiff_t kFewRemovedSums = 16, kRemovedSumsMax = 1024;

void ForgetOldestRemovedSums(ptrdiff_t kept, std::vector<Sum>* sums) {
  for (ptrdiff_t removed = std::ranges::count(*sums, false, &Sum::counts); removed > kept; --removed) {
    sums->erase(std::ranges::min_element(*sums, {}, [](const Sum& sum) { return std::pair(sum.counts(), sum.last); }));
  }
}

// Of the tombstone that a removal leaves.
KeyMetadata AfterRemoval(std::vector<Sum> sums, const Stamp& removal) {
  KeyMetadata after;
  after.removed = removal;
  after.latest = removal.time;
  after.sums = std::move(sums);
  for (Sum& sum : after.sums) sum.removed = sum.added;
  return after;
}

}  // namespace

KeyState::KeyState(const Object& object, WallMicros now) {
  if (const std::optional<Directory> directory = DirectoryOf(object)) {
    *this = KeyState(object, /*some=*/{}, {directory->count(), directory->bytes, {}}, now);
    return;
  }
  Merge(ValuesOf(object), now);
  for (const Sibling& sibling : object.siblings) {
    if (!sibling.tombstone) {
      hides_value_ = !exists();
    } else if (sibling.content.user_metadata.empty()) {
      plain_tombstone_ = std::max(plain_tombstone_, Stamp{sibling.last_modified_us, sibling.dot.actor});
    }
  }
  value_.metadata.latest = std::max(latest(), plain_tombstone_.time);
  CountFieldBytes();
}

KeyState::KeyState(const Object& head, Fields some, WallMicros now) {
  std::vector<SiblingValue> values(1);
  values.front() = {MetadataOf(head.siblings.front()).value_or(KeyMetadata()), /*exists=*/true, {}, std::move(some)};
  Merge(std::move(values), now);
  hides_value_ = !exists();
  if (hides_value_) return;
  others_ = SummaryOf(head).value_or(FieldsSummary());
  field_bytes_ = others_.bytes;
  for (const auto& [name, field] : fields()) others_.Remove(name, field.value, field.written);
}

KeyState::KeyState(const Object& divided, Fields some, const FieldsSummary& others, WallMicros now) {
  const bool has_fields = !some.empty() || others.count > 0;
  std::vector<SiblingValue> values(1);
  values.front() = {MetadataOf(divided.siblings.front()).value_or(KeyMetadata()), has_fields, {}, std::move(some)};
  Merge(std::move(values), now);
  hides_value_ = !exists();
  if (hides_value_) return;
  others_ = others;
  CountFieldBytes();
  field_bytes_ += others.bytes;
}

void KeyState::Merge(std::vector<SiblingValue> values, WallMicros now) {
  ShareLastExpiry(&values);
  const Stamp removal = LatestRemoval(values, now), certain = LatestRemoval(values, /*now=*/0);
  if (removal != certain) {
    freed_ = values.size() == 1 ? values.front().metadata : MergeValues(values, certain).metadata;
    freed_->freed = true;
    if (freed_->expiry.at_ms == 0) freed_.reset();
  }
  value_ = MergeValues(std::move(values), removal);
}

void KeyState::CountFieldBytes() {
  field_bytes_ = 0;
  for (const auto& [name, field] : fields()) field_bytes_ += name.size() + field.value.size();
}

bool KeyState::ShowsTheSameAs(const KeyState& other) const {
  const auto same_field = [](const auto& a, const auto& b) {
    return a.first == b.first && a.second.value == b.second.value;
  };
  return exists() == other.exists() && kind() == other.kind() && value() == other.value() &&
         expires_at() == other.expires_at() && std::ranges::equal(fields(), other.fields(), same_field);
}

// ---- Changes

void KeyState::BeginWrite(const Stamp& write, MetadataFormat format) {
  write_ = {std::max(write.time, latest() + 1), write.writer};
  format_ = format;
  // In the first format the greatest removal takes all siblings, so a new value needs that of its tombstone.
  if (format == MetadataFormat::kFirst && !exists()) {
    value_.metadata.removed = std::max(value_.metadata.removed, plain_tombstone_);
  }
}

Stamp KeyState::Tick() {
  write_.time = std::max(write_.time, value_.metadata.removed.time + 1);
  value_.metadata.latest = write_.time;
  changed_ = true;
  return write_;
}

Stamp KeyState::Create(Kind kind) {
  if (exists()) return Tick();
  // No expiry of an earlier life applies to this one.
  value_.metadata.expiry = {latest(), 0};
  value_.metadata.kind = kind;
  value_.exists = true;
  value_.metadata.born = Tick().time;
  return write_;
}

void KeyState::Remove() {
  const Stamp removal = Tick();
  value_ = {AfterRemoval(std::move(value_.metadata.sums), removal), /*exists=*/false, {}, {}};
  others_ = {};
  field_bytes_ = 0;
}

void KeyState::Set(Bytes value, bool keep_expiry) {
  const uint64_t at_ms = keep_expiry ? expires_at() : 0;
  Remove();
  value_.exists = value_.metadata.was_set = true;
  value_.metadata.born = latest();
  value_.metadata.expiry = {latest(), at_ms};
  value_.text = std::move(value);
}

bool KeyState::Add(int64_t by) {
  const std::optional<int64_t> number = exists() ? ParseInteger(value()) : 0;
  int64_t total = 0;
  if (!number || __builtin_add_overflow(*number, by, &total)) return false;
  const Stamp now = Create(Kind::kString);
  if (!value_.has_sums()) value_.metadata.number = *number;
  std::vector<Sum>& sums = value_.metadata.sums;
  auto own = std::ranges::lower_bound(sums, now.writer, {}, &Sum::actor);
  if (own == sums.end() || own->actor != now.writer) own = sums.emplace(own);
  // The first format cannot tell when a sum began.
  const WallMicros first = format_ == MetadataFormat::kFirst ? value_.metadata.removed.time : now.time;
  if (!own->counts()) *own = {now.writer, first, now.time, {}, {}};
  own->last = now.time;
  ++own->added.times;
  value_.text = std::to_string(total);
  // The sums of single actors can go further than the total.
  if (__builtin_add_overflow(own->added.sum, by, &own->added.sum) || value_.Total() != total) {
    Set(std::to_string(total), /*keep_expiry=*/true);
  }
  return true;
}

void KeyState::SetField(Kind kind, const Bytes& field, Bytes value) {
  const Stamp now = Create(kind);
  NoteChange(now, &value_.metadata.seen);
  const auto [at, is_new] = value_.fields.try_emplace(field);
  field_bytes_ += (is_new ? field.size() : 0) + value.size() - at->second.value.size();
  at->second = {now, std::move(value)};
}

bool KeyState::RemoveField(const Bytes& field) {
  const auto removed = value_.fields.extract(field);
  if (!removed) return false;
  field_bytes_ -= removed.key().size() + removed.mapped().value.size();
  KeyMetadata& metadata = value_.metadata;
  const Stamp now = Tick();
  NoteChange(now, &metadata.seen);
  NoteChange(now, &metadata.removals);
  if (field_count() > 0) return true;
  // This is no DEL: fields that a sibling has added stay, and `seen` tells them from those that were removed.
  value_.exists = false;
  metadata.kind = Kind::kString;
  metadata.expiry = {};
  if (format_ == MetadataFormat::kFirst) Remove();
  return true;
}

void KeyState::SetExpiry(uint64_t at_ms) { value_.metadata.expiry = {Tick().time, at_ms}; }

Bytes KeyState::Mark() const {
  const Stamp after_all{latest(), {std::numeric_limits<uint64_t>::max()}};
  return EncodeMetadata(AfterRemoval(value_.metadata.sums, after_all));
}

bool KeyState::RemoveMarked(std::string_view mark) {
  std::optional<KeyMetadata> metadata = DecodeMetadata(mark);
  if (!metadata) return false;
  if (!exists()) return true;
  const Stamp removal = std::max(metadata->removed, value_.metadata.removed);
  std::vector<SiblingValue> both(2);
  both[0].metadata = *std::move(metadata);
  both[1] = std::move(value_);
  value_ = MergeValues(std::move(both), removal);
  CountFieldBytes();
  write_.time = std::max(write_.time, latest());
  Tick();
  return true;
}

Content KeyState::ToContent(WallMicros written_at) const {
  Content content;
  if (!exists() && format_ == MetadataFormat::kFirst) return content;
  if (is_part()) {
    FieldsSummary all = others_;
    for (const auto& [name, field] : fields()) all.Add(name, field.value, field.written);
    content.value = EncodeSummary(all);
  } else if (exists() && kind() == Kind::kString) {
    content.value = value();
  } else if (exists()) {
    content.value = EncodeFields(fields(), value_.metadata.seen);
  }
  const KeyMetadata& own = value_.metadata;
  const bool plain = own.was_set && own.sums.empty() && expires_at() == 0 && latest() == written_at;
  if (plain && own.removed == Stamp{written_at, write_.writer}) return content;
  KeyMetadata metadata = freed_ && !exists() && !changed_ ? *freed_ : own;
  metadata.format = format_;
  ForgetOldestRemovedSums(is_of_one_site_ ? kFewRemovedSums : kRemovedSumsMax, &metadata.sums);
  content.user_metadata.emplace_back(kMetadataName, EncodeMetadata(metadata));
  return content;
}

Object WithMergedSiblings(Object object, WallMicros now) {
  if (object.siblings.empty()) return object;
  const KeyState key(object, now);
  if (key.exists() && object.siblings.size() == 1) {
    for (auto& [name, text] : object.siblings.front().content.user_metadata) {
      auto metadata = name == kMetadataName ? MetadataOf(object.siblings.front()) : std::nullopt;
      if (!metadata || metadata->kind != Kind::kString || metadata->format != MetadataFormat::kFirst) continue;
      metadata->format = MetadataFormat::kLives;
      text = EncodeMetadata(*metadata);
    }
    return object;
  }
  Sibling merged = *std::ranges::max_element(object.siblings, {}, &Sibling::last_modified_us);
  merged.tombstone = !key.exists();
  merged.content = key.exists() ? key.ToContent() : Content();
  object.siblings = {std::move(merged)};
  return object;
}

}  // namespace dynamo::redis
