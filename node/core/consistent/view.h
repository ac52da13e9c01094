// What a procedure sees of its group. A procedure runs at the leader, alone in its group, and all its writes take
// effect together.
#pragma once

#include <algorithm>
#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "node/core/consistent/range.h"
#include "node/core/consistent/receipt.h"

namespace dynamo::consistent {

// Limits of what one call may name and write.
inline constexpr size_t kCallKeysMax = 4096;
inline constexpr size_t kValueBytesMax = 8u << 20;
// Of the stored objects, which have metadata beside their values.
inline constexpr size_t kCallBytesMax = kValueBytesMax + (1u << 20);
// A restore sends the largest object, and says what to do with it.
inline constexpr size_t kArgumentBytesMax = kCallBytesMax + 1024;

// A default-constructed object stands for an absent key.
using Objects = std::map<KeyName, Object>;

// What the disks of a group's majority have space for. Each includes those before it.
enum class Space : uint8_t { kForBookkeeping, kForDeletions, kForValues };

// What a leader and a procedure tell each other about one run of a call.
struct Turn {
  bool may_wait = false;  // The leader can put the call aside, and run it again soon.
  bool waits = false;
  bool wakes_others = false;
};

// The keys of a call, by their place in the call. A key that is named twice is one key.
class View {
 public:
  // The pointers outlive the view, and `objects` has all names.
  View(const std::vector<KeyName>* names, const Objects* objects, Version version, WallMicros now,
       const Page* page = nullptr, PartitionCounters counters = {}, WallMicros median_time = 0)
      : names_(names),
        objects_(objects),
        page_(page),
        version_(version),
        now_(now),
        median_time_(median_time),
        counters_(counters) {}

  // Precedes the procedure. `turn` may be nullptr, and outlives the view.
  enum class Mode : uint8_t { kRead, kChange };
  void Begin(PartitionId partition, Mode mode, Turn* turn);

  const std::vector<KeyName>& names() const { return *names_; }
  PartitionId partition() const { return partition_; }
  // False: the writes are dropped.
  bool is_change() const { return mode_ == Mode::kChange; }
  // The leader's clock. No guarantee depends on it.
  WallMicros now() const { return now_; }

  // The key after all earlier changes, and after this call's own writes. Its timestamp is its version.
  const Object& Get(size_t key) const;
  // The same for a key that the call has not named (see FurtherKeys). nullptr: the leader has not read it.
  const Object* Find(const KeyName& name) const;
  // Empty: the key is absent. Valid until the key is written.
  std::string_view ValueAt(size_t key) const;
  // `modified`: the time that clients are shown, if that is not now.
  void Put(size_t key, Content content, std::optional<WallMicros> modified = {});
  void PutTombstone(size_t key, std::optional<WallMicros> modified = {});
  // The same, but writes nothing if the key has no value.
  void Delete(size_t key);
  // These three write a key that the call has not named. The call fails unless the key begins with its position, as in
  // an ordered bucket, and is in this partition.
  void Put(KeyName name, Sibling value);
  void Put(KeyName name, Bytes value, std::optional<WallMicros> modified = {});
  void PutTombstone(KeyName name);

  // The first page of the call's range, after all earlier changes. nullptr: the call has no range.
  const Page* page() const { return page_; }

  // The call cannot run before another one has called WakeOthers. Its reply and its writes count only if the leader
  // does not let it wait.
  void Wait();
  void WakeOthers();

  // A full disk takes all writes of this call into its *reserve*, the space that it keeps free. They are few, or finish
  // what was admitted before.
  void UseReserve() { need_ = Space::kForBookkeeping; }
  // The call deletes something, and its values count as tombstones do.
  void CountAsDeletion() { need_ = std::min(need_, Space::kForDeletions); }
  // What the disks must have for a write of this object.
  Space SpaceFor(const Object& object) const {
    return object.deleted() ? std::min(need_, Space::kForDeletions) : need_;
  }

  // Of this call's writes.
  Version version() const { return version_; }
  // Precedes the writes. All later changes of the group get higher versions, too.
  void RaiseVersion(Version least) { version_ = std::max(version_, least); }

  // The time of most members. 0: the leader knows too few of their clocks.
  WallMicros median_time() const { return median_time_; }
  // After all earlier changes, and after this call so far.
  const PartitionCounters& counters() const { return counters_; }
  // Starts the clock unless `least` is 0.
  void RaiseClock(Stamp least) { counters_.clock = std::max(counters_.clock, least); }
  // Higher than all earlier stamps of the group. 0: the clock has not started.
  Stamp NextStamp() { return counters_.clock == 0 ? 0 : counters_.clock = std::max(counters_.clock + 1, median_time_); }
  void CountLogged(size_t bytes) { counters_.logged_bytes += bytes; }

  bool has_writes() const { return !writes_.empty(); }
  Objects TakeWrites() { return std::exchange(writes_, {}); }

 private:
  const std::vector<KeyName>* names_;
  const Objects* objects_;
  const Page* page_;
  Version version_;
  WallMicros now_, median_time_;
  PartitionCounters counters_;
  Objects writes_;
  Space need_ = Space::kForValues;
  PartitionId partition_ = 0;
  Mode mode_ = Mode::kRead;
  Turn* turn_ = nullptr;
};

// The writes are dropped if the reply is an error.
using Procedure = std::function<Reply(View* view)>;

}  // namespace dynamo::consistent
