#include "node/service/sites/lag_watch.h"

#include <fmt/ranges.h>

#include "node/protocol/protocol_versions.h"

namespace dynamo {
namespace {

constexpr char kKeyOfLags[] = "sites/lag";

// What the shards of a node answer for.
struct Unsent {
  struct Site {
    TimePoint oldest = kNoneMissing;
    uint32_t gaps = 0;
    std::string error;
  };
  std::map<std::string, Site> sites;
  std::map<NodeId, TimePoint> last_from;
  std::set<TopologyVersion> versions;
};

void AddUnsent(ShardSites* of, Unsent* sum) {
  const LocalShard& shard = *of->shard;
  sum->versions.insert(shard.topology().version);
  for (auto& [name, sender] : of->senders) {
    Unsent::Site& site = sum->sites[name];
    // At a drained site, a lag of zero also says that no further write will be acknowledged.
    site.oldest = shard.sites().drained && shard.cross_site_writes.undecided > 0
                      ? kSinceEver
                      : std::min(site.oldest, sender.Oldest());
    site.gaps += sender.gaps().Partitions();
    if (site.error.empty()) site.error = sender.RecentError();
  }
  for (auto& [member, last] : sum->last_from) {
    if (shard.cross_site_writes.last_from.contains(member))
      last = std::max(last, shard.cross_site_writes.last_from.at(member));
  }
}

}  // namespace

LagWatch::LagWatch(ShardSites* first_shard) : sites_(first_shard), shard_(first_shard->shard), started_(shard_->Now()) {
  shard_->peer_handlers.Add(shard_->env.scope, this, &LagWatch::OnLagGet);
}

Async<> LagWatch::Run() {
  constexpr uint64_t kStoredEvery = 10;
  co_await Load();
  for (uint64_t round = 1;; ++round) {
    const TimePoint asked = shard_->Now();
    co_await Refresh(/*of_all=*/false);
    SetMetrics(asked);
    if (round % kStoredEvery == 0) co_await Store();
    co_await shard_->env.Sleep(std::chrono::seconds(1));
  }
}

LagWatch::Progress& LagWatch::ProgressOf(const std::string& site) {
  const auto other = shard_->sites().others.find(site);
  Progress& progress = progress_[site];
  if (other != shard_->sites().others.end() && progress.since != other->second.since) progress = {other->second.since};
  return progress;
}

TimePoint LagWatch::ThroughOf(const std::string& site) {
  const TimePoint of_types = ProgressOf(site).through;
  return shard_->sites().Lists(kTablesType, site) ? std::min(of_types, replicas_.ThroughOf(site)) : of_types;
}

Async<> LagWatch::SurveyReplicas() {
  if (!HasSharedTables(shard_->topology())) co_return;
  const TimePoint asked = shard_->Now();
  const Result<peer::LagReport::Replicas> replicas = co_await sites_->survey_replicas();
  replicas ? replicas_.Learn(*replicas, asked) : replicas_.OnFailure(replicas.error());
}

std::optional<Duration> LagWatch::LagOf(const std::string& site, TimePoint asked) {
  if (shard_->sites().TypesWith(site).empty()) return Duration(0);
  const Progress& progress = ProgressOf(site);
  if (const TimePoint through = ThroughOf(site); through != kSinceEver) return Duration(AgeOf(through, asked));
  const WallMicros now = shard_->CorrectedWallTime();
  if (progress.stored == 0 || now <= progress.stored) return std::nullopt;
  return std::max(Duration(now - progress.stored), shard_->Now() - started_);
}

bool LagWatch::IsCurrent(const peer::LagReport& report) const {
  return TopologyVersion{report.generation(), report.epoch()} == shard_->topology().version;
}

// The report is from after `asked`, so the time errs toward the past.
void LagWatch::Learn(const peer::LagReport& report, TimePoint asked) {
  for (const peer::LagReport::Site& site : report.sites()) {
    TimePoint& through = ProgressOf(site.name()).through;
    through = std::max(through, TimeOfAge(site.lag(), asked));
  }
  if (report.has_replicas()) replicas_.Learn(report.replicas(), asked);
}

void LagWatch::Complete(peer::LagReport* report, TimePoint now) {
  report->set_generation(shard_->topology().version.generation);
  report->set_epoch(shard_->epoch());
  for (peer::LagReport::Site& site : *report->mutable_sites())
    site.set_lag(AgeOf(ProgressOf(site.name()).through, now));
  replicas_.AddTo(report, now);
}

Async<peer::LagReport> LagWatch::Refresh(bool of_all) {
  const std::vector<NodeId> members = shard_->topology().MemberIds();
  const auto first = std::ranges::find_if(members, [this](NodeId member) { return shard_->IsUp(member); });
  if (first != members.end() && *first != shard_->self) {
    const TimePoint asked = shard_->Now();
    peer::LagGet get;
    get.set_of_all(of_all);
    auto report = co_await shard_->peers.Call<peer::LagReport>(
        *first, get, shard_->ReplicaDeadline() + shard_->config->replica_timeout);
    if (report && IsCurrent(*report)) {
      Learn(*report, asked);
      silent_.clear();
      co_return *std::move(report);
    }
  }
  co_return co_await AskAll();
}

Async<Result<peer::LagReport>> LagWatch::OnLagGet(peer::LagGet get) {
  if (Status serving = shard_->CheckServing(); !serving) co_return Fail(std::move(serving.error()));
  if (get.of_all()) co_return co_await AskAll();
  Unsent start;
  for (const NodeId member : shard_->topology().MemberIds()) start.last_from[member] = started_;
  const Result<Unsent> unsent = co_await sites_->Fold<Unsent>(std::move(start), AddUnsent);
  if (!unsent) co_return Fail(unsent.error());
  if (unsent->versions != std::set{shard_->topology().version})
    co_return Fail(Errc::kUnavailable, "the topology is changing");
  peer::LagReport report;
  for (const auto& [name, of_site] : unsent->sites) {
    peer::LagReport::Site* site = report.add_sites();
    site->set_name(name);
    // Zero means that nothing is left.
    site->set_own(std::max<uint64_t>(of_site.oldest == kNoneMissing ? 0 : 1, AgeOf(of_site.oldest, shard_->Now())));
    site->set_gaps(of_site.gaps);
    site->set_error(of_site.error);
  }
  for (const auto& [member, last] : unsent->last_from) {
    peer::LagReport::Writer* writer = report.add_writers();
    writer->set_member(member.value);
    writer->set_age(AgeOf(last, shard_->Now()));
  }
  Complete(&report, shard_->Now());
  co_return report;
}

Async<peer::LagReport> LagWatch::AskAll() {
  const TimePoint asked = shard_->Now();
  const std::shared_ptr<const Topology> topology = shard_->view()->topology;
  const std::vector<NodeId> members = topology->MemberIds();
  const auto answers = co_await AskMembers(shard_, members, AsRequest(peer::LagGet()), shard_->ReplicaDeadline());
  std::vector<peer::LagReport> reports;
  std::set<NodeId> silent;
  std::set<std::string> names;
  for (size_t i = 0; i < members.size(); ++i) {
    if (answers[i] && IsCurrent(answers[i]->lag_report())) {
      Learn(reports.emplace_back(answers[i]->lag_report()), asked);
    } else {
      silent.insert(members[i]);
      names.insert(topology->Find(members[i])->name);
    }
  }
  const bool covered = StandsInFor(silent, reports, asked);
  peer::LagReport sum;
  for (const std::string& name : topology->sites.Remaining()) {
    peer::LagReport::Site* site = sum.add_sites();
    site->set_name(name);
    if (!covered)
      site->set_error(
          fmt::format("members of this site do not report what they have yet to send: {}", fmt::join(names, ", ")));
    for (const peer::LagReport& report : reports) {
      const auto of_member = std::ranges::find(report.sites(), name, &peer::LagReport::Site::name);
      if (of_member == report.sites().end()) continue;
      site->set_own(std::max(site->own(), of_member->own()));
      site->set_gaps(std::max(site->gaps(), of_member->gaps()));
      if (site->error().empty()) site->set_error(of_member->error());
    }
    site->set_lag(site->own());
  }
  if (covered && topology->version == shard_->topology().version) Learn(sum, asked);
  co_await SurveyReplicas();
  Complete(&sum, asked);
  co_return sum;
}

bool LagWatch::StandsInFor(const std::set<NodeId>& silent, const std::vector<peer::LagReport>& reports,
                           TimePoint asked) {
  std::erase_if(silent_, [&silent](const auto& member) { return !silent.contains(member.first); });
  if (silent.empty()) return true;
  const TimePoint now = shard_->Now();
  for (const NodeId member : silent) silent_.try_emplace(member, Silence{now});
  // So many could acknowledge writes among themselves. Fewer need a member that has reported.
  if (silent.size() >= FewestSharedCopies(shard_->topology()) || silent.contains(shard_->self) || shard_->removed())
    return false;
  for (const peer::LagReport& report : reports) {
    for (const peer::LagReport::Writer& writer : report.writers()) {
      const auto member = silent_.find(NodeId{writer.member()});
      if (member != silent_.end()) member->second.since = std::max(member->second.since, TimeOfAge(writer.age(), now));
    }
  }
  const auto lacks_gaps = [](const auto& member) { return member.second.gaps_opened <= member.second.since; };
  if (std::ranges::none_of(silent_, lacks_gaps))
    return std::ranges::all_of(silent_, [asked](const auto& member) { return member.second.gaps_opened < asked; });
  if (std::ranges::any_of(
          silent_, [&](const auto& member) { return now < member.second.since + shard_->config->site_member_wait; }))
    return false;
  // The shards do that before they report again.
  sites_->PostToAll([](ShardSites* there) {
    for (auto& [site, sender] : there->senders) sender.OpenAllGaps(kSinceEver);
  });
  for (auto& [member, silence] : silent_) silence.gaps_opened = now;
  return false;
}

Async<> LagWatch::Load() {
  const auto stored = co_await shard_->env.storage->Get(ColumnFamily::kMeta, kKeyOfLags);
  if (!stored || !*stored) co_return;
  for (ByteReader in(**stored); in.ok() && !in.at_end();) {
    Progress& progress = ProgressOf(std::string(in.String()));
    const uint64_t since = in.U64(), through = in.U64();
    if (in.ok() && since == progress.since) progress.stored = through;
  }
}

Async<> LagWatch::Store() {
  WriteOps ops{{WriteOp::Kind::kPut, ColumnFamily::kMeta, kKeyOfLags, {}}};
  ByteWriter out(&ops.front().value);
  for (const std::string& site : shard_->sites().Remaining()) {
    const Progress& progress = ProgressOf(site);
    out.String(site);
    out.U64(progress.since);
    const TimePoint through = ThroughOf(site);
    out.U64(through == kSinceEver ? progress.stored : shard_->CorrectedWallTime() - AgeOf(through, shard_->Now()));
  }
  // An older time is true as well.
  static_cast<void>(co_await shard_->env.storage->Write(std::move(ops)));
}

void LagWatch::SetMetrics(TimePoint asked) {
  Metrics& metrics = *shard_->env.metrics;
  metrics.gauge("dynamo_site_drained", "1 while this site is drained.").Set(shard_->sites().drained ? 1 : 0);
  metrics.gauge("dynamo_table_stale_replicas", "Number of global tables whose replica at this site is stale.")
      .Set(replicas_.StaleHere());
  for (const auto& [site, sender] : sites_->senders) {
    const std::optional<Duration> lag = LagOf(site, asked);
    metrics
        .gauge("dynamo_site_lag_seconds",
               "What this site has acknowledged longer ago is on a majority of N disks at the other site.",
               {{"site", site}})
        .Set(lag.value_or(Duration(shard_->CorrectedWallTime())) / std::chrono::seconds(1));
    metrics
        .gauge("dynamo_site_seeding", "1 until the other site has all that was written before a type was shared.",
               {{"site", site}})
        .Set(lag ? 0 : 1);
  }
}

}  // namespace dynamo
