#include "node/service/records/records.h"

#include <limits>
#include <utility>

#include "node/service/records/crdt_records.h"
#include "node/service/records/field_records.h"

namespace dynamo {
namespace {

constexpr size_t kDeletePageItems = 4096;
constexpr char kHeadSpace = '\0', kElementSpace = '\1', kEndSpace = '\2';

}  // namespace

WriteOp PutObject(const PlacedKey& key, Bytes value) {
  return {WriteOp::Kind::kPut, ColumnFamily::kObjects, key.storage_key, std::move(value)};
}

WriteOp PutRecord(Bytes key, Bytes value) {
  return {WriteOp::Kind::kPut, ColumnFamily::kElements, std::move(key), std::move(value)};
}

WriteOp DeleteRecord(Bytes key) { return {WriteOp::Kind::kDelete, ColumnFamily::kElements, std::move(key), {}}; }

Bytes HeadRecordKey(const PlacedKey& key) { return ToBytes(key.position) + kHeadSpace; }

Bytes RecordKey(const PlacedKey& key, std::string_view element) {
  return (ToBytes(key.position) + kElementSpace).append(element);
}

Bytes EndOfRecords(const Hash128& position) { return ToBytes(position) + kEndSpace; }

Async<Result<std::vector<KeyValue>>> ScanRecords(Storage* storage, KeyPtr key) {
  constexpr size_t kNoLimit = std::numeric_limits<size_t>::max();
  co_return co_await storage->Scan(ColumnFamily::kElements, HeadRecordKey(*key), EndOfRecords(key->position), kNoLimit,
                                   kNoLimit);
}

Async<Result<WriteOps>> RemoveRecords(Storage* storage, Hash128 position) {
  WriteOps ops;
  Bytes begin = ToBytes(position);
  const Bytes end = EndOfRecords(position);
  for (;;) {
    const auto page = co_await storage->Scan(ColumnFamily::kElements, begin, end, kDeletePageItems,
                                             std::numeric_limits<size_t>::max());
    if (!page) co_return Fail(page.error());
    for (const KeyValue& record : *page) ops.push_back(DeleteRecord(record.key));
    if (page->size() < kDeletePageItems) co_return ops;
    begin = page->back().key + '\0';
  }
}

Async<Result<WriteOps>> ReplaceRecords(Storage* storage, KeyPtr key, WriteOps records) {
  const auto found = co_await ScanRecords(storage, key);
  if (!found) co_return Fail(found.error());
  WriteOps ops;
  auto next = records.begin();
  for (const KeyValue& old : *found) {
    for (; next != records.end() && next->key < old.key; ++next) ops.push_back(std::move(*next));
    const bool stays = next != records.end() && next->key == old.key;
    if (!stays) ops.push_back(DeleteRecord(old.key));
    if (stays && next->value != old.value) ops.push_back(std::move(*next));
    if (stays) ++next;
  }
  std::move(next, records.end(), std::back_inserter(ops));
  co_return ops;
}

Async<Result<Bytes>> ReadWithRecords(Storage* storage, KeyPtr key) {
  const auto records = co_await ScanRecords(storage, key);
  if (!records) co_return Fail(records.error());
  const bool fields = !records->empty() && redis::IsHead(records->front().value);
  co_return fields ? WholeOf(*records, *key) : WholeSetOf(*records, *key);
}

Async<Result<WriteOps>> RepairRecords(Storage* storage, KeyPtr key, Bytes stored, bool last_copy) {
  const auto records = co_await ScanRecords(storage, key);
  if (!records) co_return Fail(records.error());
  co_return (redis::IsHead(stored) ? RepairFields : RepairElements)(*records, *key, stored, last_copy);
}

}  // namespace dynamo
