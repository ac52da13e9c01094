#include "node/config/config.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <sstream>
#include <string>
#include <utility>

#include "node/config/config_settings.h"
#include "tests/unit/node/fake_invocation.h"

namespace dynamo {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

TEST(Config, OnlyTheDataDirectoryIsRequired) {
  const NodeConfig config = FakeInvocation().Config();
  EXPECT_EQ(config.data_dir, "/data");
  EXPECT_EQ(config.http_port, 8098);
  EXPECT_EQ(config.pb_port, 8087);
  EXPECT_EQ(config.peer_port, 8099);
  EXPECT_EQ(config.admin_port, 8091);
  EXPECT_EQ(config.listen_address, "127.0.0.1");
  EXPECT_EQ(config.advertise_address, "127.0.0.1");
  EXPECT_EQ(config.name, "dynamo@127.0.0.1");
  EXPECT_TRUE(config.seeds.empty());
}

TEST(Config, ReportsAMissingDataDirectory) {
  FakeInvocation invocation;
  invocation.arguments.clear();
  EXPECT_THAT(invocation.ErrorText(), HasSubstr("--data-dir"));
}

TEST(Config, FlagsOverrideTheEnvironmentWhichOverridesTheFile) {
  FakeInvocation invocation;
  invocation.File("http-port: 1001\npb-port: 1002\nadmin-port: 1003\n");
  invocation.environment = {{"DYNAMO_HTTP_PORT", "2001"}, {"DYNAMO_PB_PORT", "2002"}};
  invocation.With({"--http-port", "3001"});
  const NodeConfig config = invocation.Config();
  EXPECT_EQ(config.http_port, 3001);
  EXPECT_EQ(config.pb_port, 2002);
  EXPECT_EQ(config.admin_port, 1003);
}

TEST(Config, AVariableCanNameTheFile) {
  FakeInvocation invocation;
  invocation.files["other.yaml"] = "zone: z7";
  invocation.environment["DYNAMO_CONFIG"] = "other.yaml";
  EXPECT_EQ(invocation.Config().zone, "z7");
}

// A valid value that is not the default.
std::string ValueFor(const Setting& setting) {
  static const std::map<std::string, std::string> by_type = {
      {"TEXT", "10.1.2.3:77"}, {"LIST", "a:1,b:2"}, {"LEVEL", "warn"}, {"MODE", "required"}, {"true|false", "true"}};
  static const std::map<std::string, std::string> by_name = {
      {"listen-address", "10.1.2.3"},
      {"advertise-address", "10.1.2.3"},
      {"redis-cluster-host", "10.1.2.3"},
      {"backup-s3-endpoint", "https://10.1.2.3:77"},
      {"backup-s3-encryption", "AES256"},
      {"export-allowed-urls", "s3://a/b,file:///c"},
      {"allowed-hosts", "a.example,b.example"},
      {"dynamodb-allowed-origins", "https://a.example,https://b.example"},
      {"audit", "writes"},
      {"audit-tables", "orders,shop-*"},
      // Alone, a maximum below the default of what it bounds would be refused.
      {"request-timeout-max-ms", "60001"}};
  if (const auto found = by_name.find(setting.name); found != by_name.end()) return found->second;
  if (const auto found = by_type.find(TypeName(setting)); found != by_type.end()) return found->second;
  return std::to_string(std::max<uint64_t>(41, setting.least + 1));
}

TEST(Config, EverySettingWorksAsFlagVariableAndFileEntry) {
  for (const Setting& setting : Settings()) {
    const std::string type = TypeName(setting);
    const std::string value = ValueFor(setting);
    FakeInvocation flag, variable, file;
    flag.arguments = {"--" + setting.name, value};
    variable.environment = {{EnvironmentName(setting), value}};
    file.files["f"] = setting.name + ": " + value;
    file.environment["DYNAMO_CONFIG"] = "f";
    variable.arguments.clear();
    file.arguments.clear();
    for (FakeInvocation* invocation : {&flag, &variable, &file}) {
      if (setting.name != "data-dir") invocation->With({"--data-dir", "/data"});
      if (setting.name == "auth-users-file") invocation->With({"--auth-allow-plaintext", "true"});
      if (setting.name == "listen-address" || setting.name == "closing") invocation->With({"--secrets", "/secrets"});
      if (type == "MODE") invocation->With({"--" + setting.name + "-folder", "/tls"});
      EXPECT_EQ(ShowValue(setting, invocation->Config()), value) << setting.name;
    }
  }
}

FakeInvocation BeyondLoopback() { return FakeInvocation().With({"--listen-address", "10.1.2.3"}); }

TEST(Config, RefusesAnOpenPortBeyondLoopback) {
  const std::string open = BeyondLoopback().ErrorText();
  for (const char* words : {"tls-peer", "auth-users-file", "secrets create", "--closing true", "--insecure true"})
    EXPECT_THAT(open, HasSubstr(words));
  EXPECT_THAT(BeyondLoopback().With({"--secrets", "/s", "--tls-peer", "optional"}).ErrorText(),
              HasSubstr("because peers need no certificate (tls-peer)."));
  EXPECT_THAT(BeyondLoopback().With({"--secrets", "/s", "--closing", "true", "--tls-peer", "off"}).ErrorText(),
              HasSubstr("peers need no certificate"));
  EXPECT_THAT(BeyondLoopback().With({"--tls-peer", "required", "--tls-peer-folder", "/t"}).ErrorText(),
              HasSubstr("because clients need no login (auth-users-file)."));
  EXPECT_TRUE(BeyondLoopback().With({"--insecure", "true"}).Load());
  EXPECT_TRUE(FakeInvocation().With({"--listen-address", "127.0.0.2"}).Load());
  EXPECT_TRUE(FakeInvocation().With({"--listen-address", "::1"}).Load());
}

TEST(Config, SecretsCloseEveryPort) {
  const NodeConfig config = BeyondLoopback().With({"--secrets", "/s"}).Config();
  EXPECT_EQ(config.tls_peer.mode, TlsMode::kRequired);
  EXPECT_EQ(config.tls_client.mode, TlsMode::kRequired);
  EXPECT_EQ(config.tls_client.directory, "/s");
  EXPECT_EQ(config.admin_token_file, "/s/admin-token");
  EXPECT_EQ(config.auth_users_file, "/s/users.yaml");
  EXPECT_THAT(FakeInvocation().With({"--secrets", ""}).ErrorText(), HasSubstr("is empty; expected a folder"));
}

TEST(Config, OtherSettingsGoBeforeSecrets) {
  const NodeConfig config =
      BeyondLoopback().File("tls-client: optional\n").With({"--secrets", "/s", "--auth-users-file", "/u"}).Config();
  EXPECT_EQ(config.tls_client.mode, TlsMode::kOptional);
  EXPECT_EQ(config.auth_users_file, "/u");
}

TEST(Config, ClosingMakesTlsOptionalAndNeedsUsers) {
  const NodeConfig config = BeyondLoopback().With({"--secrets", "/s", "--closing", "true"}).Config();
  EXPECT_EQ(config.tls_peer.mode, TlsMode::kOptional);
  EXPECT_EQ(config.tls_client.mode, TlsMode::kOptional);
  EXPECT_TRUE(config.auth_optional);
  EXPECT_THAT(FakeInvocation().With({"--closing", "true"}).ErrorText(), HasSubstr("closing requires secrets"));
}

TEST(Config, ClosingKeepsTheLoginsThatANodeHasDemanded) {
  const NodeConfig config =
      BeyondLoopback().With({"--auth-users-file", "/u", "--secrets", "/s", "--closing", "true"}).Config();
  EXPECT_EQ(config.tls_peer.mode, TlsMode::kOptional);
  EXPECT_FALSE(config.auth_optional);
  EXPECT_THAT(BeyondLoopback().With({"--secrets", "/s", "--auth-optional", "true"}).ErrorText(),
              HasSubstr("clients need no login (auth-optional)"));
}

TEST(Config, AllowedHostsAreNames) {
  for (const char* host : {"https://kv.example.org", "kv.example.org:8098", "*.example.org"})
    EXPECT_THAT(FakeInvocation().With({"--allowed-hosts", host}).ErrorText(), HasSubstr("is no host name")) << host;
}

TEST(Config, SettingsHaveDistinctNamesAndAHelpText) {
  std::map<std::string, int> names;
  for (const Setting& setting : Settings()) {
    EXPECT_EQ(++names[setting.name], 1) << setting.name;
    EXPECT_FALSE(setting.help.empty());
  }
}

std::string Help(const std::string& flag) {
  FakeInvocation invocation;
  invocation.arguments = {flag};
  const auto loaded = invocation.Load();
  EXPECT_TRUE(loaded.has_value());
  return loaded ? loaded->print : "";
}

TEST(Config, HelpAllListsEverySettingWithItsDefaultUnderItsTopic) {
  const std::string help = Help("--help-all");
  for (const Setting& setting : Settings()) {
    EXPECT_THAT(help, HasSubstr("\n  --" + setting.name + " "));
    EXPECT_THAT(help, HasSubstr("\n" + setting.topic + ":\n"));
  }
  EXPECT_THAT(help, HasSubstr("--http-port NUMBER=8098 "));
  EXPECT_THAT(help, HasSubstr("DYNAMO_DATA_DIR"));
}

TEST(Config, HelpListsTheCommonSettingsOnly) {
  const std::string help = Help("--help");
  for (const Setting& setting : Settings()) {
    EXPECT_EQ(help.find("\n  --" + setting.name + " ") != std::string::npos, setting.common) << setting.name;
  }
  EXPECT_THAT(help, HasSubstr("--help-all"));
}

// Every line that shows a default, with its # removed.
std::string UncommentedDefaults(const std::string& example) {
  std::istringstream lines(example);
  std::string out;
  for (std::string line; std::getline(lines, line);) {
    if (line.starts_with('#') && !line.starts_with("# ") && !line.ends_with(':')) out += line.substr(1) + "\n";
  }
  return out;
}

TEST(Config, ExampleFileShowsTheDefaultOfEverySetting) {
  FakeInvocation invocation;
  invocation.arguments = {"--generate", "config"};
  const auto example = invocation.Load();
  ASSERT_TRUE(example.has_value());
  const NodeConfig unchanged = FakeInvocation().File(example->print).Config();
  const NodeConfig config = FakeInvocation().File(UncommentedDefaults(example->print)).Config();
  for (const Setting& setting : Settings()) {
    EXPECT_THAT(example->print, HasSubstr("\n#" + setting.name + ":"));
    EXPECT_EQ(ShowValue(setting, config), ShowValue(setting, unchanged)) << setting.name;
  }
}

TEST(Config, PrintsTheVersion) {
  FakeInvocation invocation;
  invocation.arguments = {"--version"};
  ASSERT_TRUE(invocation.Load().has_value());
  EXPECT_THAT(invocation.Load()->print, HasSubstr("dynamo-node "));
}

TEST(Config, ListsAreCommaSeparatedRepeatedFlagsOrYamlSequences) {
  EXPECT_THAT(FakeInvocation().With({"--seeds", "a:1,b:2", "--seeds", "c:3"}).Config().seeds,
              ElementsAre("a:1", "b:2", "c:3"));
  EXPECT_THAT(FakeInvocation().File("seeds: [a:1, b:2]").Config().seeds, ElementsAre("a:1", "b:2"));
  EXPECT_THAT(FakeInvocation().File("seeds:\n  - a:1\n  - b:2\n").Config().seeds, ElementsAre("a:1", "b:2"));
  EXPECT_THAT(FakeInvocation().File("seeds: a:1,b:2").Config().seeds, ElementsAre("a:1", "b:2"));
}

TEST(Config, SizesAcceptBinaryUnits) {
  EXPECT_EQ(FakeInvocation().With({"--hint-bytes-max", "3GiB"}).Config().service.hint_bytes_max, uint64_t{3} << 30);
  EXPECT_THAT(FakeInvocation().With({"--hint-bytes-max", "99999999999GiB"}).ErrorText(), HasSubstr("--hint-bytes-max"));
}

TEST(Config, DurationsAreInMilliseconds) {
  EXPECT_EQ(FakeInvocation().With({"--replica-timeout-ms", "250"}).Config().service.replica_timeout,
            std::chrono::milliseconds(250));
}

TEST(Config, ErrorsNameTheFlag) {
  EXPECT_THAT(FakeInvocation().With({"--no-such-flag", "1"}).ErrorText(), HasSubstr("--no-such-flag"));
  EXPECT_THAT(FakeInvocation().With({"extra"}).ErrorText(), HasSubstr("extra"));
  EXPECT_THAT(FakeInvocation().With({"--http-port"}).ErrorText(), HasSubstr("--http-port"));
  EXPECT_THAT(FakeInvocation().With({"--http-port", "1", "--http-port", "2"}).ErrorText(), HasSubstr("--http-port"));
  EXPECT_EQ(FakeInvocation().With({"--http-port", "65536"}).ErrorText(),
            "--http-port: \"65536\" must be a number between 0 and 65535");
  EXPECT_THAT(FakeInvocation().With({"--capacity", "0"}).ErrorText(), HasSubstr("between 1 and 1000000"));
  EXPECT_THAT(FakeInvocation().With({"--log-level", "loud"}).ErrorText(), HasSubstr("debug, info, warn, error"));
}

TEST(Config, ErrorsNameTheVariable) {
  FakeInvocation invocation;
  invocation.environment["DYNAMO_HTTP_PORT"] = "tcp://10.0.0.1:80";
  EXPECT_THAT(invocation.ErrorText(), HasSubstr("DYNAMO_HTTP_PORT: \"tcp://10.0.0.1:80\""));
}

TEST(Config, ErrorsNameTheFileAndLine) {
  const std::pair<const char*, const char*> cases[] = {
      {"zone: a\n\nhttp-prot: 1\n", "node.yaml:3: unknown setting \"http-prot\""},
      {"zone: a\nhttp-port: eighty\n", "node.yaml:2: http-port: \"eighty\" must be a number"},
      {"zone: a\nhttp-port: [1, 2]\n", "node.yaml:2: http-port: expected one value"},
      {"http-port:\n", "node.yaml:1: http-port: expected one value"},
      {"seeds:\n  - a:1\n  - {b: 2}\n", "node.yaml:3: seeds: expected a list of strings"},
      {"seeds: {a: 1}\n", "node.yaml:1: seeds: expected a string or a list of strings"},
      {"zone: a\nzone: b\n", "node.yaml:2: \"zone\" is given twice"},
      {"- zone\n", "node.yaml:1: expected lines of the form \"name: value\""},
      {"just text", "node.yaml:1: expected lines"},
      {"zone: [a\nname: b\n", "node.yaml:"},
      {"data-dir: \"/d\nname: b\n\n", "node.yaml:2: the file ends within quotes"},
      {"data-dir: '/d\nname: b", "node.yaml:2: the file ends within quotes"},
      {"zone: a\n---\nzone: b\n", "node.yaml:2: a second document"},
      {", http-port: 1", "node.yaml:1: a second document"},
      {"[zone]: a\n", "node.yaml:1: expected the name of a setting"},
      {"zone: *nowhere\n", "node.yaml:1: "},
  };
  for (const auto& [text, message] : cases) {
    EXPECT_THAT(FakeInvocation().File(text).ErrorText(), HasSubstr(message)) << text;
  }
}

TEST(Config, ValidatesFileEntriesThatAFlagOverrides) {
  EXPECT_THAT(FakeInvocation().File("http-port: eighty").With({"--http-port", "80"}).ErrorText(),
              HasSubstr("node.yaml:1: http-port"));
}

TEST(Config, RejectsOversizedAndDeeplyNestedFiles) {
  EXPECT_THAT(FakeInvocation().File("zone: " + std::string(100'000, '[')).ErrorText(), HasSubstr("nested too deeply"));
  EXPECT_THAT(FakeInvocation().File(std::string(100'000, '-')).ErrorText(), HasSubstr("node.yaml"));
  std::string dashes;
  for (int i = 0; i < 50'000; ++i) dashes += "- ";
  EXPECT_THAT(FakeInvocation().File(dashes).ErrorText(), HasSubstr("nested too deeply"));
  EXPECT_THAT(FakeInvocation().File(std::string(2 << 20, '#')).ErrorText(), HasSubstr("larger than"));
  EXPECT_THAT(FakeInvocation().File("zone: {a: " + std::string(100, '[')).ErrorText(), HasSubstr("nested too deeply"));
  EXPECT_THAT(FakeInvocation().File("seeds: [' #', " + std::string(100, '[') + std::string(101, ']')).ErrorText(),
              HasSubstr("nested too deeply"));
  EXPECT_THAT(FakeInvocation().File("seeds: &a [*a]").ErrorText(), HasSubstr("node.yaml"));
}

TEST(Config, CountsNoBracketsInComments) {
  std::string comments;
  for (int i = 0; i < 40; ++i) comments += "# \"grants\": [\n# ]\n";
  EXPECT_EQ(FakeInvocation().File(comments + "http-port: 7\n").Config().http_port, 7);
}

TEST(Config, CountsTheBytesOfTags) {
  for (const char* item : {"!a b,", "!a [],", "!a {},"}) {
    std::string file = "%TAG ! " + std::string(90'000, 'x') + "\n---\nseeds: [";
    for (int i = 0; i < 1000; ++i) file += item;
    EXPECT_THAT(FakeInvocation().File(file + "]").ErrorText(), HasSubstr("more than 300000 values"));
  }
}

TEST(Config, AcceptsAnEmptyFile) {
  EXPECT_EQ(FakeInvocation().File("").Config().http_port, 8098);
  EXPECT_EQ(FakeInvocation().File("# only a comment\n").Config().http_port, 8098);
}

TEST(Config, NamesAnUnreadableFile) {
  EXPECT_EQ(FakeInvocation().With({"--config", "missing.yaml"}).ErrorText(), "cannot read missing.yaml");
}

TEST(Config, RejectsContradictorySettings) {
  EXPECT_THAT(FakeInvocation().With({"--http-port", "9", "--pb-port", "9"}).ErrorText(), HasSubstr("9 is used twice"));
  EXPECT_THAT(FakeInvocation().With({"--listen-address", "0.0.0.0"}).ErrorText(), HasSubstr("advertise-address"));
  EXPECT_THAT(FakeInvocation().With({"--listen-address", "myhost"}).ErrorText(), HasSubstr("not an IP address"));
  EXPECT_THAT(FakeInvocation().With({"--seeds", "nohost"}).ErrorText(), HasSubstr("seeds: address \"nohost\""));
  EXPECT_THAT(FakeInvocation().With({"--seeds-dns", "nohost"}).ErrorText(), HasSubstr("seeds-dns"));
  EXPECT_THAT(FakeInvocation().With({"--seeds-kubernetes", "a/b/c"}).ErrorText(),
              HasSubstr("seeds-kubernetes: \"a/b/c\""));
  EXPECT_THAT(FakeInvocation().With({"--request-timeout-ms", "70000"}).ErrorText(),
              HasSubstr("request-timeout-max-ms"));
}

TEST(Config, RejectsAHostForTheSlotMapThatNoClientCanReach) {
  for (const std::string& host :
       std::vector<std::string>{"0.0.0.0", "::", "$(POD)", "a..b", "a.-b", "10.0.0.256", "0", std::string(64, 'a')})
    EXPECT_THAT(FakeInvocation().With({"--redis-cluster-host", host}).ErrorText(), HasSubstr("redis-cluster-host"));
  for (const std::string host : {"node-0.demo.svc.", "my_node", "1st"})
    EXPECT_EQ(FakeInvocation().With({"--redis-cluster-host", host}).Config().redis_cluster_host, host);
}

TEST(Config, SeveralPortsCanBeZero) {
  EXPECT_EQ(FakeInvocation().With({"--http-port", "0", "--pb-port", "0"}).Config().pb_port, 0);
}

TEST(Config, AWildcardListenerUsesTheAdvertisedAddress) {
  const NodeConfig config =
      FakeInvocation()
          .With({"--listen-address", "::", "--advertise-address", "node-0.dynamo", "--insecure", "true"})
          .Config();
  EXPECT_EQ(config.advertise_address, "node-0.dynamo");
  EXPECT_EQ(config.name, "dynamo@node-0.dynamo");
}

TEST(Config, TlsIsOffByDefaultAndRequiresADirectory) {
  EXPECT_EQ(FakeInvocation().Config().tls_client.mode, TlsMode::kOff);
  const NodeConfig config =
      FakeInvocation().File("tls-peer: required\ntls-peer-folder: /tls\ntls-admin: off\n").Config();
  EXPECT_EQ(config.tls_peer.mode, TlsMode::kRequired);
  EXPECT_EQ(config.tls_peer.directory, "/tls");
  EXPECT_THAT(FakeInvocation().With({"--tls-client", "optional"}).ErrorText(),
              HasSubstr("tls-client requires tls-client-folder"));
  EXPECT_THAT(FakeInvocation().With({"--tls-client", "yes"}).ErrorText(), HasSubstr("off, optional, required"));
}

TEST(Config, RefusesOriginsThatNoBrowserSends) {
  for (const char* origin : {"a.example", "https://*.a.example", "https://a.example:443", "http://a.example/shop",
                             "http://a?", "http://u@a"})
    EXPECT_THAT(FakeInvocation().With({"--dynamodb-allowed-origins", origin}).ErrorText(), HasSubstr(origin));
  const NodeConfig config =
      FakeInvocation().With({"--dynamodb-allowed-origins", "*,https://a.example/,http://localhost:8080"}).Config();
  EXPECT_EQ(config.dynamodb_allowed_origins.size(), 3u);
}

TEST(Config, UsersRequireTlsOrExplicitPlaintext) {
  EXPECT_EQ(FakeInvocation().Config().auth_users_file, "");
  EXPECT_THAT(FakeInvocation().With({"--auth-users-file", "/u"}).ErrorText(),
              HasSubstr("auth-users-file requires tls-client"));
  EXPECT_TRUE(FakeInvocation().File("auth-users-file: /u\nauth-allow-plaintext: true\n").Config().auth_allow_plaintext);
  const NodeConfig config =
      FakeInvocation()
          .With({"--auth-users-file", "/u", "--tls-client", "optional", "--tls-client-folder", "/t"})
          .Config();
  EXPECT_EQ(config.auth_users_file, "/u");
  EXPECT_FALSE(config.auth_allow_plaintext);
  EXPECT_THAT(FakeInvocation().With({"--auth-allow-plaintext", "yes"}).ErrorText(), HasSubstr("must be true or false"));
}

}  // namespace
}  // namespace dynamo
