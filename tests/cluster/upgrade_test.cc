// A rolling upgrade and downgrade between two builds with different protocol versions.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <chrono>
#include <iostream>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "tests/cluster/load.h"
#include "tests/cluster/real_cluster.h"

namespace dynamo::cluster {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// The number of connections from peers with this protocol version; 0 if the node does not respond.
uint64_t ConnectionsAccepted(const NodeProcess& node, int version) {
  return node.Sample("dynamo_peer_connections_accepted_total", {fmt::format("version=\"{}\"", version)});
}

class UpgradeTest : public ::testing::Test {
 protected:
  void SetUp() override { cluster_.Create(); }

  void BeginLoad(std::vector<std::string> nodes) {
    load_.emplace(std::move(nodes), LoadSettings{.seed = 20260202, .client = {.avoid = milliseconds(1000)}});
    load_->Start();
  }

  // Stops the node with a drain, and starts it with another build.
  void RestartWith(size_t index, const std::string& binary) {
    NodeProcess& node = cluster_.node(index);
    ASSERT_TRUE(load_->AwaitWrites(100));
    ASSERT_EQ(node.Terminate(), 0) << node.Log();
    ASSERT_TRUE(load_->AwaitWrites(100));
    node.set_binary(binary);
    node.Start();
  }
  void ExpectHardlyAFailureAndNothingLost() {
    load_->Stop();
    ExpectHardlyAFailure(*load_);
    ExpectNothingLost(*load_);
  }

  RealCluster cluster_{24, 4};
  std::optional<Load> load_;
};

TEST_F(UpgradeTest, NodesOfTwoReleasesWorkTogether) {
  BeginLoad(cluster_.http());
  for (size_t i = 0; i < cluster_.size(); ++i) {
    ASSERT_NO_FATAL_FAILURE(RestartWith(i, DYNAMO_NEXT_NODE_BINARY));
    ASSERT_TRUE(Eventually(seconds(60), [&] { return cluster_.IsWhole(); }));
    std::cout << fmt::format("{} of 4 nodes support versions 1 to 14\n", i + 1);
    // No other node supports version 14 yet when the first one is upgraded.
    if (i == 0) EXPECT_EQ(ConnectionsAccepted(cluster_.node(0), 14), 0u);
  }
  EXPECT_GT(ConnectionsAccepted(cluster_.node(0), 14), 0u);
  EXPECT_EQ(ConnectionsAccepted(cluster_.node(3), 13), 0u);
  ASSERT_NO_FATAL_FAILURE(RestartWith(1, DYNAMO_NODE_BINARY));
  ASSERT_TRUE(Eventually(seconds(60), [&] { return cluster_.IsWhole(); }));
  EXPECT_GT(ConnectionsAccepted(cluster_.node(3), 13), 0u);
  EXPECT_EQ(ConnectionsAccepted(cluster_.node(1), 14), 0u);
  ExpectHardlyAFailureAndNothingLost();
}

TEST_F(UpgradeTest, RejectsANodeWithAnIncompatibleRelease) {
  // Requests to the rejected node fail, as they should.
  std::vector<std::string> others = cluster_.http();
  others.erase(others.begin() + 2);
  BeginLoad(std::move(others));
  ASSERT_NO_FATAL_FAILURE(RestartWith(2, DYNAMO_FAR_NODE_BINARY));
  const auto logged = [&](size_t node, const std::string& text) {
    return Eventually(seconds(30), [&] { return cluster_.node(node).Log().find(text) != std::string::npos; });
  };
  EXPECT_TRUE(logged(0, "the peer supports protocol versions 15 to 16, this node 1 to 13"));
  EXPECT_TRUE(logged(2, "the peer supports protocol versions 1 to 13, this node 15 to 16"));
  EXPECT_FALSE(cluster_.IsWhole());
  ASSERT_NO_FATAL_FAILURE(RestartWith(2, DYNAMO_NODE_BINARY));
  ASSERT_TRUE(Eventually(seconds(60), [&] { return cluster_.IsWhole(); }));
  load_->Stop();
  EXPECT_EQ(load_->counts().puts_failed, 0u);
  ExpectNothingLost(*load_);
}

}  // namespace
}  // namespace dynamo::cluster
