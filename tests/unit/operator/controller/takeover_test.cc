// The operator of an earlier release was stopped in the middle of an operation. This one completes it, and restarts no
// pod that the other would not have restarted.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <set>
#include <string>
#include <vector>

#include "tests/unit/operator/world.h"

namespace dynamo::op {
namespace {

using ::testing::IsEmpty;

// `prepare` leads to operations of the earlier release, which changed one node at a time.
struct Flow {
  const char* what;
  std::function<void(World&)> prepare;
  std::set<std::string> steps;  // Type and step of the operations to take over.
  const char* end = "Ready";
};

void Await(World& world, const char* pod, const char* state) {
  for (int i = 0; i < 10 && world.StateOf(pod) != state; ++i) world.Turn(1);
  ASSERT_EQ(world.StateOf(pod), state);
}

World& Grown(World& world, int replicas) {
  world.ScaleTo(replicas);
  EXPECT_TRUE(world.RunUntilReady());
  return world;
}

const std::vector<Flow>& Flows() {
  static const std::vector<Flow> flows = {
      {"Create", [](World&) {}, {"Create/Objects", "Create/Form"}},
      {"ScaleUp", [](World& world) { Grown(world, 3).ScaleTo(4); }, {"ScaleUp/AddPod", "ScaleUp/Join"}},
      {"ScaleUpSetBack",
       [](World& world) {
         Grown(world, 3).set_node_silent("demo-a-1", true);
         world.ScaleTo(4), world.Turn(4), world.ScaleTo(3);
       },
       {"ScaleUp/RemovePod", "ScaleUp/RemoveVolume"}},
      {"ScaleDown",
       [](World& world) { Grown(world, 4).ScaleTo(3); },
       {"ScaleDown/Leave", "ScaleDown/RemovePod", "ScaleDown/RemoveVolume"}},
      {"ScaleDownSetBack",
       [](World& world) {
         Grown(world, 4).set_nodes_slow(true);
         world.ScaleTo(3), Await(world, "demo-a-1", "leaving");
         world.set_nodes_slow(false), world.ScaleTo(4);
       },
       {"ScaleDown/CancelLeave"}},
      {"Replace",
       [](World& world) {
         world.Apply({{"replacement", {{"failureDetectionDelay", "40s"}}}});
         Grown(world, 3).RemoveKubeNode("demo-b-0"), world.Act();
       },
       {"Replace/DropVolume", "Replace/AwaitPod", "Replace/Replace", "Replace/Rebuild", "Replace/Repair",
        "Replace/Forget"}},
      {"Rollout",
       [](World& world) { Grown(world, 3).Apply({{"version", "1.1.0"}}); },
       {"Rollout/Restart", "Rollout/AwaitReady"}},
      {"AntiEntropy",
       [](World& world) { Grown(world, 3).Apply({{"antiEntropy", {{"requestToken", "today"}}}}); },
       {"AntiEntropy/Repair"}},
      {"Hibernate",
       [](World& world) { Grown(world, 3).Apply({{"hibernated", true}}); },
       {"Hibernate/StopPods"},
       "Hibernated"},
      {"Wake",
       [](World& world) {
         Grown(world, 3).Apply({{"hibernated", true}});
         ASSERT_TRUE(world.RunUntilTrue("Hibernated"));
         world.Apply({{"hibernated", false}});
       },
       {"Wake/StartPods"}},
      {"GrowVolumes",
       [](World& world) {
         Grown(world, 3).set_file_systems_stiff(true);
         world.Apply({{"storage", {{"size", "20Gi"}}}});
       },
       {"GrowVolumes/Resize", "GrowVolumes/Restart", "GrowVolumes/AwaitReady", "GrowVolumes/Recreate"}}};
  return flows;
}

class Takeover : public ::testing::TestWithParam<size_t> {};

TEST_P(Takeover, CompletesEachStepAndRestartsNoPod) {
  const Flow& flow = Flows()[GetParam()];
  World begin;
  flow.prepare(begin);
  World undisturbed(begin);
  ASSERT_TRUE(undisturbed.RunUntilTrue(flow.end));
  std::set<std::string> left = flow.steps;
  for (int stop = 1; !left.empty(); ++stop) {
    World world(begin);
    world.StopAfterWrites(stop);
    ASSERT_FALSE(world.RunUntilTrue(flow.end)) << "never reached: " << *left.begin();
    const std::string step = world.OperationStep();
    if (left.erase(step) == 0) continue;
    world.BecomeOfOlderOperator();
    world.StartOperator();
    EXPECT_TRUE(world.RunUntilTrue(flow.end)) << step;
    EXPECT_EQ(world.EndState(), undisturbed.EndState()) << step;
    EXPECT_EQ(world.pods_made(), undisturbed.pods_made()) << step;
    EXPECT_THAT(world.violations(), IsEmpty()) << step;
  }
}

INSTANTIATE_TEST_SUITE_P(OfEachOperation, Takeover, ::testing::Range<size_t>(0, 11),
                         [](const auto& info) { return std::string(Flows()[info.param].what); });

}  // namespace
}  // namespace dynamo::op
