// The log of tables on real nodes, with the commands of the manual.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <httplib.h>

#include <chrono>
#include <filesystem>
#include <memory>
#include <sstream>
#include <string>
#include <vector>

#include "common/admin/client.h"
#include "common/admin/log_window.h"
#include "tests/cluster/real_cluster.h"
#include "tools/dynamoctl/commands.h"

namespace dynamo::cluster {
namespace {

using ::testing::HasSubstr;

class TableLogTest : public testing::Test {
 protected:
  static constexpr std::chrono::seconds kPatience{60};

  void SetUp() override {
    std::filesystem::create_directory(survivor_.directory() + "/backups");
    first_->Create(/*partitions=*/8);
  }

  NodeProcess& node() { return first_ != nullptr ? first_->node(0) : survivor_.node(0); }

  testing::AssertionResult Succeeds(std::vector<std::string> arguments) {
    arguments.insert(arguments.end(), {"--admin", node().admin()});
    std::istringstream in;
    std::ostringstream out;
    const int code = ctl::Run(arguments, in, out, out);
    output_ = out.str();
    return (code == 0 ? testing::AssertionSuccess() : testing::AssertionFailure()) << code << ": " << output_;
  }

  // The body of the answer, also of an error.
  std::string Call(const std::string& operation, const std::string& table, const std::string& rest = "") {
    httplib::Client http(node().address(), 8000);
    http.set_read_timeout(kPatience);
    const auto answer = http.Post("/", {{"X-Amz-Target", "DynamoDB_20120810." + operation}},
                                  fmt::format(R"({{"TableName":"{}"{}}})", table, rest), "application/x-amz-json-1.0");
    return answer ? answer->body : "no answer";
  }
  void CreateOrders(int items, const std::string& prefix) {
    ASSERT_TRUE(Eventually(kPatience, [this] {
      Call("CreateTable", "orders",
           R"(,"BillingMode":"PAY_PER_REQUEST","KeySchema":[{"AttributeName":"id","KeyType":"HASH"}],)"
           R"("AttributeDefinitions":[{"AttributeName":"id","AttributeType":"S"}])");
      return Call("DescribeTable", "orders").find(R"("TableStatus":"ACTIVE")") != std::string::npos;
    }));
    for (int i = 0; i < items; ++i)
      ASSERT_EQ(Call("PutItem", "orders", fmt::format(R"(,"Item":{{"id":{{"S":"{}{}"}}}})", prefix, i)), "{}");
  }
  std::string Count(const std::string& table) {
    return Call("Scan", table, R"(,"Select":"COUNT","ConsistentRead":true)");
  }

  // A time that lies clearly between all earlier and all later requests, although the nodes estimate a common clock.
  static uint64_t QuietMoment() {
    using namespace std::chrono;
    const auto moment = floor<milliseconds>(system_clock::now()) + milliseconds(250);
    EXPECT_TRUE(Eventually(kPatience, [moment] { return system_clock::now() > moment + milliseconds(250); }));
    return static_cast<uint64_t>(moment.time_since_epoch().count());
  }

  const std::vector<std::string> arguments_ = {"--dynamodb-port=8000"};
  RealCluster survivor_{38, 1, arguments_};
  std::unique_ptr<RealCluster> first_ = std::make_unique<RealCluster>(37, 3, arguments_);
  const std::string url_ = "file://" + survivor_.directory() + "/backups";
  std::string output_;
};

TEST_F(TableLogTest, RestoresADeletedTableAndALostCluster) {
  ASSERT_TRUE(Succeeds({"backup", "log", url_, "--days", "7", "--wait"}));
  ASSERT_NO_FATAL_FAILURE(CreateOrders(20, "first"));
  const std::string before_deletion = admin::MomentText(QuietMoment());
  ASSERT_THAT(Call("DeleteTable", "orders"), HasSubstr("TableDescription"));
  ASSERT_NO_FATAL_FAILURE(CreateOrders(3, "second"));
  const uint64_t end_ms = QuietMoment();

  ASSERT_TRUE(Succeeds({"backup", "restore", url_, "--at", before_deletion, "--table", "orders", "--as", "before"}));
  EXPECT_THAT(Count("before"), HasSubstr(R"("Count":20,)"));
  EXPECT_THAT(Count("orders"), HasSubstr(R"("Count":3,)"));
  EXPECT_FALSE(
      Succeeds({"backup", "restore", url_, "--at", "2001-01-01T00:00:00Z", "--table", "orders", "--as", "early"}));
  ASSERT_TRUE(Eventually(kPatience, [&] {
    const auto log = admin::Client(admin::Endpoint{node().admin()}).GetBackupLog();
    return log && !log->window.empty() && log->window.back().latest_ms >= end_ms;
  }));

  for (size_t i = 0; i < first_->size(); ++i) first_->node(i).Kill();
  first_.reset();
  survivor_.Create(/*partitions=*/16);
  ASSERT_TRUE(Succeeds({"backup", "restore", url_, "--at", "latest"}));
  EXPECT_THAT(Count("orders"), HasSubstr(R"("Count":3,)"));

  EXPECT_FALSE(Succeeds({"backup", "log", url_}));
  EXPECT_THAT(output_, HasSubstr("take"));
  ASSERT_TRUE(Succeeds({"backup", "log", url_, "--take-over", "--wait"}));
  EXPECT_THAT(output_, HasSubstr("\nHole     from "));
  ASSERT_TRUE(Succeeds({"backup", "restore", url_, "--at", before_deletion, "--table", "orders", "--as", "again"}));
  EXPECT_THAT(Count("again"), HasSubstr(R"("Count":20,)"));
}

}  // namespace
}  // namespace dynamo::cluster
