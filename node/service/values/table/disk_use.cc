#include "node/service/values/table/disk_use.h"

#include <ranges>
#include <utility>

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
  co_return kInterval;
}

}  // namespace dynamo::table
