#include "tests/sim/cluster/faulty_sites.h"

#include <fmt/format.h>

#include "tests/sim/cluster/ring_watch.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;

Plan DrawSite(Rng rng, bool clocks_are_right) {
  using enum FaultKind;
  Plan plan = DrawPlan(rng.Fork());
  DrawRareFaults(rng.Fork(), &plan);
  ChaosPlan& chaos = plan.chaos;
  SimClusterConfig& cluster = plan.cluster = {};
  cluster.nodes = rng.Between(1, 5);
  cluster.n_val = static_cast<uint32_t>(std::min<size_t>(cluster.nodes, rng.Chance(0.7) ? 3 : rng.Between(1, 5)));
  cluster.shards = rng.Chance(0.3) ? 2 : 1;
  cluster.partitions = 8;
  cluster.disk.sync_max = rng.Chance(0.7) ? 2ms : 20ms;
  ServiceConfig& service = cluster.service;
  service.anti_entropy_interval = rng.Chance(0.5) ? 5s : 20s;
  if (service.anti_entropy_interval == 5s) service.journal_bytes_min = 500;
  service.reap_interval = rng.Chance(0.5) ? 500ms : 3s;
  service.reap_age_min = 0s;
  service.reap_vclock_entries_max = 2;
  service.departure_grace = 100ms;
  service.site_timeout = 3s;
  if (cluster.shards > 1) service.background_page_bytes = 1;
  service.site_member_wait = 2s;
  service.site_compare_interval = 40s;
  if (rng.Chance(0.5)) service.site_queue_bytes_max = 1000;
  // Rounds need all members of all sites, so half of the sites are calm.
  const bool calm = rng.Chance(0.5);
  for (int i = 0; i < kFaultKinds; ++i) {
    const auto kind = static_cast<FaultKind>(i);
    const bool of_clock = kind == kSkew || kind == kJump || kind == kBackwards || kind == kDrift;
    const bool needs_members = IsRingChange(kind) || kind == kPartition || kind == kOneWay || kind == kPartial ||
                               kind == kHalfOpen || kind == kClog || kind == kDiskSwap || kind == kMove;
    chaos.enabled[i] &=
        !calm && kind != kWrongYear && !(of_clock && clocks_are_right) && !(needs_members && cluster.nodes < 3);
  }
  chaos.between_max /= 2;
  chaos.skew_max = 10s;
  // Only then is a lost member replaced.
  chaos.disks_hurt_max = chaos.ChangesRing() && cluster.n_val >= 3 ? 1 : 0;
  plan.AddSpares();
  return plan;
}

}  // namespace

FaultySites::FaultySites(uint64_t seed, const RunOptions& options)
    : SiteGroup(seed), rng(world.MakeRng("sites")), options_(options) {
  SimClusterConfig unused;
  say = Instrument(options, &world, &unused);
  result.seed = seed;
  result.kind = RunKind::kSites;
}

Status FaultySites::Create(const std::function<void(const std::string&, Plan*)>& adjust) {
  network.delay = Duration(rng.Between(10'000, 100'000));
  for (int64_t left = rng.Chance(0.8) ? rng.Between(2, 3) : rng.Between(4, 5); left > 0; --left) {
    Plan plan = DrawSite(rng.Fork(), clocks_are_right);
    const std::string site(1, static_cast<char>('a' + chaos.size()));
    if (adjust) adjust(site, &plan);
    result.plan = plan;
    RunOptions options = options_;
    if (options.say)
      options.say = [all = options.say, site](const std::string& line) { all(line + " [" + site + "]"); };
    const auto say_here = Instrument(options, &world, &plan.cluster);
    if (say_here) say_here(Describe(plan));
    if (Status added = Add(plan.cluster); !added) return added;
    if (plan.chaos.ChangesRing()) ring_changes.insert(site);
    chaos.try_emplace(site, &sites.at(site), plan.chaos, say_here);
  }
  return {};
}

std::string FaultySites::AnyOf(const SiteNames& among) {
  return *std::next(among.begin(), rng.Between(0, std::ssize(among) - 1));
}

bool FaultySites::Require(const char* property, const Status& status) {
  if (!status) result.violations.push_back({property, "", status.error().message});
  return status.has_value();
}

void FaultySites::DisturbLinks() {
  network.drop = rng.Chance(0.3) ? 0.02 : 0;
  network.repeat = rng.Chance(0.6) ? 0.2 : 0;
  strikes_ = rng.Chance(0.5) ? 0.02 : 0.15;
}

void FaultySites::StrikeSometimes() {
  if (!rng.Chance(strikes_)) return;
  const std::string one = AnyOf(names()), other = AnyOf(names());
  const uint64_t kind = rng.Below(8);
  if (say) say(fmt::format("fault {} of sites {} and {}", kind, one, other));
  if (kind != 3 && kind != 4) ++result.faults.strikes;
  if (kind < 3) network.cuts.insert({one, other});
  if (kind < 2) network.cuts.insert({other, one});
  if (kind == 3 || kind == 4) network.cuts.clear();
  if (kind == 5) {
    Decide(one, ChangeSites{ChangeSites::Kind::kDrain});
    Decide(one, ChangeSites{ChangeSites::Kind::kResume}, 2s);
  }
  SimNode& node = sites.at(one).node(AnyMember(one));
  if (kind < 6 || !node.started() || node.paused()) return;
  kind == 6 ? node.Stop() : node.Crash();
  node.Start();
}

bool FaultySites::Heal(const SiteNames& live) {
  network.cuts.clear();
  network.drop = network.repeat = 0;
  for (auto& [site, faults] : chaos) faults.Heal();
  if (!Require("P15", AwaitDecisions())) return false;
  for (const std::string& site : live) Decide(site, ChangeSites{ChangeSites::Kind::kResume});
  // Until all expiries are due.
  world.RunFor(20s);
  return Require("P15", AwaitDecisions());
}

std::string FaultySites::WhyMoving(const SiteNames& live) {
  for (const std::string& site : live) {
    if (!chaos.at(site).changes_ended() || !sites.at(site).IsWhole()) return site + ": nodes hang";
    if (std::string why = WhyRingMoves(sites.at(site)); !why.empty()) return why.insert(0, site + ": ");
  }
  return "";
}

RunResult FaultySites::Conclude() {
  for (auto& [site, faults] : chaos)
    std::ranges::transform(result.faults.fired, faults.counts().fired, result.faults.fired.begin(), std::plus());
  CountEvents(sites.at("a"), &result);
  return result;
}

}  // namespace dynamo::sim
