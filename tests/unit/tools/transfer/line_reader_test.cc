#include "tools/dynamoctl/transfer/line_reader.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <sstream>
#include <string>

namespace dynamo::ctl {
namespace {

TEST(LineReader, RejectsFilesWithSeveralEncodings) {
  const auto error_of = [](const std::string& text) {
    std::istringstream in(text);
    LineReader lines(&in);
    std::string line;
    for (;;) {
      const auto more = lines.Next(&line);
      if (!more) return more.error().message;
      if (!*more) return std::string("none");
    }
  };
  EXPECT_EQ(error_of("a\nK\xc3\xb6ln\nK\xf6ln\n"),
            "line 3: is not UTF-8, unlike the lines before; save the file as UTF-8");
  EXPECT_EQ(error_of("K\xf6ln\nK\xc3\xb6ln\n"), "line 2: is UTF-8, unlike the lines before; save the file as UTF-8");
  EXPECT_EQ(error_of(std::string("\xfe\xff\0a\0", 5)), "the file is truncated UTF-16");
  EXPECT_THAT(error_of("PK\x03\x04"), ::testing::HasSubstr("save the sheet as CSV"));
  EXPECT_EQ(error_of("K\xf6ln\n\x80\n"), "none");
}

TEST(LineReader, ReadsLinesAndCharactersAcrossChunks) {
  std::string utf16 = "\xff\xfe";
  std::string expected;
  for (int i = 0; i < 40'000; ++i) {
    utf16 += std::string("\x3d\xd8\x00\xde", 4);  // U+1F600.
    expected += "\xf0\x9f\x98\x80";
  }
  std::istringstream in(utf16);
  LineReader lines(&in);
  std::string line;
  ASSERT_TRUE(lines.Next(&line).value());
  EXPECT_TRUE(line == expected);
  EXPECT_FALSE(lines.Next(&line).value());
}

}  // namespace
}  // namespace dynamo::ctl
