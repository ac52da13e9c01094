#pragma once

#include <map>
#include <string>
#include <vector>

#include "common/base/failure_log.h"
#include "common/base/ids.h"
#include "node/env/async/async.h"
#include "node/service/membership/membership_context.h"

namespace dynamo {

// Passes the addresses of other nodes to the transport, and stores those of the members on the volume, so that a
// restarted node finds its peers without seeds.
class PeerAddresses {
 public:
  // `context` outlives this object.
  explicit PeerAddresses(const MembershipContext* context) : context_(context) {}

  void Set(NodeId node, const std::string& address);

  // An unreadable list counts as empty.
  Async<> Load();
  Async<> Store();
  // An address was set since the last Store.
  bool changed() const { return changed_; }
  const std::vector<std::string>& stored() const { return stored_; }

 private:
  const MembershipContext* context_;
  std::map<NodeId, std::string> addresses_;
  std::vector<std::string> stored_;
  bool changed_ = false;
  FailureLog failures_{LogLevel::kWarn, "peer_addresses_not_stored"};
};

}  // namespace dynamo
