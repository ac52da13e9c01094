#include "node/api/dynamodb/table_settings.h"

#include "common/base/text.h"
#include "node/api/dynamodb/errors.h"
#include "node/api/dynamodb/request_shapes.h"
#include "node/api/http/json_text.h"

namespace dynamo::dynamodb {
namespace {

constexpr size_t kTagsMax = 50;
constexpr int64_t kNoMaximum = -1;

void CopyThroughputs(Parameter from, json::value* to) {
  for (const ShapeMember& throughput : shapes::kThroughputs) {
    for (const ShapeMember& units : throughput.shape->members) {
      if (const Parameter given = from[throughput.name][units.name])
        ObjectIn(to, throughput.name)[units.name] = given.number();
    }
  }
}

Status CheckThroughputs(Parameter request, Parameter before, bool provisioned, bool creates) {
  const Parameter units = request["ProvisionedThroughput"], old_units = before["ProvisionedThroughput"];
  if (units && !provisioned)
    return InvalidValues(
        "Neither ReadCapacityUnits nor WriteCapacityUnits can be specified when BillingMode is PAY_PER_REQUEST");
  if (!units && provisioned && (creates || request["BillingMode"])) {
    return InvalidValues("{} be specified when BillingMode is PROVISIONED",
                         creates ? "ReadCapacityUnits and WriteCapacityUnits must both" : "ProvisionedThroughput must");
  }
  for (const ShapeMember& maximum : shapes::kOfOnDemand) {
    const Parameter given = request["OnDemandThroughput"][maximum.name];
    if (given && provisioned) {
      return InvalidValues("{} for OnDemandThroughput cannot be specified when {}table BillingMode is PROVISIONED{}",
                           maximum.name, creates ? "" : "the ", creates ? "." : "");
    }
    if (given.number(1) < 1 && (creates || given.number() != kNoMaximum))
      return InvalidValues("Requested {} for OnDemandThroughput for table is outside of valid range", maximum.name);
  }
  if (!units || !old_units || *units != *old_units || request["GlobalSecondaryIndexUpdates"]) return {};
  return Invalid(
      "The provisioned throughput for the table will not change. The requested value equals the current value. Current "
      "ReadCapacityUnits provisioned for the table: {0}. Requested ReadCapacityUnits: {0}. Current WriteCapacityUnits "
      "provisioned for the table: {1}. Requested WriteCapacityUnits: {1}. Refer to the Amazon DynamoDB Developer Guide "
      "for current limits and how to request higher limits.",
      units["ReadCapacityUnits"].number(), units["WriteCapacityUnits"].number());
}

Status ApplyEncryption(Parameter request, json::value* settings) {
  constexpr size_t kKeyIdBytesMax = 2048;
  const Parameter given = request["SSESpecification"], key = given["KMSMasterKeyId"];
  if (!AsksForEncryption(given)) {
    if (key) return InvalidValues("KMSMasterKeyId can not be specified if Enabled is false");
    if (given["Enabled"]) settings->get_object().erase("SSESpecification");
    return {};
  }
  if (given["SSEType"] && given["SSEType"].text() != "KMS")
    return InvalidValues("SSEType {} is not supported", given["SSEType"].text());
  if (key.text().size() > kKeyIdBytesMax) return InvalidValues("KMSMasterKeyId has more than 2048 characters");
  ObjectIn(settings, "SSESpecification")["KMSMasterKeyId"] = key.text().empty() ? kDefaultKey : key.text();
  return {};
}

// The index of a global table may come from a site with the other billing mode.
json::value InBillingModeOf(Parameter table, json::value index) {
  json::object& members = index.get_object();
  members.erase(IsProvisioned(table) ? "OnDemandThroughput" : "ProvisionedThroughput");
  if (const Parameter units = table["ProvisionedThroughput"]) members.emplace("ProvisionedThroughput", *units);
  return index;
}

}  // namespace

json::object& ObjectIn(json::value* parent, std::string_view name) {
  json::value& member = (parent->is_object() ? parent->get_object() : parent->emplace_object())[name];
  return member.is_object() ? member.get_object() : member.emplace_object();
}

json::value SettingsOf(const table::Definition& definition) {
  const auto object_in = [](const Bytes& text) -> json::value {
    Result<json::value> parsed = ParseJson(text);
    return parsed && parsed->is_object() ? *std::move(parsed) : json::object();
  };
  json::value settings = object_in(definition.settings);
  for (const table::Index& index : definition.schema.indexes) {
    if (index.settings.empty()) continue;
    json::value own = InBillingModeOf(settings, object_in(index.settings));
    ObjectIn(&settings, "Indexes")[index.name] = std::move(own);
  }
  return settings;
}

bool IsProvisioned(Parameter settings) { return settings["BillingMode"].text() != "PAY_PER_REQUEST"; }

bool AsksForEncryption(Parameter specification) {
  return specification["Enabled"].flag(static_cast<bool>(specification["KMSMasterKeyId"]));
}

Status ApplySettings(Parameter request, bool creates, WallMicros now, json::value* settings) {
  if (Status valid = ApplyEncryption(request, settings); !valid) return valid;
  const bool provisioned = IsProvisioned(request["BillingMode"] ? request : *settings);
  if (Status valid = CheckThroughputs(request, *settings, provisioned, creates); !valid) return valid;
  json::object& members = settings->get_object();
  if (provisioned != IsProvisioned(*settings)) {
    if (!provisioned) members["LastUpdateToPayPerRequestDateTime"] = now / 1'000'000;
    for (const char* of_other_mode : {"ProvisionedThroughput", "OnDemandThroughput"}) {
      members.erase(of_other_mode);
      for (json::key_value_pair& index : ObjectIn(settings, "Indexes")) {
        if (index.value().is_object()) index.value().get_object().erase(of_other_mode);
      }
    }
  }
  for (const char* name : {"BillingMode", "TableClass", "DeletionProtectionEnabled"}) {
    if (request[name]) members[name] = *request[name];
  }
  CopyThroughputs(request, settings);
  return {};
}

Status ApplyIndexSettings(Parameter index, json::value* settings) {
  const std::string_view name = index["IndexName"].text();
  if (index["ProvisionedThroughput"] && !IsProvisioned(*settings))
    return InvalidValues(
        "ProvisionedThroughput should not be specified for index: {} when BillingMode is PAY_PER_REQUEST", name);
  for (const ShapeMember& maximum : shapes::kOfOnDemand) {
    if (const int64_t given = index["OnDemandThroughput"][maximum.name].number(1); given < 1 && given != kNoMaximum)
      return InvalidValues("Requested {} for OnDemandThroughput for index {} is outside of valid range", maximum.name,
                           name);
  }
  CopyThroughputs(index, &ObjectIn(settings, "Indexes")[name]);
  return {};
}

Status AddTags(Parameter tags, json::value* settings) {
  json::object& all = ObjectIn(settings, "Tags");
  for (const Parameter tag : tags.elements()) {
    all[tag["Key"].text()] = tag["Value"].text();
    if (all.size() > kTagsMax) return InvalidValues("Too many tags: a table can have {}", kTagsMax);
    if (tag["Key"].text() != kShardsTag) continue;
    if (const Result<uint32_t> shards = LeastShardsIn(*settings); !shards) return Fail(shards.error());
  }
  return {};
}

Result<uint32_t> LeastShardsIn(Parameter settings) {
  const Parameter tag = settings["Tags"][kShardsTag];
  const uint32_t shards = tag ? IntegerIn<uint32_t>(Trimmed(tag.text())).value_or(0) : 1;
  if (shards >= 1 && shards <= table::Stream::kShardsMax) return shards;
  return InvalidValues("The tag {} must be a number from 1 to {}", kShardsTag, table::Stream::kShardsMax);
}

}  // namespace dynamo::dynamodb
