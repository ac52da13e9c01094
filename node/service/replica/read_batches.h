// Reads a key from just as many owners as the read needs. If their copies are equal, the read needs nothing else.
// Dynamo section 4.5.
//
// The questions that a shard has for another node in one wake-up travel in one message. CopyServer answers them.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "node/core/topology/preference_list.h"
#include "node/env/async/scope.h"
#include "node/env/shard_link.h"
#include "node/service/replica/copy_server.h"

namespace dynamo {

class ReadBatches {
 public:
  explicit ReadBatches(LocalShard* shard) : shard_(shard) {}

  // `count` other owners among the targets, first those that get a message in this wake-up anyway. Otherwise the choice
  // is random, so that reads compare all replicas in the long run. Leaves out owners that are much slower than others.
  // nullopt: too few are left.
  std::optional<std::vector<NodeId>> Choose(const std::vector<ReplicaTarget>& targets, size_t count);

  // The copy that all `owners` have; they must have been chosen in this step. The last owner gives the object if
  // `bytes_max` is not 0, and only the last may be this node. nullopt proves nothing: the copies differ, or one is
  // unknown, too large or late.
  Async<std::optional<OwnerCopy>> Read(KeyPtr key, const std::vector<NodeId>* owners, size_t bytes_max);

 private:
  struct Comparison {
    KeyPtr key;
    Event done;
    size_t outstanding = 0;  // Stays above 0 if the comparison fails.
    OwnerCopy agreed = {};

    void Add(OwnerCopy copy);
  };
  struct Question {
    std::shared_ptr<Comparison> comparison;
    CopyTerms terms;
  };
  struct Address {
    NodeId owner;
    ShardIndex shard = 0;
    TopologyVersion topology;
    bool may_wait = false;
    friend auto operator<=>(const Address&, const Address&) = default;
  };

  // When a read stops waiting for the owner.
  TimePoint LateAt(NodeId owner) const;
  Async<> ReadOwnDisk(Question question);
  void Ask(const Address& to, Question question);
  Async<> SendSoon();
  // Sends an empty batch to an owner that reads avoid, whose latency would otherwise never be seen to recover.
  void Measure(NodeId owner);
  void Send(const Address& to, std::vector<Question> questions);
  void OnAnswer(const Address& from, const std::vector<Question>& questions, const Result<peer::Copies>& answer);

  LocalShard* shard_;
  std::map<NodeId, TimePoint> measure_at_;
  std::map<Address, std::vector<Question>> batches_;
};

}  // namespace dynamo
