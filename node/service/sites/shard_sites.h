// One shard's part in the replication between sites: connects its classes, and opens the gaps of rule 3 that starts and
// topologies cause. Nothing runs until the topology names another site.
#pragma once

#include "node/core/topology/topology_change.h"
#include "node/env/async/shard_call.h"
#include "node/service/sites/receiver.h"
#include "node/service/sites/site_reaper.h"

namespace dynamo {

class ShardSites {
 public:
  // All outlive it.
  ShardSites(LocalShard* shard, AntiEntropy* anti_entropy, Reaper* reaper);

  // `before`: nullptr if this is the first.
  void OnTopology(const Topology* before);
  // Before the shard serves. Closes the gaps of the start if the last run has left nothing to send.
  Async<> Load();
  // Refuses further writes of shared types, sends the queues for a short time, and leaves the mark that Load looks for.
  Async<> Stop();
  // Rule 13. `needed`: what the site demands of this one. An error: this node has no such proof. If a majority of the
  // members has none either, the topology marks this site as stale for that one.
  Async<Status> CheckProof(std::string site, PartitionId partition, uint64_t needed);

  // The site may have lost data, and with it the duty to send that data to the other sites of its types.
  void OnLossAt(const std::string& site);

  // Runs `work` on the thread of another shard, or of this one, if that shard serves.
  template <class T>
  Async<Result<T>> On(ShardIndex index, std::function<Async<Result<T>>(ShardSites*)> work) {
    ShardSites* const there = of_shard(index);
    if (there == this) return IfServing<T>(std::move(work));
    return CallShard<Result<T>>(shard->env, there->shard->env, index, shard->Now() + shard->config->request_timeout_max,
                                [there, work = std::move(work)] { return there->IfServing<T>(work); });
  }
  // Calls `look` on each shard in turn, with what the shard before has returned.
  template <class T>
  Async<Result<T>> Fold(T start, std::function<void(ShardSites*, T*)> look) {
    Result<T> sum = std::move(start);
    for (ShardIndex index = 0; sum && index < shard->env.link->count(); ++index) {
      std::function<Async<Result<T>>(ShardSites*)> work = [look, so_far = *sum](ShardSites* there) {
        return there->Look<T>(so_far, look);
      };
      sum = co_await On<T>(index, std::move(work));
    }
    co_return sum;
  }
  void PostToAll(const std::function<void(ShardSites*)>& work) const;

  LocalShard* const shard;
  SiteLinks links{shard};
  SiteSenders senders;
  SharedTrees trees{shard};
  SiteCursors cursors{shard};
  SiteReceiver receiver;
  SiteReaper site_reaper;
  // Set before the threads start.
  std::function<ShardSites*(ShardIndex)> of_shard;
  std::function<Async<Result<uint64_t>>(TopologyChange)> change_topology;
  // These two are of global tables, which are in a higher layer. The ages of a survey count from its beginning.
  std::function<Async<Result<peer::SiteTableReply>>(std::string site, Bytes call)> serve_table_call;
  std::function<Async<Result<peer::LagReport::Replicas>>()> survey_replicas;

 private:
  template <class T>
  Async<Result<T>> IfServing(std::function<Async<Result<T>>(ShardSites*)> work) {
    if (Status serving = shard->CheckServing(); !serving) co_return Fail(std::move(serving.error()));
    co_return co_await work(this);
  }
  template <class T>
  Async<Result<T>> Look(T value, std::function<void(ShardSites*, T*)> look) {
    look(this, &value);
    co_return value;
  }
  Async<> Suspect(std::string site, PartitionId partition, uint64_t needed);
  Bytes KeyOfMark() const;
  // The mark that the run with this number leaves.
  Bytes MarkOf(uint64_t run) const;

  GapCloser closer_;
  bool suspects_ = false;
};

}  // namespace dynamo
