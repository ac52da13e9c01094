// The writes that one shard has yet to bring to one other site. Each key waits at most once, the oldest first.
//
// Patches apply only in order. So a key with patches or a large value is on its way only once at a time.
#pragma once

#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "node/core/antientropy/leaf_range.h"
#include "node/core/sites/gaps.h"
#include "node/core/version/version_vector.h"

namespace dynamo {

class SiteQueue {
 public:
  // An operation or a patch.
  struct Delta {
    std::shared_ptr<const Bytes> message;
    Dot dot;
    TimePoint since;
  };
  struct Entry {
    Bytes storage_key;
    TimePoint since;                // Of its oldest write.
    std::list<Delta> deltas = {};   // None: the whole state is read when it is sent.
    bool may_be_unwritten = false;  // Other replicas have met the quorum before this node has stored the write.
    uint8_t refusals = 0;
    uint32_t edition = 0;  // That of its key when it was taken.
  };

  void Add(Entry entry);
  // Takes the oldest entry that may go, or its first deltas. It counts for Oldest until Finish or PutBack.
  std::optional<Entry> Take();
  // The taken entry goes as a large state with this version vector. Patches that the state includes are left out.
  void OnLargeState(const Entry& taken, VersionVector vclock);
  void Finish(const Entry& taken);
  void PutBack(Entry taken);
  // For the chosen keys of the range, the whole state replaces all deltas so far, also those that are taken.
  void OutdateDeltas(const KeyRange& range, const std::function<bool(const Bytes&)>& is_chosen);
  bool IsOutdated(const Entry& taken) const { return taken.edition != keys_.at(taken.storage_key).edition; }
  // Removes the entries that wait.
  std::vector<Entry> Clear();

  TimePoint Oldest() const;
  bool has_ready() const { return !ready_.empty(); }
  // The memory of the entries that wait.
  size_t bytes() const { return bytes_; }

 private:
  struct Key;
  using Order = std::multimap<TimePoint, Key*>;
  struct Key {
    std::optional<Entry> waiting;
    Order* order = nullptr;  // That has the waiting entry, at `place`.
    Order::iterator place;
    uint32_t on_the_way = 0;
    uint32_t edition = 0;  // Rises when its deltas are outdated.
    VersionVector sent;
  };

  void Merge(Entry entry, bool is_older);
  // Call it after each change of the key.
  void Reorder(Key* key);
  void DropDeltas(Entry* entry);

  std::map<Bytes, Key> keys_;
  Order ready_, held_;
  std::multiset<TimePoint> taken_;
  size_t bytes_ = 0;
};

}  // namespace dynamo
