// Removes the tombstones of shared bucket types in three steps: ask, prove and reap. The first owner at a type's first
// site leads them. See docs/dev/sites.md.
#pragma once

#include "node/service/reap/reaper.h"
#include "node/service/sites/reap_leftovers.h"

namespace dynamo {

class SiteReaper {
 public:
  // All outlive it. From now on `reaper` leaves shared types to it.
  SiteReaper(LocalShard* shard, Reaper* reaper, SiteLinks* links, SiteSenders* senders);

  // Has this site's first owner run the step that the site `leader` has sent.
  Async<Result<peer::Response>> RunAtFirstOwner(std::string leader, peer::SiteStep step);

 private:
  using Steps = std::map<std::string, peer::SiteStep>;
  using Answers = std::map<std::string, peer::SiteStepDone>;

  bool ReachesAll(const std::string& type) const;
  WallMicros TimeAtAllSites(const std::string& type) const;
  Reaper::Lead LeadOf(const std::string& type) const;
  Async<bool> Lead(SharedRange range, ReapItems items);
  // Empty unless all sites answer.
  Async<Answers> RunEverywhere(Steps steps);
  Async<Result<peer::SiteStepDone>> OnStep(peer::SiteStep step);
  // Asks the site whether it has made the proof that the step names.
  Async<Status> ConfirmProof(std::string site, peer::SiteStep step);
  Status CheckStep(const SharedRange& range, const peer::SiteStep& step) const;
  // Only a tombstone that all sites have can be removed.
  void CompareSoon(const SharedRange& range);

  LocalShard* shard_;
  Reaper* reaper_;
  SiteLinks* links_;
  SiteSenders* senders_;
  ReapLeftovers leftovers_{shard_, senders_};
};

}  // namespace dynamo
