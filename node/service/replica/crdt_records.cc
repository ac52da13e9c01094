#include "node/service/replica/crdt_records.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "node/core/crdt/crdt_codec.h"
#include "node/core/redis/large_key.h"
#include "node/service/replica/field_records.h"

namespace dynamo {
namespace {

// Up to this size of all elements, one value costs no more than records, and reading it costs a third.
constexpr uint64_t kOneValueBytesMax = 1024;
constexpr size_t kDeletePageItems = 4096;

constexpr char kHeadSpace = '\0';
constexpr char kElementSpace = '\1';
constexpr char kEndSpace = '\2';

WriteOp Put(ColumnFamily family, Bytes key, Bytes value) {
  return {WriteOp::Kind::kPut, family, std::move(key), std::move(value)};
}
WriteOp Delete(Bytes key) { return {WriteOp::Kind::kDelete, ColumnFamily::kElements, std::move(key), {}}; }

auto OtherType() { return Fail(Errc::kInvalidArgument, "the stored counter or set has another data type"); }

// Whether the elements are those of the head. If not, makes the head theirs.
bool Recount(CrdtState* state) {
  const CrdtHead before = state->head;
  Summarize(state->elements, &state->head);
  return state->head == before;
}

// `stored`: the head in `objects`, if the caller holds the key's lock; else empty.
Result<CrdtState> StateOf(const std::vector<KeyValue>& records, const PlacedKey& key, const Bytes& stored) {
  const Bytes head_key = HeadRecordKey(key);
  const bool has_head = !records.empty() && records.front().key == head_key;
  if (!has_head && stored.empty()) return Fail(Errc::kCorrupt, "the records of a set have no head");
  Result<CrdtHead> head = DecodeHead(stored.empty() ? records.front().value : stored);
  if (!head) return Fail(std::move(head.error()));
  CrdtState state{std::move(*head), {}};
  for (size_t i = has_head ? 1 : 0; i < records.size(); ++i) {
    const KeyValue& record = records[i];
    Result<ElementDots> dots = DecodeElementDots(record.value);
    if (!dots) return Fail(std::move(dots.error()));
    state.elements.emplace_hint(state.elements.end(), record.key.substr(head_key.size()), std::move(*dots));
  }
  return state;
}

// kCorrupt: the records are not those of the head.
Result<CrdtState> WholeStateOf(const std::vector<KeyValue>& records, const PlacedKey& key, const Bytes& stored) {
  Result<CrdtState> state = StateOf(records, key, stored);
  if (state && !Recount(&*state)) return Fail(Errc::kCorrupt, "the records of a set are not those of its head");
  return state;
}

Async<Result<CrdtElements>> ReadRecords(Storage* storage, KeyPtr key, std::vector<Bytes> elements) {
  CrdtElements found;
  for (Bytes& element : elements) {
    const auto record = co_await storage->Get(ColumnFamily::kElements, RecordKey(*key, element));
    if (!record) co_return Fail(record.error());
    if (!*record) continue;
    Result<ElementDots> dots = DecodeElementDots(**record);
    if (!dots) co_return Fail(std::move(dots.error()));
    found.emplace(std::move(element), std::move(*dots));
  }
  co_return found;
}

}  // namespace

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

bool IsHeadOfRecords(std::string_view stored) {
  if (redis::IsHead(stored)) return true;
  if (!IsCrdt(stored)) return false;
  const Result<CrdtPart> part = CrdtPartOf(stored);
  return part && *part == CrdtPart::kHead;
}

Async<Result<Bytes>> ReadWithRecords(Storage* storage, KeyPtr key) {
  const auto records = co_await ScanRecords(storage, key);
  if (!records) co_return Fail(records.error());
  if (!records->empty() && redis::IsHead(records->front().value)) co_return WholeOf(*records, *key);
  const Result<CrdtState> state = WholeStateOf(*records, *key, /*stored=*/{});
  if (!state) co_return Fail(state.error());
  co_return EncodeState(*state);
}

Async<Result<WriteOps>> RepairRecords(Storage* storage, KeyPtr key, Bytes stored, bool last_copy) {
  const auto records = co_await ScanRecords(storage, key);
  if (!records) co_return Fail(records.error());
  if (redis::IsHead(stored)) co_return RepairFields(*records, *key, stored, last_copy);
  Result<CrdtState> state = StateOf(*records, *key, stored);
  if (!state) co_return Fail(std::move(state.error()));
  if (!Recount(&*state) && !last_copy) co_return Fail(Errc::kCorrupt, "some records of a set are lost");
  const Bytes head = EncodeHead(state->head);
  WriteOps ops;
  ops.push_back(Put(ColumnFamily::kObjects, key->storage_key, head));
  ops.push_back(Put(ColumnFamily::kElements, HeadRecordKey(*key), head));
  co_return ops;
}

Async<Result<StoredCrdt>> ReadStoredCrdt(Storage* storage, KeyPtr key, Bytes stored, CrdtType type,
                                         std::optional<std::vector<Bytes>> only) {
  StoredCrdt data;
  data.state.head.type = type;
  if (stored.empty()) {
    if (type == CrdtType::kCounter) co_return data;
    Result<WriteOps> left_over = co_await RemoveRecords(storage, key->position);
    if (!left_over) co_return Fail(std::move(left_over.error()));
    data.left_over = std::move(*left_over);
    co_return data;
  }
  data.records = IsHeadOfRecords(stored);
  if (data.records && only) {
    const auto head = co_await storage->Get(ColumnFamily::kElements, HeadRecordKey(*key));
    if (!head) co_return Fail(head.error());
    if (*head != stored) only.reset();
  }
  if (!data.records || !only) {
    std::vector<KeyValue> records;
    if (data.records) {
      auto found = co_await ScanRecords(storage, key);
      if (!found) co_return Fail(std::move(found.error()));
      records = std::move(*found);
    }
    Result<CrdtState> state = data.records ? WholeStateOf(records, *key, stored) : DecodeState(stored);
    if (!state) co_return Fail(std::move(state.error()));
    if (state->head.type != type) co_return OtherType();
    data.state = std::move(*state);
    co_return data;
  }
  Result<CrdtHead> head = DecodeHead(stored);
  if (!head) co_return Fail(std::move(head.error()));
  if (head->type != type) co_return OtherType();
  data.state.head = std::move(*head);
  Result<CrdtElements> elements = co_await ReadRecords(storage, std::move(key), std::move(*only));
  if (!elements) co_return Fail(std::move(elements.error()));
  data.state.elements = std::move(*elements);
  data.all = data.state.elements.size() == data.state.head.elements;
  co_return data;
}

std::optional<std::vector<Bytes>> ElementsToRead(const CrdtOperation& operation) {
  if (NeedsAllElements(operation)) return std::nullopt;
  std::vector<Bytes> elements;
  elements.reserve(operation.elements.size());
  for (const ElementChange& change : operation.elements) elements.push_back(change.element);
  return elements;
}

WriteOps ReplaceCrdt(const PlacedKey& key, const StoredCrdt& before, const CrdtState& after) {
  // A set moves back only when it is much smaller, so that it does not move with every change.
  const uint64_t one_value_max = before.records ? kOneValueBytesMax / 2 : kOneValueBytesMax;
  const bool records = !before.all || after.head.bytes > one_value_max;
  WriteOps ops = before.left_over;
  if (!records) {
    ops.push_back(Put(ColumnFamily::kObjects, key.storage_key, EncodeState(after)));
    if (!before.records) return ops;
    ops.push_back(Delete(HeadRecordKey(key)));
    for (const auto& [element, dots] : before.state.elements) ops.push_back(Delete(RecordKey(key, element)));
    return ops;
  }
  const Bytes head = EncodeHead(after.head);
  ops.push_back(Put(ColumnFamily::kObjects, key.storage_key, head));
  ops.push_back(Put(ColumnFamily::kElements, HeadRecordKey(key), head));
  for (const auto& [element, dots] : after.elements) {
    const auto had = before.state.elements.find(element);
    const bool same = before.records && had != before.state.elements.end() && had->second == dots;
    if (!same) ops.push_back(Put(ColumnFamily::kElements, RecordKey(key, element), EncodeElementDots(dots)));
  }
  if (!before.records) return ops;
  for (const auto& [element, dots] : before.state.elements) {
    if (!after.elements.contains(element)) ops.push_back(Delete(RecordKey(key, element)));
  }
  return ops;
}

Async<Result<WriteOps>> RemoveRecords(Storage* storage, Hash128 position) {
  WriteOps ops;
  Bytes begin = ToBytes(position);
  const Bytes end = EndOfRecords(position);
  for (;;) {
    const auto page = co_await storage->Scan(ColumnFamily::kElements, begin, end, kDeletePageItems,
                                             std::numeric_limits<size_t>::max());
    if (!page) co_return Fail(page.error());
    for (const KeyValue& record : *page) ops.push_back(Delete(record.key));
    if (page->size() < kDeletePageItems) co_return ops;
    begin = page->back().key + '\0';
  }
}

}  // namespace dynamo
