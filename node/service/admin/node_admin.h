// Answers the admin API for the whole node; lives on shard 0.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "node/env/handler/admin_handler.h"
#include "node/service/admin/type_deletion.h"
#include "node/service/base/typed_call.h"
#include "node/service/membership/membership.h"
#include "node/service/membership/node_identity.h"
#include "node/service/shard/shard.h"
#include "node/service/topology/topology_consensus.h"

namespace dynamo {

class NodeAdmin : public AdminHandler {
 public:
  explicit NodeAdmin(const std::vector<std::unique_ptr<Shard>>* shards)
      : shards_(shards), hints_(shards->size()), serving_(shards->size(), false) {}

  // Called while the node starts; both outlive this.
  void SetIdentity(const StoredIdentity& identity) { identity_ = identity; }
  void SetRestart(std::function<void()> restart) { restart_ = std::move(restart); }
  void SetMembership(Membership* membership, TopologyConsensus* topology_consensus, SetBucketProperties set_properties);
  // Reports of the shards, on shard 0's thread.
  void OnServing(ShardIndex shard) { serving_[shard] = true; }
  void OnRolledBack() { rolled_back_ = true; }
  // Whether a shard does not serve yet, but will.
  bool Starting() const;
  void OnTopology();
  void OnLostObjects(ShardIndex shard, bool lacks);
  void OnRepair(ShardIndex shard, const RepairProgress& progress);
  void OnHints(ShardIndex shard, std::vector<HintCount> counts) { hints_[shard] = std::move(counts); }

  NodeIdentity Identity() const override;
  bool Ready() const override;
  bool Removed() const;
  // The storage rejects writes. Reads go on.
  bool StorageFailed() const;
  // Requests are answered. Ready is stricter: it is false, too, if clients should prefer other nodes.
  bool Serving() const;
  // The node serves, and knows of no loss on its volume.
  bool Intact() const;
  std::shared_ptr<const Topology> CurrentTopology() const override;
  std::vector<NodeInfo> Members() const override;
  std::vector<HintCount> Hints() const override;
  Async<Result<KeyLocation>> Locate(ObjectKey key) override;
  Async<Result<std::shared_ptr<const Topology>>> Create(CreateCluster request) override;
  Result<RepairProgress> StartRepair(std::string operation_id, std::optional<PartitionId> partition) override;
  std::optional<RepairProgress> Repair(const std::string& operation_id) const override;
  std::vector<RepairProgress> Repairs() const override;
  Async<Result<std::vector<TreeRoot>>> TreeRoots(PartitionId partition) override;
  Async<std::vector<MemberReport>> Reports() override;
  void SetAdminApi(std::function<Async<AdminReply>(AdminCall)> answer) override { admin_api_ = std::move(answer); }
  Async<std::vector<Result<AdminReply>>> CallMembers(std::vector<NodeId> members, AdminCall call) override;
  Async<Result<uint64_t>> Change(TopologyChange change) override;
  Async<Status> AcceptVolumeOf(NodeId member) override;

 private:
  std::string StateOfMember() const;
  Async<Result<peer::Done>> AcceptOwnVolume(peer::AcceptVolume request);
  Async<MemberReport> OwnReport();
  // Not `answered` if the member is silent.
  Async<MemberReport> AskReport(NodeId member);
  Async<> AwaitShards();
  // Another member asks for this node's report.
  void OnReportGet(NodeId from, peer::ReportGet get, PeerReply<peer::MemberReport> reply);
  Async<Result<peer::MemberReport>> AnswerReport();
  Async<Result<AdminReply>> CallMember(NodeId member, AdminCall call);
  // Another member passes on a request.
  void OnAdminCall(NodeId from, peer::AdminCall call, PeerReply<peer::AdminReply> reply);
  Async<Result<peer::AdminReply>> AnswerAdminCall(AdminCall call);
  // Whether this node can repair the partition; nullopt: all partitions.
  Status MayRepair(std::optional<PartitionId> partition) const;
  // Forgets the oldest finished repair if there are too many. False: all of them are running.
  bool ForgetFinishedRepair();

  const std::vector<std::unique_ptr<Shard>>* shards_;
  StoredIdentity identity_;
  Membership* membership_ = nullptr;
  TopologyConsensus* consensus_ = nullptr;
  std::optional<TypeDeletion> type_deletion_;
  std::vector<std::vector<HintCount>> hints_;
  std::vector<bool> serving_;
  bool rolled_back_ = false;
  std::set<ShardIndex> with_lost_objects_;
  std::function<void()> restart_;
  struct OrderedRepair {
    std::string operation_id;
    std::map<ShardIndex, RepairProgress> shards;  // Those that take part.
  };
  std::vector<OrderedRepair> repairs_;  // Oldest first.
  std::function<Async<AdminReply>(AdminCall)> admin_api_;
};

}  // namespace dynamo
