// Large hashes and sets, in parts.
//
// Nodes send each other a hash or set as one object. A large one is stored in parts: the *head*, which is the object
// with a FieldsSummary as its value, and a record for each field. A change of some fields is sent as a *patch*. Only a
// replica that has exactly the object before the change applies it; any other one is sent the whole object.
//
// Objects of versions 4 and 5. Layout: version byte, 8 bytes XXH3-64 of everything after them; of a head, the rest of
// the object; of a patch, the digest of the object before, the new head, and the changed records. A large object and
// its head have the same digest.
#pragma once

#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/result.h"
#include "node/core/redis/fields.h"
#include "node/core/version/object.h"

namespace dynamo::redis {

// Up to this size a hash costs no more as one value, also if each change writes all of it.
inline constexpr uint64_t kFieldsOfOneValueMax = 128;
inline constexpr uint64_t kBytesOfOneValueMax = 32 * 1024;

bool IsLarge(const FieldsSummary& fields);

bool IsHead(std::string_view encoded);
// nullopt: the object is no large hash or set.
std::optional<Bytes> HeadOf(std::string_view object);
// Whether the object has several siblings, and one is a hash or set above kBytesOfOneValueMax. It is stored as one
// value until a write merges them.
bool HasLargeSiblings(std::string_view object);
// Of an object whose value is a summary.
Bytes EncodeHead(const Object& head);
// kCorrupt, also for a whole object.
Result<Object> DecodeHead(std::string_view encoded);
// The object, or the head.
Result<Object> DecodeStored(std::string_view encoded);
// nullopt: the head has another value.
std::optional<FieldsSummary> SummaryOf(const Object& head);
// nullopt: it is no intact head.
std::optional<FieldsSummary> SummaryOfStored(std::string_view encoded);
Bytes EncodeSummary(const FieldsSummary& summary);

Bytes EncodeRecord(const Field& field);
Result<Field> DecodeRecord(std::string_view record);
// Names and records, sorted by name.
using Records = std::vector<std::pair<std::string_view, std::string_view>>;
// The records of a large object.
std::vector<std::pair<Bytes, Bytes>> RecordsOf(std::string_view object);
// The whole object. kCorrupt: these are not the fields of the head.
Result<Bytes> Assemble(std::string_view head, const Records& records);
// The same with a head for the records that are left.
Result<Bytes> AssembleRest(std::string_view head, const Records& records);

struct RecordChange {
  Bytes name;
  std::optional<Bytes> record;  // nullopt: removed.
};
std::vector<RecordChange> ChangesBetween(const Fields& before, const Fields& after);

struct Patch {
  Hash128 before;  // The digest of the object that was changed.
  Bytes head;
  std::vector<RecordChange> changes;
};
bool IsPatch(std::string_view encoded);
Bytes EncodePatch(const Patch& patch);
Result<Patch> DecodePatch(std::string_view encoded);
// Makes `patch` do what `next` does after it. Of several changes of a record the last one counts. False: `next` changes
// another object than the result of `patch`, which stays as it is.
bool Append(Patch next, Patch* patch);

}  // namespace dynamo::redis
