#include "node/core/redis/hash_and_set_parts.h"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "common/base/rng.h"
#include "node/core/redis/commands.h"
#include "node/core/redis/key_state.h"
#include "node/core/values/encoded_value.h"
#include "tests/unit/core/redis/redis_testing.h"

namespace dynamo::redis {
namespace {

constexpr WallMicros kBegin = 1'700'000'000'000'000;
constexpr uint64_t kLimit = kFieldsOfOneValueMax;

Records ViewOf(const std::map<Bytes, Bytes>& records) { return {records.begin(), records.end()}; }

// A node that stores large keys in parts, and runs commands on the fields that they need.
struct Node {
  Bytes stored;
  std::map<Bytes, Bytes> records;

  Bytes whole() const { return IsHead(stored) ? Assemble(stored, ViewOf(records)).value() : stored; }
  void Store(const Bytes& object) {
    const std::optional<Bytes> head = HeadOf(object);
    stored = head.value_or(object);
    records.clear();
    if (head) records = [](auto found) { return std::map(found.begin(), found.end()); }(RecordsOf(object));
  }
  void Store(const Patch& patch) {
    stored = patch.head;
    for (const auto& [name, record] : patch.changes) record ? void(records[name] = *record) : void(records.erase(name));
  }
};

std::vector<Reply> RunOnWhole(const std::vector<Command>& commands, ExecContext terms, ActorId writer, Object* object) {
  terms.object = object;
  KeyState key(*object, terms.now);
  key.BeginWrite({terms.now, writer}, MetadataFormat::kLives);
  std::vector<Reply> replies = Run(commands, terms, &key).value().replies;
  if (key.changed()) *object = WrittenObject(*object, key, writer, terms.now);
  return replies;
}

// nullopt: they need more than the node has.
std::optional<SomeFields> Read(const FieldsNeeded& needed, const std::map<Bytes, Bytes>& records) {
  if (2 * (needed.random + needed.names.size()) > records.size() && needed.random > 0) return std::nullopt;
  SomeFields some;
  const auto add = [&](auto record) {
    return some.fields.emplace(record->first, DecodeRecord(record->second).value());
  };
  for (const Bytes& name : needed.names) {
    if (records.contains(name)) add(records.find(name));
  }
  Rng chance(*rc::gen::arbitrary<uint64_t>());
  for (uint64_t missing = needed.random; missing > 0;) {
    const auto record = std::next(records.begin(), static_cast<ptrdiff_t>(chance.Below(records.size())));
    some.drawn.push_back(record->first);
    if (add(record).second) --missing;
  }
  if (!needed.page) return some;
  auto at = std::ranges::find(records, needed.page->cursor, [](const auto& one) { return CursorOfField(one.first); });
  if (at == records.end()) at = records.begin();
  some.page = {at->first, std::nullopt};
  for (uint64_t left = needed.page->count; left > 0 && at != records.end(); --left) add(at++);
  if (at != records.end()) some.page->next = at->first;
  return some;
}

// nullopt: they need all fields, or leave few.
std::optional<std::vector<Reply>> RunOnPart(const std::vector<Command>& commands, ExecContext terms, ActorId writer,
                                            Node* node) {
  const auto needed = FieldsNeededBy(commands);
  const auto read = needed && IsHead(node->stored) ? Read(*needed, node->records) : std::nullopt;
  if (!read) return std::nullopt;
  const Fields& some = read->fields;
  terms.some = &*read;
  const Object head = DecodeHead(node->stored).value();
  terms.object = &head;
  KeyState key(head, some, terms.now);
  key.BeginWrite({terms.now, writer}, MetadataFormat::kLives);
  std::vector<Reply> replies = Run(commands, terms, &key).value().replies;
  if (!key.changed()) return replies;
  const Object after = WrittenObject(head, key, writer, terms.now);
  if (!key.is_part()) {
    node->Store(EncodeObject(after));
    return replies;
  }
  if (!IsLarge(SummaryOf(after).value())) return std::nullopt;
  const Patch patch{DigestOf(node->stored), EncodeHead(after), ChangesBetween(some, key.fields())};
  node->Store(DecodePatch(EncodePatch(patch)).value());
  return replies;
}

Bytes Name(uint64_t number) { return "f" + std::to_string(number); }

Command AnyCommand() {
  const Bytes field = Name(*rc::gen::inRange<uint64_t>(0, 2 * kLimit)), other = Name(*rc::gen::inRange(0, 9));
  const std::vector<Command> all{
      {"hset", "k", field, "1", other, "x"},
      {"hdel", "k", field, other},
      {"hincrby", "k", field, "5"},
      {"hget", "k", field},
      {"hlen", "k"},
      {"hsetnx", "k", field, "y"},
      {"hmget", "k", field, other},
      {"hexists", "k", field},
      {"hstrlen", "k", other},
      {"hincrbyfloat", "k", field, "0.5"},
      {"hgetall", "k"},
      {"hset", "k", field},
      {"expire", "k", "100"},
      {"persist", "k"},
      {"ttl", "k"},
      {"type", "k"},
      {"get", "k"},
      {"append", "k", "x"},
      {"sadd", "k", field},
      {"scard", "k"},
      {"exists", "k"},
      {"hset", "k", other, Bytes(40'000, 'x')},
      {"hset", "k", other, "small again"},
      {"hdel", "k", "none"},
      {Bytes(kVersionCommand), "k"},
      {Bytes(kScriptCommand), "k", "return redis.call('hkeys', KEYS[1])"},
  };
  const std::vector<Command> rare{{"del", "k"}, {"set", "k", "v"}, {"pexpire", "k", "1"}, {"getdel", "k"}};
  return *rc::gen::inRange(0, 40) == 0 ? *rc::gen::elementOf(rare) : *rc::gen::elementOf(all);
}

RC_GTEST_PROP(RedisLargeKey, CommandsOnSomeFieldsDoWhatTheyDoOnAll, ()) {
  Object object;
  Node node;
  ExecContext terms{kBegin, /*protocol=*/2, /*value_bytes_max=*/1u << 20};
  Command fill{"hset", "k"};
  const uint64_t fields = *rc::gen::inRange<uint64_t>(kLimit - 3, kLimit + 6);
  for (uint64_t number = 0; number < fields; ++number) fill.insert(fill.end(), {Name(number), "value"});
  RunOnWhole({fill}, terms, {1}, &object);
  node.Store(EncodeObject(object));
  for (int step = *rc::gen::inRange(1, 40); step > 0; --step) {
    terms.now += 900;
    const ActorId writer{*rc::gen::inRange<uint64_t>(1, 4)};
    std::vector<Command> commands;
    for (int count = *rc::gen::inRange(1, 4); count > 0; --count) commands.push_back(AnyCommand());
    const std::vector<Reply> replies = RunOnWhole(commands, terms, writer, &object);
    const auto of_part = RunOnPart(commands, terms, writer, &node);
    if (of_part) RC_ASSERT(*of_part == replies);
    if (!of_part) node.Store(EncodeObject(object));
    RC_ASSERT(node.whole() == EncodeObject(object));
    RC_ASSERT(DigestOf(node.stored) == DigestOf(node.whole()));
    RC_ASSERT(IsHead(node.stored) == HeadOf(node.whole()).has_value());
    RC_ASSERT(DecodeValueHeader(node.stored).value() == HeaderOf(object));
  }
}

std::vector<Bytes> TextsOf(ReplyView items) {
  std::vector<Bytes> texts;
  while (items.number > 0) texts.emplace_back(items.TakeItem().text);
  return texts;
}

// A set in parts, and the members that it must have.
struct ModelledSet {
  static constexpr uint64_t kMembers = 2 * kLimit;

  ModelledSet() {
    Command fill{"sadd", "k"};
    for (uint64_t number = 0; number < kMembers; ++number) fill.push_back(*members.insert(Name(number)).first);
    Object object;
    RunOnWhole({fill}, terms, {1}, &object);
    node.Store(EncodeObject(object));
  }
  std::vector<Reply> Run(const std::vector<Command>& commands) {
    terms.now += 900;
    return RunOnPart(commands, terms, {1}, &node).value();
  }
  std::set<Bytes> Stored() const {
    std::set<Bytes> names;
    for (const auto& [name, record] : RecordsOf(node.whole())) names.insert(name);
    return names;
  }

  ExecContext terms{kBegin, /*protocol=*/2, /*value_bytes_max=*/1u << 20};
  Node node;
  std::set<Bytes> members;
};

RC_GTEST_PROP(RedisLargeKey, RandomMembersOfSomeFieldsAreAsManyAsAskedAndInTheSet, ()) {
  ModelledSet set;
  std::vector<Command> commands;
  for (int left = *rc::gen::inRange(1, 7); left > 0; --left) {
    const Bytes count = std::to_string(*rc::gen::inRange(0, 15)),
                one = Name(*rc::gen::inRange<uint64_t>(0, 3 * kLimit));
    commands.push_back(*rc::gen::element(Command{"spop", "k", count}, Command{"srandmember", "k", count},
                                         Command{"srandmember", "k", "-9"}, Command{"srem", "k", one},
                                         Command{"sadd", "k", one}));
  }
  const std::vector<Reply> replies = set.Run(commands);
  for (size_t i = 0; i < commands.size(); ++i) {
    const Bytes &name = commands[i][0], &argument = commands[i][2];
    if (name == "srem") set.members.erase(argument);
    if (name == "sadd") set.members.insert(argument);
    if (name == "srem" || name == "sadd") continue;
    const std::vector<Bytes> chosen = TextsOf(replies[i].view());
    RC_ASSERT(std::ssize(chosen) == std::abs(std::stoi(argument)));
    RC_ASSERT(argument == "-9" || std::set(chosen.begin(), chosen.end()).size() == chosen.size());
    for (const Bytes& member : chosen)
      RC_ASSERT((name == "spop" ? set.members.erase(member) : set.members.count(member)) == 1u);
  }
  RC_ASSERT(set.Stored() == set.members);
}

RC_GTEST_PROP(RedisLargeKey, PagesHaveEachMemberThatStays, ()) {
  ModelledSet set;
  std::set<Bytes> unseen = set.members;
  Bytes cursor = "0";
  do {
    const Bytes changed = Name(*rc::gen::inRange<uint64_t>(0, 3 * kLimit));
    const size_t count = *rc::gen::inRange<size_t>(10, 60);
    const Command change{*rc::gen::element<Bytes>("sadd", "srem"), "k", changed};
    if (change[0] == "srem") unseen.erase(changed);
    const Reply reply = set.Run({change, {"sscan", "k", cursor, "count", std::to_string(count)}}).back();
    ReplyView parts = reply.view();
    cursor = parts.TakeItem().text;
    RC_ASSERT(std::stoull(cursor) < (uint64_t{1} << 53));
    const std::vector<Bytes> page = TextsOf(parts.TakeItem());
    RC_ASSERT(page.size() <= count + 1);
    for (const Bytes& member : page) unseen.erase(member);
  } while (cursor != "0");
  RC_ASSERT(unseen.empty());
}

TEST(RedisLargeKey, APatternHasALimitedNumberOfSteps) {
  KeyCopy copy{.actor = {1}, .value_bytes_max = 1u << 20};
  copy.Do({{"sadd", "k", Bytes(100'000, 'a')}});
  EXPECT_EQ(copy.Do({{"sscan", "k", "0", "match", "*ab*"}}), "*2\r\n$1\r\n0\r\n*0\r\n");
  for (const Bytes& pattern : {"*" + Bytes(50'000, 'a') + "b", "*[" + Bytes(50'000, 'b') + "]"}) {
    EXPECT_TRUE(copy.Do({{"sscan", "k", "0", "match", pattern}}).starts_with("-ERR the pattern exceeds the limit"));
  }
}

class LargeHash : public testing::Test {
 protected:
  LargeHash() {
    Command fill{"hset", "k"};
    for (uint64_t number = 0; number <= kLimit; ++number) fill.insert(fill.end(), {Name(number), "value"});
    RunOnWhole({fill}, {kBegin, 2, 1u << 20}, {1}, &object_);
    node_.Store(EncodeObject(object_));
  }
  Object object_;
  Node node_;
};

TEST_F(LargeHash, IsNotReadWithoutAFieldOrFromItsHead) {
  ASSERT_TRUE(IsHead(node_.stored));
  EXPECT_EQ(DecodeObject(node_.stored).error().code, Errc::kCorrupt);
  EXPECT_EQ(JoinEncoded(node_.stored, EncodeObject(object_)).error().code, Errc::kCorrupt);
  node_.records.erase(Name(7));
  EXPECT_EQ(Assemble(node_.stored, ViewOf(node_.records)).error().code, Errc::kCorrupt);
  const Object rest = DecodeObject(AssembleRest(node_.stored, ViewOf(node_.records)).value()).value();
  EXPECT_EQ(KeyState(rest, kBegin).field_count(), kLimit);
}

TEST_F(LargeHash, HasOneValueIfAnotherClientWroteIt) {
  Object foreign = object_;
  EXPECT_TRUE(HeadOf(EncodeObject(foreign)));
  foreign.siblings[0].content.value += "more";
  EXPECT_FALSE(HeadOf(EncodeObject(foreign)));
  foreign = object_;
  foreign.siblings[0].content.user_metadata.clear();
  EXPECT_FALSE(HeadOf(EncodeObject(foreign)));
  foreign = object_;
  foreign.siblings.push_back(object_.siblings[0]);
  foreign.siblings[1].dot.actor.value = 2;
  foreign.vclock.Add(foreign.siblings[1].dot);
  EXPECT_FALSE(HeadOf(EncodeObject(foreign)));
}

TEST_F(LargeHash, HasLargeSiblingsWhereverTheLargeOneStands) {
  const auto beside = [](Object object, uint64_t actor, bool tombstone, Bytes value) {
    Sibling other{.dot = {{actor}, 1}, .tombstone = tombstone, .content = {}};
    other.content.value = std::move(value);
    object.vclock.Add(other.dot);
    object.siblings.insert(std::ranges::upper_bound(object.siblings, other), other);
    return EncodeObject(object);
  };
  const Bytes long_text(kBytesOfOneValueMax + 1, 'v');
  Object large;
  RunOnWhole({{"hset", "k", "field", long_text}}, {kBegin, 2, 1u << 20}, {5}, &large);
  EXPECT_FALSE(HasLargeSiblings(EncodeObject(large)));
  for (const uint64_t actor : {4, 6}) {
    EXPECT_TRUE(HasLargeSiblings(beside(large, actor, /*tombstone=*/false, "text")));
    EXPECT_TRUE(HasLargeSiblings(beside(large, actor, /*tombstone=*/true, "")));
    // A long string is no hash.
    EXPECT_FALSE(HasLargeSiblings(beside(object_, actor, /*tombstone=*/false, long_text)));
  }
}

TEST_F(LargeHash, AppendsOnlyAPatchOfTheResult) {
  Patch patch{Hash128{1, 2}, node_.stored, {{"f", "first"}}};
  EXPECT_FALSE(Append({Hash128{1, 2}, "other", {{"g", "lost"}}}, &patch));
  ASSERT_TRUE(Append({DigestOf(node_.stored), "next", {{"f", std::nullopt}}}, &patch));
  EXPECT_EQ(patch.before, (Hash128{1, 2}));
  EXPECT_EQ(patch.head, "next");
  ASSERT_EQ(patch.changes.size(), 2U);
  EXPECT_FALSE(patch.changes.back().record);
}

TEST_F(LargeHash, RefusesADamagedPatch) {
  const Bytes patch = EncodePatch({DigestOf(node_.stored), node_.stored, {{"f", std::nullopt}, {"g", "record"}}});
  ASSERT_TRUE(DecodePatch(patch));
  for (size_t at = 0; at < patch.size(); ++at) {
    Bytes damaged = patch;
    damaged[at] ^= 4;
    EXPECT_FALSE(DecodePatch(damaged)) << at;
    EXPECT_FALSE(DecodePatch(patch.substr(0, at))) << at;
  }
}

}  // namespace
}  // namespace dynamo::redis
