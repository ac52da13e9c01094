#include "node/api/dynamodb/figures.h"

#include <fmt/format.h>

#include "node/api/dynamodb/item_json.h"
#include "node/core/table/expression/document.h"

namespace dynamo::dynamodb {

size_t SizeOfWrite(const table::WriteItem& write) {
  size_t size = table::ItemSize(write.item);
  for (const table::Expression* expression : {&write.condition, &write.update}) {
    for (const table::OwnedValue& constant : expression->constants) size += constant.payload.size();
  }
  return size;
}

void Capacity::AddRead(uint64_t units, bool consistent, const table::Index* index) {
  (index == nullptr ? table_ : (index->global ? global_ : local_)[index->name]) += CapacityOfRead(units, consistent);
}

void Capacity::Add(const table::Written& written) {
  table_ += written.units;
  for (const auto& [name, global, units] : written.indexes) (global ? global_ : local_)[name] += units;
}

bool Capacity::IsAskedBy(const Request& request) {
  const Parameter asked = request["ReturnConsumedCapacity"];
  return asked && asked.text() != "NONE";
}

Capacity Capacity::OfPage(const Request& request, const table::Index* index, const table::ItemPage& page) {
  Capacity capacity;
  capacity.AddRead(table::ReadUnits(page.selected.size), request["ConsistentRead"].flag(), index);
  capacity.AddRead(page.item_units, request["ConsistentRead"].flag());
  return capacity;
}

void Capacity::Write(const Request& request, std::string_view table, std::string* out, std::string_view kind) const {
  const auto end_with = [kind](double units, std::string* object) {
    if (!kind.empty()) *Next(object) += fmt::format(R"("{}CapacityUnits":{:.1f})", kind, units);
    *Next(object) += fmt::format(R"("CapacityUnits":{:.1f}}})", units);
  };
  double total = 0;
  std::string parts = "{";
  const auto add = [&](std::string_view name, double units) {
    end_with(units, &(*Member(name, &parts) += '{'));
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
  end_with(total, out);
}

void Capacity::Report(const Request& request, std::string_view table, std::string* out) const {
  if (IsAskedBy(request)) Write(request, table, Member("ConsumedCapacity", out));
}

void TableFigures::AddCollection(std::string_view table, const table::Schema& schema, std::string_view item) {
  if (AsksForCollectionMetrics(*request_, schema))
    collections_[std::string(table)].insert(CollectionMetricsOf(schema, item));
}

void TableFigures::Report(std::string* out, std::string_view kind) const {
  if (Capacity::IsAskedBy(*request_)) {
    *Member("ConsumedCapacity", out) += '[';
    for (const auto& [table, capacity] : capacities_) capacity.Write(*request_, table, Next(out), kind);
    *out += ']';
  }
  if (collections_.empty()) return;
  *Member("ItemCollectionMetrics", out) += '{';
  for (const auto& [table, collections] : collections_) {
    *Member(table, out) += '[';
    for (const std::string& collection : collections) *Next(out) += collection;
    *out += ']';
  }
  *out += '}';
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
  WriteItemJson(table::Project(item, partition_key), Member("ItemCollectionKey", &metrics));
  return metrics + '}';
}

}  // namespace dynamo::dynamodb
