#include "operator/cluster/spec/offered.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <boost/json/serialize.hpp>

namespace dynamo::op {
namespace {

namespace json = kube::json;

struct NotOffered {
  const char *field, *instead;
  std::array<const char*, 2> accepted = {};  // Values that ask for what is done anyway.
};

constexpr NotOffered kFields[] = {
    {"monitoring.rules", "not supported; the operator's Helm chart has alert rules for all clusters", {"false"}},
    {"monitoring.dashboard", "not supported; the operator's Helm chart has dashboards for all clusters", {"false"}},
    {"replication.sloppyQuorum", "only true is supported; requests that need owners set pr or pw", {"true"}},
    {"replication.hintedHandoff", "only true is supported", {"true"}},
};

// Settings of the nodes in spec.config. Those of TLS and users take effect with spec.insecure, unless spec.tls or
// spec.auth is set.
constexpr NotOffered kSettings[] = {
    {"http-port", "must be 8098; for another port, create a Service with targetPort http", {"8098"}},
    {"pb-port", "must be 8087; for another port, create a Service with targetPort pb", {"8087"}},
    {"peer-port", "must be 8099, where the nodes reach each other", {"8099"}},
    {"admin-port", "must be 8091, which the operator and the probes use", {"8091"}},
    {"tls-admin", "must be off; the operator and the probes use the admin port without TLS", {"off", "false"}},
    {"tls-admin-folder", "cannot be set; the operator and the probes use the admin port without TLS"},
    {"admin-token-file", "cannot be set; use spec.admin.authentication"},
    {"insecure", "cannot be set; use spec.insecure"},
    {"auth-optional", "cannot be set; the operator closes the cluster unless spec.insecure is set"},
    {"closing", "cannot be set; the operator closes the cluster unless spec.insecure is set"},
    {"secrets", "cannot be set; use spec.tls and spec.auth"},
    {"listen-address", "must be :: or, for Kubernetes nodes without IPv6, 0.0.0.0", {"::", "0.0.0.0"}},
    {"advertise-address", "cannot be set; it is the address of the pod"},
    {"name", "cannot be set; it is the name of the pod"},
    {"data-dir", "must be /var/lib/dynamo, where the volume is mounted", {"/var/lib/dynamo"}},
    {"seeds-kubernetes", "cannot be set; add other nodes with seeds or seeds-dns"},
    {"zone", "cannot be set; use spec.racks"},
    {"capacity", "cannot be set; use spec.capacity or spec.racks"},
    {"transfer-max-concurrent", "cannot be set; use spec.transfer.maxConcurrent"},
    {"transfer-bytes-per-second", "cannot be set; use spec.transfer.bandwidth"},
    {"anti-entropy-interval-ms", "cannot be set; use spec.antiEntropy.interval"},
    {"config", "cannot be set; write the settings of the file into spec.config"},
};

void AddIfIgnored(const json::value* value, const std::string& field, const NotOffered& offer,
                  std::vector<std::string>* ignored) {
  if (value == nullptr || value->is_null()) return;
  const std::string text = value->is_string() ? std::string(value->get_string()) : json::serialize(*value);
  const bool same = std::ranges::any_of(offer.accepted, [&](const char* it) { return it != nullptr && text == it; });
  if (!same) ignored->push_back(fmt::format("{}: {}", field, offer.instead));
}

}  // namespace

std::vector<std::string> IgnoredFields(const kube::Object& object, int quorum) {
  std::vector<std::string> ignored;
  for (const NotOffered& offer : kFields) {
    const std::string field = fmt::format("spec.{}", offer.field);
    AddIfIgnored(kube::Find(object, field), field, offer, &ignored);
  }
  for (const char* field : {"spec.replication.readQuorum", "spec.replication.writeQuorum"}) {
    if (kube::IntAt(object, field, quorum) == quorum) continue;
    ignored.push_back(
        fmt::format("{}: must be the majority of factor; set other quorums in a bucket or a request", field));
  }
  const json::value* config = kube::Find(object, "spec.config");
  if (config == nullptr || !config->is_object()) return ignored;
  for (const NotOffered& offer : kSettings) {
    AddIfIgnored(config->get_object().if_contains(offer.field), fmt::format("spec.config.{}", offer.field), offer,
                 &ignored);
  }
  return ignored;
}

std::vector<std::pair<std::string, std::string>> DecidedSettings() {
  std::vector<std::pair<std::string, std::string>> all;
  all.reserve(std::size(kSettings));
  for (const NotOffered& offer : kSettings)
    all.emplace_back(offer.field, offer.accepted[0] == nullptr ? "" : offer.accepted[0]);
  return all;
}

bool IsDecidedSetting(const std::string& setting) {
  return std::ranges::any_of(kSettings, [&](const NotOffered& offer) { return setting == offer.field; });
}

}  // namespace dynamo::op
