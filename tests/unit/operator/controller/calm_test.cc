// How much an idle cluster costs the API server.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdio>

#include "tests/unit/operator/world.h"

namespace dynamo::op {
namespace {

TEST(Calm, IdleClusterCostsTheApiServerAlmostNothing) {
  World world;
  ASSERT_TRUE(world.RunUntilReady());
  world.Turn(3);
  const size_t before = world.api.requests().size();
  constexpr int kHours = 6;
  for (int i = 0; i < kHours * 120; ++i) {
    world.clock.Advance(std::chrono::seconds(30));
    world.PassUndisturbed();
  }
  const double per_second = static_cast<double>(world.api.requests().size() - before) / (kHours * 3600);
  std::printf("an idle cluster costs %.3f requests a second, a hundred cost %.1f\n", per_second, 100 * per_second);
  EXPECT_LE(per_second, 0.06);
  EXPECT_GT(per_second, 0) << "everything is read again from time to time";
}

TEST(Calm, EndsWhenANodeSaysSomethingElse) {
  World world;
  ASSERT_TRUE(world.RunUntilReady());
  world.Turn(3);
  world.set_node_silent("demo-b-0", true);
  world.clock.Advance(std::chrono::seconds(30));
  world.PassUndisturbed();
  EXPECT_EQ(world.GetCondition("Ready").status, "False");
}

TEST(Calm, IsNotBegunByALookThatAChangeHasOvertaken) {
  static constexpr char kService[] = "/api/v1/namespaces/shop/services/demo";
  World world;
  ASSERT_TRUE(world.RunUntilReady());
  world.Turn(3);
  // The last object that is compared. By then the Service has been.
  world.api.set_intercept([&world](const testing::FakeRequest& request) -> std::optional<testing::FakeReply> {
    if (request.path.ends_with("/secrets/demo-binding")) world.api.Do("DELETE", kService), world.Disturb();
    return std::nullopt;
  });
  world.Pass();
  world.api.set_intercept([](const testing::FakeRequest&) { return std::nullopt; });
  EXPECT_TRUE(world.api.Get(kService).empty());
  world.PassUndisturbed();
  EXPECT_FALSE(world.api.Get(kService).empty());
}

TEST(Calm, EndsWhenANodeIsBackAsBefore) {
  World world;
  ASSERT_TRUE(world.RunUntilReady());
  world.Turn(3);
  world.set_node_silent("demo-b-0", true);
  world.PassUndisturbed();
  world.set_node_silent("demo-b-0", false);
  world.PassUndisturbed();
  EXPECT_EQ(world.GetCondition("Ready").status, "True");
}

TEST(Calm, EndsWithinAMinuteWhenTheBindingIsDeleted) {
  constexpr char kBinding[] = "/api/v1/namespaces/shop/secrets/demo-binding";
  World world;
  ASSERT_TRUE(world.RunUntilReady());
  world.Turn(3);
  world.api.Do("DELETE", kBinding);
  world.clock.Advance(std::chrono::minutes(1));
  world.PassUndisturbed();
  EXPECT_FALSE(world.api.Get(kBinding).empty());
}

TEST(Calm, EndsWhenAnObjectChanges) {
  World world;
  ASSERT_TRUE(world.RunUntilReady());
  world.Turn(3);
  world.api.Do("DELETE", "/api/v1/namespaces/shop/services/demo");
  world.PassUndisturbed();
  EXPECT_TRUE(world.api.Get("/api/v1/namespaces/shop/services/demo").empty());
  world.Pass();
  EXPECT_FALSE(world.api.Get("/api/v1/namespaces/shop/services/demo").empty());
}

}  // namespace
}  // namespace dynamo::op
