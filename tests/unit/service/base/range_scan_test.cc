// Scans skip corrupt leaves, continue behind them, and report them.
#include "node/service/base/range_scan.h"

#include <gtest/gtest.h>

#include <set>
#include <string>

#include "node/core/ring/token_map.h"
#include "node/core/version/object_key.h"
#include "tests/sim/storage.h"

namespace dynamo {
namespace {

constexpr uint32_t kPartitions = 2;

class RangeScanTest : public testing::Test {
 protected:
  RangeScanTest() {
    disk_.Attach(process_);
    for (int i = 0; i < 400; ++i) {
      const Bytes key = StorageKeyOf({"t", "b", std::to_string(i)}, /*ring_seed=*/7);
      disk_.Apply({{WriteOp::Kind::kPut, ColumnFamily::kObjects, key, "value"}});
      if (PartitionOf(PositionOfStorageKey(key), kPartitions) == 1) keys_.insert(key);
    }
    disk_.Sync([] {});
    world_.RunFor(std::chrono::seconds(1));
  }

  // Keys of the second partition, which is the last one of the ring.
  std::set<Bytes> ScanAll(RangeScan& scan, size_t items) {
    std::set<Bytes> found;
    while (!scan.at_end()) {
      const auto page = world_.Await(scope_, scan.Next(items, 1u << 20));
      EXPECT_TRUE(page.has_value());
      if (!page) break;
      EXPECT_LE(page->size(), items);
      for (const KeyValue& item : *page) EXPECT_TRUE(found.insert(item.key).second);
    }
    return found;
  }
  RangeScan Scan() {
    return {&storage_, ColumnFamily::kObjects, kPartitions, LeafKeyRange(1, kPartitions, 0, kTreeLeaves - 1)};
  }

  sim::SimWorld world_{1};
  sim::ProcessId process_ = world_.StartProcess();
  Scope scope_{world_.executor()};
  sim::SimDisk disk_{&world_, world_.MakeRng("disk"), sim::SimDiskConfig{}};
  sim::SimStorage storage_{&world_, process_, &scope_, &disk_};
  std::set<Bytes> keys_;
};

TEST(EndOfPrefix, IsTheFirstKeyBehindAllWithThePrefix) {
  EXPECT_EQ(EndOfPrefix("names/"), "names0");
  EXPECT_EQ(EndOfPrefix("a\x7f"), "a\x80");
  EXPECT_EQ(EndOfPrefix("a\xff\xff"), "b");
  EXPECT_EQ(EndOfPrefix("\xff"), "");
}

TEST_F(RangeScanTest, ReadsAllItemsPageByPage) {
  RangeScan scan = Scan();
  EXPECT_EQ(ScanAll(scan, 7), keys_);
  EXPECT_EQ(scan.unreadable(), 0u);
}

TEST_F(RangeScanTest, SkipsOnlyCorruptLeaves) {
  std::set<Bytes> readable = keys_;
  std::set<LeafIndex> damaged;
  const auto spoil = [&](const Bytes& key) {
    disk_.Rot(ColumnFamily::kObjects, key, key + '\0');
    damaged.insert(LeafOfStorageKey(key, kPartitions));
  };
  spoil(*keys_.begin());
  spoil(*std::next(keys_.begin(), 50));
  spoil(*std::next(keys_.begin(), 51));
  spoil(*keys_.rbegin());
  std::erase_if(readable, [&](const Bytes& key) { return damaged.contains(LeafOfStorageKey(key, kPartitions)); });
  for (const size_t items : {1, 10, 1000}) {
    RangeScan scan = Scan();
    EXPECT_EQ(ScanAll(scan, items), readable) << items;
    EXPECT_EQ(scan.unreadable(), damaged.size()) << items;
  }
}

TEST_F(RangeScanTest, OtherErrorsEndScan) {
  disk_.SetReadErrors(1);
  RangeScan scan = Scan();
  EXPECT_EQ(world_.Await(scope_, scan.Next(10, 1000)).error().code, Errc::kStorage);
}

}  // namespace
}  // namespace dynamo
