#include "tools/dynamoctl/output_text.h"

#include <gtest/gtest.h>

#include "tests/unit/tools/scripted_node.h"

namespace dynamo::ctl {
namespace {

constexpr int64_t kMiB = 1 << 20;

TEST(LineText, EscapesC1AndDirectionControls) {
  EXPECT_EQ(LineText("a\xc2\x9b[2J"), R"(a\xc2\x9b[2J)");
  // NOLINTNEXTLINE(misc-misleading-bidirectional)
  EXPECT_EQ(LineText("\xe2\x80\xae \xe2\x81\xa6 \xd8\x9c"), R"(\xe2\x80\xae \xe2\x81\xa6 \xd8\x9c)");
  EXPECT_EQ(LineText("é€ °…‰ שלום 😀"), "é€ °…‰ שלום 😀");
}

TEST(MessageText, EscapesOnceAndKeepsOnlyIndentedLines) {
  const std::string name = "a\x1b[2J\\\xff\ndynamoctl: done";
  EXPECT_EQ(MessageText(name), R"(a\x1b[2J\\xff\ndynamoctl: done)");
  EXPECT_EQ(MessageText(LineText(name)), LineText(name));
  EXPECT_EQ(MessageText("run:\n  this"), "run:\n  this");
}

TEST(MessageText, IsAppliedToTheErrorsOfCommandsAndOfTheCommandLine) {
  for (const Outcome& outcome :
       {Ctl({"import", "/absent/\x1b[2J", "--table", "orders"}), Ctl({"\x1b[2J"}), Ctl({"access-key", "\x1b[2J"})})
    EXPECT_NE(outcome.err.find(R"(\x1b[2J)"), std::string::npos) << LineText(outcome.err);
}

TEST(BytesText, HasOneDecimalAndRoundsUpToTheNextUnit) {
  EXPECT_EQ(BytesText(0), "0 B");
  EXPECT_EQ(BytesText(1023), "1023 B");
  EXPECT_EQ(BytesText(1024), "1.0 KiB");
  EXPECT_EQ(BytesText(1536), "1.5 KiB");
  EXPECT_EQ(BytesText((1u << 20) - 1), "1.0 MiB");
  EXPECT_EQ(BytesText(uint64_t{5} << 30), "5.0 GiB");
  EXPECT_EQ(BytesText(~uint64_t{0}), "16384.0 PiB");
}

TEST(SecondsText, ShowsTheTwoLargestUnits) {
  EXPECT_EQ(SecondsText(0), "0s");
  EXPECT_EQ(SecondsText(59), "59s");
  EXPECT_EQ(SecondsText(130), "2m10s");
  EXPECT_EQ(SecondsText(3 * 3600 + 5 * 60 + 59), "3h05m");
}

TEST(CopyText, OmitsUnknownParts) {
  admin::Operation operation;
  EXPECT_EQ(CopyText(operation), "");
  operation.bytes_done = 10 * kMiB;
  EXPECT_EQ(CopyText(operation), ", 10.0 MiB copied");
  operation.bytes_in_all = 40 * kMiB;
  EXPECT_EQ(CopyText(operation), ", 10.0 MiB of about 40.0 MiB copied");
  operation.bytes_per_second = 2 * kMiB;
  operation.seconds_left = 15;
  EXPECT_EQ(CopyText(operation), ", 10.0 MiB of about 40.0 MiB copied at 2.0 MiB/s, about 15s left");
  operation.unanswered = {"n2", "n3"};
  EXPECT_EQ(CopyText(operation),
            ", 10.0 MiB of about 40.0 MiB copied at 2.0 MiB/s, about 15s left (no report from n2, n3)");
}

TEST(CopyText, ShowsNoRemainingTimeAtRateZero) {
  admin::Operation operation;
  operation.bytes_done = operation.bytes_in_all = 10 * kMiB;
  operation.bytes_per_second = operation.seconds_left = 0;
  EXPECT_EQ(CopyText(operation), ", 10.0 MiB of about 10.0 MiB copied");
}

}  // namespace
}  // namespace dynamo::ctl
