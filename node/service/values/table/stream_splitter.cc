#include "node/service/values/table/stream_splitter.h"

#include <bit>

#include "node/core/table/stream_shards.h"
#include "node/protocol/protocol_versions.h"

namespace dynamo::table {
namespace {

// The earlier shards may have been busy until a split that has just ended.
uint64_t RecordsOfBusiestShard(const Table& table, const RecordsOfShards& delivered) {
  const Stream& stream = *table.schema().stream;
  uint64_t most = 0;
  for (uint32_t shard = CountShards(stream) - CountNewestShards(stream); shard < CountShards(stream); ++shard) {
    const auto counted = delivered.find({stream.id, PrefixOfKey(table.layout.Shard(stream.id, shard).key)});
    if (counted != delivered.end()) most = std::max(most, counted->second);
  }
  return most;
}

bool HasSettledStream(const Definition& definition) {
  const std::optional<Stream>& stream = definition.schema.stream;
  return definition.state == State::kActive && stream && stream->state == State::kActive && !stream->is_splitting();
}

}  // namespace

Status CheckStreamsMaySplit(const LocalShard& shard) {
  if (shard.key_index.writes_stubs() && CheckMembersSupport(*shard.view(), kRelease040Version, "splits")) return {};
  return Fail(Errc::kAlreadyExists,
              "The stream cannot get more shards until all members have run this release for upgrade-final-after-ms");
}

Async<Result<Duration>> StreamSplitter::Turn() {
  const RecordsOfShards delivered = std::exchange(delivered_, {});
  const Duration took = shard_->Now() - std::exchange(counted_since_, shard_->Now());
  std::vector<Wish> wishes;
  if (!delivered.empty()) AddBusyStreams(delivered, took, &wishes);
  AddLargeStreams(&wishes);
  for (Wish& wish : wishes) {
    if (Status split = co_await Split(std::move(wish)); !split) co_return Fail(std::move(split.error()));
  }
  co_return kInterval;
}

uint32_t StreamSplitter::UsefulShards() const {
  const auto members = static_cast<uint32_t>(shard_->topology().MemberIds().size());
  return std::min({std::bit_ceil(2 * members), shard_->topology().partitions, kWantedShardsMax});
}

void StreamSplitter::AddBusyStreams(const RecordsOfShards& delivered, Duration took, std::vector<Wish>* wishes) const {
  const auto seconds = static_cast<uint64_t>(std::max(took, kInterval) / std::chrono::seconds(1));
  const uint64_t records_max = shard_->config->stream_split_records_per_second * seconds;
  if (records_max == 0) return;
  for (const auto& [name, table] : catalog_->cached()) {
    if (!HasSettledStream(table->definition)) continue;
    const uint64_t records = RecordsOfBusiestShard(*table, delivered);
    if (records <= records_max) continue;
    const uint64_t children = std::bit_ceil(records / records_max + 1);
    const uint64_t wanted = std::min<uint64_t>(children * CountNewestShards(*table->schema().stream), UsefulShards());
    wishes->push_back({table, static_cast<uint32_t>(wanted), "load"});
  }
}

// The records stay where they are, so the size would ask for one split after another.
void StreamSplitter::AddLargeStreams(std::vector<Wish>* wishes) const {
  const uint64_t bytes_max = shard_->config->stream_split_bytes;
  if (bytes_max == 0) return;
  for (const PartOnDisk& part : disk_use_->parts()) {
    if (part.part != "stream" || part.bytes <= bytes_max) continue;
    const TablePtr table = catalog_->Cached(part.table);
    if (table != nullptr && HasSettledStream(table->definition)) wishes->push_back({table, UsefulShards(), "size"});
  }
}

Async<Status> StreamSplitter::Split(Wish wish) {
  const Stream& seen = *wish.table->schema().stream;
  if (wish.shards <= CountNewestShards(seen) || !CheckStreamsMaySplit(*shard_)) co_return Status{};
  // The shards close only once all partitions have answered, and the readers would wait meanwhile.
  for (PartitionId partition = 0; partition < shard_->topology().partitions; ++partition) {
    if (!catalog_->calls()->HasMajority(partition)) co_return Status{};
  }
  Definition next = wish.table->definition;
  SplitStream(wish.shards, shard_->CorrectedWallTime(), &*next.schema.stream);
  const auto stored = co_await catalog_->Swap(next.name, SwapDefinition{wish.table->version, next}, kNoDeadline);
  // Mostly the leader of another shard was first. Otherwise the next turn has the new definition.
  if (!stored && stored.error().code == Errc::kConflict) co_return Status{};
  if (!stored) co_return Fail(stored.error());
  shard_->env.log.Info("table_stream_splits table={} shards={} cause={}", next.name,
                       CountNewestShards(*next.schema.stream), wish.cause);
  co_return Status{};
}

}  // namespace dynamo::table
