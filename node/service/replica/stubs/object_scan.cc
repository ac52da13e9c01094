#include "node/service/replica/stubs/object_scan.h"

#include <algorithm>
#include <utility>

#include "node/core/values/stub.h"

namespace dynamo {

ObjectScan::ObjectScan(const ObjectReader* reader, KeyRange range, Shows shows, StorageScanner* snapshot)
    : reader_(reader),
      source_(snapshot != nullptr ? snapshot : reader->shard().env.storage),
      shows_(shows),
      scan_(source_, ColumnFamily::kObjects, reader->shard().topology().partitions, std::move(range)) {}

Async<Result<std::vector<KeyValue>>> ObjectScan::Next(size_t max_items, size_t max_bytes) {
  const auto is_stub = [](const KeyValue& stored) { return DecodeStub(stored.value).has_value(); };
  for (;;) {
    const bool has_pairs = reader_->HasPairsAt(scan_.next_begin());
    Result<std::vector<KeyValue>> page = co_await scan_.Next(max_items, max_bytes);
    // Rule S3.
    const bool needs_copies = shows_ != Shows::kDigests || !has_pairs;
    if (!page || !needs_copies || std::ranges::none_of(*page, is_stub)) co_return page;
    page = co_await WithObjects(*std::move(page), has_pairs, max_bytes);
    if (!page || !page->empty() || scan_.at_end()) co_return page;
  }
}

Async<Result<std::vector<KeyValue>>> ObjectScan::WithObjects(std::vector<KeyValue> page, bool has_pairs,
                                                             size_t max_bytes) {
  constexpr char kDamaged[] = "damaged";
  std::vector<ObjectReader::Stored> found;
  found.reserve(page.size());
  for (KeyValue& stored : page) found.push_back({std::move(stored.key), std::move(stored.value)});
  if (Status resolved = co_await reader_->Resolve(source_, has_pairs, max_bytes, &found); !resolved)
    co_return Fail(std::move(resolved.error()));
  if (found.size() < page.size()) scan_.GoBackTo(found.back().storage_key + '\0');
  page.clear();
  for (auto& [key, value] : found) {
    if (value && !*value && shows_ != Shows::kAlsoLostObjects) continue;
    page.push_back({std::move(key), value ? std::move(*value).value_or(Bytes()) : kDamaged});
  }
  co_return page;
}

}  // namespace dynamo
