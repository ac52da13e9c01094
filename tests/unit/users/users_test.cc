#include "common/users/users.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <tuple>
#include <utility>

namespace dynamo {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::StartsWith;

constexpr char kFile[] = R"(users:
  - name: app
    password: sesame
    grants:
      - permissions: [riak_kv.get, riak_kv.put]
        on: {type: default, bucket: carts}
      - permissions: [riak_kv.get]
        on: {type: siblings}
      - permissions: [riak_core.get_bucket_type]
        on: any
  - name: idle
    password: idle
)";

Users Parse(const std::string& text) {
  auto users = Users::Parse(text, "users.yaml");
  EXPECT_TRUE(users) << users.error().message;
  return users ? std::move(*users) : Users();
}

std::string ErrorOf(const std::string& text) {
  const auto users = Users::Parse(text, "users.yaml");
  return users ? "" : users.error().message;
}

std::string WithGrantOn(const std::string& on, const std::string& permission = "dynamodb.write") {
  return fmt::format("users: [{{name: app, password: sesame, grants: [{{permissions: [{}], on: {}}}]}}]", permission,
                     on);
}

TEST(Users, OnlyAGrantOnATableNamesAPrefix) {
  const auto opens = [](const std::string& on, const char* table) {
    return Parse(WithGrantOn(on)).Find("app")->May(Permission::kWriteItems, {"tables", table});
  };
  EXPECT_TRUE(opens("{table: shop-*}", "shop-orders"));
  EXPECT_TRUE(opens("{table: '*'}", ""));
  EXPECT_FALSE(opens("{table: shop-*}", "shop"));
  EXPECT_FALSE(opens("{table: shop-*}", ""));
  EXPECT_FALSE(opens("{table: shop}", "shop-orders"));
  EXPECT_FALSE(opens("{type: tables, bucket: shop-*}", "shop-orders"));
  for (const char* wrong : {"{table: '*-orders'}", "{table: a}", "{table: 'a*b*'}", "{table: orders, type: tables}"})
    EXPECT_THAT(ErrorOf(WithGrantOn(wrong)), HasSubstr("on: table")) << wrong;
  EXPECT_THAT(ErrorOf(WithGrantOn("{table: orders}", "riak_kv.get")), HasSubstr("only the dynamodb permissions"));
}

TEST(Users, ThePermissionToWriteIncludesThatToPut) {
  EXPECT_TRUE(Parse(WithGrantOn("any")).Find("app")->May(Permission::kPutItems, {"tables", "orders"}));
  EXPECT_FALSE(
      Parse(WithGrantOn("any", "dynamodb.put")).Find("app")->May(Permission::kWriteItems, {"tables", "orders"}));
}

TEST(Users, ServiceAccountsNeedADrawnSecretAndAPublicKey) {
  const std::string user = "users: [{name: app, service_accounts: [shop/web], session_secret: ";
  for (const char* weak :
       {"short", "use-the-output-of-dynamoctl-access-key", "'${THE_SESSION_SECRET_OF_THE_USER_APP}'"})
    EXPECT_THAT(ErrorOf(user + weak + "}]"), HasSubstr("need a session_secret")) << weak;
  const std::string valid = user + DrawSecret() + "}]\n";
  EXPECT_FALSE(IsPassword(Parse(valid).Find("app")->password, ""));
  for (const char* key : {"{kty: oct, k: c2VjcmV0}", "{kty: RSA}", "{kty: EC, crv: P-256, x: AA, y: AA}", "text"}) {
    EXPECT_THAT(ErrorOf(valid + "token_issuer: {issuer: a, audience: b, keys: [" + key + "]}"),
                HasSubstr("keys: expected a JSON Web Key"))
        << key;
  }
}

TEST(Users, LimitsAreWholeNumbersWithUnits) {
  const std::string user = "users:\n  - name: app\n    password: sesame\n    limits: ";
  const Users users = Parse(user + "{requests_per_second: 2k, bytes_per_second: 10 MiB}");
  EXPECT_EQ(users.Find("app")->limits.requests_per_second, 2000u);
  EXPECT_EQ(users.Find("app")->limits.bytes_per_second, 10u << 20);
  for (const char* wrong : {"0", "-1", "0.5", "10/s", "2T", "[1]", ""})
    EXPECT_THAT(ErrorOf(user + "{bytes_per_second: " + wrong + "}"), HasSubstr("bytes_per_second: expected a whole"))
        << wrong;
  EXPECT_THAT(ErrorOf(user + "{requests: 1}"), HasSubstr("limits: unknown field \"requests\""));
  EXPECT_THAT(ErrorOf(user), HasSubstr("limits: expected"));
}

TEST(Users, AGrantCoversOnlyItsPermissionsAndTarget) {
  const Users users = Parse(kFile);
  const User* app = users.Find("app");
  ASSERT_NE(app, nullptr);
  EXPECT_TRUE(app->May(Permission::kGet, {"default", "carts"}));
  EXPECT_TRUE(app->May(Permission::kPut, {"default", "carts"}));
  EXPECT_FALSE(app->May(Permission::kDelete, {"default", "carts"}));
  EXPECT_FALSE(app->May(Permission::kGet, {"default", "cart"}));
  EXPECT_FALSE(app->May(Permission::kGet, {"default", ""}));
  EXPECT_FALSE(app->May(Permission::kPut, {"siblings", "carts"}));
  EXPECT_TRUE(app->May(Permission::kGet, {"siblings", "any"}));
  EXPECT_TRUE(app->May(Permission::kGet, {"siblings", ""}));
  EXPECT_TRUE(app->May(Permission::kGetBucketType, {"other", ""}));
  EXPECT_FALSE(app->May(Permission::kSetBucketType, {"other", ""}));
}

TEST(Users, AUserWithoutGrantsHasNoPermissions) {
  const Users users = Parse(kFile);
  ASSERT_NE(users.Find("idle"), nullptr);
  EXPECT_FALSE(users.Find("idle")->May(Permission::kGet, {"default", "carts"}));
  EXPECT_EQ(users.Find("missing"), nullptr);
  EXPECT_EQ(users.size(), 2u);
}

TEST(Users, FindsEveryPermissionByItsName) {
  for (int i = 0; i <= static_cast<int>(Permission::kSetBucketType); ++i) {
    const auto permission = static_cast<Permission>(i);
    EXPECT_EQ(PermissionNamed(PermissionName(permission)), permission);
  }
  EXPECT_EQ(PermissionNamed("riak_kv.mapreduce"), std::nullopt);
}

TEST(Users, TakesThePasswordThatOneSees) {
  for (const char* written : {"|\n    open", ">\n    open", "open\u00a0", "\"\u200bopen\\r\\n\""}) {
    const Users users = Parse(fmt::format("users:\n- name: a\n  password: {}\n", written));
    EXPECT_TRUE(IsPassword(users.Find("a")->password, "open")) << written;
    EXPECT_THAT(users.doubts(), testing::ElementsAre(HasSubstr("users.yaml:3"))) << written;
  }
  EXPECT_TRUE(IsPassword(Parse("users:\n- {name: a, password: ' o p '}\n").Find("a")->password, " o p "));
  EXPECT_THAT(ErrorOf("users:\n- {name: a, password: \"\\n\"}\n"), HasSubstr("only invisible characters"));
  const PasswordHash hash = HashPassword("hidden", "salt", 9);
  EXPECT_EQ(Parse(fmt::format("users:\n- name: a\n  password_hash: |\n    {}\n", ToText(hash))).Find("a")->password,
            hash);
}

TEST(Users, DoubtsABucketWithInvisibleEnds) {
  const Users users = Parse(
      "users:\n- name: a\n  password: p\n  grants:\n  - {permissions: [riak_kv.get], on: {type: t, bucket: "
      "\"b\\n\"}}\n");
  EXPECT_THAT(users.doubts(), testing::ElementsAre(HasSubstr("invisible characters")));
}

TEST(Users, AcceptsPlainAndHashedPasswords) {
  const PasswordHash hash = HashPassword("hidden", "salt", 9);
  const Users users =
      Parse(fmt::format("users:\n- {{name: a, password: open}}\n- {{name: b, password_hash: '{}'}}\n", ToText(hash)));
  EXPECT_TRUE(IsPassword(users.Find("a")->password, "open"));
  EXPECT_FALSE(IsPassword(users.Find("a")->password, "hidden"));
  EXPECT_EQ(users.Find("b")->password, hash);
  // Unknown users are checked with as many iterations as existing ones.
  EXPECT_EQ(users.decoy().iterations, 9u);
  EXPECT_FALSE(IsPassword(users.decoy(), ""));
}

TEST(Users, ParsingTheFileAgainGivesTheSameHashes) {
  EXPECT_EQ(Parse(kFile).Find("app")->password, Parse(kFile).Find("app")->password);
}

TEST(Users, ErrorsNameTheLineAndField) {
  const std::string user = "users:\n- name: a\n  password: p\n  grants:\n";
  for (const auto& [text, line, what] : {
           std::tuple(std::string(""), 1, "the file: expected lines"),
           std::tuple(std::string("users: []\n"), 1, "users: expected a list of at least one user"),
           std::tuple(std::string("people: []\n"), 1, "unknown field \"people\""),
           std::tuple(std::string("users:\n- password: p\n"), 2, "name: expected a string"),
           std::tuple(std::string("users:\n- name: a\n"), 2, "either password_hash or password"),
           std::tuple(std::string("users:\n- name: a\n  password: p\n  password_hash: p\n"), 2, "either"),
           std::tuple(std::string("users:\n- name: a:b\n  password: p\n"), 2, "colon"),
           std::tuple(std::string("users:\n- name: a\n  password_hash: x\n"), 3, "password_hash: expected pbkdf2"),
           std::tuple(std::string("users:\n- {name: a, password: p}\n- {name: a, password: p}\n"), 3, "defined twice"),
           std::tuple(std::string("users:\n- name: a\n  name: b\n  password: p\n"), 3, "\"name\" is given twice"),
           std::tuple(user + "  - on: any\n", 5, "permissions: expected a list"),
           std::tuple(user + "  - permissions: [riak_kv.fly]\n    on: any\n", 5, "unknown permission \"riak_kv.fly\""),
           std::tuple(user + "  - permissions: [riak_kv.get]\n", 5, "on: expected any"),
           std::tuple(user + "  - permissions: [riak_kv.get]\n    on: all\n", 5, "on: expected any"),
           std::tuple(user + "  - permissions: [riak_kv.get]\n    on: {bucket: b}\n", 6, "type: expected a string"),
           std::tuple(user + "  - permissions: [riak_kv.get]\n    on: {type: t, key: k}\n", 6, "unknown field \"key\""),
           std::tuple(std::string("users:\n- &a {name: a, password: p}\n- <<: *a\n  name: b\n"), 3, "merge key <<"),
           std::tuple(std::string("users:\n- name: a\n  password: *p\n"), 3, "put the text in quotes"),
           std::tuple(std::string("users: [\n"), 1, "end of sequence"),
       }) {
    const std::string error = ErrorOf(text);
    EXPECT_THAT(error, StartsWith(fmt::format("users.yaml:{}: ", line))) << text;
    EXPECT_THAT(error, HasSubstr(what)) << text;
  }
}

TEST(Users, ErrorsDoNotShowAPassword) {
  for (const char* user : {"{name: a, password:hunter2}", "{name: a, password hunter2}",
                           "{name: a, password: x,hunter2}", "{name: a, password: *hunter2}"}) {
    EXPECT_THAT(ErrorOf(fmt::format("users:\n- {}\n", user)),
                ::testing::AllOf(StartsWith("users.yaml:2: "), ::testing::Not(HasSubstr("hunter2"))));
  }
}

TEST(Users, AliasesAreLimitedByWhatTheyStandFor) {
  const auto file_of = [](int users) {
    std::string text = "users:\n- name: a\n  password: p\n  grants: &all\n";
    for (int i = 0; i < 1000; ++i) text += "  - {permissions: [riak_kv.get], on: any}\n";
    for (int i = 0; i < users; ++i) text += fmt::format("- {{name: u{}, password: p, grants: *all}}\n", i);
    return text;
  };
  EXPECT_EQ(Parse(file_of(2)).Find("u1")->grants.size(), 1000u);
  EXPECT_THAT(ErrorOf(file_of(1400)), HasSubstr("the aliases stand for more than 250000 values"));
}

TEST(Users, AFileOfEmptyValuesIsRefusedBeforeItIsLoaded) {
  EXPECT_THAT(ErrorOf("{" + std::string(200'000, ',') + "}"), HasSubstr("has more than 300000 values"));
}

TEST(Users, AcceptsTheOutputOfYaml11Tools) {
  const Users users = Parse(
      "users:\r\n- name: \"app\u00a0\"\r\n  password: p\r\n  grants:\r\n"
      "  - permissions: [RIAK_KV.GET]\r\n    true: any\r\n");
  ASSERT_NE(users.Find("app"), nullptr);
  EXPECT_TRUE(users.Find("app")->May(Permission::kGet, {"default", "b"}));
  EXPECT_THAT(ErrorOf("users:\n- name: a\n  password: gr\xfcn\n"), HasSubstr("users.yaml:3 is not UTF-8"));
  EXPECT_THAT(ErrorOf(std::string("\xff\xfeu\0s\0", 6)), HasSubstr("users.yaml is UTF-16; save it as UTF-8"));
  EXPECT_THAT(
      ErrorOf("users:\n- name: a\n  password: p\n  grants:\n  - {permissions: [riak_kv.get], on: any, true: any}\n"),
      HasSubstr("given twice"));
}

TEST(Users, AcceptsNonBreakingSpacesAsIndentation) {
  const Users users =
      Parse("users:\n\u00a0\u00a0-\u00a0name:\u00a0app\n\u00a0 \u00a0 password: \u00a0a:\u00a0b\n    grants: []\n");
  ASSERT_NE(users.Find("app"), nullptr);
  // Inside a value, a non-breaking space is kept.
  EXPECT_TRUE(IsPassword(users.Find("app")->password, "a:\u00a0b"));
}

TEST(Users, ErrorsMentionATabInTheIndentation) {
  EXPECT_THAT(ErrorOf("users:\n  - name: a\n\tpassword: p\n"), HasSubstr("line 3 is indented with a tab"));
  EXPECT_THAT(ErrorOf("users:\n\t- name: a\n"), HasSubstr("line 2 is indented with a tab"));
  EXPECT_THAT(ErrorOf("users: [\n"), ::testing::Not(HasSubstr("tab")));
}

TEST(Users, ErrorsExplainACharacterThatYamlReserves) {
  EXPECT_THAT(ErrorOf("```yaml\nusers: []\n"), HasSubstr("users.yaml:1: a name or value begins with a character"));
}

TEST(Users, DoubtsAPasswordWithASeparateAccent) {
  EXPECT_THAT(Users::Parse("users: [{name: a, password: gru\u0308n}]", "f")->doubts(),
              testing::ElementsAre(HasSubstr("accent")));
  EXPECT_TRUE(Users::Parse("users: [{name: a, password: gr\u00fcn}]", "f")->doubts().empty());
}

TEST(Users, WarnsAboutNamesThatLookLikeAll) {
  const auto doubts = [](const std::string& on) {
    return Parse("users:\n- name: a\n  password: p\n  grants:\n  - permissions: [riak_kv.get]\n    on: " + on).doubts();
  };
  EXPECT_THAT(doubts("any"), ::testing::IsEmpty());
  EXPECT_THAT(doubts("{type: default, bucket: b}"), ::testing::IsEmpty());
  EXPECT_THAT(doubts("{type: any}"), ElementsAre(HasSubstr("users.yaml:6: on: type is 'any'")));
  EXPECT_THAT(doubts("{type: '*'}"), ElementsAre(HasSubstr("use on: any")));
  EXPECT_THAT(doubts("{type: Default}"), ElementsAre(HasSubstr("'Default'")));
  EXPECT_THAT(doubts("{type: default, bucket: '*'}"), ElementsAre(HasSubstr("omit bucket")));
}

TEST(Users, WarnsAboutGrantsThatReachNoTable) {
  const auto doubts = [](const char* permission, const char* on) {
    return Parse(fmt::format("users:\n- name: a\n  password: p\n  grants:\n  - permissions: [{}]\n    on: {}",
                             permission, on))
        .doubts();
  };
  for (const char* on : {"any", "{type: tables}", "{type: tables, bucket: Orders_2.a-b}"})
    EXPECT_THAT(doubts("dynamodb.read", on), ::testing::IsEmpty()) << on;
  for (const char* on : {"{type: table}", "{type: orders}", "{type: Tables}", "{type: default, bucket: orders}"})
    EXPECT_THAT(doubts("dynamodb.write", on), ElementsAre(HasSubstr("apply only to {type: tables}"))) << on;
  EXPECT_THAT(doubts("dynamodb.read", "{type: tables, bucket: 'ord*'}"), ElementsAre(HasSubstr("no pattern")));
  EXPECT_THAT(doubts("riak_kv.get", "{type: default, bucket: 'ord*'}"), ElementsAre(HasSubstr("no pattern")));
  EXPECT_THAT(doubts("dynamodb.read", "{type: tables, bucket: table/orders}"),
              ElementsAre(HasSubstr("name of a table")));
  EXPECT_THAT(doubts("riak_kv.get", "{type: tables}"), ElementsAre(HasSubstr("use dynamodb.read")));
  EXPECT_THAT(doubts("riak_core.get_bucket_type", "{type: tables}"), ::testing::IsEmpty());
}

TEST(Users, WarnsAboutSecretsThatOthersKnowWithoutShowingThem) {
  const auto doubts = [](const std::string& secret) {
    return Parse(fmt::format("users:\n- {{name: a, access_keys: [{{id: A, secret: '{}'}}]}}\n", secret)).doubts();
  };
  for (const char* secret :
       {"use-the-output-of-dynamoctl-access-key", "${THE_SECRET_OF_THE_SHOP}", "$THE_SECRET_OF_THE_SHOP",
        "$(THE_SECRET_OF_THE_SHOP)", "{{ .Values.shop.secret }}", "test"}) {
    EXPECT_THAT(doubts(secret),
                ElementsAre(::testing::AllOf(StartsWith("users.yaml:2: secret:"), ::testing::Not(HasSubstr(secret)))));
  }
  EXPECT_THAT(doubts(DrawAccessKey().secret), ::testing::IsEmpty());
  EXPECT_THAT(Parse("users:\n- {name: a, password: '${WORD}'}\n").doubts(), ElementsAre(HasSubstr("a variable")));
}

TEST(Users, ADenialHasTheMessageOfRiak) {
  EXPECT_EQ(DenialText("x", Permission::kPut, {"default", "b"}),
            "Permission denied: User 'x' does not have 'riak_kv.put' on default/b");
  EXPECT_EQ(DenialText("x", Permission::kListBuckets, {"t", ""}),
            "Permission denied: User 'x' does not have 'riak_kv.list_buckets' on t");
}

TEST(AccessKeys, BelongToOneUserAndStayOutOfErrors) {
  const std::string file = "users:\n  - {name: app, access_keys: [{id: ONE, secret: ' sesame '}]}\n";
  const Users users = Users::Parse(file, "file").value();
  EXPECT_EQ(users.FindByAccessKey("ONE")->access_keys.at("ONE"), "sesame");
  EXPECT_EQ(users.FindByAccessKey("app"), nullptr);
  EXPECT_FALSE(IsPassword(users.Find("app")->password, ""));
  const auto error = [&file](const std::string& key) {
    return Users::Parse(file + "  - {name: other, access_keys: [" + key + "]}\n", "file").error().message;
  };
  EXPECT_THAT(error("{id: ONE, secret: x}"), HasSubstr("defined twice"));
  EXPECT_THAT(error("{id: TWO, secret sesame}"), ::testing::Not(HasSubstr("sesame")));
}

}  // namespace
}  // namespace dynamo
