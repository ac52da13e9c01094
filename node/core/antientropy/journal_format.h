// The entries, chunks and state of a partition's journal, encoded and decoded. docs/dev/anti-entropy.md has the rules
// that comments cite.
//
// All times here are those of the journal's clock: microseconds that never go back, and that no other node shares.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/ids.h"
#include "common/base/result.h"
#include "node/core/antientropy/spans.h"

namespace dynamo {

// Says that a node has stored this state of a key.
struct JournalEntry {
  static constexpr uint64_t kNoDigest = 0;  // Matches no state.

  std::string_view name;  // The storage key without its position.
  uint64_t digest = kNoDigest;

  uint64_t fingerprint() const { return HashOf(name, digest).low; }
  friend bool operator==(const JournalEntry&, const JournalEntry&) = default;
};
// For an entry. Never kNoDigest.
inline uint64_t ShortDigest(const Hash128& digest) { return digest.low | 1; }
inline std::string_view NameIn(std::string_view storage_key) { return storage_key.substr(kHash128Bytes); }
inline std::string_view TypeOfName(std::string_view name) { return ByteReader(name).String(); }

void AppendEntry(const JournalEntry& entry, Bytes* entries);
JournalEntry ReadEntry(ByteReader& in);
// The names point into `entries`. kCorrupt: malformed.
Result<std::vector<JournalEntry>> ReadEntries(std::string_view entries);

// The end of a chunk. The checksum covers all earlier chunks, so no other history of the journal has it (rule J3).
struct JournalPosition {
  uint64_t time = 0;
  uint64_t checksum = 0;

  friend bool operator==(const JournalPosition&, const JournalPosition&) = default;
};

struct JournalChunk {
  uint64_t origin = 0;  // Of its journal.
  JournalPosition previous;
  uint64_t began = 0, time = 0;  // Of the first and the last entry. The times of a partition's chunks ascend.
  uint64_t object_bytes = 0;     // Of the states that the entries name.
  std::string_view entries;
  uint64_t checksum = 0;  // Set by DecodeChunk.

  JournalPosition position() const { return {time, checksum}; }
};
Bytes EncodeChunk(const JournalChunk& chunk);
// The entries point into `encoded`. kCorrupt: malformed.
Result<JournalChunk> DecodeChunk(std::string_view encoded);

// This node has all that another owner had at this position of its journal, except in `owed` and in the types
// `excluded`.
struct JournalCursor {
  JournalPosition position;
  Spans owed;  // Are still to be walked.
  std::set<std::string> excluded;

  friend bool operator==(const JournalCursor&, const JournalCursor&) = default;
};

// Another site has all that this node had of one bucket type at this position of its own journal.
struct SiteCursor {
  JournalPosition position;
  uint64_t premises = 0;  // A hash of all that must not have changed since.
  // The comparison of all objects on which the cursor rests: a random number, and the time.
  uint64_t lineage = 0, since = 0;

  friend bool operator==(const SiteCursor&, const SiteCursor&) = default;
};

using StoredTypes = std::set<std::string, std::less<>>;

struct JournalState {
  uint64_t life = 0;    // The start of the node since which all writes have gone through journals (rule J4).
  uint64_t origin = 0;  // Random. 0: the journal has ended, and no new one has begun.
  JournalPosition head;
  uint64_t trimmed = 0;                        // Chunks up to this time are deleted.
  uint64_t chunk_bytes = 0, object_bytes = 0;  // Of the other chunks.
  std::map<NodeId, JournalCursor> cursors;
  uint64_t rescanned = 0;  // 0: the objects are to be checked now.

  uint64_t listed = 0;       // Names in the reap lists.
  uint64_t last_listed = 0;  // The time of their latest page.
  // The reap lists have all that these settings allow to reap; nullopt: the objects have to be searched.
  std::optional<uint64_t> listed_for;
  uint64_t receipts_listed_at = 0;  // The version of the topology.

  // By site and bucket type.
  std::map<std::pair<std::string, std::string>, SiteCursor> site_cursors = {};

  // No object is of another bucket type; nullopt: unknown.
  std::optional<StoredTypes> types = {};

  // No key of the journal has a later time.
  uint64_t latest() const { return std::max(head.time, last_listed); }
  friend bool operator==(const JournalState&, const JournalState&) = default;
};
Bytes EncodeJournalState(const JournalState& state);
// kCorrupt: malformed, or of a later release.
Result<JournalState> DecodeJournalState(std::string_view encoded);

}  // namespace dynamo
