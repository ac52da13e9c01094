#include "node/core/table/deliveries.h"

#include <gtest/gtest.h>

#include "common/base/rng.h"
#include "node/core/table/item/codec.h"

namespace dynamo::table {
namespace {

// Entries whose changes are numbered. The last change of each is a stream's record.
std::vector<Record> DrawFeed(Rng& rng, const Layout& layout) {
  std::vector<Record> feed;
  for (uint64_t number = 0, version = 255; feed.size() < 6; ++version) {
    FeedEntry entry{Bytes(rng.Below(3000), 'i'), {}};
    for (uint64_t left = 1 + rng.Below(8); left > 0; --left) {
      const KeyName name = layout.FeedEntry(static_cast<uint32_t>(rng.Below(2)), ++number);
      entry.changes.push_back({.bucket = name.bucket, .key = name.key, .record = left == 1 ? "record" : ""});
    }
    feed.push_back({layout.FeedEntry(0, version).key, Encode(entry)});
  }
  return feed;
}

// Each relay begins with the oldest entry, divides the feed in its own way, and is deposed at some point.
TEST(Deliveries, BringEachChangeAndEachRecordOnceWhateverRelaysComeAndGo) {
  const Layout layout(8);
  for (uint64_t seed = 1; seed <= 200; ++seed) {
    Rng rng(seed);
    const std::vector<Record> feed = DrawFeed(rng, layout);
    std::map<uint32_t, Bytes> marks;
    std::map<Bytes, int> applied;
    for (FeedPlace next; next.record < feed.size();) {
      const size_t bytes_max = rng.Chance(0.2) ? SIZE_MAX : rng.Below(9000);
      const Deliveries batch = NextDeliveries(feed, next, bytes_max).value();
      const bool is_deposed = rng.Chance(0.1);
      size_t changes = 0;
      for (const auto& [target, deliver] : batch.of_targets) {
        if (is_deposed && rng.Chance(0.5)) continue;
        for (const FeedEntry& entry : deliver.entries) {
          changes += entry.changes.size();
          if (entry.key <= marks[target]) continue;
          for (const IndexChange& change : entry.changes) ++applied[change.key];
          marks[target] = entry.key;
        }
      }
      EXPECT_TRUE(batch.bytes <= bytes_max || changes <= 1) << "seed " << seed;
      next = is_deposed ? FeedPlace() : batch.next;
    }
    for (const Record& record : feed) {
      const FeedEntry entry = Decode<FeedEntry>(record.value).value();
      for (const IndexChange& change : entry.changes) EXPECT_GE(applied[change.key], 1) << "seed " << seed;
      EXPECT_EQ(applied[entry.changes.back().key], 1) << "seed " << seed;
    }
  }
}

}  // namespace
}  // namespace dynamo::table
