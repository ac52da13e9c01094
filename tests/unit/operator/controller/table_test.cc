// Tables as resources. tests/kubernetes/shop.py has the same with real nodes.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <string>
#include <vector>

#include "operator/cluster/table_plan.h"
#include "tests/unit/operator/resource_world.h"

namespace dynamo::op {
namespace {

using kube::Object;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::StartsWith;

// `members` has no braces around it.
Object With(Object object, const std::string& members) {
  const kube::json::value added = kube::json::parse("{" + members + "}");
  for (const auto& [name, value] : added.as_object()) object[name] = value;
  return object;
}

Object SpecOfOrders(const std::string& members = "") {
  return With(With({}, R"("keySchema": [{"attributeName": "id", "keyType": "HASH"}], "attributeDefinitions": [
      {"attributeName": "id", "attributeType": "S"}, {"attributeName": "day", "attributeType": "N"}])"),
              members);
}

Object TableOfOrders(const std::string& members = "") {
  return With(With({}, R"("TableId": "first", "TableArn": "arn", "TableStatus": "ACTIVE",
      "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}], "AttributeDefinitions": [
      {"AttributeName": "day", "AttributeType": "N"}, {"AttributeName": "id", "AttributeType": "S"}])"),
              members);
}

constexpr char kNewIndex[] = R"("globalSecondaryIndexes": [{"indexName": "new",
    "keySchema": [{"attributeName": "day", "keyType": "HASH"}], "projection": {"projectionType": "ALL"}}])";

std::string DescribedIndex(const std::string& name, const std::string& status, const std::string& projection = "ALL") {
  return fmt::format(R"({{"IndexName": "{}", "IndexStatus": "{}", "Projection": {{"ProjectionType": "{}"}},
      "KeySchema": [{{"AttributeName": "day", "KeyType": "HASH"}}]}})",
                     name, status, projection);
}

std::vector<std::string> PurposesOf(const TablePlan& plan) {
  std::vector<std::string> purposes;
  for (const TableStep& step : plan.steps) purposes.push_back(step.purpose);
  return purposes;
}

TablePlan PlanOf(Object spec, const ObservedTable& observed, kube::json::array declared = {},
                 const std::string& site = "") {
  return PlanTable(
      {{"metadata", {{"name", "orders"}}}, {"spec", std::move(spec)}, {"status", {{"declared", std::move(declared)}}}},
      observed, site);
}

TEST(TablePlan, CreatesATableWithOnlyTheDefinitionsThatItUses) {
  const TablePlan plan = PlanOf(SpecOfOrders(), {});
  ASSERT_EQ(plan.steps.size(), 1u);
  EXPECT_EQ(plan.steps[0].parameters, With({}, R"("TableName": "orders", "BillingMode": "PAY_PER_REQUEST",
      "DeletionProtectionEnabled": false, "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
      "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}])"));
}

TEST(TablePlan, RemovesOnlyWhatWasDeclared) {
  const ObservedTable observed{
      TableOfOrders(R"("DeletionProtectionEnabled": true, "Replicas": [{"RegionName": "us", "ReplicaStatus": "ACTIVE"}],
          "StreamSpecification": {"StreamEnabled": true, "StreamViewType": "KEYS_ONLY"}, "GlobalSecondaryIndexes": [)" +
                    DescribedIndex("old", "ACTIVE") + "]"),
      With({}, R"("TimeToLiveStatus": "ENABLED", "AttributeName": "until")"),
      With({}, R"("PointInTimeRecoveryStatus": "ENABLED")"),
      kube::json::array(1, With({}, R"("Key": "team", "Value": "shop")"))};
  const TablePlan adopted = PlanOf(SpecOfOrders(), observed);
  EXPECT_THAT(adopted.steps, IsEmpty());
  EXPECT_THAT(adopted.undeclared,
              ElementsAre("deletionProtection", "tag/team", "timeToLive", "index/old", "stream", "replica/us"));
  kube::json::array declared(adopted.undeclared.begin(), adopted.undeclared.end());
  declared.emplace_back(kRecoveryPart);
  EXPECT_THAT(PurposesOf(PlanOf(SpecOfOrders(), observed, declared)),
              ElementsAre("change the deletion protection", "remove tags", "change the time to live",
                          "change the point-in-time recovery", "delete the index old", "disable the stream",
                          "delete the replica at us"));
}

TEST(TablePlan, DeletesARenamedIndexOnlyOnceItsSuccessorIsBuilt) {
  const auto plan_beside = [](const std::string& others) {
    const Object table =
        TableOfOrders(R"("GlobalSecondaryIndexes": [)" + DescribedIndex("old", "ACTIVE") + others + "]");
    return PlanOf(SpecOfOrders(kNewIndex), {table}, {"index/old", "index/new"});
  };
  EXPECT_THAT(PurposesOf(plan_beside("")), ElementsAre("create the index new"));
  EXPECT_THAT(plan_beside("," + DescribedIndex("new", "CREATING")).steps, IsEmpty());
  EXPECT_EQ(plan_beside("," + DescribedIndex("new", "CREATING")).awaited, "the index new is being built");
  EXPECT_THAT(PurposesOf(plan_beside("," + DescribedIndex("new", "ACTIVE"))), ElementsAre("delete the index old"));
}

TEST(TablePlan, ChangesNothingOfATableThatDiffers) {
  const Object spec = With(SpecOfOrders(kNewIndex), R"("deletionProtectionEnabled": true,
      "streamSpecification": {"streamEnabled": true, "streamViewType": "NEW_IMAGE"})");
  for (const auto& [members, words] : std::vector<std::pair<std::string, std::string>>{
           {R"("KeySchema": [{"AttributeName": "day", "KeyType": "HASH"}])", "with the key day (N, HASH)"},
           {R"("AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "B"}])", "with the key id (B, HASH)"},
           {R"("GlobalSecondaryIndexes": [)" + DescribedIndex("new", "ACTIVE", "KEYS_ONLY") + "]",
            "projection KEYS_ONLY"},
           {R"("StreamSpecification": {"StreamEnabled": true, "StreamViewType": "KEYS_ONLY"})",
            "of the type KEYS_ONLY"}}) {
    const TablePlan plan = PlanOf(spec, {TableOfOrders(members)});
    EXPECT_THAT(plan.difference, HasSubstr(words));
    EXPECT_THAT(plan.steps, IsEmpty());
  }
}

TEST(TablePlan, OnlyTheFirstSiteMakesTheTableAndItsReplicas) {
  const Object spec = SpecOfOrders(R"("replicas": [{"regionName": "eu"}, {"regionName": "us"}])");
  EXPECT_THAT(PurposesOf(PlanOf(spec, {}, {}, "eu")), ElementsAre("create the table"));
  EXPECT_THAT(PurposesOf(PlanOf(spec, {TableOfOrders()}, {}, "eu")), ElementsAre("create the replica at us"));
  EXPECT_THAT(PlanOf(spec, {}, {}, "us").steps, IsEmpty());
  const TablePlan arrived =
      PlanOf(spec, {TableOfOrders(R"("Replicas": [{"RegionName": "eu", "ReplicaStatus": "ACTIVE"}])")}, {}, "us");
  EXPECT_TRUE(arrived.steps.empty() && arrived.awaited.empty());
}

class TableResourceTest : public ::testing::Test, protected ResourceWorld {
 protected:
  TableResourceTest() {
    answer_for_table = [this](const std::string& operation, const Object&) -> admin::Client::Reply {
      if (status != 200) return {status, R"({"error": "no majority"})"};
      if (operation == "DescribeTable" && table.empty()) return {404, R"({"error": "not found"})"};
      if (operation == "DescribeTable") return {200, kube::json::serialize(Object{{"Table", table}})};
      if (operation == "DescribeTimeToLive")
        return {200, R"({"TimeToLiveDescription": {"TimeToLiveStatus": "DISABLED"}})"};
      if (operation == "ListTagsOfResource") return {200, "{}"};
      changes.push_back(operation);
      if (operation == "CreateTable") table = TableOfOrders();
      if (operation == "DeleteTable") table = {};
      return {200, "{}"};
    };
  }

  std::string Settled(const std::string& name = "orders") {
    for (int pass = 0; pass < 3; ++pass) Pass("tables", name);
    return Get("tables", name).empty() ? "gone" : Said("tables", name);
  }

  Object table;
  int status = 200;
  std::vector<std::string> changes;
};

TEST_F(TableResourceTest, IsReadyOnlyOnceTheNodesDescribeTheTable) {
  Add("tables", "orders", SpecOfOrders());
  Pass("tables", "orders");
  EXPECT_THAT(Said("tables", "orders"), StartsWith("False Creating"));
  EXPECT_EQ(Settled(), "True Ready: ");
  status = 503;
  EXPECT_EQ(Settled(), "False NodeDown: no majority");
  EXPECT_THAT(changes, ElementsAre("CreateTable"));
}

TEST_F(TableResourceTest, KeepsTheTableUnlessThePolicyIsDelete) {
  Add("tables", "orders", SpecOfOrders());
  Settled();
  Delete("tables", "orders");
  EXPECT_EQ(Settled(), "gone");
  Add("tables", "orders", SpecOfOrders(R"("deletionPolicy": "Delete")"));
  EXPECT_EQ(Settled(), "True Ready: ");
  EXPECT_THAT(changes, ElementsAre("CreateTable"));
  Delete("tables", "orders");
  EXPECT_EQ(Settled(), "gone");
  EXPECT_THAT(changes, ElementsAre("CreateTable", "DeleteTable"));
}

TEST_F(TableResourceTest, DeletesNoTableThatItHasNotAdopted) {
  table = TableOfOrders(R"("KeySchema": [{"AttributeName": "day", "KeyType": "HASH"}])");
  Add("tables", "orders", SpecOfOrders(R"("deletionPolicy": "Delete")"));
  EXPECT_THAT(Settled(), StartsWith("False TableDiffers"));
  Delete("tables", "orders");
  EXPECT_EQ(Settled(), "gone");
  EXPECT_THAT(changes, IsEmpty());
}

TEST_F(TableResourceTest, ARenamedResourceKeepsItsTable) {
  Add("tables", "orders", SpecOfOrders(R"("deletionPolicy": "Delete")"));
  Settled();
  clock.Advance(std::chrono::minutes(1));
  Add("tables", "renamed", SpecOfOrders(R"("tableName": "orders")"));
  EXPECT_THAT(Settled("renamed"), StartsWith("False TableClaimed"));
  Delete("tables", "orders");
  EXPECT_EQ(Settled(), "gone");
  EXPECT_EQ(Settled("renamed"), "True Ready: ");
  EXPECT_THAT(changes, ElementsAre("CreateTable"));
}

TEST_F(TableResourceTest, DoesNotHideADeletedTableByAnEmptyOne) {
  Add("tables", "orders", SpecOfOrders());
  Settled();
  table = {};
  EXPECT_THAT(Settled(), StartsWith("False TableDeleted"));
  table = TableOfOrders(R"("TableId": "restored")");
  EXPECT_EQ(Settled(), "True Ready: ");
  EXPECT_THAT(changes, ElementsAre("CreateTable"));
}

}  // namespace
}  // namespace dynamo::op
