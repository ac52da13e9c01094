// The two to five sites of one seed: each has the faults of an ordinary run, links fail, and sites are drained.
#pragma once

#include "tests/sim/cluster/run.h"
#include "tests/sim/cluster/site_group.h"

namespace dynamo::sim {

class FaultySites : public SiteGroup {
 public:
  FaultySites(uint64_t seed, const RunOptions& options);

  // `adjust` may change the plan of each site.
  Status Create(const std::function<void(const std::string&, Plan*)>& adjust = nullptr);
  std::string AnyOf(const SiteNames& among);
  // A failure is a violation of the property.
  bool Require(const char* property, const Status& status);

  // From now on, messages between sites may be lost or repeated.
  void DisturbLinks();
  // Call it five times a second. Cuts or heals links, drains a site, or restarts a node.
  void StrikeSometimes();
  // Ends all faults. False: that has caused a violation.
  bool Heal(const SiteNames& live);
  // Empty: the members and rings of these sites are at rest.
  std::string WhyMoving(const SiteNames& live);
  // Adds the counts of faults and events.
  RunResult Conclude();

  Rng rng;
  const bool clocks_are_right = rng.Chance(0.8);
  std::function<void(const std::string&)> say;  // May be empty.
  std::map<std::string, Chaos> chaos;
  SiteNames ring_changes;
  RunResult result;

 private:
  const RunOptions options_;
  double strikes_ = 0;
};

}  // namespace dynamo::sim
