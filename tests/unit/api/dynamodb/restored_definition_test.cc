#include "node/api/dynamodb/recovery/restored_definition.h"

#include <gmock/gmock.h>

#include <boost/json/parse.hpp>

#include "node/api/dynamodb/request_shapes.h"
#include "node/api/dynamodb/table_settings.h"
#include "tests/lib/table_items.h"

namespace dynamo::dynamodb {
namespace {

constexpr char kFiveUnits[] = R"({"ReadCapacityUnits":5,"WriteCapacityUnits":5})";

std::string GlobalOverride(std::string name, std::string attribute, std::string projection, int copies = 1) {
  const std::string index = R"({"IndexName":")" + name + R"(","KeySchema":[{"AttributeName":")" + attribute +
                            R"(","KeyType":"HASH"}],"Projection":{"ProjectionType":")" + projection + R"("}})";
  return R"({"GlobalSecondaryIndexOverride":[)" + index + (copies > 1 ? "," + index : "") + "]}";
}

Result<table::Definition> RestoreOrders(const std::string& overrides) {
  table::Definition source = table::Orders();
  source.schema.id = 7;
  source.schema.stream = table::WithBothImages(source.latest_stream_label = "label");
  source.schema.indexes.push_back(table::ByTag());
  source.schema.indexes.back().id = source.schema.indexes.back().since = 8;
  source.schema.indexes.back().state = table::State::kCreating;
  source.schema.indexes.push_back({9, "dropped", true, {{"tag"}}, true, {}, table::State::kDeleting});
  source.settings = std::string(R"({"Tags":{"a":"b"},"DeletionProtectionEnabled":true,"Recovery":{"TableId":7},)") +
                    R"("TableClass":"STANDARD","ProvisionedThroughput":)" + kFiveUnits + "}";
  json::value request = json::parse(overrides);
  request.get_object()["TargetTableName"] = "copy";
  EXPECT_TRUE(CheckShape(shapes::Structure("", shapes::kRestoreTableToPointInTime), &request));
  return RestoredDefinition(request, source, 1, "", 2);
}

std::string IndexesAfter(const std::string& overrides) {
  const Result<table::Definition> target = RestoreOrders(overrides);
  if (!target) return "refused";
  std::string names;
  for (const table::Index& index : target->schema.indexes) names += index.name + ";";
  return names;
}

TEST(RestoredTable, HasOnlyTheSettingsThatAwsRestores) {
  const table::Definition target = RestoreOrders("{}").value();
  EXPECT_EQ(target.name, "copy");
  EXPECT_TRUE(target.settled());
  EXPECT_EQ(target.schema.ttl_attribute + target.latest_stream_label, "");
  EXPECT_FALSE(target.schema.stream);
  EXPECT_EQ(target.schema.id + target.schema.indexes.at(1).id + target.schema.indexes.at(1).since, 0u);
  const json::value settings = SettingsOf(target);
  std::vector<std::string> names;
  for (const json::key_value_pair& member : settings.get_object()) names.emplace_back(member.key());
  EXPECT_THAT(names, testing::UnorderedElementsAre("TableClass", "ProvisionedThroughput", "Restore"));
}

TEST(RestoredTable, OverridesOnlyExcludeIndexes) {
  EXPECT_EQ(IndexesAfter("{}"), "local;global;");
  EXPECT_EQ(IndexesAfter(R"({"GlobalSecondaryIndexOverride":[]})"), "local;");
  EXPECT_EQ(IndexesAfter(R"({"LocalSecondaryIndexOverride":[]})"), "global;");
  EXPECT_EQ(IndexesAfter(GlobalOverride("global", "tag", "ALL")), "local;global;");
  for (const std::string& overrides :
       {GlobalOverride("other", "tag", "ALL"), GlobalOverride("dropped", "tag", "ALL"),
        GlobalOverride("global", "pk", "ALL"), GlobalOverride("global", "tag", "KEYS_ONLY"),
        GlobalOverride("global", "tag", "ALL", 2)})
    EXPECT_EQ(IndexesAfter(overrides), "refused") << overrides;
}

TEST(RestoredTable, AnOverrideMayEqualTheSourceButMustFitTheBillingMode) {
  const std::string units = std::string(R"("ProvisionedThroughputOverride":)") + kFiveUnits;
  EXPECT_TRUE(RestoreOrders("{" + units + "}"));
  EXPECT_TRUE(RestoreOrders(R"({"BillingModeOverride":"PROVISIONED"})"));
  EXPECT_FALSE(RestoreOrders(R"({"BillingModeOverride":"PAY_PER_REQUEST",)" + units + "}"));
  EXPECT_FALSE(RestoreOrders(R"({"OnDemandThroughputOverride":{"MaxReadRequestUnits":1}})"));
  const json::value settings = SettingsOf(RestoreOrders(R"({"BillingModeOverride":"PAY_PER_REQUEST"})").value());
  EXPECT_FALSE(IsProvisioned(settings));
  EXPECT_FALSE(Parameter(settings)["ProvisionedThroughput"]);
}

TEST(RestoredTable, ATimeKeepsItsMilliseconds) {
  json::value request = json::parse(R"({"TargetTableName":"copy","RestoreDateTime":1576616366.715})");
  ASSERT_TRUE(CheckShape(shapes::Structure("", shapes::kRestoreTableToPointInTime), &request));
  EXPECT_EQ(Parameter(request)["RestoreDateTime"].number(), 1'576'616'366'715'000);
}

}  // namespace
}  // namespace dynamo::dynamodb
