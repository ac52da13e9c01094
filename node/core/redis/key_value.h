// What one sibling of a Redis key holds, and how siblings merge. The rules and their reasons: docs/dev/protocols.md.
#pragma once

#include <optional>
#include <vector>

#include "node/core/redis/fields.h"
#include "node/core/redis/key_metadata.h"
#include "node/core/version/object.h"

namespace dynamo::redis {

// A value, or what is remembered of a removed one. Its own removal never applies to its own contents.
struct SiblingValue {
  KeyMetadata metadata;
  bool exists = false;
  Bytes text;  // Of a string, as clients see it.
  Fields fields;

  // The time up to which the expiry removes everything, once it is due. Stamps can be ahead of the wall clock.
  WallMicros ExpiryReach() const;
  // Of a number with sums. They can exceed the limits of 64 bits together.
  int64_t Total() const;
  bool has_sums() const;
};

// nullopt: the sibling has no entry of a Redis command.
std::optional<KeyMetadata> MetadataOf(const Sibling& sibling);

// Over the other APIs anything can be written: it is a string that was set then. Their tombstones, and those of the
// first format, are left out: they remove only the siblings that they have superseded.
std::vector<SiblingValue> ValuesOf(const Object& object);

// Gives the expiry that was set last to all values that were born before its time. Once it is due, it therefore also
// removes what another coordinator has added to the same life since.
void ShareLastExpiry(std::vector<SiblingValue>* values);

// The latest DEL, SET or expiry that is due at `now`, by the wall clock.
Stamp LatestRemoval(const std::vector<SiblingValue>& values, WallMicros now);

// What is left of the values after this removal, which is not earlier than theirs. The order of the values does not
// matter.
SiblingValue MergeValues(std::vector<SiblingValue> values, const Stamp& removal);

// Raises the entry of the stamp's writer. `latest` is sorted by writer.
void NoteChange(const Stamp& change, std::vector<Stamp>* latest);

}  // namespace dynamo::redis
