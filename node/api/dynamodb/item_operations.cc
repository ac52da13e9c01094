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

Result<table::WriteItem> ReadWrite(const Request& request) {
  constexpr std::string_view kReturns[] = {"NONE", "ALL_OLD", "UPDATED_OLD", "ALL_NEW", "UPDATED_NEW"};
  const WriteKind kind = request.operation == "PutItem"      ? WriteKind::kPut
                         : request.operation == "UpdateItem" ? WriteKind::kUpdate
                                                             : WriteKind::kDelete;
  Result<table::Item> item = ReadItem(request[kind == WriteKind::kPut ? "Item" : "Key"]);
  if (!item) return Fail(std::move(item.error()));
  const Parameter asked = request["ReturnValues"];
  const auto returns = static_cast<Returns>(asked ? std::ranges::find(kReturns, asked.text()) - kReturns : 0);
  if (kind != WriteKind::kUpdate && returns > Returns::kAllOld)
    return Invalid("ReturnValues can only be ALL_OLD or NONE");
  Result<Expressions> expressions = ReadExpressions(request.body, request.members);
  if (!expressions) return Fail(std::move(expressions.error()));
  return table::WriteItem{kind,
                          *std::move(item),
                          std::move(expressions->condition),
                          std::move(expressions->update),
                          returns,
                          request["ReturnValuesOnConditionCheckFailure"].text() == "ALL_OLD"};
}

Status CheckWrite(const table::Schema& schema, const table::WriteItem& write) {
  if (write.kind == WriteKind::kPut) return CheckItem(schema, write.item);
  if (Status valid = CheckKey(schema, write.item); !valid) return valid;
  for (const table::Path& target : write.update.Targets()) {
    if (table::AttributeOf(write.item, target.front().name))
      return InvalidValues("Cannot update attribute {}. This attribute is part of the key", target.front().name);
  }
  return {};
}

}  // namespace

Result<table::Written> Succeeded(Result<table::Written> written) {
  if (!written || written->outcome == table::Written::Outcome::kDone) return written;
  if (written->outcome == table::Written::Outcome::kIndexesBehind)
    return Refuse("ProvisionedThroughputExceededException",
                  "The global secondary indexes are more than a minute behind");
  return Fail({Errc::kConflict, "The conditional request failed", Effect::kNone,
               Exception{"ConditionalCheckFailedException", std::move(written->attributes)}});
}

Async<Answer> ChangeItem(Request* request) {
  Result<table::WriteItem> write = ReadWrite(*request);
  if (!write) co_return Detected(std::move(write.error()));
  const Result<table::TablePtr> table = co_await request->Open(Permission::kWriteItems, request->table_name());
  if (!table) co_return Fail(table.error());
  const table::Schema& schema = (*table)->schema();
  Status ready = CheckWrite(schema, *write);
  if (write->returns != Returns::kNone || write->returns_on_failure) {
    if (ready) ready = request->Authorize(Permission::kReadItems, (*table)->definition.name);
    if (ready) ready = co_await request->AwaitMemory(table::kItemSizeMax);
  }
  if (!ready) co_return Fail(std::move(ready.error()));
  std::string out = "{";
  if (AsksForCollectionMetrics(*request, schema))
    *Member("ItemCollectionMetrics", &out) += CollectionMetricsOf(schema, write->item);
  Result<table::Written> written = co_await request->tables->Write(*table, *std::move(write));
  if (written && written->attributes.size() > kSmallItemBytes) {
    if (Status room = co_await request->AwaitMemoryForJson(table::AsMap(written->attributes)); !room) {
      co_return written->outcome != table::Written::Outcome::kDone
          ? Fail(std::move(room.error()))
          : Fail(Errc::kTimeout, "The item was written, but the node has no memory to return it");
    }
  }
  written = Succeeded(std::move(written));
  if (!written) co_return Fail(written.error());
  if (!written->attributes.empty()) WriteItem(written->attributes, Member("Attributes", &out));
  Capacity capacity;
  capacity.Add(*written);
  capacity.Report(*request, &out);
  co_return std::move(out += '}');
}

Async<Answer> GetItem(Request* request) {
  const Result<table::Item> key = ReadItem((*request)["Key"]);
  if (!key) co_return Fail(key.error());
  Result<Expressions> expressions = ReadExpressions(request->body, request->members);
  if (!expressions) co_return Fail(std::move(expressions.error()));
  const Result<table::TablePtr> table = co_await request->Open(Permission::kReadItems, request->table_name());
  if (!table) co_return Fail(table.error());
  if (Status valid = CheckKey((*table)->schema(), *key); !valid) co_return Fail(std::move(valid.error()));

  const bool consistent = (*request)["ConsistentRead"].flag();
  table::GetItem get{std::move(expressions->projection.paths), kSmallItemBytes};
  Result<table::Got> got = co_await request->tables->Get(*table, *key, get, consistent);
  if (!got && got.error().code == Errc::kTooLarge) {
    if (Status room = co_await request->AwaitMemory(); !room) co_return Fail(std::move(room.error()));
    get.bytes_max = SIZE_MAX;
    got = co_await request->tables->Get(*table, *key, get, consistent);
    if (Status room = got && got->item ? co_await request->AwaitMemoryForJson(table::AsMap(*got->item)) : Status{};
        !room)
      co_return Fail(std::move(room.error()));
  }
  if (!got) co_return Fail(std::move(got.error()));
  std::string out = "{";
  if (got->item) {
    out.reserve(JsonBytesFor(got->item->size()));
    WriteItem(*got->item, Member("Item", &out));
    // The JSON of a small item can be large.
    if (Status room = get.bytes_max == kSmallItemBytes ? request->GrowMemory(out.size()) : Status{}; !room)
      co_return Fail(std::move(room.error()));
  }
  Capacity capacity;
  capacity.AddRead(table::ReadUnits(got->size), consistent);
  capacity.Report(*request, &out);
  co_return std::move(out += '}');
}

}  // namespace dynamo::dynamodb
