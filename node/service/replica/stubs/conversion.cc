#include "node/service/replica/stubs/conversion.h"

#include <algorithm>
#include <string>
#include <utility>

#include "node/core/values/stub.h"
#include "node/protocol/protocol_versions.h"
#include "node/service/base/range_scan.h"
#include "node/service/replica/local_shard.h"

namespace dynamo {
namespace {

// Clients wait while their keys are locked.
constexpr size_t kConvertedAtOnce = 128;
constexpr Duration kConvertAgainAfter = std::chrono::seconds(10);

Bytes ConvertedKey(PartitionId partition) { return "converted/" + std::to_string(partition); }

bool IsToBeStub(std::string_view storage_key, std::string_view stored) {
  if (!KeyIndex::GetsStub(storage_key, stored)) return false;
  const Result<ObjectHeader> header = DecodeValueHeader(stored);
  return header && header->has_value;
}

bool RunAllThisRelease(const LocalShard& shard) {
  return std::ranges::all_of(shard.topology().MemberIds(),
                             [&shard](NodeId member) { return shard.Supports(member, kRelease040Version); });
}

// Of a node that is starting.
Async<bool> MayHaveStoredTables(LocalShard* shard) {
  if (!HasTables(shard->topology())) co_return false;
  const auto first =
      co_await shard->env.storage->Scan(ColumnFamily::kObjects, {}, {}, /*max_items=*/1, /*max_bytes=*/1);
  co_return !first || !first->empty();
}

// An administrator may want to go back soon after the upgrade, with the tables that the earlier release has stored.
Async<> AwaitFinalUpgrade(LocalShard* shard) {
  const Duration grace = co_await MayHaveStoredTables(shard) ? shard->config->upgrade_final_after : Duration(0);
  while (!HasTables(shard->topology()))
    co_await shard->WaitForEpoch(shard->epoch() + 1, shard->Now() + std::chrono::hours(1));
  for (TimePoint upgraded = shard->Now();;) {
    const bool is_upgraded = RunAllThisRelease(*shard);
    if (is_upgraded && shard->Now() >= upgraded + grace) co_return;
    co_await shard->env.Sleep(std::chrono::seconds(5));
    if (!is_upgraded) upgraded = shard->Now();
  }
}

// Returns the objects that it has converted. What cannot be read is converted when it is repaired.
Async<Result<uint64_t>> ConvertPartition(LocalShard* shard, PartitionId partition) {
  Storage* const storage = shard->env.storage;
  const ReadValue converted_before = co_await storage->Get(ColumnFamily::kMeta, ConvertedKey(partition));
  if (!converted_before) co_return Fail(converted_before.error());
  if (*converted_before) co_return 0;
  if (!shard->key_index.complete(partition)) co_return Fail(Errc::kUnavailable, "the key index is incomplete");
  const uint32_t partitions = shard->topology().partitions;
  const KeyRange range = LeafKeyRange(partition, partitions, 0, kTreeLeaves - 1);
  Status all;
  uint64_t converted = 0, left_bytes = 0;
  for (RangeScan scan(storage, ColumnFamily::kObjects, partitions, range); !scan.at_end();) {
    const auto page = co_await scan.Next(kConvertedAtOnce, shard->config->background_page_bytes);
    if (!page) co_return Fail(page.error());
    std::vector<KeyPtr> keys;
    for (const KeyValue& stored : *page) {
      const bool converts = IsToBeStub(stored.key, stored.value);
      left_bytes += stored.key.size() + (converts ? 0 : stored.value.size());
      if (!converts) continue;
      if (Result<KeyPtr> key = PlaceStorageKey(stored.key, shard->topology())) keys.push_back(*std::move(key));
    }
    converted += keys.size();
    if (Status rewritten = co_await RewriteAsStubs(shard, std::move(keys)); !rewritten) all = std::move(rewritten);
    if (!all && all.error().code != Errc::kUnavailable) break;
    co_await shard->background_admission.Spend(BytesOf(*page));
    while (shard->view()->debts.contains(shard->self)) co_await shard->env.Sleep(std::chrono::seconds(1));
  }
  if (converted > 0) storage->ReleaseSpace(ColumnFamily::kObjects, range.begin, range.end, left_bytes);
  if (!all) co_return Fail(std::move(all.error()));
  const auto noted = co_await storage->Write({{WriteOp::Kind::kPut, ColumnFamily::kMeta, ConvertedKey(partition), {}}});
  co_return noted.map([converted](WriteSequence) { return converted; });
}

}  // namespace

Async<> ConvertToStubs(LocalShard* shard) {
  if (!shard->key_index.writes_stubs()) {
    co_await AwaitFinalUpgrade(shard);
    while (!co_await shard->key_index.BeginStubs()) co_await shard->env.Sleep(kConvertAgainAfter);
  }
  Gauge& unconverted =
      shard->env.metrics->gauge("dynamo_storage_partitions_to_convert",
                                "Partitions that may still have two copies of items, as format 1 stores them",
                                {{"shard", std::to_string(shard->env.link->self())}});
  std::vector<PartitionId> left;
  for (PartitionId partition = 0; partition < shard->topology().partitions; ++partition) {
    if (shard->ShardOf(partition) == shard->env.link->self()) left.push_back(partition);
  }
  uint64_t objects = 0;
  for (;;) {
    for (const PartitionId partition : std::vector(left)) {
      unconverted.Set(std::ssize(left));
      const Result<uint64_t> converted = co_await ConvertPartition(shard, partition);
      if (converted) std::erase(left, partition);
      objects += converted.value_or(0);
    }
    if (left.empty()) break;
    co_await shard->env.Sleep(kConvertAgainAfter);
  }
  unconverted.Set(0);
  if (objects > 0) shard->env.log.Info("tables_converted shard={} objects={}", shard->env.link->self(), objects);
}

// Rule S6. The objects do not change, so the cache and the journal need not know.
Async<Status> RewriteAsStubs(LocalShard* shard, std::vector<KeyPtr> keys) {
  std::vector<KeyLocks::Guard> guards;
  std::vector<KeyPtr> locked;
  std::vector<Bytes> storage_keys;
  for (const KeyPtr& key : keys) {
    std::optional<KeyLocks::Guard> guard = shard->store.locks().TryAcquire(key->position);
    if (!guard) continue;
    guards.push_back(*std::move(guard));
    locked.push_back(key);
    storage_keys.push_back(key->storage_key);
  }
  std::vector<Result<Bytes>> objects;
  const auto keep = [&objects](size_t /*index*/, ReadValue object) {
    objects.push_back(
        std::move(object).map([](std::optional<Bytes> found) { return std::move(found).value_or(Bytes()); }));
  };
  Status read =
      co_await ReadSorted(shard->objects.many(), std::move(storage_keys), shard->config->background_page_bytes, keep);
  if (!read) co_return read;
  for (size_t i = 0; i < locked.size(); ++i) {
    // That read begins with the stub. The cache or the copy may be intact.
    if (!objects[i] || !IsIntact(*objects[i])) objects[i] = co_await shard->store.Get(locked[i]);
  }
  WriteOps all_ops;
  for (size_t i = 0; i < locked.size(); ++i) {
    if (!objects[i] || !IsToBeStub(locked[i]->storage_key, *objects[i])) continue;
    WriteOps ops = shard->store.ObjectOps(*locked[i], *std::move(objects[i]));
    shard->key_index.OnWrite(*locked[i], {/*before=*/true, /*after=*/true}, &ops);
    std::ranges::move(ops, std::back_inserter(all_ops));
  }
  Result<WriteSequence> written;
  if (!all_ops.empty()) written = co_await shard->env.storage->Write(std::move(all_ops));
  if (written) co_return locked.size() == keys.size() ? Status() : Fail(Errc::kUnavailable, "a key is being written");
  for (const KeyPtr& key : locked) shard->key_index.OnWriteFailed(key->partition);
  co_return Fail(written.error());
}

}  // namespace dynamo
