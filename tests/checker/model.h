// The steps that can follow a state, and the properties of each state: one key on a few nodes. All decisions are
// made by the functions of the store.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "node/core/replication/own_role.h"
#include "node/core/replication/replicated_write.h"
#include "tests/checker/objects.h"
#include "tests/checker/rules.h"
#include "tests/checker/state.h"

namespace dynamo::checker {

struct Step {
  State next;
  std::string text;
};

class Model {
 public:
  Model(const Scope& scope, Rules rules);

  State Initial() const;
  // `with_text`: with a description for people, which costs more than the step.
  void Steps(const State& state, bool with_text, std::vector<Step>* steps);
  // The property that the state breaks; kNone: none.
  Property Check(const State& state);
  const Scope& scope() const { return scope_; }
  Objects& objects() { return objects_; }

 private:
  // The nodes that take part if a coordinator considers the nodes in `unavailable` down.
  struct Plan {
    NodeNo coordinator;
    uint8_t unavailable;
    PlanWithRole replicas;
    LocalWrite local;
  };
  using Text = std::function<std::string()>;
  // If a step leaves more messages in flight than the scope allows, some of them arrive or are lost at once.
  void Take(const State& taken, const Text& text);
  void MakePlans();
  bool Believable(const Plan& plan, const State& state) const;
  bool IsOwner(NodeNo node) const { return node <= scope_.n; }
  static std::string NameOf(NodeNo node) { return std::string(1, static_cast<char>('A' + node - 1)); }
  std::string PlanText(const Plan& plan) const;

  // ---- Clients
  void Puts(const State& state);
  void PutsAt(const Plan& plan, const State& state);
  void HalfwayPuts(const State& state);
  // False: too many puts are waiting.
  bool ApplyWrite(const Plan& plan, ObjectNo before, ObjectNo context, bool tombstone, State* next);
  void FailedLocalRead(const Plan& plan, const State& state);
  std::string PutText(const Plan& plan, const State& next) const;
  void Reads(const State& state);
  // Progress of a read.
  struct Reading {
    std::vector<ReadPart> parts;
    std::vector<ReplicaTarget> targets, asked;
    std::vector<NodeId> fallbacks;
    int lost = 0;
    NodeNo read_error = 0;
  };
  void ReadOn(const Plan& plan, const State& state, Reading reading);
  void EndRead(const Plan& plan, const State& state, const Reading& reading);

  // ---- Network, hints, repair
  void Deliveries(const State& state);
  void Deliver(size_t at, const State& state);
  void Lose(size_t at, State* next);
  void Apply(const Message& message, State* next);
  void Answered(const Message& message, State* next);
  void Handoffs(const State& state);

  // ---- Faults and the disk
  void Faults(const State& state);
  void Syncs(const State& state);

  // ---- Parts of steps
  // The store's state machine for a put, at the point that the put has reached.
  ReplicatedWrite WriteOf(const Op& op, const State& state, uint32_t pw = 0) const;
  WriteOwners OwnersNow() const;
  void Perform(const ReplicatedWrite::Actions& actions, Op* op, State* next);
  void Stored(Op* op, NodeNo node, State* next);
  // The request is still in `next`.
  void Failed(const Message& request, ReplicaReply::Kind why, State* next);
  void Sync(NodeNo node, State* next);
  void KeepHint(NodeNo node, NodeNo owner, ObjectNo object, State* next);
  void DropHints(NodeNo node, NodeNo owner, ObjectNo sent, State* next);
  void Receive(NodeNo node, ObjectNo object, State* next);
  void Forget(NodeNo node, State* next);
  ObjectNo LocalState(NodeNo node, const State& state);

  // ---- Properties
  uint8_t Past(ObjectNo object, const State& state) const;
  uint8_t Held(NodeNo node, const State& state) const;
  State Healed(const State& state);

  Scope scope_;
  Rules rules_;
  Objects objects_;
  std::vector<Plan> plans_;
  std::vector<Step>* steps_ = nullptr;
  bool with_text_ = false;
  std::string text_;  // Describes the current step.
};

}  // namespace dynamo::checker
