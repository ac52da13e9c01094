#include "common/base/text.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

namespace dynamo {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

TEST(Words, TrimsWhiteSpace) {
  for (const char* text : {"halle", " halle", "halle ", "halle\r", "halle\r\n", "\thalle\t", "halle\u00a0",
                           "\ufeffhalle", "\u3000halle\u200b\u202f"}) {
    EXPECT_EQ(Trimmed(text), "halle") << text;
    EXPECT_EQ(*ReadWord(text), "halle") << text;
  }
  EXPECT_EQ(Trimmed(" a b "), "a b");
  EXPECT_EQ(Trimmed(" \r\n\u00a0"), "");
  EXPECT_EQ(*ReadWord("M\u00fcnchen"), "M\u00fcnchen");
  EXPECT_EQ(Trimmed("\xa0"), "\xa0");  // A no-break space of Windows-1252: not UTF-8.
}

TEST(Words, RejectsInvalidUtf8AndControlCharacters) {
  EXPECT_THAT(ReadWord("M\xfcnchen").error().message, HasSubstr("not UTF-8: byte 0xfc"));
  EXPECT_THAT(ReadWord("cut\xc3").error().message, HasSubstr("not UTF-8: byte 0xc3"));
  EXPECT_THAT(ReadWord("a\nb").error().message, HasSubstr("control character: 0x0a"));
  EXPECT_THAT(ReadWord("a\x1b[31m").error().message, HasSubstr("control character: 0x1b"));
}

TEST(Words, RemovesSurroundingQuotes) {
  for (const char* text : {"\"/store\"", "'/store'", "\u201c/store\u201d", "\u201e/store\u201c", " \" /store \"\r"}) {
    EXPECT_EQ(*ReadUnquoted(text), "/store") << text;
  }
  EXPECT_EQ(*ReadUnquoted("\"\""), "");
  EXPECT_EQ(*ReadUnquoted("\""), "\"");
  EXPECT_EQ(*ReadUnquoted("a \"b\""), "a \"b\"");
}

TEST(Words, CountsInSingularAndPlural) {
  EXPECT_EQ(CountText(0, "key"), "0 keys");
  EXPECT_EQ(CountText(1, "key"), "1 key");
  EXPECT_EQ(CountText(1, "leaf", "leaves"), "1 leaf");
  EXPECT_EQ(CountText(2, "leaf", "leaves"), "2 leaves");
}

TEST(Words, ComparesWithoutCase) {
  EXPECT_TRUE(SameWord("INFO", "info"));
  EXPECT_TRUE(SameWord("", ""));
  EXPECT_FALSE(SameWord("info", "inf"));
  EXPECT_FALSE(SameWord("[", "{"));
}

TEST(Words, ReplacesOnlyInvalidUtf8) {
  EXPECT_EQ(ReplaceInvalidUtf8("{\"name\":\"M\u00fcnchen\"}"), "{\"name\":\"M\u00fcnchen\"}");
  EXPECT_EQ(ReplaceInvalidUtf8("{\"name\":\"M\xfcnchen\"}"), "{\"name\":\"M\ufffdnchen\"}");
  EXPECT_EQ(ReplaceInvalidUtf8("\xff\xfe"), "\ufffd\ufffd");
  EXPECT_EQ(FindInvalidUtf8(ReplaceInvalidUtf8("a\xe2\x82")), std::string::npos);
}

TEST(Words, KeepsTheEmptyValueOfAFlag) {
  EXPECT_THAT(SplitEmptyFlags({"--name=", "--tls-admin=required", "put", "a=", "--", "--x="}),
              ElementsAre("--name", "", "--tls-admin=required", "put", "a=", "--", "--x="));
}

TEST(Base64, MatchesTheExamplesOfTheRfc) {
  EXPECT_EQ(Base64Encode(""), "");
  EXPECT_EQ(Base64Encode("f"), "Zg==");
  EXPECT_EQ(Base64Encode("fo"), "Zm8=");
  EXPECT_EQ(Base64Encode("foo"), "Zm9v");
  EXPECT_EQ(Base64Encode("foobar"), "Zm9vYmFy");
}

RC_GTEST_PROP(Base64, DecodesWhatItEncoded, (const std::string& data)) {
  RC_ASSERT(Base64Decode(Base64Encode(data)) == data);
}

TEST(Base64, RejectsNonCanonicalInput) {
  for (const char* bad : {"Z", "Zg", "Zg=", "Zg==Zg==", "Zh==", "Z g==", "====", "Zm9v\n", "Zm9-"}) {
    EXPECT_FALSE(Base64Decode(bad).has_value()) << bad;
  }
}

TEST(PercentEncoding, EncodesAllButUnreservedCharacters) {
  EXPECT_EQ(PercentEncode("azAZ09-_.~"), "azAZ09-_.~");
  EXPECT_EQ(PercentEncode("a b/c+\u00fc\n"), "a%20b%2Fc%2B%C3%BC%0A");
}

TEST(PercentEncoding, DecodesAnyByte) {
  std::string bytes;
  for (int byte = 0; byte < 256; ++byte) bytes += static_cast<char>(byte);
  EXPECT_EQ(PercentDecode(PercentEncode(bytes)), bytes);
  EXPECT_EQ(PercentDecode("%2f%2F"), "//");
}

TEST(PercentEncoding, DecodesPlusOnRequest) {
  EXPECT_EQ(PercentDecode("a+b"), "a b");
  EXPECT_EQ(PercentDecode("a+b", /*plus_is_space=*/false), "a+b");
}

TEST(PercentEncoding, KeepsPercentWithoutTwoDigits) {
  for (const char* text : {"%", "100%", "%2", "%g0", "%0g"}) EXPECT_EQ(PercentDecode(text), text);
}

}  // namespace
}  // namespace dynamo
