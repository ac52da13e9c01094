#include "node/service/global/global_context.h"

#include <fmt/format.h>

#include "common/base/text.h"
#include "node/core/table/replication.h"

namespace dynamo::table {
namespace {

constexpr Duration kRefreshGlobalEvery = std::chrono::seconds(2), kHurriedRefreshEvery = std::chrono::milliseconds(100);
constexpr size_t kRefreshWaitersMax = 4096, kBatchesBytesMax = 4u << 20, kErrorBytesMax = 1000;

bool IsGlobal(const Table& table) { return table.definition.replication && table.definition.state != State::kDeleting; }

ReplicaId ReplicaOf(const Definition& definition) { return definition.replication ? definition.replication->self : 0; }

// "eu:active,us:joining".
std::string ReplicasText(const Definition& definition) {
  constexpr const char* kPhases[] = {"joining", "active", "leaving", "stale"};
  if (!definition.replication) return "none";
  if (definition.state == State::kDeleting) return "left";
  std::string text;
  for (const ListedReplica& replica : definition.replication->shared.replicas)
    text += fmt::format("{}{}:{}", text.empty() ? "" : ",", replica.site, kPhases[static_cast<size_t>(replica.phase)]);
  return text;
}

// The receiver's own kConflict would make this site's callers repeat their requests.
Errc CodeOfOtherSite(uint32_t number) {
  using enum Errc;
  for (const Errc code : {kInvalidArgument, kAlreadyExists, kTooLarge, kOverloaded, kReadOnly, kTimeout}) {
    if (number == static_cast<uint32_t>(code)) return code;
  }
  return kUnavailable;
}

}  // namespace

GlobalContext::GlobalContext(Tables* tables, SiteLinks* links)
    : tables(tables),
      calls(tables->calls()),
      catalog(tables->catalog()),
      shard(calls->shard()),
      links(links),
      refreshing_(shard->env.scope, kRefreshWaitersMax),
      job_(shard->env, {{kRefreshGlobalEvery, kRefreshGlobalEvery}}, [this] { return Turn(); }) {}

// ---- Definitions

void GlobalContext::KeepRefreshing(std::function<void()> on_change) {
  on_change_ = std::move(on_change);
  job_.Wake();
}

void GlobalContext::RefreshSoon() {
  if (shard->Now() < may_hurry_at_) return;
  may_hurry_at_ = shard->Now() + kHurriedRefreshEvery;
  job_.Hurry();
}

Async<Result<Duration>> GlobalContext::Turn() {
  if (!shard->CheckServing()) co_return kHurriedRefreshEvery;
  co_return (co_await Refresh()).map([] { return kRefreshGlobalEvery; });
}

Async<Status> GlobalContext::Refresh() {
  const uint64_t earlier = refreshes_;
  const Result<KeyLocks::Guard> turn = co_await refreshing_.Lock();
  if (!turn) co_return Fail(turn.error());
  if (refreshes_ == earlier) {
    ++refreshes_;
    refreshed_ = co_await ReadCatalog();
  }
  co_return refreshed_;
}

Async<Status> GlobalContext::ReadCatalog() {
  const TimePoint deadline = calls->NewDeadline();
  const Result<Records> read = co_await calls->ReadRecord(calls->layout().CatalogHead(), deadline);
  if (!read) co_return Fail(read.error());
  const Bytes& value = read->records.front().value;
  const Result<CatalogHead> head = value.empty() ? CatalogHead() : Decode<CatalogHead>(value);
  if (!head) co_return Fail(head.error());
  std::map<ReplicaId, TablePtr> now;
  for (const auto& [id, version] : head->global) {
    const auto known = std::ranges::find(tables_, id, [](const auto& each) { return each.second->schema().id; });
    Result<TablePtr> table = known != tables_.end() ? known->second : co_await catalog->FindById(id, deadline);
    const bool is_outdated = table && (*table)->version < version;
    if (is_outdated) table = co_await catalog->Load((*table)->definition.name, deadline);
    if (!table) {
      if (table.error().code == Errc::kNotFound) continue;
      co_return Fail(std::move(table.error()));
    }
    if ((*table)->schema().id == id && IsGlobal(**table)) now[ReplicaOf((*table)->definition)] = *table;
  }
  const bool has_changed = tables_ != now;
  tables_ = std::move(now);
  if (has_changed && on_change_) on_change_();
  co_return Status{};
}

std::vector<TablePtr> GlobalContext::CopyOfAll() const {
  std::vector<TablePtr> copy;
  for (const auto& [id, table] : tables_) copy.push_back(table);
  return copy;
}

// The catalog's copy has a later revision, which passes more fences.
TablePtr GlobalContext::Find(ReplicaId self) const {
  const auto found = tables_.find(self);
  if (found == tables_.end()) return nullptr;
  TablePtr cached = catalog->Cached(found->second->definition.name);
  return cached != nullptr && cached->version == found->second->version ? cached : found->second;
}

Async<Result<Definition>> GlobalContext::ChangeDefinition(TablePtr table, Change change, TimePoint deadline) {
  for (const Definition& known = table->definition;;) {
    const Result<TablePtr> now = co_await catalog->Load(known.name, deadline);
    if (!now) co_return Fail(now.error());
    Definition next = (*now)->definition;
    if (next.schema.id != known.schema.id || ReplicaOf(next) != ReplicaOf(known) || next.state == State::kDeleting)
      co_return Fail(Errc::kNotFound, fmt::format("table {} was deleted, or its replicas have changed", known.name));
    if (Status valid = change(&next); !valid) co_return Fail(std::move(valid.error()));
    Conclude(&next);
    if (Encode(next) == Encode((*now)->definition)) co_return next;
    const bool stays = next.replication && next.state != State::kDeleting;
    if (Status valid = stays ? CheckShared(next.replication->shared, next.schema.key) : Status(); !valid)
      co_return Fail(std::move(valid.error()));
    tables->DrawIds(&next.schema);
    auto stored = co_await catalog->Swap(known.name, SwapDefinition{(*now)->version, std::move(next)}, deadline);
    if (!stored && stored.error().code == Errc::kConflict) continue;
    RefreshSoon();
    if (!stored) co_return Fail(std::move(stored.error()));
    if (!stored->has_value()) co_return Fail(MalformedRecord());
    shard->env.log.Info("table_replicas_changed table={} replicas={}", known.name, ReplicasText(**stored));
    co_return **std::move(stored);
  }
}

// ---- Other sites

Status GlobalContext::CheckTrusts(const std::string& site) const {
  const Sites& sites = shard->sites();
  if (site == sites.name || sites.Lists(kTablesType, site)) return {};
  if (sites.HasRemoved(kTablesType, site))
    return Fail(Errc::kInvalidArgument, fmt::format("site {} has removed site {} for good", sites.name, site));
  return Fail(
      Errc::kInvalidArgument,
      fmt::format("site {} does not share tables with site {:.64}: name both in dynamoctl type share tables, or "
                  "in spec.sites.types.tables",
                  sites.name, site));
}

Async<Result<Bytes>> GlobalContext::Send(std::string site, Bytes call, TimePoint deadline, SiteLinks::Lane lane,
                                         size_t reply_max) {
  if (Status trusts = CheckTrusts(site); !trusts) co_return Fail(std::move(trusts.error()));
  peer::Request request;
  request.mutable_site_table_call()->set_call(std::move(call));
  const Duration timeout = std::clamp<Duration>(deadline - shard->Now(), Duration(1), shard->config->site_timeout);
  Result<peer::SiteTableReply> answer =
      co_await Expect<peer::SiteTableReply>(links->Ask(site, lane, std::move(request), timeout));
  if (answer && answer->error().empty() && answer->reply().size() <= reply_max)
    co_return std::move(*answer->mutable_reply());
  const std::string& why = answer ? answer->error() : answer.error().message;
  co_return Fail(CodeOfOtherSite(answer ? answer->code() : 0),
                 fmt::format("site {}: {}", site, ReplaceInvalidUtf8(why.substr(0, kErrorBytesMax))));
}

MemoryQuota& GlobalContext::RoomOf(const std::string& site) {
  return rooms_
      .try_emplace(site, shard->env.scope, shard->env.clock, kBatchesBytesMax, shard->config->headroom,
                   Headroom::Rank::kRequests)
      .first->second;
}

GlobalContext::Counters GlobalContext::CountersOf(const std::string& site) const {
  Metrics& metrics = *shard->env.metrics;
  return {metrics.counter("dynamo_table_replica_sent_items_total",
                          "Number of items and deletions of global tables that another site has accepted.",
                          {{"site", site}}),
          metrics.counter("dynamo_table_replica_walked_pages_total",
                          "Number of pages of global tables that were copied to another site, or found equal there.",
                          {{"site", site}})};
}

}  // namespace dynamo::table
