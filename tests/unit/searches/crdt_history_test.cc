// Random histories of one counter or set on several replicas, compared with a model that lists what each operation adds
// and what it has seen and removes. Operations and whole states are lost, repeated and late; replicas crash, lose their
// disks, and remove the deleted value while others still have it.
#include <gtest/gtest.h>

#include <algorithm>
#include <bitset>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/base/rng.h"
#include "node/core/crdt/crdt_codec.h"
#include "node/core/crdt/crdt_state.h"

namespace dynamo {
namespace {

constexpr size_t kSteps = 80;
constexpr size_t kReplicas = 3;
constexpr const char* kElements[] = {"a", "b", "c"};

// Rules that users of the data types must keep.
enum class Mistake : uint8_t {
  kNone,
  kActorReused,        // After a crash or a lost disk.
  kFloorIgnored,       // An actor begins again at 1 once its operations are reaped.
  kOldMessages,        // Messages from before reaping are still accepted.
  kContextApplied,     // What a client has seen counts as applied.
  kHeadAlone,          // A joined head is stored without its elements.
  kElementsForgotten,  // A delete is applied only to the elements that are at hand.
};

using Operations = std::bitset<2 * kSteps>;  // By number.
using Additions = std::bitset<8 * kSteps>;   // Of elements, or increments of a counter.

struct Addition {
  size_t element = 0;
  int64_t amount = 0;
};
struct Written {
  CrdtOperation operation;
  Operations included;  // On counters also the earlier ones of the actor.
  Additions added, removed;
};
struct HeldState {
  CrdtState state;
  Operations seen;
};

class DataHistory {
 public:
  DataHistory(uint64_t seed, Mistake mistake)
      : random_(seed), mistake_(mistake), type_(static_cast<CrdtType>(1 + seed % 3)), replicas_(kReplicas) {
    for (Replica& replica : replicas_) {
      Lose(replica);
      Restart(replica);
    }
  }

  // Returns the first error, or an empty string.
  std::string Run() {
    for (size_t step = 0; step < kSteps && error_.empty(); ++step) {
      Replica& replica = Any(replicas_);
      Step(replica);
      Check(replica);
      if (!error_.empty()) error_ = "step " + std::to_string(step) + ": " + error_;
    }
    if (error_.empty()) Exchange();
    for (const Replica& replica : replicas_) {
      Check(replica);
      Expect(EncodeState(replica.held.state) == EncodeState(replicas_[0].held.state), "replicas do not converge");
    }
    return error_;
  }
  int reaped() const { return reaped_; }

 private:
  struct Replica {
    HeldState held, disk;
    ActorId actor;
    uint64_t floor = 0;
    Operations operations;      // Of its actor,
    Additions increments;       // and those of a counter.
    std::optional<Bytes> reap;  // The state that it is told to remove.
  };
  struct Message {
    size_t to = 0;
    std::optional<size_t> operation;  // Otherwise a state.
    HeldState held;
  };

  template <class T>
  T& Any(std::vector<T>& items) {
    return items[random_.Below(items.size())];
  }
  void Expect(bool holds, const char* error) {
    if (!holds && error_.empty()) error_ = error;
  }

  void Lose(Replica& replica) {
    replica.held = {};
    replica.held.state.head.type = type_;
    replica.disk = replica.held;
  }
  void Restart(Replica& replica) {
    replica.held = replica.disk;
    if (mistake_ == Mistake::kActorReused && replica.actor != ActorId{}) return;
    replica.actor = {++actors_};
    replica.floor = 0;
    replica.operations.reset();
    replica.increments.reset();
  }

  void Step(Replica& replica) {
    const uint64_t what = random_.Below(100);
    if (what < 35) return Write(replica);
    if (what < 70) return Deliver();
    if (what < 78) return Send({random_.Below(kReplicas), {}, replica.held});
    if (what < 86) return Read(replica);
    if (what < 90) return void(replica.disk = replica.held);
    if (what < 93) return Restart(replica);
    if (what < 94) return Lose(replica), Restart(replica);
    if (what < 96) return BeginReaping();
    Reap(replica);
  }

  // The context of a read has what one or two replicas have seen.
  void Read(const Replica& replica) {
    HeldState read = replica.held;
    if (random_.Chance(0.5)) Merge(&read, Any(replicas_).held);
    if (contexts_.size() == 4) contexts_.erase(contexts_.begin());
    contexts_.push_back(std::move(read));
  }

  CrdtChange AnyChange() {
    CrdtChange change{type_, 0, {}, {}, random_.Chance(0.12)};
    if (change.clear) return change;
    if (type_ == CrdtType::kCounter) change.increment = random_.Between(-2, 5);
    if (type_ == CrdtType::kCounter) return change;
    for (const char* element : kElements) {
      if (random_.Chance(0.4)) change.add.emplace_back(element);
      if (type_ == CrdtType::kSet && random_.Chance(0.3)) change.remove.emplace_back(element);
    }
    return change;
  }

  void Write(Replica& replica) {
    const CrdtChange change = AnyChange();
    const HeldState* context = !contexts_.empty() && random_.Chance(0.4) ? &Any(contexts_) : nullptr;
    std::optional<DotSet> seen;
    if (context != nullptr) seen = context->state.head.applied;
    CrdtState& state = replica.held.state;
    if (mistake_ == Mistake::kContextApplied && seen) {
      state.head.applied.Join(*seen);
      replica.held.seen |= context->seen;
    }
    const CrdtElements named = Named(change, state.elements);
    const uint64_t floor = mistake_ == Mistake::kFloorIgnored ? 0 : replica.floor;
    Result<CrdtOperation> operation = CreateOperation(state.head, named, change, seen, replica.actor, floor, {});
    if (!operation) {
      const bool knows_all = context == nullptr || (context->seen & ~replica.held.seen).none();
      Expect(operation.error().code == Errc::kConflict && !knows_all, "an operation is rejected");
      return;
    }
    const size_t number = Store(replica, std::move(*operation), Describe(replica, change, context));
    for (size_t to = 0; to < kReplicas; ++to) {
      if (&replicas_[to] != &replica && random_.Chance(0.8)) Send({to, number, {}});
    }
  }

  size_t Store(Replica& replica, CrdtOperation operation, Written written) {
    const size_t number = written_.size();
    replica.operations.set(number);
    if (type_ == CrdtType::kCounter) written.included = replica.operations;
    written.included.set(number);
    written.operation = std::move(operation);
    written_.push_back(std::move(written));
    Receive(replica, number);
    return number;
  }

  // What the operation adds and removes, from lists alone.
  Written Describe(Replica& replica, const CrdtChange& change, const HeldState* context) {
    Written written;
    const Additions alive = Alive(replica.held.seen);
    const Additions seen = context != nullptr ? Added(context->seen) : ~Additions();
    if (change.clear) {
      const bool of_context = context != nullptr && type_ != CrdtType::kCounter;
      written.removed = of_context ? seen : Added(replica.held.seen) | Removed(replica.held.seen);
      return written;
    }
    if (type_ == CrdtType::kCounter) {
      replica.increments.set(additions_.size());
      additions_.push_back({0, change.increment});
      written.added = replica.increments;
      written.removed = Removed(replica.held.seen);
      return written;
    }
    for (size_t element = 0; element < std::size(kElements); ++element) {
      const bool added = std::ranges::count(change.add, kElements[element]) > 0;
      if (!added && std::ranges::count(change.remove, kElements[element]) == 0) continue;
      for (size_t i = 0; i < additions_.size(); ++i) {
        if (alive[i] && additions_[i].element == element && (added || seen[i])) written.removed.set(i);
      }
      if (!added) continue;
      written.added.set(additions_.size());
      additions_.push_back({element, 0});
    }
    return written;
  }

  void Send(Message message) { messages_.push_back(std::move(message)); }
  void Deliver() {
    if (messages_.empty()) return;
    const size_t index = random_.Below(messages_.size());
    const Message message = messages_[index];
    if (random_.Chance(0.8)) messages_.erase(messages_.begin() + static_cast<std::ptrdiff_t>(index));
    Replica& replica = replicas_[message.to];
    if (message.operation) {
      Receive(replica, *message.operation);
    } else {
      Merge(&replica.held, message.held);
    }
    Check(replica);
  }

  static CrdtElements Named(const CrdtChange& change, const CrdtElements& elements) {
    CrdtElements named;
    for (const auto* list : {&change.add, &change.remove}) {
      for (const Bytes& element : *list) {
        if (const auto at = elements.find(element); at != elements.end()) named.insert(*at);
      }
    }
    return named;
  }

  // Applies the operation to the whole state, and again to the elements that it names.
  void Receive(Replica& replica, size_t number) {
    const CrdtOperation& operation = written_[number].operation;
    CrdtState& state = replica.held.state;
    CrdtState part{state.head, {}}, rest = state;
    for (const ElementChange& change : operation.elements) {
      if (auto record = rest.elements.extract(change.element)) part.elements.insert(std::move(record));
    }
    if (NeedsAllElements(operation) && mistake_ != Mistake::kElementsForgotten) part.elements.merge(rest.elements);
    const Bytes before = EncodeState(state);
    const bool applied = Apply(operation, &state.head, &state.elements);
    Expect(applied != replica.held.seen[number], "an operation is applied twice, or not at all");
    Expect(Apply(operation, &part.head, &part.elements) == applied, "applied only to a part, or only to the whole");
    part.elements.merge(rest.elements);
    Expect(part == state, "the elements that an operation names are not enough");
    Expect(JoinEncodedCrdts(EncodeOperation(operation), before) == EncodeState(state), "the encoded join differs");
    replica.held.seen |= written_[number].included;
  }

  void Merge(HeldState* into, const HeldState& from) {
    CrdtState joined = Join(into->state, from.state);
    Expect(joined == Join(from.state, into->state), "the join is not commutative");
    Expect(joined == Join(joined, from.state), "the join is not idempotent");
    if (mistake_ == Mistake::kHeadAlone) joined.elements = into->state.elements;
    into->state = std::move(joined);
    into->seen |= from.seen;
  }

  // All replicas have the same deleted state. Messages from before are rejected from now on.
  void BeginReaping() {
    Replica& replica = Any(replicas_);
    Exchange();
    const CrdtChange change{type_, 0, {}, {}, true};
    auto operation = CreateOperation(replica.held.state.head, {}, change, {}, replica.actor, replica.floor, {});
    Store(replica, std::move(*operation), Describe(replica, change, nullptr));
    Exchange();
    if (mistake_ != Mistake::kOldMessages) messages_.clear();
    const Operations written = replica.held.seen;
    for (Replica& each : replicas_) {
      Expect(each.held.state.head.absent(), "a deleted value is there");
      each.disk = each.held;
      each.reap = EncodeState(each.held.state);
      if (random_.Chance(0.4)) Reap(each);
    }
    gone_ |= Added(written) | Removed(written);
  }
  void Reap(Replica& replica) {
    if (!replica.reap || EncodeState(replica.held.state) != *replica.reap) return;
    const uint64_t last = replica.held.state.head.applied.Last(replica.actor);
    replica.floor = std::max(replica.floor, last + random_.Below(3));
    replica.operations.reset();
    replica.increments.reset();
    Lose(replica);
    ++reaped_;
  }

  void Exchange() {
    for (int round = 0; round < 2; ++round) {
      for (Replica& replica : replicas_) {
        for (const Replica& other : replicas_) Merge(&replica.held, other.held);
      }
    }
  }

  template <class Member>
  Additions Union(const Operations& seen, Member member) const {
    Additions all;
    for (size_t number = 0; number < written_.size(); ++number) {
      if (seen[number]) all |= written_[number].*member;
    }
    return all;
  }
  Additions Added(const Operations& seen) const { return Union(seen, &Written::added); }
  Additions Removed(const Operations& seen) const { return Union(seen, &Written::removed); }
  Additions Alive(const Operations& seen) const { return Added(seen) & ~Removed(seen); }

  CrdtValue Expected(const Additions& alive) const {
    CrdtValue value{type_, 0, {}};
    std::bitset<std::size(kElements)> present;
    for (size_t i = 0; i < additions_.size(); ++i) {
      if (!alive[i]) continue;
      value.counter += additions_[i].amount;
      present.set(additions_[i].element);
    }
    for (size_t element = 0; element < present.size() && type_ != CrdtType::kCounter; ++element) {
      if (present[element]) value.elements.emplace_back(kElements[element]);
    }
    return value;
  }

  void Check(const Replica& replica) {
    const HeldState& held = replica.held;
    const Additions alive = Alive(held.seen);
    Expect(ValueOf(held.state) == Expected(alive), "the value is not that of the operations");
    Expect(held.state.head.absent() == alive.none(), "the head does not know whether there is a value");
    Expect((alive & gone_).none(), "a reaped value is back");
    const Bytes encoded = EncodeState(held.state);
    Expect(DecodeState(encoded) == held.state, "the state is not what was encoded");
    for (const Replica& other : replicas_) {
      Expect(other.held.seen != held.seen || other.held.state == held.state, "same operations, other states");
      if (!held.state.head.applied.Contains(other.held.state.head.applied)) continue;
      Expect(ValueOf(Join(held.state, other.held.state)) == ValueOf(held.state), "more operations, less state");
    }
  }

  Rng random_;
  Mistake mistake_;
  CrdtType type_;
  std::vector<Replica> replicas_;
  std::vector<Message> messages_;
  std::vector<HeldState> contexts_;
  std::vector<Written> written_;
  std::vector<Addition> additions_;
  Additions gone_;  // Deleted before reaping.
  uint64_t actors_ = 0;
  int reaped_ = 0;
  std::string error_;
};

struct HistoryOutcome {
  std::string error;
  int reaped = 0;
};

HistoryOutcome RunUntilWrong(Mistake mistake, uint64_t seeds) {
  HistoryOutcome outcome;
  for (uint64_t seed = 1; seed <= seeds && outcome.error.empty(); ++seed) {
    DataHistory history(seed, mistake);
    outcome.error = history.Run();
    if (!outcome.error.empty()) outcome.error += ", seed " + std::to_string(seed);
    outcome.reaped += history.reaped();
  }
  return outcome;
}

TEST(DataHistories, HaveTheValueOfTheirOperations) {
  const HistoryOutcome outcome = RunUntilWrong(Mistake::kNone, 100);
  EXPECT_EQ(outcome.error, "");
  EXPECT_GT(outcome.reaped, 100);
}

TEST(DataHistories, FindEachMistake) {
  for (const Mistake mistake : {Mistake::kActorReused, Mistake::kFloorIgnored, Mistake::kOldMessages,
                                Mistake::kContextApplied, Mistake::kHeadAlone, Mistake::kElementsForgotten}) {
    EXPECT_NE(RunUntilWrong(mistake, 300).error, "") << "mistake " << static_cast<int>(mistake);
  }
}

}  // namespace
}  // namespace dynamo
