#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/api/redis/redis_session_fixture.h"

namespace dynamo {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

TEST_F(RedisSessionTest, NothingShowsAClusterWithoutASlotMap) {
  EXPECT_EQ(Ask("CLUSTER SLOTS\r\n"), "-ERR This instance has cluster support disabled\r\n");
  EXPECT_THAT(Ask("INFO cluster\r\n"), HasSubstr("cluster_enabled:0"));
  EXPECT_THAT(Ask("COMMAND\r\nCOMMAND LIST\r\nCOMMAND INFO cluster\r\n"), Not(HasSubstr("cluster")));
}

TEST_F(RedisSessionTest, SlotMapAddsTheClusterCommandsAndRestrictsNoOthers) {
  env_.slot_map = [] { return redis::SlotMap{NodeId{1}, 1, {{NodeId{2}, {"other", 7}}}, {{0, 16383, {NodeId{2}}}}}; };
  EXPECT_THAT(Ask("cluster slots\r\n"), StartsWith("*1\r\n*3\r\n:0\r\n:16383\r\n*3\r\n$5\r\nother\r\n:7\r\n"));
  EXPECT_EQ(Ask("CLUSTER KEYSLOT a{123456789}\r\n"), ":12739\r\n");
  EXPECT_THAT(Ask("CLUSTER KEYSLOT\r\n"), StartsWith("-ERR wrong number of arguments"));
  EXPECT_THAT(Ask("CLUSTER FAILOVER\r\n"), StartsWith("-ERR unknown subcommand"));
  EXPECT_THAT(Ask("INFO cluster\r\n"), HasSubstr("cluster_enabled:1"));
  EXPECT_THAT(Ask("COMMAND LIST\r\n"), HasSubstr("cluster"));
  EXPECT_EQ(Ask("ASKING\r\nREADWRITE\r\nREADONLY\r\nSELECT 1\r\nMSET a 1 b 2\r\n"), Repeated("+OK\r\n", 5));
}

TEST_F(RedisSessionTest, BurstOfRequestsSharesOneSlotMap) {
  int computed = 0;
  env_.slot_map = [&computed] {
    ++computed;
    return redis::SlotMap();
  };
  EXPECT_EQ(Ask(Repeated("CLUSTER SLOTS\r\n", 100)), Repeated("*0\r\n", 100));
  EXPECT_LT(computed, 100);
}

TEST_F(RedisSessionTest, SharedSlotMapHasTheProtocolOfEachClient) {
  env_.slot_map = [] { return redis::SlotMap{NodeId{1}, 1, {{NodeId{2}, {"other", 7}}}, {{0, 16383, {NodeId{2}}}}}; };
  EXPECT_THAT(Ask("CLUSTER SHARDS\r\n"), StartsWith("*1\r\n*4\r\n"));
  Ask("HELLO 3\r\n");
  EXPECT_THAT(Ask("CLUSTER SHARDS\r\n"), StartsWith("*1\r\n%2\r\n"));
  EXPECT_THAT(Ask("CLUSTER SLOTS\r\n"), StartsWith("*1\r\n*3\r\n"));
}

TEST_F(RedisSessionTest, TransactionHasFewSlotMaps) {
  env_.slot_map = [] { return redis::SlotMap(); };
  EXPECT_THAT(Ask("MULTI\r\n" + Repeated("CLUSTER SLOTS\r\n", 16) + "EXEC\r\n"), HasSubstr("*16\r\n"));
  EXPECT_THAT(Ask("MULTI\r\n" + Repeated("CLUSTER SLOTS\r\n", 17) + "EXEC\r\n"), HasSubstr("the limit is 16"));
}

TEST_F(RedisSessionTest, FailedReadOfANodeWithoutAMapSendsClientsElsewhere) {
  redis_.before_step = [](const std::string&) { return Fail(Errc::kQuorumUnmet, "why"); };
  env_.slot_map = [] { return Fail(Errc::kUnavailable, "cut off"); };
  EXPECT_EQ(Ask("GET k\r\n"), "-CLUSTERDOWN why\r\n");
  EXPECT_EQ(Ask("INCR k\r\n"), "-ERR why\r\n");
  env_.slot_map = [] { return redis::SlotMap(); };
  EXPECT_EQ(Ask("GET k\r\n"), "-IOERR why\r\n");
}

TEST_F(RedisSessionTest, NodeOutsideAClusterReturnsNoSlotMap) {
  env_.slot_map = []() -> Result<redis::SlotMap> { return Fail(Errc::kUnavailable, "not joined"); };
  EXPECT_THAT(Ask("CLUSTER SLOTS\r\n"), StartsWith("-CLUSTERDOWN"));
}

TEST_F(RedisSessionTest, RemovedNodeWithASlotMapEndsTheConnectionAtAKey) {
  env_.slot_map = [] { return redis::SlotMap(); };
  redis_.membership = Fail(Errc::kWrongCluster, "removed");
  EXPECT_EQ(Ask("PING\r\nGET key\r\nPING\r\n"), "-ERR removed\r\n");
  EXPECT_TRUE(session_->ended());
}

}  // namespace
}  // namespace dynamo
