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

}  // namespace

MeteredTables::MeteredTables(table::TableHandler* tables, usage::Meter* meter, std::string_view operation,
                             std::string_view user)
    : tables_(tables), account_(meter), operation_(operation), began_(meter->Now()) {
  account_.SetUser(user);
}

void MeteredTables::OnError(const Error& error, bool writes, std::string table_name) {
  if (has_refusal_ || error.code != Errc::kOverloaded) return;
  if (tables_->Cached(table_name) == nullptr) table_name = usage::kOthers;
  Fail({operation_, writes, {usage::kTable, std::move(table_name)}, began_}, error);
}

MeteredTables::Call MeteredTables::BeginOnItem(bool writes, const table::Table& table, std::string_view item) const {
  const std::optional<table::Value> key = table::AttributeOf(item, table.schema().key.front().name);
  return account_.Begin(operation_, writes,
                        {usage::kTable, table.definition.name, {}, KeyValueText(key.value_or(table::Value()))});
}

void MeteredTables::Fail(const Call& call, const Error& error) {
  // The caller repeats the read with more memory.
  if (error.code == Errc::kTooLarge && !call.writes) return;
  // A conflict is an outdated definition, for which the client gets ThrottlingException.
  const Outcome outcome = error.code == Errc::kConflict ? Outcome::kRefused : usage::OutcomeOf(error.code);
  has_refusal_ |= outcome == Outcome::kRefused;
  account_.End(call, outcome);
}

void MeteredTables::EndWrite(const Call& call, const Result<table::Written>& written, size_t bytes, uint32_t factor) {
  if (!written) return Fail(call, written.error());
  if (written->outcome == table::Written::Outcome::kIndexesBehind) return account_.End(call, Outcome::kRefused);
  uint64_t units = uint64_t{factor} * written->units;
  for (const table::Written::IndexUnits& index : written->indexes) units += index.units;
  account_.End(call, Outcome::kAnswered, bytes + written->attributes.size(), static_cast<double>(units));
}

Async<Result<table::Written>> MeteredTables::Write(table::TablePtr table, table::WriteItem write, TimePoint deadline) {
  const Call call = BeginOnItem(/*writes=*/true, *table, write.item);
  const size_t bytes = SizeOfWrite(write);
  Result<table::Written> written = co_await tables_->Write(std::move(table), std::move(write), deadline);
  EndWrite(call, written, bytes, /*factor=*/1);
  co_return written;
}

Async<Result<table::Got>> MeteredTables::Get(table::TablePtr table, table::Item key, table::GetItem get,
                                             bool consistent, TimePoint deadline) {
  const Call call = BeginOnItem(/*writes=*/false, *table, key);
  Result<table::Got> got =
      co_await tables_->Get(std::move(table), std::move(key), std::move(get), consistent, deadline);
  if (got) {
    account_.End(call, Outcome::kAnswered, got->size, CapacityOfRead(table::ReadUnits(got->size), consistent));
  } else {
    Fail(call, got.error());
  }
  co_return got;
}

Async<Result<table::ItemPage>> MeteredTables::Read(table::TablePtr table, table::PageRequest request,
                                                   TimePoint deadline) {
  const table::Index* const index = table->schema().IndexWithId(request.select.index_id);
  const Call call =
      account_.Begin(operation_, /*writes=*/false,
                     {usage::kTable, table->definition.name, index != nullptr ? index->name : "",
                      PartitionKeyOf(request.range, index != nullptr ? index->key : table->schema().key)});
  const bool consistent = request.consistent;
  Result<table::ItemPage> page = co_await tables_->Read(std::move(table), std::move(request), deadline);
  if (page) {
    const uint64_t units = table::ReadUnits(page->selected.size) + page->item_units;
    account_.End(call, Outcome::kAnswered, page->selected.size, CapacityOfRead(units, consistent));
  } else {
    Fail(call, page.error());
  }
  co_return page;
}

Async<Result<table::Transacted>> MeteredTables::Transact(std::vector<table::TableWrite> writes, Bytes token,
                                                         TimePoint deadline) {
  std::vector<std::pair<Call, size_t>> calls;
  calls.reserve(writes.size());
  for (const auto& [table, write] : writes)
    calls.emplace_back(BeginOnItem(/*writes=*/true, *table, write.item), SizeOfWrite(write));
  Result<table::Transacted> done = co_await tables_->Transact(std::move(writes), std::move(token), deadline);
  for (size_t i = 0; i < calls.size(); ++i) {
    const auto& [call, bytes] = calls[i];
    if (!done) {
      Fail(call, done.error());
    } else if (i < done->writes.size()) {
      EndWrite(call, done->writes[i], bytes, kUnitsInTransaction);
    } else {
      account_.End(call, Outcome::kAnswered);
    }
  }
  co_return done;
}

Async<Result<std::vector<std::optional<table::Got>>>> MeteredTables::GetTogether(std::vector<table::TableGet> gets,
                                                                                 size_t bytes_max, TimePoint deadline) {
  std::vector<Call> calls;
  calls.reserve(gets.size());
  for (const table::TableGet& get : gets) calls.push_back(BeginOnItem(/*writes=*/false, *get.table, get.key));
  auto items = co_await tables_->GetTogether(std::move(gets), bytes_max, deadline);
  for (size_t i = 0; i < calls.size(); ++i) {
    if (!items) {
      Fail(calls[i], items.error());
      continue;
    }
    const std::optional<table::Got>& got = (*items)[i];
    const size_t size = got ? got->size : 0;
    account_.End(calls[i], Outcome::kAnswered, size, kUnitsInTransaction * table::ReadUnits(size));
  }
  co_return items;
}

// As on AWS, reading a stream consumes no capacity of the table.
Async<Result<table::ShardPage>> MeteredTables::ReadShard(table::ShardCursor cursor, uint32_t limit,
                                                         TimePoint deadline) {
  const Call call = account_.Begin(operation_, /*writes=*/false, {usage::kTable, cursor.table});
  Result<table::ShardPage> page = co_await tables_->ReadShard(std::move(cursor), limit, deadline);
  if (page) {
    size_t bytes = 0;
    for (const auto& [position, record] : page->records)
      bytes += record.key.size() + record.new_image.size() + record.old_image.size();
    account_.End(call, Outcome::kAnswered, bytes);
  } else if (page.error().code != Errc::kNotFound) {
    Fail(call, page.error());
  }
  co_return page;
}

}  // namespace dynamo::dynamodb
