// A cluster of simulated nodes, and its clients.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "node/env/handler/backup_handler.h"
#include "node/env/handler/crdt_handler.h"
#include "node/env/handler/listing_handler.h"
#include "node/env/handler/redis_handler.h"
#include "node/env/handler/request_handler.h"
#include "node/protocol/protocol_versions.h"
#include "tests/sim/cluster/fault_kind.h"
#include "tests/sim/cluster/node.h"
#include "tests/sim/planted_bug.h"

namespace dynamo {
class RecoveryHandler;
}

namespace dynamo::consistent {
struct Call;
}

namespace dynamo::table {
class TableHandler;
}

namespace dynamo::sim {

struct SimClusterConfig {
  size_t nodes = 3;
  size_t spares = 0;  // The last nodes, which belong to no cluster until they join.
  size_t seeds = 3;   // The first nodes, whose addresses all nodes are told. 0: no name can be resolved.
  ShardIndex shards = 1;
  uint32_t n_val = 3;
  uint32_t partitions = 16;
  size_t zones = 1;                                      // Nodes are spread over so many zones.
  uint32_t protocol_version = kProtocolVersions.newest;  // The newest one that the nodes report.
  ServiceConfig service;
  SimDiskConfig disk;
  PortBug bug = PortBug::kNone;
  std::string_view planted = kNoBug;  // In the service, by name.
  NetworkConfig network;
  int64_t drift_ppm_max = 0;
  bool runs_other_releases = true;  // Between some starts of a node, a release without key index and journals runs.
  WideNetwork* sites = nullptr;
  std::string like = {};  // The address of a site.
  // Gets every log line of every node.
  std::function<void(size_t node, LogLevel level, std::string_view line)> log;
};

class SimCluster {
 public:
  // All nodes are down, with empty disks.
  SimCluster(SimWorld* world, SimClusterConfig config);
  ~SimCluster();

  size_t size() const { return nodes_.size(); }
  SimNode& node(size_t index) { return *nodes_[index]; }
  SimNetwork& network() { return network_; }
  SimWorld& world() { return *world_; }
  SimBackupFolders& backups() { return backups_; }
  const SimClusterConfig& config() const { return config_; }

  // Starts all nodes, creates the cluster from node 0 and waits until all nodes serve and see each other up.
  Status Create(Duration limit = std::chrono::seconds(60));
  // All members run, serve, and see all others up. Nodes with a lost disk do not count until they replace the
  // members that they were.
  bool IsWhole();
  // The newest topology of all running nodes; nullptr: no node has one.
  std::shared_ptr<const Topology> NewestTopology();
  // The node has a lost disk, or is no member.
  bool IsOut(size_t index) { return nodes_[index]->disk().lost() || IsSpare(index); }
  // Number of disks that have lost data since the beginning, or hold data that cannot be read.
  uint32_t DisksHurt();

  // ---- Identities as found on the disks, whether nodes run or not.

  // Zero: the disk has no identity yet.
  NodeId IdOf(size_t index);
  // The node whose disk has that id.
  std::optional<size_t> FindNode(NodeId id);
  // By the newest topology.
  bool IsMember(size_t index);
  // Members with a lost disk.
  std::vector<NodeId> LostMembers();
  // Starts the node with an empty disk, as a new node.
  void Renew(size_t index);
  // Both nodes are down. From its next start on each listens at the other's address, or at an unused one if both
  // are the same node. Names lead there once `remembered` has passed.
  void SwapAddresses(size_t one, size_t other, Duration remembered);
  // Hints on running members for members. Hints for a member with a lost disk wait for its replacement; those on a
  // lost disk do not count.
  uint64_t HintsAtRest();
  // Faults so far. The code that causes a fault counts it here.
  FaultCounts& faults() { return faults_; }

  // ---- Client calls to a random shard of a node. kUnavailable: the node is down. kTimeout: no answer within
  // `limit` (the node may have died with the request).
  Async<Result<GetReply>> Get(size_t node, GetRequest request, Duration limit);
  Async<Result<PutReply>> Put(size_t node, PutRequest request, Duration limit);
  Async<Status> Delete(size_t node, DeleteRequest request, Duration limit);
  Async<Result<FetchReply>> Fetch(size_t node, FetchRequest request, Duration limit);
  Async<Result<UpdateReply>> Update(size_t node, UpdateRequest request, Duration limit);
  Async<Result<CommandsReply>> Execute(size_t node, CommandsRequest request, Duration limit);
  struct BucketChange {
    std::string type, bucket;
    BucketPropertiesChange change;
  };
  Async<Status> SetProperties(size_t node, BucketChange change, Duration limit);
  Async<Result<NamePage>> List(size_t node, ListRequest request, Duration limit);
  using TablesCall = std::function<Async<Status>(table::TableHandler*)>;
  Async<Status> OnTables(size_t node, TablesCall call, Duration limit);
  using RecoveryCall = std::function<Async<Status>(RecoveryHandler*)>;
  Async<Status> OnRecovery(size_t node, RecoveryCall call, Duration limit);
  // To the shard of the call's partition.
  Async<Result<Bytes>> RunInGroup(size_t node, consistent::Call call, Duration timeout, Duration limit);

  // ---- Calls of administrators.

  Async<Result<uint64_t>> Change(size_t node, TopologyChange change, Duration limit);
  Async<Result<std::vector<SiteStatus>>> ReportSites(size_t node, Duration limit);
  using BackupsCall = std::function<Result<BackupProgress>(BackupHandler&)>;
  Async<Result<BackupProgress>> AskBackups(size_t node, BackupsCall call, Duration limit);

  // The scope of clients; killed after the nodes.
  Scope& clients() { return clients_; }
  Clock& client_clock() { return client_clock_; }

 private:
  // The node belongs to no cluster, or no longer. False for all nodes until there is a cluster.
  bool IsSpare(size_t index);
  template <class Reply, class Handler, class Request>
  Async<Result<Reply>> Call(size_t node, Handler handler, Request request, Duration limit);

  SimWorld* world_;
  SimClusterConfig config_;
  SimNetwork network_;
  SimBackupFolders backups_;
  Rng rng_;
  SimClock client_clock_;
  Scope clients_;
  std::vector<std::unique_ptr<SimNode>> nodes_;
  FaultCounts faults_;
  uint32_t disks_renewed_ = 0;  // Damaged disks that were replaced by empty ones.
  size_t fresh_addresses_ = 0;
};

}  // namespace dynamo::sim
