// SWIM's failure detector with suspicion and refutation (Das, Gupta, Motivala
// 2002), as a state machine without a clock or a network: each call passes the
// time, and messages to send are returned as actions. With Lifeguard's local
// health (Dadgar, Phillips, Currey 2018): a node that misses acks suspects itself
// first and uses longer timeouts.
//
// There are two separate verdicts on a node:
//  - The liveness in the member table (alive, suspect, dead) spreads by gossip. A
//    node declares a suspect dead only if it hears nothing from the suspect itself
//    during the whole suspicion timeout.
//  - IsUp is local: it decides whether this node sends requests there, and reacts
//    within a round trip. A node goes down when a request to it fails at once, when
//    a probe fails, or when gossip declares it dead. A gossiped suspicion is not
//    enough: it may come from one bad link, and avoiding a healthy replica costs
//    hints and latency, while using a dead one costs one refused connection. A node
//    comes up again when it acks a probe itself, which proves both directions of the
//    link, or when it restarts. Any message from it, or its refutation, triggers a
//    probe at once. A link that is broken one way therefore causes no flapping.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <variant>
#include <vector>

#include "common/base/ids.h"
#include "common/base/rng.h"
#include "common/base/time.h"
#include "node/core/membership/member_table.h"

namespace dynamo {

struct FailureDetectorConfig {
  Duration probe_interval{1'000'000};
  Duration probe_timeout{300'000};  // For the direct probe, and again for the indirect ones.
  int indirect_probes = 3;
  Duration suspicion_timeout{3'000'000};  // Times log10 of the number of nodes, at least 1.
  int awareness_max = 8;
};

// Actions that the caller must perform.
struct SendPing {
  NodeId to;
  uint64_t sequence;
};
struct SendPingRequest {
  NodeId via;
  NodeId target;
  uint64_t sequence;
};
// The entry changed in the table: gossip it.
struct Spread {
  NodeInfo info;
};
using DetectorAction = std::variant<SendPing, SendPingRequest, Spread>;
using DetectorActions = std::vector<DetectorAction>;

class FailureDetector {
 public:
  // `table` outlives the detector. The caller calls OnUpdate after each
  // MemberTable::Hear; the detector itself changes the table by Declare only.
  FailureDetector(const FailureDetectorConfig& config, MemberTable* table, Rng rng);

  // Call at NextWake(), or at least every probe_interval / 10. Each interval
  // probes the next node of a shuffled round, so that every node is probed within
  // two rounds, and one node that is down, suspected or missed a probe.
  DetectorActions Tick(TimePoint now);
  TimePoint NextWake() const;

  // The target acked SendPing, or the intermediary acked SendPingRequest.
  void OnAck(uint64_t sequence, NodeId from, TimePoint now);
  // The target refused the connection, or the intermediary got no ack from it.
  DetectorActions OnNack(uint64_t sequence, NodeId from, TimePoint now);
  // A request to the node failed at once (connection refused or reset): suspects
  // the node without waiting for a probe, and probes it now.
  DetectorActions OnRequestFailed(NodeId node, TimePoint now);
  // A message came from the node itself, which proves that it is alive.
  DetectorActions OnHeardFrom(NodeId node, TimePoint now);
  // MemberTable::Hear applied a gossip update about the node, with this outcome.
  DetectorActions OnUpdate(NodeId node, MemberTable::Outcome outcome, TimePoint now);

  // Whether to send requests to the node. False for an unknown node, always true for self.
  bool IsUp(NodeId node) const;
  // The same for an entry of the table other than self.
  bool IsUp(const NodeInfo& info) const;
  // Of a node that is down: a connection to it has broken or was refused. Otherwise it may only be busy.
  bool HasRefused(NodeId node) const;
  // The nodes that are down only for this one: an intermediary has acked their last probe.
  std::set<NodeId> ReachedByOthers() const;
  // Counts changes: IsUp and ReachedByOthers give the same answers while this and the table are unchanged.
  uint64_t verdicts() const { return verdicts_; }
  // Lifeguard's local health: 0 is healthy; timeouts are multiplied by 1 + this.
  int awareness() const { return awareness_; }

 private:
  struct Suspicion {
    TimePoint began, ends;
  };
  struct Peer {
    uint64_t incarnation = 0;  // The last one seen in the table.
    bool failing = false;
    bool refused = false;  // Since its last ack.
    int misses = 0;        // Direct probes missed in a row.
    uint64_t probe = 0;    // Sequence of the pending probe; 0: none.
    std::optional<TimePoint> heard;
    bool acked_indirectly = false;  // Its last probe.
    NodeId last_intermediary = {};  // That has acked a probe.
  };
  struct Probe {
    NodeId target;
    TimePoint began, indirect_at, fail_at;
    bool indirect_sent = false;
    bool refused = false;
    bool was_in_doubt = false;
    int asked = 0, nacks = 0;  // Intermediaries asked, and those without an ack.
  };

  Peer* Known(NodeId node);
  bool InDoubt(NodeId node, const Peer& peer) const;
  void SetFailing(Peer* peer, bool failing);
  void SetAckedIndirectly(Peer* peer, bool acked);
  Duration ProbeTimeout() const;
  Duration SuspicionTimeout() const;
  void ProbeNext(TimePoint now, DetectorActions* actions);
  std::optional<NodeId> NextOfRound();
  std::optional<NodeId> NextInDoubt();
  void StartProbe(NodeId target, TimePoint now, DetectorActions* actions);
  void GoIndirect(uint64_t sequence, TimePoint now, DetectorActions* actions);
  std::vector<NodeId> Intermediaries(NodeId target);
  void FailProbe(uint64_t sequence, TimePoint now, DetectorActions* actions);
  void Suspect(NodeId node, TimePoint now, DetectorActions* actions);
  void EndSuspicions(TimePoint now, DetectorActions* actions);
  void AdjustAwareness(int change);

  FailureDetectorConfig config_;
  MemberTable* table_;
  Rng rng_;
  std::map<NodeId, Peer> peers_;            // Without self.
  std::map<NodeId, Suspicion> suspicions_;  // Apart from peers_, so that a tick scans only the few suspects.
  std::map<uint64_t, Probe> probes_;        // Pending, by sequence; at most one per peer.
  std::vector<NodeId> round_;               // Nodes still to probe in this round, last first.
  NodeId last_in_doubt_;
  std::optional<TimePoint> next_probe_;
  uint64_t sequence_ = 0;
  uint64_t verdicts_ = 0;
  int awareness_ = 0;
};

}  // namespace dynamo
