#include "node/api/riak/http/http_stats.h"

#include <gtest/gtest.h>

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <boost/json/value.hpp>
#include <chrono>
#include <string>

#include "node/api/net/connection_limits.h"
#include "node/api/riak/request_stats.h"
#include "tests/unit/api/fake_handler.h"

namespace dynamo {
namespace {

namespace json = boost::json;

constexpr int kSamplesPerMinute = 60;

class HttpStatsTest : public testing::Test {
 protected:
  HttpStatsTest() { env_.request_stats = &request_stats_; }
  void Record(const std::string& operation, int milliseconds) {
    metrics_.histogram("dynamo_coordinator_latency_seconds", "", {{"operation", operation}})
        .Record(std::chrono::milliseconds(milliseconds));
  }
  void SampleFor(int seconds) {
    for (int i = 0; i < seconds; ++i) request_stats_.Sample();
  }
  // The statistic as JSON.
  std::string Stat(const std::string& name) const {
    const json::value stats = json::parse(StatsToJson(env_));
    const json::value* found = stats.as_object().if_contains(name);
    return found == nullptr ? "missing" : json::serialize(*found);
  }
  int64_t Number(const std::string& name) const { return std::stoll(Stat(name)); }

  Metrics metrics_;
  RequestStats request_stats_{&metrics_};
  FakeHandler handler_;
  ApiEnv env_{&handler_, nullptr, &metrics_, {}, "node-1"};
};

TEST_F(HttpStatsTest, CountsRequestsOfTheLastMinuteAndSinceTheStart) {
  SampleFor(1);
  for (int i = 0; i < 3; ++i) Record("get", 1);
  Record("put", 1);
  metrics_.counter("dynamo_read_repairs_total", "").Add(2);
  SampleFor(kSamplesPerMinute - 1);
  EXPECT_EQ(Stat("node_gets"), "3");
  EXPECT_EQ(Stat("node_puts"), "1");
  EXPECT_EQ(Stat("read_repairs"), "2");
  Record("get", 1);
  SampleFor(1);
  EXPECT_EQ(Stat("node_gets"), "1");
  EXPECT_EQ(Stat("node_puts"), "0");
  EXPECT_EQ(Stat("read_repairs"), "0");
  EXPECT_EQ(Stat("node_gets_total"), "4");
  EXPECT_EQ(Stat("node_puts_total"), "1");
  EXPECT_EQ(Stat("read_repairs_total"), "2");
}

TEST_F(HttpStatsTest, LatenciesAreThoseOfTheLastMinuteInMicroseconds) {
  SampleFor(1);
  Record("get", 60'000);
  SampleFor(kSamplesPerMinute);
  EXPECT_EQ(Stat("node_get_fsm_time_mean"), "0");
  EXPECT_EQ(Stat("node_get_fsm_time_100"), "0");
  for (int i = 0; i < 96; ++i) Record("get", 1);
  for (int i = 0; i < 4; ++i) Record("get", 101);
  EXPECT_EQ(Stat("node_get_fsm_time_mean"), "5000");
  // The upper edges of the histogram's buckets.
  for (const char* fast : {"node_get_fsm_time_median", "node_get_fsm_time_95"}) {
    EXPECT_GE(Number(fast), 1'000) << fast;
    EXPECT_LT(Number(fast), 1'200) << fast;
  }
  for (const char* slow : {"node_get_fsm_time_99", "node_get_fsm_time_100"}) {
    EXPECT_GE(Number(slow), 101'000) << slow;
    EXPECT_LT(Number(slow), 121'000) << slow;
  }
  EXPECT_EQ(Stat("node_put_fsm_time_99"), "0");
}

TEST_F(HttpStatsTest, DescribesTheRing) {
  EXPECT_EQ(Stat("ring_members"), "[]");
  EXPECT_EQ(Stat("ring_ownership"), R"("[]")");
  handler_.ring_members = {{"node-1", 5, true}, {"node-2", 3, true}, {"node-3", 0, false}};
  EXPECT_EQ(Stat("nodename"), R"("node-1")");
  EXPECT_EQ(Stat("connected_nodes"), R"(["node-2"])");
  EXPECT_EQ(Stat("ring_members"), R"(["node-1","node-2","node-3"])");
  EXPECT_EQ(Stat("ring_num_partitions"), "8");
  EXPECT_EQ(Stat("ring_ownership"), R"("[{'node-1',5},{'node-2',3}]")");
}

TEST_F(HttpStatsTest, SumsTheConnectionsOfAllShards) {
  for (const char* api : {"http", "pb"}) {
    for (const char* shard : {"0", "1"}) {
      Labels labels = ApiLabels(api);
      labels.emplace_back("shard", shard);
      metrics_.gauge("dynamo_client_connections", "", labels).Set(2);
    }
  }
  metrics_.counter("dynamo_forwards_total", "").Add(3);
  EXPECT_EQ(Stat("pbc_active"), "4");
  EXPECT_EQ(Stat("coord_redirs_total"), "3");
}

}  // namespace
}  // namespace dynamo
