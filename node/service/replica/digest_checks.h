// Asks owners of a key whether they store the same object as this node. If enough do, a read needs nothing else.
// Dynamo section 4.5.
//
// The questions that a shard has for another node in one wake-up travel in one message, and both sides look only into
// memory: reads of hot keys cost little more than their part of the messages.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "node/core/topology/preference_list.h"
#include "node/service/base/peers.h"
#include "node/service/replica/replica.h"

namespace dynamo {

class DigestChecks {
 public:
  explicit DigestChecks(LocalShard* shard);

  // `count` other owners among the targets, at random, so that reads compare all replicas in the long run. Leaves out
  // owners that are much slower than others. nullopt: too few are left.
  std::optional<std::vector<NodeId>> Choose(const std::vector<ReplicaTarget>& targets, size_t count);

  // Whether all of these owners are known to store the object with this digest. False proves nothing: read as usual.
  Async<bool> AllHave(KeyPtr key, Hash128 digest, std::vector<NodeId> owners);

 private:
  struct Check {
    Event done;
    size_t outstanding = 0;
    bool equal = true;
  };
  // Questions for one shard of a node.
  struct Batch {
    PartitionId partition = 0;  // Of the first.
    Bytes objects;
    std::vector<std::shared_ptr<Check>> checks;
  };

  static Async<> SendSoon(DigestChecks* self);
  void Send(NodeId to, Batch batch);
  static void OnAnswer(const std::vector<std::shared_ptr<Check>>& checks, const Result<peer::DigestsChecked>& answer);
  void OnRequest(NodeId from, peer::DigestCheck request, PeerReply<peer::DigestsChecked> reply);

  LocalShard* shard_;
  std::map<std::pair<NodeId, ShardIndex>, Batch> batches_;
};

}  // namespace dynamo
