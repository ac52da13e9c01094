// The operations of PartiQL. They have no procedure of their own.
#include <set>

#include "node/api/dynamodb/errors.h"
#include "node/api/dynamodb/figures.h"
#include "node/api/dynamodb/item_json.h"
#include "node/api/dynamodb/keys.h"
#include "node/api/dynamodb/operations.h"
#include "node/api/dynamodb/tokens.h"
#include "node/core/table/expression/evaluate.h"
#include "node/core/table/partiql/plan.h"
#include "node/env/async/task_group.h"

namespace dynamo::dynamodb {
namespace {

using table::Statement;

constexpr size_t kShortStatementBytes = 2048, kSearchesAtOnce = 25, kParametersMax = 4096,
                 kParameterBytesMax = 2u << 20;

bool IsSelect(const Statement& statement) { return statement.kind == Statement::Kind::kSelect; }

Result<Statement> ReadStatement(Parameter given) {
  std::vector<table::OwnedValue> parameters;
  size_t bytes = 0;
  for (const Parameter parameter : given["Parameters"].elements()) {
    Result<table::OwnedValue> value = ReadValue(parameter, /*may_be_item=*/true);
    if (!value) return Fail(std::move(value.error()));
    bytes += parameters.emplace_back(*std::move(value)).payload.size();
    if (bytes > kParameterBytesMax || parameters.size() > kParametersMax) return Invalid("Parameters exceeds max size");
  }
  return table::ParseStatement(given["Statement"].text(), parameters);
}

Status HoldStatement(Request* request, const Statement& statement) {
  if (Status held = request->HoldExpression(statement.where); !held) return held;
  if (Status held = request->HoldExpression(statement.update); !held) return held;
  for (const auto& [name, path] : statement.columns) {
    if (Status held = request->HoldPaths({&path, 1}); !held) return held;
  }
  return {};
}

// To read or to plan it may take milliseconds.
bool IsLong(const Statement& statement) {
  constexpr size_t kInstructionBytes = 32;
  size_t bytes = statement.item.size();
  for (const table::Expression* each : {&statement.where, &statement.update}) {
    bytes += kInstructionBytes * each->code.size();
    for (const table::OwnedValue& constant : each->constants) bytes += constant.payload.size();
  }
  return bytes > kShortStatementBytes;
}

// Each path of an update may copy most of the item, and the result is measured.
size_t WeightOf(const Statement& statement) {
  return SearchesIn(statement.where) + SearchesIn(statement.update) + 4 * statement.update.paths.size() +
         statement.columns.size() + statement.where.code.size() / 32;
}

// `statements` outlives the call.
Async<Status> ReadStatements(Request* request, Parameter list, std::vector<Result<Statement>>* statements) {
  for (const Parameter given : list.elements()) {
    const Result<Statement>& read = statements->emplace_back(ReadStatement(given));
    if (!read || IsLong(*read) || given["Statement"].text().size() > kShortStatementBytes)
      co_await request->env->scope->Yield();
    if (Status held = read ? HoldStatement(request, *read) : Status(); !held) co_return held;
  }
  co_return Status{};
}

bool MixesReadsAndWrites(const std::vector<Result<Statement>>& statements) {
  const auto has = [&](bool select) {
    return std::ranges::any_of(statements, [select](const auto& each) { return each && IsSelect(*each) == select; });
  };
  return has(true) && has(false);
}

Async<Result<table::TablePtr>> OpenTableOf(Request* request, const Statement& statement) {
  const std::string_view name = TableNameIn(statement.table);
  return request->Open(IsSelect(statement) ? Permission::kReadItems
                       : statement.kind == Statement::Kind::kExists
                           ? request->PermissionToCheck(name)
                           : PermissionToWrite(statement.kind == Statement::Kind::kDelete),
                       statement.table);
}

// ---- One item

Async<Result<table::TableWrite>> PlanWrite(Request* request, Parameter given, Statement statement) {
  const bool in_transaction = request->operation == "ExecuteTransaction";
  if (statement.kind == Statement::Kind::kExists && !in_transaction)
    co_return Invalid("EXISTS can only be used in ExecuteTransaction write requests.");
  if (statement.returns != table::WriteItem::Returns::kNone && in_transaction)
    co_return Invalid("RETURNING clause is not supported in ExecuteTransaction.");
  const auto table = co_await OpenTableOf(request, statement);
  if (!table) co_return Fail(table.error());
  Result<table::WriteItem> write = WriteOfStatement((*table)->schema(), std::move(statement));
  if (!write) co_return Fail(std::move(write.error()));
  write->returns_on_failure = ReturnsOnFailure(given);
  co_return table::TableWrite{*table, *std::move(write)};
}

// `select` outlives the call.
Async<Result<table::TableGet>> PlanGet(Request* request, const Statement* select) {
  const auto table = co_await OpenTableOf(request, *select);
  if (!table) co_return Fail(table.error());
  Result<table::Item> key = KeyOfWhere((*table)->schema(), select->where);
  if (!key) co_return Fail(std::move(key.error()));
  if (key->empty() || !select->index.empty())
    co_return Invalid("Select statements within {} must specify the primary key in the where clause.",
                      request->operation);
  co_return table::TableGet{*table, *std::move(key)};
}

// `work`: of all statements of the request, which run in one turn.
Status SelectFrom(const Statement& select, std::optional<table::Item>* item, uint64_t* work) {
  if (!*item) return {};
  if (*work > 4 * table::kItemWorkMax) return Fail(table::TooMuchWork());
  return Holds(select.where, **item, work).map([&](bool holds) {
    *item = holds ? std::optional(RowOf(select, **item)) : std::nullopt;
  });
}

// What the statements of one request add up.
struct StatementTotals {
  TableFigures figures;
  uint64_t work = 0;
  size_t answer_bytes = 0;
};

// Returns the row, if the item has one. The pointers outlive the call.
Async<Result<std::optional<table::Item>>> SelectItem(Request* request, table::TableGet get, const Statement* select,
                                                     StatementTotals* totals) {
  Capacity* const capacity = &totals->figures.Of(select->table);
  Result<table::Got> got = co_await GetAlone(request, std::move(get));
  if (!got) co_return Fail(std::move(got.error()));
  capacity->AddRead(table::ReadUnits(got->size), (*request)["ConsistentRead"].flag());
  co_return SelectFrom(*select, &got->item, &totals->work).map([&got] { return std::move(got->item); });
}

// The answer to ExecuteStatement.
std::string JsonOfRow(const Request& request, const Statement& statement, const std::optional<table::Item>& row,
                      StatementTotals* totals) {
  std::string out = R"({"Items":[)";
  if (row) WriteItemJson(*row, &out);
  totals->figures.Of(statement.table).Report(request, statement.table, &(out += ']'));
  return std::move(out += '}');
}

// Returns what the statement selects or returns. The pointers outlive the call.
Async<Result<std::optional<table::Item>>> RunOnItem(Request* request, const Statement* statement,
                                                    StatementTotals* totals) {
  Capacity* const capacity = &totals->figures.Of(statement->table);
  if (IsSelect(*statement)) {
    Result<table::TableGet> get = co_await PlanGet(request, statement);
    if (!get) co_return Fail(std::move(get.error()));
    co_return co_await SelectItem(request, *std::move(get), statement, totals);
  }
  Result<table::TableWrite> write = co_await PlanWrite(request, request->body, *statement);
  if (!write) co_return Fail(std::move(write.error()));
  // Unlike UpdateItem, a statement also returns the list element that has taken the place of a removed one.
  const bool returns_modified = statement->returns == table::WriteItem::Returns::kUpdatedNew;
  if (returns_modified) write->write.returns = table::WriteItem::Returns::kAllNew;
  Result<table::Written> written =
      Succeeded(co_await WriteAlone(request, *std::move(write)), statement->kind == Statement::Kind::kInsert);
  if (!written) co_return Fail(std::move(written.error()));
  capacity->Add(*written);
  if (returns_modified) {
    std::vector<table::Path> targets = statement->update.Targets();
    std::ranges::sort(targets);
    written->attributes = table::ProjectOrAll(written->attributes, targets);
  }
  co_return written->attributes.empty() ? std::nullopt : std::optional(std::move(written->attributes));
}

// Returns what refuses the whole batch: a missing permission, two statements for one item, or no memory.
Async<Status> AdmitBatch(Request* request, std::span<const Result<Statement>> statements) {
  std::set<table::KeyName> names;
  size_t returned = 0;
  for (size_t i = 0; i < statements.size(); ++i) {
    const Result<Statement>& statement = statements[i];
    if (!statement) continue;
    if (IsSelect(*statement) || statement->returns != table::WriteItem::Returns::kNone ||
        ReturnsOnFailure((*request)["Statements"].elements()[i])) {
      if (Status allowed = request->Authorize(Permission::kReadItems, TableNameIn(statement->table)); !allowed)
        co_return allowed;
      returned += table::kItemSizeMax;
    }
    const auto table = co_await OpenTableOf(request, *statement);
    if (!table && table.error().code != Errc::kNotFound && table.error().code != Errc::kInvalidArgument)
      co_return Fail(table.error());
    if (!table) continue;
    if (statement->item.empty() && IsLong(*statement)) co_await request->env->scope->Yield();
    const table::Item key = KeyOfWhere((*table)->schema(), statement->where).value_or("");
    const auto name = (*table)->layout.NameOf((*table)->schema(), nullptr, key.empty() ? statement->item : key);
    if (name && !names.insert(*name).second) co_return Invalid("Provided list of item keys contains duplicates");
  }
  co_return co_await request->AwaitMoreMemory(returned);
}

// A statement of a batch fails alone, so it is a request of its own. The pointers outlive the call.
Async<std::string> RunInBatch(Request* batch, Parameter given, Result<Statement> statement, StatementTotals* totals) {
  if (!statement) co_return fmt::format(R"({{"Error":{}}})", ReasonJson(statement.error()));
  Request request(*batch, given);
  auto item = co_await RunOnItem(&request, &*statement, totals);
  if (!item && co_await request.MayBeOutdated(item.error().code))
    item = co_await RunOnItem(&request, &*statement, totals);

  const Exception* const exception = item ? nullptr : item.error().As<Exception>();
  const size_t bytes = MeasureJson(table::AsMap(item && *item          ? **item
                                                : exception != nullptr ? std::string_view(exception->item)
                                                                       : ""));
  if (bytes > 0 && (totals->answer_bytes > kBatchAnswerBytesMax || !batch->GrowMemory(totals->answer_bytes + bytes))) {
    const std::string why = "The answer of the batch has no room for the item";
    item = exception != nullptr   ? Refuse(exception->type, item.error().message + ". " + why)
           : IsSelect(*statement) ? Fail(Errc::kOverloaded, why)
                                  : Fail(Errc::kTimeout, why + ". The statement was applied; do not repeat it");
  } else {
    totals->answer_bytes += bytes;
  }
  // Large items are written in different turns.
  for (size_t turns = totals->answer_bytes / table::kTurnWork; turns > 0; --turns) co_await batch->env->scope->Yield();
  std::string out = "{";
  if (!item) *Member("Error", &out) += ReasonJson(item.error());
  if (item && *item) WriteItemJson(**item, Member("Item", &out));
  WriteString(statement->table, Member("TableName", &out));
  co_return std::move(out += '}');
}

// ---- Pages

// The attributes that a global index lacks: "a, b".
std::string NotProjected(const table::Schema& schema, const table::Index& index, std::span<const table::Path> paths) {
  if (!index.global || index.projects_all) return "";
  std::set<std::string> known;
  for (const table::Path& path : ProjectedPaths(schema, index)) known.insert(path.front().name);
  std::string lacking;
  for (const table::Path& path : paths) {
    if (known.insert(path.front().name).second) lacking += (lacking.empty() ? "" : ", ") + path.front().name;
  }
  return lacking;
}

Result<table::PageRequest> PlanSelect(const Request& request, const table::Schema& schema, const table::Index* index,
                                      const Statement& select, bool scans) {
  table::PageRequest page{{},
                          {0, select.where, AttributesOfColumns(select)},
                          static_cast<uint64_t>(request["Limit"].number(INT64_MAX)),
                          request["ConsistentRead"].flag()};
  if (index == nullptr) return page;
  if (const std::string lacking = NotProjected(schema, *index, page.select.projection); !lacking.empty())
    return InvalidValues("Global secondary index {} does not project [{}]", index->name, lacking);
  if (const std::string lacking = NotProjected(schema, *index, select.where.paths); !lacking.empty() && !scans)
    return InvalidValues("Secondary index {} does not project one or more filter attributes: [{}]", index->name,
                         lacking);
  return PlanAttributes(/*wants_all=*/false, schema, *index, &page).map([&page] { return std::move(page); });
}

// Reads ranges until the page is full. Leaves `place`, which outlives the call, at what follows.
Async<Result<table::ItemPage>> ReadRanges(Request* request, table::TablePtr table, table::PageRequest plan,
                                          std::span<const table::Range> ranges, SelectPlace* place) {
  constexpr size_t kBytesPerReadUnit = 4096;
  table::ItemPage all;
  for (; place->range < ranges.size() && plan.size_max > 0 && all.selected.work < table::kPageWorkMax;
       *place = {place->range + 1}) {
    plan.range = ranges[place->range];
    if (!place->after.empty()) plan.range.KeepAfter(place->after);
    const Result<table::ItemPage> page = co_await request->tables->Read(table, plan, request->deadline);
    if (!page) co_return Fail(page.error());
    all.selected.items += page->selected.items;
    all.selected.count += page->selected.count;
    all.selected.scanned += page->selected.scanned;
    all.selected.size += page->selected.size;
    all.selected.work += page->selected.work;
    all.item_units += page->item_units;
    if (page->selected.through) {
      place->after = *page->selected.through;
      all.selected.last_key = page->selected.last_key;
      break;
    }
    plan.limit -= page->selected.scanned;
    plan.size_max -= std::min(plan.size_max, page->selected.size + kBytesPerReadUnit * page->item_units);
  }
  co_return all;
}

// The key of the only item that a SELECT can find, since a Get costs half as much as a range. Empty: it needs a page.
table::Item KeyOfOnlyItem(const Request& request, const table::Schema& schema, const Statement& select) {
  if (request["Limit"] || request["NextToken"]) return {};
  if (!select.index.empty() || !select.order.empty() || IsLong(select)) return {};
  table::Item key = KeyOfWhere(schema, select.where).value_or("");
  return !key.empty() && CheckKey(schema, key) ? key : table::Item();
}

Async<Answer> SelectPage(Request* request, Statement select) {
  const auto table = co_await OpenTableOf(request, select);
  if (!table) co_return Fail(table.error());
  const table::Schema& schema = (*table)->schema();
  const Result<const table::Index*> index = select.index.empty() ? nullptr : IndexNamed(*request, schema, select.index);
  if (!index) co_return Fail(index.error());
  request->only_reads = true;
  if (table::Item key = KeyOfOnlyItem(*request, schema, select); !key.empty()) {
    StatementTotals totals{TableFigures(request)};
    table::TableGet get{*table, std::move(key)};
    const auto row = co_await SelectItem(request, std::move(get), &select, &totals);
    if (!row) co_return Fail(row.error());
    co_return JsonOfRow(*request, select, *row, &totals);
  }
  if (Status room = co_await request->AwaitMemory(); !room) co_return Fail(std::move(room.error()));
  const auto ranges = RangesOfSelect((*table)->layout, schema, *index, select);
  if (!ranges) co_return Fail(ranges.error());
  Result<table::PageRequest> plan =
      PlanSelect(*request, schema, *index, select, /*scans=*/ranges->size() == 1 && ranges->front().end.empty());
  if (!plan) co_return Fail(std::move(plan.error()));
  const uint64_t hash =
      HashOf(table::Encode(Bytes((*request)["Statement"].text()), select.where, plan->select.index_id), schema.id).low;
  std::optional<SelectPlace> place =
      (*request)["NextToken"] ? ReadToken<SelectPlace>((*request)["NextToken"].text(), hash) : SelectPlace();
  if (!place) co_return Invalid("Invalid NextToken");

  const SelectPlace start = *place;
  Result<table::ItemPage> page;
  do {
    *place = start;
    page = co_await ReadRanges(request, *table, *plan, *ranges, &*place);
  } while (page && Shorten(page->selected, &*plan));
  if (!page) co_return Fail(page.error());
  const table::Value items{table::Type::kList, page->selected.items};
  if (Status room = co_await request->AwaitMemoryForJson(items); !room) co_return Fail(std::move(room.error()));
  std::string out = R"({"Items":[)";
  size_t work = 0;
  for (const table::Element& item : table::Elements(items)) {
    const size_t before = out.size();
    WriteItemJson(RowOf(select, item.value.payload), Next(&out));
    work += out.size() - before + select.columns.size() * item.value.payload.size();
    if (work < table::kTurnWork) continue;
    work = 0;
    co_await request->env->scope->Yield();
  }
  out += ']';
  if (place->range < ranges->size()) WriteString(TokenOf(*place, hash), Member("NextToken", &out));
  if (!page->selected.last_key.empty()) WriteItemJson(page->selected.last_key, Member("LastEvaluatedKey", &out));
  Capacity::OfPage(*request, *index, *page).Report(*request, select.table, &out);
  co_return std::move(out += '}');
}

tl::unexpected<Error> InStatement(size_t number, Error error) {
  if (error.code == Errc::kInvalidArgument)
    error.message.insert(0, fmt::format("Validation failed in TransactStatements[{}]: ", number));
  return Fail(std::move(error));
}

}  // namespace

Async<Answer> ExecuteStatement(Request* request) {
  Result<Statement> statement = ReadStatement(request->body);
  if (!statement) co_return Fail(std::move(statement.error()));
  if (Status held = HoldStatement(request, *statement); !held) co_return Fail(std::move(held.error()));
  if (IsSelect(*statement)) co_return co_await SelectPage(request, *std::move(statement));
  if ((*request)["NextToken"]) co_return Invalid("NextToken is only valid for SELECT statements");
  StatementTotals totals{TableFigures(request)};
  const auto item = co_await RunOnItem(request, &*statement, &totals);
  if (!item) co_return Fail(item.error());
  co_return JsonOfRow(*request, *statement, *item, &totals);
}

Async<Answer> BatchExecuteStatement(Request* request) {
  const Parameter given = (*request)["Statements"];
  std::vector<Result<Statement>> statements;
  if (Status read = co_await ReadStatements(request, given, &statements); !read)
    co_return Fail(std::move(read.error()));
  if (MixesReadsAndWrites(statements))
    co_return Invalid("Read and write requests together in the same batch is not supported.");
  if (Status valid = co_await AdmitBatch(request, statements); !valid) co_return Fail(std::move(valid.error()));
  StatementTotals totals{TableFigures(request)};
  std::string out = R"({"Responses":[)";
  // Statements that run together may run in one turn of a shard.
  for (size_t next = 0; next < statements.size();) {
    std::vector<Async<std::string>> runs;
    for (size_t searches = 0; next < statements.size() && searches < kSearchesAtOnce; ++next) {
      searches += statements[next] ? WeightOf(*statements[next]) : 0;
      runs.push_back(RunInBatch(request, given.elements()[next], std::move(statements[next]), &totals));
    }
    const std::vector<std::string> responses = co_await AwaitAll(request->env->scope, std::move(runs));
    out.reserve(JsonBytesFor(totals.answer_bytes));
    for (const std::string& response : responses) *Next(&out) += response;
  }
  totals.figures.Report(&(out += ']'));
  co_return std::move(out += '}');
}

Async<Answer> ExecuteTransaction(Request* request) {
  const Parameter given = (*request)["TransactStatements"];
  std::vector<Result<Statement>> statements;
  if (Status read = co_await ReadStatements(request, given, &statements); !read)
    co_return Fail(std::move(read.error()));
  if (MixesReadsAndWrites(statements))
    co_return Invalid("ExecuteTransaction API does not support both read and write operations in the same request.");
  std::vector<table::TableGet> gets;
  std::vector<table::TableWrite> writes;
  for (size_t i = 0; i < statements.size(); ++i) {
    if (!statements[i]) co_return InStatement(i, std::move(statements[i].error()));
    if (IsLong(*statements[i])) co_await request->env->scope->Yield();
    if (IsSelect(*statements[i])) {
      Result<table::TableGet> get = co_await PlanGet(request, &*statements[i]);
      if (!get) co_return InStatement(i, std::move(get.error()));
      gets.push_back(*std::move(get));
    } else {
      Result<table::TableWrite> write = co_await PlanWrite(request, given.elements()[i], *std::move(statements[i]));
      if (!write) co_return InStatement(i, std::move(write.error()));
      writes.push_back(*std::move(write));
    }
  }
  if (gets.empty()) co_return co_await WriteTogether(request, std::move(writes));
  uint64_t work = 0;
  const ShapeItem select = [&](size_t i, std::optional<table::Item>* item) {
    return SelectFrom(*statements[i], item, &work);
  };
  co_return co_await GetTogether(request, std::move(gets), select);
}

}  // namespace dynamo::dynamodb
