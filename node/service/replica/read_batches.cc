#include "node/service/replica/read_batches.h"

#include <algorithm>
#include <utility>

#include "node/service/replica/local_shard.h"

namespace dynamo {

std::optional<std::vector<NodeId>> ReadBatches::Choose(const std::vector<ReplicaTarget>& targets, size_t count) {
  if (shard_->config->read_batch_max == 0) return std::nullopt;
  std::vector<NodeId> others;
  if (count == 0) return others;
  others.reserve(targets.size());
  for (const ReplicaTarget& target : targets) {
    if (target.node != shard_->self && !target.fallback_for) others.push_back(target.node);
  }
  const TimePoint now = shard_->Now();
  const PeerLatency& latency = shard_->peers.latency();
  const Duration longest = latency.Average(latency.Fastest(others, now), now) + shard_->config->hedge_after_min;
  const auto is_slow = [&](NodeId node) { return latency.Average(node, now) > longest; };
  for (const NodeId node : others) {
    if (is_slow(node)) Measure(node);
  }
  std::erase_if(others, is_slow);
  if (others.size() < count) return std::nullopt;
  for (size_t i = 0; i < count; ++i) {
    std::swap(others[i], others[i + shard_->env.random->rng().Below(others.size() - i)]);
  }
  size_t preferred = 0;
  for (NodeId& node : others) {
    const auto batch = batches_.lower_bound({node, 0, {}});
    if (batch != batches_.end() && batch->first.owner == node) std::swap(node, others[preferred++]);
  }
  others.resize(count);
  return others;
}

void ReadBatches::Measure(NodeId owner) {
  constexpr Duration kMeasureEvery{100'000};
  TimePoint& next = measure_at_[owner];
  if (shard_->Now() < next) return;
  next = shard_->Now() + kMeasureEvery;
  peer::Request request;
  request.mutable_copies_get()->mutable_range();
  // The average needs dozens of quick answers to forget a pause.
  const TimePoint late = shard_->Now() + shard_->config->hedge_after_min;
  const auto repeat_if_quick = [this, owner, late](const Result<peer::Response>& answer) {
    if (answer && shard_->Now() < late) measure_at_.erase(owner);
  };
  shard_->peers.Call(owner, EncodeRequest(request), shard_->ReplicaDeadline(), repeat_if_quick);
}

void ReadBatches::Comparison::Add(OwnerCopy copy) {
  if (done.is_set()) return;
  const bool differs = agreed.kind == OwnerCopy::Kind::kKnown && agreed.digest != copy.digest;
  if (copy.kind != OwnerCopy::Kind::kKnown || differs) return done.Set();
  if (agreed.object == nullptr) agreed = std::move(copy);
  if (--outstanding == 0) done.Set();
}

Async<std::optional<OwnerCopy>> ReadBatches::Read(KeyPtr key, const std::vector<NodeId>* owners, size_t bytes_max) {
  const auto comparison = std::make_shared<Comparison>(key, Event(*shard_->env.scope), owners->size());
  CopyTerms terms{shard_->topology().version, shard_->generations.Of(key->partition), bytes_max};
  for (auto owner = owners->rbegin(); owner != owners->rend() && !comparison->done.is_set(); ++owner) {
    if (*owner != shard_->self) {
      Ask({*owner, shard_->ShardAt(*owner, key->partition), terms.topology}, {comparison, terms});
    } else if (OwnerCopy own = shard_->copies.TryRead(*key, terms); own.kind != OwnerCopy::Kind::kOnDisk) {
      comparison->Add(std::move(own));
    } else {
      shard_->env.scope->Spawn(ReadOwnDisk({comparison, terms}));
    }
    terms.bytes_max = 0;
  }
  co_await comparison->done.Wait();
  // A late answer keeps the comparison alive, but not the object.
  OwnerCopy agreed = std::move(comparison->agreed);
  const bool lacks_object = bytes_max != 0 && agreed.object == nullptr && agreed.digest != Hash128{};
  if (comparison->outstanding > 0 || lacks_object || shard_->rolled_back) co_return std::nullopt;
  co_return agreed;
}

TimePoint ReadBatches::LateAt(NodeId owner) const {
  const TimePoint now = shard_->Now();
  const Duration usual = std::max(shard_->config->hedge_after_min, 2 * shard_->peers.latency().P95(owner, now));
  return now + std::min(usual, shard_->config->replica_timeout);
}

// This node's disk is late when another owner would be, since that owner can then replace it.
Async<> ReadBatches::ReadOwnDisk(Question question) {
  const KeyPtr key = question.comparison->key;
  TimePoint late;
  for (const NodeId owner : shard_->PreferenceListOf(*key).owners) late = std::max(late, LateAt(owner));
  const TimerId timer = shard_->env.clock->At(late, [comparison = question.comparison] { comparison->Add({}); });
  OwnerCopy own = co_await shard_->copies.ReadDisk(key, question.terms);
  shard_->env.clock->Cancel(timer);
  question.comparison->Add(std::move(own));
}

void ReadBatches::Ask(const Address& to, Question question) {
  if (batches_.empty()) shard_->env.scope->Spawn(SendSoon());
  std::vector<Question>& batch = batches_[to];
  if (batch.size() == std::min(shard_->config->read_batch_max, kCopiesMax)) Send(to, std::exchange(batch, {}));
  batch.push_back(std::move(question));
}

// After all that is ready now, which may have more questions.
Async<> ReadBatches::SendSoon() {
  co_await shard_->env.scope->Yield();
  for (auto& [to, questions] : std::exchange(batches_, {})) Send(to, std::move(questions));
}

void ReadBatches::Send(const Address& to, std::vector<Question> questions) {
  peer::Request request;
  peer::CopiesGet* get = request.mutable_copies_get();
  // The partition selects the receiving shard.
  get->mutable_range()->set_partition(questions.front().comparison->key->partition);
  get->mutable_range()->set_generation(to.topology.generation);
  get->mutable_range()->set_epoch(to.topology.epoch);
  get->set_may_wait(to.may_wait);
  for (const auto& [comparison, terms] : questions) {
    const std::string_view name = std::string_view(comparison->key->storage_key).substr(kHash128Bytes);
    AppendCopyQuestion({name, terms.reap_generation, terms.bytes_max}, get->mutable_questions());
  }
  shard_->peers.Call<peer::Copies>(
      to.owner, EncodeRequest(request), LateAt(to.owner),
      [this, to, asked = std::move(questions)](const Result<peer::Copies>& answer) { OnAnswer(to, asked, answer); });
}

void ReadBatches::OnAnswer(const Address& from, const std::vector<Question>& questions,
                           const Result<peer::Copies>& answer) {
  ByteReader in(answer ? std::string_view(answer->copies()) : std::string_view());
  for (const Question& question : questions) {
    OwnerCopy copy = ReadOwnerCopy(in);
    if (copy.kind == OwnerCopy::Kind::kOnDisk && !from.may_wait && !question.comparison->done.is_set()) {
      Ask({from.owner, from.shard, from.topology, /*may_wait=*/true}, question);
    } else {
      question.comparison->Add(std::move(copy));
    }
  }
}

}  // namespace dynamo
