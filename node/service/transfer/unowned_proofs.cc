#include "node/service/transfer/unowned_proofs.h"

#include <fmt/format.h>

#include <map>
#include <utility>

#include "node/core/antientropy/hash_tree.h"
#include "node/core/values/encoded_value.h"
#include "node/service/base/sorted_reads.h"
#include "node/service/replica/stubs/object_scan.h"

namespace dynamo {

UnownedProofs::UnownedProofs(LocalShard* shard, PeerHandlers* handlers) : shard_(shard) {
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
  co_return co_await ReadSorted(shard_->objects.many(), std::move(keys), shard_->config->background_page_bytes,
                                compare);
}

// This node may have far more under the leaves than the asking one. Leaves that it does not reach count as lacking.
Async<Status> UnownedProofs::CompareLeaves(ReplicaRange range, LeafHashes leaves, peer::UnownedProved* proved) {
  const uint32_t partitions = shard_->topology().partitions;
  const size_t page_bytes = shard_->config->transfer_chunk_bytes;
  ObjectScan scan(&shard_->objects,
                  LeafKeyRange(range.partition, partitions, leaves.front().first, leaves.back().first),
                  ObjectScan::Shows::kDigests);
  constexpr int kPagesMax = 4;
  std::map<LeafIndex, LeafHash> here;
  for (int pages = 0; pages < kPagesMax && !scan.at_end(); ++pages) {
    const auto page = co_await scan.Next(kProofKeysMax, page_bytes);
    if (!page) co_return Fail(page.error());
    for (const KeyValue& stored : *page) {
      const Result<ObjectKey> key = ParseStorageKey(stored.key);
      if (!key || shard_->NOf(*key) != range.n_val || !IsIntact(stored.value)) continue;
      here[LeafOfStorageKey(stored.key, partitions)].Add(stored.key, DigestOf(stored.value));
    }
    co_await shard_->background_admission.Spend(BytesOf(*page), Urgency::kAwaited);
  }
  for (uint32_t index = 0; index < leaves.size(); ++index) {
    if (here[leaves[index].first].value() != leaves[index].second) proved->add_lacking(index);
  }
  co_return Status{};
}

}  // namespace dynamo
