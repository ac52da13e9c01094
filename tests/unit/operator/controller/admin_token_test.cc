// Nodes that refuse administrators without a token, through the whole operator.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/operator/world.h"

namespace dynamo::op {
namespace {

using kube::Object;
using ::testing::IsEmpty;

constexpr char kAdminSecret[] = "/api/v1/namespaces/shop/secrets/demo-admin";

class AdminTokenTest : public ::testing::Test {
 protected:
  ~AdminTokenTest() override { EXPECT_THAT(world_.violations(), IsEmpty()); }

  void Ask(const char* authentication) { world_.Apply({{"admin", {{"authentication", authentication}}}}); }
  // Whether pods of all namespaces may reach the admin port.
  bool IsOpenToAll() {
    const Object policy = world_.api.Get("/apis/networking.k8s.io/v1/namespaces/shop/networkpolicies/demo");
    const Object admin = kube::ArrayAt(policy, "spec.ingress").at(2).get_object();
    return std::ranges::any_of(kube::ArrayAt(admin, "from"), [](const kube::json::value& peer) {
      const kube::json::value* selector = peer.get_object().if_contains("namespaceSelector");
      return selector != nullptr && selector->get_object().empty();
    });
  }

  World world_;
};

TEST_F(AdminTokenTest, IsMadeForANewCluster) {
  Ask("Token");
  ASSERT_TRUE(world_.RunUntilReady());
  EXPECT_GE(world_.SecretText("demo-admin", "token").size(), 32u);
  EXPECT_EQ(world_.refused(), 0);
  world_.ScaleTo(4);
  EXPECT_TRUE(world_.RunUntilReady());
  EXPECT_EQ(world_.refused(), 0);
}

TEST_F(AdminTokenTest, OfSeveralLinesIsReportedAndStaysInItsSecret) {
  Ask("Token");
  ASSERT_TRUE(world_.RunUntilReady());
  world_.api.Do("PATCH", kAdminSecret, {{"data", {{"token", Base64Encode("first\nsecond\n")}}}});
  world_.Turn(3);
  EXPECT_EQ(world_.GetCondition("Degraded").reason, "SecretInvalid");
  EXPECT_THAT(world_.GetCondition("Degraded").message,
              ::testing::HasSubstr("demo-admin is invalid: token has several lines"));
  EXPECT_THAT(world_.SecretText("demo-admin", "token"), ::testing::StartsWith("first\nsecond"));
}

TEST_F(AdminTokenTest, ComesAndGoesByRollingRestarts) {
  ASSERT_TRUE(world_.RunUntilReady());
  EXPECT_TRUE(world_.api.Get(kAdminSecret).empty());
  EXPECT_FALSE(IsOpenToAll());
  Ask("Token");
  ASSERT_TRUE(world_.RunUntilReady());
  EXPECT_EQ(world_.pods_made(), 6);
  world_.Turn(3);
  EXPECT_TRUE(IsOpenToAll()) << "metrics need no token, so Prometheus may be anywhere";
  Ask("None");
  ASSERT_TRUE(world_.RunUntilReady());
  EXPECT_EQ(world_.pods_made(), 9);
  EXPECT_FALSE(IsOpenToAll());
  EXPECT_EQ(world_.refused(), 0);
}

TEST_F(AdminTokenTest, ChangeDuringAReconciliationStays) {
  Ask("Token");
  ASSERT_TRUE(world_.RunUntilReady());
  int reads = 0;
  world_.api.set_intercept([&](const testing::FakeRequest& request) -> std::optional<testing::FakeReply> {
    if (request.method == "GET" && request.path == kAdminSecret && ++reads == 2)
      world_.api.Do("PATCH", kAdminSecret, {{"data", {{"token", "bWluZQ=="}}}});
    return std::nullopt;
  });
  world_.Pass();
  world_.api.set_intercept(nullptr);
  EXPECT_EQ(world_.SecretText("demo-admin", "token"), "mine");
}

TEST_F(AdminTokenTest, IsWrittenAgainWhilePodsAskForIt) {
  Ask("Token");
  ASSERT_TRUE(world_.RunUntilReady());
  Ask("None");
  world_.api.Do("DELETE", kAdminSecret);
  EXPECT_TRUE(world_.RunUntilReady());
  EXPECT_EQ(world_.pods_made(), 6);
}

TEST_F(AdminTokenTest, KeepsATokenOfTheUserAndReplacesALostOne) {
  Ask("Token");
  ASSERT_TRUE(world_.RunUntilReady());
  world_.api.Do("PATCH", kAdminSecret, {{"data", {{"token", "bWluZQ=="}}}});
  world_.Turn(3);
  EXPECT_EQ(world_.SecretText("demo-admin", "token"), "mine");
  world_.api.Do("DELETE", kAdminSecret);
  world_.Turn(3);
  ASSERT_TRUE(world_.RunUntilReady());
  EXPECT_NE(world_.SecretText("demo-admin", "token"), "mine");
  EXPECT_EQ(world_.pods_made(), 3);
}

}  // namespace
}  // namespace dynamo::op
