#include "node/service/replica/digest_checks.h"

#include <algorithm>

#include "node/protocol/protocol_versions.h"
#include "node/service/base/replica_range.h"
#include "node/service/replica/local_shard.h"

namespace dynamo {

DigestChecks::DigestChecks(LocalShard* shard) : shard_(shard) {
  shard->peer_handlers.Add(this, &DigestChecks::OnRequest);
}

std::optional<std::vector<NodeId>> DigestChecks::Choose(const std::vector<ReplicaTarget>& targets, size_t count) {
  std::vector<NodeId> others;
  for (const ReplicaTarget& target : targets) {
    if (target.node != shard_->self && !target.fallback_for && shard_->Supports(target.node, kManyObjectsVersion)) {
      others.push_back(target.node);
    }
  }
  const TimePoint now = shard_->Now();
  const PeerLatency& latency = shard_->peers.latency();
  const Duration longest = latency.Average(latency.Fastest(others, now), now) + shard_->config->hedge_after_min;
  std::erase_if(others, [&](NodeId node) { return latency.Average(node, now) > longest; });
  if (others.size() < count) return std::nullopt;
  for (size_t i = 0; i < count; ++i) {
    std::swap(others[i], others[i + shard_->env.random->rng().Below(others.size() - i)]);
  }
  others.resize(count);
  return others;
}

Async<bool> DigestChecks::AllHave(KeyPtr key, Hash128 digest, std::vector<NodeId> owners) {
  if (owners.empty()) co_return true;
  const auto check = std::make_shared<Check>(Check{Event(*shard_->env.scope), owners.size()});
  if (batches_.empty()) shard_->env.scope->Spawn(SendSoon(this));
  for (const NodeId owner : owners) {
    Batch& batch = batches_[{owner, shard_->ShardAt(owner, key->partition)}];
    if (batch.checks.empty()) batch.partition = key->partition;
    ByteWriter objects(&batch.objects);
    objects.Hash(key->position);
    objects.Hash(digest);
    objects.U64(shard_->generations.Of(key->partition));
    batch.checks.push_back(check);
  }
  co_await check->done.Wait();
  co_return check->equal;
}

// After all that is ready now, which may have more questions.
Async<> DigestChecks::SendSoon(DigestChecks* self) {
  co_await self->shard_->env.scope->Yield();
  for (auto& [to, batch] : std::exchange(self->batches_, {})) self->Send(to.first, std::move(batch));
}

void DigestChecks::Send(NodeId to, Batch batch) {
  peer::DigestCheck request;
  ToProto(*shard_, {batch.partition, 0}, request.mutable_range());
  request.set_objects(std::move(batch.objects));
  const TimePoint now = shard_->Now();
  const Duration usual = std::max(shard_->config->hedge_after_min, 2 * shard_->peers.latency().P95(to, now));
  shard_->peers.Call<peer::DigestsChecked>(
      to, std::move(request), now + std::min(usual, shard_->config->replica_timeout),
      [checks = std::move(batch.checks)](const Result<peer::DigestsChecked>& answer) { OnAnswer(checks, answer); });
}

void DigestChecks::OnAnswer(const std::vector<std::shared_ptr<Check>>& checks,
                            const Result<peer::DigestsChecked>& answer) {
  for (size_t i = 0; i < checks.size(); ++i) {
    Check& check = *checks[i];
    const bool equal = answer && i < answer->equal().size() && answer->equal()[i] != 0;
    check.equal = check.equal && equal;
    if (--check.outstanding == 0 || !equal) check.done.Set();
  }
}

void DigestChecks::OnRequest(NodeId /*from*/, peer::DigestCheck request, PeerReply<peer::DigestsChecked> reply) {
  peer::DigestsChecked answer;
  // By the same topology this node owns what it is asked for. With a full disk it may have missed the same write as the
  // node that asks.
  const bool agrees = VersionOf(request.range()) == shard_->topology().version && !shard_->store.read_only();
  for (ByteReader objects(request.objects()); !objects.at_end();) {
    const Hash128 position = objects.Hash(), digest = objects.Hash();
    const ReapGeneration generation = objects.U64();
    if (!objects.ok()) return reply(Fail(Errc::kCorrupt, "digest check: malformed"));
    const PartitionId partition = PartitionOf(position, shard_->topology().partitions);
    const bool equal = agrees && shard_->ShardOf(partition) == shard_->env.link->self() &&
                       generation == shard_->generations.Of(partition) && !shard_->hints.Has(position) &&
                       shard_->store.cache().Has(position, digest);
    answer.mutable_equal()->push_back(equal ? 1 : 0);
  }
  reply(std::move(answer));
}

}  // namespace dynamo
