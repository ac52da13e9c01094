#include "node/api/dynamodb/figures.h"

#include <fmt/format.h>

#include "node/api/dynamodb/item_json.h"
#include "node/core/table/expression/document.h"

namespace dynamo::dynamodb {

void Capacity::AddRead(uint64_t units, bool consistent, const table::Index* index) {
  (index == nullptr ? table_ : (index->global ? global_ : local_)[index->name]) +=
      static_cast<double>(units) * (consistent ? 1 : 0.5);
}

void Capacity::Add(const table::Written& written) {
  table_ += written.units;
  for (const auto& [name, global, units] : written.indexes) (global ? global_ : local_)[name] += units;
}

bool Capacity::IsAskedBy(const Request& request) {
  const Parameter asked = request["ReturnConsumedCapacity"];
  return asked && asked.text() != "NONE";
}

void Capacity::Write(const Request& request, std::string_view table, std::string* out) const {
  double total = 0;
  std::string parts = "{";
  const auto add = [&](std::string_view name, double units) {
    *Member(name, &parts) += fmt::format(R"({{"CapacityUnits":{:.1f}}})", units);
    total += units;
  };
  add("Table", table_);
  for (const auto* indexes : {&local_, &global_}) {
    if (indexes->empty()) continue;
    *Member(indexes == &local_ ? "LocalSecondaryIndexes" : "GlobalSecondaryIndexes", &parts) += '{';
    for (const auto& [name, units] : *indexes) add(name, units);
    parts += '}';
  }
  *out += request["ReturnConsumedCapacity"].text() == "INDEXES" ? parts : "{";
  WriteString(table, Member("TableName", out));
  *Member("CapacityUnits", out) += fmt::format("{:.1f}}}", total);
}

void Capacity::Report(const Request& request, std::string* out) const {
  if (IsAskedBy(request)) Write(request, request["TableName"].text(), Member("ConsumedCapacity", out));
}

bool AsksForCollectionMetrics(const Request& request, const table::Schema& schema) {
  return request["ReturnItemCollectionMetrics"].text() == "SIZE" &&
         !std::ranges::all_of(schema.indexes, &table::Index::global);
}

// Applications watch the estimate because of DynamoDB's limit of 10 GB. Collections here have no such limit, and are
// not measured.
std::string CollectionMetricsOf(const table::Schema& schema, std::string_view item) {
  const table::Path partition_key[] = {{{schema.key.front().name}}};
  std::string metrics = R"({"SizeEstimateRangeGB":[0.0,1.0])";
  WriteItem(table::Project(item, partition_key), Member("ItemCollectionKey", &metrics));
  return metrics + '}';
}

}  // namespace dynamo::dynamodb
