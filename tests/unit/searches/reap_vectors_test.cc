// A model of one key that is written continuously, with old and new contexts, while rounds of tombstone removal prune
// its version vector, or remove it once it is deleted. States are sent late or twice, and nodes crash and continue with
// new actor ids. After each step every node must return the values that follow from the list of writes it has seen.
#include <gtest/gtest.h>

#include <algorithm>
#include <bitset>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/base/rng.h"
#include "node/core/reap/items.h"
#include "node/core/reap/prune.h"
#include "node/core/reap/round.h"

namespace dynamo {
namespace {

using RoundPhase = ReapRound::Phase;

constexpr size_t kOwnerCount = 3, kNodeCount = 4;  // The last one is a fallback with hints.
constexpr size_t kModelSteps = 400;

enum class VectorBug : uint8_t { kNone, kNoFloor, kNoBarrier };

// Sets of writes, by number.
using Writes = std::bitset<kModelSteps>;

struct Held {
  Object object;
  Writes seen;
};

class VectorModel {
 public:
  VectorModel(uint64_t seed, VectorBug bug)
      : rng_(seed), bug_(bug), calm_(seed % 2 == 0), nodes_(kNodeCount), replaces_(kModelSteps) {
    for (Node& node : nodes_) Retire(node);
  }

  // Returns the first error, or an empty string.
  std::string Run() {
    for (size_t step = 0; step < kModelSteps; ++step) {
      Step();
      if (std::string wrong = Check(); !wrong.empty()) return "step " + std::to_string(step) + ": " + wrong;
    }
    over_ = true;
    while (!messages_.empty()) Deliver();
    for (int i = 0; i < 3; ++i) Exchange();
    for (size_t owner = 1; owner < kOwnerCount; ++owner) {
      if (nodes_[owner].state.object != nodes_[0].state.object) return "owners do not converge";
    }
    return Check();
  }
  int cuts() const { return cuts_; }
  int removals() const { return removals_; }

 private:
  struct Node {
    Held state, disk;
    ActorId actor;
    uint64_t floor = 0;
    VersionVector cut;  // Removed recently.
    ReapGeneration generation = 0;
    bool clean = true;
    uint64_t run = 0;
  };
  struct Items {
    std::optional<Object> whole;
    VersionVector entries;
  };
  struct Message {
    enum class Kind : uint8_t { kState, kTaken, kRemove } kind;
    size_t from, to;
    Held state;
    ReapGeneration timestamp = 0;
    Items items = {};
  };

  void Retire(Node& node) {
    node.actor = ActorId{++actors_};
    node.floor = 0;
  }
  size_t AnyNode() { return rng_.Chance(0.1) ? kOwnerCount : rng_.Below(kOwnerCount); }

  void Step() {
    const uint64_t what = rng_.Below(100);
    if (what < (calm_ ? 2 : 15)) return Write(AnyNode());
    if (what < 45) return Deliver();
    if (what < 50) return Send(AnyNode(), rng_.Below(kOwnerCount));
    if (what < 54) return Read(nodes_[AnyNode()].state);
    if (what < 56) return Crash(nodes_[AnyNode()]);
    Reap();
  }

  Writes Living(const Writes& seen) const {
    Writes living = seen;
    for (size_t write = 0; write < written_; ++write) {
      if (seen[write]) living &= ~replaces_[write];
    }
    return living;
  }
  void Read(const Held& state) {
    if (contexts_.size() == 4) contexts_.erase(contexts_.begin());
    contexts_.push_back(state);
  }
  void Write(size_t at) {
    Node& node = nodes_[at];
    const size_t write = written_++;
    Held context;
    const uint64_t which = rng_.Below(contexts_.size() + 2);
    if (which == 1) context = node.state;
    if (which > 1) context = contexts_[which - 2];
    dynamo::Write put;
    put.actor = node.actor;
    put.highest_reaped_counter = node.floor;
    put.tombstone = rng_.Chance(calm_ ? 0.5 : 0.2);
    if (put.tombstone) deletes_.insert(write);
    put.content.value = std::to_string(write);
    node.state.object = PruneVector(ApplyWrite(node.state.object, ContextOf(context.object), std::move(put)), node.cut);
    replaces_[write] = Living(context.seen);
    node.state.seen |= context.seen;
    node.state.seen.set(write);
    for (size_t owner = 0; owner < kOwnerCount; ++owner) {
      if (rng_.Chance(0.8)) Send(at, owner);
    }
  }
  void Send(size_t from, size_t to) {
    if (from == to || nodes_[from].state.object.never_written()) return;
    messages_.push_back({Message::Kind::kState, from, to, nodes_[from].state, nodes_[from].generation});
  }
  void Deliver() {
    if (messages_.empty()) return;
    const size_t index = rng_.Below(messages_.size());
    const Message message = messages_[index];
    if (over_ || rng_.Chance(0.9)) messages_.erase(messages_.begin() + static_cast<long>(index));
    Node& node = nodes_[message.to];
    if (message.kind == Message::Kind::kRemove) return Remove(node, message.items);
    if (message.kind == Message::Kind::kTaken) {
      // The fallback deletes exactly this hint, and with it the versions that it created.
      if (node.state.object != message.state.object) return Send(message.to, message.from);
      node.state = node.disk = {};
      return Retire(node);
    }
    Adopt(node, message.timestamp);
    if (message.timestamp < node.generation && bug_ != VectorBug::kNoBarrier) {
      // The sender learns of the generation and sends its current state.
      Adopt(nodes_[message.from], node.generation);
      return Send(message.from, message.to);
    }
    Merge(node, message.state);
    if (message.from < kOwnerCount) return;
    node.disk = node.state;
    messages_.push_back({Message::Kind::kTaken, message.to, message.from, message.state});
  }
  static void Merge(Node& node, const Held& state) {
    node.state.object = Join(node.state.object, PruneVector(state.object, node.cut));
    node.state.seen |= state.seen;
  }
  void Crash(Node& node) {
    node.state = node.disk;
    node.cut = {};
    node.clean = false;
    ++node.run;
    Retire(node);
  }
  void Adopt(Node& node, ReapGeneration generation) {
    if (generation <= node.generation) return;
    node.generation = generation;
    node.clean = &node != &nodes_[kOwnerCount] || node.state.object.never_written();
  }

  // ---- Rounds
  static Items ItemsOf(const Object& object) {
    if (object.deleted()) return {object, {}};
    return {std::nullopt, DeadEntriesOf(object)};
  }
  void Reap() {
    if (!round_ || round_->phase() == RoundPhase::kOver) {
      items_ = ItemsOf(nodes_[rng_.Below(kOwnerCount)].state.object);
      if (!items_.whole && items_.entries.empty()) return;
      if (bug_ == VectorBug::kNoBarrier) return Remove(nodes_[rng_.Below(kOwnerCount)], items_);
      const auto items = static_cast<uint32_t>(items_.whole ? 1 : items_.entries.size());
      round_.emplace(Ids(kNodeCount), Ids(kOwnerCount), items, TopologyVersion{});
      to_ask_ = round_->asked();
    }
    const size_t place = rng_.Below(to_ask_.size());
    const NodeId id = to_ask_[place];
    to_ask_.erase(to_ask_.begin() + static_cast<long>(place));
    round_->OnAnswer(id, Answer(id.value - 1));
    if (!to_ask_.empty()) return;
    round_->EndPhase();
    to_ask_ = round_->asked();
  }
  static std::vector<NodeId> Ids(size_t count) {
    std::vector<NodeId> ids;
    for (size_t i = 1; i <= count; ++i) ids.push_back(NodeId{i});
    return ids;
  }
  Items Left() const {
    if (items_.whole) return items_;
    Items left;
    for (const uint32_t index : round_->items()) left.entries.Add(items_.entries.entries()[index]);
    return left;
  }
  ReapAnswer Answer(size_t at) {
    Node& node = nodes_[at];
    const RoundPhase phase = round_->phase();
    if (phase == RoundPhase::kRaise || phase == RoundPhase::kSeal) Adopt(node, round_->target());
    ReapAnswer answer;
    answer.generation = node.generation;
    answer.clean = node.clean;
    answer.busy = at == kOwnerCount && !node.state.object.never_written();
    answer.run = node.run;
    if (at == kOwnerCount) return answer;
    const Items left = Left();
    if (phase == RoundPhase::kRemove && rng_.Chance(0.9)) {
      messages_.push_back({Message::Kind::kRemove, at, at, {}, 0, left});
    }
    if (phase != RoundPhase::kCheck && phase != RoundPhase::kCheckAgain) return answer;
    node.disk = node.state;
    if (left.whole && *left.whole != node.state.object) answer.differing = {0};
    for (uint32_t index = 0; index < left.entries.size(); ++index) {
      if (!HasDead(node.state.object, left.entries.entries()[index])) answer.differing.push_back(index);
    }
    return answer;
  }
  void Remove(Node& node, const Items& items) {
    const bool whole = items.whole && *items.whole == node.state.object;
    if (bug_ != VectorBug::kNoFloor) {
      const uint64_t reaped = whole ? items.whole->vclock.Get(node.actor) : items.entries.Get(node.actor);
      node.floor = std::max(node.floor, reaped);
    }
    if (whole) {
      node.state.object = {};
      ++removals_;
      return;
    }
    const size_t before = node.state.object.vclock.size();
    node.state.object = PruneVector(node.state.object, items.entries);
    node.cut.Join(items.entries);
    cuts_ += node.state.object.vclock.size() < before ? 1 : 0;
  }

  void Exchange() {
    for (Node& node : nodes_) {
      node.cut = {};
      for (size_t owner = 0; owner < kOwnerCount; ++owner) Merge(nodes_[owner], node.state);
    }
  }
  std::string Check() const {
    for (size_t at = 0; at < kNodeCount; ++at) {
      const Held& state = nodes_[at].state;
      std::set<std::string> want, have;
      const Writes living = Living(state.seen);
      for (size_t write = 0; write < written_; ++write) {
        if (living[write] && !deletes_.contains(write)) want.insert(std::to_string(write));
      }
      for (const Sibling& sibling : state.object.siblings) {
        if (!sibling.tombstone) have.insert(sibling.content.value);
      }
      if (want != have) return "node " + std::to_string(at) + " returns other values than it has seen";
      // Headers alone must show which of two states is newer.
      for (const Node& other : nodes_) {
        const bool newer = Dominates(HeaderOf(state.object), HeaderOf(other.state.object));
        if (newer && !Dominates(state.object, other.state.object)) return "a greater vector lacks something";
      }
    }
    return {};
  }

  Rng rng_;
  VectorBug bug_;
  bool calm_;  // Only keys without recent writes are removed.
  std::vector<Node> nodes_;
  std::vector<Writes> replaces_;  // By write.
  std::set<size_t> deletes_;
  std::vector<Held> contexts_;
  std::vector<Message> messages_;
  std::optional<ReapRound> round_;
  Items items_;
  std::vector<NodeId> to_ask_;
  size_t written_ = 0;
  bool over_ = false;  // Messages are no longer duplicated.
  uint64_t actors_ = 0;
  int cuts_ = 0, removals_ = 0;
};

struct VectorOutcome {
  std::string wrong;
  int cuts = 0, removals = 0;
};

VectorOutcome RunUntilWrong(VectorBug bug) {
  VectorOutcome outcome;
  for (uint64_t seed = 1; seed <= 200 && outcome.wrong.empty(); ++seed) {
    VectorModel model(seed, bug);
    outcome.wrong = model.Run();
    if (!outcome.wrong.empty()) outcome.wrong += ", seed " + std::to_string(seed);
    outcome.cuts += model.cuts();
    outcome.removals += model.removals();
  }
  return outcome;
}

TEST(ReapVectorsModel, NoWriteIsLostOrReappears) {
  const VectorOutcome outcome = RunUntilWrong(VectorBug::kNone);
  EXPECT_EQ(outcome.wrong, "");
  EXPECT_GT(outcome.cuts, 200);
  EXPECT_GT(outcome.removals, 20);
}

TEST(ReapVectorsModel, FindsTheErrorWithoutFloorOrBarrier) {
  EXPECT_NE(RunUntilWrong(VectorBug::kNoFloor).wrong, "");
  EXPECT_NE(RunUntilWrong(VectorBug::kNoBarrier).wrong, "");
}

}  // namespace
}  // namespace dynamo
