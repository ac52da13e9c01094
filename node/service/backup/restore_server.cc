#include "node/service/backup/restore_server.h"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "node/env/async/shard_call.h"
#include "node/env/async/task_group.h"
#include "node/service/backup/restored_index.h"
#include "node/service/backup/restored_tables.h"

namespace dynamo {
namespace {

constexpr size_t kKeysAtOnce = 16;  // Per message and shard.
constexpr Duration kKeyTimeout = std::chrono::seconds(10);
constexpr Duration kShardTimeout = std::chrono::minutes(2);

RestoreTerms TermsOf(const peer::RestoreRun& run) {
  return {{run.id()}, run.stamp(), run.wall_us(), run.replace(), run.same_cluster(), run.renewed()};
}

size_t MemoryToRestore(const ShardContext& shard, const peer::RestoreObjects& objects) {
  // As decoded and as encoded again, and for each owner as an object and as a message.
  constexpr size_t kCopiesInABatch = 6;
  size_t bytes = 0;
  for (const peer::BackupRecord& record : objects.records()) {
    const size_t copies = IsOversized(shard, record.object())
                              ? Values::CopiesToRestore({record.type(), record.bucket(), record.key()}, record.object())
                              : kCopiesInABatch;
    bytes += copies * record.ByteSizeLong();
  }
  return bytes;
}

// After other errors the key may be tried again.
bool IsFinal(const Error& error) {
  return error.code == Errc::kInvalidArgument || error.code == Errc::kCorrupt || error.code == Errc::kNotFound ||
         error.code == Errc::kTooLarge;
}

void Count(RestoreOutcome outcome, uint64_t bytes, peer::RestoreCounts* counts) {
  switch (outcome) {
    case RestoreOutcome::kRestored:
    case RestoreOutcome::kDone:
      counts->set_restored(counts->restored() + 1);
      counts->set_bytes(counts->bytes() + bytes);
      break;
    case RestoreOutcome::kKept: counts->set_kept(counts->kept() + 1); break;
    case RestoreOutcome::kYounger: counts->set_younger(counts->younger() + 1); break;
    case RestoreOutcome::kExpired: counts->set_expired(counts->expired() + 1); break;
    case RestoreOutcome::kNoValue: break;
  }
}

}  // namespace

// The objects of one message whose keys belong to the same shard.
struct RestoreServer::Batch {
  uint64_t run = 0;
  RestoreTerms terms;
  bool dry_run = false;
  std::shared_ptr<std::vector<BackedUpObject>> items = std::make_shared<std::vector<BackedUpObject>>();
  std::vector<bool> done;  // Restored together.
  size_t next = 0;
  peer::RestoreCounts counts;
  std::optional<Error> again;  // Why the message must be repeated.
};

RestoreServer::RestoreServer(LocalShard* shard, Router* router, Values* values, PeerHandlers* handlers,
                             OfShard of_shard)
    : shard_(shard),
      router_(router),
      tables_(&values->tables()),
      keys_(shard, router, values),
      throttle_(&shard->env, &shard->background_admission, Urgency::kAwaited, shard->config->backup_bytes_per_second),
      of_shard_(std::move(of_shard)) {
  handlers->Add(this, &RestoreServer::OnHold);
  handlers->Add(this, &RestoreServer::OnPart);
  handlers->Add(this, &RestoreServer::OnObjects);
}

// ---- Messages

template <class Request, class Response>
void RestoreServer::Answer(NodeId from, Request request, PeerReply<Response> reply,
                           Async<Result<Response>> (RestoreServer::*method)(Request)) {
  if (!shard_->serving) return reply(Fail(shard_->WhyNotServing()));
  if (shard_->topology().StatusOf(from) != MembershipStatus::kMember) {
    return reply(Fail(Errc::kWrongCluster, "only members may restore objects"));
  }
  shard_->env.scope->Spawn(ReplyWith(std::move(reply), (this->*method)(std::move(request))));
}

void RestoreServer::OnHold(NodeId from, peer::RestoreLease hold, PeerReply<peer::RestoreHeld> reply) {
  Answer(from, std::move(hold), std::move(reply), &RestoreServer::Hold);
}

void RestoreServer::OnPart(NodeId from, peer::RestorePart part, PeerReply<peer::RestoreCounts> reply) {
  Answer<peer::RestorePart>(from, std::move(part), std::move(reply), &RestoreServer::Restore);
}

void RestoreServer::OnObjects(NodeId from, peer::RestoreObjects objects, PeerReply<peer::RestoreCounts> reply) {
  Answer<peer::RestoreObjects>(from, std::move(objects), std::move(reply), &RestoreServer::Restore);
}

// ---- Tombstones stay

Async<Result<peer::RestoreHeld>> RestoreServer::Hold(peer::RestoreLease hold) {
  const LeaseRequest request = DecodeLeaseRequest(hold);
  if (request.stamp > kCounterMax / 2) co_return Fail(Errc::kInvalidArgument, "restore: invalid time");
  const ShardEnv& here = shard_->env;
  const bool begins = leases_.Begins(request);
  uint64_t latest = 0;
  for (ShardIndex index = 0; index < here.link->count(); ++index) {
    RestoreServer* there = of_shard_(index);
    ShardWork<Result<uint64_t>> work = [there, request, begins] { return there->HoldHere(request, begins); };
    const auto known = co_await CallShard<Result<uint64_t>>(here, there->shard_->env, index,
                                                            here.clock->Now() + kKeyTimeout, std::move(work));
    if (!known) co_return Fail(known.error());
    latest = std::max(latest, *known);
  }
  const bool has_other_run = shard_->generations.held(/*except=*/request.run);
  // The wall clock is read last, so that the times of all later writes are later.
  const RestoreLeases::Member member{begins, latest, here.clock->WallNow()};
  peer::RestoreHeld held = leases_.Apply(request, member, here.clock->Now());
  held.set_other_run(has_other_run);
  co_return held;
}

Async<Result<uint64_t>> RestoreServer::HoldHere(LeaseRequest request, bool begins) {
  if (!shard_->serving) co_return Fail(shard_->WhyNotServing());
  ReapGenerations& generations = shard_->generations;
  if (request.Is<LeaseRequest::Release>()) {
    generations.Release(request.run);
  } else {
    generations.Hold(request.run, shard_->Now() + kHeldFor);
    leases_.SetCancelled(request.run, request.Is<LeaseRequest::Cancel>());
  }
  const Status observed = co_await shard_->hybrid_clock.ObserveDurably(request.stamp + 1);
  // With a clock that is so far behind, this node assigns no timestamps.
  if (!observed && observed.error().code != Errc::kInvalidArgument) co_return Fail(observed.error());
  if (begins) shard_->actors.RetireAll();
  co_return shard_->hybrid_clock.Latest();
}

// ---- Objects

Async<Result<peer::RestoreCounts>> RestoreServer::Restore(peer::RestorePart part) {
  return RestoreIndex(shard_, std::move(part),
                      [this](peer::RestoreObjects objects) { return Restore(std::move(objects)); });
}

Async<Result<peer::RestoreCounts>> RestoreServer::Restore(peer::RestoreObjects objects) {
  const ShardEnv& here = shard_->env;
  const Result<Headroom::Reservation> copies = co_await shard_->memory.AwaitHeadroom(
      Headroom::Rank::kRequests, MemoryToRestore(*shard_, objects), shard_->Now() + kKeyTimeout);
  peer::RestoreCounts counts;
  if (!copies) {
    if (!IsFinal(copies.error())) co_return Fail(copies.error());
    counts.set_failed(static_cast<uint64_t>(objects.records_size()));
    counts.set_failure(copies.error().message);
    co_return counts;
  }
  std::map<ShardIndex, std::shared_ptr<Batch>> batches;
  for (peer::BackupRecord& record : *objects.mutable_records()) {
    KeyPtr key = PlaceOnRing({record.type(), record.bucket(), record.key()}, shard_->topology());
    std::shared_ptr<Batch>& batch = batches[shard_->ShardOf(key->partition)];
    if (batch == nullptr)
      batch = std::make_shared<Batch>(objects.run().id(), TermsOf(objects.run()), objects.run().dry_run());
    batch->items->push_back({std::move(key), std::move(*record.mutable_object()), 0, record.stamp()});
    if (const auto* table = RestoredTableOf(objects.run(), record.bucket()))
      batch->items->back().table_id = table->id();
  }
  // Keys of another cluster have other positions here. Owners look for them, and write them, in order.
  for (const auto& [index, batch] : batches) {
    std::ranges::sort(*batch->items, {},
                      [](const BackedUpObject& item) -> const Bytes& { return item.key->storage_key; });
  }
  for (const auto& [index, batch] : batches) {
    RestoreServer* there = of_shard_(index);
    ShardWork<Result<peer::RestoreCounts>> work = [there, part = batch] { return RestoreHere(there, part); };
    const auto some = co_await CallShard<Result<peer::RestoreCounts>>(
        here, there->shard_->env, index, here.clock->Now() + kShardTimeout, std::move(work));
    if (!some) co_return Fail(some.error());
    AddCounts(*some, &counts);
  }
  co_return counts;
}

bool RestoreServer::MayGoOn(Batch* batch) const {
  if (leases_.IsCancelled(batch->run)) batch->again = Error{Errc::kUnavailable, "cancelled"};
  return !batch->again;
}

Async<Result<peer::RestoreCounts>> RestoreServer::RestoreHere(RestoreServer* server, std::shared_ptr<Batch> batch) {
  if (!server->MayGoOn(batch.get())) co_return Fail(*batch->again);
  batch->done = co_await server->keys_.RestoreAbsent(batch->items, batch->terms, batch->dry_run);
  uint64_t bytes = 0;
  for (size_t i = 0; i < batch->items->size(); ++i) {
    if (!batch->done[i]) continue;
    Count(RestoreOutcome::kRestored, (*batch->items)[i].object.size(), &batch->counts);
    bytes += (*batch->items)[i].object.size();
  }
  if (!batch->dry_run) co_await server->throttle_.SpendForPeer(bytes);
  TaskGroup keys(server->shard_->env.scope);
  for (size_t i = 0; i < std::min(kKeysAtOnce, batch->items->size()); ++i) keys.Spawn(RestoreNext(server, batch));
  co_await keys.WaitAll();
  if (batch->again) co_return Fail(*batch->again);
  co_return std::move(batch->counts);
}

Async<> RestoreServer::RestoreNext(RestoreServer* server, std::shared_ptr<Batch> batch) {
  while (batch->next < batch->items->size() && server->MayGoOn(batch.get())) {
    const size_t index = batch->next++;
    if (batch->done[index]) continue;
    BackedUpObject item = std::move((*batch->items)[index]);
    const uint64_t bytes = item.object.size();
    const TimePoint deadline = server->shard_->Now() + kKeyTimeout;
    Result<RestoreOutcome> outcome = RestoreOutcome::kRestored;
    if (!IsOrdered(item.key->key)) {
      outcome =
          co_await server->keys_.Restore(item.key, std::move(item.object), batch->terms, batch->dry_run, deadline);
    } else if (!batch->dry_run) {
      outcome = co_await server->tables_->Restore(item.table_id, item.key->key.key, std::move(item.object), item.stamp);
    }
    // The error of an item names its table.
    const auto failure = [&] {
      return (IsOrdered(item.key->key) ? "" : ToString(item.key->key) + ": ") + outcome.error().message;
    };
    if (outcome) {
      Count(*outcome, bytes, &batch->counts);
      if (*outcome == RestoreOutcome::kRestored && !batch->dry_run) co_await server->throttle_.SpendForPeer(bytes);
    } else if (IsFinal(outcome.error())) {
      batch->counts.set_failed(batch->counts.failed() + 1);
      if (batch->counts.failure().empty()) {
        batch->counts.set_failure(failure());
      }
    } else {
      batch->again = Error{outcome.error().code, failure()};
    }
  }
}

}  // namespace dynamo
