// Remembers the member that was the whole cluster before the others joined. A copy of its volume from that time knows
// no other member, and serves unless one of them calls. Once that member is removed, no probe goes to its address.
#pragma once

#include <optional>
#include <string>

#include "common/base/failure_log.h"
#include "node/env/async/async.h"
#include "node/protocol/peer.pb.h"
#include "node/service/membership/membership_context.h"

namespace dynamo {

class LoneMember {
 public:
  // `context` outlives this object.
  explicit LoneMember(const MembershipContext* context) : context_(context) {}

  // An unreadable record counts as none, since gossip brings it again.
  Async<> Load();
  // Call it before `next` replaces the topology.
  void OnTopology(const Topology& next);
  // What another member remembers. The later record wins.
  void Merge(const peer::LoneMember& other);
  const std::optional<peer::LoneMember>& record() const { return record_; }

  // The member was removed, no member answers at its address, and this node is one of the few that watch the address.
  bool MayHaveCopy() const;
  // Needs a record. Returns the address if a node with the member's id answers there.
  Async<std::optional<std::string>> FindCopy() const;

 private:
  Async<> Store();

  const MembershipContext* context_;
  std::optional<peer::LoneMember> record_;
  FailureLog failures_{LogLevel::kWarn, "lone_member_not_stored"};
};

}  // namespace dynamo
