#include "node/service/records/field_records.h"

#include <map>
#include <memory>
#include <utility>

namespace dynamo {
namespace {

bool HasHead(const std::vector<KeyValue>& records, const PlacedKey& key) {
  return !records.empty() && records.front().key == HeadRecordKey(key);
}

redis::Records FieldsOf(const std::vector<KeyValue>& records, const PlacedKey& key) {
  redis::Records fields;
  const size_t name_at = HeadRecordKey(key).size();
  for (size_t i = HasHead(records, key) ? 1 : 0; i < records.size(); ++i) {
    fields.emplace_back(std::string_view(records[i].key).substr(name_at), records[i].value);
  }
  return fields;
}

Async<Result<std::optional<Bytes>>> ReadRecord(Storage* storage, Bytes key) {
  auto known = storage->TryGet(ColumnFamily::kElements, key);
  if (known) co_return std::move(*known);
  co_return co_await storage->Get(ColumnFamily::kElements, std::move(key));
}

auto NoHead() { return Fail(Errc::kCorrupt, "the fields of a hash or set have no head"); }

}  // namespace

HeadAndRecords SplitForStorage(const PlacedKey& key, SharedBytes object) {
  std::optional<Bytes> head = redis::HeadOf(*object);
  if (!head) return {std::move(object), {}};
  HeadAndRecords parts{std::make_shared<const Bytes>(*std::move(head)), {}};
  parts.records.push_back(PutRecord(HeadRecordKey(key), *parts.stored));
  for (auto& [name, record] : redis::RecordsOf(*object)) {
    parts.records.push_back(PutRecord(RecordKey(key, name), std::move(record)));
  }
  return parts;
}

HeadAndRecords SplitForStorage(const PlacedKey& key, const redis::Patch& patch) {
  HeadAndRecords parts{std::make_shared<const Bytes>(patch.head), {}};
  parts.records.push_back(PutRecord(HeadRecordKey(key), patch.head));
  for (const auto& [name, record] : patch.changes) {
    parts.records.push_back(record ? PutRecord(RecordKey(key, name), *record) : DeleteRecord(RecordKey(key, name)));
  }
  return parts;
}

Result<StoredPatch> DecodeStoredPatch(const PlacedKey& key, std::string_view encoded) {
  const Result<redis::Patch> patch = redis::DecodePatch(encoded);
  Result<Object> head = patch ? redis::DecodeHead(patch->head) : Fail(patch.error());
  if (!head) return Fail(std::move(head.error()));
  return StoredPatch{patch->before, *std::move(head), SplitForStorage(key, *patch)};
}

Async<Result<bool>> HasRecordsOf(Storage* storage, KeyPtr key, Bytes head) {
  const auto record = co_await ReadRecord(storage, HeadRecordKey(*key));
  co_return record.map([&head](const std::optional<Bytes>& found) { return found == head; });
}

Result<Bytes> WholeOf(const std::vector<KeyValue>& records, const PlacedKey& key) {
  if (!HasHead(records, key)) return NoHead();
  return redis::Assemble(records.front().value, FieldsOf(records, key));
}

Result<Bytes> WholeOf(const std::vector<KeyValue>& records, const PlacedKey& key, const redis::Patch& patch) {
  if (!HasHead(records, key)) return NoHead();
  std::map<std::string_view, std::string_view> fields;
  for (const auto& [name, record] : FieldsOf(records, key)) fields.emplace_hint(fields.end(), name, record);
  for (const auto& [name, record] : patch.changes) {
    if (record) {
      fields.insert_or_assign(name, *record);
    } else {
      fields.erase(name);
    }
  }
  return redis::Assemble(patch.head, redis::Records(fields.begin(), fields.end()));
}

Result<WriteOps> RepairFields(const std::vector<KeyValue>& records, const PlacedKey& key, const Bytes& stored,
                              bool last_copy) {
  const redis::Records fields = FieldsOf(records, key);
  if (fields.empty() && last_copy) {
    return WriteOps{{WriteOp::Kind::kDelete, ColumnFamily::kObjects, key.storage_key, {}},
                    DeleteRecord(HeadRecordKey(key))};
  }
  Result<Bytes> whole = redis::Assemble(stored, fields);
  if (!whole && last_copy) whole = redis::AssembleRest(stored, fields);
  if (!whole) return Fail(std::move(whole.error()));
  HeadAndRecords parts = SplitForStorage(key, std::make_shared<const Bytes>(*std::move(whole)));
  WriteOps ops{PutObject(key, *parts.stored)};
  // The records are there, unless so many are lost that the rest becomes one value.
  if (!parts.records.empty()) {
    ops.push_back(std::move(parts.records.front()));
    return ops;
  }
  for (const KeyValue& record : records) ops.push_back(DeleteRecord(record.key));
  return ops;
}

Async<Result<std::optional<redis::Fields>>> ReadFields(const ShardEnv* env, KeyPtr key, Bytes head,
                                                       std::vector<Bytes> names) {
  constexpr size_t kNamesAtOnce = 256;
  Storage* storage = env->storage;
  redis::Fields fields;
  size_t read = 0;
  for (Bytes& name : names) {
    // A read from memory does not suspend.
    if (++read % kNamesAtOnce == 0) co_await env->scope->Yield();
    const auto record = co_await ReadRecord(storage, RecordKey(*key, name));
    if (!record) co_return Fail(record.error());
    if (!*record) continue;
    Result<redis::Field> field = redis::DecodeRecord(**record);
    if (!field) co_return Fail(std::move(field.error()));
    fields.emplace_hint(fields.end(), std::move(name), std::move(*field));
  }
  // Each write changes the head, so it comes last.
  const Result<bool> unchanged = co_await HasRecordsOf(storage, key, std::move(head));
  if (!unchanged) co_return Fail(unchanged.error());
  if (!*unchanged) co_return std::nullopt;
  co_return fields;
}

}  // namespace dynamo
