#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <filesystem>
#include <fstream>

#include "tests/unit/tools/scripted_node.h"
#include "tools/dynamoctl/tables/table_client.h"

namespace dynamo::ctl {
namespace {

using ::testing::HasSubstr;

// A node's HTTP port, and a server at the port that the command takes for the node's DynamoDB port.
class TablePortTest : public ::testing::Test {
 protected:
  static constexpr const char* kAwsJson = "application/x-amz-json-1.0";

  TablePortTest() {
    std::ofstream(secret_file_) << "sesame  \n";
    http_.server.Get("/ping",
                     [](const httplib::Request&, httplib::Response& out) { out.set_content("OK", "text/plain"); });
    http_.server.Get("/stats", [](const httplib::Request& in, httplib::Response& out) {
      EXPECT_FALSE(in.has_header("Authorization"));
      out.set_content(R"({"nodename":"a","dynamo_node_id":"1","ring_members":["a","b"]})", "application/json");
    });
    port_.server.Get("/", [this](const httplib::Request&, httplib::Response& out) {
      const bool serves = --unavailable_ < 0;
      out.status = serves ? status_ : 503;
      out.set_content(serves ? health_ : R"({"__type":"a#ServiceUnavailable","message":"starting"})", kAwsJson);
    });
    port_.server.Post("/", [this](const httplib::Request& in, httplib::Response& out) {
      ++posts_;
      EXPECT_THAT(in.get_header_value("Authorization"), HasSubstr(scope_));
      const std::string answer =
          in.get_header_value("x-amz-target") == denied_ ? R"({"__type":"a#AccessDeniedException"})" : answer_;
      out.status = answer.find("__type") == std::string::npos ? 200 : 400;
      out.set_content(answer, kAwsJson);
    });
  }
  ~TablePortTest() override { std::filesystem::remove(secret_file_); }

  std::string port() const { return port_.endpoint().substr(port_.endpoint().find(':') + 1); }
  Outcome Transfer(std::vector<std::string> words) {
    words.insert(words.end(), {"--http", http_.endpoint(), "--dynamodb-port", port(), "--user", "shop",
                               "--password-file", secret_file_});
    return Ctl(words);
  }
  Outcome Export() { return Transfer({"export", secret_file_ + ".folder", "--table", "orders"}); }
  Outcome ImportFrom(const ScriptedNode& source) {
    return Transfer({"import", "dynamodb://" + source.endpoint() + "/orders", "--source-user", "old",
                     "--source-password-file", secret_file_});
  }

  int status_ = 200;
  std::string denied_;  // An operation.
  std::string scope_;   // That each signature must have.
  std::string health_ = R"({"healthy":true,"node":"a","nodeID":"1"})";
  std::string answer_ = R"({"__type":"a#UnrecognizedClientException","message":"The security token is invalid."})";
  std::atomic<int> posts_ = 0, unavailable_ = 0;
  ScriptedNode http_, port_;
  const std::string secret_file_ = ::testing::TempDir() + "secret-" + port();
};

TEST_F(TablePortTest, RefusesAnotherServerOrClusterBeforeAnyRequest) {
  ScriptedNode source;
  source.server.Post(
      "/", [](const httplib::Request&, httplib::Response& out) { out.set_content(R"({"Table":{}})", kAwsJson); });
  for (const auto& [status, health] : {std::pair(200, "healthy: dynamodb.us-east-1.amazonaws.com"),
                                       {200, R"({"healthy":true})"},
                                       {404, ""},
                                       {400, R"({"__type":"a#MissingAuthenticationToken"})"},
                                       {200, R"({"healthy":true,"node":"a","nodeID":"2"})"},
                                       {200, R"({"healthy":true,"node":"c","nodeID":"3"})"}}) {
    status_ = status;
    health_ = health;
    for (const Outcome& outcome : {Export(), ImportFrom(source)}) {
      EXPECT_EQ(outcome.code, 2) << health;
      EXPECT_THAT(outcome.err, HasSubstr("--dynamodb-port"));
    }
  }
  EXPECT_EQ(posts_, 0);
}

TEST_F(TablePortTest, AcceptsTheNodeAndAnotherMemberOnceTheyServe) {
  for (const char* health :
       {R"({"healthy":true,"node":"a","nodeID":"1"})", R"({"healthy":true,"node":"b","nodeID":"2"})"}) {
    health_ = health;
    unavailable_ = 1;
    EXPECT_THAT(Export().err, HasSubstr("DescribeTable")) << health;
  }
  EXPECT_EQ(posts_, 2);
}

TEST_F(TablePortTest, SignsForTheSiteOfTheNodeOrForNone) {
  scope_ = "/no_site/dynamodb/";
  Export();
  health_ = R"({"healthy":true,"node":"a","nodeID":"1","region":"eu-west-1"})";
  scope_ = "/eu-west-1/dynamodb/";
  Export();
  EXPECT_EQ(posts_, 2);
}

TEST_F(TablePortTest, RefusesToCopyATableOntoItself) {
  answer_ = R"({"Table":{"TableId":"same"}})";
  const Outcome outcome = ImportFrom(port_);
  EXPECT_EQ(outcome.code, 2);
  EXPECT_THAT(outcome.err, HasSubstr("are one table"));
}

TEST_F(TablePortTest, ATagThatTheUserCannotChangeDoesNotStopAnImport) {
  const std::filesystem::path folder = secret_file_ + ".export";
  std::filesystem::create_directory(folder);
  std::ofstream(folder / "manifest-files.json") << "";
  std::ofstream(folder / "manifest-summary.json")
      << R"({"itemCount":0,"outputFormat":"DYNAMODB_JSON","exportType":"INCREMENTAL_EXPORT",)"
         R"("exportFromTime":"2026-01-14T11:00:00Z","exportToTime":"2026-01-14T12:00:00Z"})";
  answer_ = R"({"Table":{},"Tags":[{"Key":"dynamo:imported-until","Value":"v1 2026-01-14T10:00:00.000Z whole id"}]})";
  EXPECT_EQ(Transfer({"import", folder, "--table", "orders"}).code, 1);
  denied_ = "DynamoDB_20120810.TagResource";
  const Outcome outcome = Transfer({"import", folder, "--table", "orders"});
  EXPECT_EQ(outcome.code, 0) << outcome.err;
  EXPECT_THAT(outcome.err, ::testing::AllOf(HasSubstr("cannot be checked"), HasSubstr("gap")));
  std::filesystem::remove_all(folder);
}

TEST_F(TablePortTest, SaysWhichOptionsTakeAnAccessKey) {
  EXPECT_THAT(Export().err, HasSubstr("not a user's name, and its secret: with --user and"));
  EXPECT_THAT(ImportFrom(port_).err, HasSubstr("with --source-user and"));
}

TEST_F(TablePortTest, TrimsTheSecret) {
  admin::Credentials with;
  with.user = "SHOP";
  with.password_file = secret_file_;
  const auto [id, secret, token] = AddressOfTable({}, with, "orders").value().keys;
  EXPECT_EQ(secret, "sesame");
}

TEST_F(TablePortTest, PointsFromTheHttpAddressOfADynamodbPortToItsScheme) {
  ScriptedNode source;
  source.server.Get(".*", [](const httplib::Request& in, httplib::Response& out) {
    out.status = in.path != "/ping" ? 400 : 200;
    out.set_content(out.status == 200 ? R"({"healthy":true})" : R"({"__type":"a#ValidationException"})", kAwsJson);
  });
  for (const Outcome& outcome : {Ctl({"import", "http://" + source.endpoint(), "--http", http_.endpoint()}),
                                 Ctl({"export", "--type", "carts", "--http", source.endpoint()})}) {
    EXPECT_EQ(outcome.code, 2);
    EXPECT_THAT(outcome.err, HasSubstr("dynamodb://HOST"));
  }
}

}  // namespace
}  // namespace dynamo::ctl
