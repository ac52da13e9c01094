#include "node/service/admin/locate.h"

#include <algorithm>
#include <utility>

#include "node/core/values/encoded_value.h"
#include "node/env/async/task_group.h"
#include "node/service/replica/replica_calls.h"

namespace dynamo {
namespace {

void FillByDigest(const Hash128& digest, uint32_t siblings, bool owner, KeyLocation::Holder* holder) {
  holder->reachable = holder->has_object = true;
  holder->digest = digest;
  holder->siblings = siblings;
  holder->hint = !owner;
}

// `object`: as ReadForDigest returns it.
void Fill(const Bytes& object, bool owner, KeyLocation::Holder* holder) {
  if (IsHeadOfRecords(object)) return FillByDigest(DigestOf(object), 1, owner, holder);
  holder->reachable = true;
  const auto header = object.empty() ? ObjectHeader{} : DecodeValueHeader(object);
  if (!header || header->never_written()) return;
  const Result<Object> decoded = DecodeObject(object);
  // A counter or set has one value.
  FillByDigest(DigestOf(object), decoded ? static_cast<uint32_t>(decoded->siblings.size()) : 1, owner, holder);
  if (decoded)
    holder->tombstones = static_cast<uint32_t>(std::ranges::count_if(decoded->siblings, &Sibling::tombstone));
}

Async<KeyLocation::Holder> Ask(Shard* shard, KeyPtr key, NodeId node) {
  ShardContext& context = shard->context();
  KeyLocation::Holder holder;
  holder.node = node;
  if (node == context.self) {
    const Result<Bytes> own = co_await shard->context().replica.ReadForDigest(key);
    if (own) Fill(*own, context.IsOwner(node, *key), &holder);
  } else {
    const auto state = co_await shard->peers().Call<peer::ReplicaState>(
        node, ReplicaGetBody(context, *key, /*digest_only=*/false, {.unless_large = true}), context.ReplicaDeadline());
    if (state && state->object().empty() && !state->digest().empty()) {
      FillByDigest(ByteReader(state->digest()).Hash(), 1, state->authoritative(), &holder);
    } else if (state) {
      Fill(state->object(), state->authoritative(), &holder);
    }
  }
  co_return holder;
}

}  // namespace

Async<Result<KeyLocation>> LocateKey(Shard* shard, KeyPtr key) {
  ShardContext& context = shard->context();
  const BucketType* type = context.topology().FindType(key->key.type);
  if (type == nullptr) co_return Fail(context.WhyNoType(key->key.type));
  KeyLocation location;
  location.position = key->position;
  location.partition = key->partition;
  const uint32_t placed_by = PlacedBy(*type);
  location.n_val = NAt(context.topology(), key->partition, placed_by);
  location.walk = ExplainWalk(context.topology(), key->partition, placed_by);
  std::vector<NodeId> asked;
  std::vector<Async<KeyLocation::Holder>> calls;
  const PreferenceList list = context.PreferenceListOf(*key);
  const std::vector<NodeId> pending = context.PendingOwnersOf(*key);
  for (const std::vector<NodeId>* nodes : {&list.owners, &list.fallbacks, &pending}) {
    for (const NodeId node : *nodes) {
      if (std::ranges::find(asked, node) != asked.end()) continue;
      asked.push_back(node);
      calls.push_back(Ask(shard, key, node));
    }
  }
  location.holders = co_await AwaitAll(context.env.scope, std::move(calls));
  if (shard->groups().Has(key->key.type)) {
    consistent::GroupId id{key->key.type, key->partition};
    location.group = co_await shard->groups().Describe(std::move(id));
  }
  co_return location;
}

}  // namespace dynamo
