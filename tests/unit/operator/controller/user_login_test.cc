// The service accounts of DynamoUsers, and the rotation of their keys.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "common/base/text.h"
#include "operator/controller/service_accounts.h"
#include "tests/unit/operator/resource_world.h"

namespace dynamo::op {
namespace {

using kube::Object;
namespace json = kube::json;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::StartsWith;
using ::testing::UnorderedElementsAre;

class UserLoginTest : public ::testing::Test, protected ResourceWorld {
 protected:
  UserLoginTest() {
    Patch("secrets", "demo-binding",
          {{"data",
            {{"AWS_ENDPOINT_URL_DYNAMODB", Base64Encode("http://demo.shop.svc:8000")},
             {"ca.crt", Base64Encode("authority")}}}});
    documents["/.well-known/openid-configuration"] = {{"issuer", "https://kubernetes"}};
    const Object key{{"kty", "RSA"}, {"n", std::string(342, 'w')}, {"e", "AQAB"}};
    documents["/openid/v1/jwks"] = {{"keys", json::array(1, key)}};
  }

  static Object WithAccount() { return {{"serviceAccounts", json::array(1, Object{{"name", "web"}})}}; }
  void AddAccount(const std::string& user) {
    api.Do("POST", PathOf("serviceaccounts"),
           {{"metadata", {{"name", "web"}, {"annotations", {{kUserAnnotation, user}}}}}});
  }
  std::string Settled() {
    for (int pass = 0; pass < 3; ++pass) Pass("users", "demo");
    return Said("users", "till");
  }
  std::string KeyOfClients() { return SecretField("till-dynamo", "AWS_SECRET_ACCESS_KEY"); }
  std::vector<std::string> KeysOfNodes() {
    const Users users = WrittenUsers();
    std::vector<std::string> secrets;
    for (const auto& [id, secret] : users.Find("till")->access_keys) secrets.push_back(secret);
    return secrets;
  }
  void StartPod(const std::string& name) {
    api.set_time(kube::Time(clock.Wall()));
    const Object volume{{"secret", {{"secretName", "till-dynamo"}}}};
    api.Do("POST", PathOf("pods"),
           {{"metadata", {{"name", name}, {"creationTimestamp", kube::Time(clock.Wall())}}},
            {"spec", {{"volumes", json::array(1, volume)}}}});
  }
};

TEST_F(UserLoginTest, AnAccountGetsTheAddressOnceTheNodesHaveItsUser) {
  AddAccount("shop/till");
  Add("users", "till", WithAccount());
  users_in_pods = "an earlier file";
  EXPECT_THAT(Settled(), StartsWith("False NodesPending"));
  EXPECT_TRUE(Get("configmaps", "web-dynamo").empty());
  users_in_pods.reset();
  EXPECT_EQ(Settled(), "True Ready: ");
  EXPECT_EQ(kube::StringAt(Get("configmaps", "web-dynamo"), "data.AWS_ENDPOINT_URL_STS"), "https://demo.shop.svc:8000");
  EXPECT_TRUE(Get("secrets", "till-dynamo").empty());
  const Users users = WrittenUsers();
  EXPECT_THAT(users.Find("till")->service_accounts, ElementsAre("shop/web"));
  EXPECT_EQ(users.token_issuer().value_or(TokenIssuer()).audience, "demo.shop.svc");
}

TEST_F(UserLoginTest, WritesNothingBesideAnAccountThatNamesAnotherUser) {
  Add("users", "till", WithAccount());
  EXPECT_THAT(Settled(), StartsWith("False ServiceAccountMissing"));
  AddAccount("elsewhere/till");
  EXPECT_THAT(Settled(), StartsWith("False ServiceAccountNotAnnotated"));
  EXPECT_TRUE(Get("configmaps", "web-dynamo").empty());
}

TEST_F(UserLoginTest, TheFileStaysWhileTheIssuerCannotBeRead) {
  AddAccount("shop/till");
  Add("users", "till", WithAccount());
  const auto present = std::exchange(documents, {});
  EXPECT_THAT(Settled(), StartsWith("False IssuerUnknown"));
  documents = present;
  Settled();
  const std::string file = SecretField("demo-users", "users.yaml");
  documents.clear();
  EXPECT_EQ(Settled(), "True Ready: ");
  EXPECT_EQ(SecretField("demo-users", "users.yaml"), file);
}

TEST_F(UserLoginTest, TheSessionsOfAUserGoOnOnceItIsAppliedAgain) {
  Add("users", "till", WithAccount());
  Settled();
  const std::string first = WrittenUsers().Find("till")->session_secret;
  Delete("users", "till");
  Pass("users", "demo");
  EXPECT_EQ(WrittenUsers().Find("till"), nullptr);
  Add("users", "till", WithAccount());
  Add("users", "other", WithAccount());
  Settled();
  EXPECT_EQ(WrittenUsers().Find("till")->session_secret, first);
  EXPECT_NE(WrittenUsers().Find("other")->session_secret, first);
}

TEST_F(UserLoginTest, AKeyStaysBesideANewAccountUntilItsSecretIsDeleted) {
  Add("users", "till");
  Settled();
  const std::string key = KeyOfClients();
  Patch("users", "till", {{"spec", WithAccount()}});
  Settled();
  EXPECT_THAT(KeysOfNodes(), ElementsAre(key));
  Delete("secrets", "till-dynamo");
  Settled();
  EXPECT_THAT(KeysOfNodes(), ElementsAre());
}

TEST_F(UserLoginTest, OutdatedNodesGetNoFileThatTheyWouldRefuse) {
  nodes_are_outdated = true;
  Add("users", "till", WithAccount());
  EXPECT_THAT(Settled(), StartsWith("False NodesOutdated"));
  EXPECT_EQ(WrittenUsers().Find("till"), nullptr);
}

TEST_F(UserLoginTest, ANewKeyReachesTheNodesFirstAndTheOldOneOutlastsItsPods) {
  Add("users", "till");
  Settled();
  const std::string first = KeyOfClients();
  StartPod("old");
  clock.Advance(std::chrono::minutes(1));
  users_in_pods = SecretField("demo-users", "users.yaml");
  Patch("users", "till", {{"spec", {{"rotateToken", "1"}}}});
  EXPECT_THAT(Settled(), StartsWith("False NodesPending"));
  EXPECT_EQ(KeyOfClients(), first);

  users_in_pods.reset();
  EXPECT_THAT(Settled(), StartsWith("True Ready: the previous access key stays valid at least until"));
  const std::string second = KeyOfClients();
  EXPECT_THAT(KeysOfNodes(), UnorderedElementsAre(first, second));
  StartPod("new");
  clock.Advance(std::chrono::hours(25));
  EXPECT_THAT(Settled(), HasSubstr("1 pod from before the rotation, such as old"));
  EXPECT_THAT(KeysOfNodes(), UnorderedElementsAre(first, second));

  Delete("pods", "old");
  EXPECT_EQ(Settled(), "True Ready: ");
  EXPECT_THAT(KeysOfNodes(), ElementsAre(second));
}

TEST_F(UserLoginTest, DeletingTheSecretEndsAllKeysOfARotation) {
  Add("users", "till");
  Settled();
  Patch("users", "till", {{"spec", {{"rotateToken", "1"}}}});
  Settled();
  const std::vector<std::string> leaked = KeysOfNodes();
  Delete("secrets", "till-dynamo");
  Settled();
  EXPECT_THAT(KeysOfNodes(), ElementsAre(KeyOfClients()));
  EXPECT_EQ(std::ranges::count(leaked, KeyOfClients()), 0);
}

}  // namespace
}  // namespace dynamo::op
