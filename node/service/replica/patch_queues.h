// Sends the changes of large values to other replicas. See docs/dev/protocols.md.
//
// For each key and node one message is on its way. The writes that come meanwhile wait, and then travel as one patch.
// If the node cannot apply a patch, it is sent this node's whole replica, once for all writes that wait. The writes
// after these follow as a patch against exactly that object.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <tuple>
#include <vector>

#include "node/core/topology/preference_list.h"
#include "node/service/base/peers.h"
#include "node/service/replica/replica.h"

namespace dynamo {

class PatchQueues {
 public:
  explicit PatchQueues(LocalShard* shard);

  struct Write {
    SharedBytes patch;                   // nullptr: only the whole object will do.
    std::optional<Dot> dot;              // nullopt: the write stands for all that the replica has now.
    ReapGeneration reap_generation = 0;  // Before the state was read that the patch is based on.
    bool sync = false;
    TimePoint deadline_min = {};  // The node may take so long, if that is more than usual.
    // Called before each message with the write, which has the epoch of that moment. May be empty.
    std::function<void()> sending;
    // Called once, with the response to a ReplicaPut, but never with a stale reap generation. kOverloaded: too many
    // writes wait. kUnavailable: the whole object was needed, and this node does not store the write.
    std::function<void(const Result<peer::Response>&)> done;
  };
  // Writes that are added under the key's lock are in the order in which their patches apply. `to`: another node.
  void Add(const KeyPtr& key, const ReplicaTarget& to, Write write);

 private:
  static constexpr size_t kWritesMax = 16384;          // In one queue.
  static constexpr size_t kQueueBytesMax = 16u << 20;  // And one more patch.
  static constexpr size_t kPatchBytesMax = 1u << 20;   // Likewise, in one message.
  static constexpr int kAttemptsMax =
      3;  // Of a patch or a whole object. Each is refused only by a new reap generation.

  using Writes = std::vector<Write>;
  struct Queue {
    KeyPtr key;
    ReplicaTarget to;
    std::deque<Write> writes;
    size_t bytes = 0;

    void Push(Write write);
    Write Pop();
  };
  using Queues = std::map<std::tuple<Hash128, NodeId, NodeId>, Queue>;

  Async<> Run(Queues::iterator queue);
  // Those of TakePatches.
  Async<Result<peer::Response>> SendPatches(Queue* queue, Writes* taken);
  // Takes the first writes, as long as each changes the result of the one before. Returns their changes as one patch.
  static SharedBytes TakePatches(Queue* queue, Writes* taken);
  // Also for those of the queue's writes that the object includes, which it adds to `writes`.
  Async<Result<peer::Response>> SendWhole(Queue* queue, Writes* writes);
  Async<Result<peer::Response>> Send(const Queue* queue, Bytes object, ReapGeneration reap_generation,
                                     const Writes* writes);

  LocalShard* shard_;
  Queues queues_;
  // By node. A shard has one whole object in memory for each, however many keys that node lags behind in.
  KeyLocks wholes_;
};

}  // namespace dynamo
