// DynamoTriggers: the Deployment that each gets, and what its status says.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <boost/json/serialize.hpp>

#include "common/admin/metrics_text.h"
#include "common/base/text.h"
#include "operator/cluster/objects/objects.h"
#include "operator/cluster/objects/template_hash.h"
#include "operator/cluster/objects/trigger_object.h"
#include "tests/unit/operator/resource_world.h"

namespace dynamo::op {
namespace {

using kube::Object;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;
namespace json = kube::json;

class TriggerTest : public ::testing::Test, public ResourceWorld {
 protected:
  static constexpr char kDeployments[] = "/apis/apps/v1/namespaces/shop/deployments";
  static constexpr char kPod[] = "/api/v1/namespaces/shop/pods/mail-trigger-1";

  TriggerTest() {
    Patch("secrets", "demo-binding", {{"data", {{kAwsEndpointField, Base64Encode("https://demo.shop.svc:8001")}}}});
    Add("triggers", "mail", {{"table", "orders"}, {"url", "http://mail/$(HOME)"}, {"startingPosition", "LATEST"}});
  }

  void Change(Object spec) { Patch("triggers", "mail", {{"spec", std::move(spec)}}); }
  std::string Reconciled() {
    EXPECT_TRUE(Pass("triggers", "mail"));
    return Said("triggers", "mail");
  }
  Object Deployment() { return api.Get(std::string(kDeployments) + "/mail-trigger"); }
  std::string DeploymentText() { return json::serialize(Deployment()); }
  void StartPod(Object status = {{"podIP", "10.0.0.9"}}) {
    Object metadata = kube::Find(Deployment(), "spec.template.metadata")->as_object();
    metadata["name"] = "mail-trigger-1";
    api.Do("DELETE", kPod);
    api.Do("POST", "/api/v1/namespaces/shop/pods", {{"metadata", std::move(metadata)}, {"status", std::move(status)}});
  }
};

TEST_F(TriggerTest, PodRunsTheCommandWithTheFieldsAsTheyAre) {
  Change({{"batchSize", 7},
          {"maximumRetryAttempts", 0},
          {"functionResponseTypes", json::array{"ReportBatchItemFailures"}},
          {"filterCriteria", {{"filters", json::array{Object{{"pattern", "$(A)"}}}}}}});
  EXPECT_THAT(Reconciled(), StartsWith("False Starting"));
  for (const char* part :
       {R"("--batch-size=7","--maximum-retry-attempts=0",)", R"x("--filter=$$(A)","--","orders"])x",
        R"x("value":"http://mail/$$(HOME)")x", R"("DYNAMO_TRIGGER_DYNAMODB_PORT","value":"8001")",
        "REPORT_BATCH_ITEM_FAILURES", R"("secretName":"demo-binding")", R"("automountServiceAccountToken":false)"}) {
    EXPECT_THAT(DeploymentText(), HasSubstr(part));
  }
}

TEST_F(TriggerTest, StatusAndMetricsHaveWhatThePodSays) {
  Reconciled();
  StartPod();
  EXPECT_THAT(Reconciled(), HasSubstr("does not answer the operator at port 9090"));
  Metrics of_pod;
  of_pod.gauge("dynamo_trigger_iterator_age_seconds", "", {{"table", "orders"}}).Set(75);
  of_pod.gauge("dynamo_trigger_failed_records", "", {{"table", "orders"}}).Set(2);
  of_pod.gauge("dynamo_trigger_last_gap_timestamp_seconds", "", {{"table", "orders"}}).Set(1'800'000'000);
  pages_of_trigger = {{"/readyz", {503, "the receiver answers 500\n"}},
                      {"/metrics", {200, admin::MetricsText(of_pod)}}};
  EXPECT_EQ(Reconciled(), "False Waiting: the receiver answers 500");
  EXPECT_EQ(kube::IntAt(Get("triggers", "mail"), "status.lagSeconds"), 75);
  EXPECT_EQ(kube::IntAt(Get("triggers", "mail"), "status.failedRecords"), 2);
  EXPECT_EQ(kube::StringAt(Get("triggers", "mail"), "status.lastGapAt"), "2027-01-15T08:00:00Z");
  EXPECT_THAT(admin::MetricsText(metrics), HasSubstr(R"(trigger_lag_seconds{name="mail",namespace="shop"} 75)"));

  pages_of_trigger["/readyz"] = {200, "ok\n"};
  EXPECT_EQ(Reconciled(), "True Ready: ");
  Change({{"url", "http://other/"}});
  EXPECT_THAT(Reconciled(), HasSubstr("has no current pod yet"));
  EXPECT_EQ(kube::Find(Get("triggers", "mail"), "status.lagSeconds"), nullptr);
  EXPECT_EQ(kube::IntAt(Get("triggers", "mail"), "status.failedRecords"), 2);

  Delete("triggers", "mail");
  Pass("triggers", "mail");
  EXPECT_THAT(admin::MetricsText(metrics), Not(HasSubstr(R"(name="mail")")));
}

TEST_F(TriggerTest, StatusHasTheErrorOfACommandThatEnds) {
  Reconciled();
  const Object container{{"name", "trigger"},
                         {"state", {{"waiting", {{"message", "back-off"}}}}},
                         {"lastState", {{"terminated", {{"message", "table orders has no stream\n"}}}}}};
  StartPod({{"podIP", "10.0.0.9"}, {"containerStatuses", json::array{container}}});
  EXPECT_EQ(Reconciled(), "False PodFails: table orders has no stream");
}

TEST_F(TriggerTest, SecretIsSentOnlyWithItsLabel) {
  Reconciled();
  Change({{"headersSecret", "token"}});
  EXPECT_EQ(Reconciled(), "False SecretMissing: there is no Secret token");
  AddPasswordSecret("token", "hush");
  EXPECT_THAT(Reconciled(), StartsWith("False SecretNotAllowed"));
  EXPECT_TRUE(api.List(kDeployments).empty());

  Patch("secrets", "token", {{"metadata", {{"labels", {{kHeadersLabel, "true"}}}}}});
  Reconciled();
  StartPod();
  EXPECT_THAT(DeploymentText(), HasSubstr(R"("secretName":"token")"));
  Patch("secrets", "token", {{"data", {{"password", Base64Encode("new")}}}});
  EXPECT_THAT(Reconciled(), HasSubstr("has no current pod yet"));
}

TEST_F(TriggerTest, PodHasOnlyTheLoginOfItsUser) {
  Change({{"user", "mailer"}});
  EXPECT_EQ(Reconciled(), "False UserMissing: the cluster demo has no DynamoUser mailer");
  Add("users", "mailer");
  EXPECT_THAT(Reconciled(), HasSubstr("has not written the Secret mailer-dynamo yet"));
  Pass("users", "demo");
  EXPECT_THAT(Reconciled(), StartsWith("False Starting"));
  EXPECT_THAT(DeploymentText(), HasSubstr(R"("secretName":"mailer-dynamo")"));
  EXPECT_THAT(DeploymentText(), Not(HasSubstr("demo-binding")));
}

TEST_F(TriggerTest, SuspendedTriggerAndHibernatedClusterHaveNoPod) {
  Change({{"suspend", true}});
  EXPECT_THAT(Reconciled(), StartsWith("False Suspended"));
  EXPECT_EQ(kube::IntAt(Deployment(), "spec.replicas", -1), 0);
  Change({{"suspend", false}});
  Reconciled();
  EXPECT_EQ(kube::IntAt(Deployment(), "spec.replicas"), 1);
  Patch("clusters", "demo", {{"spec", {{"hibernated", true}}}});
  EXPECT_THAT(Reconciled(), StartsWith("False Hibernated"));
  EXPECT_EQ(kube::IntAt(Deployment(), "spec.replicas", -1), 0);
}

TEST_F(TriggerTest, PodOfAnEarlierSpecEndsIfTheDeploymentCannotFollow) {
  Reconciled();
  fate = [](const http::Request& request) {
    return request.method == "PATCH" && request.target.contains("/deployments/") ? Fate::kFails : Fate::kAnswered;
  };
  EXPECT_FALSE(Pass("triggers", "mail"));
  EXPECT_EQ(api.List(kDeployments).size(), 1);
  Change({{"suspend", true}});
  EXPECT_THAT(Reconciled(), StartsWith("False ObjectRefused"));
  EXPECT_TRUE(api.List(kDeployments).empty());
}

TEST_F(TriggerTest, ForeignDeploymentStaysAsItIs) {
  api.Do("POST", kDeployments, {{"metadata", {{"name", "mail-trigger"}}}, {"spec", {{"replicas", 3}}}});
  EXPECT_THAT(Reconciled(), StartsWith("False NameTaken"));
  EXPECT_EQ(kube::IntAt(Deployment(), "spec.replicas"), 3);
}

TEST_F(TriggerTest, NodesGetTheUrlsThatBackupsMayUseForTheirExports) {
  const auto spec_with = [this](json::array urls, const char* version) {
    Patch("clusters", "demo", {{"spec", {{"version", version}, {"backup", {{"allowedUrls", std::move(urls)}}}}}});
    return ParseSpec(Get("clusters", "demo")).value();
  };
  const auto hash_of = [](const ClusterSpec& spec) { return TemplateHashOf(spec, spec.racks.front()); };
  EXPECT_EQ(spec_with({"s3://a/b", "s3://c,s3://d", "file:///backups"}, "0.4.0").export_urls,
            "s3://a/b,file:///backups");
  EXPECT_EQ(spec_with({}, "0.4.0").export_urls, "none");
  EXPECT_NE(hash_of(spec_with({"s3://a"}, "0.4.0")), hash_of(spec_with({}, "0.4.0")));
  EXPECT_EQ(hash_of(spec_with({"s3://a"}, "0.3.0")), hash_of(spec_with({}, "0.3.0")));
}

}  // namespace
}  // namespace dynamo::op
