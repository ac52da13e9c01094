#include "node/node.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <poll.h>
#include <unistd.h>

#include <boost/asio/connect.hpp>
#include <boost/asio/read.hpp>
#include <boost/asio/write.hpp>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace dynamo {
namespace {

using testing::HasSubstr;

// Sends a request and returns the whole response.
std::string HttpGet(uint16_t port, const std::string& path) {
  asio::io_context io;
  asio::ip::tcp::socket socket(io);
  socket.connect({asio::ip::make_address("127.0.0.1"), port});
  asio::write(socket, asio::buffer("GET " + path + " HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n"));
  std::string answer;
  char chunk[4096];
  boost::system::error_code error;
  while (const size_t size = socket.read_some(asio::buffer(chunk), error)) answer.append(chunk, size);
  return answer;
}

class NodeTest : public testing::Test {
 protected:
  NodeTest() { std::filesystem::remove_all(directory_); }
  ~NodeTest() override { std::filesystem::remove_all(directory_); }

  NodeConfig Config(uint32_t shards = 1) const {
    NodeConfig config;
    config.data_dir = directory_;
    config.name = "test";
    config.advertise_address = "127.0.0.1";
    config.http_port = config.pb_port = config.peer_port = config.admin_port = 0;
    config.shards = shards;
    return config;
  }
  std::unique_ptr<Node> Start(NodeConfig config) {
    auto node = Node::Start(std::move(config), Logger());
    EXPECT_TRUE(node.has_value()) << node.error().message;
    return node ? std::move(*node) : nullptr;
  }

  const std::string directory_ = testing::TempDir() + "/node_test_" + std::to_string(getpid());
};

TEST_F(NodeTest, AnswersOnAllPortsOnceItHasStarted) {
  const auto node = Start(Config());
  EXPECT_THAT(HttpGet(node->ports().http, "/ping"), HasSubstr("OK"));
  EXPECT_THAT(HttpGet(node->ports().admin, "/healthz"), HasSubstr("200 OK"));
  EXPECT_THAT(HttpGet(node->ports().admin, "/readyz"), HasSubstr("503"));  // The node has not joined a cluster.
  EXPECT_THAT(HttpGet(node->ports().admin, "/metrics"), HasSubstr("dynamo_peer_calls_total"));
  EXPECT_NE(node->ports().pb, 0);
  EXPECT_NE(node->ports().peer, 0);
}

TEST_F(NodeTest, AdminPortHasTheConsoleAndTheClientApi) {
  const auto node = Start(Config());
  const uint16_t admin = node->ports().admin;
  EXPECT_THAT(HttpGet(admin, "/console"), HasSubstr("<!doctype html>"));
  const std::string ping = HttpGet(admin, "/client/ping");
  EXPECT_THAT(ping, HasSubstr("\r\n\r\nOK"));
  EXPECT_THAT(ping, HasSubstr("Content-Security-Policy: default-src 'none'; sandbox"));
  EXPECT_THAT(HttpGet(admin, "/client/nowhere"), HasSubstr("404 Not Found"));
  EXPECT_THAT(HttpGet(admin, "/figures"), HasSubstr("\"capacityBytes\":"));
}

TEST_F(NodeTest, ReportsMetricsOfTheProcessAndTheStore) {
  const auto node = Start(Config());
  const std::string metrics = HttpGet(node->ports().admin, "/metrics");
  for (const char* sample : {"process_open_fds", "process_max_fds", "process_resident_memory_bytes"}) {
    const size_t line = metrics.find("\n" + std::string(sample) + " ");
    ASSERT_NE(line, std::string::npos) << sample;
    EXPECT_GT(std::stod(metrics.substr(line + std::string(sample).size() + 2)), 0) << sample;
  }
  for (const char* sample :
       {"dynamo_storage_writes_stopped 0", "dynamo_storage_compaction_pending_bytes 0", "dynamo_storage_level0_files ",
        "dynamo_storage_log_bytes ", "dynamo_storage_table_reader_bytes ", "dynamo_storage_block_cache_bytes "}) {
    EXPECT_THAT(metrics, HasSubstr("\n" + std::string(sample)));
  }
}

TEST_F(NodeTest, DistributesConnectionsOverTheShards) {
  const auto node = Start(Config(/*shards=*/3));
  for (int i = 0; i < 6; ++i) EXPECT_THAT(HttpGet(node->ports().http, "/ping"), HasSubstr("OK"));
}

TEST_F(NodeTest, KeepsItsIdentityAfterARestart) {
  const auto identity = [this] {
    const auto node = Start(Config());
    const std::string answer = HttpGet(node->ports().admin, "/identity");
    return answer.substr(answer.find("nodeID"), 30);
  };
  const std::string first = identity();
  EXPECT_EQ(identity(), first);
}

TEST_F(NodeTest, StopsWhileClientsAreConnected) {
  auto node = Start(Config(/*shards=*/2));
  asio::io_context io;
  std::vector<asio::ip::tcp::socket> clients;
  for (const uint16_t port : {node->ports().http, node->ports().pb, node->ports().peer, node->ports().admin}) {
    clients.emplace_back(io).connect({asio::ip::make_address("127.0.0.1"), port});
  }
  asio::write(clients[0], asio::buffer(std::string_view("GET /types/t/buckets/b/keys/k HT")));
  EXPECT_THAT(HttpGet(node->ports().http, "/ping"), HasSubstr("OK"));
  node.reset();
  std::string unasked;
  for (auto& client : clients) {
    boost::system::error_code error;
    asio::read(client, asio::dynamic_buffer(unasked), error);  // The peer port sends a hello first.
    EXPECT_TRUE(error);
  }
}

TEST_F(NodeTest, ASlowClientDoesNotDelayTheDrainOfOthers) {
  const auto node = Start(Config());
  asio::io_context io;
  asio::ip::tcp::socket slow(io), other(io);
  slow.connect({asio::ip::make_address("127.0.0.1"), node->ports().http});
  asio::write(slow, asio::buffer(std::string_view("GET /ping HT")));
  other.connect({asio::ip::make_address("127.0.0.1"), node->ports().pb});
  std::thread drain([&node] { node->Drain(); });
  pollfd closed{other.native_handle(), POLLIN, 0};
  EXPECT_EQ(poll(&closed, 1, /*timeout_ms=*/10'000), 1);
  slow.close();
  drain.join();
}

TEST_F(NodeTest, ABusyPortIsReportedBeforeTheDirectoryIsOpened) {
  const auto first = Start(Config());
  NodeConfig config = Config();
  config.data_dir = directory_ + "_second";
  config.pb_port = first->ports().pb;
  const auto second = Node::Start(config, Logger());
  ASSERT_FALSE(second.has_value());
  EXPECT_THAT(second.error().message,
              HasSubstr("pb-port: cannot listen at 127.0.0.1:" + std::to_string(config.pb_port)));
  EXPECT_FALSE(std::filesystem::exists(config.data_dir));
}

TEST_F(NodeTest, RejectsADirectoryWithOtherFiles) {
  std::filesystem::create_directories(directory_);
  std::ofstream(directory_ + "/thesis.tex") << "years of work";
  const auto node = Node::Start(Config(), Logger());
  ASSERT_FALSE(node.has_value());
  EXPECT_THAT(node.error().message, HasSubstr(directory_));
  EXPECT_EQ(std::distance(std::filesystem::directory_iterator(directory_), {}), 1);
}

TEST_F(NodeTest, RejectsADirectoryInUse) {
  const auto first = Start(Config());
  const auto second = Node::Start(Config(), Logger());
  ASSERT_FALSE(second.has_value());
  EXPECT_THAT(second.error().message, HasSubstr(directory_));
}

}  // namespace
}  // namespace dynamo
