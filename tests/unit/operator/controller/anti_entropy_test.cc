// AntiEntropy operations, on request and by schedule.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/operator/plan/lost_scene.h"
#include "tests/unit/operator/world.h"

namespace dynamo::op {
namespace {

using kube::Object;
using ::testing::IsEmpty;
using Step = Operation::Step;

void AskFor(LostScene& s) { s.spec.repair_token = "now"; }
void Schedule(LostScene& s, uint64_t done_seconds_ago) {
  s.spec.repair_every_ms = 3'600'000;
  s.status.anti_entropy_completed = SecondsAgo(done_seconds_ago);
}
void Comparing(LostScene& s, const std::string& node, const std::string& state, uint64_t failed = 0) {
  s.status.operation = Operation{
      "op", Operation::Type::kAntiEntropy, Step::kRepair, "a", node, "id-" + node, "", "", 5, SecondsAgo(9), ""};
  s.status.operation->attempts = 1;
  s.status.operation->keys_repaired = 5;
  s.observed.repair.emplace().state = state;
  s.observed.repair->keys_repaired = 17;
  s.observed.repair->exchanges_failed = failed;
}

TEST(AntiEntropyPlan, BeginsOnRequestOrBySchedule) {
  CheckPlans<LostScene>({
      {"not requested", [](LostScene&) {}, "Settled"},
      {"requested", AskFor, "Record(AntiEntropy/Repair demo-a-0"},
      {"already done for this token", [](LostScene& s) { AskFor(s), s.status.anti_entropy_token = "now"; }, "Settled"},
      {"requested while a node is down",
       [](LostScene& s) { AskFor(s), s.Unresponsive("demo-b-0", KubeNodeView::State::kReady); }, "Wait(NodeDown"},
      {"due", [](LostScene& s) { Schedule(s, 3600); }, "Record(AntiEntropy/Repair demo-a-0"},
      {"not due", [](LostScene& s) { Schedule(s, 3599); }, "Settled"},
      {"never done", [](LostScene& s) { Schedule(s, 0), s.status.anti_entropy_completed = ""; },
       "Record(AntiEntropy/Repair"},
      {"due, but a node is down: later",
       [](LostScene& s) { Schedule(s, 3600), s.Unresponsive("demo-b-0", KubeNodeView::State::kReady); },
       "Wait(NodeDown"},
      {"scaling takes precedence", [](LostScene& s) { AskFor(s), s.spec.replicas = 4; }, "Record(ScaleUp"},
      {"a lost volume takes precedence", [](LostScene& s) { AskFor(s), s.Empty("demo-b-0"); }, "Suspect(demo-b-0)"},
  });
}

TEST(AntiEntropyPlan, ComparesOneNodeAfterTheOther) {
  CheckPlans<LostScene>({
      {"asked", [](LostScene& s) { Comparing(s, "demo-a-0", ""); }, "AskNode(repair demo-a-0)"},
      {"running", [](LostScene& s) { Comparing(s, "demo-a-0", "running"); }, "Wait(NodeRepairing"},
      {"unknown", [](LostScene& s) { Comparing(s, "demo-a-0", ""), s.observed.repair.reset(); }, "Wait(NodeDown"},
      {"the next one", [](LostScene& s) { Comparing(s, "demo-a-0", "done"); }, "Record(AntiEntropy/Repair demo-b-0"},
      {"partly failed: repeated", [](LostScene& s) { Comparing(s, "demo-a-0", "done", 1); },
       "Record(AntiEntropy/Repair demo-a-0"},
      {"failed repeatedly: left to the next run",
       [](LostScene& s) { Comparing(s, "demo-a-0", "done", 1), s.status.operation->attempts = 3; },
       "Record(AntiEntropy/Repair demo-b-0"},
      {"failed because another node is down",
       [](LostScene& s) {
         Comparing(s, "demo-c-0", "done", 1), s.Unresponsive("demo-a-0", KubeNodeView::State::kReady);
       },
       "Finish(AntiEntropyInterrupted"},
      {"the last one", [](LostScene& s) { Comparing(s, "demo-c-0", "done"); }, "Finish(AntiEntropyCompleted"},
      {"the node does not respond: interrupted",
       [](LostScene& s) {
         Comparing(s, "demo-a-0", "running"), s.Unresponsive("demo-a-0", KubeNodeView::State::kReady);
       },
       "Finish(AntiEntropyInterrupted"},
      {"the next node does not respond",
       [](LostScene& s) { Comparing(s, "demo-a-0", "done"), s.Unresponsive("demo-b-0", KubeNodeView::State::kReady); },
       "Finish(AntiEntropyInterrupted"},
      {"a volume is lost", [](LostScene& s) { Comparing(s, "demo-a-0", "running"), s.Empty("demo-b-0"); },
       "Finish(AntiEntropyInterrupted"},
  });
}

TEST(AntiEntropyPlan, YieldsToOtherOperations) {
  const auto running = [](LostScene& s) { AskFor(s), Comparing(s, "demo-a-0", "running"); };
  CheckPlans<LostScene>({
      {"no other operation", running, "Wait(NodeRepairing"},
      {"another version", [=](LostScene& s) { running(s), s.Node("demo-b-0").pod_template = "older"; },
       "Finish(AntiEntropyInterrupted"},
      {"what needs a person is said",
       [=](LostScene& s) { running(s), s.spec.storage_size = "1Gi", s.observed.racks[1].volume_size = "10Gi"; },
       "Wait(ResizeRejected"},
      {"scale up", [=](LostScene& s) { running(s), s.spec.replicas = 4; }, "Finish(AntiEntropyInterrupted"},
      {"scale up that cannot begin: a node is down",
       [=](LostScene& s) { running(s), s.spec.replicas = 4, s.Unresponsive("demo-b-0", KubeNodeView::State::kReady); },
       "Wait(NodeRepairing"},
  });
}

TEST(AntiEntropyPlan, SumsRepairedKeysOfAllNodes) {
  LostScene scene;
  Comparing(scene, "demo-b-0", "done");
  const Action next = Plan(scene.spec, scene.status, scene.observed);
  EXPECT_EQ(std::get<Record>(next).operation.keys_repaired, 22);
  Comparing(scene, "demo-c-0", "done");
  const Action end = Plan(scene.spec, scene.status, scene.observed);
  EXPECT_EQ(std::get<Finish>(end).keys_repaired, 22);
  Comparing(scene, "demo-c-0", "running"), scene.Unresponsive("demo-c-0", KubeNodeView::State::kReady);
  const Action interrupted = Plan(scene.spec, scene.status, scene.observed);
  EXPECT_FALSE(std::get<Finish>(interrupted).keys_repaired) << "still due";
}

TEST(AntiEntropyPlan, NamesTheNodesWhoseComparisonsHaveFailed) {
  LostScene scene;
  Comparing(scene, "demo-c-0", "done", 1), scene.status.operation->attempts = 3;
  EXPECT_THAT(std::get<Finish>(Plan(scene.spec, scene.status, scene.observed)).message,
              ::testing::HasSubstr("demo-c-0: 1 comparison failed"));
}

TEST(AntiEntropy, RunsOncePerRequestToken) {
  World world;
  ASSERT_TRUE(world.RunUntilReady());
  world.Apply({{"antiEntropy", {{"requestToken", "today"}}}});
  ASSERT_TRUE(world.RunUntilReady());
  const Object cluster = world.Cluster();
  EXPECT_EQ(kube::IntAt(cluster, "status.antiEntropy.keysRepaired"), 3 * 17);
  EXPECT_EQ(kube::StringAt(cluster, "status.antiEntropy.token"), "today");
  EXPECT_EQ(world.EventsOf("AntiEntropyCompleted"), 1);
  const int writes = world.writes();
  for (int i = 0; i < 5; ++i) world.Pass(), world.Act();
  EXPECT_EQ(world.writes(), writes) << "once per token";
  EXPECT_THAT(world.violations(), IsEmpty());
}

TEST(AntiEntropy, RunsBySchedule) {
  World world;
  world.Apply({{"antiEntropy", {{"mode", "Scheduled"}, {"interval", "5m"}}}});
  ASSERT_TRUE(world.RunUntilReady());
  EXPECT_EQ(world.EventsOf("AntiEntropyCompleted"), 1);
  const auto due = kube::ParseTime(kube::StringAt(world.Cluster(), "status.antiEntropy.nextScheduled"));
  const auto done = kube::ParseTime(kube::StringAt(world.Cluster(), "status.antiEntropy.lastCompleted"));
  EXPECT_EQ(*due - *done, 300'000'000u);
  for (int i = 0; i < 45; ++i) world.Pass(), world.Act();
  EXPECT_EQ(world.EventsOf("AntiEntropyStarted"), 1) << "one event with a count";
  EXPECT_GT(*kube::ParseTime(kube::StringAt(world.Cluster(), "status.antiEntropy.lastCompleted")), *done);
  world.Apply({{"antiEntropy", {{"mode", "Disabled"}}}});
  ASSERT_TRUE(world.RunUntilReady());
  EXPECT_EQ(kube::StringAt(world.Cluster(), "status.antiEntropy.nextScheduled"), "");
}

TEST(AntiEntropy, IsDueAlsoInACalmCluster) {
  World world;
  world.Apply({{"antiEntropy", {{"mode", "Scheduled"}, {"interval", "2m"}}}});
  ASSERT_TRUE(world.RunUntilReady());
  world.Pass();
  world.clock.Advance(std::chrono::minutes(2));
  world.PassUndisturbed();
  EXPECT_EQ(world.OperationStep(), "AntiEntropy/Repair");
}

}  // namespace
}  // namespace dynamo::op
