#include "node/service/records/crdt_records.h"

#include <utility>

#include "node/core/crdt/crdt_codec.h"

namespace dynamo {
namespace {

// Up to this size of all elements, one value costs no more than records, and reading it costs a third.
constexpr uint64_t kOneValueBytesMax = 1024;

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

Result<Bytes> WholeSetOf(const std::vector<KeyValue>& records, const PlacedKey& key) {
  return WholeStateOf(records, key, /*stored=*/{}).map(EncodeState);
}

Result<WriteOps> RepairElements(const std::vector<KeyValue>& records, const PlacedKey& key, const Bytes& stored,
                                bool last_copy) {
  Result<CrdtState> state = StateOf(records, key, stored);
  if (!state) return Fail(std::move(state.error()));
  if (!Recount(&*state) && !last_copy) return Fail(Errc::kCorrupt, "some records of a set are lost");
  const Bytes head = EncodeHead(state->head);
  return WriteOps{PutObject(key, head), PutRecord(HeadRecordKey(key), head)};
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
    ops.push_back(PutObject(key, EncodeState(after)));
    if (!before.records) return ops;
    ops.push_back(DeleteRecord(HeadRecordKey(key)));
    for (const auto& [element, dots] : before.state.elements) ops.push_back(DeleteRecord(RecordKey(key, element)));
    return ops;
  }
  const Bytes head = EncodeHead(after.head);
  ops.push_back(PutObject(key, head));
  ops.push_back(PutRecord(HeadRecordKey(key), head));
  for (const auto& [element, dots] : after.elements) {
    const auto had = before.state.elements.find(element);
    const bool same = before.records && had != before.state.elements.end() && had->second == dots;
    if (!same) ops.push_back(PutRecord(RecordKey(key, element), EncodeElementDots(dots)));
  }
  if (!before.records) return ops;
  for (const auto& [element, dots] : before.state.elements) {
    if (!after.elements.contains(element)) ops.push_back(DeleteRecord(RecordKey(key, element)));
  }
  return ops;
}

Async<Result<PreparedWrite>> PrepareMergeByContent(Storage* storage, KeyPtr key, Bytes stored, Bytes incoming) {
  const auto prepared = [&key](const StoredCrdt& before, const CrdtState& after) {
    return PreparedWrite{ReplaceCrdt(*key, before, after), {!before.state.head.absent(), !after.head.absent()}};
  };
  if (const Result<CrdtOperation> operation = DecodeOperation(incoming)) {
    // A repetition reads no elements: a slow owner would never get through the hints for a busy set.
    const Result<CrdtHead> head = DecodeHead(stored);
    if (head && head->applied.Contains(operation->dots)) co_return PreparedWrite{};
    const auto before =
        co_await ReadStoredCrdt(storage, key, std::move(stored), operation->type, ElementsToRead(*operation));
    if (!before) co_return Fail(before.error());
    CrdtState after = before->state;
    co_return Apply(*operation, &after.head, &after.elements) ? prepared(*before, after) : PreparedWrite{};
  }
  if (DigestOf(stored) == DigestOf(incoming)) co_return PreparedWrite{};
  const Result<CrdtState> state = DecodeState(incoming);
  if (!state) co_return Fail(state.error());
  const auto before = co_await ReadStoredCrdt(storage, key, std::move(stored), state->head.type, std::nullopt);
  if (!before) co_return Fail(before.error());
  const CrdtState after = Join(before->state, *state);
  co_return after.head != before->state.head ? prepared(*before, after) : PreparedWrite{};
}

Async<Result<PreparedWrite>> PrepareOverwrite(Storage* storage, KeyPtr key, Bytes whole) {
  const Result<CrdtState> state = DecodeState(whole);
  if (!state) co_return Fail(state.error());
  // In one batch with the new value, so that no read finds nothing.
  Result<WriteOps> removal = co_await RemoveRecords(storage, key->position);
  if (!removal) co_return Fail(removal.error());
  const StoredCrdt nothing{.state = {}, .left_over = *std::move(removal)};
  co_return PreparedWrite{ReplaceCrdt(*key, nothing, *state), {std::nullopt, !state->head.absent()}};
}

}  // namespace dynamo
