// Tolerance for how people, shells and other tools write settings.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>

#include "tests/unit/node/fake_invocation.h"

namespace dynamo {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::UnorderedElementsAre;

TEST(ConfigWords, ReportsAndIgnoresEmptyVariables) {
  FakeInvocation invocation;
  invocation.File("admin-token-file: /token\nauth-users-file: /users\nauth-allow-plaintext: true\n");
  invocation.environment = {
      {"DYNAMO_ADMIN_TOKEN_FILE", ""}, {"DYNAMO_AUTH_USERS_FILE", "\"\""}, {"DYNAMO_ZONE", " \r"}};
  const NodeConfig config = invocation.Config();
  EXPECT_EQ(config.admin_token_file, "/token");
  EXPECT_EQ(config.auth_users_file, "/users");
  EXPECT_THAT(invocation.Load()->empty_variables,
              UnorderedElementsAre("DYNAMO_ADMIN_TOKEN_FILE", "DYNAMO_AUTH_USERS_FILE", "DYNAMO_ZONE"));
}

TEST(ConfigWords, RejectsAnEmptyPathOfAnAuthenticationFile) {
  for (const char* setting : {"admin-token-file", "auth-users-file"}) {
    EXPECT_THAT(FakeInvocation().With({std::string("--") + setting + "="}).ErrorText(), HasSubstr("is empty"));
    EXPECT_THAT(FakeInvocation().With({std::string("--") + setting, ""}).ErrorText(), HasSubstr("is empty"));
    EXPECT_THAT(FakeInvocation().File(std::string(setting) + ": \"\"").ErrorText(),
                HasSubstr(std::string("node.yaml:1: ") + setting + ": is empty"));
  }
  EXPECT_THAT(FakeInvocation().With({"--config="}).ErrorText(), HasSubstr("--config: is empty"));
}

TEST(ConfigWords, AFlagWithoutAValueDoesNotConsumeTheNextFlag) {
  const NodeConfig config =
      FakeInvocation().With({"--name=", "--zone=z", "--tls-admin-folder=/tls", "--tls-admin=required"}).Config();
  EXPECT_EQ(config.name, "dynamo@127.0.0.1");
  EXPECT_EQ(config.tls_admin.mode, TlsMode::kRequired);
  EXPECT_THAT(FakeInvocation().With({"--name", "--tls-admin=required"}).ErrorText(),
              HasSubstr("--name: missing value before --tls-admin=required"));
  EXPECT_THAT(FakeInvocation().With({"--log-level=", "--zone=z"}).ErrorText(),
              HasSubstr("--log-level: \"\" must be one of"));
  EXPECT_EQ(FakeInvocation().With({"--name=--odd"}).Config().name, "--odd");
}

TEST(ConfigWords, ExpandsTildeAndStripsQuotesInPaths) {
  const auto directory_of = [](const std::string& typed) {
    FakeInvocation invocation;
    invocation.arguments = {"--data-dir=" + typed};
    invocation.environment["HOME"] = "/users/ann";
    return invocation.Config().data_dir;
  };
  EXPECT_EQ(directory_of("~/store"), "/users/ann/store");
  EXPECT_EQ(directory_of("~"), "/users/ann");
  for (const char* typed :
       {"/store", "/store ", "/store\r", "/store\u00a0", "\"/store\"", "'/store'", "\u201c/store\u201d"}) {
    EXPECT_EQ(directory_of(typed), "/store") << typed;
  }
  EXPECT_EQ(directory_of("store/o'neil"), "store/o'neil");
  for (const auto& [typed, why] : {std::pair("$HOME/store", "only a shell"),
                                   {"/mnt/${DISK}", "only a shell"},
                                   {"~bob/store", "only a shell"},
                                   {"\"/store", "quote"},
                                   {"~/store", "HOME is not set"},
                                   {"/a\nb", "control character"}}) {
    FakeInvocation invocation;
    invocation.arguments = {"--data-dir", typed};
    EXPECT_THAT(invocation.ErrorText(), testing::AllOf(HasSubstr("--data-dir: "), HasSubstr(why))) << typed;
  }
}

TEST(ConfigWords, UsesAnExistingDirectoryOfTheExactNameTyped) {
  for (const char* typed : {"~/store", "\"/store\"", "$HOME/store", "/store\r"}) {
    FakeInvocation invocation;
    invocation.arguments = {"--data-dir", typed};
    invocation.directories = {typed};
    EXPECT_EQ(invocation.Config().data_dir, typed);
  }
}

TEST(ConfigWords, ReportsUnknownDynamoVariables) {
  FakeInvocation invocation;
  invocation.environment = {{"DYNAMO_TLS_PEERS", "required"},
                            {"DYNAMO_ADMIN_TOKENFILE", "/t"},
                            {"DYNAMO_ZONE", "z"},
                            {"DYNAMO_ADMIN", "h:1"},
                            {"PATH", "/bin"}};
  const auto loaded = invocation.Load();
  ASSERT_TRUE(loaded.has_value()) << loaded.error().message;
  EXPECT_THAT(loaded->unknown_variables, ElementsAre("DYNAMO_ADMIN_TOKENFILE", "DYNAMO_TLS_PEERS"));
  EXPECT_TRUE(loaded->empty_variables.empty());
}

TEST(ConfigWords, StripsBlanksAndQuotesAroundNames) {
  for (const char* typed : {"halle", "halle ", "halle\r", "\"halle\""}) {
    FakeInvocation invocation;
    invocation.environment["DYNAMO_ZONE"] = typed;
    EXPECT_EQ(invocation.Config().zone, "halle") << typed;
  }
  EXPECT_THAT(FakeInvocation().With({"--zone", "a\nb"}).ErrorText(), HasSubstr("--zone: contains a control character"));
  EXPECT_THAT(FakeInvocation().With({"--name", "M\xfcnchen"}).ErrorText(), HasSubstr("--name: is not UTF-8"));
}

TEST(ConfigWords, ReadsOnlyUtf8Files) {
  EXPECT_THAT(FakeInvocation().File("zone: a\nname: M\xfcnchen\n").ErrorText(), HasSubstr("node.yaml:2 is not UTF-8"));
  EXPECT_EQ(FakeInvocation().File("\ufeffname: M\u00fcnchen\r\n").Config().name, "M\u00fcnchen");
  EXPECT_THAT(FakeInvocation().File(std::string("\xff\xfez\0o\0n\0e\0:\0 \0\xfc\0", 16)).ErrorText(),
              HasSubstr("node.yaml is UTF-16; save it as UTF-8"));
}

TEST(ConfigWords, AcceptsKeywordsInAnyCaseAndYamlBooleans) {
  EXPECT_EQ(FakeInvocation().File("log-level: INFO").Config().log_level, LogLevel::kInfo);
  EXPECT_EQ(FakeInvocation().File("log-level: warning").Config().log_level, LogLevel::kWarn);
  EXPECT_TRUE(FakeInvocation().File("auth-allow-plaintext: True").Config().auth_allow_plaintext);
  EXPECT_EQ(FakeInvocation().File("tls-client: Off").Config().tls_client.mode, TlsMode::kOff);
  EXPECT_EQ(FakeInvocation().File("tls-client: false").Config().tls_client.mode, TlsMode::kOff);
  EXPECT_THAT(FakeInvocation().File("tls-client: true").ErrorText(),
              HasSubstr("must be one of off, optional, required"));
}

TEST(ConfigWords, AcceptsKubernetesUnits) {
  const auto bytes = [](const std::string& size) {
    return FakeInvocation().File("hint-bytes-max: " + size).Config().service.hint_bytes_max;
  };
  for (const char* size : {"10GiB", "10Gi", "10 GiB", "10gib", "10240Mi"})
    EXPECT_EQ(bytes(size), uint64_t{10} << 30) << size;
  EXPECT_EQ(bytes("10G"), 10'000'000'000u);
  EXPECT_EQ(bytes("10GB"), 10'000'000'000u);
  EXPECT_EQ(bytes("3k"), 3000u);
  for (const char* size : {"10m", "10g", "10 bytes", "1.5Gi", "Gi", "-1"}) {
    EXPECT_THAT(FakeInvocation().With({std::string("--hint-bytes-max=") + size}).ErrorText(),
                HasSubstr("optionally with a unit: Ki"))
        << size;
  }
}

TEST(ConfigWords, NamesTheCauseForYamlThatOtherToolsTake) {
  for (const auto& [text, cause] : {std::pair("memory-budget-bytes: 1.5Gi", "cannot have a fraction, so write 1536Mi"),
                                    {"shards: 1.0", "cannot have a fraction"},
                                    {"dynamodb-allowed-origins: *\n", "put the text in quotes"},
                                    {"allowed-hosts: *.example.org\n", "put the text in quotes"},
                                    {"<<: {shards: 1}", "the merge key << is not supported"}}) {
    EXPECT_THAT(FakeInvocation().File(text).ErrorText(), HasSubstr(cause));
  }
}

TEST(ConfigWords, AcceptsOtherSeparatorsBetweenSeeds) {
  for (const char* seeds : {"a:1, b:2", "a:1;b:2", "a:1 b:2", "a:1\nb:2\n", "\"a:1,b:2\""}) {
    EXPECT_THAT(FakeInvocation().With({"--seeds", seeds}).Config().seeds, ElementsAre("a:1", "b:2")) << seeds;
  }
  EXPECT_THAT(FakeInvocation().With({"--seeds", "http://a:1"}).ErrorText(), HasSubstr("leave out the scheme"));
}

TEST(ConfigWords, AnAdvertisedAddressHasNoSchemeOrPort) {
  const auto advertised = [](const char* text) {
    return FakeInvocation().With({"--advertise-address", text}).Config().advertise_address;
  };
  EXPECT_EQ(advertised("10.0.0.5 "), "10.0.0.5");
  EXPECT_EQ(advertised("[fd00::5]"), "fd00::5");
  for (const char* wrong : {"10.0.0.5:8099", "http://10.0.0.5", "[fd00::5]:8099"}) {
    EXPECT_THAT(FakeInvocation().With({"--advertise-address", wrong}).ErrorText(), HasSubstr("advertise-address: \""))
        << wrong;
  }
}

TEST(ConfigWords, BracketsInCommentsAndTextAreNotNesting) {
  EXPECT_EQ(FakeInvocation().File("# " + std::string(1100, '-') + "\nzone: a\n").Config().zone, "a");
  EXPECT_EQ(FakeInvocation().File("# " + std::string(1100, '[') + "\nzone: a\n").Config().zone, "a");
  EXPECT_EQ(FakeInvocation().File("zone: a" + std::string(50, '[')).Config().zone, "a" + std::string(50, '['));
}

}  // namespace
}  // namespace dynamo
