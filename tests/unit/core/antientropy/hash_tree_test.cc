#include "node/core/antientropy/hash_tree.h"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <algorithm>
#include <map>
#include <string>

namespace dynamo {
namespace {

TEST(LeafHash, IsZeroWithoutObjects) { EXPECT_EQ(LeafHash().value(), Hash128{}); }

RC_GTEST_PROP(LeafHash, DoesNotDependOnTheOrderOfTheKeys, (std::map<std::string, uint64_t> entries)) {
  std::vector<std::pair<std::string, uint64_t>> other(entries.begin(), entries.end());
  std::reverse(other.begin(), other.end());
  LeafHash a, b;
  for (const auto& [key, digest] : entries) a.Add(key, {digest, 1});
  for (const auto& [key, digest] : other) b.Add(key, {digest, 1});
  RC_ASSERT(a.value() == b.value());
}

RC_GTEST_PROP(LeafHash, DependsOnEveryKeyAndState, (std::map<std::string, uint64_t> entries)) {
  RC_PRE(!entries.empty());
  LeafHash all, less, other;
  for (const auto& [key, digest] : entries) {
    const bool first = key == entries.begin()->first;
    all.Add(key, {digest, 1});
    if (!first) less.Add(key, {digest, 1});
    other.Add(key, {first ? ~digest : digest, 1});
  }
  RC_ASSERT(all.value() != less.value());
  RC_ASSERT(all.value() != other.value());
}

TEST(LeafHash, DependsOnTheKeyNotOnlyOnTheState) {
  LeafHash a, b;
  a.Add("a", {1, 1});
  b.Add("b", {1, 1});
  EXPECT_NE(a.value(), b.value());
}

TEST(HashTree, HasAZeroRootWithoutObjects) { EXPECT_EQ(HashTree().Root(), Hash128{}); }

RC_GTEST_PROP(HashTree, DependsOnTheLeafOfAnObject, ()) {
  const auto one = *rc::gen::inRange<LeafIndex>(0, kTreeLeaves);
  const auto other = *rc::gen::inRange<LeafIndex>(0, kTreeLeaves);
  HashTree a, b;
  a.Add(one, "key", {1, 1});
  b.Add(other, "key", {1, 1});
  RC_ASSERT(a.Root() != Hash128{});
  RC_ASSERT((a.Root() == b.Root()) == (one == other));
}

TEST(HashTree, UnreadableLeafDiffersFromThatOfEveryOtherNode) {
  HashTree a, b;
  a.AddUnreadable(9, NodeId{1});
  EXPECT_NE(a.Root(), b.Root());
  b.AddUnreadable(9, NodeId{2});
  EXPECT_NE(a.Root(), b.Root());
}

}  // namespace
}  // namespace dynamo
