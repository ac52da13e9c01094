#include "node/service/replica/pruned_entries.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace dynamo {
namespace {

TEST(PrunedEntries, ExpireAndForgetTheOldestFirst) {
  PrunedEntries pruned(std::chrono::seconds(10));
  VersionVector first, second;
  first.Add({ActorId{1}, 5});
  second.Add({ActorId{2}, 6});
  const TimePoint start{std::chrono::seconds(1)};
  pruned.Add({0, 1}, first, start);
  pruned.Add({0, 1}, second, start + std::chrono::seconds(5));
  ASSERT_NE(pruned.Of({0, 1}, start + std::chrono::seconds(14)), nullptr);
  EXPECT_EQ(pruned.Of({0, 1}, start + std::chrono::seconds(14))->size(), 2u);
  EXPECT_EQ(pruned.Of({0, 1}, start + std::chrono::seconds(15)), nullptr);
  EXPECT_EQ(pruned.Of({0, 2}, start), nullptr);
  for (uint64_t key = 2; key <= PrunedEntries::kKeysMax + 1; ++key) {
    pruned.Add({0, key}, first, start + std::chrono::seconds(6));
  }
  EXPECT_EQ(pruned.Of({0, 1}, start + std::chrono::seconds(7)), nullptr);
  EXPECT_NE(pruned.Of({0, 2}, start + std::chrono::seconds(7)), nullptr);
}

}  // namespace
}  // namespace dynamo
