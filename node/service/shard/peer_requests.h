// The requests that arrive on one shard's peer connections: checks the sender, finds the shard that has the key or the
// partition, and gives the request to the class that answers it there.
#pragma once

#include <functional>
#include <map>
#include <utility>

#include "node/env/transport.h"
#include "node/service/base/shard_context.h"
#include "node/service/base/typed_call.h"
#include "node/service/replica/replica_server.h"
#include "node/service/shard/forward_server.h"
#include "node/service/shard/shard_reports.h"

namespace dynamo {

class PeerRequests : public PeerHandler {
 public:
  // The same of another shard of this node.
  using OfShard = std::function<PeerRequests*(ShardIndex)>;

  // All outlive it. `handlers` answers what is neither for a key nor membership's.
  PeerRequests(ShardContext* context, ReplicaServer* replica, ForwardServer* forwards, const PeerHandlers* handlers,
               const ShardReports* reports, OfShard of_shard)
      : context_(context),
        replica_(replica),
        forwards_(forwards),
        handlers_(handlers),
        reports_(reports),
        of_shard_(std::move(of_shard)) {}

  void OnPeerRequest(PeerRequest request, Responder respond) override;
  void OnPeerUnreachable(NodeId peer) override;

 private:
  // kWrongCluster: the sender is not a member, so it may neither read nor write here. kUnavailable: this node is not
  // one yet. Counts rejected requests.
  Status CheckMember(NodeId from) const;
  // If the sender has another topology than this node, the one that is behind gets the newer one.
  void CompareEpoch(NodeId from, const peer::Request& request);
  // On the shard that has the partition. `key`: nullptr if the request is for a whole partition.
  void Serve(NodeId from, TimePoint deadline, KeyPtr key, peer::Request request, Responder respond);
  // A request for the node, which shard 0 answers.
  void ServeNode(NodeId from, TimePoint deadline, peer::Request request, Responder respond);

  void HandOver(ShardIndex to, NodeId from, TimePoint deadline, KeyPtr key, peer::Request request, Responder respond);
  // A responder that shard `there` may call, and that answers on this shard.
  Responder Relay(PeerRequests* there, TimePoint deadline, Responder respond);

  ShardContext* context_;
  ReplicaServer* replica_;
  ForwardServer* forwards_;
  const PeerHandlers* handlers_;
  const ShardReports* reports_;
  OfShard of_shard_;
  // Responders belong to this shard's connections, so they stay here while another shard works on their requests.
  struct HandedOver {
    TimePoint deadline;
    Responder respond;
  };
  std::map<uint64_t, HandedOver> handed_over_;
  uint64_t next_handed_over_ = 0;
};

}  // namespace dynamo
