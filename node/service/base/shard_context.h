// What the components of a shard share: its ports, its configuration, and the current view
// of the cluster. The view can change at each co_await, so query it again afterwards.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "node/core/topology/ns_in_use.h"
#include "node/core/topology/preference_list.h"
#include "node/core/topology/shard_table.h"
#include "node/core/version/context.h"
#include "node/env/shard_env.h"
#include "node/service/background/admission_controller.h"
#include "node/service/base/cross_site_writes.h"
#include "node/service/base/pause_watch.h"
#include "node/service/base/placed_key.h"
#include "node/service/base/service_config.h"
#include "node/service/base/service_metrics.h"
#include "node/service/membership/cluster_view.h"

namespace dynamo {

class ShardContext {
 public:
  // All arguments outlive this object.
  ShardContext(ShardEnv env, const ServiceConfig* config, ServiceMetrics* metrics)
      : env(std::move(env)),
        config(config),
        metrics(metrics),
        background_admission(this->env, config->background_gives_way, config->background_bytes_per_second_min),
        pauses(this->env.scope, this->env.clock) {}

  const ShardEnv env;
  const ServiceConfig* const config;
  ServiceMetrics* const metrics;
  AdmissionController background_admission;
  PauseWatch pauses;
  CrossSiteWrites cross_site_writes;
  NodeId self;           // Not set until the identity is loaded.
  bool serving = false;  // The state on disk is loaded, and requests are answered.
  // The volume has gone back, as to a snapshot, and lacks acknowledged writes. The node never serves again.
  bool rolled_back = false;
  Error WhyNotServing() const;
  // Whether this node takes the requests of clients.
  Status CheckServing() const;
  // Asks other members for a newer topology and adopts it. May be empty.
  std::function<Async<Status>()> catch_up;
  // Whether objects in the key's bucket may have siblings of which reads show only the latest. May be empty.
  std::function<bool(const ObjectKey&)> hides_siblings;

  // Returns true if the topology changed.
  bool Adopt(ClusterViewPtr view);
  const ClusterViewPtr& view() const { return view_; }
  bool has_topology() const { return view_ != nullptr && view_->topology != nullptr; }
  // This node left the cluster or was replaced.
  bool removed() const { return view_ != nullptr && view_->removed; }
  // How far this node's wall clock is ahead of the clocks of the other members (negative: behind).
  // Zero if the difference is within clock_ahead_max, or if no other clock is known.
  Duration ClockOff() const { return OffAt(env.clock->WallNow()); }
  // The wall clock, or that of the other members if this node's is wrong.
  // Whatever judges expiry uses this: WallNow and CheckClock are two readings, between which a clock may jump.
  WallMicros CorrectedWallTime() const;
  // The median of the members' clocks, also if this node's differs only a little. 0: no other clock is known.
  WallMicros MedianWallTime() const;
  // The clock of another member is known, or there is no other member.
  bool IsClockCompared() const;
  // More than half of all members are known to have this node's time.
  bool IsClockConfirmed() const;
  // kUnavailable: the clock is wrong, and this node must not assign timestamps.
  Status CheckClock() const;

  // The functions below require a topology.
  const Topology& topology() const { return *view_->topology; }
  bool IsUp(NodeId node) const { return node == self || view_->IsUp(node); }
  // The node is up and its storage accepts writes.
  bool TakesWrites(NodeId node) const {
    return node == self ? !env.storage->refuses_writes() : view_->TakesWrites(node);
  }
  // Of another node, as its last probe has said.
  bool HasFullDisk(NodeId node) const {
    return node == self ? env.storage->disk_full() : view_->full_disks.contains(node);
  }
  // Likewise.
  ReserveLevel ReserveLevelOf(NodeId node) const {
    if (node == self) return env.storage->reserve_level();
    const auto found = view_->short_reserves.find(node);
    return found == view_->short_reserves.end() ? ReserveLevel::kAmple : found->second;
  }
  // Likewise.
  bool HasWrongClock(NodeId node) const {
    return node == self ? ClockOff() != Duration(0) : view_->wrong_clocks.contains(node);
  }
  // Whether the compactions of any member are behind. A client's write then calls AwaitCompactions.
  bool HasDebts() const { return !view_->debts.empty(); }
  // Waits for the turn of a write of `bytes`, unless a majority of the owners keeps up with its compactions.
  // kOverloaded: that would take more than half of the time until the deadline.
  Async<Status> AwaitCompactions(PartitionId partition, uint32_t n, size_t bytes, TimePoint deadline);
  // Whether the node's release speaks this version of the protocol between nodes.
  bool Supports(NodeId node, uint32_t version) const;
  // Whether clients can use the type.
  bool HasType(const std::string& name) const { return topology().FindType(name) != nullptr; }
  // For a client of a type that it cannot use. kUnavailable while the type may return with its keys.
  Error WhyNoType(const std::string& name) const;
  // nullptr: the type has never existed.
  const BucketType* TypeOf(const ObjectKey& key) const;
  // If the key's bucket type is unknown here, asks other members for a newer topology first: a type
  // must be usable at every node as soon as its creation is acknowledged.
  Async<> FetchTopologyIfTypeUnknown(ObjectKey key);
  // The N that places the key: that of its type, or a combination while N changes (PlacedBy).
  uint32_t NOf(const ObjectKey& key) const;
  ShardIndex ShardOf(PartitionId partition) const { return ShardIn(shard_table_, partition, env.link->count()); }
  // Equal for the partitions that one shard of another member has, as far as gossip tells.
  ShardIndex ShardAt(NodeId member, PartitionId partition) const;
  // The current owners of the partition and their fallbacks.
  const PreferenceList& PreferenceListOf(PartitionId partition, uint32_t n) { return lists_->For(partition, n); }
  const std::vector<NodeId>& OwnersOf(PartitionId partition, uint32_t n) {
    return PreferenceListOf(partition, n).owners;
  }
  // The nodes that the partition is moving to; see PreferenceLists::PendingFor.
  const std::vector<NodeId>& PendingOwnersOf(PartitionId partition, uint32_t n) {
    return lists_->PendingFor(partition, n);
  }
  // The same with the N of the key's type.
  const PreferenceList& PreferenceListOf(const PlacedKey& key);
  bool IsOwner(NodeId node, const PlacedKey& key) { return PreferenceListOf(key).Owns(node); }
  bool IsPendingOwner(NodeId node, const PlacedKey& key);
  const std::vector<NodeId>& PendingOwnersOf(const PlacedKey& key);

  uint64_t epoch() const { return topology().version.epoch; }
  // Refuses a write that was sent at an epoch before the current ownership change, because its
  // coordinator did not send it to the pending owners. Once an epoch names pending owners, they must
  // receive every write that an owner accepts. The same applies to a write that was sent before the
  // type's N changed. kNotOwner, with this node's epoch; the coordinator retries.
  Status CheckEpochCoversOwnerChange(const PlacedKey& key, uint64_t sent_at);
  // This node is being decommissioned and owns no partition any more.
  bool departing() const;
  // The node is departing or was removed. It sends clients elsewhere and accepts no hints, because
  // it would never deliver them.
  bool leaving() const { return departing() || removed(); }
  // Waits for a topology of at least this epoch. False if it did not arrive before `deadline`.
  Async<bool> WaitForEpoch(uint64_t epoch, TimePoint deadline);

  // For a request that has too few replicas: large values can keep a node from answering probes for a second. While a
  // member may be just busy, this waits for the next view and returns true. It leaves the request some time.
  Async<bool> WaitForLateMembers(TimePoint deadline);

  const ContextSigner& signer() const { return *signer_; }
  // The contexts of a shared type are valid at all sites.
  const ContextSigner& SignerOf(const ObjectKey& key) const;
  const Sites& sites() const { return topology().sites; }
  // kUnavailable: the type is shared, and this site is drained or stale, or this node has closed its queues.
  Status CheckSiteTakesWrites(const std::string& type) const;

  TimePoint Now() const { return env.clock->Now(); }
  // Deadline of a request sent to a replica now. It allows extra time to send and store `bytes`.
  TimePoint ReplicaDeadline(size_t bytes = 0) const { return DeadlineAfter(config->replica_timeout, bytes); }
  TimePoint DeadlineAfter(Duration timeout, size_t bytes) const {
    constexpr size_t kBytesPerMicrosecond = 10;
    return Now() + timeout + Duration(bytes / kBytesPerMicrosecond);
  }

 private:
  Duration OffAt(WallMicros wall) const;

  ClusterViewPtr view_;
  DebtPace debt_pace_;
  std::optional<PreferenceLists> lists_;
  Bytes shard_table_;
  std::optional<ContextSigner> signer_;
  std::optional<ContextSigner> site_verifier_, site_signer_;
  std::vector<std::shared_ptr<Event>> wait_for_topology_, wait_for_view_;
};

}  // namespace dynamo
