#include "node/config/local_settings.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/node/fake_invocation.h"

namespace dynamo {
namespace {

FakeInvocation LocalNodeWith(std::vector<std::string> arguments) {
  FakeInvocation invocation;
  invocation.arguments = {"--local"};
  return invocation.With(std::move(arguments));
}

TEST(LocalSettings, NeedNoOtherArgument) {
  const NodeConfig config = LocalNodeWith({}).Config();
  EXPECT_TRUE(config.local);
  EXPECT_EQ(config.data_dir, "");
  EXPECT_EQ(config.dynamodb_port, 8000);
  EXPECT_EQ(config.listen_address, "127.0.0.1");
  EXPECT_EQ(config.http_port + config.pb_port + config.peer_port, 0);
  EXPECT_TRUE(config.dynamodb_allowed_origins.empty());
}

TEST(LocalSettings, ChangeOnlyDefaults) {
  FakeInvocation invocation = LocalNodeWith({"--dynamodb-port", "8001"});
  invocation.environment["DYNAMO_SHARDS"] = "3";
  const NodeConfig config = invocation.File("http-port: 8098").Config();
  EXPECT_EQ(config.dynamodb_port, 8001);
  EXPECT_EQ(config.shards, 3);
  EXPECT_EQ(config.http_port, 8098);
}

TEST(LocalSettings, TakeTheArgumentsOfDynamodbLocal) {
  const NodeConfig config = LocalNodeWith({"-Djava.library.path=./DynamoDBLocal_lib", "-Xmx1G", "-jar",
                                           "DynamoDBLocal.jar", "-sharedDb", "-port", "8002", "-dbPath", "./data",
                                           "-cors", "http://a.example,http://b.example", "-disableTelemetry"})
                                .Config();
  EXPECT_EQ(config.dynamodb_port, 8002);
  EXPECT_EQ(config.data_dir, "./data");
  EXPECT_THAT(config.dynamodb_allowed_origins, testing::ElementsAre("http://a.example", "http://b.example"));
}

TEST(LocalSettings, KeepTheDataWhereDynamodbLocalWould) {
  EXPECT_EQ(LocalNodeWith({"-jar", "DynamoDBLocal.jar", "-sharedDb"}).Config().data_dir, ".");
  EXPECT_EQ(LocalNodeWith({"-jar", "DynamoDBLocal.jar", "-inMemory"}).Config().data_dir, "");
  EXPECT_EQ(LocalNodeWith({"-sharedDb", "--data-dir", "here"}).Config().data_dir, "here");
  FakeInvocation invocation = LocalNodeWith({"-sharedDb"});
  invocation.environment["DYNAMO_DATA_DIR"] = "there";
  EXPECT_EQ(invocation.Config().data_dir, "there");
}

TEST(LocalSettings, NameTheArgumentThatIsWrong) {
  using testing::HasSubstr;
  EXPECT_THAT(LocalNodeWith({"-dbPath", "-sharedDb"}).ErrorText(), HasSubstr("-dbPath: missing value"));
  EXPECT_THAT(LocalNodeWith({"-dbPath", ""}).ErrorText(), HasSubstr("-dbPath: is empty"));
  EXPECT_THAT(LocalNodeWith({"--data-dir", ""}).ErrorText(), HasSubstr("--data-dir: is empty"));
  EXPECT_THAT(LocalNodeWith({"-port", "eight"}).ErrorText(), HasSubstr("-port"));
  EXPECT_THAT(LocalNodeWith({"-port", "1", "--dynamodb-port", "2"}).ErrorText(), HasSubstr("repeats -port"));
  EXPECT_THAT(LocalNodeWith({"-inMemory", "-dbPath", "."}).ErrorText(), HasSubstr("excludes -dbPath"));
  EXPECT_THAT(LocalNodeWith({"--seeds", "a:8099"}).ErrorText(), HasSubstr("--seeds: a node with --local"));
}

TEST(LocalSettings, AreOpenToOtherHostsOnlyOnRequest) {
  EXPECT_THAT(LocalNodeWith({"--listen-address", "0.0.0.0"}).ErrorText(), testing::HasSubstr("--insecure"));
  EXPECT_EQ(LocalNodeWith({"--listen-address", "0.0.0.0", "--insecure", "true"}).Config().advertise_address,
            "127.0.0.1");
}

// So no resource of Kubernetes can make a member local.
TEST(LocalSettings, AreNoSettingOfAFile) {
  EXPECT_THAT(FakeInvocation().File("local: true").ErrorText(), testing::HasSubstr("local"));
}

}  // namespace
}  // namespace dynamo
