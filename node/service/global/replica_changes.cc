#include "node/service/global/replica_changes.h"

#include <fmt/format.h>

#include "node/core/table/global/replica_stamps_and_outbox.h"
#include "node/core/table/replication.h"
#include "node/core/table/stream_shards.h"
#include "node/env/async/task_group.h"

namespace dynamo::table {
namespace {

// nullptr: the table has none there.
const ListedReplica* ReplicaAt(const Definition& definition, const std::string& site) {
  return definition.replication ? definition.replication->shared.At(site) : nullptr;
}

tl::unexpected<Error> InUse(const std::string& why) {
  return Fail(Errc::kAlreadyExists, "Attempt to change a resource which is still in use: " + why);
}

Status CheckIsActive(const Definition& definition) {
  const ReplicaPhase phase = definition.replication ? definition.replication->phase() : ReplicaPhase::kActive;
  if (phase == ReplicaPhase::kStale) return Fail(CheckServes(phase).error().WithCode(Errc::kInvalidArgument));
  if (phase == ReplicaPhase::kActive && definition.state == State::kActive) return {};
  return InUse("Table is being created or deleted: " + definition.name);
}

tl::unexpected<Error> FailedTo(std::string_view what, const Error& error) {
  return Fail(error.code, fmt::format("Cannot {}: {}", what, error.message));
}

}  // namespace

Status ReplicaChanges::CheckMayChange(const Definition& definition, const std::string& site) const {
  const Sites& sites = context_->shard->sites();
  if (sites.name.empty())
    return Fail(Errc::kInvalidArgument, "Replicas need other sites, and this cluster has none: see dynamoctl site add");
  if (site == sites.name)
    return Fail(
        Errc::kInvalidArgument,
        fmt::format("The region {} is this site: ReplicaUpdates names other sites, and DeleteTable deletes this "
                    "site's replica",
                    site));
  return CheckIsActive(definition);
}

Status ReplicaChanges::CheckMayAdd(const Definition& definition, const std::string& site) const {
  if (Status may = CheckMayChange(definition, site); !may) return may;
  if (Status trusts = context_->CheckTrusts(site); !trusts) return FailedTo("add the replica", trusts.error());
  if (!definition.replication) {
    if (context_->all().size() < CatalogHead::kGlobalTablesMax) return {};
    return Fail(TooManyGlobalTables());
  }
  const Shared& shared = definition.replication->shared;
  if (const ListedReplica* const there = ReplicaAt(definition, site); there != nullptr) {
    if (there->phase == ReplicaPhase::kLeaving) return InUse("The replica is being deleted: " + site);
    return Fail(Errc::kInvalidArgument,
                fmt::format("Failed to create a the new replica of table with name: '{}' because one or more replicas "
                            "already existed as tables: site {} has one",
                            definition.name, site));
  }
  if (const auto stale = std::ranges::find(shared.replicas, ReplicaPhase::kStale, &ListedReplica::phase);
      stale != shared.replicas.end())
    return Fail(Errc::kInvalidArgument, fmt::format("The replica at site {} is stale: delete it first", stale->site));
  if (shared.removed.size() < kRemovedReplicasMax) return {};
  return Fail(Errc::kTooLarge,
              fmt::format("Subscriber limit exceeded: The table has had {} replicas. Delete all of them "
                          "once, and add them again",
                          kRemovedReplicasMax));
}

Async<Status> ReplicaChanges::AskOtherReplicas(TablePtr table, std::string site, TimePoint deadline) {
  if (!table->definition.replication) co_return Status{};
  const Replication& own = *table->definition.replication;
  std::vector<Async<Result<Shared>>> calls;
  for (const ListedReplica& other : own.shared.replicas) {
    if (other.id == own.self) continue;
    const Tell check{RouteTo(*table, other.id), Tell::Kind::kCheck, own.shared, site};
    calls.push_back(context_->Ask(other.site, check, deadline));
  }
  for (const Result<Shared>& answer : co_await AwaitAll(context_->shard->env.scope, std::move(calls))) {
    if (!answer) co_return Fail(answer.error());
  }
  co_return Status{};
}

Async<Result<Definition>> ReplicaChanges::Add(TablePtr table, NewReplica replica, TimePoint deadline) {
  LocalShard* const shard = context_->shard;
  if (Status may = CheckMayAdd(table->definition, replica.site); !may) co_return Fail(std::move(may.error()));
  const TimePoint answered_by = context_->calls->ShortlyBefore(deadline);
  if (Status ready = co_await AskOtherReplicas(table, replica.site, answered_by); !ready)
    co_return FailedTo("add the replica", ready.error());

  Invite invite{table->definition, replica.needs_encryption};
  invite.table.settings = std::move(replica.settings);
  if (std::optional<Stream>& stream = invite.table.schema.stream) stream = WithoutSplits(*stream);
  if (!invite.table.replication) {
    const ReplicaId self = shard->env.random->Secret() | 1;
    const ListedReplica first{self, shard->sites().name, table->definition.next_rank(), ReplicaPhase::kActive};
    invite.table.replication = {self, {{first}, {}, SharedSchemaOf(table->schema())}};
  }
  Result<ListedReplica> created = co_await context_->Ask(replica.site, invite, answered_by);
  if (!created) co_return FailedTo("add the replica", created.error());
  const bool is_valid = created->site == replica.site && CheckShared({{*created}}, table->schema().key);
  if (!is_valid) co_return FailedTo("add the replica", MalformedRecord());

  GlobalContext::Change list = [&first = *invite.table.replication, &created, table](Definition* definition) -> Status {
    if (!definition->replication) {
      // The new replica is a copy of the definition as it was.
      if (!HasSharedSchema(definition->schema, first.shared.shared_schema) ||
          definition->settings != table->definition.settings ||
          definition->highest_rank != table->definition.highest_rank)
        return InUse("The table has changed meanwhile: repeat the request in a minute");
      definition->replication = first;
    }
    MergeShared({{*created}}, &*definition->replication);
    return {};
  };
  Result<Definition> stored = co_await context_->ChangeDefinition(table, std::move(list), deadline);
  if (!stored && stored.error().code == Errc::kNotFound) co_return InUse(stored.error().message);
  co_return stored;
}

Async<Result<Definition>> ReplicaChanges::Remove(TablePtr table, std::string site, TimePoint deadline) {
  if (Status may = CheckMayChange(table->definition, site); !may) co_return Fail(std::move(may.error()));
  const ListedReplica* const other = ReplicaAt(table->definition, site);
  if (other == nullptr) {
    co_return Fail(
        Errc::kInvalidArgument,
        fmt::format("Replica specified in the Replica Update or Replica Delete action of the request was not "
                    "found: {:.64}",
                    site));
  }
  const Leave leave{RouteTo(*table, other->id)};
  const Result<ReplicaPhase> phase = co_await context_->Ask(site, leave, context_->calls->ShortlyBefore(deadline));
  if (!phase) {
    if (phase.error().code == Errc::kInvalidArgument || phase.error().code == Errc::kAlreadyExists)
      co_return FailedTo("delete the replica", phase.error());
    co_return Fail(phase.error().code, fmt::format("Cannot delete the replica: {}; if that site is lost, run dynamoctl "
                                                   "site remove {}",
                                                   phase.error().message, site));
  }
  GlobalContext::Change note = [id = other->id](Definition* definition) {
    SetPhase(id, ReplicaPhase::kLeaving, &*definition->replication);
    return Status();
  };
  const Result<Definition> stored = co_await context_->ChangeDefinition(table, std::move(note), deadline);
  if (stored) co_return stored;
  // The replica leaves all the same, and may be gone already.
  co_return (co_await context_->catalog->Load(table->definition.name, deadline)).map([](const TablePtr& now) {
    return now->definition;
  });
}

Async<Result<Definition>> ReplicaChanges::Replace(TablePtr table, Definition next, TimePoint deadline) {
  const Replication& own = *table->definition.replication;
  const bool changes_shared_schema = !HasSharedSchema(next.schema, SharedSchemaOf(table->schema()));
  if (changes_shared_schema) {
    if (Status active = CheckIsActive(table->definition); !active) co_return Fail(std::move(active.error()));
    if (!HasSharedSchema(table->schema(), own.shared.shared_schema))
      co_return InUse("An index of another site is being added here");
    next.replication->shared.shared_schema = SharedSchemaAfter(own.shared.shared_schema, next.schema);
  }
  const ListedReplica& oldest = own.shared.replicas.front();
  if (!changes_shared_schema || oldest.id == own.self) {
    Result<Definition> stored = co_await context_->tables->Replace(table, std::move(next), deadline);
    context_->RefreshSoon();
    co_return stored;
  }

  const Tell propose{RouteTo(*table, oldest.id), Tell::Kind::kPropose, next.replication->shared};
  const Result<Shared> heard = co_await context_->Ask(oldest.site, propose, context_->calls->ShortlyBefore(deadline));
  const Status valid = heard.and_then([&next](const Shared& shared) { return CheckShared(shared, next.schema.key); });
  if (!valid) co_return FailedTo("change the indexes or the TTL without the oldest replica", valid.error());
  const bool is_agreed = Encode(heard->shared_schema) == Encode(propose.shared.shared_schema);
  GlobalContext::Change follow = [&](Definition* definition) {
    MergeShared(*heard, &*definition->replication);
    if (!is_agreed) return Status();
    if (next.settings != table->definition.settings) {
      definition->settings = next.settings;
      for (Index& index : definition->schema.indexes) {
        if (next.schema.IndexWithId(index.id) != nullptr) index.settings.clear();
      }
    }
    const Bytes before = Encode(table->schema().stream);
    if (Encode(next.schema.stream) == before) return Status();
    if (Encode(definition->schema.stream) != before) return Status(InUse("The stream has changed meanwhile"));
    definition->schema.stream = next.schema.stream;
    definition->latest_stream_label = next.latest_stream_label;
    return Status();
  };
  Result<Definition> stored = co_await context_->ChangeDefinition(table, std::move(follow), deadline);
  if (stored && !is_agreed) co_return Fail(Errc::kConflict, "another site has changed the table's definition");
  co_return stored;
}

const Sites* ReplicaChanges::sites() const {
  return context_->shard->has_topology() ? &context_->shard->sites() : nullptr;
}

Async<Result<Bytes>> ReplicaChanges::RunAtSite(TablePtr table, SiteRequest request, TimePoint deadline) {
  if (!context_->links->reachable.contains(request.site))
    co_return Fail(Errc::kUnavailable, fmt::format("site {} is not reachable", request.site));
  const RunOperation run{RouteTo(*table, ReplicaAt(table->definition, request.site)->id), std::move(request.operation),
                         std::move(request.body)};
  co_return co_await context_->Ask(request.site, run, deadline);
}

}  // namespace dynamo::table
