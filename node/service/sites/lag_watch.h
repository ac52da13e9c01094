// Knows for each other site the time before which all that this site has acknowledged is there. On shard 0.
//
// The first member that is up asks all members for their oldest unsent write, and the others ask that member. The time
// stands still while a member is silent, until comparisons have stood in for that member's queues.
#pragma once

#include "node/service/sites/replica_lags.h"
#include "node/service/sites/shard_sites.h"

namespace dynamo {

class LagWatch {
 public:
  explicit LagWatch(ShardSites* first_shard);

  // Ends with the shard's scope.
  Async<> Run();
  // `of_all`: the members are asked now; otherwise the result may be a second old. Returns gaps and errors.
  Async<peer::LagReport> Refresh(bool of_all);
  // As of `asked`. nullopt: unknown.
  std::optional<Duration> LagOf(const std::string& site, TimePoint asked);
  const ReplicaLags& replicas() const { return replicas_; }

 private:
  struct Progress {
    uint64_t since = 0;  // As in OtherSite.
    TimePoint through = kSinceEver;
    WallMicros stored = 0;  // By an earlier run. It depends on wall clocks, so other members are not told.
  };
  struct Silence {
    TimePoint since;  // Or since the member's last write.
    std::optional<TimePoint> gaps_opened = {};
  };

  Progress& ProgressOf(const std::string& site);
  // With the global tables.
  TimePoint ThroughOf(const std::string& site);
  Async<> SurveyReplicas();
  bool IsCurrent(const peer::LagReport& report) const;
  void Learn(const peer::LagReport& report, TimePoint asked);
  Async<Result<peer::LagReport>> OnLagGet(peer::LagGet get);
  Async<peer::LagReport> AskAll();
  // Whether this node's gaps had stood for all that these members may have left unsent, when the reports were `asked`
  // for.
  bool StandsInFor(const std::set<NodeId>& silent, const std::vector<peer::LagReport>& reports, TimePoint asked);
  void Complete(peer::LagReport* report, TimePoint now);
  Async<> Load();
  Async<> Store();
  void SetMetrics(TimePoint asked);

  ShardSites* sites_;
  LocalShard* shard_;
  const TimePoint started_;
  std::map<std::string, Progress> progress_;
  std::map<NodeId, Silence> silent_;
  ReplicaLags replicas_;
};

}  // namespace dynamo
