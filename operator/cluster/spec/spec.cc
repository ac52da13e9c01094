#include "operator/cluster/spec/spec.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <charconv>
#include <iterator>
#include <regex>
#include <set>
#include <utility>

#include "common/base/site_name.h"
#include "common/kube/size_limits.h"
#include "operator/cluster/objects/merge_template.h"
#include "operator/cluster/objects/objects.h"
#include "operator/cluster/spec/memory_budget.h"
#include "operator/cluster/spec/node_settings.h"
#include "operator/cluster/spec/offered.h"
#include "operator/cluster/spec/quantity.h"
#include "operator/cluster/spec/user_spec.h"

namespace dynamo::op {
namespace {

using kube::ArrayAt;
using kube::BoolAt;
using kube::Find;
using kube::IntAt;
using kube::Object;
using kube::StringAt;
namespace json = kube::json;

// Kubernetes guarantees no resources without requests. These are the defaults of the CRD.
Object DefaultResources() {
  return {{"requests", {{"cpu", "500m"}, {"memory", "1Gi"}}}, {"limits", {{"memory", "1Gi"}}}};
}

// -1, which every check rejects, for numbers out of range.
int SmallAt(const Object& object, std::string_view path, int otherwise) {
  const int64_t number = IntAt(object, path, otherwise);
  return number >= 0 && number <= 1'000'000 ? static_cast<int>(number) : -1;
}

const Object& ObjectAt(const Object& object, std::string_view path) {
  static const Object none;
  const json::value* value = Find(object, path);
  return value != nullptr && value->is_object() ? value->get_object() : none;
}

// YAML may hold a quantity as a number.
std::string QuantityAt(const Object& object, std::string_view path) {
  const json::value* value = Find(object, path);
  if (value == nullptr) return "";
  return value->is_string() ? std::string(value->get_string()) : std::to_string(IntAt(object, path));
}

// Accepts whole numbers, because YAML reads an unquoted 1 as one. Fractions are ignored: the
// original text, such as 0.10, is lost.
std::string TextAt(const Object& object, std::string_view path) {
  const json::value* value = Find(object, path);
  const bool whole = value != nullptr && (value->is_int64() || value->is_uint64());
  return whole ? std::to_string(IntAt(object, path)) : StringAt(object, path);
}

std::vector<RackSpec> ReadRacks(const Object& object, int64_t capacity) {
  std::vector<RackSpec> racks;
  for (const json::value& item : ArrayAt(object, "spec.racks")) {
    if (!item.is_object()) continue;
    const Object& rack = item.get_object();
    RackSpec& read =
        racks.emplace_back(RackSpec{StringAt(rack, "name"), TextAt(rack, "zone"), IntAt(rack, "capacity", capacity)});
    if (Find(rack, "replicas") != nullptr) read.replicas = SmallAt(rack, "replicas", -1);
    if (Find(rack, "storageClassName") != nullptr) read.storage_class = StringAt(rack, "storageClassName");
  }
  if (racks.empty()) racks.push_back({"default", "", capacity});
  return racks;
}

// Pods have a label with the name of their StatefulSet, a dash and up to ten digits, and labels
// have at most 63 characters.
constexpr size_t kStatefulSetNameMax = 52;

constexpr size_t kSpecBytesMax = 64 << 10, kSpecBytesMaxOfAllRacks = 1 << 20;

// With kFreeServiceField, all fields in which the definition allows any JSON.
constexpr const char* kFreeFields[] = {"spec.antiEntropy.mode", "spec.config",
                                       "spec.pod.affinity",     "spec.pod.resources",
                                       "spec.pod.tolerations",  "spec.pod.topologySpreadConstraints",
                                       "spec.podTemplate.spec"};
constexpr char kFreeServiceField[] = "spec.serviceTemplate.spec";
constexpr char kUseConfigMap[] = "Move scripts and variables into a ConfigMap, and name that in a volume or in envFrom";

constexpr int64_t kVolumeLeast = 1 << 20, kBandwidthLeast = 1 << 10;
constexpr int64_t kDayMs = 24 * 3600 * 1000;

// Finds errors that leave open which nodes the cluster has.
Status CheckNodes(const ClusterSpec& spec) {
  const auto wrong = [](std::string message) { return Fail(Errc::kInvalidArgument, std::move(message)); };
  if (spec.factor < 1) return wrong("spec.replication.factor must be at least 1");
  if (spec.replicas < spec.factor) {
    return wrong(
        fmt::format("spec.replicas ({}) must be at least spec.replication.factor ({})", spec.replicas, spec.factor));
  }
  if (spec.partitions < spec.replicas) return wrong("spec.ring.partitions must be at least spec.replicas");
  if (spec.partitions < 8 || spec.partitions > 4096 || (spec.partitions & (spec.partitions - 1)) != 0) {
    return wrong("spec.ring.partitions must be a power of two from 8 to 4096");
  }
  int own = 0, sharing = 0;
  for (const RackSpec& rack : spec.racks) {
    if (rack.replicas && *rack.replicas < 0) return wrong("spec.racks: invalid replicas of rack " + rack.name);
    own += rack.replicas.value_or(0), sharing += !rack.replicas;
  }
  if (sharing == 0 && own != spec.replicas)
    return wrong(fmt::format("spec.racks have {} replicas together, but spec.replicas is {}", own, spec.replicas));
  if (own + sharing > spec.replicas)
    return wrong("there must not be more spec.racks than spec.replicas, or more replicas in them");
  std::set<std::string> names;
  for (const RackSpec& rack : spec.racks) {
    if (rack.name.empty() || !names.insert(rack.name).second)
      return wrong("spec.racks: every rack must have a unique name");
    if (spec.StatefulSetName(rack.name).size() > kStatefulSetNameMax)
      return wrong(
          fmt::format("spec.racks: the names of the cluster and of rack {} may have at most {} characters together",
                      rack.name, kStatefulSetNameMax - 1));
    if (rack.capacity < 1) return wrong("spec.racks: the capacity of rack " + rack.name + " must be at least 1");
  }
  return {};
}

Status NoDuration(const char* field, const std::string& value) {
  return Fail(Errc::kInvalidArgument,
              fmt::format("{}: invalid value \"{}\"; expected a duration such as 10m, of at most 8760h", field, value));
}

Status ReadBackground(const Object& object, ClusterSpec* spec) {
  const auto wrong = [](const char* field, const std::string& value) {
    return Fail(Errc::kInvalidArgument, fmt::format("spec.{}: invalid value \"{}\"", field, value));
  };
  constexpr int64_t kUnset = -1;
  if (const int64_t most = IntAt(object, "spec.transfer.maxConcurrent", kUnset); most != kUnset) {
    if (most < 1 || most > 64) return wrong("transfer.maxConcurrent", std::to_string(most));
    spec->transfer_max_concurrent = most;
  }
  if (const std::string bandwidth = QuantityAt(object, "spec.transfer.bandwidth"); !bandwidth.empty()) {
    const auto bytes = ParseBytes(bandwidth);
    // For a node 0 means no limit.
    if (!bytes || *bytes == 0) return wrong("transfer.bandwidth", bandwidth);
    if (*bytes < kBandwidthLeast) {
      return Fail(Errc::kInvalidArgument,
                  fmt::format("spec.transfer.bandwidth: {} is only {} bytes per second; add a unit, as in 32Mi",
                              bandwidth, *bytes));
    }
    spec->transfer_bytes_per_second = static_cast<int64_t>(*bytes);
  }
  const std::string interval = StringAt(object, "spec.antiEntropy.interval");
  if (!interval.empty()) {
    const auto milliseconds = ParseMilliseconds(interval);
    if (!milliseconds || *milliseconds == 0) return NoDuration("spec.antiEntropy.interval", interval);
    spec->anti_entropy_interval_ms = *milliseconds;
  }
  std::string mode = StringAt(object, "spec.antiEntropy.mode");
  // YAML reads an unquoted Off as false.
  const json::value* given = Find(object, "spec.antiEntropy.mode");
  if (mode == "Off" || (given != nullptr && *given == false)) mode = "Disabled";
  const bool known = mode == "Disabled" || mode == "Continuous" || mode == "Scheduled";
  if (given != nullptr && !given->is_null() && !known) return wrong("antiEntropy.mode", json::serialize(*given));
  if (mode == "Scheduled") spec->repair_every_ms = interval.empty() ? kDayMs : spec->anti_entropy_interval_ms;
  if (mode == "Disabled" || mode == "Scheduled") spec->anti_entropy_interval_ms = 0;
  spec->repair_token = TextAt(object, "spec.antiEntropy.requestToken");
  return {};
}

Status ReadReplacement(const Object& object, ClusterSpec* spec) {
  const std::string policy = StringAt(object, "spec.replacement.policy");
  if (!policy.empty() && policy != "Automatic" && policy != "Manual") {
    return Fail(Errc::kInvalidArgument, fmt::format("spec.replacement.policy: invalid value \"{}\"", policy));
  }
  spec->replace_lost_volumes = policy != "Manual";
  if (const std::string delay = StringAt(object, "spec.replacement.failureDetectionDelay"); !delay.empty()) {
    const auto milliseconds = ParseMilliseconds(delay);
    // The default would give up a volume sooner than was asked.
    spec->failure_detection_delay_ms = milliseconds.value_or(365 * kDayMs);
    if (!milliseconds) return NoDuration("spec.replacement.failureDetectionDelay", delay);
  }
  spec->repair_after_replacement = BoolAt(object, "spec.antiEntropy.afterReplacement", true);
  return {};
}

Status ReadIssuer(const Object& object, IssuerRef* issuer) {
  const auto wrong = [](const char* field, const std::string& why) {
    return Fail(Errc::kInvalidArgument, fmt::format("spec.tls.issuerRef{}: {}", field, why));
  };
  const IssuerRef otherwise;
  issuer->name = StringAt(object, "spec.tls.issuerRef.name");
  if (issuer->name.empty()) return wrong("", "peers: CertManager requires the name of an Issuer or ClusterIssuer");
  if (const std::string group = StringAt(object, "spec.tls.issuerRef.group"); !group.empty()) issuer->group = group;
  if (const std::string kind = StringAt(object, "spec.tls.issuerRef.kind"); !kind.empty()) issuer->kind = kind;
  // Issuers of other API groups have other kinds.
  const bool known = issuer->kind == "Issuer" || issuer->kind == "ClusterIssuer";
  if (issuer->group == otherwise.group && !known) return wrong(".kind", "must be Issuer or ClusterIssuer");
  return {};
}

Status ReadTls(const Object& object, ClusterSpec* spec) {
  const auto wrong = [](const char* field, const std::string& why) {
    return Fail(Errc::kInvalidArgument, fmt::format("spec.tls.{}: {}", field, why));
  };
  spec->tls_rotate_token = TextAt(object, "spec.tls.rotateToken");
  spec->tls_clients_secret = StringAt(object, "spec.tls.clientsSecret");
  const std::string peers = StringAt(object, "spec.tls.peers"), clients = StringAt(object, "spec.tls.clients");
  if (peers == "OperatorManaged") spec->named.peers = ClusterSpec::PeerTls::kOperatorManaged;
  if (peers == "CertManager") spec->named.peers = ClusterSpec::PeerTls::kCertManager;
  const bool named_here = peers == "OperatorManaged" || peers == "CertManager";
  // Still used while the cluster changes back to plaintext.
  if (!named_here) spec->named.peers_secret = StringAt(object, "spec.tls.peersSecret");
  if (clients == "Optional") spec->named.clients = ClusterSpec::ClientTls::kOptional;
  if (clients == "Required") spec->named.clients = ClusterSpec::ClientTls::kRequired;
  if (peers == "SecretRef") {
    spec->named.peers = ClusterSpec::PeerTls::kSecretRef;
    if (spec->named.peers_secret.empty()) return wrong("peersSecret", "peers: SecretRef requires the name of a Secret");
  } else if (!peers.empty() && !named_here && peers != "Disabled") {
    return wrong("peers", "must be OperatorManaged, SecretRef, CertManager or Disabled");
  }
  if (!clients.empty() && clients != "Optional" && clients != "Required" && clients != "Disabled") {
    return wrong("clients", "must be Required, Optional or Disabled");
  }
  for (const json::value& item : ArrayAt(object, "spec.tls.extraNames")) {
    static const std::regex kDnsName(R"((\*\.)?[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*)");
    const std::string name = item.is_string() ? std::string(item.get_string()) : json::serialize(item);
    if (name.size() > 253 || !std::regex_match(name, kDnsName))
      return wrong("extraNames", fmt::format("\"{}\" is no DNS name, such as kv.example.org or *.example.org", name));
    spec->tls_extra_names.push_back(name);
  }
  return spec->named.peers == ClusterSpec::PeerTls::kCertManager ? ReadIssuer(object, &spec->tls_issuer) : Status{};
}

Status ReadAuth(const Object& object, ClusterSpec* spec) {
  spec->named.logins = BoolAt(object, "spec.auth.enabled", false);
  spec->named.users_secret = StringAt(object, "spec.auth.usersSecret");
  const std::string grace = StringAt(object, "spec.clientGracePeriod");
  if (grace.empty()) return {};
  const auto milliseconds = ParseMilliseconds(grace);
  if (!milliseconds) return NoDuration("spec.clientGracePeriod", grace);
  spec->client_grace_ms = *milliseconds;
  return {};
}

Status ReadAdmin(const Object& object, ClusterSpec* spec) {
  const std::string authentication = StringAt(object, "spec.admin.authentication");
  spec->named.token = authentication == "Token";
  if (authentication.empty() || authentication == "None" || spec->named.token) return {};
  return Fail(Errc::kInvalidArgument, "spec.admin.authentication: expected None or Token");
}

// Must follow ReadConfig, ReadAdmin, ReadTls and ReadAuth.
Status UseWantedSecurity(const Object& /*object*/, ClusterSpec* spec) {
  spec->Use(spec->WantedSecurity());
  return {};
}

// The operator would replace such a setting by its own, and take the cluster for an open one meanwhile. Must follow
// ReadConfig, ReadTls and ReadAuth.
Status CheckOwnSecuritySettings(const Object& /*object*/, ClusterSpec* spec) {
  if (spec->insecure) return {};
  const std::pair<const char*, bool> settings[] = {
      {"auth-users-file", spec->named.logins},
      {"tls-peer-folder", spec->named.peers != ClusterSpec::PeerTls::kDisabled},
      {"tls-client-folder", spec->named.clients != ClusterSpec::ClientTls::kDisabled}};
  for (const auto& [setting, is_overridden] : settings) {
    if (is_overridden || !spec->config.contains(setting)) continue;
    return Fail(Errc::kInvalidArgument,
                fmt::format("spec.config.{}: the operator secures the cluster; name your own Secrets in spec.auth and "
                            "spec.tls, or set spec.insecure to keep the setting",
                            setting));
  }
  return {};
}

Status ReadUpdate(const Object& object, ClusterSpec* spec) {
  const auto wrong = [](const char* field) {
    return Fail(Errc::kInvalidArgument, fmt::format("spec.update.{}: invalid value", field));
  };
  spec->restart_token = TextAt(object, "spec.restartToken");
  spec->update_partition = SmallAt(object, "spec.update.partition", 0);
  if (spec->update_partition < 0) return wrong("partition");
  spec->max_unavailable = SmallAt(object, "spec.update.maxUnavailable", 1);
  if (spec->max_unavailable < 1) return wrong("maxUnavailable");
  spec->min_ready_seconds = SmallAt(object, "spec.update.minReadySeconds", 10);
  if (spec->min_ready_seconds < 0) return wrong("minReadySeconds");
  if (const std::string deadline = StringAt(object, "spec.update.progressDeadline"); !deadline.empty()) {
    const auto milliseconds = ParseMilliseconds(deadline);
    if (!milliseconds || *milliseconds == 0) return NoDuration("spec.update.progressDeadline", deadline);
    spec->progress_deadline_ms = *milliseconds;
  }
  const std::string gate = StringAt(object, "spec.update.gate");
  if (!gate.empty() && gate != "Quorum" && gate != "QuorumPlusOne") return wrong("gate");
  spec->gate_plus_one = gate != "Quorum";
  return {};
}

// Logs are all that a node writes outside its volume. Without a limit one pod could fill the disk
// of its Kubernetes node.
void BoundLogs(const Object& pod_template, Object* resources) {
  // Kubernetes refuses a request above the limit. Where a template sees to that, other amounts would only restart the
  // pods.
  const bool adapts = json::serialize(pod_template).find("ephemeral-storage") == std::string::npos;
  const std::string request = StringAt(*resources, "requests.ephemeral-storage"),
                    limit = StringAt(*resources, "limits.ephemeral-storage");
  const std::string least = adapts && !limit.empty() && ParseAmount(limit) < ParseAmount("64Mi") ? limit : "64Mi";
  const std::string most = adapts && ParseAmount(request) > ParseAmount("1Gi") ? request : "1Gi";
  for (const auto& [part, size] : {std::pair("requests", least), std::pair("limits", most)}) {
    json::value& amounts = (*resources)[part];
    if (amounts.is_null()) amounts = Object{};
    if (amounts.is_object()) amounts.get_object().emplace("ephemeral-storage", size);
  }
}

// Finds errors that the API server would ignore, or report for the pods of the StatefulSet only.
Status CheckResources(const Object& resources, const std::string& where) {
  for (const auto& [part, amounts] : resources) {
    const std::string field = fmt::format("{}.{}", where, std::string_view(part));
    const auto wrong = [](const std::string& what, const std::string& why) {
      return Fail(Errc::kInvalidArgument, fmt::format("{}: {}", what, why));
    };
    if (part == "claims" || amounts.is_null()) continue;
    if (part != "requests" && part != "limits") return wrong(field, "unknown field; expected requests or limits");
    if (!amounts.is_object()) return wrong(field, "expected quantities by resource name, as in {memory: 2Gi}");
    for (const auto& [key, amount] : amounts.get_object()) {
      if (amount.is_null()) continue;
      const std::string name(key);
      static const std::set<std::string> usual = {"cpu", "memory", "ephemeral-storage"};
      if (!usual.contains(name) && !name.starts_with("hugepages-") && name.find('/') == std::string::npos)
        return wrong(field + "." + name,
                     "unknown resource; expected cpu, memory, ephemeral-storage, hugepages-SIZE or DOMAIN/NAME");
      const std::string text = amount.is_string() ? std::string(amount.get_string()) : json::serialize(amount);
      if (!ParseAmount(text))
        return wrong(field + "." + name, "invalid quantity \"" + text + "\"; expected a value such as 500m or 2Gi");
      const bool limits_bytes = part == "limits" && (name == "memory" || name == "ephemeral-storage");
      if (limits_bytes && ParseAmount(text) > 0.0 && ParseAmount(text) < ParseAmount("1Mi")) {
        return wrong(
            field + "." + name,
            text + " is too small for a container; write megabytes as Mi, since m means a thousandth of a byte");
      }
    }
  }
  return {};
}

// Some tools name a Secret as NAMESPACE/NAME.
Status CheckObjectNames(const Object& object, ClusterSpec* /*spec*/) {
  for (const char* field : {"spec.tls.peersSecret", "spec.tls.clientsSecret", "spec.auth.usersSecret",
                            "spec.backup.credentialsSecret", "spec.backup.volumeClaim", "spec.sites.tlsSecret"}) {
    const std::string name = StringAt(object, field);
    if (name.find_first_of("/%") == std::string::npos) continue;
    return Fail(Errc::kInvalidArgument,
                fmt::format("{}: \"{}\" is no name; name an object of the cluster's own namespace", field, name));
  }
  return {};
}

Status ReadPod(const Object& object, ClusterSpec* spec) {
  spec->resources = ObjectAt(object, "spec.pod.resources");
  if (spec->resources.empty()) spec->resources = DefaultResources();
  BoundLogs(ObjectAt(object, "spec.podTemplate"), &spec->resources);
  spec->affinity = ObjectAt(object, "spec.pod.affinity");
  spec->image_pull_secrets = ArrayAt(object, "spec.pod.imagePullSecrets");
  spec->tolerations = ArrayAt(object, "spec.pod.tolerations");
  spec->topology_spread = ArrayAt(object, "spec.pod.topologySpreadConstraints");
  spec->anti_affinity_required = StringAt(object, "spec.pod.antiAffinity") == "Required";
  spec->termination_grace_seconds = IntAt(object, "spec.pod.terminationGracePeriodSeconds", 120);
  // The rack's zone would take the place of a value of the wrong kind.
  if (auto shapes = CheckAffinity(ObjectAt(object, "spec.pod"), "spec.pod"); !shapes) return shapes;
  return CheckResources(ObjectAt(object, "spec.pod.resources"), "spec.pod.resources");
}

// Every StatefulSet and every pod has a copy of nearly any field, and the operator reads them all. Parsed, and with the
// managedFields of Kubernetes, a copy takes about 40 times the bytes of its text.
Status CheckSpecSize(const Object& object, const ClusterSpec& spec) {
  size_t bytes = 0;
  std::pair<size_t, std::string> largest;
  for (const auto& [name, value] : ObjectAt(object, "spec")) {
    if (name == "serviceTemplate") continue;
    const size_t size = json::serialize(value).size();
    bytes += size;
    largest = std::max(largest, std::pair(size, std::string(name)));
  }
  const size_t bytes_max = std::min(kSpecBytesMax, kSpecBytesMaxOfAllRacks / spec.racks.size());
  if (bytes <= bytes_max) {
    const size_t rendered = bytes + BytesAddedToTerms(ObjectAt(object, "spec.podTemplate"), spec);
    if (rendered <= bytes_max) return {};
    return Fail(Errc::kInvalidArgument,
                fmt::format("spec.pod.affinity or spec.podTemplate.spec.affinity: too many nodeSelectorTerms; combined "
                            "with each other and with a rack's zone, they give the spec {} bytes as JSON, and this "
                            "cluster's may have {}. Use only one of the two fields, and fewer terms with more values",
                            rendered, bytes_max));
  }
  return Fail(Errc::kInvalidArgument,
              fmt::format("spec.{}: too large; the spec has {} bytes as JSON, and this cluster's may have {}. {}",
                          largest.second, bytes, bytes_max, kUseConfigMap));
}

// A field that was too large to be read looks as if it were not set.
Status CheckWasRead(const Object& object, const char* field) {
  const size_t bytes = kube::OmittedBytes(object, field);
  if (bytes == 0) return {};
  return Fail(Errc::kInvalidArgument,
              fmt::format("{}: too large; it has {} bytes as JSON, and the whole spec may have at most {}. {}", field,
                          bytes, kSpecBytesMax, kUseConfigMap));
}

Status CheckAllWasRead(const Object& object, ClusterSpec* /*spec*/) {
  for (const char* field : kFreeFields) {
    if (auto read = CheckWasRead(object, field); !read) return read;
  }
  return {};
}

// There is one Service, so this limit is the same for any number of racks.
Status CheckServiceSize(const Object& object) {
  const size_t bytes =
      json::serialize(ObjectAt(object, "spec.serviceTemplate")).size() + kube::OmittedBytes(object, kFreeServiceField);
  if (bytes <= kSpecBytesMax) return {};
  return Fail(Errc::kInvalidArgument,
              fmt::format("spec.serviceTemplate: too large; it has {} bytes as JSON, and may have {}. Create a Service "
                          "of your own with the same selector",
                          bytes, kSpecBytesMax));
}

// Must follow ReadPod and UseWantedSecurity.
Status ReadTemplates(const Object& object, ClusterSpec* spec) {
  const Object& pods = ObjectAt(object, "spec.podTemplate");
  const Object& service = ObjectAt(object, "spec.serviceTemplate");
  Status checked = CheckServiceSize(object);
  if (checked) checked = CheckServiceTemplate(service, *spec);
  if (checked) {
    spec->service_template = service;
  } else {
    spec->service_refused = Trouble{"SpecInvalid", checked.error().message, /*of_service=*/true};
  }
  for (const auto& [name, value] : ObjectAt(object, "spec.serviceAccount.annotations")) {
    if (!value.is_string())
      return Fail(Errc::kInvalidArgument,
                  fmt::format("spec.serviceAccount.annotations.{}: must be a string", std::string_view(name)));
    spec->service_account_annotations[name] = value;
  }
  if (auto fits = CheckSpecSize(object, *spec); !fits) return fits;
  if (auto valid = CheckPodTemplate(pods, *spec); !valid) return valid;
  for (const char* list : {"spec.containers", "spec.initContainers"}) {
    for (const json::value& item : ArrayAt(pods, list)) {
      const std::string field =
          fmt::format("spec.podTemplate.{}[{}].resources", list, StringAt(item.get_object(), "name"));
      if (auto valid = CheckResources(ObjectAt(item.get_object(), "resources"), field); !valid) return valid;
    }
  }
  spec->pod_template = pods;
  for (std::string& ignored : IgnoredConstraints(pods, TopologySpread(*spec)))
    spec->ignored.push_back(std::move(ignored));
  return {};
}

// Must follow ReadTemplates.
Status CheckMemory(const Object& /*object*/, ClusterSpec* spec) {
  return CheckLimitsOfNode(*spec).and_then([spec] { return CheckMemoryBudget(*spec); });
}

Status ReadStorage(const Object& object, ClusterSpec* spec) {
  spec->has_storage_class = Find(object, "spec.storage.storageClassName") != nullptr;
  spec->storage_class = StringAt(object, "spec.storage.storageClassName");
  spec->delete_volumes_with_cluster = StringAt(object, "spec.storage.retention.whenDeleted") == "Delete";
  spec->delete_volumes_when_scaled = StringAt(object, "spec.storage.retention.whenScaled") != "Retain";
  const std::string size = QuantityAt(object, "spec.storage.size");
  if (size.empty()) return {};
  const auto bytes = ParseBytes(size);
  if (!bytes) return Fail(Errc::kInvalidArgument, fmt::format("spec.storage.size: \"{}\" is not a valid size", size));
  if (*bytes < kVolumeLeast) {
    return Fail(Errc::kInvalidArgument,
                fmt::format("spec.storage.size: {} is only {} bytes, which is too small for a node; add a unit, as in "
                            "10Gi",
                            size, *bytes));
  }
  spec->storage_size = size;
  return {};
}

Status ReadSites(const Object& object, ClusterSpec* spec) { return ReadSitesSpec(object, &spec->sites); }

// Must follow ReadSites.
Status ReadConfig(const Object& object, ClusterSpec* spec) {
  Status all;
  for (const auto& [name, value] : ObjectAt(object, "spec.config")) {
    auto setting = SettingOf(std::string(name), value);
    if (setting) {
      spec->config[std::string(name)] = std::move(*setting);
    } else if (all) {
      all = Fail(setting.error());
    }
  }
  // The NetworkPolicy of a refused spec must not open it.
  std::set used{kHttpPort, kPbPort, kPeerPort, kAdminPort};
  if (spec->IsSite()) used.insert(kSitePort);
  const OptionalPorts ports = spec->ClientPorts();
  for (const auto& [api, usual] : kOptionalApis) {
    const auto port = ports.find(api);
    if (port == ports.end() || used.insert(port->second).second) continue;
    spec->config.erase(port->first + "-port");
    all = Fail(Errc::kInvalidArgument,
               fmt::format("spec.config.{}-port: the nodes use {} for something else; choose another port, such as {}",
                           api, port->second, usual));
  }
  return all;
}

Status ReadMonitoring(const Object& object, ClusterSpec* spec) {
  spec->pod_monitor = BoolAt(object, "spec.monitoring.podMonitor");
  for (const auto& [name, value] : ObjectAt(object, "spec.monitoring.labels")) {
    if (!value.is_string() && !value.is_int64())
      return Fail(Errc::kInvalidArgument, "spec.monitoring.labels: all values must be strings");
    spec->monitor_labels[std::string(name)] =
        value.is_string() ? std::string(value.get_string()) : std::to_string(value.get_int64());
  }
  return {};
}

// A prefix that the setting cannot hold is left out, and thus allows no export.
std::string ExportUrlsOf(const Object& object) {
  if (Find(object, "spec.backup.allowedUrls") == nullptr) return "";
  std::string urls;
  for (const json::value& each : kube::ArrayAt(object, "spec.backup.allowedUrls")) {
    const std::string_view prefix = each.is_string() ? std::string_view(each.get_string()) : "";
    const bool is_url = prefix.starts_with("s3://") || prefix.starts_with("file:///");
    if (!is_url || prefix.find_first_of(", \t\r\n$") != prefix.npos) continue;
    if (!urls.empty()) urls += ',';
    urls += prefix;
  }
  return urls.empty() ? "none" : urls;
}

}  // namespace

const kube::Resource& DynamoClusters() {
  static const kube::Resource resource{
      "dynamo.internal",
      "v1alpha1",
      "DynamoCluster",
      "dynamoclusters",
      {{{std::begin(kFreeFields), std::end(kFreeFields)}, kSpecBytesMax}, {{kFreeServiceField}, kSpecBytesMax}}};
  return resource;
}

Result<ClusterSpec> ParseSpec(const Object& object) {
  ClusterSpec spec;
  spec.namespace_ = kube::NamespaceOf(object);
  spec.name = kube::NameOf(object);
  spec.uid = kube::UidOf(object);
  spec.generation = IntAt(object, "metadata.generation");
  if (const json::value* annotations = Find(object, "metadata.annotations"); annotations && annotations->is_object()) {
    const json::value* adopt = annotations->get_object().if_contains(kAdoptAnnotation);
    if (adopt != nullptr && adopt->is_string()) spec.adopt_cluster_id = std::string(adopt->get_string());
  }
  spec.replicas = SmallAt(object, "spec.replicas", 3);
  spec.version = StringAt(object, "spec.version");
  spec.image = StringAt(object, "spec.image");
  spec.paused = BoolAt(object, "spec.paused");
  spec.hibernated = BoolAt(object, "spec.hibernated");
  spec.insecure = BoolAt(object, "spec.insecure");
  spec.partitions = IntAt(object, "spec.ring.partitions", 256);
  spec.factor = SmallAt(object, "spec.replication.factor", 3);
  spec.read_quorum = spec.write_quorum = spec.factor / 2 + 1;
  spec.racks = ReadRacks(object, IntAt(object, "spec.capacity", 1));
  if (auto checked = CheckNodes(spec); !checked) return Fail(checked.error());
  // The Service and the NetworkPolicy, which are written for a refused spec too, take a port from there.
  if (auto read = CheckWasRead(object, "spec.config"); !read) return Fail(read.error());
  spec.disruption_budget = BoolAt(object, "spec.disruptionBudget.enabled", true);
  spec.network_policy = BoolAt(object, "spec.networkPolicy.enabled", true);
  if (const std::string type = StringAt(object, "spec.service.type"); !type.empty()) spec.service_type = type;
  spec.backup_credentials_secret = StringAt(object, "spec.backup.credentialsSecret");
  spec.backup_volume_claim = StringAt(object, "spec.backup.volumeClaim");
  spec.export_urls = ExportUrlsOf(object);
  spec.restore_url = StringAt(object, "spec.restoreFrom.url");
  spec.restore_backup = StringAt(object, "spec.restoreFrom.backup");
  spec.restore_time = StringAt(object, "spec.restoreFrom.time");
  spec.has_log = !StringAt(object, "spec.backup.log.url").empty();
  spec.restores_found_log = StringAt(object, "spec.backup.log.whenFound") == "Restore";
  spec.ignored = IgnoredFields(object, spec.read_quorum);
  for (const auto read : {CheckAllWasRead, ReadStorage, ReadSites, ReadConfig, ReadPod, ReadAdmin, ReadTls, ReadAuth,
                          UseWantedSecurity, ReadTemplates, CheckMemory, ReadMonitoring, ReadBackground,
                          ReadReplacement, ReadUpdate, CheckOwnSecuritySettings, CheckObjectNames}) {
    const Status status = read(object, &spec);
    if (!status && !spec.refused) spec.refused = Trouble{"SpecInvalid", status.error().message};
  }
  return spec;
}

Security ClusterSpec::NamedSecurity() const {
  Security security{.has_token = named.token};
  if (named.logins) security.logins = Mode::kRequired;
  if (named.clients == ClientTls::kOptional) security.client_tls = Mode::kOptional;
  if (named.clients == ClientTls::kRequired) security.client_tls = Mode::kRequired;
  return security;
}

Security ClusterSpec::WantedSecurity() const {
  if (insecure) return NamedSecurity();
  const Security defaults{.has_defaults = true,
                          .has_token = true,
                          .logins = Mode::kRequired,
                          .client_tls = service_type == "ClusterIP" ? Mode::kOptional : Mode::kRequired};
  return HigherOf(NamedSecurity(), defaults);
}

void ClusterSpec::Use(const Security& reached) {
  const bool has_users = reached.logins != Mode::kOff;

  // Nodes that have TLS keep it, also before the defaults apply.
  const bool keeps_peer_tls = !insecure && tls_peer_mode != "off";
  const bool peers_by_default = named.peers == PeerTls::kDisabled && (reached.has_defaults || keeps_peer_tls);
  tls_peers = peers_by_default ? PeerTls::kOperatorManaged : named.peers;
  tls_peers_secret = peers_by_default ? "" : named.peers_secret;

  // Nodes take no password in plaintext.
  tls_clients = has_users || reached.client_tls != Mode::kOff ? ClientTls::kOptional : ClientTls::kDisabled;
  if (reached.client_tls == Mode::kRequired) tls_clients = ClientTls::kRequired;
  announces_tls = (reached.has_defaults ? WantedSecurity() : NamedSecurity()).client_tls == Mode::kRequired;

  auth_by_resources = has_users && named.users_secret.empty();
  auth_users_secret = has_users ? named.users_secret : "";
  if (auth_by_resources) auth_users_secret = UsersSecretName(name);
  closing = reached.logins == Mode::kOptional;

  // Users close the admin port, so the operator needs the token.
  admin_token = reached.has_token || has_users || config.contains("auth-users-file");
}

std::vector<int> SizesOf(const ClusterSpec& spec, std::vector<int> now) {
  int more = spec.replicas;
  std::vector<int*> shared;
  for (size_t i = 0; i < now.size(); ++i) {
    if (spec.racks[i].replicas) now[i] = *spec.racks[i].replicas;
    if (!spec.racks[i].replicas) shared.push_back(&now[i]);
    more -= now[i];
  }
  if (shared.empty()) return now;
  const auto size = [](const int* nodes) { return *nodes; };
  for (; more > 0; --more) ++**std::ranges::min_element(shared, {}, size);
  // The last one of equals, in the reverse order of growth.
  std::ranges::reverse(shared);
  for (; more < 0; ++more) --**std::ranges::max_element(shared, {}, size);
  return now;
}

std::vector<int> SizesOf(const ClusterSpec& spec) { return SizesOf(spec, std::vector<int>(spec.racks.size(), 0)); }

OptionalPorts ClusterSpec::ClientPorts() const {
  OptionalPorts ports;
  for (const auto& [api, usual] : kOptionalApis) {
    const auto setting = config.find(fmt::format("{}-port", api));
    uint16_t port = 0;
    if (setting != config.end())
      std::from_chars(setting->second.data(), setting->second.data() + setting->second.size(), port);
    if (port != 0) ports.emplace(api, port);
  }
  const bool is_free = std::ranges::count(ports, kDynamodbPort, &OptionalPorts::value_type::second) == 0;
  if (is_free && !config.contains("dynamodb-port")) ports.emplace("dynamodb", kDynamodbPort);
  return ports;
}

}  // namespace dynamo::op
