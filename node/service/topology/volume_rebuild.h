// Replaces a member whose volume has gone back by a new node on the same volume, on shard 0.
//
//  1. The node waits until all other owners of its partitions are intact.
//  2. It stores the id of a successor, and asks another member to propose the replacement.
//  3. Only when that is decided, it erases its volume and starts again, as the successor.
//  4. The successor receives its data as after `cluster replace`, and then has the old member forgotten.
#pragma once

#include <functional>

#include "common/base/failure_log.h"
#include "node/env/async/job.h"
#include "node/service/membership/volume_check.h"
#include "node/service/topology/topology_consensus.h"

namespace dynamo {

class VolumeRebuild {
 public:
  // All arguments outlive this object. `restart` has the node started again.
  VolumeRebuild(ShardEnv env, NodeId self, Membership* membership, VolumeCheck* volume, TopologyConsensus* consensus,
                std::function<void()> restart);

  // This node's volume has gone back.
  void Begin() { replacing_.Wake(); }
  // Step 4, if this node is a successor.
  Async<Status> ResumeAsSuccessor();
  void OnReplaceSender(NodeId from, peer::ReplaceSender request, Responder respond);

 private:
  TopologyPtr topology() const { return membership_->view()->topology; }
  Async<Result<Duration>> ReplaceSelf();
  // Of an earlier attempt, or none.
  Async<Result<NodeId>> StoredSuccessor();
  // Steps 1 and 2, up to the request.
  Async<Result<NodeId>> PrepareSuccessor(TopologyPtr base, NodeId successor);
  Async<Status> AskForReplacement(peer::ReplaceSender request);
  Async<Status> Replace(NodeId member, peer::ReplaceSender request);
  Async<> ReplaceAndRespond(NodeId member, peer::ReplaceSender request, Responder respond);
  Async<Result<Duration>> ForgetPredecessor();

  static constexpr Duration kFirstPause{500'000}, kLongestPause{4'000'000};

  const ShardEnv env_;
  const NodeId self_;
  Membership* membership_;
  VolumeCheck* volume_;
  TopologyConsensus* consensus_;
  const std::function<void()> restart_;
  NodeId predecessor_;
  FailureLog waits_{LogLevel::kWarn, "volume_rebuild_waits"};
  Job replacing_{env_, {{kFirstPause, kLongestPause}, &waits_}, [this] { return ReplaceSelf(); }};
  Job forgetting_{env_, {{kFirstPause, kLongestPause}}, [this] { return ForgetPredecessor(); }};
};

}  // namespace dynamo
