#pragma once

#include <map>
#include <tuple>
#include <vector>

#include "common/base/ids.h"
#include "node/core/membership/failure_detector.h"
#include "node/env/async/async.h"
#include "node/env/async/job.h"
#include "node/protocol/peer.pb.h"
#include "node/service/membership/clock_check.h"
#include "node/service/membership/member_updates.h"
#include "node/service/membership/membership_context.h"

namespace dynamo {

// Failure detection (SWIM): sends the pings that the failure detector requests, and answers those of other nodes.
// The detector is notified of everything that is received from or about a node.
class Probes {
 public:
  // All arguments outlive this object.
  Probes(MembershipContext* context, MemberUpdates* updates, ClockCheck* clocks)
      : context_(context), updates_(updates), clocks_(clocks) {}

  // Probes the other nodes until the shard's Scope ends.
  void Start() { job_.Wake(); }

  // Applies gossip updates that `from` sent.
  void OnUpdates(NodeId from, const EncodedUpdates& encoded);
  void OnUpdate(NodeId from, const NodeInfo& update);
  // A message came from the node.
  void OnHeardFrom(NodeId node);
  // A request to the node failed at once.
  void OnUnreachable(NodeId node);

  void HandlePing(NodeId from, const peer::Ping& ping, const Responder& respond);
  void HandlePingRequest(NodeId from, const peer::PingRequest& request, Responder respond);

 private:
  Async<Result<Duration>> Tick();
  using Health = std::tuple<bool, bool, bool, uint32_t, DebtLevel>;

  // Tells the state of this node's disk and clock to each member that is up and may not know it.
  void AnnounceHealth();
  void MeasureDebt();
  void NoteFullDisks();
  void Perform(const DetectorActions& actions);
  peer::Request PingTo(NodeId to);
  void SendProbe(const SendPing& ping);
  void SendIndirectProbe(const SendPingRequest& indirect);
  // Leaves the detector time to report a failure itself.
  TimePoint ReplyDeadline() const;

  MembershipContext* context_;
  MemberUpdates* updates_;
  ClockCheck* clocks_;
  DebtMeter debt_;
  TimePoint measures_debt_at_ = TimePoint::min();
  Health announced_{};
  std::vector<NodeId> told_;               // Up since they were sent `announced_`.
  std::map<NodeId, TimePoint> last_full_;  // When the disk of each node was last known to be full.
  Job job_{context_->env, [this] { return Tick(); }};
};

}  // namespace dynamo
