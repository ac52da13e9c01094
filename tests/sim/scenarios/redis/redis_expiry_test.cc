// Redis keys that expire, and nodes whose clock is wrong.
#include <gtest/gtest.h>

#include <functional>
#include <string>
#include <vector>

#include "node/core/redis/restored_key.h"
#include "node/core/values/encoded_value.h"
#include "node/service/records/expiry_notes.h"
#include "node/service/shard/shard.h"
#include "tests/sim/scenarios/redis/redis_cluster.h"

namespace dynamo::sim {
namespace {

using redis::Command;

// The first owner's clock is wrong for a minute. The key, with an hour to live, is set before or meanwhile.
std::string ValueAfterAWrongClock(std::string_view bug, std::chrono::hours off, bool set_before) {
  RedisCluster cluster(bug);
  const std::vector<size_t> walk = cluster.WalkOf(redis::ObjectOf(0, kKeyName));
  const Command set{"set", "", "v", "ex", "3600"};
  if (set_before) cluster.Do(walk[1], kKeyName, {set});
  cluster.node(walk[0]).SetSkew(off);
  cluster.RunFor(std::chrono::seconds(30));
  if (!set_before) cluster.Do(walk[1], kKeyName, {set});
  cluster.RunFor(std::chrono::seconds(30));
  const std::string meanwhile = cluster.Do(walk[0], kKeyName, {{"get", ""}});
  cluster.node(walk[0]).SetSkew(Duration(0));
  cluster.RunFor(std::chrono::seconds(30));
  return meanwhile + cluster.Do(walk[1], kKeyName, {{"get", ""}});
}

TEST(Redis, AWrongClockDeletesNoKey) {
  for (const bool ahead : {true, false}) {
    const std::chrono::hours off(ahead ? 2 : -2);
    EXPECT_EQ(ValueAfterAWrongClock(kNoBug, off, ahead), "$1\r\nv\r\n$1\r\nv\r\n");
    EXPECT_TRUE(ValueAfterAWrongClock("redis-ignores-wrong-clock", off, ahead).ends_with("$-1\r\n"));
  }
}

TEST(Redis, APutReplacesAValueWhoseStampIsAhead) {
  RedisCluster cluster;
  const ObjectKey key = redis::ObjectOf(0, kKeyName);
  const size_t first = cluster.WalkOf(key)[0];
  cluster.node(first).SetSkew(std::chrono::seconds(20));
  cluster.Do(first, kKeyName, {{"set", "", "earlier"}});
  cluster.node(first).SetSkew(Duration(0));
  cluster.RunFor(std::chrono::seconds(1));
  Must(cluster.Put(first, key, "later"));
  EXPECT_EQ(cluster.Do(first, kKeyName, {{"get", ""}}), "$5\r\nlater\r\n");
  // A restore that begins now must not take it for a later write.
  const Object stored = Must(DecodeObject(*cluster.StoredAt(first, key)));
  EXPECT_LE(stored.siblings.back().last_modified_us,
            cluster.node(first).service().shard(0).context().CorrectedWallTime());
}

TEST(Redis, APutWithTheMetadataOfAGetSetsTheStringAndKeepsItsExpiry) {
  const ObjectKey key = redis::ObjectOf(0, kKeyName);
  for (const char* name : {"dynamo-redis", "Dynamo-Redis"}) {
    for (const bool with_context : {true, false}) {
      RedisCluster cluster;
      const size_t first = cluster.WalkOf(key)[0];
      cluster.Do(first, kKeyName, {{"set", "", "guest", "ex", "1000"}});
      const GetReply got = Must(cluster.Get(first, key));
      cluster.Do(first, kKeyName, {{"expire", "", "1000"}});
      PutRequest put;
      put.key = key;
      put.content = got.object.siblings.front().content;
      put.content.value = "admin";
      put.content.user_metadata.front().first = name;
      if (with_context) put.context = got.context;
      Must(cluster.Put(first, std::move(put)));
      EXPECT_EQ(cluster.Do(first, kKeyName, {{"get", ""}, {"persist", ""}}), "$5\r\nadmin\r\n:1\r\n") << name;
    }
  }
}

TEST(Redis, ADeleteOfAnotherApiRemovesTheFieldsThatItHasReadFromAConcurrentWrite) {
  RedisCluster cluster;
  const ObjectKey key = redis::ObjectOf(0, kKeyName);
  const std::vector<size_t> walk = cluster.WalkOf(key);
  cluster.Do(walk[0], kKeyName, {{"hset", "", "old", "1"}});
  cluster.CutOffOneOwner(walk);
  cluster.Do(walk[0], kKeyName, {{"hset", "", "new", "1"}});
  Must(cluster.Delete(walk[1], key, QuorumValue::Quorum()));
  cluster.network().HealAll();
  ASSERT_TRUE(cluster.AwaitDelivered());
  EXPECT_EQ(cluster.Do(walk[1], kKeyName, {{"hkeys", ""}}), "*1\r\n$3\r\nnew\r\n");
}

TEST(Redis, APutRemovesTheIncrementsThatItsOwnerHasSeen) {
  RedisCluster cluster;
  const ObjectKey key = redis::ObjectOf(0, kKeyName);
  const std::vector<size_t> walk = cluster.WalkOf(key);
  cluster.Do(walk[0], kKeyName, {{"incrby", "", "100"}});
  cluster.CutOffOneOwner(walk);
  Must(cluster.Put(walk[1], key, "5000"));
  cluster.RunFor(std::chrono::seconds(1));
  cluster.Do(walk[0], kKeyName, {{"incr", ""}});
  cluster.network().HealAll();
  ASSERT_TRUE(cluster.AwaitDelivered());
  EXPECT_EQ(cluster.Do(walk[1], kKeyName, {{"get", ""}}), "$4\r\n5001\r\n");
}

TEST(Redis, APutLeavesNoSiblingForALaterMerge) {
  RedisCluster cluster;
  const ObjectKey key = redis::ObjectOf(0, kKeyName);
  const size_t first = cluster.WalkOf(key)[0];
  cluster.Do(first, kKeyName, {{"set", "", "old"}});
  Must(cluster.Put(first, key, "new"));
  EXPECT_EQ(Must(DecodeObject(*cluster.StoredAt(first, key))).siblings.size(), 1u);
}

TEST(Redis, TheCheckOfAWatchedKeyHasTheQuorumOfAWrite) {
  RedisCluster cluster(WithoutAntiEntropy(5, 0, kNoBug));
  const std::vector<size_t> walk = cluster.WalkOf(redis::ObjectOf(0, kKeyName));
  cluster.SetQuorums(QuorumValue::One(), {});
  cluster.Do(walk[0], kKeyName, {{"set", "", "old"}});
  cluster.RunFor(std::chrono::seconds(1));
  const Bytes version =
      Must(cluster.Await(cluster.Send(walk[2], kKeyName, {{Bytes(redis::kVersionCommand), ""}}))).replies[0].text();
  cluster.CutOff({walk[2]});
  cluster.Do(walk[0], kKeyName, {{"set", "", "new"}});
  cluster.network().HealAll();
  const auto checked = cluster.Await(cluster.Send(walk[2], kKeyName, {{Bytes(redis::kUnchangedCommand), "", version}}));
  EXPECT_EQ(Must(checked).replies[0], redis::Reply::Null());
}

TEST(Redis, APutWithTheMetadataOfAGetWinsAgainstASetThatItsOwnerHasMissed) {
  RedisCluster cluster;
  const ObjectKey key = redis::ObjectOf(0, kKeyName);
  const std::vector<size_t> walk = cluster.WalkOf(key);
  cluster.CutOffOneOwner(walk);
  cluster.Do(walk[1], kKeyName, {{"set", "", "old", "ex", "1000"}});
  PutRequest put;
  put.key = key;
  put.content = Must(cluster.Get(walk[1], key)).object.siblings.front().content;
  put.content.value = "new";
  Must(cluster.Put(walk[0], std::move(put)));
  cluster.network().HealAll();
  ASSERT_TRUE(cluster.AwaitDelivered());
  EXPECT_EQ(cluster.Do(walk[1], kKeyName, {{"get", ""}}), "$3\r\nnew\r\n");
}

// The key is backed up. A restore begins a second after `mistake`, and reaches the key after `meanwhile`.
RestoreOutcome RestoreAfter(const std::function<void(RedisCluster*)>& mistake, std::vector<Command> meanwhile) {
  RedisCluster cluster;
  const ObjectKey key = redis::ObjectOf(0, kKeyName);
  const size_t first = cluster.WalkOf(key)[0];
  const auto stored = [&] { return Must(DecodeObject(*cluster.StoredAt(first, key))); };
  cluster.Do(first, kKeyName, {{"set", "", "right"}});
  const Object backed_up = stored();
  mistake(&cluster);
  cluster.RunFor(std::chrono::seconds(1));
  const WallMicros began = cluster.node(first).service().shard(0).context().CorrectedWallTime();
  const Object before = stored();
  cluster.RunFor(std::chrono::milliseconds(10));
  cluster.Do(first, kKeyName, std::move(meanwhile));
  EXPECT_NE(EncodeObject(stored()), EncodeObject(before));
  const RestoreTerms terms{ActorId{7}, began, began, /*replace=*/true};
  return redis::RestoreKey(stored(), backed_up, terms, began).outcome;
}

TEST(Redis, ARestoreTakesNeitherAMergeNorTheRemovalOfAnExpiredValueForTheWriteOfAClient) {
  const auto expire = [](RedisCluster* cluster) { cluster->Do(0, kKeyName, {{"pexpire", "", "500"}}); };
  // As an import does.
  const auto add_sibling = [](RedisCluster* cluster) {
    redis::KeyCopy other{.actor = {9}, .format = redis::MetadataFormat::kFirst};
    other.now = cluster->node(0).service().shard(0).context().CorrectedWallTime();
    other.Do({{"set", "", "wrong", "ex", "9"}, {"persist", ""}});
    PutRequest put;
    put.key = redis::ObjectOf(0, kKeyName);
    put.content = other.object.siblings.front().content;
    Must(cluster->Put(0, std::move(put)));
  };
  EXPECT_EQ(RestoreAfter(expire, {}), RestoreOutcome::kRestored);
  EXPECT_EQ(RestoreAfter(add_sibling, {}), RestoreOutcome::kRestored);
  EXPECT_EQ(RestoreAfter(expire, {{"set", "", "new"}, {"del", ""}}), RestoreOutcome::kYounger);
  EXPECT_EQ(RestoreAfter(add_sibling, {{"append", "", "new"}}), RestoreOutcome::kYounger);
}

// Of three nodes the first owner has a wrong clock, and the last one is down.
size_t NodesThatWriteBesideAWrongClock(std::string_view bug) {
  SimClusterConfig config = FiveNodes(bug);
  config.nodes = 3;
  RedisCluster cluster(config);
  const std::vector<size_t> walk = cluster.WalkOf(redis::ObjectOf(0, kKeyName));
  cluster.node(walk[0]).SetSkew(std::chrono::hours(2));
  cluster.RunFor(std::chrono::seconds(30));
  cluster.Crash({walk[2]});
  size_t written = 0;
  for (const size_t at : {walk[0], walk[1]})
    written += cluster.Await(cluster.Send(at, kKeyName, {{"incr", ""}})) ? 1 : 0;
  return written;
}

TEST(Redis, AnOwnerWithAWrongClockCountsAsAReplica) {
  EXPECT_EQ(NodesThatWriteBesideAWrongClock(kNoBug), 2u);
  EXPECT_EQ(NodesThatWriteBesideAWrongClock("wrong-clock-untold"), 1u);
}

// Of three nodes one has a wrong clock. It is cut off, or another one fails. Returns which nodes find their clock
// right.
std::vector<bool> RightClocksAfterAFailure(std::string_view bug, int hours, size_t away) {
  SimClusterConfig config = FiveNodes(bug);
  config.nodes = 3;
  RedisCluster cluster(config);
  cluster.node(0).SetSkew(std::chrono::hours(hours));
  cluster.RunFor(std::chrono::seconds(30));
  cluster.CutOff({away});
  cluster.RunFor(std::chrono::seconds(30));
  std::vector<bool> right(cluster.size());
  for (size_t i = 0; i < right.size(); ++i)
    right[i] = cluster.node(i).service().shard(0).context().CheckClock().has_value();
  return right;
}

TEST(Redis, AWrongClockStaysWrongWhileMembersAreDown) {
  const std::vector<bool> all_but_the_first{false, true, true};
  for (const auto& [hours, away] : {std::pair(2, 0), std::pair(-2, 0), std::pair(-2, 2)}) {
    EXPECT_EQ(RightClocksAfterAFailure(kNoBug, hours, away), all_but_the_first);
    EXPECT_NE(RightClocksAfterAFailure("clocks-of-down-members-forgotten", hours, away), all_but_the_first);
  }
}

TEST(Redis, ClocksThatAreCorrectedTogetherOutvoteMembersThatAreDown) {
  RedisCluster cluster;
  cluster.RunFor(std::chrono::seconds(30));
  cluster.Crash({2, 3, 4});
  for (const size_t node : {0, 1}) cluster.node(node).SetSkew(std::chrono::hours(2));
  cluster.RunFor(std::chrono::seconds(30));
  for (const size_t node : {0, 1}) EXPECT_TRUE(cluster.node(node).service().shard(0).context().CheckClock());
}

std::string FieldsAfterAClockHasJumpedToAndFro(std::string_view bug) {
  RedisCluster cluster(bug);
  const size_t first = cluster.WalkOf(redis::ObjectOf(0, kKeyName))[0];
  cluster.Do(first, kKeyName, {ManyFields("0"), {"expire", "", "3600"}});
  cluster.RunFor(std::chrono::seconds(30));
  for (int jump = 0; jump < 200; ++jump) {
    cluster.Begin(cluster.Send(first, kKeyName, {{"hincrby", "", "count", "1"}}));
    cluster.RunFor(std::chrono::microseconds(100));
    cluster.node(first).SetSkew(std::chrono::hours(2));
    cluster.RunFor(std::chrono::microseconds(50 * jump));
    cluster.node(first).SetSkew(Duration(0));
    cluster.RunFor(std::chrono::milliseconds(100));
  }
  cluster.RunFor(std::chrono::seconds(30));
  return cluster.Do(first, kKeyName, {{"hlen", ""}});
}

TEST(Redis, AClockThatJumpsDuringACommandEndsNoKey) {
  EXPECT_EQ(FieldsAfterAClockHasJumpedToAndFro(kNoBug), ":2001\r\n");
  EXPECT_NE(FieldsAfterAClockHasJumpedToAndFro("redis-reads-unchecked-clock"), ":2001\r\n");
}

bool KeyOutlivesAStartOfTwoFastClocks(std::string_view bug) {
  RedisCluster cluster(bug);
  const std::vector<size_t> walk = cluster.WalkOf(redis::ObjectOf(0, kKeyName));
  cluster.Do(0, kKeyName, {{"set", "", "v", "ex", "3600"}});
  cluster.RunFor(std::chrono::seconds(30));
  cluster.Crash(walk);
  for (const size_t node : {walk[0], walk[1]}) {
    cluster.node(node).SetSkew(std::chrono::hours(2));
    cluster.node(node).Start();
  }
  cluster.RunFor(std::chrono::seconds(60));
  for (const size_t node : {walk[0], walk[1]}) cluster.node(node).SetSkew(Duration(0));
  cluster.StartAll();
  cluster.RunFor(std::chrono::seconds(60));
  return cluster.Do(walk[0], kKeyName, {{"exists", ""}}) == ":1\r\n";
}

TEST(Redis, AMinorityOfClocksRemovesNoKeys) {
  EXPECT_TRUE(KeyOutlivesAStartOfTwoFastClocks(kNoBug));
  EXPECT_FALSE(KeyOutlivesAStartOfTwoFastClocks("minority-of-clocks-expires"));
}

TEST(Redis, ANodeThatRestartsBesideAClockThatIsKnownToBeSlowKeepsItsTime) {
  SimClusterConfig config = FiveNodes(kNoBug);
  config.nodes = 3;
  RedisCluster cluster(config);
  cluster.node(1).SetSkew(-std::chrono::hours(2));
  cluster.RunFor(std::chrono::seconds(30));
  cluster.Crash({0, 2});
  cluster.node(0).Start();
  cluster.RunFor(std::chrono::seconds(30));
  EXPECT_TRUE(cluster.node(0).service().shard(0).context().CheckClock());
  EXPECT_FALSE(cluster.node(1).service().shard(0).context().CheckClock());
}

size_t ExpiredValuesBesideAWrongClock(std::string_view bug, std::chrono::hours off) {
  RedisCluster cluster(bug);
  const ObjectKey key = redis::ObjectOf(0, kKeyName);
  const std::vector<size_t> walk = cluster.WalkOf(key);
  cluster.node(walk[0]).SetSkew(off);
  cluster.RunFor(std::chrono::seconds(30));
  cluster.Do(walk[1], kKeyName, {{"set", "", "v", "ex", "1"}});
  cluster.RunFor(std::chrono::minutes(6));
  return static_cast<size_t>(std::ranges::count_if(walk, [&](size_t node) {
    const Bytes* stored = cluster.StoredAt(node, key);
    return stored != nullptr && HasValue(*stored);
  }));
}

TEST(Redis, TheNextOwnerRemovesExpiredKeysBesideAWrongClock) {
  for (const int hours : {2, -2}) EXPECT_EQ(ExpiredValuesBesideAWrongClock(kNoBug, std::chrono::hours(hours)), 0u);
  EXPECT_EQ(ExpiredValuesBesideAWrongClock("wrong-clock-untold", std::chrono::hours(2)), 3u);
}

// What the disks have of a key that has expired, while one node may be away that does not own it.
struct Left {
  size_t records = 0, values = 0;

  friend bool operator==(const Left&, const Left&) = default;
};
Left LeftAfterExpiry(std::string_view bug, bool one_is_away, const Command& fill) {
  RedisCluster cluster(bug);
  const ObjectKey object = redis::ObjectOf(0, kKeyName);
  cluster.Do(0, kKeyName, {fill, {"expire", "", "100"}});
  cluster.RunFor(std::chrono::seconds(50));
  cluster.Do(1, kKeyName, {{"expire", "", "100"}});
  cluster.RunFor(std::chrono::seconds(80));
  EXPECT_EQ(cluster.Do(2, kKeyName, {{"exists", ""}}), ":1\r\n");
  if (one_is_away) cluster.CutOff({cluster.WalkOf(object)[4]});
  cluster.RunFor(std::chrono::seconds(80));
  Left left;
  for (size_t node = 0; node < cluster.size(); ++node) {
    const Bytes* stored = cluster.StoredAt(node, object);
    left.records += stored != nullptr ? 1 : 0;
    left.records += cluster.node(node).disk().applied(ColumnFamily::kElements).size();
    left.values += stored != nullptr && HasValue(*stored) ? 1 : 0;
  }
  return left;
}

TEST(Redis, ExpiredKeysLeaveTheDisks) {
  for (const Command& fill : {Command{"set", "", "s"}, ManyFields("0")}) {
    EXPECT_EQ(LeftAfterExpiry(kNoBug, false, fill), Left());
    // Their deletions are left.
    EXPECT_EQ(LeftAfterExpiry(kNoBug, true, fill), Left(3, 0));
    EXPECT_EQ(LeftAfterExpiry("redis-expired-keys-stay", false, fill).values, 3u);
  }
}

TEST(Redis, ExpiredKeysAreNotListed) {
  for (const std::string_view bug : {kNoBug, std::string_view("hidden-values-listed")}) {
    RedisCluster cluster(bug);
    cluster.RunFor(std::chrono::seconds(5));  // New nodes first collect their names.
    // A note of expiry comes due seconds later.
    cluster.Do(0, "text", {{"set", "", "v", "px", "500"}});
    cluster.Do(0, "large", {ManyFields("0"), {"pexpire", "", "500"}});
    EXPECT_EQ(ListedInRedis(&cluster).size(), 2u);
    cluster.RunFor(std::chrono::milliseconds(600));
    EXPECT_EQ(ListedInRedis(&cluster).empty(), bug == kNoBug);
    EXPECT_EQ(ListedInRedis(&cluster, /*bucket=*/"").empty(), bug == kNoBug);
  }
}

TEST(Redis, APageOfLargeValuesEndsEarlyAndMissesNoKey) {
  SimClusterConfig config = FiveNodes(kNoBug);
  config.nodes = 3;
  RedisCluster cluster(config);
  constexpr size_t kListed = 40;
  for (size_t i = 0; i < kListed; ++i) cluster.Do(0, std::to_string(i), {{"set", "", std::string(300'000, 'v')}});
  const ListRequest first{"redis", redis::BucketOf(0), "", std::nullopt};
  EXPECT_TRUE(Must(cluster.Await(cluster.List(0, first, std::chrono::seconds(10)))).more);
  EXPECT_EQ(ListedInRedis(&cluster).size(), kListed);
}

TEST(Redis, APageEndsSoonAfterLargeValuesThatFollowManySmallOnes) {
  SimClusterConfig config = FiveNodes(kNoBug);
  config.nodes = 3;
  config.service.listing_page_names = 1000;
  RedisCluster cluster(config);
  std::vector<std::string> keys;
  keys.reserve(128);
  for (int i = 0; i < 128; ++i) keys.push_back(std::to_string(i));
  std::ranges::sort(keys, {}, [](const std::string& key) { return redis::ObjectOf(0, key).key; });
  for (size_t i = 0; i < keys.size(); ++i)
    cluster.Do(0, keys[i], {{"set", "", std::string(i < 64 ? 1 : 600'000, 'v')}});
  cluster.RunFor(std::chrono::seconds(5));
  const ListRequest request{"redis", redis::BucketOf(0), "", std::nullopt};
  EXPECT_LT(Must(cluster.Await(cluster.List(0, request, std::chrono::seconds(10)))).names.size(), 100u);
}

TEST(Redis, APageReadsOneValueThatFillsItAndIsOnTimeBesideClients) {
  SimClusterConfig config = FiveNodes(kNoBug);
  config.nodes = 3;
  RedisCluster cluster(config);
  for (const char* key : {"a", "b", "c"}) cluster.Do(0, key, {{"set", "", std::string(9u << 20, 'v')}});
  cluster.RunFor(std::chrono::seconds(5));
  ListRequest request{"redis", redis::BucketOf(0), "", std::nullopt};
  for (int pages = 0; pages < 3; ++pages) {
    const TimePoint began = cluster.client_clock().Now();
    const auto listed = cluster.Begin(cluster.List(0, request, std::chrono::seconds(10)));
    while (!listed->has_value()) {
      for (size_t node = 0; node < config.nodes; ++node) cluster.Do(node, "none", {{"get", ""}});
    }
    EXPECT_LT(cluster.client_clock().Now() - began, config.service.request_timeout / 4);
    const NamePage page = Must(listed->value());
    EXPECT_EQ(page.names.size(), 1u);
    request.after = page.through;
  }
}

// Three nodes with keys that expire one after the other, so that each has its note at another time.
class ExpiringKeys : public RedisCluster {
 public:
  static constexpr size_t kKeys = 5;

  explicit ExpiringKeys(std::string_view bug) : RedisCluster(ThreeNodes(bug)) {
    for (size_t i = 0; i < kKeys; ++i) Do(0, std::to_string(i), {{"set", "", "v", "ex", std::to_string(100 + 40 * i)}});
    RunFor(std::chrono::seconds(10));
  }

  NotesPlace PlaceAt(size_t index) { return NotesOfIndex(node(index).service().shard(0).key_index().prefix()); }
  // With the prefix.
  std::vector<Bytes> NotesAt(size_t index, const NotesPlace& place) {
    std::vector<Bytes> notes;
    for (const auto& [key, value] : node(index).disk().applied(place.family)) {
      if (key.starts_with(place.prefix)) notes.push_back(key);
    }
    return notes;
  }
  // Stops all nodes, changes the disk of each, and starts them.
  void Restart(const std::function<void(size_t index, const NotesPlace&)>& change) {
    const std::vector<NotesPlace> places{PlaceAt(0), PlaceAt(1), PlaceAt(2)};
    Crash({0, 1, 2});
    for (size_t index = 0; index < size(); ++index) change(index, places[index]);
    StartAll();
    EXPECT_TRUE(AwaitWhole());
  }
  size_t KeysLeftAfterExpiry() {
    RunFor(std::chrono::minutes(7));
    size_t left = 0;
    for (size_t i = 0; i < kKeys; ++i) left += Copies(redis::ObjectOf(0, std::to_string(i))) > 0 ? 1 : 0;
    return left;
  }

 private:
  static SimClusterConfig ThreeNodes(std::string_view bug) {
    SimClusterConfig config = FiveNodes(bug);
    config.nodes = 3;
    config.shards = 2;
    return config;
  }
};

size_t KeysLeftAfterNotesWereDropped(std::string_view bug) {
  ExpiringKeys cluster(bug);
  cluster.Restart([&](size_t index, const NotesPlace& place) {
    EXPECT_EQ(cluster.NotesAt(index, place).size(), ExpiringKeys::kKeys);
    cluster.node(index).disk().Rot(ColumnFamily::kNames, {}, {});
  });
  return cluster.KeysLeftAfterExpiry();
}

TEST(Redis, LostNotesOfExpiryAreCollectedAnew) {
  EXPECT_EQ(KeysLeftAfterNotesWereDropped(kNoBug), 0u);
  EXPECT_EQ(KeysLeftAfterNotesWereDropped("redis-notes-not-collected"), ExpiringKeys::kKeys);
}

// A write that meets the damage may stop the node's storage, so the scan is tested alone.
size_t NotesFoundAroundDamage(std::string_view bug, const std::vector<size_t>& damaged) {
  ExpiringKeys cluster(bug);
  const NotesPlace place = cluster.PlaceAt(0);
  const std::vector<Bytes> notes = cluster.NotesAt(0, place);
  for (const size_t i : damaged) cluster.node(0).disk().Rot(place.family, notes.at(i), notes.at(i) + '\0');
  NotesScan scan(cluster.node(0).service().shard(0).context().env.storage, place, std::nullopt);
  for (size_t found = 0;;) {
    const Result<std::vector<Bytes>> page = cluster.Await(scan.Next());
    if (!page || page->empty()) return found;
    found += page->size();
  }
}

TEST(Redis, AScanOfNotesPassesOverDamagedOnes) {
  EXPECT_EQ(NotesFoundAroundDamage(kNoBug, {0}), 4u);
  EXPECT_EQ(NotesFoundAroundDamage(kNoBug, {2, 4}), 3u);
  EXPECT_EQ(NotesFoundAroundDamage("redis-damaged-note-ends-scan", {0}), 0u);
}

TEST(Redis, NotesOfAnEarlierReleaseLeaveMetaAndRemoveTheirKeys) {
  ExpiringKeys cluster(kNoBug);
  const NotesPlace meta{ColumnFamily::kMeta, "expiry/"};
  cluster.Restart([&](size_t index, const NotesPlace& place) {
    WriteOps ops{{WriteOp::Kind::kPut, meta.family, meta.prefix + std::string(9, '\0'), {}}};  // It names no key.
    for (const Bytes& note : cluster.NotesAt(index, place)) {
      ops.push_back({WriteOp::Kind::kDelete, place.family, note, {}});
      ops.push_back({WriteOp::Kind::kPut, meta.family, meta.prefix + note.substr(place.prefix.size()), {}});
    }
    cluster.node(index).disk().ChangeOffline(ops);
  });
  cluster.RunFor(std::chrono::seconds(15));
  for (size_t index = 0; index < cluster.size(); ++index) EXPECT_TRUE(cluster.NotesAt(index, meta).empty());
  EXPECT_EQ(cluster.KeysLeftAfterExpiry(), 0u);
  for (size_t index = 0; index < cluster.size(); ++index) {
    EXPECT_TRUE(cluster.NotesAt(index, cluster.PlaceAt(index)).empty());
  }
}

}  // namespace
}  // namespace dynamo::sim
