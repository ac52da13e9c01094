// A stored object: siblings under one version vector (a dotted version vector set), and a last-writer-wins register
// (Dynamo section 4.4). Most objects have only one of the two; a bucket whose allow_mult has changed has objects with
// both (see allow_mult.h).
//
// Objects form a join semilattice: Join is commutative, associative and idempotent. Replicas that have seen the same
// writes, in any order, therefore store the same bytes.
#pragma once

#include <compare>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/hash.h"
#include "common/base/result.h"
#include "common/base/time.h"
#include "node/core/version/version_vector.h"

namespace dynamo {

// How concurrent writes of a key are resolved. Fixed for each bucket type; allow_mult can change it for a bucket.
enum class ConflictPolicy : uint8_t {
  kSiblings = 1,        // All concurrent values are kept until a client resolves them.
  kLastWriterWins = 2,  // Only the value with the highest (timestamp, dot) is kept.
  kConsistent = 3,      // There are none: a majority of the owners puts all writes in one order (core/consistent).
};

// The client's data: a value and its metadata. All strings are stored unchanged.
struct Content {
  Bytes value;
  std::string content_type;
  std::string charset;
  std::string content_encoding;
  // In the order given. Names may repeat.
  std::vector<std::pair<std::string, std::string>> user_metadata;
  std::vector<std::pair<std::string, std::string>> indexes;
  struct Link {
    std::string bucket, key, tag;
    friend auto operator<=>(const Link&, const Link&) = default;
  };
  std::vector<Link> links;

  friend auto operator<=>(const Content&, const Content&) = default;
};

struct Sibling {
  Dot dot;
  bool tombstone = false;  // A delete. `content` is empty, but for the metadata that a Redis key leaves.
  WallMicros last_modified_us = 0;
  Content content;

  friend auto operator<=>(const Sibling&, const Sibling&) = default;
};

// Invariants: `siblings` is sorted by dot, and all dots are distinct. `vclock` covers all of them except the value of
// the register, whose dot counts its timestamp: no other counter gets that far. A register without a value was replaced
// by a sibling. A default-constructed object was never written: it is the bottom of the semilattice.
struct Object {
  VersionVector vclock;
  uint64_t timestamp = 0;  // Hybrid logical clock of the register's write; 0: none.
  std::vector<Sibling> siblings;

  bool never_written() const { return vclock.empty() && timestamp == 0; }
  // The register's value; siblings.end(): none.
  std::vector<Sibling>::const_iterator RegisterValue() const;
  // Was written, but only tombstones are left.
  bool deleted() const;

  friend bool operator==(const Object&, const Object&) = default;
};

// The versions of a key that a client has seen. A read returns it as a signed token (see context.h). A write with the
// token supersedes exactly these versions.
struct CausalContext {
  VersionVector vclock;
  uint64_t timestamp = 0;  // The register's, never the time of a sibling: other values may have been written before it.

  bool empty() const { return vclock.empty() && timestamp == 0; }
  friend bool operator==(const CausalContext&, const CausalContext&) = default;
};

CausalContext ContextOf(const Object& object);

// Returns the smallest object that contains both: the later register, and the siblings that neither has superseded.
Object Join(Object a, Object b);

// Whether everything in `b` is also in `a`, or superseded there: Join(a, b) == a.
bool Dominates(const Object& a, const Object& b);

// A client's write, or delete (`tombstone`), applied to `state`. `state` must contain every dot that `actor` ever
// created for this key, except removed ones, which are not later than `highest_reaped_counter`.
//
// Without a timestamp the write adds a sibling. It supersedes what `context` covers; the rest is kept. With a timestamp
// it goes to the register, and supersedes all siblings. The timestamp must exceed those of `state` and `context` (see
// HybridClock::Next), so that a write never loses against what it has seen; it is also the counter of the dot.
struct Write {
  ActorId actor;
  bool tombstone = false;
  Content content;
  WallMicros now_us = 0;
  uint64_t timestamp = 0;
  uint64_t highest_reaped_counter = 0;  // The new dot's counter exceeds it, so that no removed dot is used again.
  bool tombstone_has_content = false;
};
Object ApplyWrite(const Object& state, const CausalContext& context, Write write);

// Canonical: equal objects have equal encodings, and DecodeObject rejects all others. Layout: version byte, 8 bytes
// XXH3-64 of everything after them; in version 1, policy byte, vclock or timestamp; in version 2, which has both,
// vclock, timestamp; then the siblings. Versions 6 and 7 are 1 and 2 with the content of tombstones, if one of them has
// any. The coordinator computes the checksum, and every reader verifies it, so it
// protects the object end to end.
Bytes EncodeObject(const Object& object);
// kCorrupt: truncated, modified, not canonical, or of an unknown version.
Result<Object> DecodeObject(std::string_view encoded);
// As DecodeObject, but the value of each sibling is empty.
Result<Object> DecodeWithoutValues(std::string_view encoded);

// The part of an object that determines its order, and whether there is a value.
struct ObjectHeader {
  VersionVector vclock;
  uint64_t timestamp = 0;
  Dot lww_dot;  // Of the register's value: breaks ties between timestamps. Zero: none.
  // A counter or set (core/crdt). Headers do not order their states, so only their digests are compared.
  bool merges_by_content = false;
  bool has_value = false;  // A read finds one: not all siblings are tombstones, and the set is not empty.

  bool never_written() const { return vclock.empty() && timestamp == 0 && !merges_by_content; }
  friend bool operator==(const ObjectHeader&, const ObjectHeader&) = default;
};
ObjectHeader HeaderOf(const Object& object);
// These two make the same checks as DecodeObject without copying values. The first value is that of the first
// sibling, and is empty if there is none.
Result<std::string_view> FirstValueIn(std::string_view encoded);
Result<ObjectHeader> DecodeObjectHeader(std::string_view encoded);

// What reaping asks of each object that is stored.
struct ObjectRemains {
  bool has_tombstone = false;
  size_t vclock_entries = 0;
};
// Makes the checks of DecodeObjectHeader.
Result<ObjectRemains> DecodeObjectRemains(std::string_view encoded);

// Like Dominates for objects, but decided by headers alone. Correct for any two states created by ApplyWrite and Join
// under the rule of Write::actor, because then a vector determines its siblings, and a timestamp with its dot the
// register. (A state that dominates another has seen all of its writes, and which of them were superseded.)
bool Dominates(const ObjectHeader& a, const ObjectHeader& b);
// Whether `state` contains the write that created this dot, or superseded it. Unlike Dominates it is still true after
// other entries of the version vector were reaped. `by_timestamp`: the dot is not in the vector, but counts a
// timestamp.
bool Includes(const ObjectHeader& state, const Dot& write, bool by_timestamp = false);

// Returns the join of two encoded objects. If one dominates, it is returned unchanged, without decoding values.
// kCorrupt: one cannot be decoded.
Result<Bytes> JoinEncodedObjects(std::string_view a, std::string_view b);

// Identifies a state in digest reads: equal digests mean equal objects (XXH3-128 of the encoding). Zero for an object
// that was never written, and for an empty encoding.
Hash128 DigestOfObject(std::string_view encoded);

}  // namespace dynamo
