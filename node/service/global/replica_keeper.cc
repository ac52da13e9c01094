#include "node/service/global/replica_keeper.h"

#include "common/base/check.h"
#include "node/core/table/replication.h"
#include "node/env/async/task_group.h"
#include "node/service/global/survey.h"

namespace dynamo::table {
namespace {

// The first source of a replica becomes one itself only after the invitation.
constexpr WallMicros kSourceAwaitedMicros = 30'000'000;

// Rules G16 and G22. Of two replicas that leave at once, at least one hears of the other's departure.
bool HasLeft(const Replication& own, const ReplicaProgress& progress, const std::map<ReplicaId, ReplicaPhase>& heard) {
  bool has_heir = false, all_leave = !own.is_asked_to_leave;
  for (const ReplicaProgress::Toward& toward : progress.others) {
    const bool is_stale = own.shared.Find(toward.other)->phase == ReplicaPhase::kStale;
    all_leave &= !is_stale;
    if (is_stale) continue;
    const auto phase = heard.find(toward.other);
    if (!toward.proved || phase == heard.end()) return false;
    has_heir |= phase->second == ReplicaPhase::kActive;
    all_leave &= phase->second == ReplicaPhase::kLeaving;
  }
  return progress.is_quiet && (has_heir || all_leave);
}

// `surveyed`: the terms under which the phase has ended.
Status EndPhase(const ReplicaTerms& surveyed, Definition* definition) {
  Replication& replication = *definition->replication;
  if (replication.phase() != surveyed.phase) return {};
  if (surveyed.phase == ReplicaPhase::kJoining) {
    SetPhase(replication.self, ReplicaPhase::kActive, &replication);
    definition->state = State::kActive;
    return {};
  }
  DYNAMO_CHECK(surveyed.phase == ReplicaPhase::kLeaving);  // Rule G16.
  if (definition->schema.replica->revision == surveyed.revision) definition->state = State::kDeleting;
  return {};
}

}  // namespace

ReplicaKeeper::ReplicaKeeper(GlobalContext* context, const ShardSites* sites)
    : context_(context),
      sites_(sites),
      shard_(context->shard),
      job_(context->calls, &context->failures, kCatalogPartition, [this] { return Turn(); }) {}

void ReplicaKeeper::Review() {
  if (!context_->all().empty() || shard_->sites().replicas_lost) job_.Wake();
}

Async<Result<Duration>> ReplicaKeeper::Turn() {
  if (Status read = co_await context_->Refresh(); !read) co_return Fail(std::move(read.error()));
  const std::vector<TablePtr> tables = context_->CopyOfAll();
  for (const TablePtr& table : tables) {
    const Status followed = co_await Apply(table, std::bind_front(&ReplicaKeeper::FollowTopology, this));
    if (!followed) co_return Fail(followed.error());
  }
  if (Status noted = co_await NoteMarkedReplicas(tables); !noted) co_return Fail(std::move(noted.error()));
  heard_.clear();
  std::vector<Async<Status>> greetings;
  for (const std::string& site : context_->links->reachable) greetings.push_back(GreetSite(site));
  std::vector<Status> outcomes = co_await AwaitAll(shard_->env.scope, std::move(greetings));
  outcomes.push_back(co_await EndPhases(tables));
  for (const Status& done : outcomes) {
    if (!done) co_return Fail(done.error());
  }
  co_return Job::kUntilWoken;
}

Async<Status> ReplicaKeeper::Apply(TablePtr table, GlobalContext::Change change) {
  Definition next = table->definition;
  if (Status valid = change(&next); !valid) co_return valid;
  Conclude(&next);
  if (Encode(next) == Encode(table->definition)) co_return Status{};
  const Result<Definition> stored = co_await context_->ChangeDefinition(table, std::move(change), kNoDeadline);
  co_return stored || stored.error().code == Errc::kNotFound ? Status() : Fail(stored.error());
}

// A site that is not listed for tables is not removed, because this topology may be an old one.
Status ReplicaKeeper::FollowTopology(Definition* definition) const {
  const Sites& sites = shard_->sites();
  Replication& replication = *definition->replication;
  for (const ListedReplica& other : std::vector(replication.shared.replicas)) {
    if (other.id == replication.self) continue;
    if (other.site == sites.name || sites.HasRemoved(kTablesType, other.site)) {
      RemoveLostReplica(other.id, &replication);
    } else if (sites.IsStaleFor(other.site) || sites.replicas_lost) {
      SetPhase(replication.self, ReplicaPhase::kStale, &replication);
    }
  }
  return {};
}

// `tables`: as they were before this turn. Not before the change has ended, so that their fences are raised.
Async<Status> ReplicaKeeper::NoteMarkedReplicas(std::vector<TablePtr> tables) {
  const auto is_marked = [](const TablePtr& table) {
    const Replication& replication = *table->definition.replication;
    return replication.phase() == ReplicaPhase::kStale || replication.shared.replicas.size() == 1;
  };
  const Topology& topology = shard_->topology();
  if (!topology.sites.replicas_lost || !topology.pending.empty() || !std::ranges::all_of(tables, is_marked))
    co_return Status{};
  TopologyChange change{{}, {}, NoteOfSites{.replicas_marked = true}};
  const Result<uint64_t> epoch = co_await sites_->change_topology(std::move(change));
  co_return epoch ? Status() : Fail(epoch.error());
}

Async<Status> ReplicaKeeper::GreetSite(std::string site) {
  Greet greet;
  std::vector<std::pair<TablePtr, ListedReplica>> asked;
  for (const auto& [id, table] : context_->all()) {
    const Shared& shared = table->definition.replication->shared;
    for (const ListedReplica& other : shared.replicas) {
      if (other.site != site || asked.size() == Greet::Reply::kSizeMax) continue;
      greet.replicas.push_back({RouteTo(*table, other.id), HashOfShared(shared)});
      asked.emplace_back(table, other);
    }
  }
  if (asked.empty() || shard_->sites().HasRemoved(kTablesType, site)) co_return Status{};
  const auto answers = co_await context_->Ask(site, greet, shard_->Now() + shard_->config->site_timeout / 4);
  if (!answers) co_return Fail(answers.error());
  if (answers->size() != asked.size()) co_return Fail(MalformedRecord());
  Status all;
  for (size_t i = 0; i < asked.size(); ++i) {
    if (Status done = co_await OnGreeted(asked[i].first, asked[i].second, (*answers)[i]); !done) all = std::move(done);
  }
  co_return all;
}

Async<Status> ReplicaKeeper::OnGreeted(TablePtr table, ListedReplica other, Greeted greeted) {
  using enum Greeted::Finding;
  const Definition& own = table->definition;
  if (greeted.finding > kCallerRemoved || greeted.phase > ReplicaPhase::kStale) co_return Fail(MalformedRecord());
  if (greeted.finding == kGone && own.state == State::kCreating &&
      !AreApart(own.created_us, shard_->CorrectedWallTime(), kSourceAwaitedMicros))
    co_return Status{};
  if (greeted.finding == kGone && own.state == State::kActive) {
    const Remind remind{RouteTo(*table, other.id), own.name, own.schema.seed_of_keys(), own.replication->shared};
    const Result<bool> is_stale = co_await context_->Ask(other.site, remind, context_->calls->NewDeadline());
    if (!is_stale) co_return Fail(is_stale.error());
    if (*is_stale) greeted = {kSame, ReplicaPhase::kStale};
  }
  if (greeted.knows_that_caller_leaves) heard_[other.id] = greeted.phase;
  Result<Shared> heard;
  if (greeted.finding == kDiffers) {
    const Tell tell{RouteTo(*table, other.id), Tell::Kind::kMerge, own.replication->shared};
    heard = co_await context_->Ask(other.site, tell, context_->calls->NewDeadline());
  }
  const Status valid = heard.and_then([&own](const Shared& shared) { return CheckShared(shared, own.schema.key); });
  if (!valid) co_return valid;
  GlobalContext::Change change = [id = other.id, greeted, heard = *std::move(heard)](Definition* definition) {
    Replication* const replication = &*definition->replication;
    const ListedReplica* const listed = replication->shared.Find(id);
    if (greeted.finding == kGone && listed != nullptr && listed->phase != ReplicaPhase::kLeaving) {
      RemoveLostReplica(id, replication);
    } else if (greeted.finding == kGone || greeted.finding == kCallerRemoved) {
      RemoveReplica(greeted.finding == kGone ? id : replication->self, replication);
    } else if (listed != nullptr) {
      SetPhase(id, greeted.phase, replication);
      if (greeted.finding == kDiffers) MergeShared(heard, replication);
    }
    return Status();
  };
  co_return co_await Apply(std::move(table), std::move(change));
}

Async<Status> ReplicaKeeper::EndPhases(std::vector<TablePtr> tables) {
  std::erase_if(tables, [](const TablePtr& table) {
    const ReplicaPhase phase = table->schema().replica->phase;
    return phase != ReplicaPhase::kJoining && phase != ReplicaPhase::kLeaving;
  });
  const std::vector<ReplicaProgress> progress = co_await Survey(context_->calls, tables);
  for (size_t i = 0; i < tables.size(); ++i) {
    const ReplicaTerms& terms = *tables[i]->schema().replica;
    const bool joins = terms.phase == ReplicaPhase::kJoining;
    const bool waits = joins ? !progress[i].seeded : !HasLeft(*tables[i]->definition.replication, progress[i], heard_);
    if (waits) continue;
    if (joins) co_await context_->catalog->RaiseClock();
    if (Status ended = co_await Apply(tables[i], std::bind_front(EndPhase, terms)); !ended) co_return ended;
  }
  co_return Status{};
}

}  // namespace dynamo::table
