#include "operator/cluster/objects/template_hash.h"

#include <algorithm>
#include <boost/json/serialize.hpp>

#include "common/base/hash.h"

namespace dynamo::op {

std::string TemplateHashOf(const ClusterSpec& spec, const RackSpec& rack) {
  kube::Object config;
  for (const auto& [name, value] : spec.config) config[name] = value;
  kube::Object fields{{"version", spec.version},
                      {"image", spec.image},
                      {"config", std::move(config)},
                      {"zone", rack.zone},
                      {"capacity", rack.capacity},
                      // Without these values, as earlier releases set them, a new operator would restart all pods.
                      {"transferMaxConcurrent", spec.transfer_max_concurrent.value_or(2)},
                      {"transferBytesPerSecond", spec.transfer_bytes_per_second.value_or(32 << 20)},
                      {"antiEntropyIntervalMs", spec.anti_entropy_interval_ms},
                      {"resources", spec.resources},
                      {"affinity", spec.affinity},
                      {"tolerations", spec.tolerations},
                      {"topologySpread", spec.topology_spread},
                      {"antiAffinityRequired", spec.anti_affinity_required},
                      {"terminationGraceSeconds", spec.termination_grace_seconds},
                      {"restartToken", spec.restart_token}};
  if (spec.tls_peer_mode != "off") {
    fields["tlsPeers"] = spec.tls_peer_mode;
    fields["tlsPeersSecret"] = spec.PeerSecretName();
  }
  if (spec.tls_clients != ClusterSpec::ClientTls::kDisabled) {
    fields["tlsClients"] = spec.tls_clients == ClusterSpec::ClientTls::kRequired ? "required" : "optional";
    fields["tlsClientsSecret"] = spec.ClientSecretName();
  }
  if (!spec.image_pull_secrets.empty()) fields["imagePullSecrets"] = spec.image_pull_secrets;
  if (!spec.auth_users_secret.empty()) fields["authUsersSecret"] = spec.auth_users_secret;
  if (spec.IsSite()) fields["siteSecret"] = spec.sites.tls_secret;
  if (spec.closing) fields["closing"] = true;
  // Otherwise pods get the token together with their users, or with the release whose users close the admin port.
  if (spec.named.token) fields["adminToken"] = true;
  if (!spec.backup_credentials_secret.empty()) fields["backupCredentialsSecret"] = spec.backup_credentials_secret;
  if (!spec.backup_volume_claim.empty()) fields["backupVolumeClaim"] = spec.backup_volume_claim;
  if (!spec.export_urls.empty() && !spec.RunsEarlierRelease()) fields["exportUrls"] = spec.export_urls;
  if (!spec.pod_template.empty()) fields["podTemplate"] = spec.pod_template;
  // Clouds give a pod the role of its account when it is created.
  if (!spec.service_account_annotations.empty()) fields["serviceAccount"] = spec.service_account_annotations;
  return ToHex(HashOf(kube::json::serialize(fields)));
}

bool IsOutdated(const ClusterSpec& spec, const ClusterStatus& status, const NodeView& node) {
  if (spec.refused || !node.pod_exists || !node.expected) return false;
  const auto rack = std::ranges::find(spec.racks, node.rack, &RackSpec::name);
  if (rack == spec.racks.end()) return false;
  // The hash does not tell two of the limits from none. A pod may have these although the spec has none.
  if (const auto& limits = node.pod_transfer_limits) {
    if ((spec.transfer_max_concurrent && !limits->first) || (spec.transfer_bytes_per_second && !limits->second))
      return true;
  }
  // Counts when a node joins, so that a restart would change nothing.
  RackSpec as_created = *rack;
  if (node.pod_capacity > 0) as_created.capacity = node.pod_capacity;
  const std::string wanted = TemplateHashOf(spec, as_created);
  if (!node.pod_template.empty()) return node.pod_template != wanted;
  const auto before = status.templates.find(node.rack);
  return before != status.templates.end() && before->second != wanted;
}

}  // namespace dynamo::op
