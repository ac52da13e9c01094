// What replication may ask of an encoded value, whether that is an object, a counter, a set or a Redis key.
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "node/core/version/object_cache.h"

namespace dynamo {

// kCorrupt: truncated, modified, not canonical, or of an unknown version.
Result<ObjectHeader> DecodeValueHeader(std::string_view encoded);
// Whether what a scan of `objects` has found is an undamaged value or stub.
bool IsIntact(std::string_view stored);
// False for an empty encoding; true if it cannot be decoded, because a value may be lost.
bool HasValue(std::string_view encoded);
// As Includes for a header. False if the state cannot be decoded.
bool Includes(std::string_view encoded, const Dot& write, bool by_timestamp);
// kCorrupt: one of the states cannot be decoded.
Result<Bytes> JoinEncoded(std::string_view a, std::string_view b);
// Equal digests mean equal states. A state, its head and its stub have the same digest. Zero if nothing was written.
Hash128 DigestOf(std::string_view encoded);

// How a replica merges the encoding into what it stores.
enum class MergeMethod : uint8_t {
  kByVersionVector,  // A whole state with a version vector. Mostly the two headers show which state is newer.
  kByContent,        // The replica must read its own state, because headers show no order. Such values are not cached.
  kAsPatch,          // A change of some records, which applies to exactly one earlier state.
};
MergeMethod MergeMethodOf(std::string_view encoded);

// For a state, an operation or a patch from another site. kCorrupt: it is malformed, is a head without its records, or
// has a number that no node assigns and to which the next write cannot add.
Status CheckForeignValue(std::string_view encoded);

// Whether both are operations, and `later` makes `earlier` unnecessary.
bool SupersedesOperation(const Bytes& later, const Bytes& earlier);

// Whether a key has a value, before and after a write.
struct ValuePresence {
  std::optional<bool> before;  // nullopt: not known, because the key cannot be read.
  bool after = false;
};

// ---- Large values are stored as a head in `objects`, and as one record for each element or field in `elements`.

// Whether the stored value is the head of a large value of any kind.
bool IsHeadOfRecords(std::string_view stored);
// Whether it is the head of a large Redis hash or set. Such a head has a version vector, and patches apply to it.
bool IsHeadOfHashOrSet(std::string_view stored);
// Whether a replica stores this whole state as such a head.
bool BecomesPatchableHead(std::string_view whole);
// Whether the state has several siblings, of which one is large. It is stored whole until a write merges them.
bool HasLargeSiblings(std::string_view whole);
// The siblings and the version vector of a value that merges kByVersionVector. Of a head, the siblings lack the
// records.
Result<Object> DecodeObjectOrHead(std::string_view stored);
// The patch that changes nothing. A replica accepts it only if it has this head.
Bytes EmptyPatchOf(const Bytes& head);
// One patch for as many of the first patches as each changes the result of the one before.
struct CombinedPatch {
  Bytes patch;
  size_t count = 1;
};
CombinedPatch CombinePatches(const std::vector<std::string_view>& patches);

// ---- Comparing replicas

struct StateDigest {
  Hash128 digest;    // Zero: nothing is stored.
  size_t bytes = 0;  // Size of the value, with its records.
  Bytes seen;        // If the value ChangesInSteps: the changes that it includes.
};
Bytes EncodeVector(const VersionVector& vector);
StateDigest DigestStateOf(const Bytes& stored);
ObjectSummary SummaryOfObject(ObjectHeader header, const Bytes& stored);
// Whether writes send less than this whole state, so that the replicas of a busy key seldom have the same digest.
bool ChangesInSteps(std::string_view whole);
// Whether a replica that reports `seen` has all changes of the whole state, or of its head.
bool HasAllChanges(const Bytes& seen, const Bytes& whole);
// Whether both are heads, and `stored` has all changes of `head` and further ones. A busy large value differs between
// replicas at each moment, but is not missing where this holds.
bool IsBeyond(const Bytes& stored, const Bytes& head);

}  // namespace dynamo
