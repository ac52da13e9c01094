#include "tools/dynamoctl/retries.h"

#include <gtest/gtest.h>

namespace dynamo::ctl {
namespace {

TEST(Retries, TheErrorOfOneCallIsNotGivenAsThatOfAnother) {
  Retries retries(std::chrono::seconds(0));
  const auto fails_with = [](const char* message) {
    return [message]() -> Status { return Fail(Errc::kTimeout, message); };
  };
  const Status outer = retries.Run([&] {
    EXPECT_EQ(retries.Run(fails_with("of a")).error().message, "of a");
    return fails_with("of b")();
  });
  EXPECT_EQ(outer.error().message, "of b");
  EXPECT_EQ(retries.Run(fails_with("of c")).error().message, "not tried after another error: of a");
}

}  // namespace
}  // namespace dynamo::ctl
