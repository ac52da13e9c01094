// TransactWriteItems and TransactGetItems, and what ExecuteTransaction shares with them.
#include <set>

#include "node/api/dynamodb/errors.h"
#include "node/api/dynamodb/expressions.h"
#include "node/api/dynamodb/figures.h"
#include "node/api/dynamodb/item_json.h"
#include "node/api/dynamodb/keys.h"
#include "node/api/dynamodb/operations.h"
#include "node/api/dynamodb/request_shapes.h"
#include "node/core/table/item/codec.h"

namespace dynamo::dynamodb {
namespace {

// Only numbers with large exponents make the JSON of 4 MiB longer.
constexpr size_t kItemsJsonBytesMax = 32u << 20;

tl::unexpected<Error> Cancelled(const std::vector<Status>& reasons, Errc code = Errc::kConflict) {
  std::string codes, list = "[";
  for (const Status& reason : reasons) {
    codes.append(codes.empty() ? "" : ", ").append(reason ? "None" : CodeOf(reason.error()));
    *Next(&list) += reason ? R"({"Code":"None"})" : ReasonJson(reason.error());
  }
  return Fail({code,
               fmt::format("Transaction cancelled, please refer cancellation reasons for specific reasons [{}]", codes),
               Effect::kNone, Exception{"TransactionCanceledException", {}, std::move(list += ']')}});
}

// As on AWS, a key that does not fit the schema cancels the transaction, and all other faults refuse it.
class ItemChecks {
 public:
  // `valid`: the outcome of the check of this item alone.
  void Add(const table::Table& table, std::string_view item, bool only_key, Status valid) {
    if (valid && !names_.insert(table.layout.NameOf(table.schema(), nullptr, item)).second)
      valid = Invalid("Transaction request cannot include multiple operations on one item");
    const bool cancels =
        !valid && valid.error().code == Errc::kInvalidArgument && !HasKeyTypes(table.schema(), item, only_key);
    if (!cancels && accepted_) accepted_ = valid;
    reasons_.push_back(std::move(valid));
  }

  Status Outcome() const {
    return !accepted_ || std::ranges::all_of(reasons_, &Status::has_value)
               ? accepted_
               : Cancelled(reasons_, Errc::kInvalidArgument);
  }

 private:
  std::set<std::optional<table::KeyName>> names_;
  std::vector<Status> reasons_;
  Status accepted_;
};

Async<Status> AdmitWrites(Request* request, std::span<const table::TableWrite> writes) {
  ItemChecks checks;
  size_t size = 0, returned = 0;
  for (const auto& [table, write] : writes) {
    checks.Add(*table, write.item, write.kind != table::WriteItem::Kind::kPut, CheckWrite(*request, *table, write));
    size += SizeOfWrite(write);
    returned += write.returns_on_failure ? table::kItemSizeMax : 0;
  }
  if (Status valid = checks.Outcome(); !valid) co_return valid;
  if (size > table::kTransactionSizeMax) co_return Fail(table::TransactionTooLarge());
  co_return co_await request->AwaitMoreMemory(2 * std::min(returned, table::kTransactionSizeMax));
}

// What the answer needs of a write.
struct WriteSummary {
  std::string table;
  bool inserts = false;
  size_t size = 0;
};

Async<Answer> ExplainCancellation(Request* request, std::vector<WriteSummary> writes,
                                  std::vector<Result<table::Written>> results) {
  std::vector<Status> reasons;
  size_t bytes = 0;
  for (size_t i = 0; i < writes.size(); ++i) {
    if (results[i] && results[i]->attributes.size() > kSmallItemBytes) co_await request->env->scope->Yield();
    if (results[i]) bytes += MeasureJson(table::AsMap(results[i]->attributes));
    reasons.push_back(Succeeded(std::move(results[i]), writes[i].inserts).map([](const auto&) {}));
  }
  if (bytes > kPageJsonBytesMax)
    co_return Invalid(
        "The transaction was cancelled, and the items that failed their conditions are too large to return");
  if (Status room = co_await request->AwaitMemoryForJson(2 * bytes); !room) co_return Fail(std::move(room.error()));
  co_return Cancelled(reasons);
}

}  // namespace

Async<Answer> WriteTogether(Request* request, std::vector<table::TableWrite> writes) {
  using enum table::Transacted::Outcome;
  if (Status admitted = co_await AdmitWrites(request, writes); !admitted) co_return Fail(std::move(admitted.error()));
  const bool of_statements = request->operation == "ExecuteTransaction";
  std::vector<WriteSummary> summaries;
  TableFigures figures(request);
  for (const auto& [table, write] : writes) {
    summaries.push_back({table->definition.name, of_statements && write.kind == table::WriteItem::Kind::kPut,
                         table::ItemSize(write.item)});
    if (write.kind != table::WriteItem::Kind::kCheck)
      figures.AddCollection(table->definition.name, table->schema(), write.item);
  }
  Bytes token((*request)["ClientRequestToken"].text());
  if (!token.empty() && request->caller->user != nullptr) token = table::Encode(request->caller->user->name, token);

  Result<table::Transacted> done =
      co_await request->tables->Transact(std::move(writes), std::move(token), request->deadline);
  if (!done) co_return Fail(std::move(done.error()));
  if (done->outcome == kCancelled)
    co_return co_await ExplainCancellation(request, std::move(summaries), std::move(done->writes));
  if (done->outcome == kInProgress)
    co_return Refuse("TransactionInProgressException",
                     "The transaction with the given request token is already in progress");
  if (done->outcome == kOtherRequest)
    co_return Refuse("IdempotentParameterMismatchException",
                     "The request token was used with other parameters within ten minutes");
  for (size_t i = 0; i < summaries.size(); ++i) {
    Capacity& capacity = figures.Of(summaries[i].table);
    if (done->outcome == kRepeated) {
      capacity.AddRead(uint64_t{kUnitsInTransaction} * table::ReadUnits(summaries[i].size), /*consistent=*/true);
    } else {
      done->writes[i]->units *= kUnitsInTransaction;
      capacity.Add(*done->writes[i]);
    }
  }
  std::string out = of_statements ? R"({"Responses":[])" : "{";
  figures.Report(&out, done->outcome == kRepeated ? "Read" : "Write");
  co_return std::move(out += '}');
}

Async<Answer> GetTogether(Request* request, std::vector<table::TableGet> gets, ShapeItem shape) {
  ItemChecks checks;
  for (const table::TableGet& get : gets)
    checks.Add(*get.table, get.key, /*only_key=*/true, CheckKey(get.table->schema(), get.key));
  if (Status valid = checks.Outcome(); !valid) co_return Fail(std::move(valid.error()));
  constexpr size_t kBytesOfARead = 6144;
  request->only_reads = true;
  if (Status room = co_await request->AwaitMoreMemory(kBytesOfARead * gets.size()); !room)
    co_return Fail(std::move(room.error()));
  auto items = co_await request->tables->GetTogether(gets, 2 * kSmallItemBytes, request->deadline);
  if (!items && items.error().code == Errc::kTooLarge) {
    if (Status room = co_await request->AwaitMoreMemory(2 * table::kTransactionSizeMax); !room)
      co_return Fail(std::move(room.error()));
    items = co_await request->tables->GetTogether(gets, SIZE_MAX, request->deadline);
  }
  if (!items) co_return Fail(std::move(items.error()));
  std::vector<Status> reasons;
  size_t bytes = 0;
  for (std::optional<table::Got>& got : *items) {
    if (Status shaped = got && shape ? shape(reasons.size(), &got->item) : Status{}; !shaped)
      co_return Fail(std::move(shaped.error()));
    reasons.push_back(got ? Status{} : TransactionConflict());
    if (got && got->item) bytes += MeasureJson(table::AsMap(*got->item));
    if (bytes > kItemsJsonBytesMax) co_return Invalid("The items have more than 32 MB as JSON; read fewer of them");
    if (got && got->size > kSmallItemBytes) co_await request->env->scope->Yield();
  }
  if (!std::ranges::all_of(reasons, &Status::has_value)) co_return Cancelled(reasons);
  if (Status room = co_await request->AwaitMemoryForJson(bytes); !room) co_return Fail(std::move(room.error()));

  TableFigures figures(request);
  std::string out = R"({"Responses":[)";
  out.reserve(bytes);
  for (size_t i = 0; i < gets.size(); ++i) {
    const table::Got got = *std::move((*items)[i]);
    figures.Of(gets[i].table->definition.name)
        .AddRead(uint64_t{kUnitsInTransaction} * table::ReadUnits(got.size), /*consistent=*/true);
    *Next(&out) += '{';
    if (got.item && (shape || !got.item->empty())) WriteItemJson(*got.item, Member("Item", &out));
    out += '}';
    if (got.size > kSmallItemBytes) co_await request->env->scope->Yield();
  }
  figures.Report(&(out += ']'), "Read");
  co_return std::move(out += '}');
}

Async<Answer> TransactWriteItems(Request* request) {
  using Kind = table::WriteItem::Kind;
  // In the order of the shape's members.
  static constexpr Kind kKinds[] = {Kind::kCheck, Kind::kPut, Kind::kDelete, Kind::kUpdate};
  static_assert(std::size(kKinds) == std::size(shapes::kOfTransactWrite));
  std::vector<table::TableWrite> writes;
  for (const Parameter entry : (*request)["TransactItems"].elements()) {
    const auto is_given = [entry](const ShapeMember& action) { return static_cast<bool>(entry[action.name]); };
    const ptrdiff_t actions = std::ranges::count_if(shapes::kOfTransactWrite, is_given);
    if (actions == 0)
      co_return Invalid("Invalid Request: TransactWriteRequest should contain Delete or Put or Update request");
    if (actions > 1) co_return Invalid("TransactItems can only contain one of Check, Put, Update or Delete");
    const ShapeMember& action = *std::ranges::find_if(shapes::kOfTransactWrite, is_given);
    const Kind kind = kKinds[&action - shapes::kOfTransactWrite];
    Result<table::WriteItem> write = ParseWriteRequest(kind, entry[action.name], action.shape->members);
    if (!write) co_return Fail(std::move(write.error()));
    for (const table::Expression* expression : {&write->condition, &write->update}) {
      if (Status held = request->HoldExpression(*expression); !held) co_return Fail(std::move(held.error()));
    }
    const std::string_view given = entry[action.name]["TableName"].text();
    const bool only_checks = kind == Kind::kCheck;
    const Permission needed =
        only_checks ? request->PermissionToCheck(TableNameIn(given)) : PermissionToWrite(kind == Kind::kDelete);
    const auto table = co_await request->Open(needed, std::string(given));
    if (!table) co_return Fail(table.error());
    writes.push_back({*table, *std::move(write)});
    if (writes.back().write.item.size() > kSmallItemBytes) co_await request->env->scope->Yield();
  }
  co_return co_await WriteTogether(request, std::move(writes));
}

Async<Answer> TransactGetItems(Request* request) {
  std::vector<table::TableGet> gets;
  for (const Parameter entry : (*request)["TransactItems"].elements()) {
    Result<table::Item> key = ReadItem(entry["Get"]["Key"]);
    if (!key) co_return Fail(std::move(key.error()));
    Result<Expressions> expressions = ReadExpressions(entry["Get"], shapes::kOfGet);
    if (!expressions) co_return Fail(std::move(expressions.error()));
    if (Status held = request->HoldPaths(expressions->projection.paths); !held) co_return Fail(std::move(held.error()));
    const auto table = co_await request->Open(Permission::kReadItems, std::string(entry["Get"]["TableName"].text()));
    if (!table) co_return Fail(table.error());
    gets.push_back({*table, *std::move(key), std::move(expressions->projection.paths)});
  }
  co_return co_await GetTogether(request, std::move(gets));
}

}  // namespace dynamo::dynamodb
