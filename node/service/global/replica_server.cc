#include "node/service/global/replica_server.h"

#include <fmt/format.h>

#include "node/core/table/replication.h"
#include "node/service/values/table/items.h"

namespace dynamo::table {
namespace {

constexpr size_t kWaitingBatchesMax = 64;
constexpr Duration kArrivalAwaitsLockFor = std::chrono::seconds(1);

bool IsAt(const Shared& shared, ReplicaId replica, const std::string& site) {
  const ListedReplica* const listed = shared.Find(replica);
  return listed != nullptr && listed->site == site;
}

bool HasRemoved(const Shared& shared, ReplicaId replica) { return std::ranges::binary_search(shared.removed, replica); }

tl::unexpected<Error> UnknownReplica() { return Fail(Errc::kUnavailable, "it does not list this site's replica"); }

// The page may have more bytes at this site, because its objects have other versions.
Range RangeOfPage(const Table& table, const SendBatch& send) {
  constexpr size_t kObjectBytes = 128;
  const PageHash& page = *send.batch.page;
  Range range = RangeOfBackfill(table.layout, table.schema(), send.partition,
                                send.batch.continues.value_or(ReplicationProgress()));
  if (page.through) range.KeepThrough(*page.through);
  range.bytes_max = std::min(2 * std::min(page.bytes, consistent::kPageBytesMax) + Batch::kKeysMax * kObjectBytes,
                             consistent::kPageBytesMax);
  return range;
}

}  // namespace

ReplicaServer::ReplicaServer(GlobalContext* context)
    : context_(context), shard_(context->shard), turns_(shard_->env.scope, kWaitingBatchesMax) {}

Async<Result<Bytes>> ReplicaServer::Serve(std::string site, Bytes call) {
  if (Status trusts = context_->CheckTrusts(site); !trusts) co_return Fail(std::move(trusts.error()));
  const auto verb = static_cast<SiteVerb>(ByteReader(call).U8());
  if (call.empty() || (verb != SiteVerb::kSendBatch && call.size() > kSiteCallBytesMax))
    co_return Fail(MalformedRecord());
  switch (verb) {
    case SiteVerb::kSendBatch: co_return co_await Run<SendBatch>(std::move(site), std::move(call));
    case SiteVerb::kGreet: co_return co_await Run<Greet>(std::move(site), std::move(call));
    case SiteVerb::kTell: co_return co_await Run<Tell>(std::move(site), std::move(call));
    case SiteVerb::kInvite: co_return co_await Run<Invite>(std::move(site), std::move(call));
    case SiteVerb::kLeave: co_return co_await Run<Leave>(std::move(site), std::move(call));
    case SiteVerb::kRemind: co_return co_await Run<Remind>(std::move(site), std::move(call));
    case SiteVerb::kRun: co_return co_await Run<RunOperation>(std::move(site), std::move(call));
  }
  co_return Fail(MalformedRecord());
}

template <class Call>
Async<Result<Bytes>> ReplicaServer::Run(std::string site, Bytes encoded) {
  Result<Call> call = Decode<Call>(std::string_view(encoded).substr(1));
  Bytes().swap(encoded);
  if (!call) co_return Fail(std::move(call.error()));
  const Result<typename Call::Reply> reply = co_await Answer(std::move(site), *std::move(call));
  co_return reply.map([](const typename Call::Reply& value) { return Encode(value); });
}

Async<Result<TablePtr>> ReplicaServer::TableOf(Route route) {
  if (context_->Find(route.to) == nullptr) {
    if (Status read = co_await context_->Refresh(); !read) co_return Fail(std::move(read.error()));
  }
  if (TablePtr table = context_->Find(route.to)) co_return table;
  co_return Fail(Errc::kUnavailable, "it does not have the replica");
}

Async<Result<Arrived>> ReplicaServer::Answer(std::string site, SendBatch send) {
  const Route route = send.route;
  const Result<KeyLocks::Guard> turn = co_await turns_.Acquire({route.from, send.partition});
  if (!turn) co_return Fail(turn.error());
  const Result<TablePtr> table = co_await TableOf(route);
  if (!table) co_return Fail(table.error());
  if (send.batch.progress.list != (*table)->schema().replica->list) context_->RefreshSoon();
  if (!IsAt((*table)->definition.replication->shared, route.from, site)) co_return UnknownReplica();

  const Bytes items = (*table)->layout.Bucket((*table)->schema(), nullptr);
  std::vector<KeyName> keys;
  for (const BatchEntry& entry : send.batch.entries) keys.push_back({items, entry.key});
  const auto is_here = [&send](const KeyName& name) { return PartitionIn(name.bucket, name.key) == send.partition; };
  if (send.partition >= (*table)->layout.partitions() || !std::ranges::all_of(keys, is_here))
    co_return Fail(Errc::kInvalidArgument, "a batch has keys of another partition");
  std::optional<Range> page;
  if (send.batch.page) page = RangeOfPage(**table, send);
  consistent::Call call = CallOn(std::move(keys), Arrive{route.to, route.from, std::move(send.batch)});
  call.group.partition = send.partition;
  call.range = std::move(page);
  call.has_short_reply = true;

  const TimePoint until = shard_->Now() + kArrivalAwaitsLockFor;
  for (Backoff backoff = PausesForALock();; co_await shard_->env.Sleep(backoff.Next())) {
    Result<Arrived> arrived = (co_await context_->catalog->RunFenced(*table, &call)).and_then(Decode<Arrived>);
    if (!arrived || arrived->outcome != Arrived::Outcome::kLocked || shard_->Now() >= until) co_return arrived;
  }
}

Async<Result<Greet::Reply>> ReplicaServer::Answer(std::string /*site*/, Greet greet) {
  using enum Greeted::Finding;
  if (Status read = co_await context_->Refresh(); !read) co_return Fail(std::move(read.error()));
  Greet::Reply answers;
  for (const auto& [route, hash] : greet.replicas) {
    const TablePtr table = context_->Find(route.to);
    Greeted& answer = answers.emplace_back(kGone);
    if (table == nullptr) continue;
    const Replication& own = *table->definition.replication;
    const ListedReplica* const caller = own.shared.Find(route.from);
    answer = {HasRemoved(own.shared, route.from) ? kCallerRemoved
              : hash == HashOfShared(own.shared) ? kSame
                                                 : kDiffers,
              own.phase(), caller != nullptr && caller->phase == ReplicaPhase::kLeaving};
  }
  co_return answers;
}

Async<Result<Shared>> ReplicaServer::Answer(std::string site, Tell tell) {
  const Result<TablePtr> table = co_await TableOf(tell.route);
  if (!table) co_return Fail(table.error());
  if (Status valid = CheckShared(tell.shared, (*table)->schema().key); !valid) co_return Fail(std::move(valid.error()));
  if (!IsAt(tell.shared, tell.route.from, site)) co_return UnknownReplica();
  if (tell.kind == Tell::Kind::kCheck) {
    if (Status trusts = context_->CheckTrusts(tell.site); !trusts) co_return Fail(std::move(trusts.error()));
    co_return (*table)->definition.replication->shared;
  }

  Shared merged;
  // A removed site may go on, and remove the others in its turn.
  GlobalContext::Change merge = [&tell, &merged](Definition* definition) -> Status {
    Replication& own = *definition->replication;
    if (HasRemoved(own.shared, tell.route.from)) return UnknownReplica();
    if (tell.kind == Tell::Kind::kPropose && tell.shared.shared_schema.number <= own.shared.shared_schema.number)
      tell.shared.shared_schema = {};
    MergeShared(tell.shared, &own);
    merged = own.shared;
    if (HasRemoved(merged, own.self))
      std::erase_if(merged.replicas, [&own](const ListedReplica& replica) { return replica.id == own.self; });
    return {};
  };
  const auto stored = co_await context_->ChangeDefinition(*table, std::move(merge), context_->calls->NewDeadline());
  co_return stored.map([&merged](const Definition&) { return std::move(merged); });
}

Status ReplicaServer::CheckMayJoin(const std::string& site, const Shared& shared) const {
  const Sites& sites = shard_->sites();
  if (std::ranges::count(shared.replicas, site, &ListedReplica::site) == 0) return Fail(MalformedRecord());
  if (sites.stale) return Fail(StaleSite(sites.name, sites.stale_for).WithCode(Errc::kInvalidArgument));
  for (const ListedReplica& replica : shared.replicas) {
    if (Status trusts = context_->CheckTrusts(replica.site); !trusts) return trusts;
  }
  return {};
}

// A replica that is being dropped frees its name within moments.
Async<Result<TablePtr>> ReplicaServer::LoadUnlessDropped(std::string name, TimePoint deadline) {
  for (const TimePoint until = shard_->Now() + (deadline - shard_->Now()) / 2;;) {
    Result<TablePtr> there = co_await context_->catalog->Load(name, deadline);
    if (!there || (*there)->definition.state != State::kDeleting || shard_->Now() >= until) co_return there;
    co_await shard_->env.Sleep(std::chrono::milliseconds(100));
  }
}

Async<Result<ListedReplica>> ReplicaServer::Answer(std::string site, Invite invite) {
  const TimePoint deadline = context_->calls->NewDeadline();
  const Result<Definition> wanted =
      AsNewReplica(invite.table, shard_->env.random->Secret() | 1, shard_->sites().name, shard_->CorrectedWallTime());
  if (!wanted) co_return Fail(wanted.error());
  const Replication& inviting = *invite.table.replication;
  if (Status may = CheckMayJoin(site, inviting.shared); !may) co_return Fail(std::move(may.error()));

  if (invite.needs_encryption && !context_->api.volumes_encrypted)
    co_return Fail(Errc::kInvalidArgument, "the table has an SSESpecification, and that site lacks volumes-encrypted");

  const Result<TablePtr> there = co_await LoadUnlessDropped(wanted->name, deadline);
  if (there) {
    const Definition& earlier = (*there)->definition;
    // The answer to an earlier request was lost.
    if (earlier.replication && earlier.state == State::kCreating &&
        earlier.replication->shared.Find(inviting.self) != nullptr)
      co_return *earlier.replication->shared.Find(earlier.replication->self);
    const bool is_related = earlier.schema.seed_of_keys() == wanted->schema.seed_of_keys();
    co_return Fail(
        Errc::kAlreadyExists,
        fmt::format("it has a table {} already{}", wanted->name,
                    is_related
                        ? ", which is or was a replica of this one: wait until that table is gone, or delete it there"
                        : ""));
  }
  if (there.error().code != Errc::kNotFound) co_return Fail(there.error());
  const Result<Definition> created = co_await context_->tables->Create(*wanted, deadline);
  context_->RefreshSoon();
  co_return created.map([](const Definition& table) { return table.replication->shared.replicas.back(); });
}

Async<Result<ReplicaPhase>> ReplicaServer::Answer(std::string site, Leave leave) {
  const Result<TablePtr> table = co_await TableOf(leave.route);
  if (!table) co_return Fail(table.error());
  GlobalContext::Change begin = [this, site, from = leave.route.from](Definition* definition) -> Status {
    if (!IsAt(definition->replication->shared, from, site)) return UnknownReplica();
    if (context_->api.is_protected != nullptr && context_->api.is_protected(*definition))
      return Fail(Errc::kInvalidArgument, "its replica is protected against deletion: disable that there first");
    const bool leaves_by_itself =
        definition->replication->phase() == ReplicaPhase::kLeaving && !definition->replication->is_asked_to_leave;
    if (Status begun = BeginDeletion(definition); !begun) return begun;
    definition->replication->is_asked_to_leave = !leaves_by_itself;
    return {};
  };
  const auto stored = co_await context_->ChangeDefinition(*table, std::move(begin), context_->calls->NewDeadline());
  if (stored && stored->state != State::kDeleting &&
      (!stored->replication || stored->replication->phase() != ReplicaPhase::kLeaving))
    co_return Fail(Errc::kAlreadyExists, "all other replicas are being deleted, so its replica stays");
  co_return stored.map([](const Definition&) { return ReplicaPhase::kLeaving; });
}

Async<Result<bool>> ReplicaServer::Answer(std::string site, Remind remind) {
  const Route route = remind.route;
  if (!IsValidName(remind.table) || !IsAt(remind.shared, route.from, site) ||
      !IsAt(remind.shared, route.to, shard_->sites().name))
    co_return Fail(MalformedRecord());
  const TimePoint deadline = context_->calls->NewDeadline();
  const Result<TablePtr> table = co_await context_->catalog->Load(remind.table, deadline);
  if (!table) {
    if (table.error().code == Errc::kNotFound) co_return false;
    co_return Fail(table.error());
  }
  const Definition& own = (*table)->definition;
  if (own.state != State::kActive || (*table)->schema().seed_of_keys() != remind.seed_of_keys) co_return false;
  if (own.replication && own.replication->self == route.to) co_return true;
  // The caller has become active only after the older replicas have listed it.
  if (own.highest_rank >= std::max(remind.shared.Find(route.to)->rank, remind.shared.Find(route.from)->rank))
    co_return false;
  if (Status valid = CheckShared(remind.shared, own.schema.key); !valid) co_return Fail(std::move(valid.error()));
  GlobalContext::Change become_stale = [&remind](Definition* definition) {
    Replication& replication = definition->replication.emplace(remind.route.to);
    MergeShared(remind.shared, &replication);
    SetPhase(replication.self, ReplicaPhase::kStale, &replication);
    return Status();
  };
  co_return (co_await context_->ChangeDefinition(*table, std::move(become_stale), deadline)).map([](const Definition&) {
    return true;
  });
}

Async<Result<Bytes>> ReplicaServer::Answer(std::string site, RunOperation run) {
  const Result<TablePtr> table = co_await TableOf(run.route);
  if (!table) co_return Fail(table.error());
  if (!IsAt((*table)->definition.replication->shared, run.route.from, site)) co_return UnknownReplica();
  if (!context_->api.run) co_return Fail(Errc::kUnavailable, "its node is starting");
  co_return co_await context_->api.run(
      {std::move(site), (*table)->definition.name, std::move(run.operation), std::move(run.request)});
}

}  // namespace dynamo::table
