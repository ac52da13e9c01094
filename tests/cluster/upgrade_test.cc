// A rolling upgrade and downgrade between two builds with different protocol versions.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <iostream>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/admin/client.h"
#include "node/protocol/protocol_versions.h"
#include "tests/cluster/load.h"
#include "tests/cluster/real_cluster.h"
#include "tests/lib/paths.h"

namespace dynamo::cluster {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using ::testing::HasSubstr;

constexpr char kStep[] =
    "bring every node to release 0.3.0 first, or stop all nodes of the older release and start this one on the same "
    "directories";

bool Logs(const NodeProcess& node, const std::string& text) {
  return Eventually(seconds(30), [&] { return node.Log().find(text) != std::string::npos; });
}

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
  const int newest = kProtocolVersions.newest, next = newest + 1;
  BeginLoad(cluster_.http());
  for (size_t i = 0; i < cluster_.size(); ++i) {
    ASSERT_NO_FATAL_FAILURE(RestartWith(i, InBuildTree("tests/cluster/dynamo-node-next")));
    ASSERT_TRUE(Eventually(seconds(60), [&] { return cluster_.IsWhole(); }));
    std::cout << fmt::format("{} of 4 nodes support version {}\n", i + 1, next);
    // No other node supports that version yet when the first one is upgraded.
    if (i == 0) EXPECT_EQ(ConnectionsAccepted(cluster_.node(0), next), 0u);
  }
  EXPECT_GT(ConnectionsAccepted(cluster_.node(0), next), 0u);
  EXPECT_EQ(ConnectionsAccepted(cluster_.node(3), newest), 0u);
  ASSERT_NO_FATAL_FAILURE(RestartWith(1, InBuildTree("bin/dynamo-node")));
  ASSERT_TRUE(Eventually(seconds(60), [&] { return cluster_.IsWhole(); }));
  EXPECT_GT(ConnectionsAccepted(cluster_.node(3), newest), 0u);
  EXPECT_EQ(ConnectionsAccepted(cluster_.node(1), next), 0u);
  ExpectHardlyAFailureAndNothingLost();
}

TEST_F(UpgradeTest, RejectsANodeWithAnIncompatibleRelease) {
  // Requests to the rejected node fail, as they should.
  std::vector<std::string> others = cluster_.http();
  others.erase(others.begin() + 2);
  BeginLoad(std::move(others));
  ASSERT_NO_FATAL_FAILURE(RestartWith(2, InBuildTree("tests/cluster/dynamo-node-far")));
  const std::string own = fmt::format("{} to {}", kProtocolVersions.oldest, kProtocolVersions.newest);
  const std::string far = fmt::format("{0} to {0}", kProtocolVersions.newest + 2);
  EXPECT_TRUE(Logs(cluster_.node(0), fmt::format("the peer supports protocol versions {}, this node {}", far, own)));
  EXPECT_TRUE(Logs(cluster_.node(2), fmt::format("the peer supports protocol versions {}, this node {}", own, far)));
  EXPECT_FALSE(cluster_.IsWhole());
  ASSERT_NO_FATAL_FAILURE(RestartWith(2, InBuildTree("bin/dynamo-node")));
  ASSERT_TRUE(Eventually(seconds(60), [&] { return cluster_.IsWhole(); }));
  load_->Stop();
  EXPECT_EQ(load_->counts().puts_failed, 0u);
  ExpectNothingLost(*load_);
}

TEST_F(UpgradeTest, RefusesAMemberThatIsTooOldAndNamesTheStep) {
  NodeProcess& old = cluster_.node(2);
  ASSERT_EQ(old.Terminate(), 0);
  old.set_binary(InBuildTree("tests/cluster/dynamo-node-old"));
  old.Start();
  EXPECT_TRUE(Logs(cluster_.node(0), kStep));
  EXPECT_FALSE(cluster_.IsWhole());
}

TEST(NodeThatIsTooOld, IsNeitherCreatedWithNorJoinedAndTheErrorsNameTheStep) {
  RealCluster nodes(24, 2);
  NodeProcess& old = nodes.node(1);
  old.set_binary(InBuildTree("tests/cluster/dynamo-node-old"));
  nodes.StartAll();
  admin::Client client(nodes.node(0).admin(), seconds(20));
  admin::CreateOperation create;
  create.n_val = 1;
  create.members = {{nodes.node(0).peer(), "", 0}, {old.peer(), "", 0}};
  EXPECT_TRUE(Eventually(seconds(30), [&] {
    const Result<admin::Operation> created = client.Start("with-old", "create", create);
    return !created && created.error().message.find(kStep) != std::string::npos;
  }));

  create.members.pop_back();
  ASSERT_TRUE(client.Start("alone", "create", create).has_value());
  ASSERT_TRUE(Eventually(seconds(30), [&] { return client.IsReady().value_or(false); }));
  admin::MemberOperation join;
  join.node_id = admin::Client(old.admin(), seconds(20)).GetIdentity().value().node_id;
  const Result<admin::Operation> joined = client.Start("join", "join", join);
  ASSERT_FALSE(joined.has_value());
  EXPECT_THAT(joined.error().message, HasSubstr(kStep));
}

TEST(NodeThatIsTooOld, IsNamedInTheLogOfANodeThatOnlyCallsIt) {
  RealCluster nodes(24, 2);
  NodeProcess& old = nodes.node(1);
  old.set_binary(InBuildTree("tests/cluster/dynamo-node-old"));
  old.set_arguments({});
  nodes.StartAll();
  EXPECT_TRUE(Logs(nodes.node(0), "peer_connection_refused address=" + old.peer()));
  EXPECT_THAT(nodes.node(0).Log(), HasSubstr(kStep));
}

}  // namespace
}  // namespace dynamo::cluster
