// Users and bucket types as resources.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "common/base/text.h"
#include "operator/cluster/spec/job.h"
#include "operator/cluster/spec/user_spec.h"
#include "tests/unit/operator/resource_world.h"

namespace dynamo::op {
namespace {

using kube::Object;
namespace json = kube::json;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::StartsWith;

class AccessTest : public ::testing::Test, protected ResourceWorld {
 protected:
  AccessTest() { ring.types.push_back({"sets", "siblings", "sync"}); }

  static json::array Grants(const char* permission, size_t count = 1, size_t bucket_bytes = 1) {
    const Object grant{
        {"permissions", json::array{permission}}, {"type", "sets"}, {"bucket", std::string(bucket_bytes, 'b')}};
    return json::array(count, json::value(grant));  // NOLINT(modernize-return-braced-init-list): not a list of two.
  }
  void AddUser(const std::string& name, Object spec = {}) {
    spec.emplace("grants", Grants("riak_kv.get"));
    Add("users", name, std::move(spec));
  }
  void PassUsers() { Pass("users", "demo"); }
  bool LogsIn(const std::string& name, const std::string& password) {
    const Users users = WrittenUsers();
    return users.Find(name) != nullptr && IsPassword(users.Find(name)->password, password);
  }
  bool May(const std::string& name, Permission permission) {
    const Users users = WrittenUsers();
    return users.Find(name) != nullptr && users.Find(name)->May(permission, {"sets", "b"});
  }
  std::string SettledType(const std::string& name) {
    Pass("buckettypes", name), Pass("buckettypes", name);
    return Said("buckettypes", name);
  }
};

TEST_F(AccessTest, UserGetsASecretToLogInWith) {
  PassUsers();
  EXPECT_EQ(WrittenUsers().size(), 1u) << "nodes start without users, too";
  AddUser("shop");
  PassUsers();
  EXPECT_EQ(Said("users", "shop"), "True Ready: ");
  EXPECT_EQ(SecretField("shop-dynamo", "username"), "shop");
  EXPECT_EQ(SecretField("shop-dynamo", "password"), "secret-1");
  EXPECT_EQ(SecretField("shop-dynamo", "uri"), "https://demo.shop.svc:8098");
  EXPECT_EQ(SecretField("shop-dynamo", "redisPort"), "6379");
  EXPECT_TRUE(LogsIn("shop", "secret-1"));
  EXPECT_TRUE(May("shop", Permission::kGet));
  EXPECT_FALSE(May("shop", Permission::kPut));
  const size_t requests = api.requests().size();
  PassUsers();
  const std::vector<std::string> all = api.requests();
  for (size_t i = requests; i < all.size(); ++i) EXPECT_THAT(all[i], StartsWith("GET ")) << "nothing to do";
  Delete("users", "shop");
  PassUsers();
  EXPECT_EQ(WrittenUsers().Find("shop"), nullptr);
}

TEST_F(AccessTest, FirstUserHasAllGrantsUntilAResourceTakesItOver) {
  PassUsers();
  const std::string password = SecretField("demo-users", "password");
  const std::string key_id = SecretField("demo-users", kAwsKeyIdField);
  ASSERT_TRUE(LogsIn("app", password));
  EXPECT_TRUE(May("app", Permission::kPut));
  const PasswordHash of_open_connections = WrittenUsers().Find("app")->password;

  AddUser("app");
  PassUsers();
  EXPECT_FALSE(May("app", Permission::kPut));
  EXPECT_EQ(WrittenUsers().Find("app")->password, of_open_connections);
  EXPECT_NE(WrittenUsers().FindByAccessKey(key_id), nullptr);
  EXPECT_EQ(SecretField("app-dynamo", "password"), password);
  EXPECT_EQ(SecretField("demo-users", "password"), password);

  Delete("users", "app");
  PassUsers();
  PassUsers();
  EXPECT_EQ(WrittenUsers().Find("app"), nullptr);
  EXPECT_EQ(SecretField("demo-users", "password"), "");
}

TEST_F(AccessTest, ClusterThatAlreadyDemandsLoginsGetsNoFirstUser) {
  api.Do("POST", PathOf("secrets"),
         {{"metadata", {{"name", "demo-users"}, {"labels", {{kManagedByLabel, kOperatorName}}}}},
          {"data", {{"hashes.json", Base64Encode("{}")}}}});
  api.Do("PATCH", PathOf("clusters", "demo") + "/status", {{"status", {{"ring", {{"epoch", 1}}}}}});
  PassUsers();
  EXPECT_EQ(WrittenUsers().Find("app"), nullptr);
  Patch("clusters", "demo", {{"spec", {{"auth", nullptr}}}});
  PassUsers();
  EXPECT_NE(WrittenUsers().Find("app"), nullptr) << "an open cluster that once had users";
}

TEST_F(AccessTest, StarStandsForAllTypesOrBuckets) {
  const auto of = [](Object grant) {
    grant["permissions"] = json::array{"riak_kv.get"};
    return Object{{"grants", json::array{std::move(grant)}}};
  };
  AddUser("types", of({{"type", "*"}}));
  AddUser("buckets", of({{"type", "sets"}, {"bucket", "*"}}));
  AddUser("others", of({{"type", "default"}, {"bucket", "*"}}));
  PassUsers();
  EXPECT_TRUE(May("types", Permission::kGet));
  EXPECT_TRUE(May("buckets", Permission::kGet));
  EXPECT_FALSE(May("others", Permission::kGet));
  EXPECT_EQ(Said("users", "types"), "True Ready: ");
}

TEST_F(AccessTest, FirstNodesOfAClusterKnowTheAccessKeys) {
  Delete("secrets", "demo-binding");
  AddUser("shop");
  PassUsers();
  EXPECT_NE(WrittenUsers().FindByAccessKey(SecretField("shop-dynamo", kAwsKeyIdField)), nullptr);
}

TEST_F(AccessTest, UserGetsAnAccessKeyOnceTheNodesServeTables) {
  AddUser("shop", {{"grants", Grants("dynamodb.read")}});
  PassUsers();
  EXPECT_TRUE(WrittenUsers().Find("shop")->access_keys.empty());
  Delete("secrets", "demo-binding");
  api.Do(
      "POST", PathOf("secrets"),
      {{"metadata", {{"name", "demo-binding"}, {"labels", {{kManagedByLabel, kOperatorName}}}}},
       {"data", {{"uri", Base64Encode("https://demo:8098")}, {kAwsEndpointField, Base64Encode("http://demo:8000")}}}});
  PassUsers();
  const std::string id = SecretField("shop-dynamo", kAwsKeyIdField),
                    secret = SecretField("shop-dynamo", kAwsSecretField);
  PassUsers();
  EXPECT_EQ(SecretField("shop-dynamo", kAwsEndpointField), "http://demo:8000");
  EXPECT_EQ(WrittenUsers().Find("shop")->access_keys.at(id), secret);
  EXPECT_TRUE(May("shop", Permission::kReadItems));
}

TEST_F(AccessTest, UserIsReadyOnceTheNodesHaveIt) {
  AddPasswordSecret("mine", "first");
  AddUser("old", {{"passwordSecret", {{"name", "mine"}}}});
  PassUsers();
  users_in_pods = SecretField("demo-users", "users.yaml");
  AddUser("new");
  PassUsers(), PassUsers();
  EXPECT_THAT(Said("users", "new"), StartsWith("False NodesPending: demo-a-0"));
  EXPECT_EQ(Said("users", "old"), "True Ready: ");
  AddPasswordSecret("mine", "second");
  PassUsers(), PassUsers();
  EXPECT_THAT(Said("users", "old"), StartsWith("False NodesPending"));
  users_in_pods.reset();
  PassUsers();
  for (const char* name : {"old", "new"}) EXPECT_EQ(Said("users", name), "True Ready: ");
}

TEST_F(AccessTest, UserIsNotReadyWithoutTheWordOfTheReadyNodes) {
  silent = {"demo-a-1"};
  AddUser("shop");
  PassUsers();
  EXPECT_THAT(Said("users", "shop"), StartsWith("False NodesPending: demo-a-1"));
  silent.clear();
  PassUsers();
  EXPECT_EQ(Said("users", "shop"), "True Ready: ");

  Delete("secrets", "shop-dynamo");
  fate = [](const http::Request& request) {
    return request.target.find("/pods") == std::string::npos ? Fate::kAnswered : Fate::kFails;
  };
  PassUsers();
  EXPECT_THAT(Said("users", "shop"), StartsWith("False NodesPending")) << "it has a new password";
  fate = nullptr;
  for (const std::string pod : {"demo-a-0", "demo-a-1"}) api.Do("DELETE", "/api/v1/namespaces/shop/pods/" + pod);
  PassUsers();
  EXPECT_EQ(Said("users", "shop"), "False NodesPending: no node of demo is ready");
}

TEST_F(AccessTest, NoUserIsReadyWhileANodeRunsWithoutTheUsers) {
  AddUser("old");
  PassUsers();
  MountUsers("demo-a-1", "");
  AddUser("new");
  PassUsers();
  for (const char* name : {"old", "new"})
    EXPECT_THAT(Said("users", name), StartsWith("False NodesPending: demo-a-1 asks for no login"));
  MountUsers("demo-a-1", "theirs");
  PassUsers();
  EXPECT_THAT(Said("users", "old"), StartsWith("False NodesPending: demo-a-1 has the users of the Secret theirs"));
  MountUsers("demo-a-1", "demo-users");
  PassUsers();
  for (const char* name : {"old", "new"}) EXPECT_EQ(Said("users", name), "True Ready: ");
}

TEST_F(AccessTest, NoUserIsReadyWithoutNodes) {
  AddUser("shop");
  PassUsers();
  for (const bool hibernated : {true, false}) {
    Patch("clusters", "demo", {{"spec", {{"hibernated", hibernated}}}});
    PassUsers();
    EXPECT_THAT(Said("users", "shop"), StartsWith(hibernated ? "False Hibernated" : "True Ready"));
  }
  for (const std::string pod : {"demo-a-0", "demo-a-1"}) api.Do("DELETE", "/api/v1/namespaces/shop/pods/" + pod);
  PassUsers();
  EXPECT_EQ(Said("users", "shop"), "False NodesPending: no node of demo is ready");
}

TEST_F(AccessTest, UsersAreWrittenAsLongAsAPodHasThem) {
  AddUser("shop");
  for (const Object& auth : {Object{{"enabled", false}}, Object{{"enabled", true}, {"usersSecret", "theirs"}}}) {
    AddUser("gone");
    PassUsers();
    ASSERT_NE(WrittenUsers().Find("gone"), nullptr);
    Patch("clusters", "demo", {{"spec", {{"insecure", true}, {"auth", auth}}}});
    Delete("users", "gone");
    PassUsers();
    EXPECT_EQ(WrittenUsers().Find("gone"), nullptr);
    EXPECT_THAT(Said("users", "shop"), HasSubstr("still admit this user"));
  }
  const std::string password = SecretField("shop-dynamo", "password");
  ASSERT_NE(password, "");
  for (const char* pod : {"demo-a-0", "demo-a-1"}) MountUsers(pod, "theirs");
  Patch("secrets", "demo-binding", {{"data", {{"uri", Base64Encode("http://demo.shop.svc:8098")}}}});
  AddUser("late");
  PassUsers();
  EXPECT_EQ(Said("users", "shop"),
            "False UsersElsewhere: spec.auth.usersSecret of the cluster names a Secret with other users");
  EXPECT_TRUE(Get("secrets", "late-dynamo").empty());
  EXPECT_EQ(SecretField("shop-dynamo", "uri"), "http://demo.shop.svc:8098");
  EXPECT_EQ(SecretField("shop-dynamo", "password"), password);
}

TEST_F(AccessTest, LineEndIsNoPartOfANewPassword) {
  AddUser("shop", {{"passwordSecret", {{"name", "mine"}}}});
  for (const char* end : {"\n", "\r\n"}) {
    AddPasswordSecret("mine", std::string(" two words ") + end);
    PassUsers();
    EXPECT_TRUE(LogsIn("shop", " two words "));
  }
  AddPasswordSecret("mine", "copied\n");
  Patch("secrets", "shop-dynamo", {{"data", {{"password", Base64Encode("copied\n")}}}});
  PassUsers();
  EXPECT_TRUE(LogsIn("shop", "copied\n")) << "an earlier release has given it to the application";
}

TEST_F(AccessTest, HashStaysUnlessThePasswordChanges) {
  AddUser("shop"), PassUsers();
  const std::string file = SecretField("demo-users", "users.yaml");
  Patch("secrets", "shop-dynamo", {{"metadata", {{"labels", {{"team", "a"}}}}}});
  Patch("secrets", "demo-binding", {{"data", {{"ca.crt", Base64Encode("another")}}}});
  PassUsers();
  EXPECT_EQ(SecretField("demo-users", "users.yaml"), file);
  EXPECT_EQ(SecretField("shop-dynamo", "ca.crt"), "another");
}

TEST_F(AccessTest, GrantsAreWithdrawnWithoutAnySecret) {
  AddUser("shop", {{"passwordSecret", {{"name", "mine"}}}});
  AddPasswordSecret("mine", "short"), PassUsers();
  Delete("secrets", "mine"), Delete("secrets", "shop-dynamo");
  Patch("users", "shop", {{"spec", {{"grants", json::array{}}}}});
  PassUsers();
  EXPECT_FALSE(May("shop", Permission::kGet));
  EXPECT_THAT(Said("users", "shop"), HasSubstr("the earlier password stays"));
}

TEST_F(AccessTest, LimitsAreWrittenAndRemoved) {
  AddUser("shop", {{"limits", {{"requestsPerSecond", 500}, {"bytesPerSecond", "1.5Mi"}}}});
  PassUsers();
  EXPECT_EQ(Said("users", "shop"), "True Ready: ");
  EXPECT_EQ(WrittenUsers().Find("shop")->limits.requests_per_second, 500u);
  EXPECT_EQ(WrittenUsers().Find("shop")->limits.bytes_per_second, 3u << 19);
  Patch("users", "shop", {{"spec", {{"limits", nullptr}}}});
  PassUsers();
  EXPECT_EQ(WrittenUsers().Find("shop")->limits.bytes_per_second, 0u);
}

TEST_F(AccessTest, HashThatWasEditedIsMadeAgain) {
  AddUser("shop"), PassUsers();
  std::string file = SecretField("demo-users", "users.yaml");
  file.insert(file.find(R"(","grants)"), "x");
  Patch("secrets", "demo-users", {{"data", {{"users.yaml", Base64Encode(file)}}}});
  PassUsers();
  EXPECT_TRUE(LogsIn("shop", "secret-1"));
}

TEST_F(AccessTest, AddressStaysWhileTheClusterHasNoBinding) {
  AddUser("shop"), PassUsers();
  Delete("secrets", "demo-binding"), PassUsers();
  EXPECT_EQ(SecretField("shop-dynamo", "uri"), "https://demo.shop.svc:8098");
}

TEST_F(AccessTest, BracketsInBucketNamesDoNotMakeTheFileTooDeep) {
  const std::string bucket = "a:" + std::string(20, '[');
  const Object grant{{"permissions", json::array{"riak_kv.get"}}, {"type", "sets"}, {"bucket", bucket}};
  for (const char* name : {"ann", "bob"}) AddUser(name, {{"grants", json::array(1, json::value(grant))}});
  PassUsers();
  const Users users = WrittenUsers();
  ASSERT_NE(users.Find("bob"), nullptr);
  EXPECT_TRUE(users.Find("bob")->May(Permission::kGet, {"sets", bucket}));
}

TEST_F(AccessTest, PasswordThatNoLoginCanCarryIsRefused) {
  AddUser("shop", {{"passwordSecret", {{"name", "mine"}}}});
  AddPasswordSecret("mine", "short");
  PassUsers();
  AddPasswordSecret("mine", std::string(100'000, 'x'));
  PassUsers();
  EXPECT_THAT(Said("users", "shop"), StartsWith("False PasswordTooLong"));
  EXPECT_TRUE(LogsIn("shop", "short"));
}

TEST_F(AccessTest, UserNamesGrantsThatOpenNothing) {
  ring.types.pop_back();
  AddUser("shop");
  PassUsers();
  EXPECT_EQ(Said("users", "shop"), "True Ready: the cluster has no bucket type sets");
  const auto doubts = [](const char* type, const char* bucket, const char* permission = "riak_kv.get") {
    const Object grant{{"permissions", json::array{permission}}, {"type", type}, {"bucket", bucket}};
    return DoubtsAbout(json::array(1, json::value(grant)), nullptr).size();
  };
  for (const char* bucket : {"0 ", "db0", "16", "00"}) EXPECT_EQ(doubts("redis", bucket), 1u) << bucket;
  for (const char* bucket : {"15", "*"}) EXPECT_EQ(doubts("redis", bucket), 0u) << bucket;
  EXPECT_EQ(doubts("redis", "100"), 1u);
  for (const char* bucket : {"0", "99", "116"}) EXPECT_EQ(doubts("redis-consistent", bucket), 1u) << bucket;
  for (const char* bucket : {"100", "115"}) EXPECT_EQ(doubts("redis-consistent", bucket), 0u) << bucket;
  EXPECT_EQ(doubts("sets", "carts", "riak_kv.list_buckets"), 1u);
}

TEST_F(AccessTest, PasswordComesOnlyFromASecretThatAllowsIt) {
  AddUser("shop", {{"passwordSecret", {{"name", "mine"}}}});
  PassUsers();
  EXPECT_THAT(Said("users", "shop"), StartsWith("False SecretMissing"));
  AddPasswordSecret("mine", "private", /*labelled=*/false);
  PassUsers();
  EXPECT_THAT(Said("users", "shop"), HasSubstr("kubectl label secret mine dynamo.internal/password=true"));
  EXPECT_TRUE(Get("secrets", "shop-dynamo").empty());
  for (const char* password : {"first", "second"}) {
    AddPasswordSecret("mine", password);
    PassUsers();
    EXPECT_EQ(SecretField("shop-dynamo", "password"), password);
    EXPECT_TRUE(LogsIn("shop", password));
  }
}

TEST_F(AccessTest, APasswordThatWasCopiedWithoutALabelKeepsWorking) {
  AddPasswordSecret("mine", "first");
  AddUser("shop", {{"passwordSecret", {{"name", "mine"}}}});
  PassUsers();
  AddPasswordSecret("mine", "first", /*labelled=*/false);
  PassUsers();
  EXPECT_THAT(Said("users", "shop"), StartsWith("True Ready: before its next change the Secret mine needs a label"));
  AddPasswordSecret("mine", "private", /*labelled=*/false);
  PassUsers();
  EXPECT_THAT(Said("users", "shop"), StartsWith("False SecretNotAllowed"));
  EXPECT_EQ(SecretField("shop-dynamo", "password"), "first");
  EXPECT_TRUE(LogsIn("shop", "first"));
}

TEST_F(AccessTest, AfterAFaultAUserKeepsWhatItHadAndGetsTheRest) {
  AddPasswordSecret("mine", "first");
  AddUser("shop", {{"passwordSecret", {{"name", "mine"}}}});
  PassUsers();
  Delete("secrets", "mine");
  Patch("users", "shop", {{"spec", {{"grants", Grants("riak_kv.put")}}}});
  PassUsers();
  EXPECT_TRUE(LogsIn("shop", "first"));
  EXPECT_FALSE(May("shop", Permission::kGet));
  AddPasswordSecret("mine", "second");
  Patch("users", "shop", {{"spec", {{"grants", Grants("riak_kv.listkeys")}}}});
  PassUsers();
  EXPECT_THAT(Said("users", "shop"), HasSubstr("the earlier grants stay"));
  EXPECT_TRUE(LogsIn("shop", "second"));
  EXPECT_TRUE(May("shop", Permission::kPut));
  Delete("users", "shop");
  AddUser("shop", {{"passwordSecret", {{"name", "absent"}}}});
  PassUsers();
  EXPECT_EQ(WrittenUsers().Find("shop"), nullptr) << "another resource of that name";
}

TEST_F(AccessTest, InvalidUserKeepsNoOtherOut) {
  AddUser("wrong", {{"grants", Grants("riak_kv.fly")}});
  AddUser("shop");
  AddPasswordSecret("taken-dynamo", "x");
  AddUser("taken");
  for (const char* name : {"large", "later"}) AddUser(name, {{"grants", Grants("riak_kv.get", 55, 10'000)}});
  PassUsers();
  EXPECT_THAT(Said("users", "wrong"), StartsWith("False GrantInvalid: "));
  EXPECT_THAT(Said("users", "taken"), HasSubstr("already exists"));
  EXPECT_THAT(Said("users", "later"), StartsWith("False TooManyGrants: "));
  EXPECT_TRUE(May("shop", Permission::kGet));
  EXPECT_EQ(WrittenUsers().size(), 3u) << "app, shop and large";
  Delete("users", "shop");
  PassUsers();
  EXPECT_EQ(WrittenUsers().Find("shop"), nullptr);
}

TEST_F(AccessTest, OnlyAPasswordThatGoesIntoTheFileIsHashed) {
  AddUser("wrong", {{"grants", Grants("riak_kv.fly")}});
  for (const char* name : {"large", "later"}) AddUser(name, {{"grants", Grants("riak_kv.get", 55, 10'000)}});
  PassUsers(), PassUsers();
  EXPECT_EQ(passwords_hashed, 2) << "those of app and large";
  Patch("users", "wrong", {{"spec", {{"grants", Grants("riak_kv.get")}}}});
  PassUsers(), PassUsers();
  EXPECT_EQ(passwords_hashed, 3);
  EXPECT_TRUE(LogsIn("wrong", SecretField("wrong-dynamo", "password")));
}

TEST_F(AccessTest, ManyNewPasswordsDoNotDelayTheWithdrawalOfAccess) {
  for (const char* name : {"x-deleted", "x-restricted"}) AddUser(name);
  PassUsers();
  for (int i = 0; i < 30; ++i) AddUser("new-" + std::to_string(i));
  Delete("users", "x-deleted");
  Patch("users", "x-restricted", {{"spec", {{"grants", json::array{}}}}});
  time_of_a_hash = std::chrono::seconds(1);
  passwords_hashed = 0;
  PassUsers();
  EXPECT_EQ(passwords_hashed, 10);
  EXPECT_EQ(WrittenUsers().Find("x-deleted"), nullptr);
  EXPECT_FALSE(May("x-restricted", Permission::kGet));
  EXPECT_THAT(Said("users", "new-9"), StartsWith("False NodesPending"));
  PassUsers(), PassUsers();
  EXPECT_EQ(passwords_hashed, 30);
  EXPECT_TRUE(LogsIn("new-9", SecretField("new-9-dynamo", "password")));
  EXPECT_THAT(Said("users", "new-9"), StartsWith("True"));
}

TEST_F(AccessTest, UserWhoseNewPasswordWaitsForItsHashIsNotReady) {
  AddPasswordSecret("mine", "old");
  AddUser("shop", {{"passwordSecret", {{"name", "mine"}}}});
  PassUsers();
  AddUser("earlier-in-the-alphabet");
  AddPasswordSecret("mine", "new");
  time_of_a_hash = std::chrono::seconds(10);
  PassUsers();
  EXPECT_FALSE(LogsIn("shop", "new"));
  EXPECT_THAT(Said("users", "shop"), StartsWith("False NodesPending"));
  PassUsers();
  EXPECT_TRUE(LogsIn("shop", "new"));
  EXPECT_THAT(Said("users", "shop"), StartsWith("True"));
}

TEST_F(AccessTest, SecretsThatWereRestoredWithoutOwnersKeepTheirPasswords) {
  AddUser("shop");
  PassUsers();
  for (const char* name : {"shop-dynamo", "demo-users"})
    Patch("secrets", name, {{"metadata", {{"ownerReferences", nullptr}}}});
  Delete("users", "shop");
  AddUser("shop");
  PassUsers();
  EXPECT_EQ(Said("users", "shop"), "True Ready: ");
  EXPECT_TRUE(LogsIn("shop", "secret-1"));
}

TEST_F(AccessTest, UserSaysWhyItDoesNothing) {
  Patch("clusters", "demo", {{"spec", {{"auth", {{"usersSecret", "theirs"}}}}}});
  AddUser("shop");
  PassUsers();
  EXPECT_THAT(Said("users", "shop"), StartsWith("False UsersElsewhere"));
  EXPECT_TRUE(Get("secrets", "demo-users").empty());
  AddUser("lost", {{"cluster", "dmeo"}});
  Pass("users", "dmeo");
  EXPECT_EQ(Said("users", "lost"), "False ClusterMissing: there is no DynamoCluster dmeo");
}

TEST_F(AccessTest, BucketTypeIsCreatedAndGetsItsReplicas) {
  silent = {"demo-a-0"};
  Add("buckettypes", "carts", {{"typeName", "carts"}, {"replicas", 3}});
  EXPECT_EQ(SettledType("carts"), "True Ready: ");
  Patch("buckettypes", "carts", {{"spec", {{"replicas", 5}}}});
  EXPECT_THAT(SettledType("carts"), HasSubstr("demo-a-0 does not report that"));
  silent.clear();
  EXPECT_EQ(SettledType("carts"), "True Ready: ");
  EXPECT_THAT(Asked(), ElementsAre("demo-a-1 create-bucket-type", "demo-a-0 change-bucket-type"));
  ring.types.back().policy = "lww";
  EXPECT_THAT(SettledType("carts"), StartsWith("False TypeDiffers: the bucket type carts exists with policy lww"));
}

TEST_F(AccessTest, BucketTypeIsNotCreatedThroughANodeThatIsCutOff) {
  for (const char* pod : {"demo-a-2", "demo-a-3", "demo-a-4", "demo-b-0"}) AddReadyPod(pod);
  cut_off = {"demo-a-0", "demo-a-1", "demo-a-2", "demo-a-3", "demo-a-4"};
  Add("buckettypes", "carts", {{"typeName", "carts"}});
  EXPECT_EQ(SettledType("carts"), "True Ready: ");
  EXPECT_THAT(Asked(), ElementsAre("demo-b-0 create-bucket-type"));
}

TEST_F(AccessTest, BucketTypeKeepsItsReplicasWhileANodeIsCutOff) {
  cut_off = {"demo-a-1"};
  Add("buckettypes", "sets", {{"typeName", "sets"}, {"replicas", 4}});
  EXPECT_THAT(SettledType("sets"), HasSubstr("only while all nodes reach each other"));
  EXPECT_TRUE(Asked().empty());
}

TEST_F(AccessTest, UserIsNotCheckedAgainstTheTypesOfANodeThatIsCutOff) {
  cut_off = {"demo-a-0"};
  AddUser("shop", {{"grants", json::array{Object{{"permissions", json::array{"riak_kv.get"}}, {"type", "sets"}}}}});
  PassUsers();
  EXPECT_EQ(Said("users", "shop"), "True Ready: ");
}

TEST_F(AccessTest, BucketTypeKeepsItsReplicasBesideABrokenLink) {
  with_broken_link = {"demo-a-1"};
  Add("buckettypes", "sets", {{"typeName", "sets"}, {"replicas", 4}});
  EXPECT_THAT(SettledType("sets"), HasSubstr("reach each other, and demo-a-1 does not"));
  EXPECT_TRUE(Asked().empty());
}

TEST_F(AccessTest, UserGetsNothingOfAForeignSecretWithTheNameOfTheBinding) {
  Patch("secrets", "demo-binding", {{"metadata", {{"labels", nullptr}}}});
  AddUser("shop");
  PassUsers();
  EXPECT_EQ(SecretField("shop-dynamo", "uri"), "");
  EXPECT_THAT(Said("users", "shop"), StartsWith("False NameTaken: the Secret demo-binding"));
  EXPECT_TRUE(LogsIn("shop", "secret-1"));
}

TEST_F(AccessTest, BucketTypeWaitsForTheFirstRestore) {
  api.Do("PATCH", PathOf("clusters", "demo") + "/status", {{"status", {{"restore", {{"state", "Pending"}}}}}});
  Add("buckettypes", "carts", {{"typeName", "carts"}});
  EXPECT_THAT(SettledType("carts"), StartsWith("False ClusterRestoring"));
}

TEST_F(AccessTest, BucketTypeWaitsForAnotherChange) {
  busy = {"demo-a-0"};
  Add("buckettypes", "carts", {{"typeName", "carts"}});
  EXPECT_THAT(SettledType("carts"), StartsWith("False NodesBusy"));
  Add("buckettypes", "sets", {{"typeName", "sets"}, {"datatype", "set"}});
  EXPECT_THAT(SettledType("sets"), HasSubstr("and no datatype"));
}

TEST_F(AccessTest, BucketTypeSaysThatItHasMoreReplicasThanThereAreNodes) {
  ring.members.resize(3);
  for (admin::Member& member : ring.members) member.state = "normal";
  Add("buckettypes", "carts", {{"typeName", "carts"}, {"replicas", 5}});
  EXPECT_THAT(SettledType("carts"), StartsWith("True Ready: the cluster has 3 nodes, so objects have 3 copies, not 5"));
}

TEST_F(AccessTest, BucketTypeChangesItsReplicasOnlyWhileAllNodesAreReady) {
  ring.types.push_back({"carts", "siblings", "sync"});
  api.Do("PATCH", PathOf("clusters", "demo") + "/status", {{"status", {{"replicas", 3}}}});
  Add("buckettypes", "carts", {{"typeName", "carts"}, {"replicas", 5}});
  EXPECT_THAT(SettledType("carts"), StartsWith("False NodeDown"));
  EXPECT_THAT(Asked(), ::testing::IsEmpty());
}

TEST_F(AccessTest, ReplicasDoNotChangeBesideAFullVolume) {
  ring.types.push_back({"carts", "siblings", "sync"});
  const Object available{{"type", "Available"}, {"status", "True"}};
  const Object full{
      {"type", "VolumesReady"}, {"status", "False"}, {"reason", "VolumeFull"}, {"message", "data-0 is full"}};
  api.Do("PATCH", PathOf("clusters", "demo") + "/status", {{"status", {{"conditions", json::array{available, full}}}}});
  Add("buckettypes", "carts", {{"typeName", "carts"}, {"replicas", 5}});
  EXPECT_THAT(SettledType("carts"), StartsWith("False VolumeFull"));
  EXPECT_THAT(Asked(), ::testing::IsEmpty());
  ring.types.back().n_next = 4;
  EXPECT_THAT(SettledType("carts"),
              ::testing::AllOf(StartsWith("False ReplicasChanging: to 4"), HasSubstr("data-0 is full"),
                               HasSubstr("dynamoctl cluster cancel")));
}

TEST_F(AccessTest, BucketTypeThatSparesNoNodeNeedsTheConsentOfTheCluster) {
  ring.types.push_back({"there", "siblings", "sync"});
  ring.types.back().n_val = 1;
  Add("buckettypes", "there", {{"typeName", "there"}, {"replicas", 1}});
  EXPECT_EQ(SettledType("there"), "True Ready: ");
  Add("buckettypes", "one", {{"typeName", "one"}, {"replicas", 1}});
  Add("buckettypes", "two", {{"typeName", "two"}, {"replicas", 2}});
  for (const char* name : {"one", "two"}) EXPECT_THAT(SettledType(name), StartsWith("False TooFewReplicas"));
  EXPECT_THAT(Asked(), ElementsAre());
  Patch("clusters", "demo", {{"metadata", {{"annotations", {{kAllowReplicasAnnotation, "one"}}}}}});
  EXPECT_EQ(SettledType("one"), "True Ready: ");
  Patch("clusters", "demo", {{"spec", {{"replication", {{"factor", 2}}}}}});
  EXPECT_EQ(SettledType("two"), "True Ready: ");
  Patch("clusters", "demo", {{"spec", {{"replication", {{"factor", 5}}}}}});
  Add("buckettypes", "usual", {{"typeName", "usual"}});
  EXPECT_EQ(SettledType("usual"), "True Ready: ");
}

TEST_F(AccessTest, PausedClusterGetsUsersButNoChangeOfBucketTypes) {
  Add("buckettypes", "carts", {{"typeName", "carts"}});
  EXPECT_EQ(SettledType("carts"), "True Ready: ");
  Patch("clusters", "demo", {{"spec", {{"paused", true}}}});
  EXPECT_EQ(SettledType("carts"), "True Ready: ");
  Patch("buckettypes", "carts", {{"spec", {{"replicas", 5}}}});
  Add("buckettypes", "new", {{"typeName", "new"}});
  for (const char* name : {"carts", "new"}) EXPECT_THAT(SettledType(name), StartsWith("False ClusterPaused"));
  EXPECT_EQ(Asked().size(), 1u);
  AddUser("shop");
  PassUsers();
  EXPECT_EQ(Said("users", "shop"), "True Ready: ");
  Patch("clusters", "demo", {{"spec", {{"paused", false}}}});
  for (const char* name : {"carts", "new"}) EXPECT_EQ(SettledType(name), "True Ready: ");
}

TEST_F(AccessTest, BucketTypeTakesNoReplicasFromOthers) {
  ring.types.push_back({"carts", "siblings", "sync"});
  Add("buckettypes", "default", {{"typeName", "default"}, {"policy", "lww"}, {"replicas", 5}});
  Add("buckettypes", "carts", {{"typeName", "carts"}, {"replicas", 1}});
  for (const char* name : {"default", "carts"}) EXPECT_THAT(SettledType(name), StartsWith("False ChangeNotAllowed"));
  EXPECT_THAT(Asked(), ElementsAre());
  Patch("clusters", "demo", {{"metadata", {{"annotations", {{kAllowReplicasAnnotation, "default, carts"}}}}}});
  for (const char* name : {"default", "carts"}) EXPECT_EQ(SettledType(name), "True Ready: ");
  Add("buckettypes", "rival", {{"typeName", "carts"}, {"replicas", 3}});
  EXPECT_THAT(SettledType("rival"), StartsWith("False TypeClaimed: the older DynamoBucketType carts"));
}

TEST_F(AccessTest, UserIsReadyOnceAnEarlierFileHasItAsItIs) {
  PassUsers();
  users_in_pods = SecretField("demo-users", "users.yaml");
  for (const char* name : {"kept", "regranted"}) AddUser(name);
  Pass("users", "demo", [&] {
    EXPECT_THAT(Said("users", "kept"), StartsWith("False NodesPending"));
    users_in_pods = SecretField("demo-users", "users.yaml");
    Patch("users", "regranted", {{"spec", {{"grants", Grants("riak_kv.put")}}}});
    AddUser("later");
  });
  EXPECT_EQ(Said("users", "kept"), "True Ready: ");
  for (const char* name : {"regranted", "later"}) EXPECT_THAT(Said("users", name), StartsWith("False NodesPending"));
}

TEST_F(AccessTest, BucketTypeDoesNotLockOutRedisClients) {
  Add("buckettypes", "counting", {{"typeName", "redis"}, {"datatype", "counter"}});
  Add("buckettypes", "latest", {{"typeName", "redis"}, {"policy", "lww"}});
  for (const char* name : {"counting", "latest"}) EXPECT_THAT(SettledType(name), StartsWith("False SpecInvalid"));
  EXPECT_THAT(Asked(), ElementsAre());
  ring.types.push_back({"redis", "lww", "sync"});
  ring.types.back().n_val = 3;
  EXPECT_THAT(SettledType("latest"), StartsWith("True Ready: Redis clients need"));
}

TEST_F(AccessTest, ConsistentBucketTypeThatNodesWouldRefuseIsNotAskedFor) {
  Add("buckettypes", "even", {{"policy", "consistent"}, {"replicas", 4}});
  Add("buckettypes", "many", {{"policy", "consistent"}, {"replicas", 9}});
  Add("buckettypes", "unsynced", {{"policy", "consistent"}, {"durability", "interval"}});
  Add("buckettypes", "counting", {{"policy", "consistent"}, {"datatype", "counter"}});
  Add("buckettypes", "redis-consistent", {{"policy", "siblings"}});
  for (const char* name : {"even", "many", "unsynced", "counting", "redis-consistent"})
    EXPECT_THAT(SettledType(name), StartsWith("False SpecInvalid")) << name;
  EXPECT_THAT(Asked(), ElementsAre());
}

TEST_F(AccessTest, ConsistentBucketTypeNeedsAsManyNodesAsReplicas) {
  ring.members.resize(3);
  for (const char* name : {"redis", "redis-consistent"}) {
    Add("buckettypes", name, {{"policy", "consistent"}});
    EXPECT_EQ(SettledType(name), "True Ready: ");
  }
  Add("buckettypes", "seats", {{"policy", "consistent"}, {"replicas", 5}});
  Patch("buckettypes", "redis", {{"spec", {{"replicas", 5}}}});
  for (const char* name : {"seats", "redis"}) EXPECT_THAT(SettledType(name), StartsWith("False TooFewNodes")) << name;
  ring.members.resize(5);
  Patch("clusters", "demo", {{"spec", {{"replicas", 3}}}});
  EXPECT_THAT(SettledType("seats"), HasSubstr("the cluster is to have 3"));
  Patch("clusters", "demo", {{"spec", {{"replicas", 5}}}});
  EXPECT_EQ(SettledType("seats"), "True Ready: ");
}

TEST_F(AccessTest, BucketTypeIsClaimedAsSoonAsAnOlderResourceDiffers) {
  for (const char* name : {"older", "younger"}) {
    Add("buckettypes", name, {{"typeName", "carts"}});
    EXPECT_EQ(SettledType(name), "True Ready: ");
  }
  Patch("buckettypes", "older", {{"spec", {{"replicas", 5}}}});
  EXPECT_THAT(SettledType("younger"), StartsWith("False TypeClaimed"));
}

TEST_F(AccessTest, UserConfirmsNoGuessAtASecretWithoutTheLabel) {
  AddPasswordSecret("guess", "4711");
  AddPasswordSecret("private", "4711", /*labelled=*/false);
  AddUser("shop", {{"passwordSecret", {{"name", "guess"}}}});
  PassUsers();
  Patch("users", "shop", {{"spec", {{"passwordSecret", {{"name", "private"}}}}}});
  PassUsers();
  EXPECT_THAT(Said("users", "shop"), StartsWith("False SecretNotAllowed"));
}

}  // namespace
}  // namespace dynamo::op
