// Keys of Redis in the commands that take objects.
#include "tools/dynamoctl/redis_keys.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "node/core/redis/key_name.h"
#include "tests/unit/core/redis/redis_testing.h"
#include "tests/unit/tools/fake_store.h"
#include "tests/unit/tools/scripted_node.h"
#include "tools/dynamoctl/transfer/export_format.h"

namespace dynamo::ctl {
namespace {

using ::testing::HasSubstr;

// Of the key of database 0 that the command makes.
std::string ExportLineOf(const std::string& name, const redis::Command& command) {
  redis::KeyCopy copy{.actor = {1}, .value_bytes_max = 2u << 20};
  copy.Do({command});
  const ObjectKey key = redis::ObjectOf(0, name);
  return ToJson(StoredObject{{key.type, key.bucket, key.key}, {ValueOfRedisKey({copy.object, 0})}, "", {}}) + "\n";
}

class RedisKeysTest : public testing::Test {
 protected:
  RedisKeysTest() { store_.objects[Stored(0, "greeting")] = {{"text/plain", "hello", {}}}; }

  static FakeStore::Key Stored(int database, const std::string& name) {
    const ObjectKey key = redis::ObjectOf(database, name);
    return {key.type, key.bucket, key.key};
  }
  Outcome Run(std::vector<std::string> words, const std::string& input = {}) {
    words.insert(words.begin(), {"--http", store_.endpoint()});
    return Ctl(words, input);
  }
  void AddOrdinaryBucket() { store_.objects[{"redis", "0", "plain"}] = {{"text/plain", "ordinary", {}}}; }

  FakeStore store_;
};

TEST_F(RedisKeysTest, ListsCountsWritesAndDeletesByName) {
  EXPECT_EQ(Run({"buckets", "--type", "redis"}).out, "0\n");
  EXPECT_EQ(Run({"keys", "0", "--type", "redis"}).out, "greeting\n");
  EXPECT_EQ(Run({"count", "0", "--type", "redis"}).out, "1\n");
  EXPECT_EQ(Run({"put", "redis/0/greeting", "hi"}).code, 0);
  ASSERT_EQ(store_.objects[Stored(0, "greeting")].size(), 1u);
  EXPECT_EQ(store_.objects[Stored(0, "greeting")].begin()->data, "hi");
  EXPECT_EQ(Run({"delete", "redis/0/greeting"}).code, 0);
  EXPECT_TRUE(store_.objects.empty());
}

TEST_F(RedisKeysTest, KnowsTheConsistentDatabases) {
  EXPECT_EQ(Run({"put", "redis-consistent/115/lock", "mine"}).err, "");
  EXPECT_TRUE(store_.objects.contains(Stored(115, "lock")));
  EXPECT_EQ(Run({"buckets", "--type", "redis-consistent"}).out, "115\n");
  EXPECT_EQ(Run({"keys", "115", "--type", "redis-consistent"}).out, "lock\n");
  EXPECT_THAT(Run({"put", "redis-consistent/0/lock", "mine"}).err, HasSubstr("can only use databases 100 to 115"));
}

TEST_F(RedisKeysTest, RefusesAnEmptyContextOnlyInAConsistentType) {
  store_.objects.clear();
  for (const char* name : {"seats/hall/1", "redis-consistent/100/lock"}) {
    EXPECT_THAT(Run({"put", name, "mine", "--context", ""}).err, HasSubstr("--context is empty"));
    EXPECT_THAT(Run({"delete", name, "--context", ""}).err, HasSubstr("--context is empty"));
  }
  EXPECT_TRUE(store_.objects.empty());
  EXPECT_EQ(Run({"put", "siblings/carts/ann", "milk", "--context", ""}).code, 0);
}

TEST_F(RedisKeysTest, MovesDatabasesToTheOtherTypeAndLeavesScripts) {
  store_.objects = {{Stored(3, "k"), {{"text/plain", "v", {}}}},
                    {Stored(redis::kScriptsDatabase, "sha"), {{"text/plain", "return 1", {}}}}};
  const std::string ordinary = Run({"export", "--type", "redis"}).out;
  for (const char* into : {"redis-consistent", "redis-consistent/103"}) {
    store_.objects.clear();
    EXPECT_EQ(Run({"import", "-", "--into", into}, ordinary).out, "Imported 2 objects\n");
    EXPECT_TRUE(store_.objects.contains(Stored(103, "k"))) << into;
    EXPECT_TRUE(store_.objects.contains(Stored(redis::kScriptsDatabase, "sha"))) << into;
  }
  EXPECT_EQ(Run({"import", "-", "--into", "redis"}, Run({"export", "--type", "redis-consistent"}).out).code, 0);
  EXPECT_TRUE(store_.objects.contains(Stored(3, "k")));
}

TEST_F(RedisKeysTest, ImportsFromRedisIntoAnotherDatabaseOnlyIfBothAreNamed) {
  const auto error = [this](const char* url, const char* into) { return Run({"import", url, "--into", into}).err; };
  EXPECT_THAT(error("redis://127.0.75.9", "redis-consistent/100"), HasSubstr("name one database"));
  for (const char* into : {"redis-consistent", "redis-consistent/0", "redis/scripts", "siblings/0"})
    EXPECT_THAT(error("redis://127.0.75.9/0", into), HasSubstr("name one database")) << into;
}

TEST(ConsistentDatabaseBehindAProxy, IsListedWithItsType) {
  ScriptedNode node;
  node.server.Get("/redis/stored", [](const httplib::Request& request, httplib::Response& answer) {
    answer.set_content(R"({"keys":[]})", "application/json");
    if (request.get_param_value("type") != "redis-consistent") answer.status = 500;
  });
  node.server.Get("/types/[\\s\\S]*", [](const httplib::Request&, httplib::Response& answer) {
    answer.status = 400;
    answer.set_content("<html>400 Bad Request</html>", "text/html");
  });
  ObjectClient client{admin::Endpoint(node.endpoint())};
  EXPECT_TRUE(client.List("redis-consistent", redis::BucketOf(100), [](std::string_view) {}).has_value());
}

TEST(LocateOfAConsistentKey, ShowsLeaderTermAndLastPause) {
  const auto locate = [](const std::string& group) {
    ScriptedNode node;
    node.server.Get("/locate.*", [&group](const httplib::Request&, httplib::Response& answer) {
      answer.set_content(R"({"nVal":3,"group":)" + group + "}", "application/json");
    });
    return Ctl({"--admin", node.endpoint(), "locate", "redis-consistent/100/lock"}).out;
  };
  EXPECT_THAT(locate(R"({"leaderID":"7f","leader":"n2","term":4,"lastPauseMs":230,"lastPauseAgoMs":130000})"),
              HasSubstr("Leader     n2 (7f)\nTerm       4\nLast pause 230 ms at this node, 2m10s ago\n"));
  EXPECT_THAT(locate(R"({"error":"no majority"})"), HasSubstr("Leader     none: no majority\nLast pause none"));
}

TEST_F(RedisKeysTest, ImportsTheLaterOfTwoSiblingsAndNoKeyThatHasExpired) {
  const auto line_of = [](std::vector<Value> siblings) {
    const ObjectKey key = redis::ObjectOf(0, "greeting");
    return ToJson(StoredObject{{key.type, key.bucket, key.key}, std::move(siblings), "", {}}) + "\n";
  };
  redis::KeyCopy expired{{1}};
  expired.Do({{"set", "k", "dead", "px", "1"}});
  const Outcome skipped =
      Run({"import", "-", "--existing", "replace"}, line_of({ValueOfRedisKey({expired.object, 0})}));
  EXPECT_THAT(skipped.out, HasSubstr("1 expired"));
  EXPECT_EQ(store_.objects[Stored(0, "greeting")].begin()->data, "hello");

  std::vector<Value> both(2);
  both[0].data = "new";
  both[0].last_modified = "2026-01-01T00:00:09Z";
  both[1].data = "old";
  both[1].last_modified = "2026-01-01T00:00:01Z";
  EXPECT_EQ(Run({"import", "-", "--existing", "replace"}, line_of(both)).code, 0);
  ASSERT_EQ(store_.objects[Stored(0, "greeting")].size(), 1u);
  EXPECT_EQ(store_.objects[Stored(0, "greeting")].begin()->data, "new");
}

TEST(RedisKeyAddedTo, KeepsFieldsAndNumbersAndCanBeRepeated) {
  // One writer has made both keys, as in two databases of one cluster.
  const auto added = [](const redis::Command& here, const redis::Command& in_file) {
    redis::KeyCopy older{{1}}, newer{{1}};
    older.Do({here});
    newer.now += 5'000'000;
    newer.Do({in_file});
    const std::vector<Value> imported{ValueOfRedisKey({newer.object, 0})};
    redis::KeyState once = AddedTo({ValueOfRedisKey({older.object, 0})}, imported, newer.now + 1);
    EXPECT_TRUE(AddedTo({ValueOfRedisKey(once)}, imported, newer.now + 2).ShowsTheSameAs(once));
    return once;
  };
  EXPECT_EQ(added({"incrby", "", "100"}, {"incrby", "", "5"}).value(), "100");
  EXPECT_EQ(added({"sadd", "", "here"}, {"sadd", "", "in file"}).field_count(), 2u);
  EXPECT_EQ(added({"hset", "", "f", "here"}, {"hset", "", "f", "in file"}).fields().at("f").value, "in file");
}

TEST(RedisKeyAddedTo, KeepsTheFieldsOfHashesInTheFirstFormat) {
  const auto hash_with = [](uint64_t actor, const std::string& field) {
    redis::KeyCopy copy{.actor = {actor}, .format = redis::MetadataFormat::kFirst};
    copy.Do({{"hset", "", field, "v"}});
    Value value;
    value.data = copy.object.siblings.front().content.value;
    value.metadata = copy.object.siblings.front().content.user_metadata;
    return value;
  };
  const WallMicros now = 2 * redis::KeyCopy::kStart;
  const auto fields_written = [](const redis::KeyState& key) {
    return RedisKeyOf({ValueOfRedisKey(key)}, now).field_count();
  };
  EXPECT_EQ(fields_written(AddedTo({hash_with(1, "a")}, {hash_with(2, "b")}, now)), 2u);
  EXPECT_EQ(fields_written(RedisKeyOf({hash_with(1, "a"), hash_with(2, "b")}, now)), 2u);
}

TEST(RedisKeyAsAnEarlierWrite, LeavesWhatAClientOfAnEarlierReleaseCreates) {
  const auto merged = [](const redis::Command& in_file, const redis::Command& of_client) {
    redis::KeyCopy exported{{1}}, client{.actor = {2}, .format = redis::MetadataFormat::kFirst};
    exported.Do({{"set", "", "an earlier life"}, {"del", ""}, in_file});
    client.now += 1'000'000;
    client.Do({of_client});
    const Value imported = AsEarlierWrite(ValueOfRedisKey({exported.object, 0}), client.now);
    Sibling& sibling = client.object.siblings.emplace_back();
    sibling.last_modified_us = client.now + 1;
    sibling.content.value = imported.data;
    sibling.content.user_metadata = imported.metadata;
    return redis::KeyState(client.object, client.now);
  };
  EXPECT_EQ(merged({"set", "", "file"}, {"set", "", "client"}).value(), "client");
  EXPECT_EQ(merged({"set", "", "40"}, {"incrby", "", "2"}).value(), "42");
  EXPECT_EQ(merged({"hset", "", "f", "file"}, {"hset", "", "f", "client"}).fields().at("f").value, "client");
  EXPECT_EQ(merged({"sadd", "", "file"}, {"sadd", "", "client"}).field_count(), 2u);
}

TEST(RedisKeyOfSiblings, PrefersTheStringThatIsThereWithinOneSecond) {
  std::vector<Value> both(2);
  both[0].last_modified = both[1].last_modified = "2026-01-01T00:00:09Z";
  for (const char* there : {"a", "z"}) {
    both[0].data = there;
    both[1].data = "m";
    EXPECT_EQ(RedisKeyOf(both, /*now=*/0, /*preferred=*/1).value(), there);
  }
}

TEST_F(RedisKeysTest, ImportsKeysIntoAnOrdinaryBucketByTheirNames) {
  const Outcome exported = Run({"export", "-", "--type", "redis"});
  EXPECT_EQ(Run({"import", "-", "--into", "default/copy"}, exported.out).code, 0);
  EXPECT_TRUE(store_.objects.contains({"default", "copy", "greeting"}));
}

TEST_F(RedisKeysTest, ImportsTheBucketsOfAnotherTypeIntoTheDatabasesOfTheirNumbers) {
  Value value;
  value.data = "v";
  const std::string lines = ToJson(StoredObject{{"siblings", "3", "back"}, {value}, "", {}}) + "\n" +
                            ToJson(StoredObject{{"siblings", "carts", "ann"}, {value}, "", {}}) + "\n";
  EXPECT_EQ(Run({"import", "-", "--into", "redis"}, lines).code, 0);
  EXPECT_TRUE(store_.objects.contains(Stored(3, "back")));
  EXPECT_TRUE(store_.objects.contains({"redis", "carts", "ann"}));
}

TEST_F(RedisKeysTest, ImportsNoHashOrSetIntoAnOrdinaryBucket) {
  std::string lines = Run({"export", "-", "--type", "redis"}).out;
  lines += ExportLineOf("ann", {"hset", "", "f", "v"}) + ExportLineOf("tags", {"sadd", "", "a"});
  const Outcome into_type = Run({"import", "-", "--into", "siblings"}, lines);
  EXPECT_EQ(into_type.out, "Imported 1 object; 2 failed\n");
  EXPECT_EQ(store_.objects.erase({"siblings", "0", "greeting"}), 1u);
  const Outcome imported = Run({"import", "-", "--into", "default/copy"}, lines);
  EXPECT_EQ(imported.code, 1);
  EXPECT_EQ(imported.out, "Imported 1 object; 2 failed\n");
  EXPECT_THAT(imported.err, HasSubstr("redis/0/ann is a hash"));
  EXPECT_THAT(imported.err, HasSubstr("redis/0/tags is a set"));
  EXPECT_EQ(store_.objects.size(), 2u);
}

TEST_F(RedisKeysTest, ImportsNoExpiryIntoAnOrdinaryBucket) {
  const std::string line = ExportLineOf("token", {"set", "", "v", "pxat", "99999999999999"});
  EXPECT_EQ(Run({"import", "-", "--into", "default/copy"}, line).code, 0);
  EXPECT_THAT(Run({"export", "-", "--bucket", "copy"}).out,
              ::testing::AllOf(HasSubstr("token"), ::testing::Not(HasSubstr(std::string(redis::kMetadataName)))));
}

TEST_F(RedisKeysTest, ImportsNoPropertiesAndNoSiblingsOfAnOrdinaryBucketIntoADatabase) {
  std::vector<Value> both(2);
  both[0].data = "milk";
  both[1].data = "eggs";
  const std::string lines = ToJson(StoredBucket{"default", "carts", {{"allow_mult", false}}}) + "\n" +
                            ToJson(StoredObject{{"default", "carts", "ann"}, both, "", {}}) + "\n" +
                            ToJson(StoredObject{{"default", "carts", "bob"}, {both[0]}, "", {}}) + "\n";
  store_.allow_mult["redis/" + redis::BucketOf(0)] = true;
  const Outcome imported = Run({"import", "-", "--into", "redis/0", "--existing", "replace"}, lines);
  EXPECT_EQ(imported.code, 1);
  EXPECT_EQ(imported.out, "Imported 1 object; 1 failed\n");
  EXPECT_THAT(imported.err, HasSubstr("default/carts/ann has siblings"));
  EXPECT_TRUE(store_.allow_mult["redis/" + redis::BucketOf(0)]);
}

TEST_F(RedisKeysTest, ImportsNoExpiredKeyIntoAnOrdinaryBucket) {
  const Outcome imported =
      Run({"import", "-", "--into", "default/copy"}, ExportLineOf("token", {"set", "", "v", "px", "1"}));
  EXPECT_EQ(imported.code, 0);
  EXPECT_THAT(imported.out, HasSubstr("1 expired"));
  EXPECT_EQ(store_.writes, 0);
}

TEST(RedisKeyBeyondTheLimitOfACommand, IsNotWrittenIfItCannotBeRead) {
  ScriptedNode node;
  const auto answer = [](int status, const char* text) {
    return [status, text](const httplib::Request&, httplib::Response& response) {
      response.status = status;
      response.set_content(text, "text/plain");
    };
  };
  node.server.Put("/redis/0/keys", answer(413, "too large"));
  node.server.Get("/types/[\\s\\S]*", answer(403, "Permission denied")).Put("/types/[\\s\\S]*", answer(204, ""));
  const Outcome put = Ctl({"--http", node.endpoint(), "put", "redis/0/k", "v"});
  EXPECT_NE(put.code, 0);
  EXPECT_THAT(put.err, HasSubstr("Permission denied"));
}

TEST(RedisKeyBeyondTheLimitOfACommand, IsImportedAsAnObject) {
  ScriptedNode node;
  node.server.Get("/ping|/types/redis/props", [](const httplib::Request&, httplib::Response& answer) {
    answer.set_content(R"({"props":{"allow_mult":true}})", "application/json");
  });
  node.server.Put("/redis/0/keys", [](const httplib::Request&, httplib::Response& answer) { answer.status = 413; });
  node.server.Put("/types/[\\s\\S]*", [](const httplib::Request&, httplib::Response& answer) { answer.status = 204; });
  const Outcome imported = Ctl({"--http", node.endpoint(), "import", "-"}, ExportLineOf("tags", {"sadd", "", "a"}));
  EXPECT_EQ(imported.code, 0) << imported.err;
}

TEST(RedisKeyBeyondTheLimitOfAProxy, IsRefusedWithTheProxysStatus) {
  ScriptedNode node;
  node.server.Put("/redis/0/keys", [](const httplib::Request&, httplib::Response& answer) {
    answer.status = 413;
    answer.set_content("<html>413 Request Entity Too Large</html>", "text/html");
  });
  const Outcome put = Ctl({"--http", node.endpoint(), "put", "redis/0/k", "v"});
  EXPECT_THAT(put.err, HasSubstr("413"));
}

TEST(RedisKeyOfAnExport, HasExpiredByTheClockOfTheNode) {
  ScriptedNode node;
  node.server.Get("/ping|/types/redis/props", [](const httplib::Request&, httplib::Response& answer) {
    answer.set_header("Date", "Tue, 14 Nov 2023 22:13:20 GMT");
    answer.set_header("X-Dynamo-Date", "Tue, 01 Jan 2222 00:00:00 GMT");
    answer.set_content(R"({"props":{"allow_mult":true}})", "application/json");
  });
  const Outcome imported = Ctl({"--http", node.endpoint(), "import", "-", "--existing", "replace"},
                               ExportLineOf("k", {"set", "", "v", "exat", "7000000000"}));
  EXPECT_EQ(imported.code, 0) << imported.err;
  EXPECT_THAT(imported.out, HasSubstr("expired"));
}

TEST_F(RedisKeysTest, NamesRepeatedRowsThatCannotBecomeSiblings) {
  const Outcome rows = Run({"import", "-", "--into", "redis/0", "--key", "id", "--value", "name", "--existing", "add",
                            "--retry-seconds", "0"},
                           "id,name\n1,Ann\n1,Bob\n");
  EXPECT_THAT(rows.err, HasSubstr("choose another column with --key.\n"));
}

TEST_F(RedisKeysTest, ImportsNoScriptAsAKeyOfADatabase) {
  store_.objects[Stored(redis::kScriptsDatabase, "sha")] = {{"text/plain", "return 1", {}}};
  const Outcome exported = Run({"export", "-", "--type", "redis"});
  store_.objects.clear();
  const Outcome imported = Run({"import", "-", "--into", "redis/1"}, exported.out);
  EXPECT_EQ(imported.code, 0);
  EXPECT_THAT(imported.err, HasSubstr("imported into redis/scripts"));
  EXPECT_TRUE(store_.objects.contains(Stored(redis::kScriptsDatabase, "sha")));
  EXPECT_FALSE(store_.objects.contains(Stored(1, "sha")));
}

TEST_F(RedisKeysTest, RefusesToRestoreAnEmptyNameAndShowsNoPassword) {
  const Outcome restore =
      Run({"backup", "restore", "file:///b", "id", "--type", "redis", "--bucket", "0", "--key", ""});
  EXPECT_THAT(restore.err, HasSubstr("must not be empty"));
  EXPECT_THAT(Run({"import", "redis+tls://u:secret@host"}).err, testing::Not(HasSubstr("secret")));
}

TEST_F(RedisKeysTest, ExportsThePropertiesOfAnEmptyDatabaseIfItHasItsOwn) {
  store_.objects.clear();
  store_.allow_mult["redis/" + redis::BucketOf(3)] = false;
  const std::string file = Run({"export", "-", "--type", "redis"}).out;
  EXPECT_EQ(std::ranges::count(file, '\n'), 3);
  EXPECT_THAT(file, HasSubstr(R"("allow_mult":false)"));
}

TEST_F(RedisKeysTest, AdvisesTheDurabilityOfTheSourceAndLeavesUnusedDatabasesAlone) {
  store_.synced = true;
  const std::string file = Run({"export", "-", "--type", "redis"}).out;
  EXPECT_LT(std::ranges::count(file, '\n'), redis::kDatabases);
  store_.status["/types/redis/props"] = 404;
  EXPECT_THAT(Run({"import", "-"}, file).err, HasSubstr("--durability sync"));
}

TEST_F(RedisKeysTest, SaysThatACopySelectsNothing) {
  const Outcome copy = Run({"import", "http://" + store_.endpoint(), "--type", "redis", "--bucket", "db0"});
  EXPECT_THAT(copy.err, HasSubstr("can only use databases 0 to 15"));
  EXPECT_THAT(copy.err, HasSubstr("No objects in the source"));
}

TEST_F(RedisKeysTest, GivesNoDatabaseThePropertiesOfScriptsOrOfAnEmptyOne) {
  store_.allow_mult["redis/" + redis::BucketOf(3)] = false;
  store_.objects[Stored(redis::kScriptsDatabase, "sha")] = {{"text/plain", "return 1", {}}};
  store_.allow_mult["redis/" + redis::BucketOf(redis::kScriptsDatabase)] = false;
  const std::string file = Run({"export", "-", "--type", "redis"}).out;
  EXPECT_THAT(Run({"import", "-", "--into", "redis/1", "--existing", "replace"}, file).err,
              testing::Not(HasSubstr("properties")));
}

TEST_F(RedisKeysTest, SaysThatACopyOfTheDefaultTypeLacksThem) {
  EXPECT_THAT(Run({"import", "http://" + store_.endpoint()}).err, HasSubstr("use --type redis"));
}

TEST(RedisKeys, AMissingTypeIsToBeCreatedAsTheManualSays) {
  ScriptedNode node;
  node.server.Get("/ping", [](const httplib::Request&, httplib::Response& answer) { answer.status = 200; });
  node.server.Get("/types/redis/props", [](const httplib::Request&, httplib::Response& answer) {
    answer.status = 404;
    answer.set_content("Unknown bucket type: redis", "text/plain");
  });
  EXPECT_THAT(Ctl({"--http", node.endpoint(), "import", "-"}, ExportLineOf("k", {"set", "", "v"})).err,
              HasSubstr("type create redis --policy consistent"));
}

TEST_F(RedisKeysTest, TakesNoEmptyNameForAll) {
  const std::vector<std::vector<std::string>> commands{{"import", "-", "--type", "redis", "--bucket", ""},
                                                       {"import", "-", "--type", ""},
                                                       {"import", "-", "--into", ""},
                                                       {"import", "-", "--into", "redis/", "--existing", "replace"},
                                                       {"export", "-", "--bucket", ""},
                                                       {"export", "-", "--type", ""},
                                                       {"backup", "restore", "file:///b", ""},
                                                       {"backup", "verify", "file:///b", ""}};
  for (const std::vector<std::string>& command : commands) {
    const Outcome outcome = Run(command);
    EXPECT_EQ(outcome.code, 2) << testing::PrintToString(command);
    EXPECT_THAT(outcome.err, HasSubstr("must not be empty"));
  }
}

TEST_F(RedisKeysTest, SaysThatTwoDatabasesAreImportedIntoOne) {
  store_.objects.clear();
  for (const int database : {0, 1}) store_.objects[Stored(database, "k")] = {{"text/plain", "v", {}}};
  const std::string file = Run({"export", "-", "--type", "redis"}).out;
  EXPECT_THAT(Run({"import", "-", "--into", "redis/2"}, file).err,
              HasSubstr("Both redis/0 and redis/1 are imported into redis/2"));
  EXPECT_EQ(Run({"import", "-", "--into", "redis/3", "--bucket", "1"}, file).err, "");
  EXPECT_EQ(Run({"import", "-", "--into", "redis"}, file).err, "");
}

TEST_F(RedisKeysTest, ReachesAnOrdinaryBucketWithTheNameOfADatabase) {
  AddOrdinaryBucket();
  EXPECT_EQ(Run({"buckets", "--type", "redis"}).out, "0\n%30\n");
  EXPECT_THAT(Run({"keys", "0", "--type", "redis"}).err, HasSubstr("refer to the bucket as %30"));
  EXPECT_THAT(Run({"get", "redis/%30/plain"}).out, HasSubstr("ordinary"));
  EXPECT_EQ(Run({"delete", "--type", "redis", "--bucket", "0", "--yes"}).code, 2);
  EXPECT_EQ(store_.objects.size(), 2u);
  EXPECT_EQ(Run({"delete", "--type", "redis", "--bucket", "%000", "--yes"}).code, 0);
  EXPECT_EQ(store_.objects.count({"redis", "0", "plain"}), 1u);
  EXPECT_EQ(store_.objects.size(), 1u);
}

TEST(RedisKeys, AnExportShowsFieldsAndMembersUnlessTheyAreLarge) {
  EXPECT_THAT(ExportLineOf("h", {"hset", "", "town", "Bonn", "x", "\xff"}),
              HasSubstr(R"("count":2,"fields":[{"name":"town","value":"Bonn"},{"name":"x","valueBase64":"/w=="}]})"));
  EXPECT_THAT(ExportLineOf("s", {"sadd", "", "blue"}), HasSubstr(R"("count":1,"members":[{"name":"blue"}]})"));
  EXPECT_THAT(ExportLineOf("l", {"hset", "", "f", std::string(1u << 20, 'x')}), HasSubstr(R"("count":1})"));
}

TEST_F(RedisKeysTest, ExportsNamesAndLosesNothing) {
  AddOrdinaryBucket();
  const auto before = store_.objects;
  const Outcome exported = Run({"export", "--type", "redis", "--bucket", "0"});
  EXPECT_THAT(exported.out, HasSubstr(R"("redis":{"database":"0","kind":"string","name":"greeting"})"));
  store_.objects.clear();
  EXPECT_EQ(Run({"import", "-", "--type", "redis", "--bucket", "0"}, exported.out).code, 0);
  EXPECT_EQ(store_.objects.size(), before.size());
  for (const auto& [name, values] : before) {
    ASSERT_EQ(store_.objects[name].size(), 1u);
    EXPECT_EQ(store_.objects[name].begin()->data, values.begin()->data);
    EXPECT_EQ(store_.objects[name].begin()->content_type, "text/plain");
  }
  EXPECT_EQ(Run({"import", "-", "--into", "redis/5"}, exported.out).code, 0);
  EXPECT_TRUE(store_.objects.contains(Stored(5, "greeting")));
  EXPECT_TRUE(store_.objects.contains(Stored(5, "plain")));
}

TEST(RedisKeyText, HasFieldsKindAndTimeToLive) {
  ScriptedNode node;
  node.server.Get("/redis/1/keys", [](const httplib::Request& request, httplib::Response& response) {
    EXPECT_EQ(request.get_param_value("name"), "ann+tag/..");
    response.set_content(R"({"kind":"hash","fields":[{"name":"a","value":{"base64":"/w=="}}],"ttlMs":61000})",
                         "application/json");
  });
  EXPECT_EQ(Ctl({"--http", node.endpoint(), "get", "redis/1/ann+tag/.."}).out,
            "a\t\\xff\nkind: hash\ntime to live: 1m01s\n");
}

}  // namespace
}  // namespace dynamo::ctl
