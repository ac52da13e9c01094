#include "node/service/values/table/disk_use.h"

#include <ranges>
#include <utility>

#include "common/base/prefix.h"

namespace dynamo::table {

Async<Result<Duration>> DiskUse::Measure() {
  Result<std::map<uint64_t, uint64_t>> sizes = co_await shard_->env.storage->EstimateBytesOfBuckets();
  if (!sizes) co_return Fail(std::move(sizes.error()));
  parts_.clear();
  for (const auto& [name, table] : catalog_->cached()) {
    const auto add = [&](uint64_t id, std::string part, std::string index) {
      if (const auto size = sizes->extract(id))
        parts_.push_back({name, std::move(part), std::move(index), size.mapped()});
    };
    const Schema& schema = table->schema();
    add(schema.id, "items", "");
    for (const Index& index : schema.indexes) add(index.id, "index", index.name);
    if (schema.stream) add(schema.stream->id, "stream", "");
    if (schema.replica) add(schema.replica->id, "replica", "");
  }
  uint64_t other_bytes = 0;
  for (const uint64_t bytes : std::views::values(*sizes)) other_bytes += bytes;
  parts_.push_back({"", "other", "", other_bytes});
  co_return (co_await ReportDropped(*std::move(sizes))).map([] { return kInterval; });
}

Async<Status> DiskUse::ReportDropped(std::map<uint64_t, uint64_t> sizes) {
  sizes.erase(0);  // The sum of small shares.
  std::erase_if(reported_, [&sizes](uint64_t id) { return !sizes.contains(id); });
  for (const auto& [id, bytes] : sizes) {
    if (reported_.contains(id)) continue;
    const Result<bool> has_keys = co_await HasKeys(id);
    if (!has_keys) co_return Fail(has_keys.error());
    if (*has_keys) continue;
    shard_->env.storage->OnDropped(bytes);
    reported_.insert(id);
  }
  co_return Status{};
}

Async<Result<bool>> DiskUse::HasKeys(uint64_t id) {
  using enum BucketKind;
  const Layout layout(shard_->topology().partitions);
  for (const BucketKind kind : {kItems, kStream, kGlobalIndex, kLocalIndex, kOutbox, kDeleteMarkers}) {
    const Bytes names = shard_->key_index.KeyOfBucket(kTablesType, layout.Bucket(kind, id));
    const auto first = co_await shard_->env.storage->Scan(ColumnFamily::kNames, names, EndOfPrefix(names), 1, 1);
    if (!first) co_return Fail(first.error());
    if (!first->empty()) co_return true;
  }
  co_return false;
}

}  // namespace dynamo::table
