#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "operator/cluster/objects/objects.h"
#include "tests/unit/operator/world.h"

namespace dynamo::op {
namespace {

using ::testing::IsEmpty;

constexpr char kPolicy[] = "/apis/networking.k8s.io/v1/namespaces/shop/networkpolicies/demo";
constexpr char kBudget[] = "/apis/policy/v1/namespaces/shop/poddisruptionbudgets/demo";
constexpr char kMonitor[] = "/apis/monitoring.coreos.com/v1/namespaces/shop/podmonitors/demo";

kube::Object Asking(bool asks) {
  return {{"networkPolicy", {{"enabled", asks}}},
          {"disruptionBudget", {{"enabled", asks}}},
          {"monitoring", {{"podMonitor", asks}}}};
}

class Leftovers : public ::testing::Test {
 protected:
  Leftovers() { world_.InstallPrometheusOperator(); }
  bool Exists(const char* path) { return !world_.api.Get(path).empty(); }
  void ApplyAndSettle(const kube::Object& spec) {
    world_.Apply(spec);
    world_.Turn(2);
    ASSERT_TRUE(world_.RunUntilReady());
    EXPECT_THAT(world_.violations(), IsEmpty());
  }
  World world_;
};

TEST_F(Leftovers, AreDeletedWhenNoLongerRequestedAndRecreatedLater) {
  for (const bool asks : {true, false, true}) {
    ApplyAndSettle(Asking(asks));
    for (const char* path : {kPolicy, kBudget, kMonitor}) EXPECT_EQ(Exists(path), asks) << path;
  }
}

TEST_F(Leftovers, StatefulSetWithTheNameOfANewRackIsNotScaled) {
  ApplyAndSettle({});
  const std::string sets = "/apis/apps/v1/namespaces/shop/statefulsets";
  world_.api.Do("POST", sets, {{"metadata", {{"name", "demo-ssd"}}}, {"spec", {{"replicas", 3}}}});
  kube::json::array racks;
  for (const char* name : {"a", "b", "c", "ssd"}) racks.push_back(kube::Object{{"name", name}});
  world_.Apply({{"replicas", 4}, {"racks", racks}});
  for (int i = 0; i < 4; ++i) world_.Pass();
  EXPECT_EQ(world_.GetCondition("Degraded").reason, "NameTaken");
  EXPECT_EQ(kube::IntAt(world_.api.Get(sets + "/demo-ssd"), "spec.replicas"), 3);
}

TEST_F(Leftovers, OfAnotherOwnerAreKept) {
  ApplyAndSettle(Asking(false));
  world_.api.Do("POST", "/apis/networking.k8s.io/v1/namespaces/shop/networkpolicies",
                {{"apiVersion", "networking.k8s.io/v1"},
                 {"kind", "NetworkPolicy"},
                 {"metadata", {{"name", "demo"}, {"namespace", "shop"}}}});
  ApplyAndSettle(Asking(false));
  EXPECT_TRUE(Exists(kPolicy));
}

TEST(ObjectNames, OfForeignObjectsAreNotTaken) {
  World world;
  const kube::Object theirs{{"app", "shop"}};
  world.api.Do("POST", "/api/v1/namespaces/shop/services",
               {{"kind", "Service"}, {"metadata", {{"name", "demo"}}}, {"spec", {{"selector", theirs}}}});
  world.Turn(3);
  EXPECT_EQ(world.GetCondition("Degraded").reason, "NameTaken");
  EXPECT_THAT(world.GetCondition("Degraded").message, ::testing::HasSubstr("Service demo already exists"));
  const kube::Object service = world.api.Get("/api/v1/namespaces/shop/services/demo");
  EXPECT_EQ(*kube::Find(service, "spec.selector"), theirs);
  EXPECT_TRUE(kube::ArrayAt(service, "metadata.ownerReferences").empty());
  world.api.Do("DELETE", "/api/v1/namespaces/shop/services/demo");
  EXPECT_TRUE(world.RunUntilReady());
}

TEST_F(Leftovers, AreReportedIfTheyCannotBeDeleted) {
  ApplyAndSettle(Asking(true));
  world_.api.set_intercept([](const testing::FakeRequest& request) -> std::optional<testing::FakeReply> {
    if (request.method != "DELETE") return std::nullopt;
    return testing::FakeReply{
        403, R"({"kind":"Status","reason":"Forbidden","message":"no right to delete networkpolicies"})", {}};
  });
  world_.Apply(Asking(false));
  world_.Turn(2);
  EXPECT_THAT(world_.GetCondition("Ready").message + world_.GetCondition("Degraded").message +
                  world_.GetCondition("Progressing").message,
              ::testing::HasSubstr("no right to delete networkpolicies"));
}

}  // namespace
}  // namespace dynamo::op
