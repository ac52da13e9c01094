#include "node/service/replica/patch_queues.h"

#include <algorithm>
#include <utility>

#include "node/core/values/encoded_value.h"
#include "node/service/replica/replica_calls.h"

namespace dynamo {
namespace {

size_t PatchBytesOf(const PatchQueues::Write& write) { return write.patch == nullptr ? 0 : write.patch->size(); }

bool AsksForWhole(const Result<peer::Response>& response) { return response && response->has_stale_generation(); }

}  // namespace

PatchQueues::PatchQueues(LocalShard* shard)
    : shard_(shard), wholes_(shard->env.scope, shard->config->key_waiters_max) {}

void PatchQueues::Queue::Push(Write write) {
  bytes += PatchBytesOf(write);
  writes.push_back(std::move(write));
}

PatchQueues::Write PatchQueues::Queue::Pop() {
  Write write = std::move(writes.front());
  writes.pop_front();
  bytes -= PatchBytesOf(write);
  return write;
}

void PatchQueues::Add(const KeyPtr& key, const ReplicaTarget& to, Write write) {
  const auto [at, is_new] = queues_.try_emplace({key->position, to.node, to.fallback_for}, Queue{key, to, {}});
  Queue& queue = at->second;
  if (queue.writes.size() >= kWritesMax || queue.bytes >= kQueueBytesMax) {
    return write.done(Fail(Errc::kOverloaded, "too many changes of the key wait for a replica"));
  }
  queue.Push(std::move(write));
  if (is_new) shard_->env.scope->Spawn(Run(at));
}

Async<> PatchQueues::Run(Queues::iterator at) {
  Queue& queue = at->second;
  while (!queue.writes.empty()) {
    Writes writes;
    Result<peer::Response> response;
    // A fallback has nothing to apply a patch to.
    bool whole = queue.to.fallback_for || queue.writes.front().patch == nullptr;
    if (whole) {
      writes.push_back(queue.Pop());
    } else {
      response = co_await SendPatches(&queue, &writes);
      whole = AsksForWhole(response);
    }
    for (int attempt = 0; whole && attempt < kAttemptsMax; ++attempt) {
      if (AsksForWhole(response)) {
        const ReapGeneration theirs = response->stale_generation().reap_generation();
        if (!co_await shard_->generations.Raise(queue.key->partition, theirs)) break;
      }
      response = co_await SendWhole(&queue, &writes);
      whole = AsksForWhole(response);
    }
    if (whole) response = Fail(Errc::kConflict, "the replica has a newer reap generation");
    for (const Write& write : writes) write.done(response);
  }
  queues_.erase(at);
}

// A patch applies only to the very state that it has changed. So it brings back nothing that was reaped, and may be
// sent again at a later reap generation.
Async<Result<peer::Response>> PatchQueues::SendPatches(Queue* queue, Writes* taken) {
  const SharedBytes patch = TakePatches(queue, taken);
  ReapGenerations& generations = shard_->generations;
  ReapGeneration sent_at = taken->front().reap_generation;
  for (int attempt = 1;; ++attempt) {
    Result<peer::Response> response = co_await Send(queue, *patch, sent_at, taken);
    if (!AsksForWhole(response) || attempt == kAttemptsMax) co_return response;
    const ReapGeneration theirs = response->stale_generation().reap_generation();
    if (theirs <= sent_at) co_return response;
    if (!co_await generations.Raise(queue->key->partition, theirs)) co_return response;
    sent_at = generations.Of(queue->key->partition);
  }
}

SharedBytes PatchQueues::TakePatches(Queue* queue, Writes* taken) {
  taken->push_back(queue->Pop());
  SharedBytes first = taken->front().patch;
  if (queue->writes.empty()) return first;
  std::vector<std::string_view> patches{*first};
  size_t bytes = first->size();
  for (const Write& write : queue->writes) {
    if (bytes >= kPatchBytesMax || write.patch == nullptr || write.reap_generation != taken->front().reap_generation)
      break;
    bytes += patches.emplace_back(*write.patch).size();
  }
  CombinedPatch combined = CombinePatches(patches);
  while (taken->size() < combined.count) taken->push_back(queue->Pop());
  return std::make_shared<const Bytes>(std::move(combined.patch));
}

Async<Result<peer::Response>> PatchQueues::SendWhole(Queue* queue, Writes* writes) {
  const KeyPtr key = queue->key;
  const NodeId node = queue->to.node;
  // Writes are acknowledged while they wait here. A pending owner must get them also if this process ends.
  const auto of_client = [](const Write& write) { return write.dot.has_value(); };
  if (shard_->IsPendingOwner(node, *key) && std::ranges::any_of(*writes, of_client)) {
    const Status kept = co_await shard_->hint_writer.KeepReference(key, node);
    if (!kept) shard_->hint_writer.LogHintNotKept(*key, node, kept.error());
  }
  const Result<KeyLocks::Guard> turn = co_await wholes_.Acquire(Hash128{node.value, 0});
  if (!turn) co_return Fail(turn.error());
  while (!queue->writes.empty()) writes->push_back(queue->Pop());
  // A write is sent before it is stored here. Once the key's lock was free, all of these are.
  if (const Result<KeyLocks::Guard> guard = co_await shard_->store.Lock(key); !guard) co_return Fail(guard.error());
  const ReapGeneration reap_generation = shard_->generations.Of(key->partition);
  Result<Bytes> object = co_await shard_->replica.Read(key);
  if (!object) co_return Fail(std::move(object.error()));
  const Result<ObjectHeader> header = DecodeValueHeader(*object);
  const Error missing{Errc::kUnavailable, "this node does not store the write"};
  if (!header) co_return Fail(missing);

  const auto included = [&](const Write& write) { return write.dot && header->vclock.Covers(*write.dot); };
  const Writes asked = std::exchange(*writes, {});
  for (size_t left = queue->writes.size(); left > 0; --left) {
    Write write = queue->Pop();
    if (included(write)) {
      writes->push_back(std::move(write));
    } else {
      queue->Push(std::move(write));
    }
  }
  for (const Write& write : asked) {
    if (!write.dot || included(write)) {
      writes->push_back(write);
    } else {
      write.done(Fail(missing));
    }
  }
  if (writes->empty()) co_return Fail(missing);
  co_return co_await Send(queue, *std::move(object), reap_generation, writes);
}

Async<Result<peer::Response>> PatchQueues::Send(const Queue* queue, Bytes object, ReapGeneration reap_generation,
                                                const Writes* writes) {
  TimePoint deadline = shard_->ReplicaDeadline(object.size());
  bool sync = false;
  for (const Write& write : *writes) {
    if (write.sending) write.sending();
    deadline = std::max(deadline, write.deadline_min);
    sync = sync || write.sync;
  }
  SharedBytes body = ReplicaPutBody(*shard_, *queue->key, {object, reap_generation}, queue->to.fallback_for, sync);
  Bytes().swap(object);
  co_return co_await shard_->peers.Ask(queue->to.node, std::move(body), deadline);
}

}  // namespace dynamo
