// A whole zone is switched off: two of six nodes, with all owners that the partitions have there.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "tests/unit/operator/world.h"

namespace dynamo::op {
namespace {

using ::testing::IsEmpty;

class ZoneOff : public ::testing::Test {
 protected:
  ZoneOff() {
    world_.Apply({{"replicas", 6}, {"update", {{"maxUnavailable", 2}}}});
    EXPECT_TRUE(world_.RunUntilReady());
    pods_ = Pods();
    for (const char* pod : {"demo-b-0", "demo-b-1"}) world_.PowerOff(pod);
    Turn(3);
  }
  ~ZoneOff() override { EXPECT_THAT(world_.violations(), IsEmpty()); }

  // Also long after nodes are considered lost, and nobody answers.
  void Turn(int times) {
    for (int i = 0; i < times; ++i) {
      world_.Turn(1);
      EXPECT_EQ(world_.GetCondition("Available").status, "True") << world_.GetCondition("Available").message;
    }
  }
  // UIDs of the pods that serve.
  std::string Pods() {
    std::string out;
    for (const char* pod : {"demo-a-0", "demo-a-1", "demo-c-0", "demo-c-1"}) out += world_.PodUidAt(pod) + " ";
    return out;
  }
  void ExpectNothingTouched() {
    EXPECT_EQ(Pods(), pods_);
    EXPECT_EQ(world_.ring_changes(), 0);
    for (const char* pod : {"demo-b-0", "demo-b-1"}) EXPECT_EQ(world_.StateOf(pod), "normal");
  }
  void PowerOn() {
    for (const char* pod : {"demo-b-0", "demo-b-1"}) world_.PowerOn(pod);
  }

  World world_;
  std::string pods_;
};

TEST_F(ZoneOff, LeavesAvailableWhatServes) {
  world_.Apply({{"replacement", {{"failureDetectionDelay", "20s"}}}});
  Turn(60);
  ExpectNothingTouched();
  PowerOn();
  EXPECT_TRUE(world_.RunUntilReady());
  ExpectNothingTouched();
}

TEST_F(ZoneOff, RestartsNoNodeThatServes) {
  world_.Apply({{"version", "1.1.0"}});
  Turn(30);
  ExpectNothingTouched();
  PowerOn();
  EXPECT_TRUE(world_.RunUntilReady());
  EXPECT_EQ(world_.ImageAt("demo-a-0"), "dynamo:1.1.0");
}

TEST_F(ZoneOff, ChangesNoSize) {
  for (const int replicas : {3, 7}) {
    world_.ScaleTo(replicas);
    Turn(10);
    ExpectNothingTouched();
  }
  PowerOn();
  EXPECT_TRUE(world_.RunUntilReady());
}

}  // namespace
}  // namespace dynamo::op
