// A cluster is closed unless its spec says otherwise, and gets there without failing a client.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>
#include <string>

#include "common/users/users.h"
#include "operator/controller/node_access.h"
#include "tests/unit/operator/world.h"

namespace dynamo::op {
namespace {

using kube::Object;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;
using ::testing::StartsWith;

constexpr char kPodsOfShop[] = "/api/v1/namespaces/shop/pods";
constexpr char kSecretsOfShop[] = "/api/v1/namespaces/shop/secrets/";

// What an application has read from the binding Secret at its start.
struct Application {
  bool has_login = false;
  bool riak_uses_tls = false;
  bool tables_use_tls = false;
};

class SecurityTest : public ::testing::Test {
 protected:
  ~SecurityTest() override { EXPECT_THAT(world_.violations(), IsEmpty()); }

  std::string Bound(const char* field) { return world_.SecretText("demo-binding", field); }
  Application StartApplication() {
    return {.has_login = !Bound("password").empty(),
            .riak_uses_tls = Bound("uri").starts_with("https:"),
            .tables_use_tls = Bound(kAwsEndpointField).starts_with("https:")};
  }
  // Empty: each pod serves it.
  std::string WhyItFails(const Application& application) {
    for (const Object& pod : world_.api.List(kPodsOfShop)) {
      const ClientAccess access = ClientAccessOf(pod);
      const std::string name = kube::NameOf(pod);
      if (access.DemandsLogin() && !application.has_login) return name + " demands a login";
      if (access.users_secret.empty() && application.has_login) return name + " knows no login";
      if (access.tls_secret.empty() && (application.riak_uses_tls || application.tables_use_tls))
        return name + " has no certificate";
      if (access.refuses_plaintext && !(application.riak_uses_tls && application.tables_use_tls))
        return name + " refuses plaintext";
    }
    return "";
  }
  // The running application works at each turn, and so would one that starts then.
  void RunUntilSecureSays(const std::string& reason, const Application& running) {
    admin::UnsecuredClients clients;
    if (!running.has_login) clients.anonymous = {{"10.1.0.5", "redis", 0}};
    if (!running.tables_use_tls) clients.plaintext = {{"10.1.0.5", "dynamodb", 0}};
    world_.set_unsecured_clients(clients);
    for (int turn = 0; turn < 100; ++turn) {
      world_.Turn(1);
      ASSERT_EQ(WhyItFails(running), "");
      ASSERT_EQ(WhyItFails(StartApplication()), "");
      if (world_.GetCondition("Secure").reason == reason && world_.GetCondition("Ready").status == "True") return;
    }
    FAIL() << "Secure says " << world_.GetCondition("Secure").reason << ": " << world_.GetCondition("Secure").message;
  }
  void CreateClosed(Object spec = {}) {
    spec["insecure"] = nullptr;
    world_.Apply(spec);
    ASSERT_TRUE(world_.RunUntilReady());
  }
  // As the operator of 0.3.0 leaves it.
  void CreateOfLastRelease(Object spec = {}) {
    spec["version"] = "0.3.0";
    world_.Apply(spec);
    ASSERT_TRUE(world_.RunUntilReady());
    world_.BecomeOfOlderOperator();
    world_.Apply({{"insecure", nullptr}, {"clientGracePeriod", "2m"}});
  }
  std::string VariableAt(const char* name) {
    return VariableOf(world_.api.Get(fmt::format("{}/demo-a-0", kPodsOfShop)), name);
  }

  World world_;
};

TEST_F(SecurityTest, NewClusterIsClosedFromItsFirstPods) {
  CreateClosed({{"tls", {{"peers", "Disabled"}, {"clients", "Disabled"}}},
                {"auth", {{"enabled", false}}},
                {"admin", {{"authentication", "None"}}}});
  EXPECT_EQ(world_.pods_made(), 3);
  EXPECT_EQ(world_.GetCondition("Secure").status, "True");
  EXPECT_EQ(VariableAt("DYNAMO_TLS_PEER"), "required");
  EXPECT_THAT(VariableAt(kAdminTokenVariable), Not(IsEmpty()));
  EXPECT_THAT(WhyItFails({}), HasSubstr("demands a login"));

  const auto users = Users::Parse(world_.SecretText("demo-users", "users.yaml"), "users.yaml");
  ASSERT_TRUE(users);
  const User* app = users->FindByAccessKey(Bound(kAwsKeyIdField));
  ASSERT_NE(app, nullptr);
  EXPECT_EQ(app->name, Bound("username"));
  EXPECT_EQ(app->access_keys.begin()->second, Bound(kAwsSecretField));
  EXPECT_TRUE(IsPassword(app->password, Bound("password")));
  EXPECT_TRUE(app->MayAll());
  EXPECT_EQ(Bound(kAwsEndpointField), "http://demo.shop.svc:8000");
  EXPECT_THAT(Bound("ca.crt"), HasSubstr("BEGIN CERTIFICATE"));
}

TEST_F(SecurityTest, LoadBalancerTakesNoPlaintext) {
  CreateClosed({{"service", {{"type", "LoadBalancer"}}}, {"tls", {{"clients", "Optional"}}}});
  EXPECT_EQ(VariableAt("DYNAMO_TLS_CLIENT"), "required");
  EXPECT_THAT(Bound(kAwsEndpointField), StartsWith("https:"));
}

TEST_F(SecurityTest, OpenClusterIsNotPublishedUntilItIsClosed) {
  const auto type = [this] {
    return kube::StringAt(world_.api.Get("/api/v1/namespaces/shop/services/demo"), "spec.type");
  };
  ASSERT_TRUE(world_.RunUntilReady());
  const Application first = StartApplication();
  world_.Apply({{"insecure", nullptr}, {"clientGracePeriod", "2m"}, {"service", {{"type", "NodePort"}}}});
  RunUntilSecureSays("AnonymousClients", first);
  EXPECT_EQ(type(), "ClusterIP");
  EXPECT_THAT(world_.GetCondition("Ready").message, HasSubstr("spec.service.type"));
  RunUntilSecureSays("Closed", StartApplication());
  EXPECT_EQ(type(), "NodePort");
}

TEST_F(SecurityTest, PublishedClusterStaysSoWhileItCloses) {
  CreateOfLastRelease({{"service", {{"type", "NodePort"}}}});
  const Application first = StartApplication();
  world_.Apply({{"version", "1.0.0"}});
  RunUntilSecureSays("AnonymousClients", first);
  EXPECT_EQ(kube::StringAt(world_.api.Get("/api/v1/namespaces/shop/services/demo"), "spec.type"), "NodePort");
}

TEST_F(SecurityTest, NewKeysReachTheBindingSecretAtOnce) {
  CreateClosed();
  world_.Turn(3);
  const std::string before = Bound("password");
  world_.api.Do("DELETE", fmt::format("{}demo-users", kSecretsOfShop));
  world_.PassUndisturbed();
  world_.PassUndisturbed();
  EXPECT_NE(Bound("password"), before);
  EXPECT_EQ(Bound("password"), world_.SecretText("demo-users", "password"));
}

TEST_F(SecurityTest, InsecureClusterStaysOpen) {
  ASSERT_TRUE(world_.RunUntilReady());
  world_.Turn(20);
  EXPECT_EQ(world_.pods_made(), 3);
  EXPECT_EQ(world_.GetCondition("Secure").reason, "Insecure");
  EXPECT_EQ(WhyItFails({}), "");
}

TEST_F(SecurityTest, UpgradeOfTheOperatorAloneRestartsNothing) {
  CreateOfLastRelease();
  RunUntilSecureSays("NodesOutdated", {});
  world_.Turn(20);
  EXPECT_EQ(world_.pods_made(), 3);
}

TEST_F(SecurityTest, UpgradedClusterClosesOnceItsClientsLogIn) {
  CreateOfLastRelease();
  const Application first = StartApplication();
  world_.Apply({{"version", "1.0.0"}});
  RunUntilSecureSays("AnonymousClients", first);
  EXPECT_THAT(world_.GetCondition("Secure").message, HasSubstr("10.1.0.5 (redis)"));
  EXPECT_EQ(VariableAt("DYNAMO_TLS_PEER"), "required");
  EXPECT_THAT(VariableAt(kAdminTokenVariable), Not(IsEmpty()));
  EXPECT_EQ(world_.pods_made(), 12) << "the version, and two steps";
  world_.Turn(30);
  EXPECT_EQ(WhyItFails(first), "") << "the grace period begins after the last such client";

  RunUntilSecureSays("Closed", StartApplication());
  EXPECT_THAT(WhyItFails(first), HasSubstr("demands a login"));
}

TEST_F(SecurityTest, GracePeriodIsCountedFromTheLastClientAndTheRestarts) {
  CreateOfLastRelease();
  world_.Apply({{"version", "1.0.0"}, {"clientGracePeriod", "1h"}});
  RunUntilSecureSays("AnonymousClients", {});
  world_.set_unsecured_clients({});
  world_.Turn(5);
  EXPECT_EQ(world_.GetCondition("Secure").reason, "GracePeriod") << "the nodes have not run for an hour";
  world_.clock.Advance(std::chrono::hours(1));
  world_.set_unsecured_clients({.anonymous = {{"10.1.0.9", "http", 1'800'000}}});
  world_.Turn(5);
  EXPECT_THAT(world_.GetCondition("Secure").message, HasSubstr("have lacked it: 10.1.0.9 (http)"));
  EXPECT_EQ(WhyItFails({}), "");
}

TEST_F(SecurityTest, EnabledAuthDoesNotWaitForClients) {
  CreateOfLastRelease();
  world_.Apply({{"version", "1.0.0"}});
  RunUntilSecureSays("AnonymousClients", {});
  world_.Apply({{"auth", {{"enabled", true}}}});
  EXPECT_TRUE(world_.RunUntilTrue("Secure"));
}

TEST_F(SecurityTest, SecretsHaveTheAddressWithTlsBeforeNodesRequireIt) {
  CreateClosed({{"clientGracePeriod", "2m"}});
  const Application first = StartApplication();
  world_.Apply({{"tls", {{"clients", "Required"}}}});
  RunUntilSecureSays("PlaintextClients", first);
  EXPECT_THAT(world_.GetCondition("Secure").message, HasSubstr("10.1.0.5 (dynamodb)"));
  EXPECT_EQ(world_.pods_made(), 3);
  RunUntilSecureSays("Closed", StartApplication());
  EXPECT_THAT(WhyItFails(first), HasSubstr("refuses plaintext"));
}

// The chart of 0.3.0 had them as its values.
TEST_F(SecurityTest, RemovedFieldsTakeNothingFromAClusterThatIsNotClosedYet) {
  CreateOfLastRelease({{"tls", {{"peers", "OperatorManaged"}, {"clients", "Optional"}}}});
  world_.Apply({{"tls", nullptr}});
  RunUntilSecureSays("NodesOutdated", {.riak_uses_tls = true});
  world_.Turn(20);
  EXPECT_EQ(world_.pods_made(), 3);
}

TEST_F(SecurityTest, AdoptedClusterKeepsWhatItsClientsHave) {
  CreateClosed();
  const auto held = [this] {
    return Bound("ca.crt") + Bound("password") + Bound(kAwsKeyIdField) + Bound(kAwsSecretField) +
           world_.SecretText("demo-admin", "token");
  };
  const std::string before = held();
  const std::string id = kube::StringAt(world_.Cluster(), "status.clusterID");
  world_.DeleteCluster();
  ASSERT_EQ(Bound("uri"), "");
  world_.Apply({{"version", "1.0.0"}, {"insecure", nullptr}});
  world_.api.Do("PATCH", "/apis/dynamo.internal/v1alpha1/namespaces/shop/dynamoclusters/demo",
                {{"metadata", {{"annotations", {{kAdoptAnnotation, id}}}}}});
  ASSERT_TRUE(world_.RunUntilReady());
  EXPECT_EQ(held(), before);
}

TEST_F(SecurityTest, SecretsAreDeletedWithTheVolumesAndNeverPruned) {
  CreateClosed({{"storage", {{"retention", {{"whenDeleted", "Delete"}}}}}});
  for (const std::string& path : {fmt::format("{}demo-ca", kSecretsOfShop), fmt::format("{}demo-users", kSecretsOfShop),
                                  fmt::format("{}/data-demo-a-0", kClaimsPath)})
    EXPECT_THAT(kube::AnnotationOf(world_.api.Get(path), kSyncOptionsAnnotation), HasSubstr("Prune=false")) << path;
  world_.DeleteCluster();
  EXPECT_THAT(world_.api.List("/api/v1/namespaces/shop/secrets"), IsEmpty());
}

class NewAuthorityTest : public SecurityTest, public ::testing::WithParamInterface<bool> {};

TEST_P(NewAuthorityTest, ReachesEverySecretAndThenTheClientsBeforeANodePresentsIt) {
  const bool is_deleted = GetParam();
  CreateClosed({{"clientGracePeriod", "1h"}});
  world_.api.Do("POST", "/apis/dynamo.internal/v1alpha1/namespaces/shop/dynamousers",
                {{"metadata", {{"name", "shop"}}}, {"spec", {{"cluster", "demo"}}}});
  world_.Turn(2);
  const std::string presented = world_.SecretText("demo-client-tls", "tls.crt");
  const std::string old_secret = std::string(
      kube::Find(world_.api.Get(fmt::format("{}shop-dynamo", kSecretsOfShop)), "data")->at("ca.crt").as_string());
  if (is_deleted) world_.api.Do("DELETE", fmt::format("{}demo-ca", kSecretsOfShop));
  if (!is_deleted) world_.Apply({{"tls", {{"rotateToken", "now"}}}});
  world_.Turn(30);
  EXPECT_EQ(world_.SecretText("demo-client-tls", "tls.crt"), presented);
  EXPECT_THAT(world_.GetCondition("CertificatesReady").message, HasSubstr("clients have until"));
  EXPECT_EQ(world_.EventsOf("AuthorityReplaced"), is_deleted ? 1 : 0);

  world_.clock.Advance(std::chrono::hours(1));
  world_.api.Do("PATCH", fmt::format("{}shop-dynamo", kSecretsOfShop), {{"data", {{"ca.crt", old_secret}}}});
  world_.PassWithoutUsers();
  EXPECT_EQ(world_.SecretText("demo-client-tls", "tls.crt"), presented);
  EXPECT_THAT(world_.GetCondition("CertificatesReady").message, HasSubstr("shop-dynamo does not have"));

  ASSERT_TRUE(world_.RunUntilTrue("CertificatesReady"));
  EXPECT_TRUE(IsSignedBy(world_.SecretText("demo-client-tls", "tls.crt"), world_.SecretText("demo-ca", "tls.crt")));
  EXPECT_NE(world_.SecretText("demo-client-tls", "tls.crt"), presented);
}

INSTANTIATE_TEST_SUITE_P(DeletedOrRotated, NewAuthorityTest, ::testing::Bool());

}  // namespace
}  // namespace dynamo::op
