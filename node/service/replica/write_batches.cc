#include "node/service/replica/write_batches.h"

#include <utility>

#include "node/service/replica/object_batches.h"

namespace dynamo {
namespace {

// A larger object gains nothing, and would delay the others.
constexpr size_t kBatchedObjectBytesMax = 16u << 10;
constexpr size_t kBatchBytes = 256u << 10;

}  // namespace

bool WriteBatches::Takes(const Bytes& object, TimePoint deadline) const {
  // Patches and the operations of CRDTs make the owner read what they change.
  const bool ordinary =
      object.size() <= kBatchedObjectBytesMax && MergeMethodOf(object) == MergeMethod::kByVersionVector;
  return ordinary && shard_->config->write_batch_min > 0 && deadline >= shard_->ReplicaDeadline(kBatchBytes);
}

void WriteBatches::Add(NodeId owner, Write write) {
  const bool first = batches_.empty();
  const Address to{owner, shard_->ShardAt(owner, write.key->partition), shard_->epoch(), write.sync};
  Batch& batch = batches_[to];
  if (batch.bytes >= kBatchBytes) Send(to, std::exchange(batch, {}));
  batch.bytes += write.key->storage_key.size() + write.object->size();
  batch.writes.push_back(std::move(write));
  if (first) shard_->env.scope->Spawn(SendSoon(this));
}

Async<> WriteBatches::SendSoon(WriteBatches* self) {
  co_await self->shard_->env.scope->Yield();
  for (auto& [to, batch] : std::exchange(self->batches_, {})) {
    if (batch.writes.size() >= self->shard_->config->write_batch_min) {
      self->Send(to, std::move(batch));
    } else {
      for (const Write& write : batch.writes) write.done(Outcome::kSendAlone);
    }
  }
}

void WriteBatches::Send(const Address& to, Batch batch) {
  peer::Request request;
  peer::ReplicaPutMany* put = request.mutable_replica_put_many();
  // The partition selects the receiving shard.
  put->mutable_range()->set_partition(batch.writes.front().key->partition);
  put->mutable_range()->set_epoch(to.epoch);
  put->set_of_clients(true);  // The receiver keeps these objects in its cache.
  put->set_without_sync(!to.sync);
  for (const Write& write : batch.writes) AddObject(*write.key, {*write.object, write.reap_generation}, put);
  peers_->Call<peer::ReplicaStoredMany>(
      to.owner, EncodeRequest(request), shard_->ReplicaDeadline(batch.bytes),
      [writes = std::move(batch.writes)](const Result<peer::ReplicaStoredMany>& answer) {
        for (size_t i = 0; i < writes.size(); ++i) {
          writes[i].done(
              answer.map([i](const auto& all) { return WasStored(all, i) ? Outcome::kStored : Outcome::kSendAlone; }));
        }
      });
}

}  // namespace dynamo
