// A shard's cache of its own objects: the headers of many, and those whole that were written or read recently.
//
// Most writes to a replica need no read: if the new version vector dominates the cached one, the object is simply
// stored. Most reads need no disk. An entry equals what is stored: every write of a key must call Store or Forget in
// the same step, and what was read may be stored here only if no writer holds the key's lock.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "common/base/hash.h"
#include "node/core/version/object.h"

namespace dynamo {

struct ObjectSummary {
  ObjectHeader header;
  Hash128 digest;               // DigestOf the encoding. Zero: the key is known to be absent.
  uint32_t bytes = 0;           // Size of the encoding.
  bool has_records = false;     // Only the head of a large hash or set is in `objects`.
  bool large_siblings = false;  // See HasLargeSiblings.

  // Replicas compare it by its version vector, and fetch it in turns.
  bool is_large_key() const { return has_records || large_siblings; }
  friend bool operator==(const ObjectSummary&, const ObjectSummary&) = default;
};

using EncodedObject = std::shared_ptr<const Bytes>;

class ObjectCache {
 public:
  static constexpr size_t kActorsMax = 4;
  static constexpr size_t kWideMax = 64;
  static constexpr size_t kWideBytesMin = 1u << 20;
  static constexpr size_t kEntryBytes = 112;  // Without the object.

  // `entries` is rounded up to a power of two. With less than two entries nothing is cached. `bytes_max`: of whole
  // objects.
  ObjectCache(size_t entries, size_t bytes_max);

  std::optional<ObjectSummary> Lookup(const Hash128& position) const;
  // A part of what Lookup returns, without the cost of the version vector.
  struct DigestAndSize {
    Hash128 digest;
    uint32_t bytes = 0;
  };
  std::optional<DigestAndSize> Peek(const Hash128& position) const;
  // Whether a further whole object of this size would displace others.
  bool IsFullFor(const Bytes& object) const;
  struct Found {
    Hash128 digest;        // Zero: the key is known to be absent.
    EncodedObject object;  // nullptr: likewise.
  };
  // nullopt: not in memory as a whole.
  std::optional<Found> Read(const Hash128& position);

  // `object`: nullptr if only the header is to be kept. Forgets the key instead if it is a counter or set, has both a
  // vector and a timestamp, or if its vector has more than kActorsMax entries or a counter of more than 32 bits.
  // The headers of up to kWideMax keys with large siblings, or with a value of kWideBytesMin, are kept with any vector:
  // to read one costs megabytes.
  void Store(const Hash128& position, const ObjectSummary& state, EncodedObject object);
  void Forget(const Hash128& position);

  // Drops objects until the rest fits.
  void SetBytesMax(size_t bytes_max);
  // Of its entries and objects.
  size_t bytes() const { return entries_.size() * sizeof(Entry) + bytes_; }

 private:
  enum class Kind : uint8_t { kFree, kSiblings, kLww };
  // Under kLww, actors[0] and actors[1] are the dot and actors[2] is the timestamp.
  struct Entry {
    Hash128 position;
    Hash128 digest;
    EncodedObject object;  // nullptr: only the header is known.
    std::array<uint64_t, kActorsMax> actors{};
    std::array<uint32_t, kActorsMax> counters{};  // Zero: unused.
    uint32_t bytes = 0;
    Kind kind = Kind::kFree;
    bool has_value = false;
    bool has_records : 1 = false;
    bool large_siblings : 1 = false;
    bool used = false;  // Read since the hand passed.
  };
  static_assert(sizeof(Entry) <= kEntryBytes);
  // Sets of two entries, of which the newer one comes first. Since whole positions are compared, an entry never belongs
  // to another key.
  static constexpr size_t kWays = 2;

  static std::optional<Entry> Pack(const Hash128& position, const ObjectSummary& state);
  static ObjectSummary Unpack(const Entry& entry);
  // The first entry of the position's set.
  size_t SetOf(const Hash128& position) const { return (position.low & mask_) * kWays; }
  static bool Holds(const Entry& entry, const Hash128& position) {
    return entry.kind != Kind::kFree && entry.position == position;
  }
  std::optional<size_t> Find(const Hash128& position) const;
  const ObjectSummary* FindWide(const Hash128& position) const;
  void ForgetWide(const Hash128& position);
  void DropObject(Entry& entry);
  void MakeRoom();

  std::vector<Entry> entries_;
  std::vector<std::pair<Hash128, ObjectSummary>> wide_;  // Those that fit no Entry; the oldest comes first.
  uint64_t mask_ = 0;
  size_t bytes_max_;
  size_t bytes_ = 0;  // Memory of whole objects.
  size_t hand_ = 0;
};

}  // namespace dynamo
