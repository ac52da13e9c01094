// What is left of a Redis key that several nodes have written at the same time.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <map>
#include <string>

#include "common/base/rng.h"
#include "node/core/redis/numbers.h"
#include "node/core/redis/restored_key.h"
#include "tests/unit/core/redis/redis_testing.h"

namespace dynamo::redis {
namespace {

constexpr WallMicros kOneSecond = 1'000'000;

class RedisMerge : public testing::Test {
 protected:
  // Both have the result, and then lose sight of each other.
  void Both(const std::vector<Command>& commands) {
    a_.Do(commands);
    a_.MeetWith(&b_);
  }
  // At a time after all that was written so far.
  std::string Later(KeyCopy& copy, const std::vector<Command>& commands) {
    copy.now = std::max(a_.now, b_.now);
    return copy.Do(commands);
  }
  std::string Merged(const Command& read) {
    a_.MeetWith(&b_);
    return a_.Do({read});
  }
  // The members of the set or the fields of the hash, joined.
  std::string MergedNames() {
    a_.MeetWith(&b_);
    const KeyState key(a_.object, a_.now);
    std::string names;
    for (const auto& [name, field] : key.fields()) names += name;
    return names;
  }

  KeyCopy a_{{1}}, b_{{2}};
};

TEST_F(RedisMerge, ADeletedHashKeepsOnlyALaterField) {
  Both({{"hset", "k", "a", "1", "b", "2"}});
  Later(b_, {{"hset", "k", "c", "3"}});
  Later(a_, {{"del", "k"}});
  Later(b_, {{"hset", "k", "d", "4"}});
  EXPECT_EQ(MergedNames(), "d");
}

TEST_F(RedisMerge, ADeletedNumberKeepsOnlyLaterIncrements) {
  Both({{"incrby", "k", "100"}});
  Later(b_, {{"del", "k"}});
  Later(a_, {{"incrby", "k", "5"}});
  KeyCopy only_deleted = b_, other = a_;
  only_deleted.MeetWith(&other);
  EXPECT_EQ(only_deleted.Get(), "$1\r\n5\r\n");
  Later(b_, {{"incr", "k"}});
  EXPECT_EQ(Merged({"get", "k"}), "$1\r\n6\r\n");
}

TEST_F(RedisMerge, ADeletedNumberStaysSoForAWriterThatWasIdleForManyStartsOfTheOther) {
  Later(b_, {{"incrby", "k", "1000"}});
  a_.MeetWith(&b_);
  for (a_.actor.value = 10; a_.actor.value < 50; ++a_.actor.value) Later(a_, {{"incr", "k"}});
  a_.MeetWith(&b_);
  Later(a_, {{"del", "k"}});
  Later(b_, {{"incr", "k"}});
  EXPECT_EQ(Merged({"get", "k"}), "$1\r\n1\r\n");
}

TEST_F(RedisMerge, ADueExpiryTakesWhatTheOtherHasAddedToTheSameLifeWheneverTheyMeet) {
  for (const Command& add : {Command{"incr", "k"}, Command{"sadd", "k", "later"}}) {
    for (const bool is_freed : {false, true}) {
      a_.object = b_.object = {};
      Both({add.size() == 2 ? add : Command{"sadd", "k", "first"}});
      Later(a_, {{"pexpire", "k", "3000"}});
      b_.now = a_.now += 4 * kOneSecond;
      if (is_freed) a_.Do({});
      Later(b_, {add});
      KeyCopy unaware = b_;
      EXPECT_EQ(Merged({"exists", "k"}), ":0\r\n") << add[0] << is_freed;
      // The first has written the merged key, while the second goes on.
      Later(unaware, {add.size() == 2 ? add : Command{"sadd", "k", "last"}});
      a_.MeetWith(&unaware);
      EXPECT_EQ(a_.Do({{"exists", "k"}}), ":0\r\n") << add[0] << is_freed;
    }
  }
}

TEST_F(RedisMerge, ANumberThatAnotherApiHasChangedCountsOnFromThere) {
  Both({{"incrby", "k", "100"}});
  a_.object.siblings.front().content.value = "7";
  EXPECT_EQ(Later(a_, {{"incr", "k"}}), ":8\r\n");
}

TEST_F(RedisMerge, RemovingTheLastMemberIsNoDeletion) {
  Both({{"sadd", "k", "a"}});
  Later(b_, {{"sadd", "k", "b"}});
  Later(a_, {{"srem", "k", "a"}});
  KeyCopy refilled = a_, other = b_;
  EXPECT_EQ(MergedNames(), "b");
  refilled.Do({{"sadd", "k", "c"}});
  refilled.MeetWith(&other);
  EXPECT_EQ(refilled.Do({{"smembers", "k"}}), "*2\r\n$1\r\nb\r\n$1\r\nc\r\n");
}

// The other node has reaped the key, and its clock is behind.
TEST_F(RedisMerge, AnExpiredValueThatWasLeftBehindTakesNoLaterWrite) {
  a_.Do({{"set", "k", "old"}, {"del", "k"}, {"sadd", "k", "a"}, {"expire", "k", "10"}});
  b_.hybrid = KeyState(a_.object, a_.now + 20 * kOneSecond).latest();
  b_.Do({{"sadd", "k", "b"}});
  EXPECT_EQ(MergedNames(), "b");
  EXPECT_EQ(a_.Do({{"sadd", "k", "c"}, {"ttl", "k"}}), ":1\r\n:-1\r\n");
}

TEST_F(RedisMerge, AKeyExpiresByTheWallClockWhileStampsAreAhead) {
  a_.hybrid = a_.now + 50 * kOneSecond;
  a_.Do({{"set", "k", "v", "ex", "10"}});
  a_.now += 9 * kOneSecond;
  EXPECT_EQ(a_.Get(), "$1\r\nv\r\n");
  a_.now += 2 * kOneSecond;
  EXPECT_EQ(a_.Get(), "$-1\r\n");
}

TEST_F(RedisMerge, ARenewalBringsNoRemovedFieldBack) {
  for (const bool saw_removal : {false, true}) {
    a_ = {{1}};
    b_ = {{2}};
    Both({{"hset", "k", "a", "1", "b", "2"}, {"expire", "k", "10"}});
    a_.Do({{"hdel", "k", "a"}});
    if (saw_removal) a_.MeetWith(&b_);
    Later(b_, {{"expire", "k", "1000"}});
    a_.now += 20 * kOneSecond;
    a_.Do({});
    ASSERT_TRUE(a_.object.deleted());
    EXPECT_EQ(MergedNames(), saw_removal ? "b" : "");
  }
}

TEST_F(RedisMerge, AHashThatWasWrittenAnewOutlivesTheExpiryOfItsEarlierLife) {
  for (const Command& of_old_life : {Command{"hset", "k", "c", "3"}, {"hdel", "k", "b"}}) {
    a_ = {{1}};
    b_ = {{2}};
    Both({{"hset", "k", "a", "1", "b", "2", "c", "2"}, {"hdel", "k", "a"}, {"expire", "k", "10"}});
    Later(b_, {{"del", "k"}, {"hset", "k", "new", "1"}, {"expire", "k", "1000"}});
    Later(a_, {of_old_life});
    a_.now += 20 * kOneSecond;
    a_.Do({});
    ASSERT_TRUE(a_.object.deleted());
    EXPECT_EQ(MergedNames(), "new") << of_old_life[0];
  }
}

TEST_F(RedisMerge, ASetWithoutAMemberOfAnExpiredOneOutlivesItAndKeepsItsMembersAway) {
  for (const bool had_old_life : {false, true}) {
    a_ = {{1}};
    b_ = {{2}};
    a_.Do({{"sadd", "k", "a", "b"}, {"expire", "k", "10"}});
    KeyCopy lagging{{3}, a_.object, a_.now};
    if (had_old_life) a_.MeetWith(&b_);
    Later(b_, {{"srem", "k", "a", "b"}, {"sadd", "k", "n"}, {"expire", "k", "1000"}});
    Later(a_, {{"srem", "k", "a"}});
    a_.now += 20 * kOneSecond;
    a_.Do({});
    EXPECT_EQ(MergedNames(), "n");
    lagging.Do({{"expire", "k", "2000"}});
    a_.Do({{"sadd", "k", "o"}});
    a_.MeetWith(&lagging);
    EXPECT_EQ(MergedNames(), "no");
  }
}

TEST_F(RedisMerge, ARenewalThatKnowsAnEarlierDeletionBringsNoRemovedMemberBack) {
  KeyCopy deleter{{3}};
  deleter.Do({{"sadd", "k", "x"}, {"del", "k"}});
  a_.now = deleter.now + kOneSecond;
  Both({{"sadd", "k", "a", "b"}, {"expire", "k", "10"}});
  b_.MeetWith(&deleter);
  Later(b_, {{"expire", "k", "1000"}});
  Later(a_, {{"srem", "k", "a"}});
  a_.now += 20 * kOneSecond;
  a_.Do({});
  EXPECT_EQ(MergedNames(), "");
}

TEST_F(RedisMerge, ARestoreThatReplacesTakesBackAContentType) {
  a_.Do({{"set", "k", "same"}});
  Object backed_up = a_.object;
  backed_up.siblings[0].content.content_type = "text/html";
  RestoreTerms terms{{9}, a_.now + kOneSecond, a_.now + kOneSecond};
  terms.replace = true;
  const RestoredObject restored = RestoreKey(a_.object, backed_up, terms, /*now=*/0);
  ASSERT_EQ(restored.outcome, RestoreOutcome::kRestored);
  EXPECT_EQ(restored.object.siblings.at(0).content.content_type, "text/html");
  terms = {{10}, a_.now + 2 * kOneSecond, a_.now + 2 * kOneSecond};
  terms.replace = true;
  EXPECT_EQ(RestoreKey(restored.object, backed_up, terms, /*now=*/0).outcome, RestoreOutcome::kKept);
}

TEST_F(RedisMerge, ASetTakesTheExpiryAwayFromALaterIncrement) {
  Both({{"incr", "k"}, {"expire", "k", "10"}});
  Later(b_, {{"set", "k", "100"}});
  Later(a_, {{"incr", "k"}});
  EXPECT_EQ(Merged({"ttl", "k"}), ":-1\r\n");
  EXPECT_EQ(a_.Get(), "$3\r\n101\r\n");
}

TEST_F(RedisMerge, TheMarkOfARenameLeavesLaterWrites) {
  a_.Do({{"sadd", "k", "a", "b"}});
  const Bytes mark = a_.Run({{Bytes(kMarkCommand), "k"}})->replies[0].text();
  a_.Do({{"sadd", "k", "c"}, {Bytes(kRemoveMarkedCommand), "k", mark}});
  EXPECT_EQ(MergedNames(), "c");
}

TEST_F(RedisMerge, ACopyOverTheOtherApisHasTheMergedValue) {
  Both({{"hset", "k", "a", "1"}});
  Later(a_, {{"del", "k"}});
  Later(b_, {{"hset", "k", "b", "2"}});
  a_.MeetWith(&b_);
  const Object shown = WithMergedSiblings(a_.object, a_.now);
  ASSERT_EQ(shown.siblings.size(), 1u);
  KeyCopy imported{{3}, ApplyWrite({}, {}, {{3}, false, shown.siblings[0].content, a_.now}), a_.now};
  EXPECT_EQ(imported.Do({{"hkeys", "k"}}), "*1\r\n$1\r\nb\r\n");
}

TEST_F(RedisMerge, AnImportedCopyOutlivesAnEarlierExpiry) {
  a_.Do({{"hset", "k", "a", "1"}});
  Content copy = a_.object.siblings[0].content;
  a_.Do({{"pexpire", "k", "5"}});
  b_.now = a_.now + kOneSecond;
  StampCopy({}, {b_.now, b_.actor}, &copy);
  b_.object = ApplyWrite({}, {}, {b_.actor, false, copy, b_.now});
  EXPECT_EQ(MergedNames(), "a");
}

TEST_F(RedisMerge, AnImportOfAnAbsentKeyKeepsWhatClientsWriteMeanwhile) {
  KeyCopy exported{{3}};
  exported.Do({{"sadd", "k", "a"}});
  Content copy = exported.object.siblings[0].content;
  a_.Do({{"sadd", "k", "b"}});
  b_.now = a_.now + kOneSecond;
  EXPECT_EQ(TimeOfCopy(a_.object, {}, b_.now, 5 * kOneSecond), std::nullopt);
  const WallMicros time = TimeOfCopy({}, {}, b_.now, 5 * kOneSecond).value_or(b_.now);
  StampCopy({}, {time, b_.actor}, &copy);
  b_.object = ApplyWrite({}, {}, {b_.actor, false, copy, b_.now});
  EXPECT_EQ(MergedNames(), "ab");
}

TEST_F(RedisMerge, ARestoreKeepsWhatClientsWriteMeanwhileAndOutlivesEarlierDeletions) {
  a_.Do({{"sadd", "k", "x"}, {"del", "k"}, {"sadd", "k", "a"}});
  const Object backed_up = a_.object;
  a_.Do({{"del", "k"}});
  RestoreTerms terms{{9}, a_.now + kOneSecond, a_.now + kOneSecond};
  const RestoredObject restored = RestoreKey({}, backed_up, terms, /*now=*/0);
  ASSERT_EQ(restored.outcome, RestoreOutcome::kRestored);
  b_.now = terms.timestamp + 2;
  b_.Do({{"sadd", "k", "b"}});
  b_.object = Join(b_.object, restored.object);
  EXPECT_EQ(MergedNames(), "ab");
  terms.actor = {10};
  EXPECT_EQ(RestoreKey(restored.object, backed_up, terms, /*now=*/0).outcome, RestoreOutcome::kKept);
}

TEST_F(RedisMerge, ARestoredStringOutlivesEarlierWritesThatItHasNotSeenAndKeepsItsContentType) {
  for (const Command& mistake : {Command{"set", "k", "wrong"}, {"pexpire", "k", "0"}, {"append", "k", "wrong"}}) {
    KeyCopy unseen{{3}};
    unseen.Do({{"set", "k", "right"}});
    Object backed_up = unseen.object;
    backed_up.siblings[0].content.content_type = "text/html";
    unseen.Do({mistake});
    const RestoreTerms terms{{9}, unseen.now + kOneSecond, unseen.now + kOneSecond};
    const Object restored = RestoreKey({}, backed_up, terms, /*now=*/0).object;
    EXPECT_EQ(restored.siblings.at(0).content.content_type, "text/html");
    EXPECT_EQ(KeyState(Join(restored, unseen.object), terms.wall_us).value(), "right") << mistake[0];
  }
}

TEST_F(RedisMerge, ARestoreTakesAnExpiredKeyForDeleted) {
  a_.Do({{"set", "k", "backed up"}});
  b_.Do({{"set", "k", "expired", "px", "5"}});
  RestoreTerms terms{{9}, b_.now + kOneSecond, b_.now + kOneSecond};
  EXPECT_EQ(RestoreKey(b_.object, a_.object, terms, /*now=*/0).outcome, RestoreOutcome::kRestored);
  EXPECT_EQ(RestoreKey({}, b_.object, terms, /*now=*/0).outcome, RestoreOutcome::kExpired);
  // While a member is down, a restore counts as begun earlier.
  const WallMicros now = std::exchange(terms.wall_us, 1);
  terms.replace = true;
  EXPECT_EQ(RestoreKey(a_.object, b_.object, terms, now).outcome, RestoreOutcome::kExpired);
}

// ---- The first format

TEST_F(RedisMerge, TheFirstFormatHasNoTombstonesWithContent) {
  a_.format = MetadataFormat::kFirst;
  for (const Command& removal : {Command{"del", "k"}, Command{"srem", "k", "a"}}) {
    a_.Do({{"sadd", "k", "a"}});
    EXPECT_EQ(a_.object.siblings[0].content.user_metadata[0].second[0], '\1');
    a_.Do({removal});
    EXPECT_EQ(EncodeObject(a_.object)[0], '\1');
  }
}

TEST_F(RedisMerge, AStringOfTheFirstFormatCanBeWrittenBack) {
  a_.format = MetadataFormat::kFirst;
  for (const Command& write : {Command{"set", "k", "5", "ex", "9"}, {"incr", "k"}}) {
    a_.Do({write});
    const Object shown = WithMergedSiblings(a_.object, a_.now);
    EXPECT_TRUE(IsStringWrittenBack(shown.siblings[0].content));
    EXPECT_TRUE(KeyState(shown, a_.now).ShowsTheSameAs({a_.object, a_.now}));
  }
}

TEST_F(RedisMerge, SiblingsOfTheFirstFormatKeepTheirValue) {
  a_.format = b_.format = MetadataFormat::kFirst;
  Both({{"hset", "k", "a", "1"}});
  Later(a_, {{"del", "k"}, {"hset", "k", "b", "2"}});
  Later(b_, {{"hset", "k", "c", "3"}});
  EXPECT_EQ(MergedNames(), "b");
}

TEST_F(RedisMerge, ANumberOfTheFirstFormatCountsOnInTheSecond) {
  a_.format = MetadataFormat::kFirst;
  Both({{"set", "k", "10"}, {"incrby", "k", "5"}, {"expire", "k", "100"}});
  Later(a_, {{"incr", "k"}});
  Later(b_, {{"incrby", "k", "100"}});
  a_.format = MetadataFormat::kLives;
  EXPECT_EQ(Merged({"incr", "k"}), ":117\r\n");
  EXPECT_EQ(a_.Do({{"ttl", "k"}}), ":100\r\n");
}

// ---- Random histories. Each addition is one bit: of the number, or as the name of a field.

class MergeHistory {
 public:
  explicit MergeHistory(uint64_t seed) : chance_(seed), of_fields_(seed % 2 == 0), expires_(seed % 3 == 0) {
    for (size_t i = 0; i < nodes_.size(); ++i) nodes_[i] = {{{i + 1}}, static_cast<WallMicros>(chance_.Below(50'000))};
  }

  void Run() {
    constexpr int kChanges = 60;
    for (int change = 0; change < kChanges && !testing::Test::HasFailure(); ++change) {
      now_ += 10'000;
      Node& node = nodes_[chance_.Below(nodes_.size())];
      if (chance_.Chance(0.4)) Learn(&node, nodes_[chance_.Below(nodes_.size())]);
      Change(&node, uint64_t{1} << change);
    }
    Node all = nodes_[0];
    for (const Node& node : nodes_) Learn(&all, node);
    const uint64_t missing = ~Shown(all) & ~all.killed;
    for (const auto& [bit, addition] : additions_) {
      const auto excuses = [&](const Removal& one) {
        const bool is_of_expired_life =
            one.setter != 0 && (one.setter & addition.known) == 0 && addition.born <= one.time;
        return is_of_expired_life || (addition.time <= one.time && (one.bit & addition.known) == 0);
      };
      EXPECT_TRUE((missing & bit) == 0 || std::ranges::any_of(removals_, excuses)) << "lost: " << bit;
    }
  }

 private:
  struct Node {
    KeyCopy copy;
    WallMicros skew = 0;
    uint64_t known = 0, killed = 0;  // The changes that it has, and the additions that these have removed.
  };
  struct Addition {
    WallMicros time = 0;
    uint64_t known = 0;
    WallMicros born = 0;  // The earliest addition that the key had then.
  };
  struct Removal {
    WallMicros time = 0;
    uint64_t bit = 0;     // Of an expiry, 0.
    uint64_t setter = 0;  // Of an expiry: the change that has left it on the key.
  };

  uint64_t Shown(const Node& node) const {
    const KeyState key(node.copy.object, now_ + node.skew + 1000);
    auto bits = static_cast<uint64_t>(ParseInteger(key.value()).value_or(0));
    for (const auto& [name, field] : key.fields()) bits |= std::stoull(name);
    return bits;
  }

  void Learn(Node* node, const Node& from) const {
    node->copy.object = Join(node->copy.object, from.copy.object);
    node->known |= from.known;
    node->killed |= from.killed;
    EXPECT_EQ(Shown(*node) & node->killed, 0u) << "something deleted has returned";
  }

  void Change(Node* node, uint64_t bit) {
    const uint64_t shown = Shown(*node), draw = chance_.Below(10), lowest = shown & (~shown + 1);
    const std::string name = std::to_string(bit);
    const bool replaces = draw < 2 && (shown != 0 || draw == 1),
               thins = !replaces && draw < 5 && of_fields_ && shown != 0;
    const bool adds = !thins && !(replaces && draw == 0);
    std::vector<Command> commands;
    if (replaces && (of_fields_ || !adds)) commands.push_back({"del", "k"});
    if (thins) commands.push_back({"srem", "k", std::to_string(lowest)});
    if (adds) commands.push_back({of_fields_ ? "sadd" : replaces ? "set" : "incrby", "k", name});
    if (expires_ && chance_.Chance(0.2)) commands.push_back({"pexpire", "k", std::to_string(chance_.Between(1, 100))});
    node->copy.now = now_ + node->skew;
    node->copy.Do(commands);

    const KeyState after(node->copy.object, /*now=*/0);
    WallMicros born = after.latest();
    for (const auto& [earlier, addition] : additions_) {
      if (!replaces && (shown & earlier) != 0) born = std::min(born, addition.born);
    }
    if (adds) additions_[bit] = {after.latest(), node->known | bit, born};
    if (replaces) removals_.push_back({after.latest(), bit});
    if (after.expires_at() != 0) removals_.push_back({std::max(after.expires_at() * 1000, after.latest() + 1), 0, bit});
    node->known |= bit;
    node->killed |= replaces ? shown : thins ? lowest : 0;
    if (chance_.Chance(0.1)) node->copy.actor.value += nodes_.size();
  }

  Rng chance_;
  bool of_fields_, expires_;
  WallMicros now_ = KeyCopy::kStart;
  std::array<Node, 3> nodes_;
  std::map<uint64_t, Addition> additions_;
  std::vector<Removal> removals_;
};

// An addition may be missing only if a change has removed it, a removal that it had not seen is later by the clock, or
// an expiry that it had not seen has ended the life that it was added to.
TEST(RedisMergeHistories, NothingIsLostAndNothingDeletedReturns) {
  for (uint64_t seed = 1; seed <= 3000 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    MergeHistory(seed).Run();
  }
}

}  // namespace
}  // namespace dynamo::redis
