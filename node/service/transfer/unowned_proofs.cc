#include "node/service/transfer/unowned_proofs.h"

#include <fmt/format.h>

#include <utility>

#include "node/core/values/encoded_value.h"
#include "node/service/base/sorted_reads.h"

namespace dynamo {

UnownedProofs::UnownedProofs(LocalShard* shard, MerkleTrees* trees, PeerHandlers* handlers)
    : shard_(shard), trees_(trees) {
  handlers->Add(this, &UnownedProofs::OnProof);
}

Status UnownedProofs::MayAsk(NodeId from, const peer::RangeId& range) {
  if (Status owns = CheckOwnsRange(*shard_, range); !owns) return owns;
  if (!MayHold(*shard_, from, NameOf(range))) return {};
  return Fail(Errc::kNotOwner, fmt::format("the asking node owns partition {}", range.partition()));
}

void UnownedProofs::OnProof(NodeId from, peer::UnownedProof proof, PeerReply<peer::UnownedProved> reply) {
  shard_->env.scope->Spawn(ReplyWith(std::move(reply), Answer(from, std::move(proof))));
}

Async<Result<peer::UnownedProved>> UnownedProofs::Answer(NodeId from, peer::UnownedProof proof) {
  peer::UnownedProved proved;
  Status compared = MayAsk(from, proof.range());
  if (compared && proof.leaves().empty()) {
    auto entries = EntriesToProve(proof, shard_->topology().partitions);
    compared = entries ? co_await CompareObjects(std::move(*entries), &proved) : Fail(entries.error());
  } else if (compared) {
    auto leaves = LeavesToProve(proof);
    compared =
        leaves ? co_await CompareLeaves(NameOf(proof.range()), std::move(*leaves), &proved) : Fail(leaves.error());
  }
  if (!compared) {
    shard_->metrics->transfer_requests_refused.Add();
    co_return Fail(compared.error());
  }
  const Status synced = co_await shard_->store.SyncAll();
  if (!synced) co_return Fail(synced.error());
  co_return proved;
}

Async<Status> UnownedProofs::CompareObjects(std::vector<LeafEntry> entries, peer::UnownedProved* proved) {
  std::vector<Bytes> keys;
  keys.reserve(entries.size());
  for (const LeafEntry& entry : entries) keys.push_back(entry.storage_key);
  // An object that differs may include the unowned one. Sending that finds out.
  const auto compare = [&](size_t index, const Result<std::optional<Bytes>>& stored) {
    const bool has_it = stored && *stored && DigestOf(**stored) == entries[index].digest;
    if (!has_it) proved->add_lacking(static_cast<uint32_t>(index));
  };
  co_return co_await ReadSorted(shard_->env.storage, ColumnFamily::kObjects, std::move(keys),
                                shard_->config->background_page_bytes, compare);
}

// The new owner has to hash the leaves anyway for its first comparison with the others, and these have done so.
Async<Status> UnownedProofs::CompareLeaves(ReplicaRange range, LeafHashes leaves, peer::UnownedProved* proved) {
  const Status hashed = co_await trees_->Refresh(range, Urgency::kAwaited, leaves.front().first, leaves.back().first);
  if (!hashed) co_return hashed;
  std::vector<LeafIndex> indices;
  for (const auto& [leaf, hash] : leaves) indices.push_back(leaf);
  const std::vector<Hash128> here = trees_->Nodes(range, kTreeLevels - 1, indices);
  for (uint32_t index = 0; index < leaves.size(); ++index) {
    if (here[index] != leaves[index].second) proved->add_lacking(index);
  }
  co_return Status{};
}

}  // namespace dynamo
