#include "operator/cluster/objects/merge_template.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <filesystem>
#include <initializer_list>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "operator/cluster/objects/objects.h"

namespace dynamo::op {
namespace {

using kube::Object;
using kube::StringAt;
namespace json = kube::json;

// In a pod. The only list that merging multiplies.
constexpr std::string_view kRequiredTerms =
    "spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms";

// `removes`: a null removes the field. `to_terms`: the rest of kRequiredTerms; empty: they are elsewhere.
void MergeFields(const Object& over, bool removes, std::string_view to_terms, Object* rendered);

// The field that tells the items of a list apart; null: the list is a single value.
const char* ItemKeyOf(std::string_view list) {
  static const std::map<std::string_view, const char*> keys = {
      {"containers", "name"},       {"initContainers", "name"}, {"env", "name"},
      {"volumes", "name"},          {"ports", "name"},          {"imagePullSecrets", "name"},
      {"volumeMounts", "mountPath"}};
  const auto found = keys.find(list);
  return found == keys.end() ? nullptr : found->second;
}

bool AreObjects(const json::array& items) {
  return std::ranges::all_of(items, [](const json::value& item) { return item.is_object(); });
}

void MergeItems(const json::array& over, const char* key, json::array* items) {
  for (const json::value& item : over) {
    const std::string name = StringAt(item.get_object(), key);
    const auto same = std::ranges::find_if(
        *items, [&](const json::value& there) { return StringAt(there.get_object(), key) == name; });
    if (name.empty() || same == items->end()) {
      items->push_back(item);
    } else {
      MergeFields(item.get_object(), /*removes=*/false, "", &same->get_object());
    }
  }
}

// Null: `constraints` has none that Kubernetes takes for the same.
const json::value* SameConstraint(const json::array& constraints, const Object& constraint) {
  const auto same = std::ranges::find_if(constraints, [&constraint](const json::value& there) {
    return there.is_object() && StringAt(there.get_object(), "topologyKey") == StringAt(constraint, "topologyKey") &&
           StringAt(there.get_object(), "whenUnsatisfiable") == StringAt(constraint, "whenUnsatisfiable");
  });
  return same == constraints.end() ? nullptr : &*same;
}

// A Kubernetes node must match one term, so each term of one list is combined with each of the other.
json::array TermsOfBoth(const json::array& some, const json::array& others) {
  if (some.empty() || others.empty() || some == others) return some.empty() ? others : some;
  json::array both;
  for (const json::value& one : some) {
    for (const json::value& other : others) {
      Object term = one.get_object();
      MergeFields(other.get_object(), /*removes=*/false, "", &term);
      both.push_back(std::move(term));
    }
  }
  return both;
}

// Both lists have objects only.
void MergeLists(std::string_view name, bool are_terms, const json::array& over, json::array* items) {
  static const std::set<std::string_view> added = {"tolerations", "matchExpressions", "matchFields",
                                                   "requiredDuringSchedulingIgnoredDuringExecution",
                                                   "preferredDuringSchedulingIgnoredDuringExecution"};
  if (const char* key = ItemKeyOf(name)) {
    MergeItems(over, key, items);
  } else if (are_terms) {
    *items = TermsOfBoth(*items, over);
  } else if (name == "topologySpreadConstraints") {
    for (const json::value& item : over) {
      if (SameConstraint(*items, item.get_object()) == nullptr) items->push_back(item);
    }
  } else if (added.contains(name)) {
    for (const json::value& item : over) {
      if (std::ranges::find(*items, item) == items->end()) items->push_back(item);
    }
  } else {
    *items = over;
  }
}

void MergeFields(const Object& over, bool removes, std::string_view to_terms, Object* rendered) {
  const size_t dot = to_terms.find('.');
  for (const auto& [name, value] : over) {
    const bool removable = removes || name == "securityContext" || name == "resources";
    if (value.is_null()) {
      // A template may leave `resources:` without a value.
      if (removes || name == "securityContext") rendered->erase(name);
      continue;
    }
    json::value& there = (*rendered)[name];
    if (there.is_object() && value.is_object()) {
      const bool on_path = dot != std::string_view::npos && std::string_view(name) == to_terms.substr(0, dot);
      MergeFields(value.get_object(), removable, on_path ? to_terms.substr(dot + 1) : "", &there.get_object());
    } else if (there.is_array() && value.is_array() && AreObjects(there.get_array()) && AreObjects(value.get_array())) {
      MergeLists(name, name == "nodeSelectorTerms" && to_terms == "nodeSelectorTerms", value.get_array(),
                 &there.get_array());
    } else {
      there = value;
    }
  }
}

// A value of another type would replace what the operator has rendered there.
Status CheckShapes(const Object& object, const std::string& where, std::initializer_list<const char*> objects,
                   std::initializer_list<const char*> lists) {
  for (const char* path : objects) {
    const json::value* value = kube::Find(object, path);
    if (value != nullptr && !value->is_null() && !value->is_object())
      return Fail(Errc::kInvalidArgument, fmt::format("{}.{}: must be an object", where, path));
  }
  for (const char* path : lists) {
    const json::value* value = kube::Find(object, path);
    if (value != nullptr && !value->is_null() && !(value->is_array() && AreObjects(value->get_array())))
      return Fail(Errc::kInvalidArgument, fmt::format("{}.{}: must be a list of objects", where, path));
  }
  return {};
}

// Merging compares each item of a list with each other one.
Status CheckListSizes(const json::value& value, const std::string& where) {
  constexpr size_t kItemsMax = 2000;
  if (const json::array* items = value.if_array()) {
    if (items->size() > kItemsMax)
      return Fail(Errc::kInvalidArgument, fmt::format("{}: may have at most {} items", where, kItemsMax));
    for (const json::value& item : *items) {
      if (auto fits = CheckListSizes(item, where); !fits) return fits;
    }
  } else if (const Object* fields = value.if_object()) {
    for (const auto& [name, field] : *fields) {
      if (!field.is_structured()) continue;
      if (auto fits = CheckListSizes(field, fmt::format("{}.{:.100}", where, std::string_view(name))); !fits)
        return fits;
    }
  }
  return {};
}

// Two of the term's expressions exclude each other.
bool CannotMatch(const json::value& term) {
  const json::array& all = kube::ArrayAt(term.get_object(), "matchExpressions");
  for (const json::value& one : all) {
    if (StringAt(one.get_object(), "operator") != "In") continue;
    for (const json::value& other : all) {
      const Object &a = one.get_object(), &b = other.get_object();
      if (StringAt(a, "key") != StringAt(b, "key")) continue;
      const json::array& values = kube::ArrayAt(a, "values");
      const auto in_b = [&b](const json::value& value) {
        return std::ranges::count(kube::ArrayAt(b, "values"), value) > 0;
      };
      if (StringAt(b, "operator") == "In" && std::ranges::none_of(values, in_b)) return true;
      if (StringAt(b, "operator") == "NotIn" && std::ranges::all_of(values, in_b)) return true;
    }
  }
  return false;
}

// Running pods may have the terms of the template alone, and would not start again.
bool ExcludeEachOther(const Object& pods, const ClusterSpec& spec) {
  // The work grows with the square of a term's size.
  constexpr size_t kBytesComparedMax = 32 << 10;
  const json::array& own = kube::ArrayAt(spec.affinity, kRequiredTerms.substr(kRequiredTerms.find("nodeAffinity")));
  const json::array& added = kube::ArrayAt(pods, kRequiredTerms);
  const size_t bytes = json::serialize(own).size() * added.size() + json::serialize(added).size() * own.size();
  return !own.empty() && !added.empty() && bytes <= kBytesComparedMax &&
         CheckAffinity({{"affinity", spec.affinity}}, "") && std::ranges::all_of(TermsOfBoth(own, added), CannotMatch);
}

struct Decided {
  std::string_view field, instead;
};

Status CannotBeSet(const std::string& field, std::string_view instead) {
  return Fail(Errc::kInvalidArgument, fmt::format("{}: cannot be set; {}", field, instead));
}

template <size_t N>
Status CheckFields(const Object& object, const std::string& where, const Decided (&decided)[N]) {
  for (const Decided& each : decided) {
    if (object.contains(each.field)) return CannotBeSet(fmt::format("{}.{}", where, each.field), each.instead);
  }
  return {};
}

// Labels that objects are selected by, and annotations that the operator compares.
Status CheckMetadata(const Object& over, const std::string& where) {
  const json::value* metadata = over.if_contains("metadata");
  if (metadata == nullptr || metadata->is_null()) return {};
  if (!metadata->is_object()) return Fail(Errc::kInvalidArgument, where + ".metadata: must be an object");
  for (const auto& [kind, values] : metadata->get_object()) {
    const std::string field = fmt::format("{}.metadata.{}", where, std::string_view(kind));
    if (kind != "labels" && kind != "annotations") return CannotBeSet(field, "only labels and annotations can");
    if (!values.is_object()) return Fail(Errc::kInvalidArgument, field + ": must be an object");
    for (const auto& [name, value] : values.get_object()) {
      const std::string_view key = name;
      static const std::set<std::string_view> own = {"app.kubernetes.io/name", "app.kubernetes.io/instance",
                                                     "app.kubernetes.io/component", "app.kubernetes.io/managed-by"};
      if (own.contains(key) || key.starts_with("dynamo.internal/"))
        return CannotBeSet(fmt::format("{}.{}", field, key), "the operator decides it");
      if (!value.is_string()) return Fail(Errc::kInvalidArgument, fmt::format("{}.{}: must be a string", field, key));
    }
  }
  return {};
}

// The item's name; an error if it has none.
Result<std::string> NameOfItem(const json::value& item, const std::string& where, const char* key) {
  std::string name = item.is_object() ? StringAt(item.get_object(), key) : "";
  if (name.empty()) return Fail(Errc::kInvalidArgument, fmt::format("{}: each item needs a {}", where, key));
  return name;
}

Status CheckProbes(const Object& container, const std::string& where) {
  for (const char* probe : {"startupProbe", "livenessProbe", "readinessProbe"}) {
    const json::value* found = container.if_contains(probe);
    if (found == nullptr || !found->is_object()) continue;
    for (const char* how : {"httpGet", "exec", "tcpSocket", "grpc"}) {
      if (found->get_object().contains(how))
        return CannotBeSet(fmt::format("{}.{}.{}", where, probe, how), "the node answers the operator's own probes");
    }
  }
  return {};
}

// Kubernetes allows one handler for each hook.
Status CheckPreStop(const Object& node, const std::string& where) {
  for (const char* how : {"httpGet", "exec", "tcpSocket"}) {
    const std::string path = fmt::format("lifecycle.preStop.{}", how);
    const json::value* handler = kube::Find(node, path);
    if (handler == nullptr || handler->is_null()) continue;
    return CannotBeSet(fmt::format("{}.{}", where, path),
                       "the node sleeps there until Services send it no more requests; give the hook to a sidecar");
  }
  return {};
}

// A volume there would replace or hide files of one that the operator mounts.
bool IsInOwnMount(const std::string& mount_path, const ClusterSpec& spec) {
  const std::string path = std::filesystem::path("/" + mount_path + "/").lexically_normal().string();
  const auto within = [&path](const std::string& directory) { return path.starts_with(directory + "/"); };
  return within(kDataDirectory) || within(kTokenDirectory) || (within("/etc/dynamo") && path != "/etc/dynamo/") ||
         (!spec.backup_volume_claim.empty() && within(kBackupsDirectory));
}

// The operator's own container.
Status CheckNodeContainer(const Object& node, const std::string& where, const ClusterSpec& spec) {
  static constexpr Decided kDecided[] = {{"command", "the image decides it"},
                                         {"args", "use spec.config"},
                                         {"ports", "the Services rely on them"},
                                         {"image", "use spec.image or spec.version"}};
  if (auto fields = CheckFields(node, where, kDecided); !fields) return fields;
  if (auto shapes = CheckShapes(node, where,
                                {"startupProbe", "livenessProbe", "readinessProbe", "lifecycle", "lifecycle.preStop"},
                                {"env", "envFrom", "volumeMounts"});
      !shapes)
    return shapes;
  for (const json::value& item : kube::ArrayAt(node, "env")) {
    const auto name = NameOfItem(item, where + ".env", "name");
    if (!name) return Fail(name.error());
    if (name->starts_with("DYNAMO_")) return CannotBeSet(fmt::format("{}.env[{}]", where, *name), "use spec.config");
  }
  for (const json::value& item : kube::ArrayAt(node, "volumeMounts")) {
    const auto path = NameOfItem(item, where + ".volumeMounts", "mountPath");
    if (!path) return Fail(path.error());
    if (IsInOwnMount(*path, spec))
      return CannotBeSet(
          fmt::format("{}.volumeMounts[{}]", where, *path),
          "the operator mounts a volume there; use another path, also in the urls of backups that lie in your volume");
  }
  if (auto hook = CheckPreStop(node, where); !hook) return hook;
  return CheckProbes(node, where);
}

Status CheckContainers(const Object& pod, const std::string& where, const ClusterSpec& spec) {
  for (const std::string_view list : {"containers", "initContainers"}) {
    for (const json::value& item : kube::ArrayAt(pod, list)) {
      const auto name = NameOfItem(item, fmt::format("{}.{}", where, list), "name");
      if (!name) return Fail(name.error());
      const std::string field = fmt::format("{}.{}[{}]", where, list, *name);
      if (*name == "node") {
        if (list != "containers") return CannotBeSet(field, "the operator has a container of that name");
        if (auto node = CheckNodeContainer(item.get_object(), field, spec); !node) return node;
      } else if (StringAt(item.get_object(), "image").empty()) {
        return Fail(Errc::kInvalidArgument, field + ": has no image; the container of the node is called node");
      }
    }
  }
  return {};
}

Status CheckVolumes(const Object& pod, const std::string& where, const ClusterSpec& spec) {
  static const std::set<std::string> own = {"data",  "api-access",         "peer-tls", "client-tls",
                                            "users", "backup-credentials", "backups",  kLoginVolume};
  for (const json::value& item : kube::ArrayAt(pod, "volumes")) {
    const auto name = NameOfItem(item, where + ".volumes", "name");
    if (!name) return Fail(name.error());
    if (own.contains(*name) || (spec.admin_token && *name == kAdminTokenVolume) ||
        (spec.IsSite() && *name == kSiteTlsVolume))
      return CannotBeSet(fmt::format("{}.volumes[{}]", where, *name), "the operator has a volume of that name");
  }
  return {};
}

}  // namespace

void MergeTemplate(const Object& over, Object* rendered) {
  MergeFields(over, /*removes=*/false, kRequiredTerms, rendered);
}

size_t BytesAddedToTerms(const Object& pods, const ClusterSpec& spec) {
  constexpr size_t kZoneExpressionBytes = 90;  // Without the name of the zone.
  const json::array& some = kube::ArrayAt(spec.affinity, kRequiredTerms.substr(kRequiredTerms.find("nodeAffinity")));
  const json::array& others = kube::ArrayAt(pods, kRequiredTerms);
  size_t terms = std::max(some.size(), others.size()), combined = 0, zone = 0;
  if (!some.empty() && !others.empty() && some != others) {
    terms = some.size() * others.size();
    combined = json::serialize(some).size() * (others.size() - 1) + json::serialize(others).size() * (some.size() - 1);
  }
  for (const RackSpec& rack : spec.racks) {
    if (!rack.zone.empty()) zone = std::max(zone, kZoneExpressionBytes + rack.zone.size());
  }
  return combined + terms * zone;
}

std::vector<std::string> IgnoredConstraints(const Object& pods, const json::array& rendered) {
  std::vector<std::string> ignored;
  for (const json::value& item : kube::ArrayAt(pods, "spec.topologySpreadConstraints")) {
    const json::value* same = item.is_object() ? SameConstraint(rendered, item.get_object()) : nullptr;
    if (same == nullptr || *same == item) continue;
    ignored.push_back(
        fmt::format("spec.podTemplate.spec.topologySpreadConstraints[{}]: the pods have such a constraint; replace it "
                    "with spec.pod.topologySpreadConstraints",
                    StringAt(item.get_object(), "topologyKey")));
  }
  return ignored;
}

Status CheckAffinity(const Object& pod, const std::string& where) {
  constexpr char kTerms[] = "affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms";
  Status checked = CheckShapes(pod, where,
                               {"affinity", "affinity.nodeAffinity", "affinity.podAntiAffinity",
                                "affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution"},
                               {kTerms});
  for (const json::value& term : kube::ArrayAt(pod, kTerms)) {
    if (checked)
      checked = CheckShapes(term.get_object(), fmt::format("{}.{}", where, kTerms), {}, {"matchExpressions"});
  }
  return checked;
}

Status CheckPodTemplate(const Object& pods, const ClusterSpec& spec) {
  const std::string where = "spec.podTemplate";
  if (auto metadata = CheckMetadata(pods, where); !metadata) return metadata;
  const json::value* body = pods.if_contains("spec");
  if (body == nullptr || body->is_null()) return {};
  if (!body->is_object()) return Fail(Errc::kInvalidArgument, where + ".spec: must be an object");
  static constexpr Decided kDecided[] = {{"serviceAccountName", "use spec.serviceAccount"},
                                         {"serviceAccount", "use spec.serviceAccount"},
                                         {"restartPolicy", "StatefulSets restart their pods"},
                                         {"nodeName", "all nodes would run there; use spec.pod.affinity"},
                                         {"hostname", "it is the name of the pod"},
                                         {"subdomain", "it is the Service of the nodes"}};
  const Object& pod = body->get_object();
  const std::string field = where + ".spec";
  if (auto fields = CheckFields(pod, field, kDecided); !fields) return fields;
  if (auto shapes = CheckShapes(
          pod, field, {},
          {"containers", "initContainers", "volumes", "tolerations", "topologySpreadConstraints", "imagePullSecrets"});
      !shapes)
    return shapes;
  if (auto affinity = CheckAffinity(pod, field); !affinity) return affinity;
  if (auto sizes = CheckListSizes(*body, field); !sizes) return sizes;
  if (auto sizes = CheckListSizes(spec.affinity, "spec.pod.affinity"); !sizes) return sizes;
  if (ExcludeEachOther(pods, spec)) {
    return Fail(Errc::kInvalidArgument,
                field + ".affinity: no Kubernetes node can match both it and spec.pod.affinity; remove one of them");
  }
  if (auto volumes = CheckVolumes(pod, field, spec); !volumes) return volumes;
  return CheckContainers(pod, field, spec);
}

Status CheckServiceTemplate(const Object& service, const ClusterSpec& spec) {
  const std::string where = "spec.serviceTemplate";
  if (auto metadata = CheckMetadata(service, where); !metadata) return metadata;
  const json::value* body = service.if_contains("spec");
  if (body == nullptr || body->is_null()) return {};
  if (!body->is_object()) return Fail(Errc::kInvalidArgument, where + ".spec: must be an object");
  static constexpr Decided kDecided[] = {{"selector", "it selects the nodes"}, {"type", "use spec.service.type"}};
  if (auto fields = CheckFields(body->get_object(), where + ".spec", kDecided); !fields) return fields;
  // Such a Service draws the traffic of all namespaces to these addresses (CVE-2020-8554), and admission would check
  // the operator instead of the author.
  if (!kube::ArrayAt(body->get_object(), "externalIPs").empty()) {
    return CannotBeSet(where + ".spec.externalIPs",
                       "use spec.service.type LoadBalancer, or create a Service of your own with these addresses and "
                       "the selector of the Service " +
                           spec.name);
  }
  if (auto shapes = CheckShapes(body->get_object(), where + ".spec", {}, {"ports"}); !shapes) return shapes;
  for (const json::value& item : kube::ArrayAt(body->get_object(), "ports")) {
    const auto name = NameOfItem(item, where + ".spec.ports", "name");
    if (!name) return Fail(name.error());
    if (IsOptionalApi(*name) && !spec.ClientPorts().contains(*name)) {
      return CannotBeSet(fmt::format("{}.spec.ports[{}]", where, *name),
                         fmt::format("the Service has that port only with spec.config.{}-port", *name));
    }
    for (const auto& field : item.get_object()) {
      const std::string_view key = field.key();
      const bool free = key == "name" || key == "nodePort" || key == "appProtocol";
      if ((*name == "http" || *name == "pb" || IsOptionalApi(*name)) && free) continue;
      return CannotBeSet(fmt::format("{}.spec.ports[{}].{}", where, *name, key),
                         "create another Service with targetPort http, pb, redis or dynamodb");
    }
  }
  return {};
}

}  // namespace dynamo::op
