#include "node/service/membership/peer_addresses.h"

#include <utility>

#include "node/service/membership/membership_volume.h"

namespace dynamo {

void PeerAddresses::Set(NodeId node, const std::string& address) {
  std::string& known = addresses_[node];
  if (known == address) return;
  known = address;
  changed_ = true;
  context_->env.transport->SetAddress(node, address);
}

Async<> PeerAddresses::Load() { stored_ = co_await LoadPeerAddresses(context_->env); }

Async<> PeerAddresses::Store() {
  changed_ = false;
  std::vector<std::string> members;
  for (const auto& [node, info] : context_->table.others()) {
    if (context_->IsMember(node)) members.push_back(info.peer_address);
  }
  // A node that knows only non-members keeps the stored addresses of its members.
  if (members.empty()) co_return;
  stored_ = std::move(members);
  const Status stored = co_await StorePeerAddresses(context_->env, stored_);
  failures_.Record(context_->env.log, context_->env.clock->Now(), stored);
}

}  // namespace dynamo
