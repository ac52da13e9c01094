#include "tests/chaos/clocks.h"

#include <gtest/gtest.h>

#include "tests/chaos/command.h"
#include "tests/lib/paths.h"
#include "tests/lib/temporary_directory.h"

namespace dynamo::chaos {
namespace {

class ClocksTest : public testing::Test {
 protected:
  TemporaryDirectory directory_;
};

TEST_F(ClocksTest, MovesTheWallClockButNotTheSteadyClock) {
  const Status tried = Clocks(InBuildTree("bin/libskewed-clock.so"), directory_.path()).Try();
  EXPECT_TRUE(tried.has_value()) << tried.error().message;
}

TEST_F(ClocksTest, MovesTheClockOfARunningProgram) {
  Clocks clocks(InBuildTree("bin/libskewed-clock.so"), directory_.path());
  ASSERT_TRUE(clocks.Step(1, 0).has_value());
  const auto environment = clocks.EnvironmentOf(1);
  // The program moves its own clock ahead by a million seconds.
  const auto moved = Shell(environment[0] + " " + environment[1] +
                           " python3 -c 'import os, struct, time; before = time.time(); "
                           "open(os.environ[\"DYNAMO_CLOCK_STEP\"], \"r+b\").write(struct.pack(\"q\", 1000000)); "
                           "print(round((time.time() - before) / 1000000))'");
  EXPECT_EQ(moved, "1\n");
}

TEST_F(ClocksTest, FailsWithoutTheLibrary) {
  EXPECT_FALSE(Clocks(directory_.path() + "/none.so", directory_.path()).Try().has_value());
}

}  // namespace
}  // namespace dynamo::chaos
