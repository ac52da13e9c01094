#include "tools/dynamoctl/streams/lineage.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace dynamo::ctl {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using enum ShardPosition::Kind;

const std::vector<ListedShard> kSplitOnce{{"1", "", "10", true}, {"2", "1", "20"}, {"3", "1", "30"}};

TEST(Lineage, ChildrenWaitForTheirParent) {
  ShardPositions positions = FirstPositions(kSplitOnce, StartingPosition::kTrimHorizon);
  EXPECT_THAT(ReadableShards(kSplitOnce, positions), ElementsAre("1"));
  positions["1"] = {kEnded};
  EXPECT_THAT(ReadableShards(kSplitOnce, positions), ElementsAre("2", "3"));
}

TEST(Lineage, LatestSkipsClosedShardsButNoRecordOfALaterChild) {
  EXPECT_THAT(ReadableShards(kSplitOnce, FirstPositions(kSplitOnce, StartingPosition::kLatest)), ElementsAre("2", "3"));
  ShardPositions positions = FirstPositions({{"1", "", "10"}}, StartingPosition::kLatest);
  EXPECT_THAT(FollowListing(kSplitOnce, &positions), IsEmpty());
  EXPECT_EQ(positions["2"], (ShardPosition{kAt, "20"}));
}

TEST(Lineage, ShardThatCameAndWentUnseenIsReportedOnce) {
  ShardPositions positions{{"1", {kEnded}}};
  const std::vector<ListedShard> later{{"4", "2", "40"}};
  EXPECT_THAT(FollowListing(later, &positions), ElementsAre("2"));
  EXPECT_THAT(FollowListing(later, &positions), IsEmpty());
  EXPECT_EQ(positions, (ShardPositions{{"4", {kAt, "40"}}}));
}

TEST(Lineage, PositionsSurviveTheirText) {
  for (const ShardPosition& position :
       {ShardPosition{kOldest}, {kLatest}, {kEnded}, {kAt, "1"}, {kAfter, std::string(40, '9')}}) {
    EXPECT_EQ(ParseShardPosition(ShardPositionText(position)), position);
  }
  for (const char* malformed : {"", "at ", "after x", "ended1"}) EXPECT_EQ(ParseShardPosition(malformed), std::nullopt);
}

}  // namespace
}  // namespace dynamo::ctl
