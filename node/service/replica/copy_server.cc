#include "node/service/replica/copy_server.h"

#include <utility>

#include "node/env/async/task_group.h"
#include "node/service/base/replica_range.h"
#include "node/service/replica/local_shard.h"

namespace dynamo {
namespace {

OwnerCopy CopyOfStored(Result<ObjectCache::Found> stored, size_t bytes_max, bool may_be_lost) {
  if (!stored || may_be_lost) return {};
  if (bytes_max == 0 || stored->object == nullptr) return {OwnerCopy::Kind::kKnown, stored->digest};
  if (stored->object->size() > bytes_max || IsHeadOfRecords(*stored->object)) return {};
  return {OwnerCopy::Kind::kKnown, stored->digest, std::move(stored->object)};
}

peer::Copies PackCopies(const std::vector<OwnerCopy>& copies) {
  peer::Copies answer;
  for (const OwnerCopy& copy : copies) AppendOwnerCopy(copy, answer.mutable_copies());
  return answer;
}

}  // namespace

CopyServer::CopyServer(LocalShard* shard) : shard_(shard) { shard->peer_handlers.Add(this, &CopyServer::OnGet); }

// By the same topology this node owns what it is asked for. The sender may not know how many shards this node has.
bool CopyServer::MayAnswer(const Hash128& position, const CopyTerms& terms) const {
  if (terms.topology != shard_->topology().version) return false;
  const PartitionId partition = PartitionOf(position, shard_->topology().partitions);
  return shard_->ShardOf(partition) == shard_->env.link->self() &&
         terms.reap_generation == shard_->generations.Of(partition) && !shard_->hints.Has(position) &&
         !shard_->rolled_back;
}

OwnerCopy CopyServer::TryRead(const PlacedKey& key, const CopyTerms& terms) {
  if (!MayAnswer(key.position, terms)) return {};
  // A large object that compresses well would pass for a small read.
  const auto cached = shard_->store.cache().Peek(key.position);
  if (cached && terms.bytes_max != 0 && cached->bytes > terms.bytes_max) return {};
  auto stored = shard_->store.TryLoad(key);
  if (!stored) return {OwnerCopy::Kind::kOnDisk};
  return CopyOfStored(*std::move(stored), terms.bytes_max, shard_->lost_objects.MayBeIn(key.partition));
}

Async<OwnerCopy> CopyServer::ReadDisk(KeyPtr key, CopyTerms terms) {
  shard_->env.scope->trace().tenant = TenantOf(key->key.type, key->key.bucket);
  const bool may_be_lost = shard_->lost_objects.MayBeIn(key->partition);
  Result<ObjectCache::Found> stored = co_await shard_->store.LoadSmall(key);
  // The node may have given the key away or reaped it meanwhile.
  if (!MayAnswer(key->position, terms)) co_return OwnerCopy();
  co_return CopyOfStored(std::move(stored), terms.bytes_max, may_be_lost);
}

// Sets `placed` if the answer is kOnDisk.
OwnerCopy CopyServer::AnswerPeer(std::string_view name, const CopyTerms& terms, KeyPtr* placed) {
  // With a full disk this node may have missed the same write as the other owners that are asked.
  if (shard_->store.read_only()) return {};
  const Hash128 position = PositionOfName(name, shard_->topology().ring_seed);
  if (shard_->lost_objects.MayBeIn(PartitionOf(position, shard_->topology().partitions))) return {};
  const auto cached = terms.bytes_max == 0 ? shard_->store.cache().Peek(position) : std::nullopt;
  if (cached && cached->digest != Hash128{})
    return MayAnswer(position, terms) ? OwnerCopy{OwnerCopy::Kind::kKnown, cached->digest} : OwnerCopy();
  Result<KeyPtr> key = PlaceStorageKey(ToBytes(position).append(name), shard_->topology());
  if (!key) return {};
  *placed = *std::move(key);
  return TryRead(**placed, terms);
}

void CopyServer::OnGet(NodeId /*from*/, peer::CopiesGet get, PeerReply<peer::Copies> reply) {
  std::vector<OwnerCopy> copies;
  copies.reserve(kCopiesMax);
  std::vector<Miss> misses;
  for (ByteReader in(get.questions()); !in.at_end();) {
    const CopyQuestion question = ReadCopyQuestion(in);
    if (!in.ok() || copies.size() == kCopiesMax) return reply(Fail(Errc::kCorrupt, "read of copies: malformed"));
    const CopyTerms terms{VersionOf(get.range()), question.reap_generation, question.bytes_max};
    KeyPtr key;
    copies.push_back(AnswerPeer(question.name, terms, &key));
    if (copies.back().kind == OwnerCopy::Kind::kOnDisk) misses.push_back({copies.size() - 1, std::move(key), terms});
  }
  // Copies from memory do not wait for the disk. The sender asks again for the others.
  const bool waits = !misses.empty() && (get.may_wait() || misses.size() == copies.size());
  if (!waits) return reply(PackCopies(copies));
  shard_->env.scope->Spawn(ReplyWith(std::move(reply), AnswerFromDisk(std::move(copies), std::move(misses))));
}

Async<Result<peer::Copies>> CopyServer::AnswerFromDisk(std::vector<OwnerCopy> copies, std::vector<Miss> misses) {
  std::vector<Async<OwnerCopy>> reads;
  reads.reserve(misses.size());
  for (const Miss& miss : misses) reads.push_back(ReadDisk(miss.key, miss.terms));
  std::vector<OwnerCopy> read = co_await AwaitAll(shard_->env.scope, std::move(reads));
  for (size_t i = 0; i < misses.size(); ++i) copies[misses[i].place] = std::move(read[i]);
  co_return PackCopies(copies);
}

}  // namespace dynamo
