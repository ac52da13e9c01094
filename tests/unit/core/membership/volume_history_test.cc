#include "node/core/membership/volume_history.h"

#include <gtest/gtest.h>

namespace dynamo {
namespace {

TEST(VolumeHistory, LacksOnlyWhatFollowsTheEndOfARun) {
  VolumeHistory history;
  history.BeginRun(/*boot=*/1, /*run=*/11, /*found=*/0);
  const VolumeMark kept = history.MarkAt(50), lost = history.MarkAt(51);
  EXPECT_FALSE(history.Lacks(lost));
  history.BeginRun(2, 22, 50);
  // Further starts, and their writes, do not hide the loss.
  history.BeginRun(3, 33, 900);
  EXPECT_FALSE(history.Lacks({}));
  EXPECT_FALSE(history.Lacks(kept));
  EXPECT_TRUE(history.Lacks(lost));
}

TEST(VolumeHistory, LacksTheRunsOfTheVolumeThatItWasCopiedFrom) {
  VolumeHistory original;
  original.BeginRun(1, 11, 0);
  VolumeHistory copy = VolumeHistory::Decode(original.Encode()).value();
  copy.BeginRun(2, 99, 10);
  original.BeginRun(2, 22, 10);
  EXPECT_TRUE(copy.Lacks(original.MarkAt(11)));
  original.BeginRun(3, 33, 20);
  EXPECT_TRUE(copy.Lacks(original.MarkAt(21)));
}

TEST(VolumeHistory, ForgetsItsOldestRuns) {
  VolumeHistory history;
  for (uint64_t boot = 1; boot <= VolumeHistory::kRunsRemembered + 1; ++boot) history.BeginRun(boot, boot, 0);
  EXPECT_FALSE(history.Lacks({1, 1, 5}));
  EXPECT_TRUE(history.Lacks({2, 2, 5}));
}

TEST(VolumeMark, IsNoneIfMalformed) {
  const Bytes encoded = EncodeVolumeMark({1, 2, 3});
  EXPECT_EQ(DecodeVolumeMark(encoded), (VolumeMark{1, 2, 3}));
  for (const Bytes& bad : {Bytes(), encoded.substr(0, 5), encoded + "x"})
    EXPECT_EQ(DecodeVolumeMark(bad), VolumeMark());
}

}  // namespace
}  // namespace dynamo
