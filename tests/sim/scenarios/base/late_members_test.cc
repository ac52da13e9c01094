// A request that lacks replicas waits for members that may be just busy, and for no others.
#include <gtest/gtest.h>

#include "tests/sim/cluster/test_cluster.h"

namespace dynamo::sim {
namespace {

class LateMembers : public ::testing::Test {
 protected:
  static SimClusterConfig ThreeNodes() {
    SimClusterConfig config;
    config.nodes = 3;
    return config;
  }
  void AwaitAlone() {
    ASSERT_TRUE(cluster_.RunUntil([this] { return cluster_.node(0).service().view()->up.size() == 1; }));
  }

  TestCluster cluster_{ThreeNodes()};
};

TEST_F(LateMembers, AreAwaitedByReadsAndWrites) {
  for (const size_t node : {1, 2}) cluster_.node(node).Pause();
  AwaitAlone();
  PutRequest request{kKey, {}, {}, {}, {}};
  request.content.value = "value";
  const auto put = cluster_.Begin(cluster_.Put(0, request, std::chrono::seconds(10)));
  const auto get = cluster_.Begin(cluster_.Get(0, {kKey, {}}, std::chrono::seconds(10)));
  cluster_.RunFor(std::chrono::milliseconds(500));
  cluster_.node(1).Resume();
  ASSERT_TRUE(cluster_.RunUntil([&] { return put->has_value() && get->has_value(); }));
  Must(put->value());
  Must(get->value());
}

TEST_F(LateMembers, AreAwaitedOnlyForAWhile) {
  for (const size_t node : {1, 2}) cluster_.node(node).Pause();
  AwaitAlone();
  EXPECT_EQ(cluster_.Put(0, kKey, "value").error().effect, Effect::kNone);
  const TimePoint began = cluster_.now();
  EXPECT_EQ(cluster_.Get(0, kKey).error().code, Errc::kQuorumUnmet);
  EXPECT_LT(cluster_.now() - began, std::chrono::milliseconds(100));
}

}  // namespace
}  // namespace dynamo::sim
