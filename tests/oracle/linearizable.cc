#include "tests/oracle/linearizable.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

namespace dynamo::oracle {
namespace {

std::string CompareFound(const Execution& execution, GroupValues state) {
  for (const auto& [key, value] : execution.found) {
    if (state[key] != value)
      return fmt::format("call {} has found {} in {}, instead of {}", execution.call, value, key, state[key]);
  }
  return {};
}

}  // namespace

struct GroupHistory::Order {
  std::map<ExecutionId, size_t> places{{0, 0}};
  std::vector<GroupValues> states{1};  // By place.
};

uint64_t GroupHistory::Begin(bool stale) {
  calls_.push_back({.stale = stale, .replies_before = replied_.size()});
  return calls_.size() - 1;
}

ExecutionId GroupHistory::Add(Execution execution) {
  executions_.push_back(std::move(execution));
  return executions_.size();
}

void GroupHistory::OnReply(uint64_t call, ExecutionId execution) {
  calls_.at(call).reply = execution;
  replied_.push_back(call);
}

std::string GroupHistory::Check(ExecutionId last) const {
  Order order;
  const std::string wrong = Replay(last, &order);
  return wrong.empty() ? CheckReplies(order) : wrong;
}

std::string GroupHistory::Replay(ExecutionId last, Order* order) const {
  std::vector<ExecutionId> writes;
  for (ExecutionId id = last; id != 0; id = execution(id).ledger) writes.push_back(id);
  std::ranges::reverse(writes);
  std::set<uint64_t> done;
  uint64_t version = 0;
  for (const ExecutionId id : writes) {
    const Execution& write = execution(id);
    const Call& call = calls_.at(write.call);
    if (!done.insert(write.call).second) return fmt::format("call {} has taken effect twice", write.call);
    if (call.refused || (call.reply != 0 && call.reply != id))
      return fmt::format("call {} has an effect that its reply denies", write.call);
    if (write.version <= std::exchange(version, write.version))
      return fmt::format("call {} has no higher version than the write before", write.call);
    GroupValues state = order->states.back();
    if (std::string wrong = CompareFound(write, state); !wrong.empty()) return wrong;
    for (const auto& [key, value] : write.written) state[key] = value;
    order->places[id] = order->states.size();
    order->states.push_back(std::move(state));
  }
  return {};
}

std::string GroupHistory::CheckReplies(const Order& order) const {
  std::vector<size_t> shown{0};  // By the number of replies: the last place that these have shown.
  for (const uint64_t number : replied_) {
    const Call& call = calls_[number];
    const Execution& reply = execution(call.reply);
    if (reply.call != number) return fmt::format("call {} has the reply of call {}", number, reply.call);
    const auto is_unknown = [&order](const auto& entry) { return !order.places.contains(entry.second); };
    if (!order.places.contains(reply.ledger) || std::ranges::any_of(reply.found, is_unknown))
      return fmt::format("call {} has seen a write that was lost, or never decided", number);
    const bool writes = !reply.written.empty();
    if (writes && !order.places.contains(call.reply))
      return fmt::format("call {} was acknowledged, and is lost", number);
    const size_t place = order.places.at(reply.ledger);
    shown.push_back(std::max(shown.back(), place + (writes ? 1 : 0)));
    if (call.stale) continue;
    if (place < shown[call.replies_before])
      return fmt::format("call {} has missed a write that was shown before it began", number);
    if (std::string wrong = CompareFound(reply, order.states[place]); !wrong.empty()) return wrong;
  }
  return {};
}

}  // namespace dynamo::oracle
