#include "operator/cluster/spec/spec.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "operator/cluster/status.h"
#include "tests/unit/operator/spec_of.h"

namespace dynamo::op {
namespace {

using kube::Object;
namespace json = kube::json;
using ::testing::HasSubstr;

TEST(ClusterSpec, HasDefaults) {
  const ClusterSpec spec = SpecOf({});
  EXPECT_EQ(spec.replicas, 3);
  EXPECT_EQ(spec.racks.size(), 1u);
  EXPECT_EQ(spec.read_quorum, 2);
  EXPECT_EQ(spec.storage_size, "10Gi");
  EXPECT_TRUE(spec.network_policy);
  EXPECT_FALSE(spec.delete_volumes_with_cluster);
  EXPECT_EQ(SpecOf({{"storage", {{"size", 10000000}}}}).storage_size, "10000000");
}

TEST(ClusterSpec, RefusesABudgetAboveTheLimitOfTheContainer) {
  const auto refusal = [](const char* budget, const char* fields) {
    Object all = json::parse(fields).as_object();
    all["config"].emplace_object()["memory-budget-bytes"] = budget;
    const ClusterSpec spec = SpecOf(all);
    return spec.refused ? spec.refused->message : "";
  };
  EXPECT_EQ(refusal("1Gi", "{}"), "");
  EXPECT_THAT(refusal("8Gi", "{}"), HasSubstr("more than the container's limit of 1073741824"));
  EXPECT_THAT(refusal("1Gi", R"({"pod": {"resources": {"limits": {"memory": 1000000000}}}})"), HasSubstr("limit"));
  EXPECT_EQ(
      refusal(
          "8Gi",
          R"({"podTemplate": {"spec": {"containers": [{"name": "node", "resources": {"limits": {"memory": "8Gi"}}}]}}})"),
      "");
}

TEST(ClusterSpec, RefusesResourcesWithWhichNoPodStarts) {
  const auto refusal = [](const std::string& fields) {
    const ClusterSpec spec = SpecOf(json::parse(fields).as_object());
    return spec.refused ? spec.refused->message : "";
  };
  const auto of_pod = [&](const std::string& resources) {
    return refusal(R"({"pod": {"resources": )" + resources + "}}");
  };
  const auto of_container = [&](const std::string& name, const std::string& limit) {
    Object container{{"name", name}, {"resources", {{"limits", {{"memory", limit}}}}}};
    if (name != "node") container["image"] = "sidecar";
    return refusal(R"({"podTemplate": {"spec": {"containers": [)" + json::serialize(container) + "]}}}");
  };
  EXPECT_THAT(of_pod(R"({"limits": {"memory": "512m"}})"), HasSubstr("limits.memory: 512m is too small"));
  EXPECT_THAT(of_pod(R"({"limits": {"memory": 512}})"), HasSubstr("512 is too small"));
  EXPECT_THAT(of_pod(R"({"limits": {"ephemeral-storage": "500m"}})"), HasSubstr("500m is too small"));
  EXPECT_THAT(of_pod(R"({"limits": {"memory": "4Mi"}})"), HasSubstr("no node starts with 4Mi"));
  EXPECT_THAT(of_pod(R"({"requests": {"cpu": 2}, "limits": {"cpu": "500m"}})"), HasSubstr("requests.cpu: 2 is more"));
  EXPECT_THAT(of_container("node", "512Mi"), HasSubstr("requests.memory: 1Gi is more"));
  EXPECT_THAT(of_container("logs", "64m"), HasSubstr("[logs].resources.limits.memory: 64m is too small"));
  EXPECT_EQ(of_container("logs", "16Mi"), "");
  EXPECT_EQ(of_pod(R"({"requests": {"cpu": 0.5, "memory": "64Mi"}, "limits": {"cpu": "500m", "memory": "64Mi"}})"), "");
  EXPECT_EQ(of_pod(R"({"limits": {"memory": "1181116006400m"}})"), "") << "1.1Gi as Kubernetes writes it";
}

TEST(ClusterSpec, RefusesWhatIsTooLargeToCopyIntoEachRackAndPod) {
  const auto refusal = [](int racks, const char* field, const Object& value) {
    json::array all;
    for (int i = 0; i < racks; ++i) all.push_back(Object{{"name", "r" + std::to_string(i)}});
    const ClusterSpec spec = SpecOf({{"replicas", 32}, {"racks", all}, {field, value}});
    return spec.refused ? spec.refused->message : "";
  };
  const auto annotated = [](size_t kib) {
    return Object{{"metadata", {{"annotations", {{"text", std::string(kib << 10, 'x')}}}}}};
  };
  EXPECT_EQ(refusal(3, "podTemplate", annotated(63)), "");
  EXPECT_THAT(refusal(1, "podTemplate", annotated(64)), HasSubstr("spec.podTemplate: too large"));
  EXPECT_EQ(refusal(32, "podTemplate", annotated(31)), "");
  EXPECT_THAT(refusal(32, "podTemplate", annotated(32)), HasSubstr("may have 32768"));
  EXPECT_THAT(refusal(1, "pod", {{"affinity", annotated(64)}}), HasSubstr("spec.pod: too large"));
  EXPECT_EQ(refusal(32, "serviceTemplate", annotated(64)), "");
}

TEST(ClusterSpec, ReportsInvalidField) {
  const auto message = [](const Object& spec) {
    const auto parsed = ParseSpec({{"metadata", {{"name", "demo"}}}, {"spec", spec}});
    if (!parsed) return parsed.error().message;
    return parsed->refused ? parsed->refused->message : "accepted";
  };
  const std::vector<std::pair<Object, const char*>> table = {
      {{{"replicas", 2}}, "spec.replicas"},
      {{{"replicas", 0}}, "spec.replicas"},
      {{{"replicas", 4294967299}}, "spec.replicas"},
      {{{"replication", {{"factor", 0}}}}, "factor"},
      {{{"storage", {{"size", "large"}}}}, "spec.storage.size"},
      {{{"storage", {{"size", "0Gi"}}}}, "spec.storage.size"},
      {{{"ring", {{"partitions", 100}}}}, "power of two"},
      {{{"ring", {{"partitions", 8}}}, {"replicas", 9}}, "spec.ring.partitions"},
      {{{"racks", json::array{Object{{"name", "a"}}, Object{{"name", "a"}}}}}, "a unique name"},
      {{{"storage", {{"size", 10}}}}, "add a unit, as in 10Gi"},
      {{{"transfer", {{"bandwidth", "32"}}}}, "add a unit, as in 32Mi"},
      {{{"config", {{"siblings-max", json::array{}}}}}, "spec.config.siblings-max"},
      {{{"config", {{"hint-bytes-max", "ten"}}}}, "spec.config.hint-bytes-max: invalid size \"ten\""},
      {{{"config", {{"hint-retry-ms", "soon"}}}}, "spec.config.hint-retry-ms: invalid duration \"soon\""},
      {{{"config", {{"log-level", ""}}}}, "spec.config.log-level: must not be empty"},
      {{{"config", {{"log level", "debug"}}}}, "spec.config.log level: this is not the name of a setting"},
      {{{"config", {{"..", "debug"}}}}, "spec.config...: this is not the name of a setting"},
      {{{"pod", {{"resources", {{"limit", {{"memory", "2Gi"}}}}}}}}, "spec.pod.resources.limit: "},
      {{{"pod", {{"resources", {{"limits", "2Gi"}}}}}}, "spec.pod.resources.limits: "},
      {{{"pod", {{"resources", {{"limits", {{"Memory", "2Gi"}}}}}}}}, "spec.pod.resources.limits.Memory: "},
      {{{"pod", {{"resources", {{"limits", {{"memory", "2gi"}}}}}}}},
       "spec.pod.resources.limits.memory: invalid quantity \"2gi\""},
      {{{"monitoring", {{"labels", {{"team", true}}}}}}, "spec.monitoring.labels"},
      {{{"antiEntropy", {{"mode", true}}}}, "spec.antiEntropy.mode"},
      {{{"tls", {{"peers", "Sometimes"}}}}, "spec.tls.peers"},
      {{{"tls", {{"peers", "CertManager"}}}}, "spec.tls.issuerRef"},
      {{{"tls", {{"peers", "CertManager"}, {"issuerRef", {{"name", "ca"}, {"kind", "Authority"}}}}}},
       "spec.tls.issuerRef.kind"},
      {{{"tls", {{"peers", "SecretRef"}}}}, "spec.tls.peersSecret"},
      {{{"tls", {{"clients", "Sometimes"}}}}, "spec.tls.clients"},
      {{{"clientGracePeriod", "soon"}}, "spec.clientGracePeriod"},
      {{{"transfer", {{"bandwidth", "fast"}}}}, "spec.transfer.bandwidth"},
      {{{"transfer", {{"bandwidth", "0"}}}}, "spec.transfer.bandwidth"},
      {{{"transfer", {{"maxConcurrent", 0}}}}, "spec.transfer.maxConcurrent"},
      {{{"antiEntropy", {{"interval", "often"}}}}, "spec.antiEntropy.interval"},
      {{{"antiEntropy", {{"mode", "Sometimes"}}}}, "spec.antiEntropy.mode"},
      {{{"replacement", {{"policy", "Never"}}}}, "spec.replacement.policy"},
      {{{"update", {{"maxUnavailable", 0}}}}, "spec.update.maxUnavailable"},
      {{{"admin", {{"authentication", "Basic"}}}}, "spec.admin.authentication"},
      {{{"update", {{"partition", -1}}}}, "spec.update.partition"},
      {{{"update", {{"minReadySeconds", -1}}}}, "spec.update.minReadySeconds"},
      {{{"update", {{"progressDeadline", "0s"}}}}, "spec.update.progressDeadline"},
      {{{"update", {{"gate", "None"}}}}, "spec.update.gate"},
      {{{"replacement", {{"failureDetectionDelay", "soon"}}}}, "spec.replacement.failureDetectionDelay"},
  };
  for (const auto& [spec, field] : table) EXPECT_THAT(message(spec), HasSubstr(field)) << json::serialize(spec);
}

TEST(ClusterSpec, AcceptsYamlNotations) {
  const ClusterSpec spec = SpecOf({{"config",
                                    {{"siblings-max", 50},
                                     {"hint-bytes-max", "10Gi"},
                                     {"object-bytes-max", 1.5e6},
                                     {"hint-retry-ms", "90s"},
                                     {"auth-allow-plaintext", true},
                                     {"name-of-tomorrow", "as it comes"}}},
                                   {"restartToken", 1},
                                   {"racks", json::array{Object{{"name", "a"}, {"zone", 1}}}},
                                   {"monitoring", {{"labels", {{"release", 7}}}}}});
  const std::map<std::string, std::string> config = {
      {"siblings-max", "50"},     {"hint-bytes-max", "10737418240"}, {"object-bytes-max", "1500000"},
      {"hint-retry-ms", "90000"}, {"auth-allow-plaintext", "true"},  {"name-of-tomorrow", "as it comes"}};
  EXPECT_EQ(spec.config, config);
  EXPECT_EQ(spec.restart_token + spec.racks[0].zone + spec.monitor_labels.at("release"), "117");
  for (const json::value& off : {json::value("Off"), json::value("Disabled"), json::value(false)})
    EXPECT_EQ(SpecOf({{"antiEntropy", {{"mode", off}}}}).anti_entropy_interval_ms, 0) << json::serialize(off);
  const Object resources{{"requests", {{"cpu", 0.5}, {"memory", "1e9"}}},
                         {"limits", {{"cpu", "1500m"}, {"hugepages-2Mi", "4Mi"}, {"example.org/gpu", 1}}}};
  EXPECT_TRUE(SpecOf({{"pod", {{"resources", resources}}}}).resources.contains("limits"));
}

TEST(ClusterSpec, LimitsLengthOfNames) {
  const auto parse = [](size_t cluster, size_t rack) {
    const json::array racks{Object{{"name", "a"}}, Object{{"name", std::string(rack, 'r')}}};
    return ParseSpec({{"metadata", {{"name", std::string(cluster, 'c')}}}, {"spec", {{"racks", racks}}}});
  };
  EXPECT_TRUE(parse(36, 15));
  EXPECT_TRUE(parse(35, 16));
  const auto too_long = parse(36, 16);
  ASSERT_FALSE(too_long);
  EXPECT_THAT(too_long.error().message, HasSubstr("spec.racks"));
}

TEST(ClusterSpec, IgnoresWhatTheOperatorDecidesOrNodesLack) {
  struct Row {
    Object ignored, harmless;
    const char* field;
  };
  const std::vector<Row> table = {
      {{{"monitoring", {{"rules", true}}}}, {{"monitoring", {{"rules", false}}}}, "spec.monitoring.rules: "},
      {{{"replication", {{"sloppyQuorum", false}}}}, {{"replication", {{"sloppyQuorum", true}}}}, "sloppyQuorum: "},
      {{{"replication", {{"readQuorum", 1}}}}, {{"replication", {{"readQuorum", 2}}}}, "replication.readQuorum: "},
      {{{"replication", {{"writeQuorum", 3}}}}, {{"replication", {{"writeQuorum", 2}}}}, "replication.writeQuorum: "},
      {{{"config", {{"http-port", 9098}}}},
       {{"config", {{"http-port", "8098"}}}},
       "spec.config.http-port: must be 8098"},
      {{{"config", {{"pb-port", "1"}}}}, {{"config", {{"pb-port", 8087}}}}, "spec.config.pb-port: must be 8087"},
      {{{"config", {{"zone", "z"}}}}, Object{}, "spec.config.zone: cannot be set; use spec.racks"},
      {{{"config", {{"tls-admin", "required"}}}}, {{"config", {{"tls-admin", "off"}}}}, "spec.config.tls-admin: "},
  };
  for (const auto& [ignored, harmless, field] : table) {
    const ClusterSpec spec = SpecOf(ignored);
    EXPECT_FALSE(spec.refused) << field;
    ASSERT_EQ(spec.ignored.size(), 1u) << field;
    EXPECT_THAT(spec.ignored[0], HasSubstr(field));
    EXPECT_EQ(spec.read_quorum + spec.write_quorum, 4) << field;
    EXPECT_TRUE(SpecOf(harmless).ignored.empty()) << field;
  }
  const Object five{{"factor", 5}, {"readQuorum", 3}, {"writeQuorum", 3}};
  EXPECT_TRUE(SpecOf({{"replicas", 5}, {"replication", five}}).ignored.empty());
}

TEST(ClusterSpec, RefusesAnAffinityThatTheZoneWouldOverwrite) {
  const Object required{{"requiredDuringSchedulingIgnoredDuringExecution", {{"nodeSelectorTerms", Object{}}}}};
  const ClusterSpec spec = SpecOf({{"pod", {{"affinity", {{"nodeAffinity", required}}}}}});
  EXPECT_THAT(spec.refused.value_or(Trouble{}).message, HasSubstr("spec.pod.affinity.nodeAffinity.required"));
}

TEST(ClusterSpec, RefusesASecretOfAnotherNamespace) {
  const ClusterSpec spec = SpecOf({{"backup", {{"credentialsSecret", "vault/s3"}}}});
  EXPECT_THAT(spec.refused.value_or(Trouble{}).message, HasSubstr("spec.backup.credentialsSecret"));
}

TEST(ClusterSpec, DelayThatIsTooLongDoesNotBecomeAShortOne) {
  const ClusterSpec spec = SpecOf({{"replacement", {{"failureDetectionDelay", "9999h"}}}});
  EXPECT_THAT(spec.refused.value_or(Trouble{}).message, HasSubstr("at most 8760h"));
  EXPECT_EQ(spec.failure_detection_delay_ms, int64_t{8760} * 3'600'000);
}

TEST(ClusterSpec, KeepsWhatIsValidBesideARefusedField) {
  const ClusterSpec spec = SpecOf({{"config", {{"hint-retry-ms", "soon"}, {"siblings-max", 50}}},
                                   {"tls", {{"peers", "SecretRef"}, {"clients", "Required"}}},
                                   {"replacement", {{"policy", "Manual"}}},
                                   {"replicas", 5}});
  ASSERT_TRUE(spec.refused);
  EXPECT_EQ(spec.refused->reason, "SpecInvalid");
  EXPECT_THAT(spec.refused->message, HasSubstr("spec.config.hint-retry-ms"));
  EXPECT_EQ(spec.config.at("siblings-max"), "50");
  EXPECT_EQ(spec.tls_clients, ClusterSpec::ClientTls::kRequired);
  EXPECT_FALSE(spec.replace_lost_volumes);
  EXPECT_EQ(spec.replicas, 5);
}

TEST(ClusterSpec, ReplacesLostVolumesByDefault) {
  const ClusterSpec by_default = SpecOf({});
  EXPECT_TRUE(by_default.replace_lost_volumes);
  EXPECT_TRUE(by_default.repair_after_replacement);
  EXPECT_EQ(by_default.failure_detection_delay_ms, 600'000);
  const ClusterSpec other = SpecOf({{"replacement", {{"policy", "Manual"}, {"failureDetectionDelay", "90s"}}},
                                    {"antiEntropy", {{"afterReplacement", false}}}});
  EXPECT_FALSE(other.replace_lost_volumes);
  EXPECT_FALSE(other.repair_after_replacement);
  EXPECT_EQ(other.failure_detection_delay_ms, 90'000);
}

TEST(ClusterSpec, ComparesOnceADayByDefaultIfScheduled) {
  const auto every = [](const Object& fields) { return SpecOf({{"antiEntropy", fields}}).repair_every_ms; };
  EXPECT_EQ(every({{"mode", "Scheduled"}}), 86'400'000);
  EXPECT_EQ(every({{"mode", "Scheduled"}, {"interval", "5m"}}), 300'000);
  EXPECT_EQ(every({}), 0);
  EXPECT_EQ(SpecOf({}).anti_entropy_interval_ms, 300'000);
}

TEST(ClusterSpec, MalformedInputNeverCrashes) {
  for (const json::value& nonsense : {json::value(nullptr), json::value(7), json::value("x"),
                                      json::value(json::array{1, nullptr}), json::value(Object{{"x", Object{}}})}) {
    for (const char* field :
         {"replicas", "racks", "replication", "ring", "storage", "config", "pod", "tls", "backup", "capacity"}) {
      (void)ParseSpec({{"metadata", {{"name", "demo"}}}, {"spec", {{field, nonsense}}}});
    }
    (void)ParseSpec({{"spec", nonsense}});
    (void)ParseStatus({{"status", nonsense}});
    (void)ParseStatus({{"status", {{"operation", nonsense}, {"conditions", nonsense}}}});
    (void)ParseStatus({{"status", {{"nodes", nonsense}, {"suspicion", nonsense}}}});
  }
}

}  // namespace
}  // namespace dynamo::op
