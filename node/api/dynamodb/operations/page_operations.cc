// Query and Scan.
#include "node/api/dynamodb/errors.h"
#include "node/api/dynamodb/expressions.h"
#include "node/api/dynamodb/figures.h"
#include "node/api/dynamodb/item_json.h"
#include "node/api/dynamodb/keys.h"
#include "node/api/dynamodb/operations.h"

namespace dynamo::dynamodb {
namespace {

bool IsQuery(const Request& request) { return request.operation == "Query"; }

Status CheckSelect(const Request& request) {
  const std::string_view select = request["Select"].text();
  const std::string_view projection = request["ProjectionExpression"] ? "ProjectionExpression"
                                      : request["AttributesToGet"]    ? "AttributesToGet"
                                                                      : "";
  if (select == "SPECIFIC_ATTRIBUTES") {
    if (!projection.empty()) return {};
    return Invalid("Must specify the AttributesToGet or ProjectionExpression when choosing to get SPECIFIC_ATTRIBUTES");
  }
  if (!select.empty() && !projection.empty())
    return Invalid("Cannot specify the {} when choosing to get {}", projection,
                   select == "COUNT" ? "only the Count" : select);
  if (select == "ALL_PROJECTED_ATTRIBUTES" && !request["IndexName"])
    return Invalid("ALL_PROJECTED_ATTRIBUTES can be used only when Querying using an IndexName");
  return {};
}

Status CheckSegments(const Request& request) {
  const Parameter segment = request["Segment"], segments = request["TotalSegments"];
  if (segment && !segments)
    return Invalid(
        "The TotalSegments parameter is required but was not present in the request when Segment parameter is present");
  if (segments && !segment)
    return Invalid(
        "The Segment parameter is required but was not present in the request when parameter TotalSegments is present");
  if (segment.number() >= segments.number(1))
    return Invalid("The Segment parameter is zero-based and must be less than parameter TotalSegments");
  return {};
}

Result<table::Range> RangeOf(const Request& request, const table::Table& table, const table::Index* index,
                             const table::Expression& key_condition) {
  Result<table::Range> range =
      IsQuery(request) ? RangeOfKeyCondition(table, index, key_condition)
                       : table.layout.Segment(table.schema(), index, static_cast<uint64_t>(request["Segment"].number()),
                                              static_cast<uint64_t>(request["TotalSegments"].number(1)));
  if (!range) return range;
  range->backward = IsQuery(request) && !request["ScanIndexForward"].flag(true);
  if (!request["ExclusiveStartKey"]) return range;
  Result<table::Item> key = ReadItem(request["ExclusiveStartKey"]);
  const Result<Bytes> start = key ? PlaceOfStartKey(table, index, *key) : key;
  if (!start) return Fail(start.error());
  if (!range->Contains(*start)) {
    if (!IsQuery(request))
      return Invalid("The provided Exclusive start key does not map to the provided Segment and TotalSegments values.");
    return Invalid("The provided starting key {}", PrefixOfKey(*start) == PrefixOfKey(range->begin)
                                                       ? "does not match the range key predicate"
                                                       : "is outside query boundaries based on provided conditions");
  }
  range->KeepAfter(*start);
  return range;
}

Status CheckQueryFilter(const table::KeySchema& key, const table::Expression& filter) {
  for (const table::Path& path : filter.paths) {
    if (std::ranges::count(key, path.front().name, &table::KeyAttribute::name) == 0) continue;
    return Invalid("{} can only contain non-primary key attributes: Primary key attribute: {}",
                   filter.is_legacy ? "QueryFilter" : "Filter Expression", path.front().name);
  }
  return {};
}

Result<table::PageRequest> PlanPage(const Request& request, const table::Table& table, Expressions expressions) {
  const Result<const table::Index*> index =
      request["IndexName"] ? IndexNamed(request, table.schema(), request["IndexName"].text()) : nullptr;
  if (!index) return Fail(index.error());
  Result<table::Range> range = RangeOf(request, table, *index, expressions.key_condition);
  if (!range) return Fail(std::move(range.error()));
  table::PageRequest page{*std::move(range),
                          {0, std::move(expressions.condition), std::move(expressions.projection.paths),
                           request["Select"].text() == "COUNT"},
                          static_cast<uint64_t>(request["Limit"].number(INT64_MAX)),
                          request["ConsistentRead"].flag()};
  Status valid;
  if (IsQuery(request))
    valid = CheckQueryFilter(*index != nullptr ? (*index)->key : table.schema().key, page.select.filter);
  if (valid && *index != nullptr)
    valid = PlanAttributes(request["Select"].text() == "ALL_ATTRIBUTES", table.schema(), **index, &page);
  if (!valid) return Fail(std::move(valid.error()));
  return page;
}

// nullopt: it might have more than `bytes_max`.
std::optional<std::string> PageJson(const Request& request, const table::Index* index, const table::ItemPage& page,
                                    size_t bytes_max) {
  const table::Selected& selected = page.selected;
  std::string out = fmt::format(R"({{"Count":{},"ScannedCount":{})", selected.count, selected.scanned);
  if (request["Select"].text() != "COUNT") {
    out.reserve(JsonBytesFor(selected.items.size()));
    *Member("Items", &out) += '[';
    for (const table::Element& item : table::Elements({table::Type::kList, selected.items})) {
      if (out.size() + kJsonGrowthMax * item.value.payload.size() > bytes_max) return std::nullopt;
      WriteItemJson(item.value.payload, Next(&out));
    }
    out += ']';
  }
  if (selected.through) WriteItemJson(selected.last_key, Member("LastEvaluatedKey", &out));
  Capacity::OfPage(request, index, page).Report(request, request["TableName"].text(), &out);
  return std::move(out += '}');
}

}  // namespace

Result<const table::Index*> IndexNamed(const Request& request, const table::Schema& schema, std::string_view name) {
  const auto index = std::ranges::find(schema.indexes, name, &table::Index::name);
  if (index == schema.indexes.end() || index->state == table::State::kDeleting)
    return Invalid("The table does not have the specified index: {}", name);
  if (index->state == table::State::kCreating)
    return Invalid("Cannot read from backfilling global secondary index: {}", name);
  if (index->global && request["ConsistentRead"].flag())
    return Invalid("Consistent reads are not supported on global secondary indexes");
  return &*index;
}

Status PlanAttributes(bool wants_all, const table::Schema& schema, const table::Index& index,
                      table::PageRequest* page) {
  page->select.index_id = index.id;
  if (index.projects_all) return {};
  if (index.global && wants_all) {
    return InvalidValues(
        "Select type ALL_ATTRIBUTES is not supported for global secondary index {} because its projection type is not "
        "ALL",
        index.name);
  }
  if (index.global) return {};
  std::vector<table::Path> projected = ProjectedPaths(schema, index);
  const auto is_lacking = [&projected](const table::Path& path) {
    return !std::ranges::binary_search(projected, table::Path{path.front()});
  };
  table::SelectItems& select = page->select;
  page->reads_items = wants_all || std::ranges::any_of(select.projection, is_lacking) ||
                      std::ranges::any_of(select.filter.paths, is_lacking);
  if (page->reads_items && !wants_all && select.projection.empty()) select.projection = std::move(projected);
  return {};
}

bool Shorten(const table::Selected& page, table::PageRequest* plan) {
  if (page.count < 2 || kJsonGrowthMax * page.items.size() <= kPageJsonBytesMax) return false;
  const size_t bytes = MeasureJson({table::Type::kList, page.items});
  if (bytes <= kPageJsonBytesMax) return false;
  plan->limit = std::max<uint64_t>(1, page.scanned * (kPageJsonBytesMax / 2) / bytes);
  return true;
}

Async<Answer> ReadItems(Request* request) {
  if (Status valid = CheckSelect(*request); !valid) co_return AsValidationError(std::move(valid.error()));
  Result<Expressions> expressions = ReadExpressions(request->body, request->members);
  const bool lacks_condition =
      IsQuery(*request) && !(*request)["KeyConditionExpression"] && (*request)["KeyConditions"].members().empty();
  if (lacks_condition && (expressions || (*request)["FilterExpression"] || (*request)["ProjectionExpression"]))
    co_return Invalid("Either the KeyConditions or KeyConditionExpression parameter must be specified in the request.");
  if (!expressions) co_return Fail(std::move(expressions.error()));
  if (Status valid = CheckSegments(*request); !valid && !IsQuery(*request)) co_return Fail(std::move(valid.error()));
  const Result<table::TablePtr> table = co_await request->Open(Permission::kReadItems, request->table_as_given());
  if (!table) co_return Fail(table.error());
  Result<table::PageRequest> plan = PlanPage(*request, **table, *std::move(expressions));
  if (!plan) co_return Fail(std::move(plan.error()));
  const table::Index* const index = (*table)->schema().IndexWithId(plan->select.index_id);
  if (Status room = co_await request->AwaitMemory(); !room) co_return Fail(std::move(room.error()));
  Result<table::ItemPage> page = co_await request->tables->Read(*table, *plan, request->deadline);
  if (!page) co_return Fail(page.error());
  // To measure the JSON takes almost as long as to write it.
  const size_t unmeasured_max = std::min(request->json_bytes_max(), kPageJsonBytesMax);
  if (std::optional<std::string> json = PageJson(*request, index, *page, unmeasured_max)) co_return *std::move(json);
  while (page && Shorten(page->selected, &*plan))
    page = co_await request->tables->Read(*table, *plan, request->deadline);
  if (!page) co_return Fail(page.error());
  if (Status room = co_await request->AwaitMemoryForJson({table::Type::kList, page->selected.items}); !room)
    co_return Fail(std::move(room.error()));
  co_return PageJson(*request, index, *page, SIZE_MAX).value();
}

}  // namespace dynamo::dynamodb
