// Messages, hints, and shared parts of steps.
#include <fmt/format.h>

#include <algorithm>
#include <variant>

#include "common/base/check.h"
#include "tests/checker/model.h"

namespace dynamo::checker {
namespace {

std::string_view Word(MessageKind kind) {
  switch (kind) {
    case MessageKind::kPut: return "put";
    case MessageKind::kHandoff: return "handed-off hint";
    case MessageKind::kRepair: return "repair";
    case MessageKind::kNone: break;
  }
  return "?";
}

}  // namespace

void Model::Deliveries(const State& state) {
  for (size_t at = 0; at < state.messages.size(); ++at) {
    const Message& message = state.messages[at];
    if (message.kind == MessageKind::kNone) continue;
    const auto name = [&] {
      const std::string hint = message.hint_for == 0 ? "" : " (a hint for " + NameOf(message.hint_for) + ")";
      return fmt::format("the {} of {} to {}{}", Word(message.kind), objects_.Text(message.object), NameOf(message.to),
                         hint);
    };
    if (state.up(message.to)) Deliver(at, state);
    State lost = state;
    Lose(at, &lost);
    Take(lost, [&] { return name() + " is lost"; });
    if (message.from == 0 || message.kind != MessageKind::kPut) continue;
    if (MessageCount(state) > scope_.outstanding) continue;
    // The sender has given up, but the message may still arrive.
    State late = state;
    Failed(message, ReplicaReply::Kind::kTimedOut, &late);
    late.messages[at].from = late.messages[at].write = 0;
    Take(late, [&] { return name() + " is given up while on its way"; });
  }
}

void Model::Deliver(size_t at, const State& state) {
  const Message message = state.messages[at];
  const auto name = [&] {
    const std::string hint = message.hint_for == 0 ? "" : " (a hint for " + NameOf(message.hint_for) + ")";
    return fmt::format("{} gets the {} of {}{}", NameOf(message.to), Word(message.kind), objects_.Text(message.object),
                       hint);
  };
  State next = state;
  Apply(message, &next);
  State unanswered = next;
  if (message.from != 0) {
    if (rules_.On(Rule::kAckAfterSync)) Sync(message.to, &next);
    Answered(message, &next);
    State twice = next;
    RemoveMessage(at, &next);
    Take(next, [&] { return name() + " and acknowledges it"; });
    if (state.duplicates > 0 && MessageCount(state) <= scope_.outstanding) {
      --twice.duplicates;
      twice.messages[at].from = twice.messages[at].write = 0;
      Take(twice, [&] { return name() + " and acknowledges it; a duplicate is on its way"; });
    }
  }
  // The write is not synced, and the response, if one is awaited, is lost.
  Lose(at, &unanswered);
  Take(unanswered, [&] { return name() + (message.from == 0 ? "" : ", unsynced; the answer is lost"); });
}

void Model::Lose(size_t at, State* next) {
  const Message message = next->messages[at];
  if (message.kind == MessageKind::kPut && message.from != 0) Failed(message, ReplicaReply::Kind::kFailed, next);
  RemoveMessage(at, next);
}

void Model::Apply(const Message& message, State* next) {
  if (message.hint_for != 0) return KeepHint(message.to, message.hint_for, message.object, next);
  Receive(message.to, message.object, next);
}

void Model::Receive(NodeNo node, ObjectNo object, State* next) {
  ObjectNo& memory = next->node(node).memory;
  if (!rules_.On(Rule::kReplicaPutJoins)) {
    memory = object;
  } else if (!rules_.On(Rule::kJoinKeepsSiblings) && objects_.live(object) > objects_.live(memory)) {
    memory = object;
  } else if (rules_.On(Rule::kJoinKeepsSiblings)) {
    memory = objects_.Receive(memory, object);
  }
}

void Model::Answered(const Message& message, State* next) {
  if (message.kind == MessageKind::kHandoff) {
    DropHints(message.from, message.to, message.object, next);
  } else if (Op* op = FindOp(message.write, next)) {
    Stored(op, message.to, next);
  }
}

WriteOwners Model::OwnersNow() const {
  WriteOwners now;
  now.epoch = 1;
  for (NodeNo node = 1; IsOwner(node); ++node) now.owners.push_back(NodeId{node});
  return now;
}

// Replies that were failures leave no trace in it but the fallbacks that are used up.
ReplicatedWrite Model::WriteOf(const Op& op, const State& state, uint32_t pw) const {
  std::vector<ReplicaTarget> stored, open;
  const auto target = [this](NodeNo node) { return ReplicaTarget{{node}, {IsOwner(node) ? 0u : 1u}}; };
  for (NodeNo node = 1; node <= scope_.nodes; ++node) {
    if (HasBit(op.stored, node)) stored.push_back(target(node));
  }
  std::vector<ReplicaTarget>& own = HasBit(op.stored, op.coordinator) ? stored : open;
  if (!HasBit(op.stored, op.coordinator)) own.push_back(target(op.coordinator));
  for (int extra = 0; extra < op.extra; ++extra) own.push_back({{op.coordinator}, {1}});
  for (const Message& message : state.messages) {
    const bool waits = message.kind == MessageKind::kPut && message.from != 0 && message.write == op.write;
    if (waits && !HasBit(op.stored, message.to)) open.push_back({{message.to}, {message.hint_for}});
  }
  ReplicaPlan plan{open, {}, {}};
  plan.targets.insert(plan.targets.end(), stored.begin(), stored.end());
  for (const NodeNo node : op.fallbacks) {
    if (node != 0) plan.fallbacks.push_back(NodeId{node});
  }
  ReplicatedWrite write(NodeId{op.coordinator},
                        {.n = static_cast<uint32_t>(scope_.n), .w = 2, .pw = pw, .dw = 0, .node_confirms = 0});
  write.Start(plan, OwnersNow());
  for (const ReplicaTarget& to : open) {
    const bool slow = HasBit(op.slow, static_cast<int>(to.node.value)) && write.verdict() == Verdict::kUndecided;
    if (slow) write.OnReply({.to = to}, {ReplicaReply::Kind::kTimedOut});
  }
  for (const ReplicaTarget& to : stored) write.OnReply({.to = to}, {ReplicaReply::Kind::kDurable});
  return write;
}

void Model::Perform(const ReplicatedWrite::Actions& actions, Op* op, State* next) {
  for (const ReplicatedWrite::Action& action : actions) {
    if (const auto* hint = std::get_if<ReplicatedWrite::KeepHint>(&action)) {
      KeepHint(op->coordinator, static_cast<NodeNo>(hint->owner.value), op->object, next);
    }
    const auto* send = std::get_if<ReplicatedWrite::Send>(&action);
    if (send == nullptr) continue;
    const auto to = static_cast<NodeNo>(send->to.node.value);
    if (send->uses_client_deadline) op->slow |= Bit(to);
    if (op->fallbacks[0] == to) op->fallbacks = {op->fallbacks[1], 0};
    AddMessage({MessageKind::kPut, op->coordinator, to, static_cast<NodeNo>(send->to.fallback_for.value), op->write, 0,
                op->object},
               next);
  }
}

void Model::Failed(const Message& request, ReplicaReply::Kind why, State* next) {
  Op* op = FindOp(request.write, next);
  if (op == nullptr) return;
  Perform(WriteOf(*op, *next).OnReply({.to = {{request.to}, {request.hint_for}}}, {why}), op, next);
}

void Model::Stored(Op* op, NodeNo node, State* next) {
  op->stored |= Bit(node);
  uint8_t& acked = next->writes[op->write - 1u].acked;
  if (acked == 0 && WriteOf(*op, *next).verdict() == Verdict::kMet) {
    acked = kAcked;
    DYNAMO_CHECK(AddContext(op->object, next));
  }
  if (WriteOf(*op, *next, /*pw=*/2).verdict() == Verdict::kMet) acked |= kAckedByOwners;
}

void Model::Handoffs(const State& state) {
  for (NodeNo from = 1; from <= scope_.nodes; ++from) {
    const Node& node = state.node(from);
    for (uint8_t i = 0; state.up(from) && i < node.hint_count; ++i) {
      const HeldHint& hint = node.hints[i];
      if ((hint.where & kInMemory) == 0 || !state.up(hint.owner)) continue;
      const Message message{MessageKind::kHandoff, from, hint.owner, 0, 0, 0, hint.object};
      State next = state;
      if (std::ranges::count(state.messages, message) > 0) continue;
      AddMessage(message, &next);
      Take(next, [&] {
        return fmt::format("{} sends its hint of {} to {}", NameOf(from), objects_.Text(hint.object),
                           NameOf(hint.owner));
      });
    }
  }
}

void Model::KeepHint(NodeNo number, NodeNo owner, ObjectNo object, State* next) {
  Node& node = next->node(number);
  std::vector<ObjectNo> existing;
  std::vector<HeldHint*> places;
  for (uint8_t i = 0; i < node.hint_count; ++i) {
    HeldHint& hint = node.hints[i];
    if (hint.owner != owner || (hint.where & kInMemory) == 0) continue;
    existing.push_back(hint.object);
    places.push_back(&hint);
  }
  const Objects::Admission& admission = objects_.Admit(object, existing);
  if (!admission.needed) return;
  const bool overwrites = !rules_.On(Rule::kHintsBesideEachOther);
  for (size_t i = 0; i < places.size(); ++i) {
    if (overwrites || HasBit(admission.superseded, static_cast<int>(i) + 1)) {
      places[i]->where &= static_cast<uint8_t>(~kInMemory);
    }
  }
  const auto end = node.hints.begin() + node.hint_count;
  const auto same = std::find_if(node.hints.begin(), end,
                                 [&](const HeldHint& hint) { return hint.owner == owner && hint.object == object; });
  if (same != end) {
    same->where |= kInMemory;
  } else {
    DYNAMO_CHECK(node.hint_count < kHintsMax);
    node.hints[node.hint_count++] = {owner, kInMemory, object};
  }
  Forget(number, next);
}

void Model::DropHints(NodeNo number, NodeNo owner, ObjectNo sent, State* next) {
  Node& node = next->node(number);
  bool dropped = false;
  for (uint8_t i = 0; i < node.hint_count; ++i) {
    HeldHint& hint = node.hints[i];
    const bool exact = rules_.On(Rule::kExactHintAck);
    const bool delivered = exact ? objects_.IsDelivered(owner, sent, hint.owner, hint.object) : hint.owner == owner;
    if (!delivered || (hint.where & kInMemory) == 0) continue;
    hint.where &= static_cast<uint8_t>(~kInMemory);
    dropped = true;
  }
  const bool retires = dropped && !KeepsActorAfterDelivery(IsOwner(number));
  if (retires && rules_.On(Rule::kNewActorAfterDelivery)) node.actor = 0;
  Forget(number, next);
}

// Forgets hints that no node has any more.
void Model::Forget(NodeNo number, State* next) {
  Node& node = next->node(number);
  uint8_t kept = 0;
  for (uint8_t i = 0; i < node.hint_count; ++i) {
    if (node.hints[i].where != 0) node.hints[kept++] = node.hints[i];
  }
  for (uint8_t i = kept; i < node.hint_count; ++i) node.hints[i] = {};
  node.hint_count = kept;
}

ObjectNo Model::LocalState(NodeNo number, const State& state) {
  const Node& node = state.node(number);
  ObjectNo joined = node.memory;
  if (!rules_.On(Rule::kOwnHintsJoined)) return joined;
  for (uint8_t i = 0; i < node.hint_count; ++i) {
    if ((node.hints[i].where & kInMemory) != 0) joined = objects_.Join(joined, node.hints[i].object);
  }
  return joined;
}

}  // namespace dynamo::checker
