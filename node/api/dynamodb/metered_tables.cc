#include "node/api/dynamodb/metered_tables.h"

#include <algorithm>
#include <utility>

#include "common/base/text.h"
#include "node/api/dynamodb/figures.h"
#include "node/core/table/indexes.h"
#include "node/core/table/item/number.h"
#include "node/core/table/key_values.h"

namespace dynamo::dynamodb {
namespace {

using usage::Outcome;

std::string KeyValueText(table::Value value) {
  if (value.type == table::Type::kNumber) return table::NumberText(value.payload);
  return value.type == table::Type::kBinary ? Base64Encode(value.payload) : std::string(value.payload);
}

// nullopt: the range is that of a Scan, whose end is no more than a prefix.
std::optional<std::string> PartitionKeyOf(const table::Range& range, const table::KeySchema& key) {
  constexpr size_t kPrefixBytes = kPrefixBits / 8;
  if (range.end.size() <= kPrefixBytes || range.begin.size() <= kPrefixBytes) return std::nullopt;
  std::string_view rest = std::string_view(range.begin).substr(kPrefixBytes);
  std::string text;
  for (const table::KeyAttribute& attribute : key) {
    if (attribute.sorts) break;
    const std::optional<table::OwnedValue> value = table::TakeKeyValue(attribute.type, &rest);
    if (!value) return std::nullopt;
    text.append(text.empty() ? "" : ", ").append(KeyValueText(*value));
  }
  return text;
}

std::string PartitionKeyOf(const table::Table& table, std::string_view item) {
  return KeyValueText(table::AttributeOf(item, table.schema().key.front().name).value_or(table::Value()));
}

// The size of the item is known only in units.
uint64_t BytesAtLeast(const table::Written& written) { return uint64_t{std::max(written.units, 1u) - 1} * 1024; }

}  // namespace

MeteredTables::MeteredTables(const ApiEnv& env, Throughput* throughput, ItemAudit* audit, std::string_view operation)
    : tables_(env.tables),
      throughput_(throughput),
      audit_(audit),
      account_(env),
      operation_(operation),
      began_(env.meter->Now()) {}

void MeteredTables::OnError(const Error& error, bool writes, std::string table_name) {
  if (has_refusal_ || error.code != Errc::kOverloaded) return;
  if (tables_->Cached(table_name) == nullptr) table_name = usage::kOthers;
  Fail({{operation_, writes, {usage::kTable, std::move(table_name)}, began_}}, error);
}

MeteredTables::Call MeteredTables::BeginWrite(table::TablePtr table, const table::WriteItem& write, uint32_t factor) {
  const size_t bytes = SizeOfWrite(write);
  const double units = factor * table::WriteUnits(bytes);
  throughput_->SpendOnWrite(*table, nullptr, units);
  usage::Target target{usage::kTable, table->definition.name, {}, PartitionKeyOf(*table, write.item)};
  std::string audit_fields = audit_->FieldsOfWrite(*table, write);
  return {account_.Begin(operation_, /*writes=*/true, std::move(target), bytes), std::move(table), nullptr, units,
          std::move(audit_fields)};
}

MeteredTables::Call MeteredTables::BeginRead(table::TablePtr table, const table::Index* index,
                                             std::optional<std::string> key, double units) {
  throughput_->SpendOnRead(*table, index, units);
  usage::Target target{usage::kTable, table->definition.name, index != nullptr ? index->name : "", std::move(key)};
  return {account_.Begin(operation_, /*writes=*/false, std::move(target)), std::move(table), index, units};
}

MeteredTables::Call MeteredTables::BeginGet(const table::TablePtr& table, std::string_view key, double units) {
  Call call = BeginRead(table, nullptr, PartitionKeyOf(*table, key), units);
  call.audit_fields = audit_->FieldsOfGet(*table, key);
  return call;
}

void MeteredTables::End(const Call& call, Outcome outcome, uint64_t bytes, double units, double other_units) {
  if (call.table != nullptr && call.counted.writes)
    throughput_->SpendOnWrite(*call.table, nullptr, units - call.paid_units);
  if (call.table != nullptr && !call.counted.writes)
    throughput_->SpendOnRead(*call.table, call.index, units - call.paid_units);
  if (!call.counted.writes && outcome == Outcome::kAnswered) audit_->Add(call.audit_fields, kAuditOk);
  account_.End(call.counted, outcome, bytes, units + other_units);
}

void MeteredTables::Fail(const Call& call, const Error& error) {
  // The caller repeats the read with more memory.
  if (error.code == Errc::kTooLarge && !call.counted.writes) {
    if (call.table != nullptr) throughput_->SpendOnRead(*call.table, call.index, -call.paid_units);
    return;
  }
  // A conflict is an outdated definition, for which the client gets ThrottlingException.
  const Outcome outcome = error.code == Errc::kConflict ? Outcome::kRefused : usage::OutcomeOf(error.code);
  has_refusal_ |= outcome == Outcome::kRefused;
  End(call, outcome);
}

void MeteredTables::EndWrite(const Call& call, const Result<table::Written>& written, uint32_t factor) {
  if (!written) return Fail(call, written.error());
  if (written->outcome == table::Written::Outcome::kIndexesBehind) return End(call, Outcome::kRefused);
  const std::vector<table::Index>& indexes = call.table->schema().indexes;
  double of_indexes = 0;
  for (const table::Written::IndexUnits& used : written->indexes) {
    of_indexes += used.units;
    if (const auto index = std::ranges::find(indexes, used.name, &table::Index::name); index != indexes.end())
      throughput_->SpendOnWrite(*call.table, &*index, used.units);
  }
  const uint64_t bytes = std::max(call.counted.paid_bytes + written->attributes.size(), BytesAtLeast(*written));
  // As on AWS, a failed condition costs the larger of the two items.
  const double least = written->outcome == table::Written::Outcome::kConditionFailed ? call.paid_units : 0;
  End(call, Outcome::kAnswered, bytes, std::max<double>(factor * written->units, least), of_indexes);
}

Async<> MeteredTables::BeginTogether(std::vector<Call>* calls, TimePoint deadline) {
  for (Call& call : *calls) call.counted.times = calls->back().counted.times;
  const auto large = std::ranges::find_if(*calls, [](const Call& call) { return call.counted.is_large; });
  if (large != calls->end()) co_await account_.AwaitTurn(&large->counted, deadline);
}

Async<Result<table::Written>> MeteredTables::Write(table::TablePtr table, table::WriteItem write, TimePoint deadline) {
  const Status has_capacity = throughput_->AdmitWrite(*table);
  Call call = BeginWrite(table, write, /*factor=*/1);
  const Status admitted = has_capacity.and_then([&] { return audit_->AdmitWrite(call.audit_fields); });
  Result<table::Written> written = admitted.map([] { return table::Written(); });
  if (admitted) {
    if (call.counted.is_large) co_await account_.AwaitTurn(&call.counted, deadline);
    written = co_await tables_->Write(std::move(table), std::move(write), deadline);
  }
  audit_->Add(call.audit_fields, AuditOutcomeOf(written));
  EndWrite(call, written, /*factor=*/1);
  co_return written;
}

Async<Result<table::Got>> MeteredTables::Get(table::TablePtr table, table::Item key, table::GetItem get,
                                             bool consistent, TimePoint deadline) {
  const Status admitted = throughput_->AdmitRead(*table, nullptr);
  Call call = BeginGet(table, key, CapacityOfRead(1, consistent));
  if (!admitted) {
    Fail(call, admitted.error());
    co_return dynamo::Fail(admitted.error());
  }
  if (call.counted.is_large) co_await account_.AwaitTurn(&call.counted, deadline);
  Result<table::Got> got =
      co_await tables_->Get(std::move(table), std::move(key), std::move(get), consistent, deadline);
  EndGet(call, got, consistent);
  co_return got;
}

void MeteredTables::EndGet(const Call& call, const Result<table::Got>& got, bool consistent) {
  if (!got) return Fail(call, got.error());
  End(call, Outcome::kAnswered, got->size, CapacityOfRead(table::ReadUnits(got->size), consistent));
}

Async<std::vector<Result<table::Got>>> MeteredTables::GetEach(table::TablePtr table, std::vector<table::Item> keys,
                                                              table::GetItem get, bool consistent, TimePoint deadline) {
  std::vector<Result<table::Got>> items;
  std::vector<table::Item> admitted;
  std::vector<Call> calls;
  calls.reserve(keys.size());
  for (table::Item& key : keys) {
    items.push_back(throughput_->AdmitRead(*table, nullptr).map([] { return table::Got(); }));
    calls.push_back(BeginGet(table, key, CapacityOfRead(1, consistent)));
    if (items.back()) admitted.push_back(std::move(key));
  }
  std::vector<Result<table::Got>> read;
  if (!admitted.empty()) {
    co_await BeginTogether(&calls, deadline);
    read = co_await tables_->GetEach(std::move(table), std::move(admitted), std::move(get), consistent, deadline);
  }
  auto next = read.begin();
  for (size_t i = 0; i < items.size(); ++i) {
    const bool was_admitted = items[i].has_value();
    if (was_admitted) items[i] = std::move(*next++);
    EndGet(calls[i], items[i], consistent);
  }
  co_return items;
}

Async<Result<table::ItemPage>> MeteredTables::Read(table::TablePtr table, table::PageRequest request,
                                                   TimePoint deadline) {
  const table::Index* const index = table->schema().IndexWithId(request.select.index_id);
  const bool consistent = request.consistent;
  Status admitted;
  if (!page_) {
    admitted = throughput_->AdmitRead(*table, index);
    if (admitted) page_ = {request.range.begin, request.range.end};
  } else if (page_->first_begin == request.range.begin && page_->first_end == request.range.end) {
    page_->size = page_->item_units = 0;
  }
  Call call =
      BeginRead(table, index, PartitionKeyOf(request.range, index != nullptr ? index->key : table->schema().key),
                CapacityOfRead(1, consistent));
  call.audit_fields = audit_->FieldsOfPage(table->definition.name, index, call.counted.target.key.value_or(""));
  if (!admitted) {
    Fail(call, admitted.error());
    co_return dynamo::Fail(admitted.error());
  }
  if (call.counted.is_large) co_await account_.AwaitTurn(&call.counted, deadline);
  Result<table::ItemPage> page = co_await tables_->Read(std::move(table), std::move(request), deadline);
  if (!page) {
    Fail(call, page.error());
    co_return page;
  }
  page_->size += page->selected.size;
  page_->item_units += page->item_units;
  const double all =
      std::max(page_->paid_units, CapacityOfRead(table::ReadUnits(page_->size) + page_->item_units, consistent));
  const double unpaid = all - page_->paid_units;
  page_->paid_units = all;
  End(call, Outcome::kAnswered, page->selected.size + page->item_size, unpaid);
  co_return page;
}

Async<Result<table::Transacted>> MeteredTables::Transact(std::vector<table::TableWrite> writes, Bytes token,
                                                         TimePoint deadline) {
  Status admitted;
  for (size_t i = 0; admitted && i < writes.size(); ++i) admitted = throughput_->AdmitWrite(*writes[i].table);
  std::vector<Call> calls;
  calls.reserve(writes.size());
  for (const auto& [table, write] : writes) calls.push_back(BeginWrite(table, write, kUnitsInTransaction));
  for (size_t i = 0; admitted && i < calls.size(); ++i) admitted = audit_->AdmitWrite(calls[i].audit_fields);
  Result<table::Transacted> done = admitted.map([] { return table::Transacted(); });
  if (admitted) {
    co_await BeginTogether(&calls, deadline);
    done = co_await tables_->Transact(std::move(writes), std::move(token), deadline);
  }
  for (size_t i = 0; i < calls.size(); ++i) {
    audit_->Add(calls[i].audit_fields, AuditOutcomeOf(done));
    if (!done) {
      Fail(calls[i], done.error());
    } else if (i < done->writes.size()) {
      EndWrite(calls[i], done->writes[i], kUnitsInTransaction);
    } else {
      End(calls[i], Outcome::kAnswered);
    }
  }
  co_return done;
}

Async<Result<std::vector<std::optional<table::Got>>>> MeteredTables::GetTogether(std::vector<table::TableGet> gets,
                                                                                 size_t bytes_max, TimePoint deadline) {
  using Items = std::vector<std::optional<table::Got>>;
  Status admitted;
  for (size_t i = 0; admitted && i < gets.size(); ++i) admitted = throughput_->AdmitRead(*gets[i].table, nullptr);
  std::vector<Call> calls;
  calls.reserve(gets.size());
  for (const table::TableGet& get : gets) calls.push_back(BeginGet(get.table, get.key, kUnitsInTransaction));
  Result<Items> items = admitted.map([] { return Items(); });
  if (admitted) {
    co_await BeginTogether(&calls, deadline);
    items = co_await tables_->GetTogether(std::move(gets), bytes_max, deadline);
  }
  for (size_t i = 0; i < calls.size(); ++i) {
    if (!items) {
      Fail(calls[i], items.error());
      continue;
    }
    const std::optional<table::Got>& got = (*items)[i];
    const size_t size = got ? got->size : 0;
    End(calls[i], Outcome::kAnswered, size, kUnitsInTransaction * table::ReadUnits(size));
  }
  co_return items;
}

// As on AWS, reading a stream consumes no capacity of the table.
Async<Result<table::ShardPage>> MeteredTables::ReadShard(table::ShardCursor cursor, uint32_t limit,
                                                         TimePoint deadline) {
  Call call{account_.Begin(operation_, /*writes=*/false, {usage::kTable, cursor.table})};
  call.audit_fields = audit_->FieldsOfPage(cursor.table, nullptr, "");
  if (call.counted.is_large) co_await account_.AwaitTurn(&call.counted, deadline);
  Result<table::ShardPage> page = co_await tables_->ReadShard(std::move(cursor), limit, deadline);
  if (page) {
    size_t bytes = 0;
    for (const auto& [position, record] : page->records)
      bytes += record.key.size() + record.new_image.size() + record.old_image.size();
    End(call, Outcome::kAnswered, bytes);
  } else if (page.error().code != Errc::kNotFound) {
    Fail(call, page.error());
  }
  co_return page;
}

}  // namespace dynamo::dynamodb
