// Apart from the StepBatcher, sends the small requests that a shard's groups have for one owner in one wake-up in one
// message. The owner answers all of them together, so steps, which wait for a sync, confirmations and the parts of a
// wide read travel apart.
#pragma once

#include <compare>
#include <cstddef>
#include <map>
#include <optional>
#include <vector>

#include "node/service/consistent/group_context.h"

namespace dynamo::consistent {

class GroupBatches {
 public:
  // `shard` and all groups outlive it.
  explicit GroupBatches(LocalShard* shard) : shard_(shard) {}

  // As GroupContext::Send. `body` is the encoded `request`, which travels alone unless it is small and of one of the
  // three kinds. A batch has the deadline of a replica.
  void Send(GroupContext* group, NodeId owner, const peer::GroupRequest& request, SharedBytes body, TimePoint deadline,
            OnAnswer on_answer);

  // The owner's side. `serve` gets each request of the batch.
  using Serve = std::function<void(peer::GroupRequest, OnAnswer)>;
  void Unpack(const peer::GroupVotes& batch, const Serve& serve, PeerReply<peer::GroupVoted> reply);

 private:
  enum class Kind : uint8_t { kConfirmations, kSteps, kParts };
  struct Address {
    NodeId owner;
    ShardIndex shard = 0;
    Kind kind = Kind::kConfirmations;
    friend auto operator<=>(const Address&, const Address&) = default;
  };
  struct Request {
    GroupContext* group = nullptr;
    SharedBytes body;
    TimePoint deadline;
    OnAnswer on_answer;

    void SendAlone(NodeId owner) const { group->Send(owner, body, deadline, on_answer); }
  };
  struct Batch {
    std::vector<Request> requests;
    size_t bytes = 0;
  };

  // nullopt: the request travels alone.
  std::optional<Kind> KindOf(NodeId owner, const peer::GroupRequest& request) const;
  Async<> SendSoon();
  void SendBatch(Address to, Batch batch);

  LocalShard* shard_;
  std::map<Address, Batch> batches_;
};

}  // namespace dynamo::consistent
