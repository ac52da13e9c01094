// Copies partitions to this node while the topology changes: each partition that it is about to own comes from the
// owner that it replaces, or else from the others. Once all future owners of a partition have its data, one of the
// nodes that receive partitions proposes the change of ownership. Dynamo section 6.2; see docs/dev/protocols.md.
//
// What was copied is known in memory only. After a start this node compares what it has with the owner, whatever the
// disk has lost, and copies only the leaves of the Merkle tree that differ.
//
// Partitions of consistent bucket types move here, too. Their promises and accepted steps are not copied, so a receiver
// first has an empty change decided (Groups::Settle; rule 11 of docs/dev/consistent.md).
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "common/base/failure_log.h"
#include "node/core/transfer/copy_progress.h"
#include "node/core/transfer/coverage.h"
#include "node/env/async/job.h"
#include "node/service/antientropy/comparisons.h"
#include "node/service/background/throttle.h"
#include "node/service/consistent/groups.h"
#include "node/service/transfer/range_copy.h"
#include "node/service/transfer/transfer_source.h"

namespace dynamo {

// One for each shard.
class Transfer {
 public:
  // All outlive it.
  Transfer(LocalShard* shard, Comparisons* comparisons, consistent::Groups* groups, PeerHandlers* handlers);

  // Call it once the shard serves. Needs a topology, as all below.
  void Start() { job_.Wake(); }
  void OnTopology();

  // Called with partitions whose receivers all hold what they must, again and again
  // until the topology has them moved: a FinishTransfer for the topology consensus.
  void OnCovered(std::function<void(uint64_t since, std::vector<PartitionId>)> listener) {
    covered_ = std::move(listener);
  }

  // What this process has copied, and has to copy, for the change under way.
  CopyShares Copies();
  uint64_t copied_per_second() const { return rate_.PerSecond(shard_->Now()); }
  const TransferSource& source() const { return source_; }

 private:
  // The state of a moving partition. Kept for all of the shard, because any future owner may have to propose the change
  // of ownership.
  struct Receiving {
    bool running = false;
    TimePoint retry_at{};
    std::set<uint32_t> settled;                   // N of the ranges for which Groups::Settle has succeeded.
    std::set<uint32_t> copied;                    // N of the ranges that one owner has sent as a whole.
    std::map<uint32_t, LeafIndex> copied_to;      // By N: where an interrupted copy continues.
    std::map<uint32_t, ComparedOwners> compared;  // By N: the owners whose data is here, since they adopted the change.
    std::set<NodeId> ready_peers;                 // Other receivers that have all their data.
  };
  // Topology::change_since. A change that was cancelled and made again is a new round: this node got no writes in
  // between, so that earlier comparisons are void.
  using Round = uint64_t;

  bool IsMoving(PartitionId partition) const;
  OwnersChange ChangeOf(ReplicaRange range);
  bool IsReceiver(ReplicaRange range);
  // Whether this node has all the data that it needs to own the partition.
  bool IsReady(PartitionId partition);
  bool IsSettled(ReplicaRange range);
  // The owner whose volume has gone back, if the change can do without it. It gets all data when it is rebuilt.
  std::optional<NodeId> OwnerLeftOut(const OwnersChange& change) const;
  bool Covers(ReplicaRange range);
  std::set<NodeId> OtherReceiversOf(PartitionId partition);
  bool Leads() const;
  // Finds the partitions that still have to be received.
  Async<Result<Duration>> Advance();
  void LookAtAll();
  void StartSome();
  // `ask`: also asks the other receivers of what is ready here.
  void ProposeReady(bool ask);
  // The answer tells of all partitions of the shard that gives it.
  void AskWhetherReady(PartitionId partition, NodeId receiver);

  static Async<> ReceivePartition(Transfer* self, PartitionId partition, Round round);
  // False: try again later.
  Async<bool> ReceiveTree(ReplicaRange range, Round round);
  // Afterwards everything that the donor has stored since it adopted the change is on this node's stable storage,
  // except under the returned leaves, which the donor cannot read.
  Async<Result<std::set<LeafIndex>>> ReceiveFrom(ReplicaRange range, NodeId donor, Round round);
  // The same, but fails if the range has consistent types and the donor's store may lack objects.
  Async<Result<std::set<LeafIndex>>> ReceiveChecked(ReplicaRange range, NodeId donor, Round round);
  // Afterwards the owner rejects writes that were sent before the change: all others reach this node, too.
  Async<Status> Confirm(ReplicaRange range, NodeId owner);
  // What the donor could not read. nullopt: the copy may lack more, so that a comparison must follow.
  using Copied = std::optional<std::set<LeafIndex>>;
  Async<Result<Copied>> Copy(ReplicaRange range, NodeId donor);
  // Whether a comparison would cost more than to copy all of the partition.
  Async<Result<bool>> HoldsLittle(PartitionId partition);
  // Finds what the owner has and this node lacks.
  Async<Result<std::set<LeafIndex>>> Compare(ReplicaRange range, NodeId owner);
  void OnFailed(ReplicaRange range, NodeId owner, const std::string& why);

  // Another receiver asks whether this node holds all that it needs to own the partition.
  void OnStatus(NodeId from, peer::TransferStatus status, PeerReply<peer::TransferReady> reply);

  LocalShard* shard_;
  Comparisons* comparisons_;
  consistent::Groups* groups_;
  Throttle throttle_;
  BulkTurns turns_;
  TransferSource source_;
  Job job_;
  TimePoint look_at_;  // At all partitions.
  std::map<PartitionId, Receiving> receiving_;
  std::set<PartitionId> waiting_;  // Of these: not complete, and not being received.
  uint32_t running_ = 0;
  Round round_ = 0;
  std::map<ReplicaRange, CopyShare> copies_;  // Begun in this round; includes partitions that have moved.
  RateMeter rate_;
  FailureLog failures_{LogLevel::kWarn, "transfer_failed"};
  std::optional<PreferenceLists> target_;  // Owners after the change under way.
  std::vector<NodeId> proposers_;          // The first one that is up proposes for all partitions.
  std::function<void(uint64_t since, std::vector<PartitionId>)> covered_;
};

}  // namespace dynamo
