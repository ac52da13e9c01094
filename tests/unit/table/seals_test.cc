#include "node/core/table/seals.h"

#include <gtest/gtest.h>

#include "node/core/table/item/codec.h"

namespace dynamo::table {
namespace {

class SealedPartition : public ::testing::Test {
 protected:
  static constexpr uint64_t kReader = 7, kOtherReader = 9;
  static constexpr WallMicros kLease = 100;

  Sealed Apply(Seal seal, uint64_t backlog_max = UINT64_MAX) {
    consistent::View view(&names_, &objects_, ++version_, time_, nullptr, counters_, time_);
    const Sealed sealed = ApplySeal(seal, layout_, 0, backlog_max, &view, &fence_);
    counters_ = view.counters();
    return sealed;
  }
  Sealed Begin(uint64_t reader) { return Apply({0, reader, Seal::Action::kBegin, kLease}); }
  Sealed Renew(uint64_t reader, std::optional<FeedMark> passed = {}, uint64_t backlog_max = UINT64_MAX) {
    return Apply({0, reader, Seal::Action::kRenew, kLease, passed}, backlog_max);
  }

  const Layout layout_{8};
  const std::vector<KeyName> names_;
  const consistent::Objects objects_;
  Fence fence_;
  consistent::PartitionCounters counters_;
  consistent::Version version_ = 0;
  WallMicros time_ = 1000;
};

TEST_F(SealedPartition, RaisesItsClockToTheTimeAndToTheLeastStampButNeverLowersIt) {
  EXPECT_EQ(Apply({}).clock, 1000u);
  EXPECT_EQ(Apply({5000}).clock, 5000u);
  time_ = 0;
  EXPECT_EQ(Apply({}).closed, 5000u);
}

TEST_F(SealedPartition, ClosesOnlyTheStampsBelowItsLocks) {
  fence_.locks.emplace_back().stamp = 900;
  EXPECT_EQ(Apply({}).closed, 899u);
  fence_.locks.emplace_back();
  EXPECT_EQ(Apply({}).closed, 0u) << "a lock from before the clock began";
}

TEST_F(SealedPartition, KeepsTheFeedUntilTheReaderHasPassedIt) {
  const FeedMark begun = Begin(kReader).end;
  counters_.logged_bytes += 30;
  fence_.MoveCursor({FeedCursor::kRelay, EndOfVersion(layout_, 0, 100)});
  const Sealed first = Begin(kReader);
  EXPECT_EQ(first.cursor.value().version, begun.version);
  EXPECT_EQ(fence_.Floor(), EndOfVersion(layout_, 0, begun.version));
  EXPECT_EQ(BacklogOf(fence_, counters_), 30u);

  Renew(kReader, first.end);
  EXPECT_EQ(Renew(kReader, begun).cursor.value().version, first.end.version);
  EXPECT_EQ(BacklogOf(fence_, counters_), 0u);
  Apply({0, kReader, Seal::Action::kEnd});
  EXPECT_FALSE(fence_.Logs());
  EXPECT_EQ(fence_.Floor(), EndOfVersion(layout_, 0, 100));
}

TEST_F(SealedPartition, KeepsItsFenceWithoutNewEntriesUntilAQuarterOfTheLeaseIsUsed) {
  const FeedMark begun = Begin(kReader).end;
  const FeedMark later = Renew(kReader).end;
  const Bytes stored = Encode(fence_);
  time_ += kLease / 4 - 1;
  EXPECT_EQ(Renew(kReader, later).cursor.value().version, begun.version);
  EXPECT_EQ(Encode(fence_), stored);
  ++time_;
  EXPECT_EQ(Renew(kReader, later).cursor.value().version, later.version);
  EXPECT_EQ(fence_.cursors.front().lease.value().until_us, time_ + kLease);
}

TEST_F(SealedPartition, PassesEntriesThatOnlyTheRelayHasRead) {
  Begin(kReader);
  fence_.MoveCursor({FeedCursor::kRelay, layout_.FeedEntry(0, ++version_, 0).key});
  Renew(kReader, Renew(kReader).end);
  EXPECT_EQ(fence_.Floor(), fence_.CursorOf(FeedCursor::kRelay));
}

TEST_F(SealedPartition, TakesManyVersionsWithoutEntriesForNoLoss) {
  Begin(kReader);
  for (int round = 0; round < 8; ++round) {
    version_ += uint64_t{1} << 29;
    ASSERT_TRUE(Renew(kReader, Renew(kReader).end).cursor) << round;
  }
}

TEST_F(SealedPartition, DropsOnlyTheReaderWithTooLargeABacklog) {
  fence_.MoveCursor({FeedCursor::kRelay, "a"});
  Begin(kReader);
  counters_.logged_bytes += 30;
  Begin(kOtherReader);
  EXPECT_TRUE(Renew(kOtherReader, {}, /*backlog_max=*/29).cursor);
  EXPECT_FALSE(Renew(kReader).cursor);
  EXPECT_EQ(fence_.CursorOf(FeedCursor::kRelay), "a");
}

TEST_F(SealedPartition, DropsAReaderWhoseLeaseHasEnded) {
  Begin(kReader);
  Begin(kOtherReader);
  time_ += kLease + 1;
  EXPECT_TRUE(Renew(kOtherReader).cursor);
  EXPECT_FALSE(Renew(kReader).cursor);
}

TEST_F(SealedPartition, DropsAllReadersAfterALoss) {
  const FeedMark begun = Begin(kReader).end;
  version_ += uint64_t{1} << 32;
  EXPECT_FALSE(Renew(kReader, begun).cursor);
}

}  // namespace
}  // namespace dynamo::table
