#include "tests/oracle/serializable.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <limits>
#include <set>
#include <utility>

namespace dynamo::oracle {
namespace {

// A transaction without an outcome matters only if another one has read what it wrote. It may then have run at any time
// after it began.
std::vector<KeysTransaction> ThoseThatRan(std::vector<KeysTransaction> history) {
  std::set<uint64_t> seen;
  for (const KeysTransaction& one : history) {
    if (one.outcome != Outcome::kOk) continue;
    for (const auto& [key, value] : one.read) seen.insert(value);
  }
  std::erase_if(history, [&seen](const KeysTransaction& one) {
    const auto is_seen = [&seen](const auto& write) { return seen.contains(write.second); };
    return one.outcome == Outcome::kFailed ||
           (one.outcome == Outcome::kUnknown && std::ranges::none_of(one.written, is_seen));
  });
  for (KeysTransaction& one : history) {
    if (one.outcome == Outcome::kOk) continue;
    one.ended = std::numeric_limits<uint64_t>::max();
    one.read.clear();
  }
  std::ranges::sort(history, {}, &KeysTransaction::begun);
  return history;
}

class OrderSearch {
 public:
  explicit OrderSearch(std::vector<KeysTransaction> history) : history_(std::move(history)) {}

  std::string Run() const {
    std::set<State> visited;
    State furthest;
    for (std::vector<State> open(1); !open.empty();) {
      const State state = std::move(open.back());
      open.pop_back();
      if (state.begun == history_.size() && state.running.empty()) return "";
      if (state.ordered() >= furthest.ordered()) furthest = state;
      for (State& next : StatesAfter(state)) {
        if (visited.insert(next).second) open.push_back(std::move(next));
      }
    }
    return Describe(WithAllThatMayRun(furthest));
  }

 private:
  struct State {
    size_t begun = 0;          // All transactions before this one are ordered, or running.
    std::set<size_t> running;  // Places in the history.
    KeysTransaction::Values values;

    size_t ordered() const { return begun - running.size(); }
    friend auto operator<=>(const State&, const State&) = default;
  };

  // The next one has begun before any of the others has ended.
  State WithAllThatMayRun(State state) const {
    uint64_t first_end = std::numeric_limits<uint64_t>::max();
    for (const size_t place : state.running) first_end = std::min(first_end, history_[place].ended);
    for (; state.begun < history_.size() && history_[state.begun].begun < first_end; ++state.begun) {
      state.running.insert(state.begun);
      first_end = std::min(first_end, history_[state.begun].ended);
    }
    return state;
  }

  std::vector<State> StatesAfter(const State& before) const {
    const State state = WithAllThatMayRun(before);
    const auto is_current = [&state](const auto& read) {
      const auto found = state.values.find(read.first);
      return read.second == (found == state.values.end() ? 0 : found->second);
    };
    std::vector<State> after;
    for (const size_t place : state.running) {
      const KeysTransaction& next = history_[place];
      if (!std::ranges::all_of(next.read, is_current)) continue;
      State ran = state;
      ran.running.erase(place);
      for (const auto& [key, value] : next.written) ran.values[key] = value;
      // A read loses nothing by coming first.
      if (next.written.empty()) return {std::move(ran)};
      after.push_back(std::move(ran));
    }
    // The search goes on with the last state, so it first tries the transaction that began first.
    std::ranges::reverse(after);
    return after;
  }

  std::string Describe(const State& state) const {
    std::string text =
        fmt::format("no order explains the reads: after {} transactions the keys are {}, and next would be",
                    state.ordered(), state.values);
    for (const size_t place : state.running) {
      const KeysTransaction& one = history_[place];
      text += fmt::format(" {} that read {} and wrote {};", one.what, one.read, one.written);
    }
    return text;
  }

  std::vector<KeysTransaction> history_;
};

}  // namespace

std::string CheckStrictlySerializable(std::vector<KeysTransaction> history) {
  return OrderSearch(ThoseThatRan(std::move(history))).Run();
}

}  // namespace dynamo::oracle
