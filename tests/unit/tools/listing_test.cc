// The commands keys, buckets and count.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/resource.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <string>
#include <string_view>
#include <vector>

#include "tests/unit/tools/fake_store.h"
#include "tests/unit/tools/scripted_node.h"
#include "tools/dynamoctl/listing_parser.h"
#include "tools/dynamoctl/name_list.h"

namespace dynamo::ctl {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

// Parses `text` in pieces of this size.
Status ParseInPieces(std::string_view text, size_t size, std::vector<std::string>* names) {
  ListingParser parser([names](std::string_view name) { names->emplace_back(name); });
  for (; !text.empty(); text.remove_prefix(std::min(size, text.size()))) parser.Add(text.substr(0, size));
  return parser.Finish(/*complete=*/true);
}

TEST(ListingParser, AcceptsDocumentsThatAreDividedAnywhere) {
  for (size_t size = 1; size < 70; ++size) {
    std::vector<std::string> names;
    const Status parsed =
        ParseInPieces("{\"keys\":[]}\n{\"keys\":[\"a}\\u00f6\",\"\xff\"]}{\"buckets\":[\"c\"]} ", size, &names);
    EXPECT_TRUE(parsed) << size;
    EXPECT_THAT(names, ElementsAre("a}ö", "\xff", "c"));
  }
}

TEST(ListingParser, ReportsErrorsAndTruncatedListings) {
  std::vector<std::string> names;
  const Status stopped = ParseInPieces("{\"keys\":[\"a\"]}{\"error\":\"timeout\"}", 9, &names);
  ASSERT_FALSE(stopped);
  EXPECT_EQ(stopped.error().code, Errc::kUnavailable);
  EXPECT_THAT(stopped.error().message, HasSubstr("timeout"));
  const std::string page = R"({"percent_encoded_names":true,"keys":["a"]})";
  for (const std::string& cut : {std::string(), page, page.substr(0, 40)}) {
    const Status parsed = ParseInPieces(cut, 5, &names);
    ASSERT_FALSE(parsed) << cut;
    EXPECT_EQ(parsed.error().code, Errc::kUnavailable);
  }
  EXPECT_TRUE(ParseInPieces(page + R"({"percent_encoded_names":true,"keys":[]})", 5, &names));
  for (const char* wrong : {"[]", "{\"keys\":[1]}", "<html>"}) {
    const Status parsed = ParseInPieces(wrong, 5, &names);
    ASSERT_FALSE(parsed) << wrong;
    EXPECT_EQ(parsed.error().code, Errc::kCorrupt);
  }
}

TEST(NameList, TellsWhyItsFileCannotBeWritten) {
  NameList names;
  rlimit before{};
  ASSERT_EQ(::getrlimit(RLIMIT_FSIZE, &before), 0);
  const rlimit small{1000, before.rlim_max};
  const auto handler = std::signal(SIGXFSZ, SIG_IGN);
  ASSERT_EQ(::setrlimit(RLIMIT_FSIZE, &small), 0);
  for (int i = 0; i < 10'000; ++i) names.Add("name");
  ::setrlimit(RLIMIT_FSIZE, &before);
  std::signal(SIGXFSZ, handler);
  errno = EAGAIN;  // As reading from the node leaves it.
  const Status used = names.ForEach([](const std::string&) { return Status(); });
  ASSERT_FALSE(used);
  EXPECT_THAT(used.error().message, HasSubstr("File too large"));
}

class ListingCommandsTest : public ::testing::Test {
 protected:
  ListingCommandsTest() {
    for (const char* key : {"ann", "b\\o\nb", "köln\x7f"})
      store_.objects[{"siblings", "carts", key}] = {FakeStore::Sibling()};
    store_.objects[{"siblings", "lists", "one"}] = {FakeStore::Sibling()};
    store_.objects[{"default", "carts", "other"}] = {FakeStore::Sibling()};
  }
  Outcome Run(std::vector<std::string> arguments) {
    arguments.insert(arguments.end(), {"--http", store_.endpoint()});
    return Ctl(arguments);
  }

  FakeStore store_;
};

TEST_F(ListingCommandsTest, PrintsOneNameALine) {
  EXPECT_EQ(Run({"keys", "carts"}).out, "other\n");
  EXPECT_EQ(Run({"keys", "carts", "--type", "siblings"}).out, "ann\nb\\\\o\\nb\nköln\\x7f\n");
  EXPECT_EQ(Run({"keys", "carts", "--type", "siblings", "-o", "json"}).out,
            "{\"keys\":[\"ann\",\"b\\\\o\\nb\",\"köln\x7f\"]}\n");
  EXPECT_EQ(Run({"buckets", "--type", "siblings"}).out, "carts\nlists\n");
  EXPECT_EQ(Run({"buckets", "-o", "json"}).out, "{\"buckets\":[\"carts\"]}\n");
  EXPECT_EQ(Run({"keys", "none", "-o", "json"}).out, "{\"keys\":[]}\n");
  EXPECT_THAT(Run({"keys", "none"}).err, HasSubstr("The bucket none of the type default has no keys"));
  EXPECT_EQ(Run({"keys", ""}).code, 2);
}

TEST_F(ListingCommandsTest, ListsNamesOfAnyBytes) {
  store_.objects[{"default", "any", "%41+\xff"}] = {FakeStore::Sibling()};
  for (const bool is_riak : {false, true}) {
    store_.is_riak = is_riak;
    EXPECT_EQ(Run({"keys", "any"}).out, "%41+\\xff\n") << is_riak;
    // Riak would end the list after a minute.
    EXPECT_EQ(store_.listing_timeouts, std::set<std::string>{"86400000"});
    EXPECT_EQ(Run({"keys", "any", "-o", "json"}).out, "{\"keys\":[{\"base64\":\"JTQxK/8=\"}]}\n") << is_riak;
  }
}

TEST_F(ListingCommandsTest, ListsPlainNamesOfAServerThatRejectsTheParameter) {
  ScriptedNode node;
  node.server.Get(".*", [](const httplib::Request& request, httplib::Response& response) {
    if (request.has_param("percent_encoded_names")) {
      response.status = 400;
      return response.set_content("unknown query parameter\n", "text/plain");
    }
    response.set_content(R"({"keys":["%41"]})", "application/json");
  });
  EXPECT_EQ(Ctl({"keys", "carts", "--http", node.endpoint()}).out, "%41\n");
}

TEST_F(ListingCommandsTest, CountsABucketOrAll) {
  EXPECT_EQ(Run({"count", "carts", "--type", "siblings"}).out, "3\n");
  EXPECT_EQ(Run({"count", "carts", "--type", "siblings", "-o", "json"}).out, "{\"keys\":3}\n");
  EXPECT_EQ(Run({"count", "--type", "siblings"}).out, "BUCKET  KEYS\ncarts   3\nlists   1\n");
  EXPECT_EQ(Run({"count", "--type", "siblings", "-o", "json"}).out,
            R"({"keys":4,"buckets":[{"bucket":"carts","keys":3},{"bucket":"lists","keys":1}]})"
            "\n");
}

TEST_F(ListingCommandsTest, DoesNotTakeATypeAndABucketForAnEmptyBucket) {
  for (const char* command : {"count", "keys"}) {
    const Outcome outcome = Run({command, "siblings/carts"});
    EXPECT_EQ(outcome.code, 2) << command;
    EXPECT_EQ(outcome.out, "");
    EXPECT_THAT(outcome.err, HasSubstr("--type siblings carts"));
  }
  store_.missing_types.insert("logs");
  EXPECT_EQ(Run({"count", "logs/2027"}).out, "0\n");
  store_.objects[{"default", "siblings/carts", "one"}] = {FakeStore::Sibling()};
  EXPECT_EQ(Run({"count", "siblings/carts"}).out, "1\n");
}

TEST_F(ListingCommandsTest, AlignsColumnsByCharacters) {
  store_.objects[{"default", "köln 1", "one"}] = {FakeStore::Sibling()};
  EXPECT_EQ(Run({"count"}).out, "BUCKET  KEYS\ncarts   1\nköln 1  1\n");
}

TEST_F(ListingCommandsTest, PrintsNothingOfAnIncompleteListing) {
  ScriptedNode node;
  node.server.Get(".*", [](const httplib::Request&, httplib::Response& response) {
    response.set_content(R"({"keys":["a"]}{"error":"too few nodes"})", "application/json");
  });
  const Outcome part = Ctl({"keys", "carts", "--http", node.endpoint()});
  EXPECT_EQ(part.code, 1);
  EXPECT_EQ(part.out, "");
  EXPECT_THAT(part.err, HasSubstr("too few nodes"));
}

}  // namespace
}  // namespace dynamo::ctl
