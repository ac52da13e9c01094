#include "operator/cluster/objects/refused_field.h"

#include <fmt/format.h>

#include <charconv>
#include <regex>
#include <string_view>

#include "operator/cluster/objects/objects.h"

namespace dynamo::op {
namespace {

using kube::Object;
namespace json = kube::json;

// The first path of the message. Validation writes `spec.ports[0].nodePort: Invalid value`, server-side apply
// `.spec.ports[port=8098,protocol="TCP"].nodePort: expected numeric`. Several errors are in brackets, or in lines.
std::string FirstPathOf(const std::string& message) {
  constexpr size_t kSearchedMax = 1000;  // std::regex recurses for each character.
  static const std::regex kPath(R"((?:: \[?|\n +)\.?((?:spec|metadata)\.(?:[^\[ :]|\[[^\]]*\])+): )");
  const std::string beginning = message.substr(0, kSearchedMax);
  std::smatch found;
  return std::regex_search(beginning, found, kPath) ? found.str(1) : "";
}

// Name of the item of `list` that `selector` means, which is a position or `name="node"`; empty: it has none.
std::string ItemNameOf(const json::array& list, const std::string& selector, size_t first) {
  constexpr std::string_view kByName = "name=\"";
  if (selector.starts_with(kByName)) return selector.substr(kByName.size(), selector.size() - kByName.size() - 1);
  size_t position = 0;
  if (std::from_chars(selector.data(), selector.data() + selector.size(), position).ec != std::errc()) return "";
  const json::value* item = position < first ? nullptr : list.if_contains(position - first);
  return item != nullptr && item->is_object() ? kube::StringAt(item->get_object(), "name") : "";
}

// Null: there is none.
const Object* ItemNamed(const json::array& list, const std::string& name) {
  for (const json::value& item : list) {
    if (item.is_object() && kube::StringAt(item.get_object(), "name") == name) return &item.get_object();
  }
  return nullptr;
}

// Writes items by name, because their positions in a template are others. Ends at a list without names.
std::string WithNames(const Object& object, const std::string& path) {
  const size_t open = path.find('['), close = path.find(']');
  if (open == std::string::npos || close == std::string::npos) return path;
  std::string field = path.substr(0, open);
  const json::array& list = kube::ArrayAt(object, field);
  // Validation counts the volumes of the claim templates first.
  const bool after_claims = field == "spec.template.spec.volumes";
  const size_t first = after_claims ? kube::ArrayAt(object, "spec.volumeClaimTemplates").size() : 0;
  const std::string name = ItemNameOf(list, path.substr(open + 1, close - open - 1), first);
  const Object* item = name.empty() ? nullptr : ItemNamed(list, name);
  if (item == nullptr) return field;
  const std::string rest = close + 2 < path.size() ? "." + WithNames(*item, path.substr(close + 2)) : "";
  return fmt::format("{}[{}]{}", field, name, rest);
}

// `path` is below the spec of a pod.
std::string FieldOfPods(const ClusterSpec& spec, const std::string& path) {
  const std::string top = path.substr(0, path.find_first_of(".["));
  bool in_template = kube::Find(spec.pod_template, "spec." + top) != nullptr;
  bool in_pod = (top == "affinity" && !spec.affinity.empty()) || (top == "tolerations" && !spec.tolerations.empty()) ||
                (top == "topologySpreadConstraints" && !spec.topology_spread.empty()) ||
                (top == "imagePullSecrets" && !spec.image_pull_secrets.empty());
  std::string of_pod = "spec.pod." + path;
  if (const size_t close = path.find(']'); close != std::string::npos && path[top.size()] == '[') {
    const std::string name = path.substr(top.size() + 1, close - top.size() - 1), rest = path.substr(close + 1);
    const Object* item = ItemNamed(kube::ArrayAt(spec.pod_template, "spec." + top), name);
    in_template = item != nullptr;
    if (top == "containers" && name == "node" && !rest.empty()) {
      in_template = item != nullptr && item->contains(rest.substr(1, rest.find_first_of(".[", 1) - 1));
      in_pod = rest.starts_with(".resources");
      of_pod = "spec.pod" + rest;
    }
  }
  const std::string of_template = "spec.podTemplate.spec." + path;
  if (in_pod && in_template) return fmt::format("{} or {}", of_pod, of_template);
  return in_pod ? of_pod : in_template ? of_template : "";
}

std::string FieldOfStatefulSet(const ClusterSpec& spec, const std::string& path) {
  constexpr std::string_view kPods = "spec.template.spec.";
  if (path.starts_with(kPods)) return FieldOfPods(spec, path.substr(kPods.size()));
  // Validation leaves "metadata" out of these paths.
  for (const std::string kind : {"labels", "annotations"}) {
    const bool named = path.starts_with("spec.template." + kind) || path.starts_with("spec.template.metadata." + kind);
    if (named && kube::Find(spec.pod_template, "metadata." + kind) != nullptr)
      return "spec.podTemplate.metadata." + kind;
  }
  return "";
}

}  // namespace

bool IsUnreadable(const std::string& message) {
  return message.find("failed to create typed patch object") != std::string::npos ||
         message.find("failed to convert new object") != std::string::npos;
}

std::string RefusedField(const ClusterSpec& spec, const Object& object, const std::string& message) {
  const std::string kind = kube::StringAt(object, "kind"), path = WithNames(object, FirstPathOf(message));
  // The API server names no field for a value that it cannot convert, such as a quantity.
  const bool unnamed = path.empty() && IsUnreadable(message);
  if (kind == "StatefulSet") {
    if (unnamed) return spec.pod_template.empty() ? "spec.pod" : "spec.podTemplate or spec.pod";
    return FieldOfStatefulSet(spec, path);
  }
  if (IsClientService(spec, object) && !spec.service_template.empty()) {
    if (unnamed) return "spec.serviceTemplate";
    return path.empty() ? "" : "spec.serviceTemplate." + path;
  }
  if (kind == "ServiceAccount" && path.starts_with("metadata.annotations")) return "spec.serviceAccount.annotations";
  if (kind == "PodMonitor" && path.starts_with("metadata.labels")) return "spec.monitoring.labels";
  return "";
}

}  // namespace dynamo::op
