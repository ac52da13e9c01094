#include "node/api/dynamodb/throughput.h"

#include <algorithm>

#include "node/api/dynamodb/errors.h"
#include "node/api/dynamodb/table_settings.h"

namespace dynamo::dynamodb {
namespace {

// AWS keeps the unused capacity of five minutes.
constexpr double kBurstSeconds = 300, kFirstSecondsMin = 3;
constexpr size_t kTablesMax = 4096;

// `access`: "Read" or "Write".
Error Exceeded(const table::Table& table, const table::Index* index, std::string_view access, bool is_provisioned) {
  const bool of_index = index != nullptr && index->global;
  const Throttling throttling{fmt::format("{}{}{}ThroughputExceeded", of_index ? "Index" : "Table", access,
                                          is_provisioned ? "Provisioned" : "MaxOnDemand"),
                              table.definition.name + (of_index ? "/index/" + index->name : "")};
  const auto refusal = [&throttling](std::string_view type, const char* text) {
    return Error{Errc::kOverloaded, text, Effect::kNone, Exception{.type = type, .throttling = throttling}};
  };
  if (!is_provisioned)
    return refusal("ThrottlingException",
                   "Throughput exceeds the maximum OnDemandThroughput configured on table or index");
  return refusal("ProvisionedThroughputExceededException",
                 of_index
                     ? "The level of configured provisioned throughput for one or more global secondary indexes of "
                       "the table was exceeded. Consider increasing your provisioning level for the "
                       "under-provisioned global secondary indexes with the UpdateTable API."
                     : "The level of configured provisioned throughput for the table was exceeded. Consider "
                       "increasing your provisioning level with the UpdateTable API.");
}

}  // namespace

const Throughput::OfTable& Throughput::Of(const table::Table& table) {
  if (const auto known = tables_.find(table.schema().id);
      known != tables_.end() && known->second.version == table.version)
    return known->second;
  if (tables_.size() >= kTablesMax) tables_.clear();
  const json::value stored = SettingsOf(table.definition);
  const Parameter settings = stored;
  OfTable& limits = tables_[table.schema().id] = {table.version, IsProvisioned(settings)};
  const auto add = [&](uint64_t id, Parameter of) {
    const auto limit = [&](uint64_t limit_id, const char* provisioned, const char* maximum) {
      const Parameter units =
          limits.is_provisioned ? of["ProvisionedThroughput"][provisioned] : of["OnDemandThroughput"][maximum];
      return usage::Limit{limit_id, {static_cast<double>(units.number()), kBurstSeconds}};
    };
    limits.by_id[id] = {limit(id, "ReadCapacityUnits", "MaxReadRequestUnits"),
                        limit(~id, "WriteCapacityUnits", "MaxWriteRequestUnits")};
  };
  add(table.schema().id, settings);
  for (const table::Index& index : table.schema().indexes) {
    if (index.global) add(index.id, settings["Indexes"][index.name]);
  }
  return limits;
}

const Throughput::Limits& Throughput::Of(const table::Table& table, const table::Index* index) {
  return Of(table).by_id.at(index != nullptr && index->global ? index->id : table.schema().id);
}

Status Throughput::Admit(const table::Table& table, const table::Index* index, usage::Limit Limits::* which) {
  usage::Limit limit = Of(table, index).*which;
  if (!limit) return {};
  const WallMicros now = env_->redis->CorrectedWallTime();
  const double age_seconds = static_cast<double>(now - std::min(now, table.definition.created_us)) / 1e6;
  limit.first_seconds = std::clamp(age_seconds, kFirstSecondsMin, kBurstSeconds);
  if (env_->rate_limits->Admit(limit, env_->clock->Now())) return {};
  return Fail(Exceeded(table, index, which == &Limits::reads ? "Read" : "Write", Of(table).is_provisioned));
}

Status Throughput::AdmitRead(const table::Table& table, const table::Index* index) {
  return env_->enforces_throughput ? Admit(table, index, &Limits::reads) : Status();
}

Status Throughput::AdmitWrite(const table::Table& table) {
  if (!env_->enforces_throughput) return {};
  Status admitted = Admit(table, nullptr, &Limits::writes);
  for (const table::Index& index : table.schema().indexes) {
    if (admitted && index.global) admitted = Admit(table, &index, &Limits::writes);
  }
  return admitted;
}

void Throughput::SpendOnRead(const table::Table& table, const table::Index* index, double units) {
  if (env_->enforces_throughput) env_->rate_limits->Spend(Of(table, index).reads, units);
}

void Throughput::SpendOnWrite(const table::Table& table, const table::Index* index, double units) {
  if (env_->enforces_throughput) env_->rate_limits->Spend(Of(table, index).writes, units);
}

}  // namespace dynamo::dynamodb
