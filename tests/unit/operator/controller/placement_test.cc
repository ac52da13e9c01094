// The copies of a key are on different machines, as far as Kubernetes has them.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/unit/operator/world.h"

namespace dynamo::op {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

class PlacementTest : public ::testing::Test {
 protected:
  void Create(std::vector<std::pair<std::string, std::string>> places) {
    world_.Apply({{"racks", nullptr}, {"replicas", places.size()}});
    world_.set_places(std::move(places));
    ASSERT_TRUE(world_.RunUntilReady());
  }
  void Add(const std::string& machine, const std::string& zone) {
    world_.set_places({{machine, zone}});
    world_.ScaleTo(static_cast<int>(RingZones().size()) + 1);
    ASSERT_TRUE(world_.RunUntilReady());
  }
  std::vector<std::string> RingZones() {
    std::vector<std::string> zones;
    for (int64_t i = 0; i < kube::IntAt(world_.Cluster(), "status.replicas"); ++i)
      zones.push_back(world_.RingZoneAt("demo-default-" + std::to_string(i)));
    return zones;
  }
  bool NewPodsNeedOwnMachines() {
    const kube::Object set = world_.api.Get("/apis/apps/v1/namespaces/shop/statefulsets/demo-default");
    return NeedsOwnMachine(kube::Find(set, "spec.template")->get_object());
  }

  World world_;
};

TEST_F(PlacementTest, FirstPodsNeedAMachineEach) {
  world_.Apply({{"racks", nullptr}});
  world_.Pass();
  EXPECT_TRUE(NewPodsNeedOwnMachines()) << "before any pod exists";
  ASSERT_TRUE(world_.RunUntilReady());
  EXPECT_TRUE(NewPodsNeedOwnMachines());
  EXPECT_EQ(world_.GetCondition("Spread").status, "True");
}

TEST_F(PlacementTest, RingTakesTheZonesOfTheMachinesIfThereAreEnough) {
  Create({{"n1", "z1"}, {"n2", "z2"}, {"n3", "z3"}});
  Add("n1", "z1");
  EXPECT_THAT(RingZones(), ElementsAre("z1", "z2", "z3", "z1"));
  EXPECT_EQ(world_.GetCondition("Spread").status, "True");
}

TEST_F(PlacementTest, OtherwiseEachMachineIsAZone) {
  Create({{"n1", "z1"}, {"n2", "z1"}, {"n3", "z2"}, {"n1", "z1"}});
  Add("n4", "z2");
  EXPECT_THAT(RingZones(), ElementsAre("machine:n1", "machine:n2", "machine:n3", "machine:n1", "machine:n4"));
  EXPECT_EQ(world_.GetCondition("Spread").status, "True");
}

TEST_F(PlacementTest, PodsThatShareAMachineCanStartAgainAndAreNamed) {
  Create({{"n1", ""}, {"n1", ""}, {"n2", ""}});
  EXPECT_FALSE(NewPodsNeedOwnMachines());
  EXPECT_THAT(world_.GetCondition("Spread").message, HasSubstr("demo-default-0 and demo-default-1 on n1"));
  world_.api.Do("DELETE", "/api/v1/namespaces/shop/pods/demo-default-1");
  world_.Pass();
  EXPECT_FALSE(NewPodsNeedOwnMachines()) << "its volume is still there";
}

}  // namespace
}  // namespace dynamo::op
