// The operations on one item.
#include "node/api/dynamodb/errors.h"
#include "node/api/dynamodb/expressions.h"
#include "node/api/dynamodb/figures.h"
#include "node/api/dynamodb/item_json.h"
#include "node/api/dynamodb/keys.h"
#include "node/api/dynamodb/operations.h"

namespace dynamo::dynamodb {
namespace {

using WriteKind = table::WriteItem::Kind;
using Returns = table::WriteItem::Returns;

}  // namespace

Result<table::WriteItem> ParseWriteRequest(WriteKind kind, Parameter given, std::span<const ShapeMember> known,
                                           Parameter return_values) {
  constexpr std::string_view kReturns[] = {"NONE", "ALL_OLD", "UPDATED_OLD", "ALL_NEW", "UPDATED_NEW"};
  Result<table::Item> item = ReadItem(given[kind == WriteKind::kPut ? "Item" : "Key"]);
  if (!item) return Fail(std::move(item.error()));
  const auto returns =
      static_cast<Returns>(return_values ? std::ranges::find(kReturns, return_values.text()) - kReturns : 0);
  if (kind != WriteKind::kUpdate && returns > Returns::kAllOld)
    return Invalid("ReturnValues can only be ALL_OLD or NONE");
  Result<Expressions> expressions = ReadExpressions(given, known);
  if (!expressions) return Fail(std::move(expressions.error()));
  return table::WriteItem{
      kind,    *std::move(item),       std::move(expressions->condition), std::move(expressions->update),
      returns, ReturnsOnFailure(given)};
}

Status CheckWrite(const Request& request, const table::Table& table, const table::WriteItem& write) {
  if (write.may_return()) {
    if (Status allowed = request.Authorize(Permission::kReadItems, table.definition.name); !allowed) return allowed;
  }
  const table::Schema& schema = table.schema();
  if (write.kind == WriteKind::kPut) return CheckItem(schema, write.item);
  if (Status valid = CheckKey(schema, write.item); !valid) return valid;
  for (const table::Path& target : write.update.Targets()) {
    if (table::AttributeOf(write.item, target.front().name))
      return InvalidValues("Cannot update attribute {}. This attribute is part of the key", target.front().name);
  }
  return {};
}

Result<table::Written> Succeeded(Result<table::Written> written, bool inserts) {
  if (!written || written->outcome == table::Written::Outcome::kDone) return written;
  if (written->outcome == table::Written::Outcome::kIndexesBehind)
    return Refuse("ProvisionedThroughputExceededException",
                  "The global secondary indexes or the streams are more than a minute behind");
  if (written->outcome == table::Written::Outcome::kLocked) return TransactionConflict();
  return Fail({Errc::kConflict, inserts ? "Duplicate primary key exists in table" : "The conditional request failed",
               Effect::kNone,
               Exception{inserts ? "DuplicateItemException" : "ConditionalCheckFailedException",
                         std::move(written->attributes)}});
}

Async<Result<table::Written>> WriteAlone(Request* request, table::TableWrite write) {
  if (Status valid = CheckWrite(*request, *write.table, write.write); !valid) co_return Fail(std::move(valid.error()));
  if (write.write.may_return()) {
    if (Status room = co_await request->AwaitMemory(table::kItemSizeMax); !room)
      co_return Fail(std::move(room.error()));
  }
  Result<table::Written> written =
      co_await request->tables->Write(std::move(write.table), std::move(write.write), request->deadline);
  if (!written || written->attributes.size() <= kSmallItemBytes) co_return written;
  Status room = co_await request->AwaitMemoryForJson(table::AsMap(written->attributes));
  if (room) co_return written;
  // An SDK would repeat the write after InternalServerError.
  co_return written->outcome != table::Written::Outcome::kDone
      ? Fail(std::move(room.error()))
      : Refuse("ItemNotReturnedException", "The item was written, but the node has no memory to return it");
}

Async<Result<table::Got>> GetAlone(Request* request, table::TableGet get) {
  if (Status valid = CheckKey(get.table->schema(), get.key); !valid) co_return Fail(std::move(valid.error()));
  const bool consistent = (*request)["ConsistentRead"].flag();
  table::GetItem call{std::move(get.projection), kSmallItemBytes};
  Result<table::Got> got = co_await request->tables->Get(get.table, get.key, call, consistent, request->deadline);
  if (!got && got.error().code == Errc::kTooLarge) {
    if (Status room = co_await request->AwaitMemory(); !room) co_return Fail(std::move(room.error()));
    call.bytes_max = SIZE_MAX;
    got = co_await request->tables->Get(get.table, get.key, call, consistent, request->deadline);
  }
  // The JSON of a small item can be large, too.
  if (!got || !got->item || kJsonGrowthMax * got->item->size() <= BodyReservation::kUncountedBytesMax) co_return got;
  Status room = co_await request->AwaitMemoryForJson(table::AsMap(*got->item));
  co_return room ? std::move(got) : Fail(std::move(room.error()));
}

namespace {

Async<Answer> ChangeItem(Request* request, WriteKind kind) {
  Result<table::WriteItem> write = ParseWriteRequest(kind, request->body, request->members, (*request)["ReturnValues"]);
  if (!write) co_return AsValidationError(std::move(write.error()));
  const Permission needed = PermissionToWrite(kind == WriteKind::kDelete);
  const Result<table::TablePtr> table = co_await request->Open(needed, request->table_as_given());
  if (!table) co_return Fail(table.error());

  std::string out = "{";
  if (AsksForCollectionMetrics(*request, (*table)->schema()))
    *Member("ItemCollectionMetrics", &out) += CollectionMetricsOf((*table)->schema(), write->item);
  table::TableWrite call{*table, *std::move(write)};
  const Result<table::Written> written = Succeeded(co_await WriteAlone(request, std::move(call)));
  if (!written) co_return Fail(written.error());
  if (!written->attributes.empty()) WriteItemJson(written->attributes, Member("Attributes", &out));
  Capacity capacity;
  capacity.Add(*written);
  capacity.Report(*request, (*request)["TableName"].text(), &out);
  co_return std::move(out += '}');
}

}  // namespace

Async<Answer> PutItem(Request* request) { return ChangeItem(request, WriteKind::kPut); }
Async<Answer> UpdateItem(Request* request) { return ChangeItem(request, WriteKind::kUpdate); }
Async<Answer> DeleteItem(Request* request) { return ChangeItem(request, WriteKind::kDelete); }

Async<Answer> GetItem(Request* request) {
  Result<table::Item> key = ReadItem((*request)["Key"]);
  if (!key) co_return Fail(key.error());
  Result<Expressions> expressions = ReadExpressions(request->body, request->members);
  if (!expressions) co_return Fail(std::move(expressions.error()));
  const Result<table::TablePtr> table = co_await request->Open(Permission::kReadItems, request->table_as_given());
  if (!table) co_return Fail(table.error());

  table::TableGet call{*table, *std::move(key), std::move(expressions->projection.paths)};
  const Result<table::Got> got = co_await GetAlone(request, std::move(call));
  if (!got) co_return Fail(got.error());
  std::string out = "{";
  if (got->item) {
    out.reserve(JsonBytesFor(got->item->size()));
    WriteItemJson(*got->item, Member("Item", &out));
  }
  Capacity capacity;
  capacity.AddRead(table::ReadUnits(got->size), (*request)["ConsistentRead"].flag());
  capacity.Report(*request, (*request)["TableName"].text(), &out);
  co_return std::move(out += '}');
}

}  // namespace dynamo::dynamodb
