// Batches: all of a batch is checked first, and then each item is read or written on its own. An item that fails is
// returned as unprocessed, and the batch fails only if all items do.
#include <boost/json/serialize.hpp>
#include <set>

#include "node/api/dynamodb/errors.h"
#include "node/api/dynamodb/expressions.h"
#include "node/api/dynamodb/figures.h"
#include "node/api/dynamodb/item_json.h"
#include "node/api/dynamodb/keys.h"
#include "node/api/dynamodb/operations.h"
#include "node/api/dynamodb/request_shapes.h"
#include "node/env/async/task_group.h"

namespace dynamo::dynamodb {
namespace {

constexpr size_t kBatchReadsMax = 100, kBatchWritesMax = 25;
// Each call has a copy of its projection.
constexpr size_t kProjectionsBytesMax = 4u << 20;

// The part of a batch that concerns one table.
struct TableBatch {
  std::string_view name;  // As the request has it.
  Parameter given;
  std::span<const json::value> entries;  // Keys, or write requests.
  table::TablePtr table = nullptr;
  std::vector<table::Item> items = {};  // Of each entry, the key or the item.
  std::vector<table::Path> projection = {};
  json::array unprocessed = {};
};

bool IsDeleteRequest(Parameter entry) { return !entry["PutRequest"]; }

Result<table::Item> ItemOfEntry(const table::Table& table, Parameter entry, bool writes) {
  const Parameter put = writes ? entry["PutRequest"] : Parameter();
  if (writes && !put == !entry["DeleteRequest"])
    return Invalid(
        "Supplied AttributeValue has more than one datatypes set, must contain exactly one of the supported datatypes");
  Result<table::Item> item = ReadItem(put ? put["Item"] : writes ? entry["DeleteRequest"]["Key"] : entry);
  if (!item) return item;
  Status valid = CheckKey(table.schema(), put ? table::ProjectOrAll(*item, KeyPaths(table.schema(), nullptr)) : *item);
  if (valid && put) valid = CheckItem(table.schema(), *item);
  return valid ? std::move(item) : Fail(std::move(valid.error()));
}

Status ReadProjections(std::vector<TableBatch>* batches) {
  size_t bytes = 0;
  for (TableBatch& batch : *batches) {
    Result<Expressions> expressions = ReadExpressions(batch.given, shapes::kOfReads);
    if (!expressions) return Fail(std::move(expressions.error()));
    batch.projection = std::move(expressions->projection.paths);
    for (const table::Path& path : batch.projection) {
      for (const table::PathStep& step : path) bytes += batch.entries.size() * (sizeof(step) + step.name.size());
    }
    if (bytes > kProjectionsBytesMax) return Invalid("The projections are too large for so many keys");
  }
  return {};
}

Async<Result<std::vector<TableBatch>>> ReadBatch(Request* request, bool writes) {
  std::vector<TableBatch> batches;
  size_t count = 0;
  for (const json::key_value_pair& each : (*request)["RequestItems"].members()) {
    const Parameter given = each.value();
    batches.push_back({each.key(), given, (writes ? given : given["Keys"]).elements()});
    count += batches.back().entries.size();
    if (count > (writes ? kBatchWritesMax : kBatchReadsMax))
      co_return Invalid("Too many items requested for the {} call", request->operation);
  }
  if (Status read = ReadProjections(&batches); !read) co_return Fail(std::move(read.error()));
  std::set<std::optional<table::KeyName>> names;
  for (TableBatch& batch : batches) {
    const Permission needed =
        writes ? PermissionToWrite(std::ranges::any_of(batch.entries, IsDeleteRequest)) : Permission::kReadItems;
    const auto table = co_await request->Open(needed, std::string(batch.name));
    if (!table) co_return Fail(table.error());
    batch.table = *table;
    for (const json::value& entry : batch.entries) {
      Result<table::Item> item = ItemOfEntry(**table, entry, writes);
      if (!item) co_return Fail(std::move(item.error()));
      if (!names.insert((*table)->layout.NameOf((*table)->schema(), nullptr, *item)).second)
        co_return Invalid("Provided list of item keys contains duplicates");
      batch.items.push_back(*std::move(item));
      if (batch.items.back().size() > kSmallItemBytes) co_await request->env->scope->Yield();
    }
  }
  co_return batches;
}

// Keeps the error that a batch without any success reports: one that may have taken effect, if there is one.
void NoteFailure(const Error& error, Error* reported) {
  if (reported->code != Errc::kTimeout) *reported = error;
}

// `out`: the members that only this kind of batch has.
Answer FinishBatch(const TableFigures& figures, std::vector<TableBatch> batches, const Error& failure,
                   std::string out) {
  if (std::ranges::all_of(batches,
                          [](const TableBatch& batch) { return batch.unprocessed.size() == batch.entries.size(); }))
    return Fail(failure);
  const bool writes = (*batches.front().given).is_array();
  *Member(writes ? "UnprocessedItems" : "UnprocessedKeys", &out) += '{';
  for (TableBatch& batch : batches) {
    if (batch.unprocessed.empty()) continue;
    json::value again = writes ? json::value() : json::value(*batch.given, json::storage_ptr());
    (writes ? again : again.get_object()["Keys"]) = std::move(batch.unprocessed);
    *Member(batch.name, &out) += json::serialize(again);
  }
  out += '}';
  figures.Report(&out);
  return std::move(out += '}');
}

Async<std::vector<Result<table::Got>>> GetSmallItems(const Request& request, const TableBatch& batch) {
  return request.tables->GetEach(batch.table, batch.items, {batch.projection, kSmallItemBytes},
                                 batch.given["ConsistentRead"].flag(), request.deadline);
}

Async<Result<table::Got>> GetLargeItem(const Request& request, const TableBatch& batch, size_t entry) {
  return request.tables->Get(batch.table, batch.items[entry], {batch.projection}, batch.given["ConsistentRead"].flag(),
                             request.deadline);
}

size_t BytesOfItems(const std::vector<std::vector<Result<table::Got>>>& of_tables) {
  size_t bytes = 0;
  for (const std::vector<Result<table::Got>>& items : of_tables) {
    for (const Result<table::Got>& got : items) bytes += got && got->item ? got->item->size() : 0;
  }
  return bytes;
}

Async<Result<table::Written>> WriteOfBatch(Request* request, table::TablePtr table, Parameter entry, table::Item item) {
  using enum table::WriteItem::Kind;
  return request->tables->Write(std::move(table), {IsDeleteRequest(entry) ? kDelete : kPut, std::move(item)},
                                request->deadline);
}

// Another table may have the name by now. Repeating the whole batch would write the items of other tables twice.
Async<Result<table::Written>> WriteToSuccessor(Request* request, std::string name_or_arn, Parameter entry) {
  const Result<table::TablePtr> table =
      co_await request->Open(PermissionToWrite(IsDeleteRequest(entry)), std::move(name_or_arn));
  if (!table) co_return Fail(table.error());
  Result<table::Item> item = ItemOfEntry(**table, entry, /*writes=*/true);
  if (!item) co_return Fail(std::move(item.error()));
  co_return co_await WriteOfBatch(request, *table, entry, *std::move(item));
}

}  // namespace

Async<Answer> BatchGetItem(Request* request) {
  if (Status room = co_await request->AwaitMemory(); !room) co_return Fail(std::move(room.error()));
  Result<std::vector<TableBatch>> batches = co_await ReadBatch(request, /*writes=*/false);
  if (!batches) co_return Fail(std::move(batches.error()));
  std::vector<Async<std::vector<Result<table::Got>>>> gets;
  for (const TableBatch& batch : *batches) gets.push_back(GetSmallItems(*request, batch));
  std::vector<std::vector<Result<table::Got>>> results = co_await AwaitAll(request->env->scope, std::move(gets));
  auto of_table = results.begin();
  Error failure;
  bool goes_on = true;
  TableFigures figures(request);
  std::string out = R"({"Responses":{)";
  out.reserve(JsonBytesFor(BytesOfItems(results)));
  for (TableBatch& batch : *batches) {
    std::vector<Result<table::Got>>& items = *of_table++;
    *Member(batch.name, &out) += '[';
    for (size_t i = 0; i < batch.items.size(); ++i) {
      Result<table::Got> got = std::move(items[i]);
      goes_on =
          goes_on && out.size() + table::kItemSizeMax <= kBatchAnswerBytesMax && request->GrowMemory(2 * out.size());
      if (goes_on && !got && got.error().code == Errc::kTooLarge) {
        got = co_await GetLargeItem(*request, batch, i);
        if (got && got->item && !request->GrowMemory(2 * out.size() + MeasureJson(table::AsMap(*got->item))))
          got = Fail(Errc::kOverloaded, kTooManyBodies);
        goes_on = got.has_value();
      }
      if (!got && got.error().code == Errc::kNotFound) co_return Fail(std::move(got.error()));
      if (!got && got.error().code != Errc::kTooLarge) NoteFailure(got.error(), &failure);
      if (got && goes_on) {
        figures.Of(batch.name).AddRead(table::ReadUnits(got->size), batch.given["ConsistentRead"].flag());
        if (got->item) WriteItemJson(*got->item, Next(&out));
      } else {
        batch.unprocessed.push_back(batch.entries[i]);
      }
    }
    out += ']';
  }
  co_return FinishBatch(figures, *std::move(batches), failure, std::move(out += '}'));
}

Async<Answer> BatchWriteItem(Request* request) {
  Result<std::vector<TableBatch>> batches = co_await ReadBatch(request, /*writes=*/true);
  if (!batches) co_return Fail(std::move(batches.error()));
  TableFigures figures(request);
  std::vector<Async<Result<table::Written>>> writes;
  for (TableBatch& batch : *batches) {
    for (const table::Item& item : batch.items) figures.AddCollection(batch.name, batch.table->schema(), item);
    for (size_t i = 0; i < batch.items.size(); ++i)
      writes.push_back(WriteOfBatch(request, batch.table, batch.entries[i], std::move(batch.items[i])));
  }
  std::vector<Result<table::Written>> results = co_await AwaitAll(request->env->scope, std::move(writes));
  auto result = results.begin();
  Error failure;
  for (TableBatch& batch : *batches) {
    for (const json::value& entry : batch.entries) {
      if (!*result && result->error().code == Errc::kNotFound)
        *result = co_await WriteToSuccessor(request, std::string(batch.name), entry);
      if (const Result<table::Written> written = Succeeded(std::move(*result++))) {
        figures.Of(batch.name).Add(*written);
      } else {
        NoteFailure(written.error(), &failure);
        batch.unprocessed.push_back(entry);
      }
    }
  }
  co_return FinishBatch(figures, *std::move(batches), failure, "{");
}

}  // namespace dynamo::dynamodb
