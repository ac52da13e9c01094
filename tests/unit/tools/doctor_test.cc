#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <tuple>
#include <vector>

#include "tests/unit/tools/scripted_node.h"

namespace dynamo::ctl {
namespace {

using ::testing::EndsWith;
using ::testing::HasSubstr;

constexpr char kSoundResources[] = R"(
{"kind": "DynamoCluster", "metadata": {"name": "store", "namespace": "shop"},
 "spec": {"networkPolicy": {"enabled": true}, "disruptionBudget": {"enabled": true }, "config": {"shards": 1},
          "pod": {"resources": {"requests": {"cpu": 1}, "limits": {"memory": "4Gi"}}}, "backup": {"allowedUrls": ["s3://b"]},
          "storage": {"retention": {"whenDeleted": "Retain"}},
          "racks": [{"name": "a", "zone": "z1"}, {"name": "default", "replicas": 0}]},
 "status": {"conditions": [{"type": "Degraded", "status": "False"}, {"type": "Ready", "status":"True"}]}}
{"items": [{"kind": "Pod", "spec": {"nodeName": "n1"}}, {"kind": "Pod", "spec": {"nodeName": "n2"}}]}{"items": [
 {"kind": "DynamoBackupSchedule", "spec": {"cluster": "store", "url": "s3://b", "suspend": false},
  "status": {"conditions": [{"type": "Ready", "status": "True"}]}},
 {"kind": "PodMonitor", "spec": {"namespaceSelector": {"any": true},
                                 "selector": {"matchLabels": {"app.kubernetes.io/component": "node"}}}}]}
)";

class DoctorTest : public testing::Test {
 protected:
  DoctorTest() {
    node_.server.Get("/findings", [this](const httplib::Request& request, httplib::Response& response) {
      EXPECT_EQ(request.get_param_value("checklist"), "true");
      response.set_content(findings_, "application/json");
    });
    node_.server.Get("/backups", [this](const httplib::Request& request, httplib::Response& response) {
      using namespace std::chrono;
      const auto began = duration_cast<milliseconds>((system_clock::now() - backup_age_).time_since_epoch());
      response.set_content(fmt::format(R"({{"backups": [{{"beganMs": {}, "complete": {}}}]}})", began.count(),
                                       request.get_param_value("url") == "s3://b"),
                           "application/json");
    });
  }

  Outcome Run(std::vector<std::string> arguments, const std::string& input = {}) {
    arguments.insert(arguments.begin(), {"--admin", node_.endpoint(), "doctor"});
    return Ctl(arguments, input);
  }

  ScriptedNode node_;
  std::string findings_ = R"({"findings": [], "backupURL": "s3://b"})";
  std::chrono::hours backup_age_{1};
};

TEST_F(DoctorTest, ExitCodeSaysWhetherAFindingIsGrave) {
  EXPECT_EQ(Run({}).out, "No findings.\n");
  backup_age_ = std::chrono::hours(31);
  const Outcome warned = Run({});
  EXPECT_EQ(warned.code, 0);
  EXPECT_EQ(warned.out,
            "warning  The latest backup is 31 hours old\n         Make a backup every day.\n"
            "         See docs/production.md#backups\n\n1 finding, 0 grave.\n");
  findings_ = R"({"findings": [{"level": "warning", "text": "a\u001b[2J"}]})";
  const Outcome unknown = Run({});
  EXPECT_EQ(unknown.code, 0);
  EXPECT_THAT(unknown.out, HasSubstr("warning  The backups were not checked"));
  const Outcome grave = Run({"--backups", "s3://partial"});
  EXPECT_EQ(grave.code, 3);
  EXPECT_THAT(grave.out, testing::StartsWith("grave    There is no complete backup in s3://partial"));
  EXPECT_THAT(grave.out, HasSubstr("a\\x1b[2J"));
  EXPECT_THAT(Run({"--backups", "s3://partial", "-o", "json"}).out, HasSubstr(R"("id":"no-backup","level":"grave")"));
}

TEST_F(DoctorTest, NamesEachDepartureOfTheKubernetesResources) {
  findings_ = "{}";
  EXPECT_EQ(Run({"--kubernetes"}, kSoundResources).out, "No findings.\n");
  for (const auto& [id, sound, spoiled] : std::vector<std::tuple<std::string, std::string, std::string>>{
           {"no-network-policy", R"("enabled": true})", R"("enabled": false})"},
           {"no-disruption-budget", R"("enabled": true })", R"("enabled": false})"},
           {"shards-follow-machine", "shards", "other"},
           {"no-resources", "memory", "other"},
           {"any-backup-url", "allowedUrls", "other"},
           {"volumes-not-retained", "Retain", "Delete"},
           {"racks-without-zone", R"("replicas": 0)", R"("replicas": 1)"},
           {"cluster-degraded", "False", "True"},
           {"cluster-not-ready", R"("status":"True")", R"("status":"False")"},
           {"shared-machine", "n2", "n1"},
           {"no-schedule", "false", "true"},
           {"no-schedule", R"("cluster": "store")", R"("cluster": "other")"},
           {"schedule-not-ready", R"("status": "True")", R"("status": "False")"},
           {"not-monitored", R"("any": true)", R"("any": false)"}}) {
    std::string resources = kSoundResources;
    resources.replace(resources.find(sound), sound.size(), spoiled);
    EXPECT_THAT(Run({"--kubernetes"}, resources).out, HasSubstr("\n1 finding,")) << id;
    EXPECT_THAT(Run({"--kubernetes", "-o", "json"}, resources).out, HasSubstr(id));
  }
}

TEST_F(DoctorTest, TakesNoErrorForASoundCluster) {
  for (const char* input : {"", "{", "error: forbidden"}) EXPECT_EQ(Run({"--kubernetes"}, input).code, 2) << input;
  EXPECT_THAT(Run({"--kubernetes"}).err, EndsWith("expected one DynamoCluster among the resources, not 0\n"));
}

}  // namespace
}  // namespace dynamo::ctl
