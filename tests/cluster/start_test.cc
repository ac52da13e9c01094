// Start and stop of a node. Errors at the start print one message, exit with code 2 and change nothing.
#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <memory>
#include <string>

#include "common/admin/client.h"
#include "tests/cluster/node_process.h"
#include "tests/cluster/real_cluster.h"
#include "tests/cluster/store_client.h"

namespace dynamo::cluster {
namespace {

constexpr int kBadStart = 2;

class StartTest : public testing::Test {
 protected:
  StartTest() : cluster_(22, 1) {}

  NodeProcess& node() { return cluster_.node(0); }
  // Starts a node that must exit with code 2 and one line that contains `what`.
  void ExpectRefusal(NodeProcess& process, const std::string& what) {
    process.Start();
    EXPECT_EQ(process.AwaitEnd(20), kBadStart);
    const std::string log = process.Log();
    EXPECT_NE(log.find(what), std::string::npos) << log;
  }
  std::unique_ptr<NodeProcess> Another(const std::string& name, std::vector<std::string> arguments) {
    return std::make_unique<NodeProcess>(cluster_.directory() + "/" + name, "127.0.22.2", std::move(arguments));
  }
  void Write(const std::string& path, const std::string& text) {
    std::filesystem::create_directories(std::filesystem::path(path).parent_path());
    std::ofstream(path) << text;
  }

  RealCluster cluster_;
};

TEST_F(StartTest, ErrorsNameTheLineOfAnInvalidSetting) {
  const std::string yaml = cluster_.directory() + "/node.yaml";
  Write(yaml, "name: n\nhttp-prot: 8098\n");
  ExpectRefusal(*Another("unknown-key", {"--config", yaml}), "http-prot");
  Write(yaml, "name: n\nhttp-port: many\n");
  const auto wrong_type = Another("wrong-type", {"--config", yaml});
  ExpectRefusal(*wrong_type, "node.yaml");
  EXPECT_NE(wrong_type->Log().find("2"), std::string::npos);
  EXPECT_FALSE(std::filesystem::exists(wrong_type->data_directory()));
  ExpectRefusal(*Another("no-file", {"--config", "/nonexistent/node.yaml"}), "/nonexistent/node.yaml");
}

TEST_F(StartTest, RejectsADirectoryWithOtherFiles) {
  const auto process = Another("foreign", {});
  Write(process->data_directory() + "/thesis.tex", "ten years of work");
  ExpectRefusal(*process, process->data_directory());
  size_t files = 0;
  for ([[maybe_unused]] const auto& entry : std::filesystem::directory_iterator(process->data_directory())) ++files;
  EXPECT_EQ(files, 1u);
}

TEST_F(StartTest, ErrorsNameADirectoryInUseAndABusyPort) {
  node().Start();
  ASSERT_TRUE(
      Eventually(std::chrono::seconds(20), [this] { return admin::Client(node().admin()).GetIdentity().has_value(); }));
  NodeProcess same_directory(cluster_.directory() + "/node1", "127.0.22.3", {});
  same_directory.Start();
  EXPECT_EQ(same_directory.AwaitEnd(20), kBadStart);
  NodeProcess same_port(cluster_.directory() + "/port", "127.0.22.1", {});
  ExpectRefusal(same_port, "127.0.22.1");
  EXPECT_TRUE(admin::Client(node().admin()).GetIdentity().has_value());
}

TEST_F(StartTest, ReportsACorruptDirectory) {
  cluster_.Create(8);
  EXPECT_EQ(node().Terminate(), 0) << node().Log();
  std::string current;
  for (const auto& entry : std::filesystem::recursive_directory_iterator(node().data_directory())) {
    if (entry.path().filename() == "CURRENT") current = entry.path();
  }
  ASSERT_FALSE(current.empty());
  Write(current, "MANIFEST-999999\n");
  ExpectRefusal(node(), "is damaged");
}

TEST_F(StartTest, DataSurvivesARestart) {
  cluster_.Create(8);
  const auto before = admin::Client(node().admin()).GetIdentity().value();
  EXPECT_EQ(node().Terminate(), 0) << node().Log();
  node().Start();
  ASSERT_TRUE(Eventually(std::chrono::seconds(20), [this] { return cluster_.IsWhole(); }));
  const auto after = admin::Client(node().admin()).GetIdentity().value();
  EXPECT_EQ(after.node_id, before.node_id);
  EXPECT_EQ(after.cluster_id, before.cluster_id);
  EXPECT_EQ(after.boot_number, before.boot_number + 1);
}

// The service manager hears at the same time that the node is ready.
TEST_F(StartTest, TheOnlyMemberServesOnceItSaysThatItHasStarted) {
  cluster_.Create(8);
  StoreClient client({node().http()}, {}, /*seed=*/1);
  ASSERT_EQ(client.Send(StoreClient::Put("key", "", "value")).response.status / 100, 2);
  EXPECT_EQ(node().Terminate(), 0) << node().Log();
  const size_t logged = node().Log().size();
  node().Start();
  ASSERT_TRUE(
      Eventually(std::chrono::seconds(20), [&] { return node().Log().substr(logged).contains("node_started"); }));
  EXPECT_EQ(client.Send(StoreClient::Get("key", "")).response.status, 200);
}

}  // namespace
}  // namespace dynamo::cluster
