#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <filesystem>
#include <fstream>
#include <tuple>

#include "common/base/text.h"
#include "common/kube/conditions.h"
#include "common/kube/event_recorder.h"
#include "common/kube/kube_config.h"
#include "common/kube/size_limits.h"
#include "common/kube/token_source.h"
#include "common/kube/watch_stream.h"
#include "tests/lib/kube/fake_api_server.h"
#include "tests/lib/kube/manual_clock.h"
#include "tests/lib/temporary_directory.h"

namespace dynamo::kube {
namespace {

using ::testing::HasSubstr;

const std::string kKubeConfigText =
    "apiVersion: v1\ncurrent-context: here\n"
    "contexts: [{name: here, context: {cluster: c, user: u, namespace: shop}}]\n"
    "clusters: [{name: c, cluster: {server: 'https://10.0.0.1:6443', certificate-authority-data: " +
    Base64Encode("CA") +
    "}}]\n"
    "users: [{name: u, user: {token: secret}}]\n";

TEST(BoundedMessage, KeepsBothEndsAndWholeCharacters) {
  EXPECT_EQ(BoundedMessage(std::string(100, 'x'), 100), std::string(100, 'x'));
  EXPECT_EQ(BoundedMessage("a\xff"), "a\uFFFD");
  std::string message = "field: ";
  for (int i = 0; i < 100; ++i) message += "\U0001F600";
  message += "; advice";
  for (size_t bytes_max = 100; bytes_max < 120; ++bytes_max) {
    const std::string cut = BoundedMessage(message, bytes_max);
    EXPECT_LE(cut.size(), bytes_max);
    EXPECT_EQ(FindInvalidUtf8(cut), std::string::npos);
    EXPECT_TRUE(cut.starts_with("field: ") && cut.ends_with("; advice")) << cut;
  }
}

TEST(ParseWithin, OmitsWhatExceedsALimitAndNothingElse) {
  const std::vector<SizeLimit> limits = {{{"spec.a", "spec.b.c"}, 12}};
  const std::string text = R"( {"x": "}\"\\", "spec": {"a": [ "\u0026]" ], "b": {"c": [[1, 2]], "d": [[1, 2]]}}} )";
  const Object object = ParseWithin(limits, text).value();
  EXPECT_EQ(object.at("spec"), json::parse(R"({"a": ["&]"], "b": {"c": null, "d": [[1, 2]]}})"));
  EXPECT_EQ(StringAt(object, "x"), R"(}"\)");
  EXPECT_EQ(OmittedBytes(object, "spec.a"), 0u);
  EXPECT_EQ(OmittedBytes(object, "spec.b.c"), 7u);
  EXPECT_EQ(ParseWithin({{{"spec.a", "spec.b.c"}, 13}}, text).value(), ParseObject(text).value());
  const Object list = ParseWithin(limits, R"({"items": [)" + text + ", {}," + text + "]}").value();
  EXPECT_EQ(ArrayAt(list, "items"), (json::array{object, Object{}, object}));
  for (size_t size = 0; size < text.size() - 1; ++size) EXPECT_FALSE(ParseWithin(limits, text.substr(0, size))) << size;
}

TEST(SizeLimits, HoldForEveryResponseAndWatchEvent) {
  testing::FakeApiServer api;
  testing::ManualClock clock;
  const auto client = RestClient::Make(api.config(), &clock, nullptr).value();
  Resource resource = Services();
  resource.limits = {{{"spec.free"}, 100}};
  const auto is_short = [](const Object& object) {
    return OmittedBytes(object, "spec.free") > 0 && json::serialize(object).size() < 1000;
  };
  const json::array junk(40'000, json::value(0));
  const std::string version = client->List(resource, "shop").value().resource_version;
  const Object object{{"metadata", {{"name", "a"}, {"namespace", "shop"}, {"managedFields", junk}}},
                      {"spec", {{"free", junk}}}};
  EXPECT_TRUE(is_short(client->Create(resource, object).value()));
  EXPECT_TRUE(is_short(client->Get(resource, "shop", "a").value()));
  EXPECT_TRUE(is_short(client->List(resource, "shop").value().items.at(0)));
  EXPECT_TRUE(is_short(client->StatusPatch(resource, "shop", "a", {{"status", {{"x", 1}}}}).value()));
  int events = 0;
  std::ignore = WatchStream(client.get(), {}).Run(resource, "shop", {}, version, [&](const WatchEvent& event) {
    EXPECT_TRUE(is_short(event.object));
    if (++events == 1) api.EndWatches();
  });
  EXPECT_GT(events, 0);
}

TEST(ParseObject, ReadsWhatLiesBesideValuesThatAreNestedTooDeeply) {
  const std::string deep = std::string(5000, '[') + R"("]\"]", "\\")" + std::string(5000, ']');
  const Result<Object> parsed = ParseObject(R"({"before": "[{", "deep": )" + deep + R"(, "after": "x"})");
  ASSERT_TRUE(parsed) << parsed.error().message;
  EXPECT_EQ(StringAt(*parsed, "before") + StringAt(*parsed, "after"), "[{x");
}

TEST(KubeConfig, ReadsTheCurrentContext) {
  const auto config = ParseKubeConfig(kKubeConfigText);
  ASSERT_TRUE(config) << config.error().message;
  EXPECT_EQ(config->where(), "https://10.0.0.1:6443");
  EXPECT_EQ(config->ca_pem, "CA");
  EXPECT_EQ(config->token, "secret");
  EXPECT_EQ(config->default_namespace, "shop");
}

TEST(KubeConfig, ReportsUnsupportedOrInvalidParts) {
  const auto message = [](std::string text, const std::string& from, const std::string& to) {
    text.replace(text.find(from), from.size(), to);
    const auto config = ParseKubeConfig(text);
    return config ? "accepted" : config.error().message;
  };
  EXPECT_THAT(message(kKubeConfigText, "current-context: here", "current-context: there"), HasSubstr("there"));
  EXPECT_THAT(message(kKubeConfigText, "https://10.0.0.1:6443", "ftp://x"), HasSubstr("https://HOST:PORT"));
  EXPECT_THAT(message(kKubeConfigText, ":6443", ":x"), HasSubstr("not a valid port"));
  EXPECT_THAT(message(kKubeConfigText, "token: secret", "exec: {command: aws}"), HasSubstr("plugin"));
  EXPECT_THAT(message(kKubeConfigText, "server:", "insecure-skip-tls-verify: true, server:"), HasSubstr("insecure"));
  EXPECT_THAT(message(kKubeConfigText, "users: [", "users: {"), HasSubstr("YAML"));
  EXPECT_FALSE(ParseKubeConfig("[]"));
  EXPECT_FALSE(ParseKubeConfig(""));
}

TEST(KubeConfig, AcceptsFormsThatKubectlAccepts) {
  const std::string authority(60, 'a');
  std::string lines = Base64Encode(authority);
  lines.insert(64, "\n        ");
  std::string text = kKubeConfigText;
  text.replace(text.find(Base64Encode("CA")), 4, "\"" + lines + "\"");
  text.replace(text.find("token: secret"), 13, "token: \"secret\\r\\n\"");
  const auto config = ParseKubeConfig(text);
  ASSERT_TRUE(config) << config.error().message;
  EXPECT_EQ(config->ca_pem, authority);
  EXPECT_EQ(config->token, "secret");
}

TEST(KubeConfig, KeepsThePathOfAServerBehindAProxy) {
  std::string text = kKubeConfigText;
  text.replace(text.find("https://10.0.0.1:6443"), 21, "https://proxy:8443/k8s/clusters/one/");
  const auto config = ParseKubeConfig(text);
  ASSERT_TRUE(config) << config.error().message;
  EXPECT_EQ(config->host, "proxy");
  EXPECT_EQ(config->port, 8443);
  EXPECT_EQ(config->where(), "https://proxy:8443/k8s/clusters/one");
}

TEST(KubeConfig, ReadsFilesWithCertificatesAgain) {
  const TemporaryDirectory directory;
  const auto write = [&](const std::string& name, const char* text) {
    std::ofstream(directory.path() + "/" + name) << text;
  };
  for (const char* name : {"ca", "certificate", "key"}) write(name, "old");
  std::string text = kKubeConfigText;
  text.replace(text.find("certificate-authority-data: " + Base64Encode("CA")), 32, "certificate-authority: ca");
  text.replace(text.find("token: secret"), 13, "client-certificate: certificate, client-key: key");
  const auto config = ParseKubeConfig(text, "", directory.path());
  ASSERT_TRUE(config) << config.error().message;
  for (const char* name : {"ca", "certificate"}) write(name, "new");
  std::filesystem::remove(directory.path() + "/key");
  const KubeConfig now = config->WithCurrentFiles();
  EXPECT_EQ(now.ca_pem, "new");
  EXPECT_EQ(now.client_certificate_pem, "new");
  EXPECT_EQ(now.client_key_pem, "old");
}

TEST(KubeConfig, FirstEntryOfANameCountsInSeveralFiles) {
  const TemporaryDirectory directory;
  const std::string one = directory.path() + "/one", two = directory.path() + "/two";
  std::ofstream(one) << "users: [{name: u, user: {tokenFile: token}}]\n";
  std::ofstream(two) << kKubeConfigText;
  std::ofstream(directory.path() + "/token") << "other\r\n";
  const auto config = LoadKubeConfigs(directory.path() + "/none:" + one + ":" + two);
  ASSERT_TRUE(config) << config.error().message;
  EXPECT_EQ(config->where(), "https://10.0.0.1:6443");
  EXPECT_EQ(config->token_file, directory.path() + "/token");
  dynamo::testing::ManualClock clock;
  EXPECT_EQ(TokenSource(*config, &clock).Current(), "other");
  EXPECT_THAT(LoadKubeConfigs(directory.path() + "/none").error().message, HasSubstr("/none"));
  std::filesystem::remove(directory.path() + "/token");
  EXPECT_THAT(LoadKubeConfigs(one + ":" + two).error().message, HasSubstr("tokenFile in the kubeconfig: cannot read"));
}

TEST(KubeConfig, ReadsServiceAccountOfPod) {
  const TemporaryDirectory directory;
  EXPECT_EQ(InClusterConfig(directory.path()).error().code, Errc::kNotFound);
  std::ofstream(directory.path() + "/token") << "t";
  std::ofstream(directory.path() + "/ca.crt") << "CA";
  std::ofstream(directory.path() + "/namespace") << "shop";
  setenv("KUBERNETES_SERVICE_HOST", "fd00::1", 1);
  setenv("KUBERNETES_SERVICE_PORT", "443", 1);
  const auto config = InClusterConfig(directory.path());
  unsetenv("KUBERNETES_SERVICE_HOST");
  unsetenv("KUBERNETES_SERVICE_PORT");
  ASSERT_TRUE(config);
  EXPECT_EQ(config->host, "fd00::1");
  EXPECT_EQ(config->token_file, directory.path() + "/token");
  EXPECT_EQ(config->ca_file, directory.path() + "/ca.crt");
  EXPECT_EQ(config->default_namespace, "shop");
}

TEST(KubeObject, BuildsApiPaths) {
  EXPECT_EQ(Pods().Path("ns", "p"), "/api/v1/namespaces/ns/pods/p");
  EXPECT_EQ(StatefulSets().Path("ns", "s", "status"), "/apis/apps/v1/namespaces/ns/statefulsets/s/status");
  EXPECT_EQ(Nodes().Path("", "n1"), "/api/v1/nodes/n1");
  EXPECT_EQ(Pods().Path(""), "/api/v1/pods");
}

TEST(KubeObject, TimesSurviveRoundTrip) {
  EXPECT_EQ(Time(1'700'000'000'000'000), "2023-11-14T22:13:20Z");
  EXPECT_EQ(MicroTime(1'700'000'000'000'042), "2023-11-14T22:13:20.000042Z");
  EXPECT_EQ(ParseTime("2023-11-14T22:13:20.000042Z"), 1'700'000'000'000'042u);
  EXPECT_EQ(ParseTime("2023-11-14T22:13:20Z"), 1'700'000'000'000'000u);
  for (const char* wrong : {"", "yesterday", "2023-11-14", "2023-11-14T22:13:20+01:00"}) EXPECT_FALSE(ParseTime(wrong));
}

TEST(KubeObject, MissingValuesReadAsEmpty) {
  const Object object{{"a", {{"b", "text"}}}, {"n", "no number"}};
  EXPECT_EQ(StringAt(object, "a.b"), "text");
  EXPECT_EQ(StringAt(object, "a.b.c"), "");
  EXPECT_EQ(StringAt(object, "x.y"), "");
  EXPECT_EQ(IntAt(object, "n", 7), 7);
  EXPECT_EQ(SplitKey(MakeKey("ns", "name")), std::pair(std::string("ns"), std::string("name")));
}

TEST(Conditions, TransitionTimeChangesWithStatusOnly) {
  Conditions conditions;
  conditions.Set("Ready", "False", "Creating", "wait", 1, "t1");
  conditions.Set("Ready", "False", "Joining", "still", 2, "t2");
  EXPECT_EQ(conditions.Get("Ready")->since, "t1");
  EXPECT_EQ(conditions.Get("Ready")->observed_generation, 2);
  conditions.Set("Ready", "True", "Ready", "", 2, "t3");
  EXPECT_EQ(conditions.Get("Ready")->since, "t3");
  EXPECT_TRUE(conditions.IsTrue("Ready"));
  EXPECT_FALSE(conditions.IsTrue("Degraded"));
  EXPECT_EQ(Conditions::FromStatus({{"status", {{"conditions", conditions.ToJson()}}}}), conditions);
}

TEST(EventRecorder, RepeatedEventIncrementsItsCount) {
  dynamo::testing::ManualClock clock;
  dynamo::testing::FakeApiServer server;
  const auto client = *RestClient::Make(server.config(), &clock, nullptr, {});
  EventRecorder events(client.get(), Logger(), "dynamo-operator");
  const Object about{{"kind", "DynamoCluster"}, {"metadata", {{"name", "demo"}, {"namespace", "ns"}, {"uid", "u"}}}};
  events.Record(about, EventType::kNormal, "NodeJoined", "demo-a-0");
  events.Record(about, EventType::kNormal, "NodeJoined", "demo-a-0");
  events.Record(about, EventType::kWarning, "QuorumAtRisk", "x");
  const auto list = server.List("/api/v1/namespaces/ns/events");
  ASSERT_EQ(list.size(), 2u);
  EXPECT_EQ(IntAt(list[0], "count") + IntAt(list[1], "count"), 3);
  // The API server has deleted the event in the meantime.
  for (const Object& event : list) server.Do("DELETE", "/api/v1/namespaces/ns/events/" + NameOf(event));
  events.Record(about, EventType::kNormal, "NodeJoined", "demo-a-0");
  ASSERT_EQ(server.List("/api/v1/namespaces/ns/events").size(), 1u);
  EXPECT_EQ(IntAt(server.List("/api/v1/namespaces/ns/events")[0], "count"), 3);
}

TEST(EventRecorder, RecordsEventAgainAfterRestart) {
  dynamo::testing::ManualClock clock;
  dynamo::testing::FakeApiServer server;
  const auto client = *RestClient::Make(server.config(), &clock, nullptr, {});
  const Object about{{"kind", "DynamoCluster"}, {"metadata", {{"name", "demo"}, {"namespace", "ns"}, {"uid", "u"}}}};
  for (int i = 0; i < 2; ++i) {
    EventRecorder(client.get(), Logger(), "dynamo-operator").Record(about, EventType::kNormal, "NodeRestarting", "a-0");
    clock.Advance(std::chrono::minutes(5));
  }
  const auto list = server.List("/api/v1/namespaces/ns/events");
  ASSERT_EQ(list.size(), 2u);
  EXPECT_NE(StringAt(list[0], "lastTimestamp"), StringAt(list[1], "lastTimestamp"));
}

TEST(Quoted, SurvivesRoundTrip) { EXPECT_EQ(Quoted(R"(services "demo" of C:\x)"), R"("services \"demo\" of C:\\x")"); }

}  // namespace
}  // namespace dynamo::kube
