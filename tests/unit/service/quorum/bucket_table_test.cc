#include "node/service/quorum/bucket_table.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "node/protocol/error_text.h"
#include "node/service/quorum/reads.h"
#include "node/service/quorum/write_task.h"

namespace dynamo {
namespace {

using ::testing::StartsWith;

struct Node {
  explicit Node(uint64_t number, size_t buckets_max = 100) : id{number}, table(buckets_max) {
    table.OnChange([this](std::shared_ptr<const BucketMap> map) { seen = std::move(map); });
  }
  NodeId id;
  std::shared_ptr<const BucketMap> seen = std::make_shared<BucketMap>();
  BucketTable table;

  Status Set(const std::string& bucket, const BucketPropertiesChange& change, WallMicros now = 1000) {
    return table.Set("default", bucket, change, id, now);
  }
  BucketProperties Properties(const std::string& bucket) const {
    return PropertiesOf(BucketType{}, *seen, "default", bucket);
  }
};

constexpr WallMicros kNow = 1000;

BucketPropertiesChange SetW(uint32_t w) {
  BucketPropertiesChange change;
  change.w = QuorumValue::Number(w);
  return change;
}

TEST(BucketTable, ChangesOnlyGivenProperties) {
  Node node(1);
  ASSERT_TRUE(node.Set("b", SetW(1)).has_value());
  BucketProperties expected = node.Properties("other");
  expected.w = QuorumValue::Number(1);
  EXPECT_EQ(node.Properties("b"), expected);
}

TEST(BucketTable, ResetRestoresDefaults) {
  Node node(1);
  ASSERT_TRUE(node.Set("b", SetW(1)).has_value());
  BucketPropertiesChange change;
  change.reset = true;
  change.notfound_ok = false;
  ASSERT_TRUE(node.Set("b", change).has_value());
  EXPECT_EQ(node.Properties("b").w, QuorumValue::Quorum());
  EXPECT_FALSE(node.Properties("b").notfound_ok);
}

TEST(BucketTable, PropertiesOfATypeAreTheDefaultsOfItsBuckets) {
  Node node(1);
  const std::string the_type;
  BucketPropertiesChange of_type = SetW(1);
  of_type.notfound_ok = false;
  ASSERT_TRUE(node.Set("own", SetW(3)).has_value());
  ASSERT_TRUE(node.Set(the_type, of_type).has_value());
  EXPECT_EQ(node.Properties(the_type).w, QuorumValue::Number(1));
  EXPECT_EQ(node.Properties("b").w, QuorumValue::Number(1));
  EXPECT_EQ(node.Properties("own").w, QuorumValue::Number(3));
  EXPECT_FALSE(node.Properties("own").notfound_ok);
  EXPECT_EQ(PropertiesOf(BucketType{}, *node.seen, "siblings", "b").w, QuorumValue::Quorum());
  BucketPropertiesChange reset;
  reset.reset = true;
  ASSERT_TRUE(node.Set("own", reset).has_value());
  EXPECT_EQ(node.Properties("own").w, QuorumValue::Number(1));
}

TEST(BucketTable, DefaultIsTheValueOfTheType) {
  Node node(1);
  BucketPropertiesChange to_default;
  to_default.w = QuorumValue();
  ASSERT_TRUE(node.Set("", SetW(1)).has_value());
  ASSERT_TRUE(node.Set("b", SetW(3)).has_value());
  ASSERT_TRUE(node.Set("b", to_default).has_value());
  EXPECT_EQ(node.Properties("b").w, QuorumValue::Number(1));
}

TEST(BucketTable, MergeIsIndependentOfOrder) {
  Node a(1), b(2), c(3);
  ASSERT_TRUE(a.Set("b", SetW(1), 1000).has_value());
  ASSERT_TRUE(b.Set("b", SetW(2), 2000).has_value());
  ASSERT_TRUE(b.Set("only-b", SetW(3), 2001).has_value());
  const Bytes of_a = a.table.Encode(), of_b = b.table.Encode();
  ASSERT_TRUE(a.table.Merge(of_b, kNow).has_value());
  ASSERT_TRUE(b.table.Merge(of_a, kNow).has_value());
  ASSERT_TRUE(c.table.Merge(of_b, kNow).has_value());
  ASSERT_TRUE(c.table.Merge(of_a, kNow).has_value());
  EXPECT_EQ(a.table.hash(), b.table.hash());
  EXPECT_EQ(a.table.hash(), c.table.hash());
  EXPECT_EQ(a.table.Encode(), c.table.Encode());
  EXPECT_EQ(c.Properties("b").w, QuorumValue::Number(2));
}

TEST(BucketTable, LaterChangeWinsWithSlowWallClock) {
  Node ahead(1), behind(2);
  ASSERT_TRUE(ahead.Set("b", SetW(1), 5'000'000).has_value());
  ASSERT_TRUE(behind.table.Merge(ahead.table.Encode(), kNow).has_value());
  ASSERT_TRUE(behind.Set("b", SetW(2), 10).has_value());
  ASSERT_TRUE(ahead.table.Merge(behind.table.Encode(), kNow).has_value());
  EXPECT_EQ(ahead.Properties("b").w, QuorumValue::Number(2));
}

TEST(BucketTable, FutureTimestampAffectsOnlyItsBucket) {
  constexpr WallMicros kYear = WallMicros{365} * 24 * 3600 * 1'000'000;
  Node ahead(1), a(2), b(3);
  ASSERT_TRUE(ahead.Set("future", SetW(1), kYear).has_value());
  ASSERT_TRUE(a.table.Merge(ahead.table.Encode(), kNow).has_value());
  for (const WallMicros now : {2000u, 2001u, 2002u}) ASSERT_TRUE(a.Set("b", SetW(1), now).has_value());
  ASSERT_TRUE(b.Set("b", SetW(2), 9000).has_value());
  ASSERT_TRUE(a.table.Merge(b.table.Encode(), 9000).has_value());
  EXPECT_EQ(a.Properties("b").w, QuorumValue::Number(2));
  // Changes of that bucket are still ordered.
  ASSERT_TRUE(a.Set("future", SetW(3), 9000).has_value());
  ASSERT_TRUE(ahead.table.Merge(a.table.Encode(), 9000).has_value());
  EXPECT_EQ(ahead.Properties("future").w, QuorumValue::Number(3));
}

TEST(BucketTable, KeepsTheFirstFormatUntilAllowMultIsSet) {
  Node a(1), b(2);
  ASSERT_TRUE(a.Set("b", SetW(1)).has_value());
  EXPECT_EQ(a.table.Encode()[0], 1);
  ASSERT_TRUE(b.table.Merge(a.table.Encode(), kNow).has_value());
  BucketPropertiesChange change;
  change.allow_mult = false;
  ASSERT_TRUE(a.Set("siblings", change).has_value());
  EXPECT_EQ(a.table.Encode()[0], 2);
  ASSERT_TRUE(b.table.Merge(a.table.Encode(), kNow).has_value());
  EXPECT_FALSE(b.Properties("siblings").allow_mult);
  EXPECT_TRUE(b.Properties("b").allow_mult);
  EXPECT_EQ(b.table.hash(), a.table.hash());
}

TEST(BucketTable, RejectsMalformedEncodings) {
  Node node(1), other(2);
  ASSERT_TRUE(node.Set("b", SetW(1)).has_value());
  ASSERT_TRUE(other.Set("b", SetW(2), 9000).has_value());
  const Hash128 before = node.table.hash();
  const Bytes good = other.table.Encode();
  for (size_t cut = 0; cut < good.size(); ++cut) {
    EXPECT_FALSE(node.table.Merge(good.substr(0, cut), kNow).has_value()) << cut;
  }
  EXPECT_FALSE(node.table.Merge(good + "x", kNow).has_value());
  EXPECT_EQ(node.table.hash(), before);
}

TEST(BucketTable, AtTheLimitOnlyKnownBucketsChange) {
  Node node(1, 2);
  ASSERT_TRUE(node.Set("a", SetW(1)).has_value());
  ASSERT_TRUE(node.Set("b", SetW(1)).has_value());
  EXPECT_EQ(node.Set("c", SetW(1)).error().code, Errc::kTooLarge);
  EXPECT_TRUE(node.Set("b", SetW(2)).has_value());
  // A bucket that was reset frees its entry.
  BucketPropertiesChange reset;
  reset.reset = true;
  EXPECT_TRUE(node.Set("a", reset).has_value());
  EXPECT_TRUE(node.Set("c", SetW(1)).has_value());
  EXPECT_EQ(node.Set("a", SetW(1)).error().code, Errc::kTooLarge);
  EXPECT_EQ(node.Properties("b").w, QuorumValue::Number(2));
}

TEST(BucketProperties, DefaultDwDependsOnDurability) {
  BucketType memory;
  memory.durability = BucketType::Durability::kMemory;
  EXPECT_EQ(PropertiesOf(memory, {}, "t", "b").dw, QuorumValue::Number(0));
  EXPECT_EQ(PropertiesOf(BucketType{}, {}, "t", "b").dw, QuorumValue::Quorum());
}

TEST(RequestOptions, SymbolicQuorumsUseEffectiveN) {
  ReadOptions read;
  read.r = QuorumValue::All();
  const auto resolved = ResolveRead(read, {}, 2);
  ASSERT_TRUE(resolved.has_value());
  EXPECT_EQ(resolved->quorum, (ReadQuorum{2, 2, 0, 0}));
  const auto write = ResolveWrite({}, {}, 5);
  ASSERT_TRUE(write.has_value());
  EXPECT_EQ(*write, (WriteQuorum{5, 3, 0, 3, 0}));
}

TEST(RequestOptions, OnlyReadsMayLowerN) {
  const BucketProperties properties;
  ReadOptions read;
  EXPECT_EQ(NForRead(read, properties), 3u);
  read.n_val = 1;
  EXPECT_EQ(NForRead(read, properties), 1u);
  for (const uint32_t bad : {0u, 4u}) {
    read.n_val = bad;
    EXPECT_THAT(FullText(NForRead(read, properties).error()), StartsWith("{n_val_violation,"));
  }
  WriteOptions write;
  write.n_val = 3;
  EXPECT_TRUE(ResolveWrite(write, properties, 3).has_value());
  write.n_val = 2;
  EXPECT_FALSE(ResolveWrite(write, properties, 3).has_value());
}

}  // namespace
}  // namespace dynamo
