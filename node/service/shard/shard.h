// One shard of a node: makes and connects the parts that work on the shard's partitions.
#pragma once

#include <map>
#include <memory>
#include <vector>

#include "node/service/antientropy/anti_entropy.h"
#include "node/service/backup/backup_source.h"
#include "node/service/backup/restore_server.h"
#include "node/service/global/global_tables.h"
#include "node/service/handoff/hinted_handoff.h"
#include "node/service/listing/listing_coordinator.h"
#include "node/service/listing/names_server.h"
#include "node/service/reap/reaper.h"
#include "node/service/replica/object_batches.h"
#include "node/service/replica/replica_server.h"
#include "node/service/shard/forward_server.h"
#include "node/service/shard/peer_requests.h"
#include "node/service/shard/shard_reports.h"
#include "node/service/sites/shard_sites.h"
#include "node/service/transfer/ownership_cleanup.h"
#include "node/service/transfer/transfer.h"
#include "node/service/transfer/unowned_proofs.h"

namespace dynamo {

class Shard {
 public:
  // All outlive this. `shards` holds all shards of the node once they are made.
  Shard(ShardEnv env, const ServiceConfig* config, ServiceMetrics* metrics,
        const std::vector<std::unique_ptr<Shard>>* shards);

  void SetReports(ShardReports reports) { reports_ = std::move(reports); }
  void SetSelf(NodeId self);
  void SetBuckets(std::shared_ptr<const BucketMap> buckets);
  // The first view with a topology makes the shard load what it needs to serve.
  void OnView(ClusterViewPtr view);
  // The shard serves only after this call.
  void OnVolumeConfirmed() { volume_checked_.Set(); }
  // The volume has gone back: the shard never serves again.
  void OnRolledBack();
  // Resumes when the shard has loaded its state; at once if there is no topology yet.
  Async<Status> WaitLoaded();

  LocalShard& context() { return context_; }
  Router& router() { return router_; }
  Values& values() { return values_; }
  ListingCoordinator& listings() { return listings_; }
  NamesServer& names_server() { return names_server_; }
  Peers& peers() { return context_.peers; }
  PeerRequests& peer_requests() { return peer_requests_; }
  // For classes outside of the shard that answer peers.
  PeerHandlers& peer_handlers() { return context_.peer_handlers; }
  AntiEntropy& anti_entropy() { return anti_entropy_; }
  consistent::Groups& groups() { return groups_; }
  ShardSites& sites() { return sites_; }
  table::GlobalTables& global() { return global_; }
  Transfer& transfer() { return transfer_; }
  OwnershipCleanup& unowned() { return unowned_; }
  BackupSource& backup_source() { return backup_source_; }
  RestoreServer& restores() { return restores_; }
  ReapGenerations& generations() { return context_.generations; }
  KeyIndex& key_index() { return context_.key_index; }
  const std::vector<std::unique_ptr<Shard>>& shards() const { return *shards_; }

 private:
  static Async<Status> Load(Shard* shard);
  static Async<> LoadAndServe(Shard* shard);
  static Async<> AdoptGeneration(Shard* shard, PartitionId partition, ReapGeneration generation);
  void UseAddresses(const ClusterView& view);
  // `before`: nullptr if this is the first.
  void OnTopology(const Topology& topology, const Topology* before);
  void ReportHintsSoon();
  void ReportLostObjects() const;
  // This node is leaving and owns nothing, and this shard stores neither objects nor hints.
  bool IsDrained();
  void ReportIfDrained();
  static Async<> SyncAndReportDrained(Shard* shard);

  LocalShard context_;
  ObjectBatches object_batches_;
  Router router_;
  AntiEntropy anti_entropy_;
  consistent::Groups groups_;
  Values values_;
  HintedHandoff handoff_;
  Transfer transfer_;
  OwnershipCleanup unowned_;
  UnownedProofs unowned_proofs_;
  BackupSource backup_source_;
  Reaper reaper_;
  ShardSites sites_{&context_, &anti_entropy_, &reaper_};
  table::GlobalTables global_{&values_.tables(), &groups_, &sites_};
  NamesServer names_server_;
  ListingCoordinator listings_;
  RestoreServer restores_;
  ReplicaServer replica_server_;
  ForwardServer forward_server_;
  ShardReports reports_;
  const std::vector<std::unique_ptr<Shard>>* shards_;
  PeerRequests peer_requests_;
  std::map<NodeId, std::string> addresses_;
  Event loaded_;
  Event volume_checked_{*context_.env.scope};
  Status load_status_;
  bool loading_ = false;
  bool hint_report_due_ = false;
};

}  // namespace dynamo
