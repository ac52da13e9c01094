#include "tests/sim/cluster/totals.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace dynamo::sim {
namespace {

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

std::vector<std::string> ShortcomingsOfOneSeed(RunKind kind, uint64_t reads, uint64_t strikes) {
  RunResult result;
  result.kind = kind;
  result.operations.reads = reads;
  result.operations.reads_failed = 1000;
  result.faults.strikes = strikes;
  Totals totals;
  totals.Add(result);
  return totals.Shortcomings();
}

TEST(Totals, StormsAndSitesProveNothingWithoutSuccessfulCallsOrFaults) {
  for (const RunKind kind : {RunKind::kStorm, RunKind::kSites}) {
    EXPECT_THAT(ShortcomingsOfOneSeed(kind, 100, 3), IsEmpty());
    EXPECT_THAT(ShortcomingsOfOneSeed(kind, 99, 3), ElementsAre("only 99 calls have succeeded in 1 seeds"));
    EXPECT_THAT(ShortcomingsOfOneSeed(kind, 100, 2), ElementsAre("only 2 faults have struck in 1 seeds"));
    EXPECT_THAT(ShortcomingsOfOneSeed(kind, 9, 3), Contains("only 0 of 1 seeds count"));
  }
}

}  // namespace
}  // namespace dynamo::sim
