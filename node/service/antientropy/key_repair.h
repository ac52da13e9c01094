// Repairs the keys in which this node and another owner differ, many with each message.
//
// Objects are only merged, on the same path as any write to a replica. A repair is therefore harmless, whatever has
// changed since the difference was found.
#pragma once

#include <optional>
#include <set>
#include <vector>

#include "node/protocol/peer.pb.h"
#include "node/service/antientropy/slice.h"
#include "node/service/replica/batched_merge.h"
#include "node/service/replica/replica_calls.h"

namespace dynamo {

// A large value that lacks changes is looked at again after this time, before it travels whole.
inline constexpr Duration kChangesArriveWithin = std::chrono::seconds(1);

// What a comparison has found.
struct Differences {
  uint64_t leaves_differing = 0;
  uint64_t keys_repaired = 0;
  uint64_t keys_failed = 0;        // One side could not read or write them.
  uint64_t keys_missed = 0;        // Of these: the peer has a readable object that this node lacks.
  std::set<LeafIndex> unreadable;  // Leaves with objects that the peer cannot read.

  // This node has all that the peer had.
  bool lacks_nothing() const { return keys_missed == 0 && unreadable.empty(); }
};

// One comparison of a partition with another owner. The pointers outlive it.
struct Comparison {
  LocalShard* shard = nullptr;
  SliceReader reader;
  Urgency urgency = Urgency::kScheduled;
  ReplicaRange range;  // Both nodes hold it.
  NodeId peer;
  TypeNames excluded = {};
  bool goes_on_when_full = false;  // Otherwise this node's full disk ends it with kReadOnly.

  Differences found = {};
  Spans missing = {};         // Where this node may still lack something.
  bool peer_is_full = false;  // It rejects writes: the rest is only fetched.

  // A request of this comparison, with its range.
  template <class Request>
  Request NewRequest() const {
    Request request;
    ToProto(*shard, range, request.mutable_range());
    return request;
  }
  TimePoint Deadline() const { return shard->Now() + shard->config->anti_entropy_timeout; }
  void OnUnreadableAtPeer(LeafIndex leaf, Span span);
};

struct WantedKey {
  KeyPtr key;
  uint64_t own_digest = JournalEntry::kNoDigest;
  std::optional<ObjectHeader> own_header = {};  // If it is known, an object that adds nothing to it is no repair.
};

// Merges the peer's objects here. `keys` ascend. Keys that fail are noted in the comparison, which outlives the call.
// An error: the other keys would fail, too.
Async<Status> FetchKeys(Comparison* comparison, std::vector<WantedKey> keys);

struct OfferedKey {
  KeyPtr key;
  uint64_t their_digest = JournalEntry::kNoDigest;
  bool counted = false;  // The key was fetched before.
};
// Sends this node's objects, where they differ from the peer's.
Async<Status> SendKeys(Comparison* comparison, std::vector<OfferedKey> keys);

// The answer to the request of FetchKeys. kInvalidArgument: the keys do not ascend within the partition.
Async<Result<peer::ObjectsFound>> FindObjects(LocalShard* shard, peer::ObjectsGet get);

}  // namespace dynamo
