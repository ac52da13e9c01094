// Changes between plaintext and TLS on peer connections, with one rollout per step. In between,
// nodes accept both.
#include <fmt/format.h>

#include <algorithm>

#include "operator/cluster/objects/template_hash.h"
#include "operator/cluster/plan/plan_shared.h"
#include "operator/cluster/plan/planner.h"

namespace dynamo::op {
namespace {

// Adopted nodes that still run change their mode step by step, too. nullopt: no member runs.
std::optional<std::string> ModeOfMembers(const Observed& observed) {
  std::optional<std::string> common;
  for (const NodeView& node : observed.nodes) {
    if (node.pod_deleting || !node.identity || node.identity->cluster_id.empty()) continue;
    const std::string mode = node.peer_mode.empty() ? "off" : node.peer_mode;
    common = common.value_or(mode) == mode ? mode : "optional";
  }
  return common;
}

// The end of an advice to switch TLS between the nodes off.
std::string WithInsecure(const ClusterSpec& spec) {
  if (spec.insecure) return "";
  return ". Meanwhile that needs spec.insecure: true, and auth.enabled: true keeps the other ports closed";
}

}  // namespace

std::optional<Action> TakeBackPeerTls(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) {
  if (spec.tls_peers != ClusterSpec::PeerTls::kDisabled || status.tls_peer_mode == "off" || spec.refused || spec.paused)
    return std::nullopt;
  const auto any = [&observed](const auto& holds) { return std::ranges::any_of(observed.nodes, holds); };
  const bool fails = any([](const NodeView& node) {
    return (node.peer_mode == "optional" || node.peer_mode == "required") &&
           (node.pod_pending || !node.trouble.empty());
  });
  // No node that needs TLS may lose its peers.
  const bool needed = status.ring_epoch == 0
                          ? any([](const NodeView& node) { return node.identity.has_value(); })
                          : status.tls_peer_mode == "required" ||
                                any([](const NodeView& node) { return node.peer_mode == "required"; });
  return fails && !needed ? std::optional<Action>(SetPeerMode{"off"}) : std::nullopt;
}

std::optional<Action> BeginPeerMode(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) {
  const std::string wanted = spec.tls_peers == ClusterSpec::PeerTls::kDisabled ? "off" : "required";
  const std::string& now = status.tls_peer_mode;
  if (spec.refused) return std::nullopt;
  if (status.ring_epoch == 0) {
    const std::string first = ModeOfMembers(observed).value_or(wanted);
    return now == first ? std::nullopt : std::optional<Action>(SetPeerMode{first});
  }
  if (now == wanted) return std::nullopt;
  if (auto wait = WaitForSecret(observed)) return *wait;
  // All nodes must have finished the previous step.
  const auto nodes = observed.ExpectedNodes();
  const bool all = std::ranges::all_of(nodes, [&](const NodeView* node) {
    return ((node->identity && node->pod_ready) || IsBlockedNewcomer(*node, status)) &&
           !IsOutdated(spec, status, *node);
  });
  if (!all) return std::nullopt;
  return SetPeerMode{now == "optional" ? wanted : "optional"};
}

std::optional<Wait> WhyNotOtherCertificates(const ClusterSpec& spec, const ClusterStatus& status,
                                            const Observed& observed) {
  if (status.tls_peer_mode == "off") return std::nullopt;
  // The operator and cert-manager would write the same Secret. Before the ring is formed nothing is
  // lost by that.
  if (status.ring_epoch > 0 && observed.certificates && observed.certificates->moves_to_cert_manager) {
    return Wait{"AuthorityUntrusted",
                "the nodes trust the operator's certificate authority, not that of spec.tls.issuerRef: set tls.peers "
                "to Disabled, and to CertManager once status.tls.peers is off" +
                    WithInsecure(spec),
                true};
  }
  for (const RackView& rack : observed.racks) {
    const std::string &now = rack.peer_secret, wanted = spec.PeerSecretName();
    // If both Secrets are provided by the user, the user ensures that they trust each other.
    const bool both_theirs = now != spec.PeerCertificateName() && wanted != spec.PeerCertificateName();
    if (now.empty() || now == wanted || both_theirs) continue;
    return Wait{"AuthorityUntrusted",
                fmt::format("the nodes trust the certificate authority of the Secret {}, not that of {}: set tls.peers "
                            "to Disabled{}, and to the new value once status.tls.peers is off{}",
                            now, wanted,
                            now == spec.PeerCertificateName() ? " and remove tls.peersSecret"
                                                              : " and tls.peersSecret to " + now,
                            WithInsecure(spec)),
                true};
  }
  return std::nullopt;
}

}  // namespace dynamo::op
