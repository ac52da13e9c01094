#include "tools/dynamoctl/transfer/line_reader.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <sstream>
#include <string>
#include <vector>

namespace dynamo::ctl {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using namespace std::string_literals;

// The lines of a file, and the errors in their places.
std::vector<std::string> LinesOf(const std::string& bytes, const std::string& encoding = "") {
  std::istringstream in(bytes);
  LineReader lines(&in, "f");
  if (!encoding.empty()) {
    if (Status set = lines.SetEncoding(encoding); !set) return {set.error().message};
  }
  std::vector<std::string> out;
  for (std::string line; !lines.failed();) {
    const auto more = lines.Next(&line);
    if (more && !*more) break;
    out.push_back(more ? line : more.error().message);
  }
  return out;
}

TEST(LineReader, SkipsTheMarkOfUtf8AndAcceptsAllLineEnds) {
  EXPECT_THAT(LinesOf("\ufeffa\r\n\r\nKöln\rb\nc"), ElementsAre("a", "", "Köln", "b", "c"));
}

TEST(LineReader, GuessesNoEncoding) {
  EXPECT_THAT(LinesOf("a\nK\xf6ln\nb\n"),
              ElementsAre("a", "f:2 is not UTF-8; save the file as UTF-8, or name its encoding with --encoding", "b"));
  EXPECT_THAT(LinesOf("\xff\xfez\0"s),
              ElementsAre("f is UTF-16; save it as UTF-8, or name its encoding with --encoding"));
  EXPECT_THAT(LinesOf("PK\x03\x04"), ElementsAre(HasSubstr("save the sheet as CSV")));
}

TEST(LineReader, ConvertsFromTheNamedEncoding) {
  EXPECT_THAT(LinesOf("K\xf6ln\r\n\x80", "windows-1252"), ElementsAre("Köln", "€"));
  EXPECT_THAT(LinesOf("\xff\xfez\0\n\0"s, "UTF-16LE"), ElementsAre("z"));
  EXPECT_THAT(LinesOf("ha", "windows-1258"), ElementsAre("ha")) << "an accent could follow the last letter";
  EXPECT_THAT(LinesOf("a", "klingon"), ElementsAre(HasSubstr("iconv -l")));
}

TEST(LineReader, EndsAtTheLineThatIsNotInTheNamedEncoding) {
  EXPECT_THAT(LinesOf("a\nb\x81\nc\n", "windows-1252"), ElementsAre("a", HasSubstr("f:2 is not windows-1252")));
  EXPECT_THAT(LinesOf("\xfe\xff\0z\0\n\0"s, "UTF-16"), ElementsAre("z", HasSubstr("f:2 is not UTF-16")));
}

TEST(LineReader, ReadsLinesAndCharactersAcrossChunks) {
  std::string utf16 = "\xff\xfe";
  std::string expected;
  for (int i = 0; i < 40'000; ++i) {
    utf16 += "\x3d\xd8\x00\xde"s;  // U+1F600.
    expected += "\xf0\x9f\x98\x80";
  }
  EXPECT_TRUE(LinesOf(utf16, "UTF-16") == std::vector{expected});
}

}  // namespace
}  // namespace dynamo::ctl
