// The commands export and import, between stores and files.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/stat.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <sstream>
#include <string>
#include <thread>
#include <vector>

#include "tests/lib/temporary_directory.h"
#include "tests/unit/tools/fake_store.h"
#include "tests/unit/tools/scripted_node.h"

namespace dynamo::ctl {
namespace {

using ::testing::HasSubstr;
using Siblings = std::multiset<FakeStore::Sibling>;

FakeStore::Sibling Text(const std::string& data) { return {"text/plain", data, {}}; }

class TransferTest : public ::testing::Test {
 protected:
  Outcome Export(const std::vector<std::string>& more) { return At(from_, "export", more, ""); }
  Outcome Import(const std::vector<std::string>& more, const std::string& input = "") {
    return At(to_, "import", more, input);
  }
  std::string File(const std::string& name) const { return directory_.path() + "/" + name; }
  static std::string Contents(const std::string& path) {
    std::ifstream in(path, std::ios::binary);
    return {std::istreambuf_iterator<char>(in), {}};
  }

  TemporaryDirectory directory_;
  FakeStore from_, to_;

 private:
  static Outcome At(const FakeStore& store, const char* command, const std::vector<std::string>& more,
                    const std::string& input) {
    std::vector<std::string> arguments{command, "--http", store.endpoint(), "--admin", store.endpoint()};
    if (std::ranges::find(more, "--retry-seconds") == more.end()) {
      arguments.insert(arguments.end(), {"--retry-seconds", "0"});
    }
    arguments.insert(arguments.end(), more.begin(), more.end());
    return Ctl(arguments, input);
  }
};

TEST_F(TransferTest, AnExportBringsEverythingToAnotherStore) {
  from_.allow_mult["default/shared"] = true;
  from_.objects[{"default", "shared", "a/b"}] = {Text("milk"), Text("eggs")};
  from_.objects[{"siblings", "carts", "ann/2 +%"}] = {
      {"image/png", "\xff\r\n\x01", {{"X-Riak-Meta-Color", "red, or blue"}}}};
  from_.data[{"counters", "pages", "home"}] = -5;
  ASSERT_EQ(Export({File("all")}).out, "Exported 3 objects to " + File("all") + "\n");
  EXPECT_FALSE(std::filesystem::exists(File("all.incomplete")));
  EXPECT_EQ(Import({File("all")}).out, "Imported 3 objects\n");
  EXPECT_EQ(to_.objects.at({"default", "shared", "a/b"}), from_.objects.at({"default", "shared", "a/b"}));
  const Siblings& ann = to_.objects.at({"siblings", "carts", "ann/2 +%"});
  EXPECT_EQ(ann.begin()->data, "\xff\r\n\x01");
  EXPECT_EQ(ann.begin()->metadata.size(), 1u);
  EXPECT_EQ(to_.data, from_.data);
  EXPECT_TRUE(to_.allow_mult.at("default/shared"));
}

TEST_F(TransferTest, NamesCanHaveAnyBytes) {
  from_.objects[{"siblings", "b\xff", "%41+\xc3"}] = {Text("milk")};
  const Outcome exported = Export({});
  EXPECT_EQ(exported.code, 0) << exported.err;
  EXPECT_EQ(Import({"-"}, exported.out).out, "Imported 1 object\n");
  EXPECT_EQ(to_.objects, from_.objects);
  to_.objects.clear();
  EXPECT_EQ(Import({"http://" + from_.endpoint(), "--type", "siblings"}).out, "Imported 1 object\n");
  EXPECT_EQ(to_.objects, from_.objects);
}

TEST_F(TransferTest, ARepeatedImportWritesNothing) {
  from_.objects[{"siblings", "carts", "ann"}] = {Text("milk"), Text("eggs")};
  from_.objects[{"siblings", "carts", "bob"}] = {Text("tea")};
  from_.data[{"counters", "pages", "home"}] = 5;
  from_.data[{"sets", "carts", "ann"}] = boost::json::array{"a", "b"};
  const std::string text = Export({"--type", "siblings"}).out + Export({"--type", "counters"}).out;
  for (const char* existing : {"keep", "add", "replace"}) {
    EXPECT_EQ(Import({"-", "--existing", existing}, text).code, 0);
    EXPECT_EQ(to_.objects, from_.objects) << existing;
    EXPECT_EQ(to_.data.at({"counters", "pages", "home"}), 5) << existing;
  }
}

TEST_F(TransferTest, AnInterruptedImportIsCompleted) {
  from_.objects[{"siblings", "carts", "ann"}] = {Text("milk"), Text("eggs")};
  to_.objects[{"siblings", "carts", "ann"}] = {Text("eggs")};
  EXPECT_EQ(Import({"-"}, Export({"--type", "siblings"}).out).out, "Imported 1 object\n");
  EXPECT_EQ(to_.objects, from_.objects);
}

TEST_F(TransferTest, AnExistingObjectIsKeptReplacedOrGetsASibling) {
  const FakeStore::Key ann{"siblings", "carts", "ann"}, set{"sets", "carts", "ann"}, home{"counters", "pages", "home"};
  from_.objects[ann] = {Text("milk")};
  from_.data = {{set, boost::json::array{"a", "b"}}, {home, 5}};
  std::string text = Export({"--type", "siblings"}).out;
  text += Export({"--type", "sets"}).out + Export({"--type", "counters"}).out;
  const auto import = [&](const char* existing) {
    to_.objects[ann] = {Text("tea")};
    to_.data = {{set, boost::json::array{"b", "c"}}, {home, 7}};
    return Import({"-", "--existing", existing}, text).out;
  };
  EXPECT_EQ(import("keep"), "Imported 0 objects; 3 have another value and keep it (see --existing)\n");
  EXPECT_EQ(to_.objects[ann], Siblings{Text("tea")});
  EXPECT_EQ(import("add"), "Imported 2 objects; 1 has another value and keeps it (see --existing)\n");
  EXPECT_EQ(to_.objects[ann], (Siblings{Text("tea"), Text("milk")}));
  EXPECT_EQ(to_.data[set], (boost::json::array{"b", "c", "a"}));
  EXPECT_EQ(import("replace"), "Imported 3 objects\n");
  EXPECT_EQ(to_.objects[ann], Siblings{Text("milk")});
  EXPECT_EQ(to_.data[set], (boost::json::array{"b", "a"}));
  EXPECT_EQ(to_.data[home], 5);
}

TEST_F(TransferTest, SiblingsAreNotLostInABucketWithoutThem) {
  from_.objects[{"siblings", "carts", "ann"}] = {Text("milk"), Text("eggs")};
  const Outcome refused = Import({"-", "--into", "default"}, Export({"--type", "siblings", "--bucket", "carts"}).out);
  EXPECT_EQ(refused.code, 0) << refused.err;  // The bucket's properties were imported before.
  EXPECT_THAT(refused.err, HasSubstr(R"(default/carts gets these properties from the import: {"allow_mult":true})"));
  to_.allow_mult["default/lists"] = false;
  to_.objects[{"default", "lists", "ann"}] = {Text("tea")};
  const Outcome added = Import({"-", "--into", "default/lists", "--existing", "add", "--key", "id", "--value", "list"},
                               "id,list\nann,milk\n");
  EXPECT_EQ(added.code, 1);
  EXPECT_THAT(added.err, HasSubstr("line 2: default/lists/ann: the object would have siblings"));
  EXPECT_EQ(to_.objects.at({"default", "lists", "ann"}), Siblings{Text("tea")});
}

TEST_F(TransferTest, SiblingsDoNotEnterAConsistentTypeAndAreNamed) {
  // More than the failures that stop an import which has written nothing.
  for (int key = 0; key < 120; ++key)
    from_.objects[{"siblings", "carts", "a" + std::to_string(key)}] = {Text("milk"), Text("eggs")};
  from_.objects[{"siblings", "carts", "bob"}] = {Text("tea")};
  const Outcome imported = Import({"-", "--into", "seats"}, Export({"--type", "siblings"}).out);
  EXPECT_EQ(imported.code, 1);
  EXPECT_EQ(imported.out, "Imported 1 object; 120 failed\n");
  EXPECT_THAT(imported.err, HasSubstr("seats/carts/a119: not imported: the object would have siblings"));
  EXPECT_EQ(to_.objects.size(), 1u);
  EXPECT_TRUE(to_.allow_mult.empty());
}

TEST_F(TransferTest, ABucketThatLeavesAConsistentTypeKeepsSiblings) {
  from_.objects[{"seats", "carts", "bob"}] = {Text("tea")};
  EXPECT_EQ(Import({"-", "--into", "siblings"}, Export({"--type", "seats"}).out).out, "Imported 1 object\n");
  EXPECT_TRUE(to_.allow_mult.empty());
}

TEST_F(TransferTest, ReplacesAConsistentKeyThatAClientWritesMeanwhile) {
  const FakeStore::Key bob{"seats", "carts", "bob"};
  from_.objects[bob] = {Text("tea")};
  to_.objects[bob] = {Text("milk")};
  to_.contexts_are_outdated = true;
  EXPECT_EQ(Import({"-", "--existing", "replace"}, Export({"--type", "seats"}).out).out, "Imported 1 object\n");
  EXPECT_EQ(to_.objects, from_.objects);
}

TEST_F(TransferTest, TheAdviceForAMissingConsistentTypeNamesItsPolicy) {
  from_.n_val = 5;
  from_.objects[{"seats", "carts", "bob"}] = from_.objects[{"default", "100", "bob"}] = {Text("tea")};
  to_.missing_types = {"seats", "redis-consistent"};
  EXPECT_THAT(Import({"-"}, Export({"--type", "seats"}).out).err,
              HasSubstr("dynamoctl type create seats --policy consistent --n 5\n"));
  EXPECT_THAT(Import({"-", "--into", "redis-consistent"}, Export({"--type", "default"}).out).err,
              HasSubstr("dynamoctl type create redis-consistent --policy consistent\n"));
  EXPECT_THAT(Import({"-", "--into", "redis-consistent/100", "--key", "id"}, "id,a\n1,2\n").err,
              HasSubstr("dynamoctl type create redis-consistent --policy consistent\n"));
}

TEST_F(TransferTest, ObjectsThatCannotBeReadAreNamed) {
  from_.objects[{"siblings", "carts", "ann"}] = {Text("milk")};
  from_.objects[{"siblings", "carts", "bob"}] = {Text("eggs")};
  from_.status["/types/siblings/buckets/carts/keys/ann"] = 500;
  const Outcome part = Export({File("part"), "--type", "siblings"});
  EXPECT_EQ(part.code, 1);
  EXPECT_THAT(part.err, HasSubstr("siblings/carts/ann: out of order"));
  EXPECT_THAT(part.err, HasSubstr("1 object could not be read"));
  EXPECT_FALSE(std::filesystem::exists(File("part")));
  EXPECT_THAT(Contents(File("part.incomplete")), HasSubstr("eggs"));
}

TEST_F(TransferTest, AListingWithoutAMajorityIsNotTakenForAllKeys) {
  from_.objects[{"siblings", "carts", "ann"}] = {Text("milk")};
  from_.no_majority = true;
  const auto expect = [](int code, const Outcome& outcome) {
    EXPECT_EQ(outcome.code, code);
    EXPECT_THAT(outcome.err, HasSubstr("the listing may be incomplete"));
  };
  expect(1, Export({File("part"), "--type", "siblings", "--bucket", "carts"}));
  EXPECT_THAT(Contents(File("part.incomplete")), HasSubstr("milk"));
  expect(1, Export({"--type", "sets"}));
  expect(1, Import({"http://" + from_.endpoint(), "--type", "siblings"}));
  EXPECT_EQ(to_.objects, from_.objects);
  const Outcome keys = Ctl({"keys", "carts", "--type", "siblings", "--http", from_.endpoint()});
  expect(1, keys);
  EXPECT_EQ(keys.out, "ann\n");
  expect(1, Ctl({"count", "carts", "--type", "siblings", "--http", from_.endpoint()}));
  for (const char* command : {"buckets", "count"})
    expect(1, Ctl({command, "--type", "siblings", "--http", from_.endpoint()}));
  expect(2, Ctl({"delete", "--bucket", "carts", "--type", "siblings", "--http", from_.endpoint()}));
  expect(1, Ctl({"delete", "--bucket", "carts", "--type", "siblings", "--yes", "--http", from_.endpoint()}));
  EXPECT_TRUE(from_.objects.empty());
}

TEST_F(TransferTest, AListedKeyIsExportedAlthoughMostOwnersStillHaveItsTombstone) {
  from_.objects[{"siblings", "carts", "ann"}] = {Text("milk")};
  from_.majority_has_tombstones = true;
  EXPECT_THAT(Export({"--type", "siblings"}).out, HasSubstr("milk"));
}

TEST_F(TransferTest, AnImportTellsOfObjectsThatRedisClientsCannotRead) {
  from_.objects[{"default", "sessions", "ann"}] = {Text("milk")};
  EXPECT_THAT(Import({"-", "--into", "redis"}, Export({"--type", "default"}).out).err,
              HasSubstr("Redis clients cannot read the bucket sessions"));
  EXPECT_THAT(Import({"-"}, R"({"type":"redis","bucket":"0","key":"k","siblings":[{"value":"1"}]})").err,
              HasSubstr("Redis clients cannot read the bucket %30"));
}

TEST_F(TransferTest, AnExportGoesOnAfterAnObjectWithoutAQuorum) {
  from_.objects[{"siblings", "carts", "ann"}] = {Text("milk")};
  from_.objects[{"siblings", "carts", "bob"}] = {Text("eggs")};
  from_.status["/types/siblings/buckets/carts/keys/ann"] = 503;
  from_.failure_text = "R-value unsatisfied: 1/2\n";
  const Outcome part = Export({"--type", "siblings"});
  EXPECT_EQ(part.code, 1);
  EXPECT_THAT(part.err, HasSubstr("siblings/carts/ann: R-value unsatisfied"));
  EXPECT_THAT(part.out, HasSubstr("eggs"));
}

TEST_F(TransferTest, AnImportGoesOnAfterAnObjectWithoutAQuorumAndCountsWhatItHasWritten) {
  for (const char* key : {"ann", "bob"}) from_.objects[{"siblings", "carts", key}] = {Text("milk")};
  const std::string text = Export({"--type", "siblings"}).out;
  to_.status["/types/siblings/buckets/carts/keys/ann"] = 503;
  for (const char* failure : {"R-value unsatisfied: 1/2\n", "{r_val_unsatisfied,2,1} too few replicas\n"}) {
    to_.failure_text = failure;
    to_.objects.clear();
    const Outcome part = Import({"-"}, text);
    EXPECT_EQ(part.code, 1);
    EXPECT_EQ(part.out, "Imported 1 object; 1 failed\n");
  }
}

// As root, a device that is replaced by a file is lost to all programs.
TEST_F(TransferTest, AnExportLeavesLinksPipesAndDevicesInPlace) {
  from_.objects[{"siblings", "carts", "ann"}] = {Text("milk")};
  std::filesystem::create_symlink("large", File("link"));
  ASSERT_EQ(::mkfifo(File("pipe").c_str(), 0600), 0);
  for (int i = 0; i < 2; ++i) {  // The link leads to nothing, then to a file.
    EXPECT_EQ(Export({File("link"), "--type", "siblings"}).code, 0);
    EXPECT_TRUE(std::filesystem::is_symlink(File("link")));
    EXPECT_THAT(Contents(File("large")), HasSubstr("milk"));
  }
  std::string read;
  std::thread reader([&] { read = Contents(File("pipe")); });
  EXPECT_EQ(Export({File("pipe"), "--type", "siblings"}).code, 0);
  reader.join();
  EXPECT_THAT(read, HasSubstr("milk"));
  EXPECT_TRUE(std::filesystem::is_fifo(File("pipe")));
}

TEST_F(TransferTest, OneMessageHasTheCommandsForAllMissingTypes) {
  from_.objects[{"siblings", "carts", "ann"}] = {Text("milk")};
  from_.data[{"counters", "pages", "home"}] = 5;
  from_.n_val = 5;
  to_.missing_types = {"counters", "siblings"};
  const std::string text = Export({}).out;
  const Outcome refused = Import({"-"}, text);
  EXPECT_EQ(refused.code, 1);
  EXPECT_THAT(refused.err, HasSubstr("\n  dynamoctl type create counters --datatype counter --n 5\n"
                                     "  dynamoctl type create siblings --n 5\n"));
  EXPECT_EQ(to_.writes, 0);
  // An export of an earlier release does not list its types.
  const std::string old = "{\"format\":\"dynamo-export\",\"version\":1}" + text.substr(text.find('\n'));
  to_.missing_types = {"counters"};
  EXPECT_THAT(Import({"-"}, old).err, HasSubstr("\n  dynamoctl type create counters --datatype counter\n"));
  EXPECT_THAT(Import({"http://" + from_.endpoint(), "--type", "counters"}).err,
              HasSubstr("dynamoctl type create counters --datatype counter --n 5\n"));
  to_.missing_types.clear();
  EXPECT_EQ(Import({"-"}, text).out, "Imported 2 objects\n");
}

TEST_F(TransferTest, TheTypesMustBeThoseOfTheSameCluster) {
  from_.node_id = "1";
  to_.node_id = "2";
  const Outcome mixed = Ctl({"export", "--http", from_.endpoint(), "--admin", to_.endpoint()});
  EXPECT_EQ(mixed.code, 2);
  EXPECT_THAT(mixed.err, HasSubstr("belong to different clusters"));
  EXPECT_EQ(Export({}).code, 0);
}

TEST_F(TransferTest, OutputThatCannotBeWrittenIsAnError) {
  for (const size_t bytes : {1u, 100'000u}) {  // Less and more than a stream buffers.
    from_.objects[{"default", "carts", "ann"}] = {Text(std::string(bytes, 'x'))};
    for (const char* command : {"export", "count"}) {
      std::istringstream in;
      std::ofstream full("/dev/full");
      std::ostringstream err;
      EXPECT_EQ(ctl::Run({command, "--http", from_.endpoint(), "--admin", from_.endpoint()}, in, full, err), 1);
      EXPECT_THAT(err.str(), HasSubstr("No space left on device")) << command << bytes;
    }
  }
}

TEST_F(TransferTest, ANodeThatDoesNotAnswerEndsBothWithAdvice) {
  from_.objects[{"siblings", "carts", "ann"}] = {Text("milk")};
  const std::string text = Export({"--type", "siblings"}).out;
  from_.status["/types/siblings/buckets/carts/keys/ann"] = 503;
  EXPECT_THAT(Export({"--type", "siblings"}).err, HasSubstr("the export is incomplete: out of order"));
  to_.status["/types/siblings/buckets/carts/keys/ann"] = 503;
  const Outcome stopped = Import({"-"}, text);
  EXPECT_EQ(stopped.code, 1);
  EXPECT_THAT(stopped.err, HasSubstr("siblings/carts/ann: out of order"));
  EXPECT_THAT(stopped.err, HasSubstr("Run the same command again"));
}

TEST_F(TransferTest, ANodeThatReturnsIsWaitedFor) {
  from_.objects[{"siblings", "carts", "ann"}] = {Text("milk")};
  from_.unavailable = 2;
  to_.unavailable = 2;
  const Outcome read = Export({"--type", "siblings", "--retry-seconds", "60"});
  EXPECT_EQ(read.code, 0) << read.err;
  EXPECT_EQ(Import({"-", "--retry-seconds", "60"}, read.out).code, 0);
  EXPECT_EQ(to_.objects, from_.objects);
}

TEST_F(TransferTest, AnIncompleteFileIsReported) {
  from_.objects[{"siblings", "carts", "ann"}] = {Text("milk")};
  std::string text = Export({"--type", "siblings"}).out;
  text.erase(text.rfind('\n', text.size() - 2) + 1);
  const Outcome part = Import({"-"}, text);
  EXPECT_EQ(part.code, 1);
  EXPECT_THAT(part.err, HasSubstr("the file is incomplete"));
  EXPECT_EQ(to_.objects, from_.objects);
}

TEST_F(TransferTest, MissingLinesOfAnExportAreReported) {
  from_.objects[{"siblings", "carts", "ann"}] = {Text("milk")};
  from_.objects[{"siblings", "carts", "bob"}] = {Text("eggs")};
  const std::string text = Export({"--type", "siblings"}).out;
  std::string without_ann, only_ann;
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);)
    (line.find("milk") != std::string::npos ? only_ann : without_ann) += line + "\n";
  const Outcome edited = Import({"-"}, without_ann);
  EXPECT_EQ(edited.code, 1);
  EXPECT_THAT(edited.err, HasSubstr("it has 1 object, but had 2 when it was written"));
  const Outcome part = Import({"-"}, only_ann);
  EXPECT_EQ(part.code, 0);
  EXPECT_THAT(part.err, HasSubstr("it was treated as part of an export"));
  EXPECT_EQ(to_.objects, from_.objects);
  EXPECT_EQ(Import({"-"}, text + text).code, 0);
  EXPECT_THAT(Import({"-", "--bucket", "cart"}, text).err,
              HasSubstr("No objects in the file match --type and --bucket"));
  EXPECT_THAT(Import({"-", "--bucket", "carts"}, text).err, ::testing::Not(HasSubstr("No objects")));
  EXPECT_EQ(Import({"-"}, text.substr(0, text.rfind("{\"obj")) + text).code, 1);
  EXPECT_THAT(Import({"-"}, "{\n  \"format\": \"dynamo-export\"\n}\n").err, HasSubstr("jq -c"));
}

TEST_F(TransferTest, WrongLinesAreNamedAndTheOthersImported) {
  from_.objects[{"siblings", "carts", "ann"}] = {Text("milk")};
  std::string text = Export({"--type", "siblings"}).out;
  text.insert(text.find('\n') + 1, "{\"type\":\"siblings\"}\n{\n\xf6\n");
  const Outcome part = Import({"-"}, text);
  EXPECT_EQ(part.code, 1);
  EXPECT_THAT(part.err, HasSubstr("line 2: \"bucket\" is missing"));
  EXPECT_THAT(part.err, HasSubstr("line 3: expected one JSON document per line"));
  EXPECT_THAT(part.err, HasSubstr("standard input:4 is not UTF-8"));
  EXPECT_EQ(to_.objects, from_.objects);
  EXPECT_THAT(Import({"-"}, "id;name\n1;Ann\n").err, HasSubstr("--key"));
  EXPECT_THAT(Import({"-"}, "{\"format\":\"dynamo-export\",\"version\":2}\n").err, HasSubstr("a later release"));
  EXPECT_THAT(Import({"-", "--into", "unknown"}, text).err, HasSubstr("\n  dynamoctl type create unknown\n"));
  EXPECT_THAT(Import({File("nothing")}).err, HasSubstr("cannot read"));
  EXPECT_THAT(Import({directory_.path()}).err, HasSubstr("Is a directory"));
  EXPECT_THAT(Import({"-"}).err, HasSubstr("the file is empty"));
}

TEST_F(TransferTest, CsvInAnyFormGivesTheSameObjects) {
  const FakeStore::Key one{"siblings", "people", "1"}, two{"siblings", "people", "2"};
  const std::string utf8 = "id;Name;Town\r\n1;Jörg;\"Köln; Deutz\"\r\n\r\n2;\"said \"\"hi\"\"\";\r\n";
  std::string windows = utf8, utf16 = "\xff\xfe";
  for (size_t at = 0; (at = windows.find("ö")) != std::string::npos;) windows.replace(at, 2, "\xf6");
  for (const char c : windows) utf16 += {c, '\0'};
  std::string old_mac = "People of 2026;;\n" + utf8;
  std::erase(old_mac, '\r');
  std::ranges::replace(old_mac, '\n', '\r');
  for (const auto& [text, encoding] : {std::pair(utf8, ""),
                                       {"\xef\xbb\xbf" + utf8, ""},
                                       {old_mac, ""},
                                       {windows, "windows-1252"},
                                       {utf16, "UTF-16"}}) {
    to_.objects.clear();
    std::vector<std::string> words{"-", "--into", "siblings/people", "--key", "ID "};
    if (*encoding != '\0') {
      EXPECT_THAT(Import(words, text).err, HasSubstr("--encoding"));
      EXPECT_TRUE(to_.objects.empty());
      words.insert(words.end(), {"--encoding", encoding});
    }
    const Outcome done = Import(words, text);
    EXPECT_EQ(done.out, "Imported 2 objects\n") << done.err;
    EXPECT_EQ(to_.objects[one], (Siblings{{"application/json", R"({"Name":"Jörg","Town":"Köln; Deutz"})", {}}}));
    EXPECT_EQ(to_.objects[two], (Siblings{{"application/json", R"({"Name":"said \"hi\"","Town":""})", {}}}));
  }
}

TEST_F(TransferTest, DoubtfulKeysOfCsvAreImportedAndNamed) {
  const std::vector<std::string> csv{"-", "--into", "siblings/people", "--key", "id"};
  const Outcome done = Import(csv, "id,visits\nann,1\nbob ,2\nTotal,3\n");
  EXPECT_EQ(done.out, "Imported 3 objects\n");
  EXPECT_THAT(done.err, HasSubstr("1 row has white space around the key (first on line 3)"));
  EXPECT_THAT(done.err, HasSubstr("Line 4 looks like a row of totals"));
  EXPECT_EQ(Import(csv, "id,visits\nsum,1\ncy,2\n").err, "");
}

TEST_F(TransferTest, OnlyFilesHaveAnEncoding) {
  for (const std::string& source : {"http://" + from_.endpoint(), "redis://" + from_.endpoint()})
    EXPECT_THAT(Import({source, "--encoding", "UTF-16"}).err, HasSubstr("--encoding is only for"));
}

TEST_F(TransferTest, WrongRowsOfCsvAreNamed) {
  const std::vector<std::string> csv{"-", "--into", "siblings/people", "--key", "id", "--value", "name"};
  const Outcome wrong = Import(csv, "id,name\n1,Ann,x\n,Bob\n3,Cy\n4,\"Di\n");
  EXPECT_EQ(wrong.code, 1);
  EXPECT_THAT(wrong.err, HasSubstr("line 2: the row has 3 fields, but the header has 2 columns"));
  EXPECT_THAT(wrong.err, HasSubstr("line 3: the column \"id\" is empty"));
  EXPECT_THAT(wrong.err, HasSubstr("line 5: a quote is not closed"));
  EXPECT_EQ(to_.objects.size(), 1u);
  EXPECT_EQ(to_.objects.at({"siblings", "people", "3"}), Siblings{Text("Cy")});
  EXPECT_THAT(Import(csv, "number,name\n1,Ann\n").err, HasSubstr("no column \"id\"; the columns are: number, name"));
  EXPECT_THAT(Import(csv).err, HasSubstr("the file is empty"));
  EXPECT_EQ(Import({"-", "--key", "id"}, "id\n").code, 2);
}

TEST_F(TransferTest, ManyWrongRowsLeaveTheOthers) {
  const std::vector<std::string> csv{"-", "--into", "siblings/people", "--key", "id"};
  std::string wrong;
  for (int i = 0; i < 150; ++i) wrong += ",Ann\n";
  EXPECT_EQ(Import(csv, "id,name\n1,Bob\n" + wrong + "2,Cy\n").out, "Imported 2 objects; 150 failed\n");
  EXPECT_THAT(Import(csv, "id,name\n" + wrong).err, HasSubstr("stopped because the first 100 objects failed"));
}

TEST_F(TransferTest, TheFirstRowOfAKeyStays) {
  const std::vector<std::string> csv{"-", "--into", "siblings/people", "--key", "id", "--value", "name"};
  std::string text = "id,name\n";
  for (int i = 0; i < 300; ++i) text += "7," + std::to_string(i) + "\n";
  const Outcome first = Import(csv, text);
  EXPECT_EQ(first.out, "Imported 1 object; 299 have another value and keep it (see --existing)\n");
  EXPECT_THAT(
      first.err,
      HasSubstr("299 rows have the same key as an earlier row; for example, line 3 repeats the key of line 2."));
  EXPECT_EQ(to_.objects.at({"siblings", "people", "7"}), Siblings{Text("0")});
  EXPECT_EQ(Import(csv, "id,name\n8,Ann\n8,Ann\n").err, "");
}

TEST_F(TransferTest, RowsBecomeCountersAndSets) {
  const std::vector<std::string> csv{"-", "--into", "counters/pages", "--key", "url", "--value", "hits"};
  const Outcome counted = Import(csv, "url,hits\nhome, 12\nabout,-3\nshop,many\nblog,1.5\n");
  EXPECT_EQ(counted.out, "Imported 2 objects; 2 failed\n");
  EXPECT_THAT(counted.err, HasSubstr("line 4: \"many\" is not a whole number, which a counter requires"));
  EXPECT_EQ(to_.data.at({"counters", "pages", "home"}), 12);
  EXPECT_EQ(Import(csv, "url,hits\nhome,12\nabout,-3\n").out, "Imported 0 objects; 2 already existed\n");
  EXPECT_EQ(to_.data.at({"counters", "pages", "about"}), -3);

  const std::vector<std::string> sets{"-", "--into", "sets/carts", "--key", "who", "--value", "what"};
  const std::string rows = "who;what\nann;milk\nann;green tea\nbob;{'it''s', 'x, y', 12}\nann;eggs\ncy;{a b}\n";
  for (int i = 0; i < 2; ++i) EXPECT_EQ(Import(sets, rows).code, 0);
  EXPECT_EQ(to_.data.at({"sets", "carts", "ann"}), (boost::json::array{"milk", "green tea", "eggs"}));
  EXPECT_EQ(to_.data.at({"sets", "carts", "bob"}), (boost::json::array{"it's", "x, y", "12"}));
  EXPECT_EQ(to_.data.at({"sets", "carts", "cy"}), boost::json::array{"{a b}"});
  EXPECT_THAT(Import({"-", "--into", "sets/carts", "--key", "who"}, rows).err, HasSubstr("with --value"));
  EXPECT_THAT(Import({"-", "--into", "unknown/a", "--key", "who"}, rows).err, HasSubstr("with --datatype"));
}

TEST_F(TransferTest, RowsThatLackFieldsOrNamesAreReported) {
  const Outcome done = Import({"-", "--into", "siblings/people", "--key", "id"}, ",id,town\n0,7,Kiel\n1,8\n");
  EXPECT_EQ(done.out, "Imported 2 objects\n");
  EXPECT_THAT(done.err, HasSubstr("Values in unnamed columns were ignored."));
  EXPECT_THAT(done.err, HasSubstr("1 row has fewer fields than the header (first on line 3)"));
}

TEST_F(TransferTest, AllKeysOfABucketAreDeletedOnceConfirmed) {
  for (int i = 0; i < 500; ++i) from_.objects[{"siblings", "carts", std::to_string(i)}] = {Text("milk")};
  from_.objects[{"siblings", "lists", "ann"}] = {Text("milk")};
  std::vector<std::string> command{"delete", "--bucket", "carts", "--type", "siblings", "--http", from_.endpoint()};
  const Outcome asked = Ctl(command);
  EXPECT_EQ(asked.code, 2);
  EXPECT_THAT(asked.err, HasSubstr("the bucket siblings/carts has 500 keys; to delete all its keys, add --yes"));
  EXPECT_EQ(from_.objects.size(), 501u);
  command.emplace_back("--yes");
  EXPECT_EQ(Ctl(command).out, "deleted 500 keys\n");
  EXPECT_EQ(from_.objects.size(), 1u);
  EXPECT_EQ(Ctl({"delete", "siblings/lists/ann", "--bucket", "lists", "--yes"}).code, 2);
  EXPECT_EQ(Ctl({"delete"}).code, 2);
}

TEST_F(TransferTest, CopiesFromARunningNode) {
  for (int i = 0; i < 500; ++i) from_.objects[{"default", "carts", std::to_string(i)}] = {Text(std::to_string(i))};
  from_.objects[{"siblings", "carts", "ann"}] = {Text("milk"), Text("eggs")};
  EXPECT_EQ(Import({"http://" + from_.endpoint()}).out, "Imported 500 objects\n");
  EXPECT_EQ(Import({"http://" + from_.endpoint(), "--type", "siblings", "--bucket", "carts"}).code, 0);
  EXPECT_EQ(to_.objects, from_.objects);
  EXPECT_EQ(Import({from_.endpoint()}).out, "Imported 0 objects; 500 already existed\n");
}

TEST_F(TransferTest, WhatTheSourceNoLongerHasIsCountedAsGone) {
  from_.objects[{"default", "b", "k"}] = {};
  EXPECT_EQ(Import({"http://" + from_.endpoint()}).out,
            "Imported 0 objects; 1 deleted or expired at the source during the import\n");
}

TEST_F(TransferTest, ANodeBehindAProxyIsWaitedFor) {
  for (const int status : {502, 504}) {
    from_.objects[{"siblings", "carts", "ann"}] = {Text("milk")};
    from_.unavailable = 2;
    from_.unavailable_status = status;
    const Outcome exported = Export({"--type", "siblings", "--retry-seconds", "60"});
    EXPECT_EQ(exported.code, 0) << exported.err;
  }
}

TEST_F(TransferTest, UnsupportedObjectsDoNotStopACopy) {
  for (int i = 0; i < 150; ++i) {
    from_.objects[{"default", "carts", std::to_string(i)}] = {FakeStore::Sibling{"application/riak_counter", "5", {}}};
  }
  from_.objects[{"default", "carts", "ann"}] = {Text("milk")};
  EXPECT_EQ(Import({"http://" + from_.endpoint()}).out, "Imported 1 object; 150 failed\n");
  EXPECT_THAT(Import({"http://" + from_.endpoint(), "--type", "maps"}).err,
              HasSubstr("the bucket type maps has the data type map, which is not supported"));
}

}  // namespace
}  // namespace dynamo::ctl
