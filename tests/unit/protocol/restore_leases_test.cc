#include "node/protocol/restore_leases.h"

#include <gtest/gtest.h>

namespace dynamo {
namespace {

class RestoreLeasesTest : public testing::Test {
 protected:
  static constexpr uint64_t kRun = 7;

  // As RestoreServer::Hold, through the message.
  peer::RestoreHeld Send(const LeaseRequest& sent) {
    const LeaseRequest request = DecodeLeaseRequest(EncodeLeaseRequest(sent));
    return leases_.Apply(request, {leases_.Begins(request), stamp_, wall_us_}, now_);
  }
  peer::RestoreHeld Query(uint64_t run = kRun) { return Send({.run = run}); }
  peer::RestoreHeld Acquire(uint64_t stamp, WallMicros wall_us = 0) {
    return Send({kRun, LeaseRequest::Acquire(), stamp, wall_us});
  }
  void Finish(uint64_t run, uint64_t trees) {
    peer::RestoreResult result;
    result.set_parts(trees);
    Send({run, LeaseRequest::Release{result}});
  }

  RestoreLeases leases_;
  uint64_t stamp_ = 500;
  WallMicros wall_us_ = 1000;
  TimePoint now_;
};

TEST_F(RestoreLeasesTest, DecodesTheFiveRequestsFromTheirFields) {
  peer::RestoreLease hold;
  hold.set_run(kRun);
  const auto decode = [&hold] {
    LeaseRequest request = DecodeLeaseRequest(hold);
    EXPECT_EQ(EncodeLeaseRequest(request).SerializeAsString(), hold.SerializeAsString());
    return request;
  };
  EXPECT_TRUE(decode().Is<LeaseRequest::Query>());
  hold.set_stamp(400);
  hold.set_wall_us(900);
  EXPECT_TRUE(decode().Is<LeaseRequest::Acquire>());
  hold.set_renewed_by_all(600);
  EXPECT_TRUE(decode().Is<LeaseRequest::Confirm>());
  hold.clear_renewed_by_all();
  hold.set_cancelled(true);
  EXPECT_TRUE(decode().Is<LeaseRequest::Cancel>());
  hold.clear_cancelled();
  hold.set_end(true);
  EXPECT_TRUE(decode().Is<LeaseRequest::Release>());
  hold.mutable_result()->set_parts(3);
  EXPECT_TRUE(decode().Is<LeaseRequest::Release>());
}

TEST_F(RestoreLeasesTest, QueryGivesTheClocksAndBeginsNothing) {
  EXPECT_EQ(Query().stamp(), 500u);
  EXPECT_EQ(Query().wall_us(), 1000u);
  EXPECT_FALSE(Query().begun());
}

TEST_F(RestoreLeasesTest, BeginsARunOnceAndOnlyWithAStamp) {
  EXPECT_FALSE(leases_.Begins({kRun, LeaseRequest::Query()}));
  EXPECT_FALSE(leases_.Begins({kRun, LeaseRequest::Release(), 400}));
  EXPECT_TRUE(leases_.Begins({kRun, LeaseRequest::Acquire(), 400}));
  EXPECT_FALSE(Acquire(400).begun());
  EXPECT_FALSE(leases_.Begins({kRun, LeaseRequest::Acquire(), 400}));
}

TEST_F(RestoreLeasesTest, RepeatedAcquireKeepsTheFirstTimes) {
  EXPECT_EQ(Acquire(400).stamp(), 500u);
  stamp_ = 800;
  wall_us_ = 2000;
  const peer::RestoreHeld held = Acquire(700);
  EXPECT_TRUE(held.begun());
  EXPECT_EQ(held.stamp(), 400u);
  EXPECT_EQ(held.wall_us(), 1000u);
  EXPECT_EQ(held.renewed(), 500u);
  EXPECT_FALSE(held.of_all());
}

TEST_F(RestoreLeasesTest, TakesTheEarlierOfBothWallTimes) {
  EXPECT_EQ(Acquire(400, 900).wall_us(), 900u);
  Send({kRun, LeaseRequest::Release()});
  EXPECT_EQ(Acquire(400, 1100).wall_us(), 1000u);
}

TEST_F(RestoreLeasesTest, ConfirmReplacesTheTimes) {
  Acquire(400);
  Send({kRun, LeaseRequest::Confirm{600}, 450, 900});
  const peer::RestoreHeld held = Query();
  EXPECT_TRUE(held.of_all());
  EXPECT_EQ(held.stamp(), 450u);
  EXPECT_EQ(held.wall_us(), 900u);
  EXPECT_EQ(held.renewed(), 600u);
}

TEST_F(RestoreLeasesTest, ForgetsARunThatIsNotRenewed) {
  Acquire(400);
  for (int i = 0; i < 2; ++i) {
    now_ += RestoreLeases::kHeldFor;
    EXPECT_TRUE(Query().begun());
  }
  now_ += RestoreLeases::kHeldFor + std::chrono::seconds(1);
  EXPECT_FALSE(Query().begun());
}

TEST_F(RestoreLeasesTest, KeepsTheResultUntilTheRunBeginsAgain) {
  Acquire(400);
  Finish(kRun, 3);
  Send({kRun, LeaseRequest::Release()});
  EXPECT_FALSE(Query().begun());
  EXPECT_EQ(Query().result().parts(), 3u);
  Finish(kRun, 4);
  EXPECT_EQ(Query().result().parts(), 4u);
  EXPECT_FALSE(Acquire(400).has_result());
}

TEST_F(RestoreLeasesTest, KeepsOnlyTheLatestResultsAndCancellations) {
  for (uint64_t run = 1; run <= RestoreLeases::kRunsKept + 1; ++run) {
    Finish(run, 3);
    leases_.SetCancelled(run, true);
  }
  EXPECT_FALSE(Query(1).has_result());
  EXPECT_TRUE(Query(2).has_result());
  EXPECT_FALSE(leases_.IsCancelled(1));
  EXPECT_TRUE(leases_.IsCancelled(2));
}

TEST_F(RestoreLeasesTest, CancelledRunCanGoOn) {
  leases_.SetCancelled(kRun, true);
  leases_.SetCancelled(kRun, false);
  EXPECT_FALSE(leases_.IsCancelled(kRun));
}

}  // namespace
}  // namespace dynamo
