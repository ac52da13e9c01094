// Commands of Redis while the key's first owner cannot reach some of the other owners.
#include <gtest/gtest.h>

#include <chrono>
#include <set>
#include <string>
#include <vector>

#include "node/core/redis/key_name.h"
#include "tests/sim/scenarios/redis/redis_cluster.h"

namespace dynamo::sim {
namespace {

using std::chrono::milliseconds;

// Nodes are named by their place in the key's preference list.
class CutKey : public RedisCluster {
 public:
  CutKey(size_t members, size_t spares, std::string_view bug) : RedisCluster(WithoutAntiEntropy(members, spares, bug)) {
    walk_ = WalkOf(key_);
    Do(0, {"set", "", "0"});
  }

  size_t at(size_t place) const { return walk_.at(place); }
  redis::Reply Do(size_t place, redis::Command command) {
    return Must(Await(Send(place, std::move(command)))).replies.at(0);
  }
  // For less than a replica may take.
  void Delay(size_t from, size_t to) {
    network().Clog(node(at(from)).config().host, node(at(to)).config().host, world().now() + milliseconds(100));
  }

  // The first two owners and a third node increment the key at the same moment, many times.
  bool GivesEachNumberOnce(size_t third = 2) {
    constexpr size_t kRounds = 100;
    std::set<int64_t> numbers;
    for (size_t round = 0; round < kRounds; ++round) {
      for (const auto& answer :
           {Begin(Send(0, {"incr", ""})), Begin(Send(1, {"incr", ""})), Begin(Send(third, {"incr", ""}))}) {
        EXPECT_TRUE(RunUntil([&] { return answer->has_value(); }));
        numbers.insert(Must(answer->value()).replies.at(0).number());
      }
      RunFor(milliseconds(200));
    }
    return numbers.size() == 3 * kRounds;
  }

 private:
  Async<Result<CommandsReply>> Send(size_t place, redis::Command command) {
    CommandsRequest request;
    request.key = key_;
    request.commands = {std::move(command)};
    return Execute(at(place), std::move(request), std::chrono::seconds(30));
  }

  const ObjectKey key_ = redis::ObjectOf(0, "cut");
  std::vector<size_t> walk_;
};

bool OneOwnerRunsTheCommands(size_t spares, std::string_view bug) {
  CutKey key(3, spares, bug);
  key.CutLink(key.at(0), key.at(1));
  return key.GivesEachNumberOnce();
}

TEST(RedisCutLink, OneOwnerRunsTheCommands) {
  EXPECT_TRUE(OneOwnerRunsTheCommands(/*spares=*/0, kNoBug));
  EXPECT_TRUE(OneOwnerRunsTheCommands(/*spares=*/2, kNoBug));
  EXPECT_FALSE(OneOwnerRunsTheCommands(/*spares=*/0, "redis-commands-not-relayed"));
}

bool OneOwnerRunsTheCommandsOfTwoThatAreCutFromIt(std::string_view bug) {
  CutKey key(5, 0, bug);
  key.CutLink(key.at(0), key.at(1));
  key.CutLink(key.at(0), key.at(3));
  return key.GivesEachNumberOnce(/*third=*/3);
}

TEST(RedisCutLink, OnlyANodeThatReachesTheFirstOwnerRelays) {
  EXPECT_TRUE(OneOwnerRunsTheCommandsOfTwoThatAreCutFromIt(kNoBug));
  EXPECT_FALSE(OneOwnerRunsTheCommandsOfTwoThatAreCutFromIt("redis-relay-runs-commands"));
}

TEST(RedisCutLink, AMemberWithoutACopyRelaysWhileTheThirdOwnerIsDown) {
  CutKey key(4, 0, kNoBug);
  key.Crash({key.at(2)});
  key.Do(0, {"set", "", "0"});
  key.CutLink(key.at(0), key.at(1));
  EXPECT_TRUE(key.GivesEachNumberOnce(/*third=*/3));
}

TEST(RedisCutLink, AFirstOwnerThatHasSpaceAgainRunsAllCommands) {
  CutKey key(3, 0, kNoBug);
  const auto is_full_for = [&](size_t place) { return !key.node(key.at(place)).service().view()->full_disks.empty(); };
  key.node(key.at(0)).disk().SetLittleSpace(0);
  key.Do(1, {"set", "", "0"});
  ASSERT_TRUE(key.RunUntil([&] { return is_full_for(1) && is_full_for(2); }));
  key.CutLink(key.at(0), key.at(1));
  key.node(key.at(0)).disk().SetLittleSpace(std::nullopt);
  key.Do(2, {"set", "", "0"});
  ASSERT_TRUE(key.RunUntil([&] { return !is_full_for(2); }));
  EXPECT_TRUE(key.GivesEachNumberOnce());
}

TEST(RedisCutLink, TheNextOwnerRunsTheCommandsIfTheFirstReachesNoOther) {
  CutKey key(5, 0, kNoBug);
  key.CutLink(key.at(0), key.at(1));
  key.CutLink(key.at(0), key.at(2));
  for (const size_t place : {1, 2, 3, 4}) EXPECT_EQ(key.Do(place, {"incr", ""}), redis::Reply::Count(place));
}

// The second owner gets writes only as hints from the next node of the ring, which is at place 3.
bool SeesAWriteThatTheFallbackHasFirst(std::string_view bug) {
  CutKey key(5, 0, bug);
  key.CutLink(key.at(0), key.at(1));
  key.Delay(0, 2);
  key.Delay(3, 1);
  key.Do(0, {"set", "", "new"});
  return key.Do(1, {"get", ""}) == redis::Reply::Bulk("new");
}

bool SeesAWriteThatTheFallbackHasLast(std::string_view bug) {
  CutKey key(5, 0, bug);
  key.CutLink(key.at(0), key.at(1));
  // The hint stays on the fallback.
  key.node(key.at(1)).disk().SetLittleSpace(0);
  key.Do(0, {"set", "", "old"});
  key.RunFor(milliseconds(200));
  key.Delay(0, 3);
  key.Do(0, {"set", "", "new"});
  key.Delay(2, 1);
  return key.Do(1, {"get", ""}) == redis::Reply::Bulk("new");
}

TEST(RedisCutLink, AReadSeesTheLastWriteWhileTwoOwnersAnswer) {
  EXPECT_TRUE(SeesAWriteThatTheFallbackHasFirst(kNoBug));
  EXPECT_FALSE(SeesAWriteThatTheFallbackHasFirst("redis-fallback-before-owner"));
  EXPECT_TRUE(SeesAWriteThatTheFallbackHasLast(kNoBug));
  EXPECT_FALSE(SeesAWriteThatTheFallbackHasLast("redis-hint-before-owner"));
}

TEST(RedisCutLink, AFirstOwnerThatReachesNoOtherOwnerServesThroughAMember) {
  CutKey key(5, 0, kNoBug);
  for (const size_t place : {1U, 2U, 4U}) key.CutLink(key.at(0), key.at(place));
  EXPECT_EQ(key.Do(0, {"get", ""}).text(), "0");
  for (int number = 1; number <= 20; ++number) {
    EXPECT_EQ(key.Do(number % 2 == 0 ? 3 : 0, {"incr", ""}).number(), number);
    EXPECT_EQ(key.Do(0, {"get", ""}).text(), std::to_string(number));
  }
}

}  // namespace
}  // namespace dynamo::sim
