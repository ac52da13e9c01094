#include "node/service/transfer/transfer_source.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <set>
#include <utility>

#include "node/core/values/encoded_value.h"
#include "node/protocol/transfer_messages.h"
#include "node/service/base/replica_range.h"
#include "node/service/replica/stubs/object_scan.h"

namespace dynamo {
namespace {

constexpr Duration kWaitsForTopology{1'000'000};
constexpr Duration kNextChunkWithin{1'000'000};

}  // namespace

TransferSource::TransferSource(LocalShard* shard, Throttle* throttle, PeerHandlers* handlers)
    : shard_(shard), throttle_(throttle) {
  handlers->Add(this, &TransferSource::OnGet);
  handlers->Add(this, &TransferSource::OnConfirm);
}

Async<Status> TransferSource::MayAsk(NodeId from, const peer::RangeId& range) const {
  // Nodes learn of a new topology one after the other.
  if (VersionOf(range) > shard_->topology().version) {
    static_cast<void>(co_await shard_->WaitForEpoch(range.epoch(), shard_->Now() + kWaitsForTopology));
  }
  if (Status owns = CheckOwnsRange(*shard_, range); !owns) co_return owns;
  // Also a node that owns the partition already: where N shrinks, it gets what only the leaving owners have.
  if (MayHold(*shard_, from, NameOf(range))) co_return Status{};
  co_return Fail(Errc::kNotOwner, fmt::format("the asking node neither owns partition {} with N={} nor is about to",
                                              range.partition(), range.n_val()));
}

Error TransferSource::Refused(Error error) const {
  shard_->metrics->transfer_requests_refused.Add();
  return error;
}

void TransferSource::OnConfirm(NodeId from, peer::TransferConfirm confirm, PeerReply<peer::Done> reply) {
  shard_->env.scope->Spawn(ReplyWith(std::move(reply), Confirm(from, std::move(confirm))));
}

Async<Result<peer::Done>> TransferSource::Confirm(NodeId from, peer::TransferConfirm confirm) {
  const Status may = co_await MayAsk(from, confirm.range());
  if (!may) co_return Fail(Refused(may.error()));
  if (shard_->env.storage->refuses_writes()) {
    co_return Fail(Refused({Errc::kReadOnly, "this node's storage has failed: it cannot store the topology"}));
  }
  // A node acts on a topology only once it is on stable storage. From now on this one rejects all writes that were
  // sent at an epoch before the change.
  co_return peer::Done();
}

void TransferSource::OnGet(NodeId from, peer::TransferGet get, PeerReply<peer::TransferChunk> reply) {
  shard_->env.scope->Spawn(ReplyWith(std::move(reply), Get(from, std::move(get))));
}

Async<Result<peer::TransferChunk>> TransferSource::Get(NodeId from, peer::TransferGet get) {
  const Status may = co_await MayAsk(from, get.range());
  if (!may) co_return Fail(Refused(may.error()));
  auto key_range = RangeAskedFor(get, shard_->topology().partitions);
  if (!key_range) co_return Fail(Refused(std::move(key_range.error())));
  co_return co_await ReadChunk(std::move(get), std::move(*key_range));
}

Async<Result<peer::TransferChunk>> TransferSource::ReadChunk(peer::TransferGet get, KeyRange key_range) {
  const size_t max_bytes = std::min(BytesAskedFor(get), clients_wait_ ? kBytesAmongClients : SIZE_MAX);
  const ReapGeneration reap_generation = shard_->generations.Of(get.range().partition());
  ObjectScan scan(&shard_->objects, std::move(key_range), ObjectScan::Shows::kObjects);
  auto stored = co_await scan.Next(kChunkObjectsMax, max_bytes);
  if (!stored) co_return Fail(std::move(stored.error()));
  // The asking node gets what is left out from the other owners.
  std::set<LeafIndex> unreadable(scan.unreadable_leaves().begin(), scan.unreadable_leaves().end());
  const auto leave_out = [&](const Bytes& storage_key) {
    unreadable.insert(LeafOfStorageKey(storage_key, shard_->topology().partitions));
  };
  Chunk chunk;
  uint64_t bytes = 0;
  for (KeyValue& item : *stored) {
    // Elements of large sets are read in addition.
    chunk.more = bytes >= max_bytes;
    if (chunk.more) break;
    chunk.last = item.key;
    bytes += item.key.size() + item.value.size();
    const Result<ObjectKey> key = ParseStorageKey(item.key);
    if (key && shard_->NOf(*key) != get.range().n_val()) continue;
    if (!key || !DecodeValueHeader(item.value)) {
      leave_out(item.key);
      continue;
    }
    if (IsHeadOfRecords(item.value)) {
      const Result<KeyPtr> placed = PlaceStorageKey(item.key, shard_->topology());
      Result<Bytes> whole = placed ? co_await shard_->replica.Read(*placed) : Fail(placed.error());
      if (!whole || whole->empty()) {
        leave_out(item.key);
        continue;
      }
      bytes += whole->size();
      item.value = std::move(*whole);
    }
    chunk.objects.push_back({std::move(item.key), std::move(item.value)});
  }
  chunk.more = chunk.more || !scan.at_end();
  if (!chunk.more) chunk.last.clear();
  const TimePoint read = shard_->Now();
  co_await throttle_->SpendForPeer(bytes);
  // The asking node writes it. It may have no clients of its own yet that would show that it is busy.
  co_await shard_->background_admission.Spend(bytes, Urgency::kAwaited);
  clients_wait_ = shard_->Now() - read >= kGivesWay;
  sending_until_ = shard_->Now() + kNextChunkWithin;
  peer::TransferChunk message;
  ToProto(std::move(chunk), &message);
  message.set_reap_generation(reap_generation);
  message.set_covering(true);
  message.mutable_unreadable()->Add(unreadable.begin(), unreadable.end());
  co_return message;
}

}  // namespace dynamo
