#include "node/service/backup/restored_sites.h"

#include "node/env/async/task_group.h"

namespace dynamo {

void RestoredSites::Choose(std::set<std::string> types) {
  const Sites& sites = sites_->shard->sites();
  types_ = std::move(types);
  types_.erase(kTablesType);  // A restored table has no replicas.
  chosen_.clear();
  for (const std::string& type : types_) chosen_.merge(sites.ListOf(type));
  chosen_.erase(sites.name);
}

Async<Result<peer::SiteHeld>> RestoredSites::Ask(const std::string& site, LeaseRequest request) {
  if (auto* release = std::get_if<LeaseRequest::Release>(&request.kind)) release->result.reset();
  return Expect<peer::SiteHeld>(
      sites_->links.Ask(site, SiteLinks::Lane::kWrites, AsRequest(EncodeLeaseRequest(request))));
}

// The caller holds this site's members already. So of two restores, at least one finds the other.
Async<Status> RestoredSites::Admit(uint64_t run, ClusterId origin) {
  if (sites_->shard->sites().name.empty() || types_.empty()) co_return Status{};
  for (const std::string& type : types_) {
    if (Status open = sites_->shard->sites().CheckWritable(type); !open) co_return open;
  }
  const LeaseRequest query{run, LeaseRequest::Query()};
  for (const std::string& site : SiteNames(chosen_)) {
    const WallMicros asked = sites_->shard->env.clock->WallNow();
    const Result<peer::SiteHeld> held = co_await Ask(site, query);
    if (!held)
      co_return Fail(Errc::kUnavailable,
                     fmt::format("a restore of shared bucket types needs site {}: {}", site, held.error().message));
    if (std::ranges::any_of(held->members(), &peer::RestoreHeld::other_run))
      co_return Fail(
          Errc::kConflict,
          fmt::format("site {} takes part in another restore, or in one that was interrupted within the last hour",
                      site));
    // The restore would move the timestamps of all sites towards the fastest clock.
    const auto apart_max = static_cast<uint64_t>(sites_->shard->config->membership.clock_ahead_max.count());
    const auto is_apart = [&](const peer::RestoreHeld& member) {
      return !member.begun() && (member.wall_us() + apart_max < asked ||
                                 member.wall_us() > sites_->shard->env.clock->WallNow() + apart_max);
    };
    if (!held->members().empty() && std::ranges::all_of(held->members(), is_apart))
      co_return Fail(
          Errc::kConflict,
          fmt::format("the clocks of site {} and of this site are more than {} s apart; correct them before a restore",
                      site, apart_max / 1'000'000));
  }
  // Rules 12 and 15.
  if (origin == sites_->shard->topology().cluster) origin = {};
  TopologyChange change{{}, {}, NoteOfSites{.restored = types_, .restored_from = origin}};
  co_return (co_await sites_->change_topology(std::move(change))).map([](uint64_t) {});
}

Async<std::vector<Result<peer::RestoreHeld>>> RestoredSites::Hold(LeaseRequest request) {
  std::vector<Async<Result<peer::SiteHeld>>> calls;
  for (const std::string& site : chosen_) calls.push_back(Ask(site, request));
  const auto sites = co_await AwaitAll(sites_->shard->env.scope, std::move(calls));
  std::vector<Result<peer::RestoreHeld>> members;
  for (const Result<peer::SiteHeld>& site : sites) {
    if (site) members.insert(members.end(), site->members().begin(), site->members().end());
    if (!site || !site->all()) members.emplace_back(Fail(Errc::kUnavailable, "a member of another site is silent"));
  }
  co_return members;
}

Async<Status> RestoredSites::AwaitTheirWrites(const bool* cancelled) {
  LocalShard* const shard = sites_->shard;
  const TimePoint began = shard->Now();
  for (const std::string& site : SiteNames(chosen_)) {
    while (contacts_->ReceivedThrough(site) < began && !*cancelled) {
      if (shard->Now() > began + std::chrono::minutes(5))
        co_return Fail(Errc::kTimeout, fmt::format("site {} has not sent its earlier writes within five minutes, so "
                                                   "nothing was restored; see dynamoctl site status there",
                                                   site));
      co_await shard->env.Sleep(std::chrono::seconds(1));
    }
  }
  co_return Status{};
}

}  // namespace dynamo
