// Judges the history of one group of a consistent bucket type (P20), without a search.
//
// Each write also stores its own number in one further key, the *ledger*, which each call reads. So the last value of
// the ledger leads back through all writes that have taken effect, in their order.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace dynamo::oracle {

// Counts from 1. As a value, it names the execution that has written the key; 0: the key is absent.
using ExecutionId = uint64_t;
using GroupValues = std::map<std::string, ExecutionId>;

// A call may be executed several times, by different leaders.
struct Execution {
  uint64_t call = 0;
  ExecutionId ledger = 0;
  GroupValues found;
  GroupValues written = {};
  uint64_t version = 0;  // Of the writes.
};

class GroupHistory {
 public:
  // Returns the number of the call.
  uint64_t Begin(bool stale = false);
  ExecutionId next_execution() const { return executions_.size() + 1; }
  ExecutionId Add(Execution execution);
  const Execution& execution(ExecutionId id) const { return executions_.at(id - 1); }
  // The outcome of a call that does not end in one of these ways is unknown.
  void OnReply(uint64_t call, ExecutionId execution);
  void OnRefusal(uint64_t call) { calls_.at(call).refused = true; }

  // `last`: the ledger, read after all calls. Returns the first violation; empty: there is none.
  std::string Check(ExecutionId last) const;

 private:
  struct Call {
    bool stale = false, refused = false;
    size_t replies_before = 0;
    ExecutionId reply = 0;
  };
  struct Order;

  std::string Replay(ExecutionId last, Order* order) const;
  std::string CheckReplies(const Order& order) const;

  std::vector<Call> calls_;
  std::vector<Execution> executions_;
  std::vector<uint64_t> replied_;  // Calls, in the order of their replies.
};

}  // namespace dynamo::oracle
