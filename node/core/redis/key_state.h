// The value of a Redis key, and the changes that commands make to it.
//
// A key is an object of a bucket type that keeps siblings, so it is replicated, repaired, listed and backed up as any
// other object, and its value can be read over the other APIs. Each write replaces what its coordinator has. So there
// are siblings only after two nodes have coordinated the key at the same time, and they merge (key_value.h).
#pragma once

#include <cstdint>
#include <optional>

#include "common/base/time.h"
#include "node/core/redis/fields.h"
#include "node/core/redis/key_metadata.h"
#include "node/core/redis/key_value.h"
#include "node/core/version/object.h"

namespace dynamo::redis {

class KeyState {
 public:
  // What the object's siblings give together, without what has expired at `now`, by the wall clock. Of a divided key
  // no field is here.
  KeyState(const Object& object, WallMicros now);
  // A large hash or set of which only these fields are here. `head`: see hash_and_set_parts.h.
  KeyState(const Object& head, Fields some, WallMicros now);
  // The same for a divided key (consistent/directory.h). `others`: the number and bytes of the remaining fields.
  KeyState(const Object& divided, Fields some, const FieldsSummary& others, WallMicros now);

  bool exists() const { return value_.exists; }
  Kind kind() const { return value_.metadata.kind; }
  // Of a string.
  const Bytes& value() const { return value_.text; }
  // Of a hash or set. All, unless is_part().
  const Fields& fields() const { return value_.fields; }
  // Of all fields. Never 0 if a hash or set exists.
  uint64_t field_count() const { return value_.fields.size() + others_.count; }
  // Of the names and values of all fields.
  uint64_t field_bytes() const { return field_bytes_; }
  bool is_part() const { return others_.count > 0; }
  // In milliseconds since 1970; 0: never.
  uint64_t expires_at() const { return value_.metadata.expiry.at_ms; }
  // The object holds a value that no read shows: it has expired, or a sibling has removed it.
  bool hides_value() const { return hides_value_; }
  // The latest change or expiry. Once the object is reaped, all stamps must be later.
  WallMicros latest() const { return value_.metadata.latest; }
  // Whether the object has to be written. Any write removes a hidden value.
  bool changed() const { return changed_ || hides_value_; }

  // In kind, value and expiry. Both have all their fields.
  bool ShowsTheSameAs(const KeyState& other) const;

  // ---- Changes

  // Precedes them. They get this stamp, or a later one if the key has a later one.
  void BeginWrite(const Stamp& write, MetadataFormat format);
  // No other site writes the key, so it needs only a few notes of removed sums.
  void SetOfOneSite() { is_of_one_site_ = true; }

  // Replaces the value. The expiry goes, unless it is to be kept.
  void Set(Bytes value, bool keep_expiry = false);
  // Moves the string out, to change it and Set it again.
  Bytes TakeValue() { return std::move(value_.text); }
  // Adds to a number, or to 0 if there is no value. False: the sum is no 64-bit number, or the value is no number.
  bool Add(int64_t by);
  // Makes a hash or set if there is no value. If there is one, it has this kind.
  void SetField(Kind kind, const Bytes& field, Bytes value);
  // The last field takes the key with it. False: there is no such field.
  bool RemoveField(const Bytes& field);
  // 0: never.
  void SetExpiry(uint64_t at_ms);
  void Remove();

  // What RemoveMarked needs to remove the present value later, as RENAME does with its source.
  Bytes Mark() const;
  // Removes what the key had at the mark, and keeps what was written since. Needs all fields. False: it is no mark.
  bool RemoveMarked(std::string_view mark);

  // For the sibling that replaces all, or for its head, if this is_part(). It is a tombstone unless the key exists.
  // `written_at`: the time of the sibling. A plain string that was set at that time needs no metadata.
  Content ToContent(WallMicros written_at = 0) const;

 private:
  void Merge(std::vector<SiblingValue> values, WallMicros now);
  // The stamp of a change: later than the last removal, and than all changes of other writes.
  Stamp Tick();
  // Begins a life of the key, unless it has a value.
  Stamp Create(Kind kind);
  void CountFieldBytes();

  SiblingValue value_;
  FieldsSummary others_;  // Fields that the key has, but that are not here.
  uint64_t field_bytes_ = 0;
  bool hides_value_ = false;
  std::optional<KeyMetadata> freed_;  // For the tombstone of the value that has expired.
  Stamp plain_tombstone_;             // The latest one without metadata.
  Stamp write_;
  MetadataFormat format_ = MetadataFormat::kLives;
  bool changed_ = false, is_of_one_site_ = false;
};

// The object as the other APIs show it: with the one value that its siblings give, so that a copy of it has that value.
// Its context covers all of them. A string has its metadata in the second format: see IsStringWrittenBack.
Object WithMergedSiblings(Object object, WallMicros now);

}  // namespace dynamo::redis
