#include "node/adapter/rocksdb/compaction/compaction_rest.h"

#include <gtest/gtest.h>

#include <chrono>

namespace dynamo {
namespace {

using namespace std::chrono_literals;

template <int kMicroseconds>
Duration WorkedFor() {
  return Duration(kMicroseconds);
}

TEST(CompactionRest, IsAsLongAsTheWorkWhileWritesAreHeld) {
  CompactionRest rest;
  EXPECT_EQ(rest.Due(/*writes_are_held=*/true, WorkedFor<9'000>), 0ms);
  EXPECT_EQ(rest.Due(true, WorkedFor<9'500>), 0ms);
  EXPECT_EQ(rest.Due(true, WorkedFor<12'000>), 3ms);
  EXPECT_EQ(rest.Due(true, WorkedFor<900'000>), CompactionRest::kLongest);
  EXPECT_EQ(rest.Due(false, WorkedFor<910'000>), 0ms);
  EXPECT_EQ(rest.Due(true, WorkedFor<920'000>), 0ms);
}

}  // namespace
}  // namespace dynamo
