#include "common/base/small_file.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <string>

namespace dynamo {
namespace {

using testing::HasSubstr;
using namespace std::string_literals;

TEST(DecodeText, SkipsTheMarkOfUtf8AndAcceptsAllLineEnds) {
  const std::string text = "name: M\u00fc\nzone: b\n";
  for (const std::string& saved : {text, "\ufeff" + text, "name: M\u00fc\r\nzone: b\r\n"s, "name: M\u00fc\rzone: b\r"s})
    EXPECT_EQ(*DecodeText(saved, "f"), text);
  EXPECT_EQ(*DecodeText("", "f"), "");
}

TEST(DecodeText, RefusesUtf16WithOrWithoutAMark) {
  for (const std::string& saved : {"\xff\xfen\0:\0"s, "\xfe\xff\0n\0:"s, "n\0:\0"s, "\0n\0:"s})
    EXPECT_EQ(DecodeText(saved, "node.yaml").error().message, "node.yaml is UTF-16; save it as UTF-8");
}

TEST(DecodeText, NamesTheLineThatIsNotUtf8) {
  for (const std::string end : {"\n", "\r\n", "\r"}) {
    EXPECT_EQ(DecodeText("zone: b" + end + "name: M\xfcnchen", "node.yaml").error().message,
              "node.yaml:2 is not UTF-8; save the file as UTF-8");
  }
}

TEST(PasswordIn, ReturnsTheFirstLine) {
  for (const std::string& saved :
       {"Seven of 9"s, "Seven of 9\n"s, "Seven of 9\r\n"s, "\ufeffSeven of 9\r\n"s, "Seven of 9\nold one\n"s}) {
    EXPECT_EQ(*PasswordIn(saved, "f"), "Seven of 9");
  }
  EXPECT_EQ(*PasswordIn(" x \n", "f"), " x ");
  EXPECT_THAT(PasswordIn("\nx", "f").error().message, HasSubstr("f: no password"));
  EXPECT_THAT(PasswordIn("gr\xfcn", "f").error().message, HasSubstr("not UTF-8"));
}

class SmallFileTest : public testing::Test {
 protected:
  SmallFileTest() { std::filesystem::create_directories(directory_); }
  ~SmallFileTest() override { std::filesystem::remove_all(directory_); }
  std::string Write(const std::string& text) const {
    std::ofstream(directory_ + "/f", std::ios::binary) << text;
    return directory_ + "/f";
  }
  const std::string directory_ = testing::TempDir() + "/small_file_test_" + std::to_string(getpid());
};

TEST_F(SmallFileTest, ReadsATokenFromASingleLine) {
  for (const std::string& saved : {"t0ken"s, "t0ken\n\n"s, " t0ken\r\n"s, "\ufefft0ken"s}) {
    EXPECT_EQ(*ReadToken(Write(saved)), "t0ken");
  }
  EXPECT_EQ(*ReadToken(Write("a s3cret phrase\n")), "a s3cret phrase");
  for (const auto& [text, why] : {std::pair(""s, "contains no token"),
                                  {"\r\n"s, "contains no token"},
                                  {"new\nold\n"s, "several lines"},
                                  {"t\xfc"s, "not UTF-8"},
                                  {"\xff\xfet\0"s, "is UTF-16"},
                                  {"t\x01x"s, "control character"}}) {
    const auto token = ReadToken(Write(text));
    ASSERT_FALSE(token.has_value()) << text;
    EXPECT_THAT(token.error().message, testing::AllOf(HasSubstr(directory_ + "/f"), HasSubstr(why)));
  }
}

TEST_F(SmallFileTest, ReportsPathAndReason) {
  EXPECT_EQ(ReadSmallFile(directory_ + "/none").error().message,
            "cannot read " + directory_ + "/none: No such file or directory");
  EXPECT_THAT(ReadSmallFile(directory_).error().message, HasSubstr("cannot read " + directory_ + ": "));
  EXPECT_THAT(ReadSmallFile(Write(std::string(2 << 20, 'x'))).error().message, HasSubstr("larger than 1 MiB"));
  EXPECT_EQ(ReadSmallFile(Write(std::string(2 << 20, 'x')), 2 << 20)->size(), 2u << 20);
}

}  // namespace
}  // namespace dynamo
