// Random histories of buckets whose allow_mult changes while clients write, at each node at another time. They are
// compared with a model that records each write and what it has settled.
#include "node/core/version/allow_mult.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <set>
#include <string>
#include <vector>

#include "common/base/rng.h"
#include "node/core/values/encoded_value.h"
#include "tests/unit/core/version/version_generators.h"

namespace dynamo::allow_mult {
namespace {

using model::Delete;
using model::Put;

constexpr ConflictRule kLww{ConflictPolicy::kLastWriterWins, false};
constexpr ConflictRule kLwwMult{ConflictPolicy::kLastWriterWins, true};
constexpr ConflictRule kSiblings{ConflictPolicy::kSiblings, true};
constexpr ConflictRule kSiblingsOne{ConflictPolicy::kSiblings, false};

using WriteId = size_t;
using Seen = std::set<WriteId>;

struct Written {
  uint64_t timestamp = 0;
  bool to_register = false;
  Seen settled;  // What it has replaced.
};

struct Node {
  Object object;
  Seen seen;
  ActorId actor;
  uint64_t clock = 0;
  bool allow_mult = false;
};

struct Session {
  CausalContext context;
  Seen seen;
};

class History {
 public:
  History(uint64_t seed, ConflictPolicy policy) : random_(seed), policy_(policy), sessions_(3) {
    for (size_t i = 0; i < nodes_.size(); ++i) nodes_[i].actor = {i + 1};
  }

  void Step() {
    Node& node = nodes_[random_.Below(nodes_.size())];
    const Node& other = nodes_[random_.Below(nodes_.size())];
    Session& session = sessions_[random_.Below(sessions_.size())];
    switch (random_.Below(7)) {
      case 0: node.allow_mult = !node.allow_mult; break;
      case 1: session = {}; break;
      case 2: session = {ContextOf(AsRead(node.object, {.allow_mult = node.allow_mult})), node.seen}; break;
      case 3:
      case 4: WriteAt(node, session); break;
      default: node.object = Join(node.object, other.object); node.seen.insert(other.seen.begin(), other.seen.end());
    }
    states_.push_back(node.object);
  }

  void Check() {
    for (const Node& node : nodes_) {
      ASSERT_EQ(ValuesOf(AsRead(node.object, {.allow_mult = true})), VisibleIn(node.seen));
      const std::set<std::string> one = ValuesOf(AsRead(node.object, {.allow_mult = false}));
      ASSERT_EQ(one, LatestOf(node.seen));
      ASSERT_EQ(DecodeObject(EncodeObject(node.object)), node.object);
      for (const Node& later : nodes_) {
        const bool dominates = Dominates(later.object, node.object);
        ASSERT_EQ(dominates, Dominates(HeaderOf(later.object), HeaderOf(node.object)));
        if (std::ranges::includes(later.seen, node.seen)) ASSERT_TRUE(dominates);
      }
    }
  }

  void CheckJoins() {
    for (int i = 0; i < 10; ++i) {
      const Object &a = Any(), &b = Any(), &c = Any();
      ASSERT_EQ(Join(a, b), Join(b, a));
      ASSERT_EQ(Join(Join(a, b), c), Join(a, Join(b, c)));
      ASSERT_EQ(Join(a, a), a);
      ASSERT_EQ(JoinEncoded(EncodeObject(a), EncodeObject(b)), EncodeObject(Join(a, b)));
    }
  }

 private:
  const Object& Any() { return states_[random_.Below(states_.size())]; }

  void WriteAt(Node& node, const Session& session) {
    const ConflictRule rule{policy_, node.allow_mult};
    const WriteId id = writes_.size();
    // Wall clocks differ by up to some writes; no two timestamps are equal.
    const uint64_t wall = kBegin + id * 10 + random_.Below(9) * 10;
    const uint64_t later = std::max(node.clock, LatestTimestamp(node.object, session.context)) + 10;
    node.clock = std::max(wall, later) / 10 * 10 + node.actor.value;
    Written written{node.clock, rule == kLww, session.seen};
    if (!rule.allow_mult) written.settled.insert(node.seen.begin(), node.seen.end());
    Write write = Put(node.actor, std::to_string(id), rule.by_clock() ? written.timestamp : 0);
    if (!rule.by_clock()) write.now_us = written.timestamp;
    node.object = ApplyWrite(node.object, session.context, write, rule);
    node.seen.insert(session.seen.begin(), session.seen.end());
    node.seen.insert(id);
    writes_.push_back(std::move(written));
  }

  static std::set<std::string> ValuesOf(const Object& object) {
    std::set<std::string> values;
    for (const Sibling& sibling : object.siblings) values.insert(sibling.content.value);
    return values;
  }

  // All but what a later write has settled, and all but the latest of those that went to the register.
  Seen Unsettled(const Seen& seen) const {
    Seen left = seen;
    uint64_t by_timestamp = 0;
    for (const WriteId id : seen) {
      for (const WriteId settled : writes_[id].settled) left.erase(settled);
      if (writes_[id].to_register) by_timestamp = std::max(by_timestamp, writes_[id].timestamp);
    }
    std::erase_if(left, [&](WriteId id) { return writes_[id].to_register && writes_[id].timestamp < by_timestamp; });
    return left;
  }
  std::set<std::string> VisibleIn(const Seen& seen) const {
    std::set<std::string> values;
    for (const WriteId id : Unsettled(seen)) values.insert(std::to_string(id));
    return values;
  }
  std::set<std::string> LatestOf(const Seen& seen) const {
    const Seen left = Unsettled(seen);
    const auto latest = std::ranges::max_element(left, {}, [this](WriteId id) { return writes_[id].timestamp; });
    return latest == left.end() ? std::set<std::string>() : std::set{std::to_string(*latest)};
  }

  static constexpr uint64_t kBegin = 1'700'000'000'000'000;

  Rng random_;
  ConflictPolicy policy_;
  std::array<Node, 3> nodes_;
  std::vector<Session> sessions_;
  std::vector<Written> writes_;
  std::vector<Object> states_{Object()};
};

TEST(AllowMultHistories, LoseOnlyWhatWasSettled) {
  for (uint64_t seed = 0; seed < 500; ++seed) {
    History history(seed, seed % 4 == 0 ? ConflictPolicy::kSiblings : ConflictPolicy::kLastWriterWins);
    for (int step = 0; step < 40; ++step) {
      history.Step();
      ASSERT_NO_FATAL_FAILURE(history.Check()) << "seed " << seed << " step " << step;
    }
    ASSERT_NO_FATAL_FAILURE(history.CheckJoins()) << "seed " << seed;
  }
}

std::vector<std::string> Read(const Object& object, const ConflictRule& rule) {
  std::vector<std::string> values;
  for (const Sibling& sibling : AsRead(object, rule).siblings) values.push_back(sibling.content.value);
  std::ranges::sort(values);
  return values;
}
using Values = std::vector<std::string>;

TEST(AllowMult, ObjectsHaveTheirEarlierFormatUntilItIsUsed) {
  const Write lww = Put({1}, "a", 100), sibling = Put({1}, "a");
  const Object of_lww = ApplyWrite({}, {}, lww, kLww), of_siblings = ApplyWrite({}, {}, sibling, kSiblings);
  EXPECT_EQ(of_lww, ApplyWrite({}, {}, lww));
  EXPECT_EQ(of_siblings, ApplyWrite({}, {}, sibling));
  EXPECT_EQ(EncodeObject(of_lww)[0], 1);
  EXPECT_EQ(EncodeObject(of_siblings)[0], 1);
  const Object both = ApplyWrite(of_lww, {}, Put({1}, "b", 101), kLwwMult);
  EXPECT_EQ(EncodeObject(both)[0], 2);
}

TEST(AllowMult, SwitchedOnShowsTheEarlierValueBesideConcurrentWrites) {
  const Object before = ApplyWrite({}, {}, Put({1}, "milk", 100), kLww);
  const Object both = ApplyWrite(before, {}, Put({2}, "eggs", 101), kLwwMult);
  EXPECT_EQ(Read(both, kLwwMult), (Values{"eggs", "milk"}));
  const Object resolved = ApplyWrite(both, ContextOf(both), Put({2}, "milk, eggs", 102), kLwwMult);
  EXPECT_EQ(Read(resolved, kLwwMult), Values{"milk, eggs"});
  EXPECT_EQ(Join(before, resolved), resolved);
}

TEST(AllowMult, SwitchedOffShowsTheLatestAndTheNextWriteReplacesAll) {
  Object object = ApplyWrite({}, {}, Put({1}, "milk", 100), kLwwMult);
  object = ApplyWrite(object, {}, Put({2}, "eggs", 102), kLwwMult);
  object = Join(object, ApplyWrite({}, {}, Put({3}, "bread", 101), kLww));
  EXPECT_EQ(Read(object, kLww), Values{"eggs"});
  EXPECT_EQ(ContextOf(AsRead(object, {.allow_mult = false})), ContextOf(object));
  EXPECT_GE(LatestTimestamp(object, {}), 102u);
  object = ApplyWrite(object, {}, Put({1}, "jam", 103), kLww);
  EXPECT_EQ(Read(object, kLwwMult), Values{"jam"});
}

TEST(AllowMult, OfASiblingsTypeSwitchedOffReplacesWhatTheCoordinatorHas) {
  Object object = ApplyWrite({}, {}, Put({1}, "milk"), kSiblings);
  const Object elsewhere = ApplyWrite({}, {}, Put({2}, "bread"), kSiblings);
  object = ApplyWrite(object, {}, Put({1}, "eggs", 100), kSiblingsOne);
  EXPECT_EQ(Read(object, kSiblings), Values{"eggs"});
  EXPECT_EQ(Read(Join(object, elsewhere), kSiblings), (Values{"bread", "eggs"}));
  EXPECT_EQ(Read(Join(object, elsewhere), kSiblingsOne), Values{"eggs"});
}

TEST(AllowMult, ALatestDeletionHidesOlderValues) {
  Object object = ApplyWrite({}, {}, Put({1}, "milk", 100), kLwwMult);
  object = ApplyWrite(object, {}, Delete({2}, 101), kLwwMult);
  EXPECT_FALSE(AsRead(object, {.allow_mult = true}).deleted());
  EXPECT_TRUE(AsRead(object, {.allow_mult = false}).deleted());
}

}  // namespace
}  // namespace dynamo::allow_mult
