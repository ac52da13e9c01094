#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>

#include "common/base/text.h"
#include "common/kube/conditions.h"
#include "common/kube/event_recorder.h"
#include "tests/lib/kube/fake_api_server.h"
#include "tests/lib/kube/manual_clock.h"

namespace dynamo::kube {
namespace {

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
  for (const char* wrong : {"", "yesterday", "2023-11-14", "2023-11-14T22:13:20"}) EXPECT_FALSE(ParseTime(wrong));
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

TEST(KubeObject, ReadsWhatLiesBesideTextThatIsNoUnicode) {
  for (const std::string key : {"caf\xe9", R"(\ud800)", R"(\uDC00x)"}) {
    const Result<Object> parsed = ParseObject(R"({"fieldsV1": {")" + key + R"(": {}}, "name": "\\ud800 \ud7ff"})");
    ASSERT_TRUE(parsed) << key;
    EXPECT_EQ(StringAt(*parsed, "name"), "\\ud800 \xed\x9f\xbf");
  }
  EXPECT_FALSE(ParseObject(R"({"name": "\ud8)"));
}

}  // namespace
}  // namespace dynamo::kube
