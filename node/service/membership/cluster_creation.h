#pragma once

#include <optional>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "common/base/time.h"
#include "node/core/membership/member_table.h"
#include "node/env/async/async.h"
#include "node/env/handler/admin_handler.h"
#include "node/protocol/peer.pb.h"
#include "node/service/membership/gossip.h"
#include "node/service/membership/membership_context.h"
#include "node/service/membership/probes.h"
#include "node/service/membership/topology_store.h"

namespace dynamo {

// Creates a cluster of empty nodes on request. The node that receives the request coordinates: it reserves all members
// before it stores the first topology, so that concurrent requests cannot create two clusters.
class ClusterCreation {
 public:
  // All arguments outlive this object.
  ClusterCreation(MembershipContext* context, Probes* probes, TopologyStore* topology, Gossip* gossip)
      : context_(context), probes_(probes), topology_(topology), gossip_(gossip) {}

  // See AdminHandler::Create. An empty operation id is replaced by a random one.
  Async<Result<TopologyPtr>> Create(CreateCluster request);

  void HandleIdentify(const Responder& respond) const;
  void HandlePrepareCreate(const peer::PrepareCreate& request, const Responder& respond);

 private:
  struct Reservation {
    std::string operation_id;
    TimePoint until;
  };

  peer::Identity Identity() const;
  Status Reserve(const std::string& operation_id);
  void CancelReservation(const std::string& operation_id);

  // The result for a node that already has a topology.
  Result<TopologyPtr> CreatedBefore(const CreateCluster& request) const;
  Async<Result<TopologyPtr>> RunCreate(CreateCluster request);
  Async<Result<std::vector<NodeInfo>>> IdentifyAll(CreateCluster request);
  Async<Result<TopologyPtr>> ReserveAndStore(CreateCluster request, std::vector<NodeInfo> identified,
                                             std::vector<std::string> others, TimePoint deadline);
  Async<> OfferAll(std::vector<std::string> others, TimePoint deadline);
  Async<> CancelAll(std::vector<std::string> others, std::string operation_id);

  MembershipContext* context_;
  Probes* probes_;
  TopologyStore* topology_;
  Gossip* gossip_;
  std::optional<Reservation> reservation_;
  std::string running_;         // Operation id; empty: none.
  std::string last_operation_;  // The operation that created the cluster, if it ran here.
};

}  // namespace dynamo
