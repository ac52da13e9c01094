#include "node/service/replica/reap_generations.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>
#include <utility>

#include "node/core/antientropy/leaf_range.h"
#include "node/env/synced_write.h"
#include "node/service/base/range_scan.h"
#include "node/service/base/replica_range.h"

namespace dynamo {
namespace {

constexpr std::string_view kGenerationPrefix = "reap/";
constexpr uint32_t kRaisersMax = 4096;
constexpr size_t kGenerationsMax = 1u << 16;
constexpr size_t kUnownedScanItems = 256;
constexpr size_t kUnownedScanBytes = 1u << 20;

// Follows the key of the partition's generation.
constexpr std::string_view kProofsSuffix = "/sites";

WriteOp GenerationOp(PartitionId partition, ReapGeneration generation) {
  WriteOp op{WriteOp::Kind::kPut, ColumnFamily::kMeta, Bytes(kGenerationPrefix), {}};
  ByteWriter(&op.key).U32(partition);
  ByteWriter(&op.value).U64(generation);
  return op;
}

WriteOp ProofsOp(PartitionId partition, const SiteProofs& proofs) {
  WriteOp op{WriteOp::Kind::kPut, ColumnFamily::kMeta, GenerationOp(partition, 0).key.append(kProofsSuffix), {}};
  ByteWriter out(&op.value);
  for (const auto& [site, proof] : proofs) {
    out.String(site);
    out.U64(proof.proved);
    out.U64(proof.needed);
  }
  return op;
}

SiteProofs ReadProofs(ByteReader& in) {
  SiteProofs proofs;
  while (in.ok() && !in.at_end()) proofs.insert({std::string(in.String()), SiteProof{in.U64(), in.U64()}});
  return proofs;
}

}  // namespace

ReapGenerations::ReapGenerations(ShardContext* shard, const HintStore* hints)
    : shard_(shard),
      hints_(hints),
      raising_(shard->env.scope, kRaisersMax),
      run_(static_cast<uint64_t>(shard->env.clock->WallNow())) {}

Async<Status> ReapGenerations::Load() {
  const Bytes prefix(kGenerationPrefix);
  const auto stored =
      co_await shard_->env.storage->Scan(ColumnFamily::kMeta, prefix, EndOfPrefix(prefix), kGenerationsMax, 1u << 24);
  if (!stored) co_return Fail(stored.error());
  for (const KeyValue& entry : *stored) {
    ByteReader key(std::string_view(entry.key).substr(kGenerationPrefix.size()));
    ByteReader value(entry.value);
    const PartitionId partition = key.U32();
    if (entry.key.ends_with(kProofsSuffix)) {
      SiteProofs proofs = ReadProofs(value);
      if (shard_->ShardOf(partition) == shard_->env.link->self()) proofs_[partition] = std::move(proofs);
      if (value.ok()) continue;
    }
    const ReapGeneration generation = value.U64();
    if (!key.at_end() || !value.at_end())
      co_return Fail(Errc::kCorrupt, "a reap generation on this volume is malformed");
    if (shard_->ShardOf(partition) == shard_->env.link->self()) Set(partition, generation);
  }
  co_return Status{};
}

std::vector<PartitionId> ReapGenerations::Unknown() const {
  std::vector<PartitionId> unknown;
  for (PartitionId partition = 0; partition < shard_->topology().partitions; ++partition) {
    const bool here = shard_->ShardOf(partition) == shard_->env.link->self();
    if (here && !states_.Of(partition).known) unknown.push_back(partition);
  }
  return unknown;
}

Async<Status> ReapGenerations::SetFirst(std::map<PartitionId, ReapGeneration> generations) {
  WriteOps ops;
  for (const auto& [partition, generation] : generations) ops.push_back(GenerationOp(partition, generation));
  const Status stored = co_await WriteAndSync(shard_->env.storage, std::move(ops));
  if (!stored) co_return stored;
  for (const auto& [partition, generation] : generations) Set(partition, generation);
  co_return Status{};
}

Async<Result<bool>> ReapGenerations::HoldsNothing(PartitionId partition) {
  const KeyRange range = LeafKeyRange(partition, shard_->topology().partitions, 0, kTreeLeaves - 1);
  const auto any = co_await shard_->env.storage->Scan(ColumnFamily::kObjects, range.begin, range.end, 1, 1);
  if (!any && any.error().code == Errc::kCorrupt) co_return false;
  if (!any) co_return Fail(any.error());
  co_return any->empty() && !hints_->HasIn(partition);
}

void ReapGenerations::Set(PartitionId partition, ReapGeneration generation) {
  State& state = states_[partition];
  state.generation = state.refuses_below = generation;
  state.known = true;
  state.clean = false;
}

Status ReapGenerations::Admit(PartitionId partition, ReapGeneration reap_generation) const {
  const ReapGeneration least = LeastOf(partition);
  if (reap_generation >= least) return {};
  shard_->metrics->reap_refused.Add();
  return Fail(Errc::kConflict, fmt::format("read in reap generation {} of partition {}; this node is at {}",
                                           reap_generation, partition, least));
}

bool ReapGenerations::HasHints(PartitionId partition) const {
  return hints_->HasIn(partition) || states_.Of(partition).hints_being_written > 0;
}

void ReapGenerations::Hold(uint64_t restore, TimePoint until) {
  std::erase_if(held_until_, [this](const auto& hold) { return hold.second <= shard_->Now(); });
  held_until_[restore] = until;
}

bool ReapGenerations::held(uint64_t except) const {
  return std::ranges::any_of(held_until_,
                             [&](const auto& hold) { return hold.first != except && hold.second > shard_->Now(); });
}

SiteProof ReapGenerations::ProofOf(PartitionId partition, const std::string& site) const {
  const auto all = proofs_.find(partition);
  return all != proofs_.end() && all->second.contains(site) ? all->second.at(site) : SiteProof();
}

SiteProofs ReapGenerations::ProofsOf(PartitionId partition) const {
  return proofs_.contains(partition) ? proofs_.at(partition) : SiteProofs();
}

Async<Status> ReapGenerations::RaiseProofs(PartitionId partition, SiteProofs at_least) {
  if (at_least.empty()) co_return Status{};
  const Result<KeyLocks::Guard> alone = co_await raising_.Acquire(Hash128{partition, 1});
  if (!alone) co_return Fail(alone.error());
  for (const auto& [site, proof] : proofs_[partition]) {
    const auto other = shard_->sites().others.find(site);
    if (other != shard_->sites().others.end() && other->second.removed()) continue;
    at_least[site] = {std::max(proof.proved, at_least[site].proved), std::max(proof.needed, at_least[site].needed)};
  }
  if (at_least == proofs_[partition]) co_return Status{};
  const Status stored = co_await WriteAndSync(shard_->env.storage, WriteOps(1, ProofsOp(partition, at_least)));
  if (stored) proofs_[partition] = std::move(at_least);
  co_return stored;
}

Async<Status> ReapGenerations::Raise(PartitionId partition, ReapGeneration to) {
  if (to <= Of(partition)) co_return Status{};
  Result<KeyLocks::Guard> alone = co_await raising_.Acquire(Hash128{partition, 0});
  if (!alone) co_return Fail(alone.error());
  if (to <= Of(partition)) co_return Status{};
  if (Compare(Of(partition), to) == GenerationOrder::kStaleVolume) {
    shard_->env.log.Error("old_disk partition={} reap_generation={} others={}", partition, Of(partition), to);
    if (stale_volume_) stale_volume_();
    co_return Fail(Errc::kUnavailable, "this node's volume is stale: other members have reaped since");
  }
  co_return co_await RaiseAlone(partition, to);
}

Async<Status> ReapGenerations::RaiseAlone(PartitionId partition, ReapGeneration to) {
  // From here on older reads are rejected. Writes that were admitted before are counted.
  states_[partition].refuses_below = to;
  states_[partition].known = true;
  WriteOps ops;
  ops.push_back(GenerationOp(partition, to));
  const Status stored = co_await WriteAndSync(shard_->env.storage, std::move(ops));
  if (!stored) {
    states_[partition].refuses_below = states_[partition].generation;
    co_return stored;
  }
  const bool being_written = states_.Of(partition).objects_being_written > 0 && !OwnsAll(partition);
  const Result<bool> unowned = co_await HasUnowned(partition);
  State& state = states_[partition];
  // Without a suspension in between: no old data is stored here, and reads have the new generation.
  state.clean = unowned && !*unowned && !being_written && !HasHints(partition);
  state.generation = to;
  co_return Status{};
}

bool ReapGenerations::OwnsAll(PartitionId partition) {
  const std::set<uint32_t> n_vals = NsInUse(shard_->topology());
  return std::all_of(n_vals.begin(), n_vals.end(),
                     [&](uint32_t n_val) { return MayHold(*shard_, shard_->self, {partition, n_val}); });
}

Async<Result<bool>> ReapGenerations::HasUnowned(PartitionId partition) {
  if (without_unowned_ && without_unowned_(partition)) co_return false;
  KeyRange range = LeafKeyRange(partition, shard_->topology().partitions, 0, kTreeLeaves - 1);
  while (!OwnsAll(partition)) {
    const auto page = co_await shard_->env.storage->Scan(ColumnFamily::kObjects, range.begin, range.end,
                                                         kUnownedScanItems, kUnownedScanBytes);
    if (!page) co_return Fail(page.error());
    if (page->empty()) break;
    for (const KeyValue& item : *page) {
      const Result<ObjectKey> key = ParseStorageKey(item.key);
      if (!key || !MayHold(*shard_, shard_->self, {partition, shard_->NOf(*key)})) co_return true;
    }
    range.begin = page->back().key + '\0';
  }
  co_return false;
}

}  // namespace dynamo
