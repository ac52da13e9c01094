// What a shard reports to shard 0, which keeps the state of the whole node.
#pragma once

#include <functional>
#include <vector>

#include "node/env/handler/admin_handler.h"
#include "node/env/transport.h"
#include "node/protocol/peer.pb.h"

namespace dynamo {

// Called on the reporting shard's thread, also if that is shard 0.
struct ShardReports {
  // A peer that was marked down answered, or a connection to a peer failed.
  std::function<void(NodeId peer, bool alive)> on_sign;
  std::function<void(std::vector<HintCount>)> on_hints;
  std::function<void()> on_serving;
  std::function<void(RepairProgress)> on_repair;
  // All receivers of these partitions have copied them: their ownership can change.
  std::function<void(uint64_t since, std::vector<PartitionId>)> on_covered;
  // This volume is stale: it still stores objects that all other members have reaped.
  std::function<void()> on_stale_volume;
  // Whether the shard may lack objects that damaged tables have held.
  std::function<void(bool lacks)> on_lost_objects;
  // A peer holds another topology than this node.
  std::function<void(NodeId peer)> on_other_epoch;
  // This node is leaving, owns nothing at this epoch, and the shard stores neither objects nor hints.
  std::function<void(uint64_t epoch)> on_drained;
  // On shard 0 only: a request about membership or consensus.
  std::function<void(NodeId from, const peer::Request&, Responder)> on_membership;
};

}  // namespace dynamo
