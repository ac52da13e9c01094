#include "operator/cluster/plan/plan_security.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

#include "operator/cluster/objects/template_hash.h"
#include "operator/cluster/plan/plan_shared.h"

namespace dynamo::op {
namespace {

using Client = admin::UnsecuredClients::Client;
using ClientList = std::vector<Client> admin::UnsecuredClients::*;

// So long after its last connection, the condition still names a client as one that needs a restart.
constexpr uint64_t kActiveMs = 60'000;

// Without new pods that may never start.
std::vector<const NodeView*> NodesWithClients(const ClusterStatus& status, const Observed& observed) {
  std::vector<const NodeView*> nodes = observed.ExpectedNodes();
  std::erase_if(nodes, [&status](const NodeView* node) { return IsBlockedNewcomer(*node, status); });
  return nodes;
}

bool AllHaveRestarted(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) {
  const auto nodes = NodesWithClients(status, observed);
  return !nodes.empty() && std::ranges::all_of(nodes, [&](const NodeView* node) {
    return node->Serves() && !IsOutdated(spec, status, *node);
  });
}

bool PeersAreAsWanted(const ClusterSpec& spec, const ClusterStatus& status) {
  return status.tls_peer_mode == (spec.tls_peers == ClusterSpec::PeerTls::kDisabled ? "off" : "required");
}

bool SomeCannotClose(const Observed& observed) { return std::ranges::any_of(observed.nodes, &NodeView::cannot_close); }

// What all nodes know of the clients on one of their lists.
struct Sightings {
  std::vector<Client> clients;
  // The time without such a client. A node forgets them when it restarts, so most nodes must have run for so long.
  uint64_t quiet_ms = 0;
};

// nullopt: a node has not told.
std::optional<Sightings> SightingsOf(const ClusterStatus& status, const Observed& observed, ClientList list) {
  Sightings all;
  std::vector<uint64_t> watched_ms;
  for (const NodeView* node : NodesWithClients(status, observed)) {
    if (!node->unsecured) return std::nullopt;
    watched_ms.push_back(node->unsecured->watched_ms);
    std::ranges::copy((*node->unsecured).*list, std::back_inserter(all.clients));
  }
  if (watched_ms.empty()) return std::nullopt;
  std::ranges::sort(watched_ms);
  all.quiet_ms = watched_ms[(watched_ms.size() - 1) / 2];
  for (const Client& client : all.clients) all.quiet_ms = std::min(all.quiet_ms, client.absent_ms);
  return all;
}

bool GraceHasPassed(const ClusterSpec& spec, const std::optional<Sightings>& sightings) {
  return sightings && std::cmp_greater_equal(sightings->quiet_ms, spec.client_grace_ms);
}

// The part that fails no client.
Security Offered(Security security) {
  security.logins = std::min(security.logins, Mode::kOptional);
  security.client_tls = std::min(security.client_tls, Mode::kOptional);
  return security;
}

Security NextSecurity(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) {
  const Security wanted = spec.WantedSecurity();
  const Security reached = ReachedSecurity(spec, status);
  // Such nodes get only what the spec names, and at once.
  if (SomeCannotClose(observed)) return HigherOf(reached, spec.NamedSecurity());
  const auto anonymous = SightingsOf(status, observed, &admin::UnsecuredClients::anonymous);
  if (!anonymous) return reached;

  Security next = HigherOf(reached, Offered(wanted));
  if (next != reached || !PeersAreAsWanted(spec, status)) return next;

  if (spec.named.logins || GraceHasPassed(spec, anonymous)) next.logins = wanted.logins;
  if (GraceHasPassed(spec, SightingsOf(status, observed, &admin::UnsecuredClients::plaintext)))
    next.client_tls = wanted.client_tls;
  return next;
}

Security SecurityOfPod(const NodeView& node) {
  Security own{.has_token = node.asks_for_token};
  if (!node.clients.users_secret.empty()) own.logins = node.clients.closing ? Mode::kOptional : Mode::kRequired;
  if (!node.clients.tls_secret.empty())
    own.client_tls = node.clients.refuses_plaintext ? Mode::kRequired : Mode::kOptional;
  return own;
}

// What all members that run have. nullopt: none runs.
std::optional<Security> SecurityOfMembers(const Observed& observed) {
  std::optional<Security> common;
  for (const NodeView& node : observed.nodes) {
    if (node.pod_deleting || !node.identity || node.identity->cluster_id.empty()) continue;
    common = LowerOf(common.value_or(SecurityOfPod(node)), SecurityOfPod(node));
  }
  return common;
}

// The ring may be that of adopted nodes that still run, and have clients.
Security FirstSecurity(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) {
  const Security running = SecurityOfMembers(observed).value_or(Security());
  const Security first = status.ring_epoch == 0 ? running : HigherOf(running, spec.NamedSecurity());
  return LowerOf(first, spec.WantedSecurity());
}

kube::Condition Condition(const char* status, const char* reason, std::string message) {
  kube::Condition condition;
  condition.status = status;
  condition.reason = reason;
  condition.message = std::move(message);
  return condition;
}

// What the nodes do not demand yet.
struct Demand {
  ClientList list;
  const char* what;    // As in "clients without TLS".
  const char* reason;  // While such clients are active.
  const char* at_once;
};

constexpr Demand kLoginDemand{&admin::UnsecuredClients::anonymous, "a login", "AnonymousClients",
                              "spec.auth.enabled: true"};
constexpr Demand kTlsDemand{&admin::UnsecuredClients::plaintext, "TLS", "PlaintextClients",
                            "spec.clientGracePeriod: 0s"};

kube::Condition WaitForClients(const ClusterSpec& spec, const Observed& observed, const Demand& demand,
                               const Sightings& sightings) {
  const auto grace_ms = static_cast<uint64_t>(spec.client_grace_ms);
  const auto seen_within = [&sightings](uint64_t milliseconds) {
    std::vector<Client> seen;
    std::ranges::copy_if(sightings.clients, std::back_inserter(seen),
                         [milliseconds](const Client& client) { return client.absent_ms <= milliseconds; });
    return admin::ClientsText(seen);
  };
  if (const std::string active = seen_within(std::min(kActiveMs, grace_ms / 2)); !active.empty()) {
    return Condition(
        "False", demand.reason,
        fmt::format("restart these clients with what the Secret {0}, or that of their DynamoUser, has now: "
                    "{1}. The nodes require {2} after {3} without a client that lacks it, or at once with "
                    "{4}",
                    spec.BindingName(), active, demand.what, FormatDuration(spec.client_grace_ms), demand.at_once));
  }
  constexpr WallMicros kMinute = 60'000'000;
  const WallMicros ends = observed.now + (grace_ms - std::min(grace_ms, sightings.quiet_ms)) * 1000;
  const std::string earlier = seen_within(grace_ms);
  return Condition(
      "False", "GracePeriod",
      fmt::format("the nodes require {} from about {} on, unless a client lacks it before, or at once with "
                  "{}{}{}",
                  demand.what, kube::Time(ends / kMinute * kMinute + kMinute), demand.at_once,
                  earlier.empty() ? "" : ". Earlier, these have lacked it: ", earlier));
}

std::string RemarkOfClosed(const ClusterSpec& spec) {
  if (spec.tls_clients == ClusterSpec::ClientTls::kRequired) return "";
  return "signed DynamoDB requests may be plaintext, unless spec.tls.clients is Required";
}

}  // namespace

Security ReachedSecurity(const ClusterSpec& spec, const ClusterStatus& status) {
  const Security named = spec.NamedSecurity();
  // Whether logins can be optional depends on the nodes.
  const Security at_once{.has_token = named.has_token, .client_tls = Offered(named).client_tls};
  return LowerOf(HigherOf(status.security.value_or(named), at_once), spec.WantedSecurity());
}

bool IsClosing(const ClusterSpec& spec, const ClusterStatus& status) {
  return ReachedSecurity(spec, status) != spec.WantedSecurity();
}

std::optional<Action> RecordSecurity(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) {
  if (spec.refused) return std::nullopt;
  Security next = status.security ? ReachedSecurity(spec, status) : FirstSecurity(spec, status, observed);
  if (status.ring_epoch == 0 && !SecurityOfMembers(observed)) next = spec.WantedSecurity();
  if (next == status.security) return std::nullopt;
  return SetSecurity{next};
}

std::optional<Action> BeginSecurityStep(const ClusterSpec& spec, const ClusterStatus& status,
                                        const Observed& observed) {
  if (spec.refused || !IsClosing(spec, status) || !AllHaveRestarted(spec, status, observed)) return std::nullopt;
  const Security reached = ReachedSecurity(spec, status);
  const Security next = NextSecurity(spec, status, observed);
  if (next == reached) return std::nullopt;
  const bool gets_peer_tls = next.has_defaults && spec.tls_peers == ClusterSpec::PeerTls::kDisabled;
  return SetSecurity{next, gets_peer_tls && status.tls_peer_mode == "off" ? "optional" : ""};
}

kube::Condition SecureOf(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) {
  const Security reached = ReachedSecurity(spec, status);
  const bool is_closing = IsClosing(spec, status);
  if (spec.insecure && !is_closing) return Condition("False", "Insecure", "spec.insecure is true");
  if (status.ring_epoch == 0) return Condition("Unknown", "NotFormed", "the ring has not been formed yet");
  if (is_closing && SomeCannotClose(observed)) {
    return Condition("False", "NodesOutdated",
                     "the operator closes the cluster once all nodes run its release: set spec.version. To keep the "
                     "cluster as it is, set spec.insecure: true first");
  }
  const auto nodes = observed.ExpectedNodes();
  const bool pods_are_closed = std::ranges::all_of(nodes, [&spec](const NodeView* node) {
    const bool has_tls = node->clients.refuses_plaintext || spec.tls_clients != ClusterSpec::ClientTls::kRequired;
    return !node->pod_exists ||
           (node->clients.DemandsLogin() && node->peer_mode == "required" && node->asks_for_token && has_tls);
  });
  if (!is_closing && pods_are_closed && PeersAreAsWanted(spec, status))
    return Condition("True", "Closed", RemarkOfClosed(spec));

  const Demand& demand = reached.logins == Mode::kOptional ? kLoginDemand : kTlsDemand;
  const auto sightings = SightingsOf(status, observed, demand.list);
  const bool offers_all = HigherOf(reached, Offered(spec.WantedSecurity())) == reached;
  const bool awaits_clients =
      is_closing && offers_all && PeersAreAsWanted(spec, status) && AllHaveRestarted(spec, status, observed);
  if (awaits_clients && sightings) return WaitForClients(spec, observed, demand, *sightings);
  return Condition("False", "Closing",
                   "the next step needs all nodes to be ready and restarted; see Progressing and UpdatePending");
}

}  // namespace dynamo::op
