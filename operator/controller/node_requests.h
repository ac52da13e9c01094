// Requests of the operator to the admin API of the nodes.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "common/admin/client.h"
#include "operator/cluster/objects/objects.h"
#include "operator/cluster/observed.h"

namespace dynamo::op {

// Whoever creates a cluster decides what answers in its pods. So `timeout` holds for the whole of each request, and an
// answer that is larger than a node's can be, in bytes or in JSON values, is none: kTimeout. An empty token: none.
admin::Client::Exchange ExchangeWithLimits(const std::string& endpoint, const std::string& token,
                                           std::chrono::milliseconds timeout);
admin::Client ConnectWithLimits(const std::string& endpoint, const std::string& token,
                                std::chrono::milliseconds timeout);
// "ADDRESS:PORT", with an address of IPv6 in brackets.
std::string EndpointOfPod(const std::string& address, int port);
admin::Client ConnectToPod(const NodeView& node, std::chrono::milliseconds timeout);

// The node is silent or unavailable, so the same request may succeed later.
inline bool MayPass(const Error& error) { return error.code == Errc::kUnavailable || error.code == Errc::kTimeout; }

struct NodeAdminOptions {
  // A node that does not respond must not delay the reconciliation for long.
  std::chrono::milliseconds timeout = std::chrono::seconds(3);
  std::chrono::milliseconds operation_timeout = std::chrono::seconds(20);
  // Number of parallel requests. Each node that does not respond takes the whole timeout.
  size_t parallel_requests_max = 32;
  // Creates a client for a node, by default with its pod's address and the admin port. Called from
  // any thread.
  std::function<admin::Client(const NodeView&, std::chrono::milliseconds timeout)> connect = ConnectToPod;
};

// Calls `ask` with 0 to `count` - 1 in parallel and waits for all calls.
void ParallelFor(const NodeAdminOptions& options, size_t count, const std::function<void(size_t)>& ask);

// The same for requests whose answers may be large: only few are in memory at a time. Ask only nodes that have just
// responded, since each silent one holds up the rest.
void FewAtATime(const NodeAdminOptions& options, size_t count, const std::function<void(size_t)>& ask);

// Fills in what the nodes report about themselves. Missing values stay unknown. Only the first of the newest topologies
// stays whole; see KeepOwnPart.
void AskNodesAbout(const NodeAdminOptions& options, std::vector<NodeView>* nodes);
// Leaves of the node's topology the version, the hash, the running change and the node's own state as a member.
void KeepOwnPart(NodeView* node);

// Fills in NodeView::unsecured or cannot_close of the nodes that have responded.
void AskForUnsecuredClients(const NodeAdminOptions& options, std::vector<NodeView>* nodes);

// Number of ready owners of each partition. `without`: IDs of nodes that are assumed to be down.
std::optional<admin::Safety> AskForSafety(const NodeAdminOptions& options, const NodeView& node,
                                          const std::vector<std::string>& without);

// What each node would own if the nodes with these IDs joined and left.
std::optional<admin::Plan> AskForPlan(const NodeAdminOptions& options, const NodeView& node,
                                      const std::vector<std::string>& join, const std::vector<std::string>& leave);

Result<admin::Operation> AskToForm(const NodeAdminOptions& options, const NodeView& node,
                                   const std::string& operation_id, const admin::CreateOperation& create);
// nullopt: `node` is null, or does not answer.
std::optional<admin::Sites> AskForSites(const NodeAdminOptions& options, const NodeView* node);

// All nodes that `node` knows of.
std::optional<admin::Members> AskForMembers(const NodeAdminOptions& options, const NodeView& node);
struct Reach {
  const NodeView* node = nullptr;
  size_t members = 0;
  size_t unreached = 0;  // Members that are down, or behind a broken link.
};
// nullopt: the node does not answer.
std::optional<Reach> AskForReach(const NodeAdminOptions& options, const NodeView& node);
// A node that is cut off is ready, but has an old topology and completes no job. So this is the first node that reaches
// all members, or else the one that reaches the most among the first few. nullopt: none of those answers.
std::optional<Reach> BestConnectedOf(const NodeAdminOptions& options, std::span<const NodeView> nodes);
// Progress of the node's repair with this ID. An empty state: the node does not know the repair.
std::optional<admin::Repair> AskForRepair(const NodeAdminOptions& options, const NodeView& node,
                                          const std::string& repair_id);
// Starts the comparison of all data that the node owns with the other owners.
Result<admin::Repair> AskToRepair(const NodeAdminOptions& options, const NodeView& node, const std::string& repair_id);
// `type`: "change", "cancel-leave", "replace", "forget" or "capacity".
Result<admin::Operation> AskToChange(const NodeAdminOptions& options, const NodeView& node,
                                     const std::string& operation_id, const std::string& type,
                                     const admin::MemberOperation& change);

}  // namespace dynamo::op
