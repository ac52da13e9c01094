#include "node/service/sites/site_reaper.h"

#include "node/env/async/task_group.h"
#include "node/protocol/reap_messages.h"

namespace dynamo {
namespace {

// The indices, below `count`, that have passed at all sites.
std::vector<uint32_t> PassedEverywhere(const std::map<std::string, peer::SiteStepDone>& answers, uint32_t count) {
  std::vector<uint32_t> passed;
  for (uint32_t item = 0; item < count && !answers.empty(); ++item) {
    const auto has = [item](const auto& answer) {
      return std::binary_search(answer.second.passed().begin(), answer.second.passed().end(), item);
    };
    if (std::ranges::all_of(answers, has)) passed.push_back(item);
  }
  return passed;
}

}  // namespace

SiteReaper::SiteReaper(LocalShard* shard, Reaper* reaper, SiteLinks* links, SiteSenders* senders)
    : shard_(shard), reaper_(reaper), links_(links), senders_(senders) {
  reaper->lead_of = std::bind_front(&SiteReaper::LeadOf, this);
  reaper->time_at_all_sites = std::bind_front(&SiteReaper::TimeAtAllSites, this);
  reaper->reap_at_all_sites = std::bind_front(&SiteReaper::Lead, this);
  shard->peer_handlers.Add(shard->env.scope, this, &SiteReaper::OnStep);
}

bool SiteReaper::ReachesAll(const std::string& type) const {
  return std::ranges::all_of(shard_->sites().types.at(type).listed, [&](const std::string& site) {
    return links_->reachable.contains(site) && shard_->sites().Flows(type, site);
  });
}

// The steady clock carries a site's time through a cut.
WallMicros SiteReaper::TimeAtAllSites(const std::string& type) const {
  constexpr Duration kApartMax = std::chrono::minutes(1);
  WallMicros least = UINT64_MAX;
  for (const std::string& site : shard_->sites().types.at(type).listed) {
    const auto clock = links_->clocks.find(site);
    if (clock == links_->clocks.end()) return 0;
    const auto [shown, at] = clock->second;
    least = std::min(least, shown + AgeOf(at, shard_->Now() + kApartMax));
  }
  return least;
}

Reaper::Lead SiteReaper::LeadOf(const std::string& type) const {
  const Sharing* sharing = shard_->sites().SharingOf(type);
  if (sharing == nullptr) return Reaper::Lead::kThisSite;
  if (shard_->CorrectedWallTime() > TimeAtAllSites(type)) return Reaper::Lead::kClockAhead;
  if (*sharing->listed.begin() < shard_->sites().name) return Reaper::Lead::kOtherSite;
  return ReachesAll(type) ? Reaper::Lead::kThisSite : Reaper::Lead::kNone;
}

Async<bool> SiteReaper::Lead(SharedRange range, ReapItems items) {
  const SiteNames sites = shard_->sites().ListOf(range.type);
  // `proof(site, other)`: what `site` is told about `other`.
  const auto steps = [&](peer::SiteStep::Kind kind, const ReapItems& some, auto proof) {
    Steps all;
    for (const std::string& site : sites) {
      peer::SiteStep& step = all[site];
      step.mutable_range()->set_partition(range.partition);
      step.set_type(range.type);
      step.set_kind(kind);
      step.mutable_sites()->Add(sites.begin(), sites.end());
      step.set_clock(shard_->hybrid_clock.last());
      ToProto(some, step.mutable_keys(), step.mutable_vectors());
      for (const std::string& other : sites) {
        if (other != site) ToProto(SiteProofs{{other, proof(site, other)}}, step.mutable_proofs());
      }
    }
    return all;
  };
  Steps next = steps(peer::SiteStep::ASK, {}, [](auto&, auto&) { return SiteProof(); });
  Answers asked = co_await RunEverywhere(std::move(next));
  if (asked.empty()) co_return false;

  next = steps(peer::SiteStep::PROVE, items, [&](auto& site, auto& other) {
    return SiteProof{.proved = ProofsOf(asked[other].proofs())[site].needed};
  });
  Answers proved = co_await RunEverywhere(std::move(next));
  const ReapItems passed = items.At(PassedEverywhere(proved, items.size()));
  Answers reaped;
  if (!passed.empty()) {
    next = steps(peer::SiteStep::REAP, passed,
                 [&](auto&, auto& other) { return SiteProof{.needed = proved[other].proof()}; });
    reaped = co_await RunEverywhere(std::move(next));
  }
  if (!proved.empty() && passed.objects.size() < items.objects.size()) CompareSoon(range);
  co_return PassedEverywhere(reaped, passed.size()).size() == items.size();
}

Async<SiteReaper::Answers> SiteReaper::RunEverywhere(Steps steps) {
  std::vector<Async<Result<peer::SiteStepDone>>> calls;
  for (auto& [site, step] : steps) {
    const bool here = site == shard_->sites().name;
    if (!here && !shard_->sites().Flows(step.type(), site)) co_return Answers();
    calls.push_back(
        here ? OnStep(std::move(step))
             : Expect<peer::SiteStepDone>(links_->Ask(site, SiteLinks::Lane::kBulk, AsRequest(std::move(step)))));
  }
  auto results = co_await AwaitAll(shard_->env.scope, std::move(calls));
  Answers answers;
  for (const auto& [site, step] : steps) {
    Result<peer::SiteStepDone>& done = results[answers.size()];
    if (!done) {
      shard_->env.log.Debug("reap_abandoned site={} reason={}", site, done.error().message);
      co_return Answers();
    }
    answers[site] = *std::move(done);
  }
  co_return answers;
}

Async<Result<peer::Response>> SiteReaper::RunAtFirstOwner(std::string leader, peer::SiteStep step) {
  SiteNames third = shard_->sites().ListOf(step.type());
  third.erase(leader);
  third.erase(shard_->sites().name);
  if (step.kind() != peer::SiteStep::REAP) third.clear();
  for (const std::string& site : third) {
    if (Status made = co_await ConfirmProof(site, step); !made) co_return Fail(std::move(made.error()));
  }
  const NodeId first = PreferenceListOf(*shard_, {step.range().partition(), step.type()}).owners.front();
  co_return co_await AskMember(shard_, first, AsRequest(std::move(step)), shard_->Now() + shard_->config->site_timeout);
}

// Rule 16.
Async<Status> SiteReaper::ConfirmProof(std::string site, peer::SiteStep step) {
  const uint64_t needed = ProofsOf(step.proofs())[site].needed;
  step.set_kind(peer::SiteStep::ASK);
  step.clear_keys();
  step.clear_vectors();
  const auto asked =
      co_await Expect<peer::SiteStepDone>(links_->Ask(site, SiteLinks::Lane::kBulk, AsRequest(std::move(step))));
  if (!asked) co_return Fail(asked.error());
  if (ProofsOf(asked->proofs())[shard_->sites().name].proved >= needed) co_return Status{};
  co_return Fail(Errc::kConflict, "site " + site + " has not made the proof that the step names");
}

Status SiteReaper::CheckStep(const SharedRange& range, const peer::SiteStep& step) const {
  if (Status owns = CheckOwnsShared(*shard_, range); !owns) return owns;
  // Rule 10.
  if (SiteNames(step.sites().begin(), step.sites().end()) != shard_->sites().ListOf(range.type) ||
      !ReachesAll(range.type))
    return Fail(Errc::kConflict, "the sites list different sites, or do not all reach each other");
  if (!reaper_->MayBegin()) return Fail(Errc::kConflict, "a member is down, members change, or reaping is off");
  return {};
}

Async<Result<peer::SiteStepDone>> SiteReaper::OnStep(peer::SiteStep step) {
  const SharedRange range{step.range().partition(), step.type()};
  if (Status may = CheckStep(range, step); !may) co_return Fail(std::move(may.error()));
  peer::SiteStepDone done;
  ToProto(shard_->generations.ProofsOf(range.partition), done.mutable_proofs());
  if (step.kind() == peer::SiteStep::ASK) co_return done;

  const Result<ReapItems> items =
      ItemsToReap(step.keys(), step.vectors(), range.partition, shard_->topology().partitions);
  if (!items || items->ByType()[range.type].size() != items->size())
    co_return Fail(Errc::kInvalidArgument, "reap: the keys are not all of the named partition and bucket type");
  // The round passes the time on to all members.
  if (!shard_->hybrid_clock.Observe(step.clock()))
    co_return Fail(Errc::kConflict, "the clocks of the sites are too far apart");
  Reaper::SiteStep part{step.kind() != peer::SiteStep::REAP, {}};
  SiteProofs given = ProofsOf(step.proofs());
  for (const std::string& site : shard_->sites().types.at(range.type).listed)
    part.proofs[site] = {given[site].proved, part.only_proves ? 0 : given[site].needed};
  const Reaper::Passed passed = co_await reaper_->RunStep(ReplicasOf(*shard_, range), *items, part);
  if (part.only_proves) {
    leftovers_.Add(*items);
  } else {
    leftovers_.OnRemoved(items->At(passed.items));
  }
  done.set_proof(passed.proof);
  done.mutable_passed()->Add(passed.items.begin(), passed.items.end());
  co_return done;
}

void SiteReaper::CompareSoon(const SharedRange& range) {
  for (auto& [site, sender] : *senders_) sender.OpenGap(range, kNoneMissing);
}

}  // namespace dynamo
