#include "tools/dynamoctl/transfer/csv_reader.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <sstream>
#include <string>
#include <vector>

namespace dynamo::ctl {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::StartsWith;

// The rows of a table with the key column "id", each with its fields in brackets, and the errors in between.
std::vector<std::string> Read(const std::string& text, CsvOptions options = {}) {
  std::istringstream in(text);
  LineReader lines(&in, "f");
  CsvReader table(&lines, options);
  if (Status found = table.FindHeader("id"); !found) return {found.error().message};
  std::vector<std::string> out, fields;
  for (;;) {
    const auto more = table.Next(&fields);
    if (more && !*more) return out;
    out.push_back(more ? fmt::format("[{}]", fmt::join(fields, "][")) : more.error().message);
    if (table.failed()) return out;
  }
}

std::string Rows(int first, int last, const std::string& rest) {
  std::string out;
  for (int i = first; i <= last; ++i) out += std::to_string(i) + rest + "\n";
  return out;
}

TEST(CsvReader, AQuoteWithinAFieldIsACharacter) {
  EXPECT_THAT(Read("id,size (\"),price\n1,24,100\n2,27\",120\n"), ElementsAre("[1][24][100]", "[2][27\"][120]"));
  EXPECT_THAT(Read("Pipes of 3\" and more\nid,size\n1,3\"\n"), ElementsAre("[1][3\"]"));
  EXPECT_THAT(Read("\"Best of\" 2026\nid,size\n1,3\n"), ElementsAre("[1][3]"));
  EXPECT_THAT(Read("id,\"size (\"\")\n of all\"\n1,3\n"), ElementsAre("[1][3]"));
}

TEST(CsvReader, TablesWithoutQuotedFieldsKeepTheirQuotes) {
  EXPECT_THAT(Read("id\tname\tjob\n1\t\"Weird Al\" Yankovic\tmusic\n2\t\"Heroes\" and more\t\"x\n"),
              ElementsAre("[1][\"Weird Al\" Yankovic][music]", "[2][\"Heroes\" and more][\"x]"));
  const std::string notes = "id,note\n" + Rows(1, 3, ",ok") + "4,\"so they say\n" + Rows(5, 499, ",ok");
  EXPECT_EQ(Read(notes + "500,\"so they say\n" + Rows(501, 1000, ",ok")).size(), 1000u);
  EXPECT_EQ(Read(notes + "500,they say so\"\n" + Rows(501, 1000, ",ok")).size(), 1000u);
}

TEST(CsvReader, AWrongQuoteTakesNoOtherRowWithIt) {
  const std::string quoted = "id,note\n1,\"a, b\"\n2,\"c, d\"\n3,\"e, f\"\n";
  EXPECT_THAT(Read(quoted + "4,\"Al\" Y\n5,g\n"),
              ElementsAre("[1][a, b]", "[2][c, d]", "[3][e, f]",
                          StartsWith("line 5: unexpected text after the closing quote"), "[5][g]"));
  EXPECT_THAT(Read(quoted + "4,\"g\n5,h\n6,i\n"),
              ElementsAre("[1][a, b]", "[2][c, d]", "[3][e, f]", "line 5: a quote is not closed", "[5][h]", "[6][i]"));
  const std::string closed = quoted + "4,\"g\n5,h\n6,i\"\n7,j\n";
  EXPECT_THAT(Read(closed),
              ElementsAre("[1][a, b]", "[2][c, d]", "[3][e, f]", HasSubstr("line 5: a quoted field ends on line 7"),
                          "[5][h]", HasSubstr("line 7: there is a quote"), "[7][j]"));
  EXPECT_THAT(Read(closed, {true, {}}),
              ElementsAre("[1][a, b]", "[2][c, d]", "[3][e, f]", "[4][g\n5,h\n6,i]", "[7][j]"));
  EXPECT_THAT(Read("id,note\n1,a\n2,\"cut o"), ElementsAre("[1][a]", "line 3: a quote is not closed"));
}

TEST(CsvReader, TextsCanHaveSeveralLines) {
  EXPECT_THAT(Read("id,address\n1,\"Ann Lee\nKiel, Germany\"\n2,\"a\n\nb, c\"\n3,\"12\"\"\n\"\n"),
              ElementsAre("[1][Ann Lee\nKiel, Germany]", "[2][a\n\nb, c]", "[3][12\"\n]"));
  EXPECT_THAT(Read("note,town,id\n\"two\nlines\",Kiel,7\n\"a,b\nc\",Bonn,8\n"),
              ElementsAre("[two\nlines][Kiel][7]", "[a,b\nc][Bonn][8]"));
}

TEST(CsvReader, ABackslashEscapesAQuoteInTablesOfDatabases) {
  EXPECT_THAT(Read("id,profile,note\nann,\"{\\\"town\\\": \\\"Bonn\\\", \\\"age\\\": 41}\",new\n"
                   "bob,{\\\"town\\\": \\\"Kiel\\\"},\"says \\\"hi\\\"\"\n"),
              ElementsAre("[ann][{\"town\": \"Bonn\", \"age\": 41}][new]", "[bob][{\"town\": \"Kiel\"}][says \"hi\"]"));
  EXPECT_THAT(Read("id,profile\nbob,{\\\"town\\\": \\\"Kiel\\\"}\n"), ElementsAre("[bob][{\"town\": \"Kiel\"}]"));
  EXPECT_THAT(Read("\"id\",\"path\"\n\"1\",\"C:\\\\a\\\nb\"\n\"2\",\\N\n"), ElementsAre("[1][C:\\a\nb]", "[2][]"));
  EXPECT_THAT(Read("id\tnote\tby\n1\ta\\tb\\nc \"d\" e\\\\\t\\N\n"), ElementsAre("[1][a\tb\nc \"d\" e\\][]"));
}

TEST(CsvReader, ABackslashIsACharacterElsewhere) {
  EXPECT_THAT(Read("id,path\n1,C:\\new\n2,\"C:\\dir\\\"\n"), ElementsAre("[1][C:\\new]", "[2][C:\\dir\\]"));
  EXPECT_THAT(Read("id,json\n1,\"{\"\"a\"\":\"\"x\\ny\"\"}\"\n"), ElementsAre("[1][{\"a\":\"x\\ny\"}]"));
  EXPECT_THAT(Read("id\tjson\n1\t{\"a\":\"say \\\"hi\\\"\"}\n"), ElementsAre("[1][{\"a\":\"say \\\"hi\\\"\"}]"));
  EXPECT_THAT(Read("id\tpath\n1\tC:\\new\n2\tC:\\Users\n"), ElementsAre("[1][C:\\new]", "[2][C:\\Users]"));
}

TEST(CsvReader, AnAmbiguousBackslashIsAQuestion) {
  const std::string table = "id\tnote\n1\ta\\nb\n";
  EXPECT_THAT(Read(table), ElementsAre(HasSubstr("line 2: the backslash could be a literal character")));
  EXPECT_THAT(Read(table, {{}, false}), ElementsAre("[1][a\\nb]"));
  EXPECT_THAT(Read(table, {{}, true}), ElementsAre("[1][a\nb]"));
}

TEST(CsvReader, BlanksBelongToAFieldUnlessTheyAlignTheTable) {
  EXPECT_THAT(Read(" id ,text\n a,  indented\n"), ElementsAre("[ a][  indented]"));
  EXPECT_THAT(Read("id, name, town\n1, Ann , \"Kiel, D\"\n"), ElementsAre("[1][Ann][Kiel, D]"));
  EXPECT_THAT(Read(" id | name\n  1 | Ann\n"), ElementsAre("[1][Ann]"));
}

TEST(CsvReader, CountsShortRows) {
  std::istringstream in("id,name,remark\n1,a\n2,b,c\n3,d\n4,e,f,,\n");
  LineReader lines(&in, "f");
  CsvReader table(&lines);
  ASSERT_TRUE(table.FindHeader("id"));
  std::vector<std::string> fields;
  while (table.Next(&fields).value()) EXPECT_EQ(fields.size(), 3u);
  EXPECT_EQ(table.short_rows(), 2u);
  EXPECT_EQ(table.first_short_line(), 2u);
}

TEST(CsvReader, ALineThatIsNotUtf8EndsTheTable) {
  EXPECT_THAT(Read("id,name\n1,Kiel\n2,K\xf6ln\n3,a\n"), ElementsAre(StartsWith("f:3 is not UTF-8")));
  // Behind the part that shows the dialect, and within a field whose lines must not become rows.
  const std::string first = "id,name\n" + Rows(1, 4200, "," + std::string(1000, 'x'));
  const std::vector<std::string> rows = Read(first + "a,\"Kiel\nb,Bonn\nK\xf6ln\"\nc,Ulm\n");
  EXPECT_EQ(rows.size(), 4201u);
  EXPECT_THAT(rows.back(), StartsWith("f:4204 is not UTF-8"));
}

// Longer than the part that shows the dialect.
TEST(CsvReader, ReadsLargeTables) {
  std::string text = "id,note\n";
  while (text.size() < (4u << 20) + 100'000) text += "1,\"" + std::string(1000, 'x') + "\n\"\"\"\n";
  const size_t rows = text.size() / 1010;
  const std::vector<std::string> read = Read(text + "2,\"a\" b\n3,c\n");
  EXPECT_NEAR(static_cast<double>(read.size()), static_cast<double>(rows), 20);
  EXPECT_EQ(read.back(), "[3][c]");
  EXPECT_EQ(read.front(), "[1][" + std::string(1000, 'x') + "\n\"]");
  EXPECT_THAT(read[read.size() - 2], HasSubstr("unexpected text after"));
}

}  // namespace
}  // namespace dynamo::ctl
