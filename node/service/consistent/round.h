// Sends one message of a leader to the owners of its group until majorities agree. Only answers at one topology version
// count together, so the round begins again when this node adopts another topology (rule 10).
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <vector>

#include "node/service/consistent/group_context.h"

namespace dynamo::consistent {

using Agreements = std::map<NodeId, peer::GroupAnswer>;

class Round : public std::enable_shared_from_this<Round> {
 public:
  static constexpr Duration kRepeatAfter = std::chrono::milliseconds(100);
  static constexpr Duration kHedgeAfter = std::chrono::milliseconds(10);

  struct Question {
    peer::GroupRequest request;
    std::function<Async<Answer>(TopologyVersion)> own;  // This node's answer.
    // Called, also after the round, for an owner that lacks the previous step.
    std::function<void(NodeId owner, bool needed)> on_lagging = nullptr;
    size_t answer_bytes = 0;  // As far as the leader can tell.
    // If these owners are up and make majorities, the round first asks only as many of them as it needs. It asks the
    // others after kHedgeAfter.
    std::vector<NodeId> preferred = {};
  };

  // `group` outlives the round, which must be in a shared_ptr.
  Round(GroupContext* group, Question question);

  // kUnavailable: too many owners refuse, or do not answer in time, or this node is no longer an owner.
  Async<Result<Agreements>> Run();
  // Sends the request again, unless the owner has agreed.
  void Ask(NodeId owner);
  // Those of the version at which the owners have agreed.
  const Majorities& majorities() const { return majorities_; }

 private:
  // The answers to a prepare or a fetch have objects, whose size only the owners know.
  bool HasLargeAnswers() const { return question_.request.has_prepare() || question_.request.has_fetch(); }
  TimePoint Deadline() const;
  void Begin();
  bool IsHopeless() const;
  void Count(NodeId owner, const TopologyVersion& at, Answer answer);
  static Async<> AskSelf(std::shared_ptr<Round> round);
  static Async<> AwaitEpoch(std::shared_ptr<Round> round, uint64_t epoch);

  GroupContext* group_;
  LocalShard* shard_;
  Question question_;
  size_t request_bytes_;
  TopologyVersion version_;
  Majorities majorities_;
  SharedBytes body_;
  Agreements agreed_;
  std::set<NodeId> refused_;
  std::vector<NodeId> spared_;  // Not asked yet.
  Event changed_;
};

}  // namespace dynamo::consistent
