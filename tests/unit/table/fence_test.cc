#include "node/core/table/fence.h"

#include <gtest/gtest.h>

#include <map>

#include "common/base/rng.h"
#include "node/core/table/item/codec.h"

namespace dynamo::table {
namespace {

TEST(Fence, AChangeOfOneTableLeavesTheOthersAlone) {
  Fence fence{3};
  EXPECT_TRUE(fence.Raise({/*table=*/1, /*revision=*/9}));
  EXPECT_FALSE(fence.Raise({1, 8}));
  EXPECT_EQ(fence.RevisionOf(1), 9u);
  EXPECT_EQ(fence.RevisionOf(2), 3u);
}

// Rule T1.
TEST(Fence, StaysSmallAndNeverAcceptsAnOlderDefinitionAgain) {
  Rng rng(1);
  Fence fence;
  std::map<uint64_t, Revision> raised;
  WallMicros now = 0;
  for (Revision revision = 1; revision < 2000; ++revision) {
    now += rng.Chance(0.005) ? Fence::kTableKeptMicros : 1000;
    const uint64_t table = rng.Below(200);
    fence.Raise({table, raised[table] = revision, now});
    fence.DropOldTables(now);
    fence = DecodeFence(Encode(fence)).value();
    ASSERT_LE(fence.tables.size(), Fence::kTablesMax);
    for (const auto& [id, least] : raised) ASSERT_GE(fence.RevisionOf(id), least);
  }
}

TEST(Fence, OfTheLastReleaseIsReadAndWrittenUnchanged) {
  // One field, the revision.
  const Bytes earlier = "\x01\x07";
  EXPECT_EQ(DecodeFence(earlier).value().RevisionOf(1), 7u);
  EXPECT_EQ(Encode(Fence{7}), earlier);
}

}  // namespace
}  // namespace dynamo::table
