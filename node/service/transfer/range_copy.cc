#include "node/service/transfer/range_copy.h"

#include <algorithm>

#include "node/service/antientropy/key_repair.h"

namespace dynamo {
namespace {

// Limits of one table. Writers wait for its keys, no longer than for a slow replica.
constexpr uint64_t kBulkBytesMax = 64u << 20;
constexpr size_t kBulkObjectsMax = 1u << 15;
constexpr Duration kBulkTimeMax{500'000};

}  // namespace

Async<Result<RangeCopy::Copied>> RangeCopy::Run(LeafRun leaves) {
  const uint32_t partitions = shard_->topology().partitions;
  peer::TransferGet get;
  get.set_first_leaf(leaves.first);
  get.set_last_leaf(leaves.second);
  get.set_max_bytes(static_cast<uint32_t>(shard_->config->transfer_chunk_bytes));
  Waiting waiting{leaves.first, leaves.first};
  copied_ = Copied::kAll;
  for (bool more = true, use_bulk_load = true; more;) {
    ToProto(*shard_, range_, get.mutable_range());
    const auto key_range = RangeAskedFor(get, partitions);
    if (!key_range) co_return Fail(key_range.error());
    const TimePoint deadline =
        shard_->DeadlineAfter(shard_->config->transfer_timeout, shard_->config->stored_bytes_max());
    auto response = co_await shard_->peers.Call<peer::TransferChunk>(donor_, get, deadline);
    // The comparison can continue after corrupt data.
    if (!response && response.error().code == Errc::kCorrupt) co_return Copied::kPartly;
    if (!response) co_return Fail(response.error());
    unreadable_.insert(response->unreadable().begin(), response->unreadable().end());
    const ReapGeneration reap_generation = response->reap_generation();
    auto chunk = ChunkOf(std::move(*response), *key_range);
    if (!chunk) co_return Fail(chunk.error());
    get.set_after(chunk->last);
    more = chunk->more;
    auto objects = PlaceOnRing(std::move(chunk->objects), reap_generation);
    if (!objects) co_return Fail(objects.error());
    Waiting read{waiting.end, leaves.second + 1};
    if (more) read.end = std::max(read.begin, LeafOfStorageKey(get.after(), partitions));
    for (const SentObject& sent : *objects) read.bytes += sent.key->storage_key.size() + sent.object.size();

    // A key index that is being built needs writes to become visible in their order, which a bulk load does not.
    if (!bulk_ && use_bulk_load && shard_->key_index.complete(range_.partition) && IsMuch(leaves, read)) {
      Result<KeyLocks::Guard> turn = co_await turns_->Take();
      if (!turn) co_return Fail(turn.error());
      bulk_.emplace(BulkLoad(shard_), std::move(*turn), shard_->Now());
    }
    waiting.end = read.end;
    waiting.bytes += read.bytes;
    Status merged = co_await Merge(std::move(*objects));
    if (merged && bulk_ && (!more || IsFull(waiting))) {
      // Beside other writes each table enters level 0, which many small ones fill until the storage stops all writes.
      use_bulk_load = waiting.bytes >= 2 * shard_->config->transfer_table_bytes;
      merged = co_await FinishBulk();
    }
    if (!merged) co_return Fail(merged.error());
    if (!bulk_) {
      stored_(waiting.begin, waiting.end, waiting.bytes);
      waiting = {waiting.end, waiting.end};
    }
    co_await throttle_->Spend(read.bytes);
  }
  co_return copied_;
}

Result<std::vector<SentObject>> RangeCopy::PlaceOnRing(std::vector<ChunkObject> objects,
                                                       ReapGeneration reap_generation) const {
  std::vector<SentObject> sent;
  sent.reserve(objects.size());
  for (ChunkObject& object : objects) {
    Result<KeyPtr> key = PlaceStorageKey(std::move(object.storage_key), shard_->topology());
    if (!key) return Fail(key.error());
    if (shard_->NOf((*key)->key) != range_.n_val || !HasValidPosition(**key, shard_->topology())) {
      return Fail(Errc::kCorrupt, "transfer chunk from a peer: key of another tree");
    }
    sent.push_back({std::move(*key), std::move(object.object), reap_generation});
  }
  return sent;
}

bool RangeCopy::IsMuch(LeafRun leaves, const Waiting& chunk) const {
  const LeafIndex read = std::max(chunk.end - chunk.begin, 1u);
  const LeafIndex left = leaves.second + 1 - chunk.begin;
  return chunk.bytes * left / read >= shard_->config->transfer_table_bytes;
}

bool RangeCopy::IsFull(const Waiting& waiting) const {
  return waiting.bytes >= kBulkBytesMax || bulk_->count >= kBulkObjectsMax ||
         shard_->Now() - bulk_->began >= kBulkTimeMax;
}

Async<Status> RangeCopy::Merge(std::vector<SentObject> objects) {
  // The change may have been cancelled: the objects would be unowned here.
  if (!MayHold(*shard_, shard_->self, range_)) {
    co_return Fail(Errc::kNotOwner, "this node is no longer a future owner of the partition");
  }
  const size_t count = objects.size();
  if (!bulk_) co_return co_await CountMerged(co_await MergeInBatches(shard_, std::move(objects)), count);
  bulk_->count += count;
  co_return co_await bulk_->objects.Add(std::move(objects));
}

Async<Status> RangeCopy::FinishBulk() {
  Bulk bulk = std::move(*bulk_);
  bulk_.reset();
  const auto may = [this] { return MayHold(*shard_, shard_->self, range_); };
  auto merged = co_await bulk.objects.Finish(may);
  if (!merged) merged = std::vector<Status>{Fail(merged.error())};
  co_return co_await CountMerged(std::move(*merged), bulk.count);
}

Async<Status> RangeCopy::CountMerged(std::vector<Status> merged, size_t count) {
  for (const Status& result : merged) {
    if (result) continue;
    --count;
    // This node's own copy is corrupt. It is repaired soon, and the comparison fetches the rest.
    copied_ = Copied::kPartly;
    if (result.error().code == Errc::kCorrupt) continue;
    // The owner's reap generation is older than this node's.
    if (result.error().code == Errc::kConflict) co_await AskToRaise(shard_, donor_, range_);
    co_return Fail(result.error());
  }
  shard_->metrics->transfer_objects.Add(count);
  co_return Status{};
}

}  // namespace dynamo
