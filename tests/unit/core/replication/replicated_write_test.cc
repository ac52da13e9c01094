// Each line of a case has an event on the left and the actions that must follow on the right. Nodes are letters.
//
//   write ABC then DE down B at A w 2     A begins a write to the owners A, B and C, with the fallbacks D and E
//   epoch 2 owners ABD pending E down E   the topology changes; `all suffice` if N has fallen
//   deadline
//   B durable | stored | failed | timed out | epoch 2 | generation 7 | whole 7 | leaving | unbatched
//   B ready | not ready
#include "node/core/replication/replicated_write.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <iterator>
#include <map>
#include <optional>
#include <set>
#include <sstream>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "common/base/rng.h"
#include "node/core/replication/own_role.h"
#include "tests/unit/core/nodes.h"

namespace dynamo {
namespace {

using ReplyKind = ReplicaReply::Kind;
using Send = ReplicatedWrite::Send;

std::vector<NodeId> NodesOf(const std::string& letters) {
  std::vector<NodeId> nodes;
  for (const char letter : letters) nodes.push_back({static_cast<uint64_t>(letter - 'A') + 1});
  return nodes;
}

std::string Letter(NodeId node) { return {static_cast<char>('A' + node.value - 1)}; }

bool Has(const std::vector<NodeId>& nodes, NodeId node) { return std::ranges::find(nodes, node) != nodes.end(); }

ReplicaPlan PlanOf(const PreferenceList& list, const std::vector<NodeId>& down) {
  return PlanReplicas(list, /*sloppy=*/true, [&down](NodeId node) { return !Has(down, node); });
}

std::string TextOf(const Send& send) {
  return "send " + Letter(send.to.node) + (send.to.fallback_for ? " for " + Letter(send.to.fallback_for) : "") +
         (send.counted ? "" : " uncounted") + (send.uses_client_deadline ? " patiently" : "");
}
std::string TextOf(const ReplicatedWrite::SendAtEpoch& action) {
  return TextOf(action.request) + " at epoch " + std::to_string(action.epoch);
}
std::string TextOf(const ReplicatedWrite::ResendCurrent& action) {
  return TextOf(action.request) + " fresh at generation " + std::to_string(action.reap_generation);
}
std::string TextOf(const ReplicatedWrite::KeepHint& action) { return "hint for " + Letter(action.owner); }
std::string TextOf(const ReplicatedWrite::MergeHere& /*action*/) { return "merge"; }
std::string TextOf(const ReplicatedWrite::Decided& /*action*/) { return "decided"; }

class Script {
 public:
  // Returns the text with the actions that did follow.
  std::string Run(const std::string& text) {
    std::string result;
    std::istringstream lines(text);
    for (std::string line; std::getline(lines, line);) {
      const size_t bar = line.find('|');
      result += line.substr(0, bar);
      if (bar != std::string::npos) result += '|' + TextAfter(line.substr(0, bar));
      result += '\n';
    }
    return result;
  }

 private:
  std::string TextAfter(const std::string& event) {
    std::string text;
    for (const ReplicatedWrite::Action& action : After(event)) {
      if (const auto* send = std::get_if<Send>(&action)) sent_[send->to.node] = *send;
      text += (text.empty() ? " " : ", ") + std::visit([](const auto& one) { return TextOf(one); }, action);
      if (std::holds_alternative<ReplicatedWrite::Decided>(action)) {
        text += write_->verdict() == Verdict::kMet ? ": met" : ": unreachable";
      }
    }
    return text;
  }

  ReplicatedWrite::Actions After(const std::string& event) {
    std::istringstream words(event);
    std::string first, second;
    words >> first >> second;
    if (first == "deadline") {
      write_->OnDeadline();
      return {};
    }
    std::map<std::string, std::string> rest{{first, second}};
    for (std::string name, value; words >> name >> value;) rest[name] = value;
    if (first == "write") return Start(rest);
    if (first == "epoch") return write_->OnTopology(OwnersOf(rest));
    const Send& request = sent_.at(NodesOf(first)[0]);
    if (second == "ready" || second == "not") return write_->OnReady(request, second == "ready");
    return write_->OnReply(request, ReplyOf(second, event));
  }

  ReplicatedWrite::Actions Start(std::map<std::string, std::string>& plan) {
    const NodeId self = NodesOf(plan["at"].empty() ? "A" : plan["at"])[0];
    const auto number = [&plan](const char* name) {
      return plan[name].empty() ? 0 : static_cast<uint32_t>(std::stoul(plan[name]));
    };
    const PreferenceList list{NodesOf(plan["write"]), NodesOf(plan["then"])};
    const WriteQuorum quorum{static_cast<uint32_t>(list.owners.size()), number("w"), number("pw"), number("dw"), 0};
    write_.emplace(self, quorum);
    PlanWithRole replicas = WithOwnRole(PlanOf(list, NodesOf(plan["down"])), self);
    if (plan["fallbacks"] == "spared") {
      DeferUnneededFallbacks(quorum, &replicas.plan);
      write_->DeferUnneededFallbacks();
    }
    if (plan["owners"] == "preferred") write_->PreferOwners();
    sent_ = {{self, {.to = {self, replicas.self_is_fallback_for}}}};
    plan["epoch"] = "1";
    plan["owners"] = plan["write"];
    return write_->Start(replicas.plan, OwnersOf(plan));
  }

  static WriteOwners OwnersOf(std::map<std::string, std::string>& words) {
    return {std::stoul(words["epoch"]), NodesOf(words["owners"]), NodesOf(words["pending"]), NodesOf(words["down"]),
            words["all"] == "suffice"};
  }

  static ReplicaReply ReplyOf(const std::string& word, const std::string& event) {
    const auto number = [&event] { return std::stoul(event.substr(event.find_first_of("0123456789"))); };
    if (word == "epoch") return {ReplyKind::kOtherEpoch, number()};
    if (word == "whole") return {ReplyKind::kNeedsWhole, number()};
    if (word == "generation") return {ReplyKind::kNewerGeneration, number()};
    const std::map<std::string, ReplyKind> kinds{
        {"stored", ReplyKind::kStored},        {"durable", ReplyKind::kDurable}, {"leaving", ReplyKind::kLeaving},
        {"unbatched", ReplyKind::kNotBatched}, {"timed", ReplyKind::kTimedOut},  {"failed", ReplyKind::kFailed}};
    return {kinds.at(word)};
  }

  std::optional<ReplicatedWrite> write_;
  std::map<NodeId, Send> sent_;  // The last request to each node.
};

void ExpectActions(const std::string& text) { EXPECT_EQ(Script().Run(text), text); }

TEST(ReplicatedWrite, IsDecidedByWNodes) {
  ExpectActions(R"(
    write ABC then D w 2       | send B, send C
    B stored                   |
    A stored                   | decided: met
    C stored                   |
)");
}

TEST(ReplicatedWrite, IsMetByAllOwnersOnceNIsBelowW) {
  ExpectActions(R"(
    write ABCDE w 3                 | send B, send C, send D, send E
    epoch 2 owners AB all suffice   |
    C failed                        | hint for C
    D failed                        | hint for D
    E failed                        | hint for E
    A stored                        |
    B stored                        | decided: met
    write ABCDE w 3                 | send B, send C, send D, send E
    C stored                        |
    epoch 2 owners AB all suffice   |
    A stored                        |
    D failed                        | hint for D
    E failed                        | hint for E
    B failed                        | hint for B, decided: unreachable
    write ABC w 2 dw 2              | send B, send C
    epoch 2 owners B all suffice    |
    C failed                        | hint for C
    B stored                        | decided: unreachable
    A failed                        |
)");
}

TEST(ReplicatedWrite, AsksASparedFallbackOnlyForTheQuorum) {
  ExpectActions(R"(
    write ABC then DE w 2 fallbacks spared          | send B, send C
    B failed                                        | hint for B
    C failed                                        | send D for C
    A stored                                        |
    D stored                                        | decided: met
    write ABC then DE down C w 2 fallbacks spared   | send B
    B failed                                        | send D for B
    write ABC then DE down C w 3 fallbacks spared   | send B, send D for C
)");
}

TEST(ReplicatedWrite, WaitsForPreferredOwnersOnlyUntilTheyTimeOut) {
  ExpectActions(R"(
    write ABC then D down B w 2 owners preferred   | send C, send D for B
    A stored                                       |
    D stored                                       |
    C stored                                       | decided: met
    write ABC then D down B w 2 owners preferred   | send C, send D for B
    A stored                                       |
    D stored                                       |
    C timed out                                    | hint for C, decided: met
)");
}

TEST(ReplicatedWrite, CountsSyncedNodesForDw) {
  ExpectActions(R"(
    write ABC w 1 dw 1         | send B, send C
    B stored                   |
    A durable                  | decided: met
)");
}

TEST(ReplicatedWrite, FallbacksReplaceFailedNodesOneAfterAnother) {
  ExpectActions(R"(
    write ABC then DE w 3      | send B, send C
    B failed                   | send D for B
    A stored                   |
    D timed out                | send E for B
    C stored                   |
    E stored                   | decided: met
)");
}

TEST(ReplicatedWrite, KeepsAHintForAnOwnerWithoutFallback) {
  ExpectActions(R"(
    write ABC then D down B w 2 | send C, send D for B
    D failed                    | hint for B
    A stored                    |
    C failed                    | hint for C, decided: unreachable
)");
}

TEST(ReplicatedWrite, FailedOwnWriteLeavesNoHintHere) {
  ExpectActions(R"(
    write ABC then D w 2       | send B, send C
    A failed                   | send D for A
    B stored                   |
    C stored                   | decided: met
    D failed                   | hint for A
    write ABC w 2              | send B, send C
    A failed                   |
)");
}

TEST(ReplicatedWrite, FallbackCoordinatesForAnOwner) {
  ExpectActions(R"(
    write ABC then DE down A at D w 2 | send B, send C
    D failed                          | send E for A
)");
}

TEST(ReplicatedWrite, HintsDoNotCountForPw) {
  ExpectActions(R"(
    write ABC then D w 1 pw 3  | send B, send C
    B failed                   | send D for B, decided: unreachable
)");
}

TEST(ReplicatedWrite, SlowNodeMayTakeLongerIfNoOtherIsLeft) {
  ExpectActions(R"(
    write ABC then D w 3       | send B, send C
    B timed out                | send D for B
    C timed out                | hint for C, send C patiently
    C timed out                | hint for C, decided: unreachable
    D timed out                | hint for B
)");
}

TEST(ReplicatedWrite, SendsAgainAtTheEpochOfTheReplica) {
  ExpectActions(R"(
    write ABC then DE w 3      | send B, send C
    B epoch 2                  | send B at epoch 2
    epoch 2 owners ABC         |
    B ready                    | send B
    B epoch 2                  | send D for B
    C epoch 1                  | send E for C
)");
}

TEST(ReplicatedWrite, ReplacesANodeWhoseEpochIsNotAdopted) {
  ExpectActions(R"(
    write ABC then DE w 3      | send B, send C
    B epoch 2                  | send B at epoch 2
    B not ready                | send D for B
    D leaving                  | send E for B
)");
}

TEST(ReplicatedWrite, ReplacesANodeThatNoLongerOwnsTheKey) {
  ExpectActions(R"(
    write ABC then D w 3       | send B, send C
    C epoch 2                  | send C at epoch 2
    epoch 2 owners ABE         | send E uncounted
    C ready                    | send D for C
    epoch 3 owners BCE         |
    A stored                   | decided: unreachable
)");
}

TEST(ReplicatedWrite, SendsWhatIsStoredAfterAReap) {
  ExpectActions(R"(
    write ABC then D w 2       | send B, send C
    B generation 7             | send B fresh at generation 7
    B ready                    | send B
    C failed                   | send D for C
    D generation 7             | send D for C fresh at generation 7
    D not ready                | hint for C
)");
}

TEST(ReplicatedWrite, SendsAgainWhatABatchOrAChangeCouldNotStore) {
  ExpectActions(R"(
    write ABC then D w 2       | send B, send C
    B unbatched                | send B
    C whole 3                  | send C fresh at generation 3
    C ready                    | send C
)");
}

TEST(ReplicatedWrite, NewOwnersGetTheWriteOnceAndFirst) {
  ExpectActions(R"(
    write ABC pending E w 2           | send E uncounted, send B, send C
    E stored                          |
    epoch 2 owners ABC pending EF     | send F uncounted
    F failed                          | hint for F
    epoch 3 owners ABG pending H down H | hint for H, send G uncounted
    G timed out                       | hint for G
)");
}

TEST(ReplicatedWrite, CoordinatorMergesTheWriteAsANewOwner) {
  ExpectActions(R"(
    write ABC then D down A at D w 2  | send B, send C
    epoch 2 owners ABC pending D      | merge
    D stored                          |
)");
}

TEST(ReplicatedWrite, AsksNoOtherNodeAfterTheDeadline) {
  ExpectActions(R"(
    write ABC then D w 3       | send B, send C
    B epoch 2                  | send B at epoch 2
    deadline                   |
    C timed out                | hint for C, decided: unreachable
    epoch 2 owners ABC pending E | hint for E
    B ready                    | hint for B
    A failed                   |
)");
}

TEST(ReplicatedWrite, AsksFewNodesAfterTheVerdict) {
  ExpectActions(R"(
    write ABC then DEFGH w 1   | send B, send C
    A stored                   | decided: met
    B failed                   | send D for B
    D failed                   | send E for B
    E failed                   | hint for B
    C failed                   | send F for C
)");
}

TEST(ShortfallOfPlan, NamesTheRequirementThatThePlanCannotMeet) {
  const ReplicaPlan plan = PlanOf({{kA, kB, kC}, {kD}}, {kB, kC});
  EXPECT_EQ(ShortfallOfPlan(plan, {3, 2, 1, 2, 2}), std::nullopt);
  EXPECT_EQ(ShortfallOfPlan(plan, {3, 3, 2, 0, 0}), (QuorumShortfall{QuorumShortfall::Which::kW, 3, 2}));
  EXPECT_EQ(ShortfallOfPlan(plan, {3, 1, 2, 3, 0}), (QuorumShortfall{QuorumShortfall::Which::kPW, 2, 1}));
  EXPECT_EQ(ShortfallOfPlan(plan, {3, 1, 0, 3, 3}), (QuorumShortfall{QuorumShortfall::Which::kDW, 3, 2}));
  EXPECT_EQ(ShortfallOfPlan(plan, {3, 1, 0, 0, 3}), (QuorumShortfall{QuorumShortfall::Which::kNodeConfirms, 3, 2}));
}

// A random write with random events, until no request is open. Checks what the header guarantees.
class RandomWrite {
 public:
  explicit RandomWrite(uint64_t seed) : rng_(seed) {
    std::vector<NodeId> nodes = NodesOf(std::string("ABCDEFGH").substr(rng_.Below(6)));
    rng_.Shuffle(&nodes);
    const size_t n = 1 + rng_.Below(std::min<size_t>(nodes.size(), 5));
    now_.owners = {nodes.begin(), nodes.begin() + static_cast<std::ptrdiff_t>(n)};
    others_ = {nodes.begin() + static_cast<std::ptrdiff_t>(n), nodes.end()};
    plan_ = PlanOf({now_.owners, others_}, Some(nodes));
    const auto up_to = [this, n] { return static_cast<uint32_t>(rng_.Below(n + 1)); };
    quorum_ = {static_cast<uint32_t>(n), std::max(1u, up_to()), up_to(), up_to(), up_to()};
  }

  // Whether there was a node to write to.
  bool Run() {
    if (plan_.targets.empty() || ShortfallOfPlan(plan_, quorum_)) return false;
    own_ = {.to = plan_.targets[rng_.Below(plan_.targets.size())]};
    write_.emplace(own_.to.node, quorum_);
    now_.epoch = 1;
    open_.push_back(own_);
    Perform(write_->Start(plan_, now_));
    while (!open_.empty() || !waiting_.empty()) {
      if (rng_.Chance(0.05)) ChangeTopology();
      if (rng_.Chance(0.02)) write_->OnDeadline();
      if (waiting_.empty() || (!open_.empty() && rng_.Chance(0.5))) {
        Reply(Take(&open_));
      } else {
        const Send request = Take(&waiting_);
        After(request, write_->OnReady(request, rng_.Chance(0.7)), {});
      }
    }
    CheckVerdict();
    CheckOwners();
    return true;
  }

 private:
  std::vector<NodeId> Some(const std::vector<NodeId>& nodes) {
    std::vector<NodeId> some;
    std::ranges::copy_if(nodes, std::back_inserter(some), [this](NodeId) { return rng_.Chance(0.2); });
    return some;
  }

  Send Take(std::vector<Send>* requests) {
    std::swap((*requests)[rng_.Below(requests->size())], requests->back());
    const Send taken = requests->back();
    requests->pop_back();
    return taken;
  }

  void ChangeTopology() {
    now_ = {now_.epoch + 1, now_.owners, Some(others_), Some(others_), now_.all_owners_satisfy_quorum};
    if (now_.owners.size() > 1 && rng_.Chance(0.3)) {
      now_.owners.pop_back();
      now_.all_owners_satisfy_quorum = true;
    }
    Perform(write_->OnTopology(now_));
  }

  void Reply(const Send& request) {
    const bool own = request.counted && request.to == own_.to;
    constexpr ReplyKind kReplies[] = {ReplyKind::kDurable,         ReplyKind::kStored,   ReplyKind::kFailed,
                                      ReplyKind::kNewerGeneration, ReplyKind::kTimedOut, ReplyKind::kOtherEpoch};
    ReplicaReply reply{kReplies[rng_.Below(own ? 3 : 6)], rng_.Below(now_.epoch + 2)};
    if (reply.kind == ReplyKind::kOtherEpoch && request.to.fallback_for) reply.kind = ReplyKind::kLeaving;
    // The coordinator then asks for it.
    if (reply.stored() && quorum_.dw > 0) reply.kind = ReplyKind::kDurable;
    const ReplicatedWrite::Actions actions = write_->OnReply(request, reply);
    // A coordinator that no longer owns the key is not counted.
    if (own && !request.to.fallback_for && !Has(now_.owners, request.to.node)) reply.kind = ReplyKind::kFailed;
    After(request, actions, reply);
  }

  void After(const Send& request, const ReplicatedWrite::Actions& actions, const ReplicaReply& reply) {
    Perform(actions);
    if (request.counted && IsOpen(request.to)) return;
    if (request.counted) outcomes_.emplace_back(request.to, reply);
    if (reply.stored()) has_.insert(OwnerOf(request.to));
  }

  static NodeId OwnerOf(const ReplicaTarget& target) { return target.fallback_for ? target.fallback_for : target.node; }

  bool IsOpen(const ReplicaTarget& to) const {
    const auto is_to = [&to](const Send& request) { return request.counted && request.to == to; };
    return std::ranges::any_of(open_, is_to) || std::ranges::any_of(waiting_, is_to);
  }

  void Perform(const ReplicatedWrite::Actions& actions) {
    for (const ReplicatedWrite::Action& action : actions) {
      std::visit([this](const auto& one) { Perform(one); }, action);
    }
    const bool known = write_->verdict() != Verdict::kUndecided;
    EXPECT_EQ(verdict_.has_value(), known);
    if (verdict_) EXPECT_EQ(write_->verdict(), *verdict_) << "a verdict is final";
  }
  void Perform(const Send& request) {
    EXPECT_EQ(request.epoch, now_.epoch);
    if (request.counted) {
      EXPECT_FALSE(IsOpen(request.to));
      for (const NodeId owner : now_.pending) EXPECT_TRUE(new_owners_.contains(owner)) << "they are sent it first";
    } else {
      new_owners_.insert(request.to.node);
    }
    open_.push_back(request);
  }
  void Perform(const ReplicatedWrite::SendAtEpoch& action) { waiting_.push_back(action.request); }
  void Perform(const ReplicatedWrite::ResendCurrent& action) { waiting_.push_back(action.request); }
  void Perform(const ReplicatedWrite::KeepHint& action) {
    has_.insert(action.owner);
    if (Has(others_, action.owner)) new_owners_.insert(action.owner);
  }
  void Perform(const ReplicatedWrite::MergeHere& /*action*/) { Perform(ReplicatedWrite::KeepHint{own_.to.node}); }
  void Perform(const ReplicatedWrite::Decided& /*action*/) {
    EXPECT_FALSE(verdict_) << "decided twice";
    verdict_ = write_->verdict();
    at_verdict_ = now_;
  }

  // The same outcomes give the same verdict in another order.
  void CheckVerdict() {
    std::set<NodeId> nodes;
    WriteTally tally(quorum_);
    for (const auto& [to, reply] : outcomes_) {
      EXPECT_TRUE(nodes.insert(to.node).second) << Letter(to.node) << " has two outcomes";
      tally.OnAsked(!to.fallback_for);
    }
    rng_.Shuffle(&outcomes_);
    for (const auto& [to, reply] : outcomes_) {
      if (reply.stored()) {
        tally.OnStored(!to.fallback_for, reply.kind == ReplyKind::kDurable);
      } else {
        tally.OnFailed(!to.fallback_for);
      }
    }
    const auto has_stored = [this](NodeId owner) {
      return std::ranges::any_of(outcomes_, [owner](const auto& outcome) {
        return outcome.first == ReplicaTarget{owner, {}} && outcome.second.stored();
      });
    };
    if (at_verdict_.all_owners_satisfy_quorum && std::ranges::all_of(at_verdict_.owners, has_stored)) {
      EXPECT_EQ(write_->verdict(), Verdict::kMet);
      EXPECT_EQ(write_->shortfall(), std::nullopt);
      return;
    }
    EXPECT_EQ(write_->verdict(), tally.verdict());
    EXPECT_EQ(write_->shortfall(), tally.shortfall());
  }

  void CheckOwners() {
    for (const NodeId owner : new_owners_) EXPECT_TRUE(has_.contains(owner)) << Letter(owner);
    const auto own = std::ranges::find(outcomes_, own_.to, &std::pair<ReplicaTarget, ReplicaReply>::first);
    ASSERT_NE(own, outcomes_.end());
    for (const ReplicaTarget& target : plan_.targets) {
      if (target == own_.to && !own->second.stored()) continue;
      EXPECT_TRUE(has_.contains(OwnerOf(target))) << Letter(OwnerOf(target));
    }
  }

  Rng rng_;
  WriteOwners now_;
  std::vector<NodeId> others_;  // They may become owners.
  ReplicaPlan plan_;
  WriteQuorum quorum_;
  Send own_;  // The coordinator's own write.
  std::optional<ReplicatedWrite> write_;
  std::vector<Send> open_, waiting_;
  std::vector<std::pair<ReplicaTarget, ReplicaReply>> outcomes_;
  std::set<NodeId> has_;         // Owners that stored the write, or for which there is a hint.
  std::set<NodeId> new_owners_;  // That were sent the write, or for which there is a hint.
  std::optional<Verdict> verdict_;
  WriteOwners at_verdict_;
};

TEST(ReplicatedWrite, KeepsItsGuaranteesForRandomEvents) {
  int writes = 0;
  for (uint64_t seed = 1; seed <= 20'000; ++seed) {
    writes += RandomWrite(seed).Run() ? 1 : 0;
    ASSERT_FALSE(HasFailure()) << "seed " << seed;
  }
  EXPECT_GT(writes, 5'000);
}

}  // namespace
}  // namespace dynamo
