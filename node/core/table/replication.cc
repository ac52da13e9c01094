#include "node/core/table/replication.h"

#include <fmt/format.h>

#include <set>

#include "common/base/site_name.h"
#include "node/core/table/item/codec.h"

namespace dynamo::table {
namespace {

// With replicas whose removal is not known yet.
constexpr size_t kListedReplicasMax = 4 * kSitesMax;
constexpr size_t kIndexesMax = 25, kKeyAttributesMax = 8, kIncludedMax = 100, kSettingsBytesMax = 1024;

Index WithoutState(const Index& index) {
  return {0, index.name, index.global, index.key, index.projects_all, index.included};
}

bool AreAlike(const Index& a, const Index& b) { return Encode(WithoutState(a)) == Encode(WithoutState(b)); }

uint64_t HashOfList(const Shared& shared) {
  uint64_t hash = HashOf(Encode(shared.removed)).low;
  for (const ListedReplica& replica : shared.replicas) hash = HashOf(Encode(replica.id), hash).low;
  return hash;
}

bool IsValidKey(const KeySchema& key, size_t attributes_max) {
  const auto is_valid = [](const KeyAttribute& attribute) {
    return !attribute.name.empty() && IsScalar(attribute.type);
  };
  return !key.empty() && key.size() <= attributes_max && !key.front().sorts && std::ranges::all_of(key, is_valid) &&
         std::ranges::is_sorted(key, {}, &KeyAttribute::sorts);
}

bool IsValidIndex(const Index& index, const KeySchema& of_table) {
  if (!IsValidName(index.name) || index.included.size() > kIncludedMax || index.settings.size() > kSettingsBytesMax ||
      index.id != 0 || index.state != State::kActive || index.since != 0)
    return false;
  if (index.global) return IsValidKey(index.key, kKeyAttributesMax);
  // Its entries are in the partition of their items.
  return IsValidKey(index.key, 2) && index.key.back().sorts && Encode(index.key.front()) == Encode(of_table.front());
}

bool IsOlder(const ListedReplica& a, const ListedReplica& b) { return std::tie(a.rank, a.id) < std::tie(b.rank, b.id); }

bool HasOther(const Replication& replication, ReplicaPhase phase) {
  return std::ranges::any_of(replication.shared.replicas, [&](const ListedReplica& replica) {
    return replica.id != replication.self && replica.phase == phase;
  });
}

bool HasHeir(const Replication& replication) {
  return HasOther(replication, ReplicaPhase::kActive) || HasOther(replication, ReplicaPhase::kJoining);
}

void Stay(Replication* replication) {
  SetPhase(replication->self, ReplicaPhase::kActive, replication);
  replication->is_asked_to_leave = false;
}

void ApplySharedSchema(const SharedSchema& shared_schema, Schema* schema) {
  schema->ttl_attribute = shared_schema.ttl_attribute;
  for (Index& index : schema->indexes) {
    const auto wanted = std::ranges::find(shared_schema.indexes, index.name, &Index::name);
    if (index.global && (wanted == shared_schema.indexes.end() || !AreAlike(*wanted, index)))
      index.state = State::kDeleting;
  }
  // An index with the name of one that is being deleted is added later.
  for (const Index& index : shared_schema.indexes) {
    if (index.global && std::ranges::count(schema->indexes, index.name, &Index::name) == 0)
      schema->indexes.push_back(index);
  }
}

}  // namespace

SharedSchema SharedSchemaOf(const Schema& schema) {
  SharedSchema shared_schema{0, {}, schema.ttl_attribute};
  for (const Index& index : schema.indexes) {
    if (index.state != State::kDeleting) shared_schema.indexes.push_back(WithoutState(index));
  }
  std::ranges::sort(shared_schema.indexes, {}, &Index::name);
  return shared_schema;
}

bool HasSharedSchema(const Schema& schema, const SharedSchema& shared_schema) {
  return schema.ttl_attribute == shared_schema.ttl_attribute &&
         std::ranges::equal(SharedSchemaOf(schema).indexes, shared_schema.indexes, AreAlike);
}

SharedSchema SharedSchemaAfter(const SharedSchema& earlier, const Schema& schema) {
  SharedSchema shared_schema = SharedSchemaOf(schema);
  shared_schema.number = earlier.number + 1;
  for (Index& index : shared_schema.indexes) {
    const auto kept = std::ranges::find(earlier.indexes, index.name, &Index::name);
    index.settings =
        (kept != earlier.indexes.end() ? *kept : *std::ranges::find(schema.indexes, index.name, &Index::name)).settings;
  }
  return shared_schema;
}

uint64_t HashOfShared(const Shared& shared) { return HashOf(Encode(shared.shared_schema), HashOfList(shared)).low; }

Status CheckShared(const Shared& shared, const KeySchema& key) {
  std::set<ReplicaId> ids(shared.removed.begin(), shared.removed.end());
  const auto is_valid = [&ids](const ListedReplica& replica) {
    return replica.id != 0 && ids.insert(replica.id).second && CheckSiteName(replica.site) &&
           replica.phase <= ReplicaPhase::kStale && replica.rank < UINT32_MAX;
  };
  const std::vector<Index>& indexes = shared.shared_schema.indexes;
  if (shared.replicas.size() <= kListedReplicasMax && shared.removed.size() <= 2 * kRemovedReplicasMax &&
      std::ranges::all_of(shared.replicas, is_valid) && shared.shared_schema.number < UINT32_MAX &&
      indexes.size() <= kIndexesMax &&
      std::ranges::adjacent_find(indexes, std::greater_equal(), &Index::name) == indexes.end() &&
      std::ranges::all_of(indexes, [&key](const Index& index) { return IsValidIndex(index, key); }))
    return {};
  return Fail(Errc::kInvalidArgument, "the list of replicas or the indexes are malformed");
}

Result<Definition> AsNewReplica(const Definition& offered, ReplicaId self, const std::string& site, WallMicros now) {
  const KeySchema& key = offered.schema.key;
  const std::optional<Stream>& stream = offered.schema.stream;
  if (!IsValidName(offered.name) || !IsValidKey(key, 2) || (key.size() == 2 && !key.back().sorts) ||
      !offered.replication || offered.highest_rank >= UINT32_MAX || offered.replication->shared.replicas.empty() ||
      (stream && (stream->shards < 1 || stream->shards > Stream::kShardsMax)))
    return Fail(Errc::kInvalidArgument, "the definition of the table is malformed");
  const Shared& shared = offered.replication->shared;
  if (Status valid = CheckShared(shared, key); !valid) return Fail(std::move(valid.error()));

  Definition definition{offered.name, {0, key, shared.shared_schema.indexes, shared.shared_schema.ttl_attribute}};
  definition.schema.first_id = offered.schema.seed_of_keys();
  // The offered settings are those of today.
  for (Index& index : definition.schema.indexes) index.settings.clear();
  definition.state = State::kCreating;
  definition.settings = offered.settings;
  if (stream && stream->state != State::kDeleting) {
    definition.latest_stream_label = LabelOfStream(now);
    definition.schema.stream = {
        0, definition.latest_stream_label, stream->has_old_images, stream->has_new_images, stream->shards, now};
  }
  Replication& replication = definition.replication.emplace(self);
  MergeShared(shared, &replication);
  for (const ListedReplica& source : shared.replicas) replication.sources.push_back(source.id);
  replication.shared.replicas.push_back(
      {self, site, std::max(replication.shared.replicas.back().rank + 1, offered.next_rank())});
  return definition;
}

void MergeShared(const Shared& heard, Replication* replication) {
  Shared& own = replication->shared;
  for (const ListedReplica& replica : heard.replicas) {
    if (own.Find(replica.id) == nullptr && !std::ranges::binary_search(own.removed, replica.id))
      own.replicas.insert(std::ranges::upper_bound(own.replicas, replica, IsOlder), replica);
  }
  for (const ReplicaId id : heard.removed) RemoveReplica(id, replication);
  // Two shared schemas have one number if the oldest replica was lost after a change.
  if (std::pair(heard.shared_schema.number, Encode(heard.shared_schema)) >
      std::pair(own.shared_schema.number, Encode(own.shared_schema)))
    own.shared_schema = heard.shared_schema;
}

void RemoveReplica(ReplicaId id, Replication* replication) {
  std::vector<ReplicaId>& removed = replication->shared.removed;
  if (const auto next = std::ranges::lower_bound(removed, id); next == removed.end() || *next != id)
    removed.insert(next, id);
  if (id != replication->self)
    std::erase_if(replication->shared.replicas, [id](const ListedReplica& replica) { return replica.id == id; });
}

void SetPhase(ReplicaId id, ReplicaPhase phase, Replication* replication) {
  for (ListedReplica& replica : replication->shared.replicas) {
    if (replica.id == id) replica.phase = phase;
  }
}

void Conclude(Definition* definition) {
  if (definition->state == State::kDeleting) return;
  Replication& replication = *definition->replication;
  const Shared& shared = replication.shared;
  const bool is_removed = std::ranges::binary_search(shared.removed, replication.self);
  // Rule G22.
  if (replication.phase() == ReplicaPhase::kLeaving && !is_removed && !HasHeir(replication) &&
      (replication.is_asked_to_leave || HasOther(replication, ReplicaPhase::kStale)))
    Stay(&replication);
  const bool has_no_source =
      definition->state == State::kCreating && shared.replicas.front().id == replication.self &&
      std::ranges::count(shared.replicas, ReplicaPhase::kJoining, &ListedReplica::phase) == std::ssize(shared.replicas);
  if (shared.replicas.size() > 1 && !is_removed && !has_no_source)
    return ApplySharedSchema(shared.shared_schema, &definition->schema);
  if (definition->state == State::kCreating || replication.phase() == ReplicaPhase::kLeaving)
    definition->state = State::kDeleting;
  if (definition->state != State::kDeleting) definition->replication.reset();
}

void RemoveLostReplica(ReplicaId id, Replication* replication) {
  RemoveReplica(id, replication);
  if (!HasHeir(*replication) && replication->phase() == ReplicaPhase::kLeaving) Stay(replication);
}

Status BeginDeletion(Definition* definition) {
  std::optional<Replication>& replication = definition->replication;
  if (!replication || definition->state != State::kActive || replication->phase() == ReplicaPhase::kStale) {
    definition->state = State::kDeleting;
    return {};
  }
  if (!HasHeir(*replication) && HasOther(*replication, ReplicaPhase::kStale))
    return Fail(Errc::kInvalidArgument,
                "This is the only replica of the table that is not stale: delete the others first");
  SetPhase(replication->self, ReplicaPhase::kLeaving, &*replication);
  replication->is_asked_to_leave = false;
  return {};
}

Error TooManyGlobalTables() {
  return {Errc::kTooLarge, fmt::format("Subscriber limit exceeded: There is a limit of {} global tables at a site",
                                       CatalogHead::kGlobalTablesMax)};
}

Status NoteReplication(Revision revision, Definition* definition, CatalogHead* head) {
  std::optional<ReplicaTerms>& terms = definition->schema.replica;
  const uint64_t id = definition->schema.id;
  std::erase_if(head->global, [id](const CatalogHead::Global& listed) { return listed.table == id; });
  if (!definition->replication) {
    terms.reset();
    return {};
  }
  const Replication& replication = *definition->replication;
  definition->highest_rank = std::max(definition->highest_rank.value_or(0), replication.shared.replicas.back().rank);
  ReplicaTerms next{
      replication.self,   replication.phase(), terms ? terms->revision : 0, HashOfList(replication.shared), {},
      replication.sources};
  for (const ListedReplica& replica : replication.shared.replicas) {
    if (replica.id != replication.self) next.others.push_back(replica.id);
  }
  if (!terms || Encode(next) != Encode(*terms)) next.revision = revision;
  terms = std::move(next);
  if (definition->state != State::kDeleting) head->global.push_back({id, revision});
  return head->global.size() <= CatalogHead::kGlobalTablesMax ? Status() : Fail(TooManyGlobalTables());
}

}  // namespace dynamo::table
