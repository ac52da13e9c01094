#include "common/kube/kube_object.h"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <boost/json/parse.hpp>
#include <ctime>
#include <utility>

#include "common/base/rfc3339.h"
#include "common/base/text.h"

namespace dynamo::kube {
namespace {

constexpr size_t kDepthMax = 64;

// After a backslash. The API server itself writes such characters as UTF-8.
bool IsSurrogateEscape(std::string_view text) {
  return text.size() >= 5 && text[0] == 'u' && (text[1] == 'd' || text[1] == 'D') && text[2] >= '8';
}

// The API server stores fields without a schema at any depth, and managedFields with any bytes and escapes. One such
// object must not make a whole list or watch unreadable. No field that matters has any of these.
std::string MadeReadable(std::string_view text) {
  std::string out;
  size_t depth = 0;
  bool in_string = false, escaped = false;
  for (size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (escaped && depth <= kDepthMax && IsSurrogateEscape(text.substr(i))) {
      out += "ufffd";
      i += 4;
      escaped = false;
      continue;
    }
    const bool opens = !in_string && (c == '[' || c == '{'), closes = !in_string && (c == ']' || c == '}');
    if (opens && ++depth == kDepthMax + 1) out += R"("nested too deeply")";
    if (depth <= kDepthMax) out += c;
    if (closes && depth > 0) --depth;
    if (c == '"' && !escaped) in_string = !in_string;
    escaped = in_string && c == '\\' && !escaped;
  }
  return ReplaceInvalidUtf8(std::move(out));
}

Resource Core(std::string kind, std::string plural) { return {"", "v1", std::move(kind), std::move(plural)}; }

std::tm UtcOf(uint64_t wall_micros) {
  const auto seconds = static_cast<time_t>(wall_micros / 1'000'000);
  std::tm utc{};
  gmtime_r(&seconds, &utc);
  return utc;
}

// The value of a key in the map at `path`. Unlike a path, the key may contain dots.
std::string Named(const Object& object, std::string_view path, std::string_view name) {
  const json::value* map = Find(object, path);
  const json::value* value = map != nullptr && map->is_object() ? map->get_object().if_contains(name) : nullptr;
  return value != nullptr && value->is_string() ? std::string(value->get_string()) : "";
}

}  // namespace

std::string Resource::Path(std::string_view namespace_, std::string_view name, std::string_view subresource) const {
  std::string path = group.empty() ? "/api/" + version : fmt::format("/apis/{}/{}", group, version);
  if (!namespace_.empty()) path += "/namespaces/" + PercentEncode(namespace_);
  path += "/" + plural;
  if (!name.empty()) path += "/" + PercentEncode(name);
  if (!subresource.empty()) path += fmt::format("/{}", subresource);
  return path;
}

#define DYNAMO_RESOURCE(function, ...)           \
  const Resource& function() {                   \
    static const Resource resource{__VA_ARGS__}; \
    return resource;                             \
  }
DYNAMO_RESOURCE(Pods, Core("Pod", "pods"))
DYNAMO_RESOURCE(Services, Core("Service", "services"))
DYNAMO_RESOURCE(Secrets, Core("Secret", "secrets"))
DYNAMO_RESOURCE(ConfigMaps, Core("ConfigMap", "configmaps"))
DYNAMO_RESOURCE(ServiceAccounts, Core("ServiceAccount", "serviceaccounts"))
DYNAMO_RESOURCE(PersistentVolumeClaims, Core("PersistentVolumeClaim", "persistentvolumeclaims"))
DYNAMO_RESOURCE(PersistentVolumes, Core("PersistentVolume", "persistentvolumes"))
DYNAMO_RESOURCE(Nodes, Core("Node", "nodes"))
DYNAMO_RESOURCE(Events, Core("Event", "events"))
DYNAMO_RESOURCE(StatefulSets, "apps", "v1", "StatefulSet", "statefulsets")
DYNAMO_RESOURCE(Deployments, "apps", "v1", "Deployment", "deployments")
DYNAMO_RESOURCE(PodDisruptionBudgets, "policy", "v1", "PodDisruptionBudget", "poddisruptionbudgets")
DYNAMO_RESOURCE(NetworkPolicies, "networking.k8s.io", "v1", "NetworkPolicy", "networkpolicies")
DYNAMO_RESOURCE(Roles, "rbac.authorization.k8s.io", "v1", "Role", "roles")
DYNAMO_RESOURCE(RoleBindings, "rbac.authorization.k8s.io", "v1", "RoleBinding", "rolebindings")
DYNAMO_RESOURCE(Leases, "coordination.k8s.io", "v1", "Lease", "leases")
DYNAMO_RESOURCE(EndpointSlices, "discovery.k8s.io", "v1", "EndpointSlice", "endpointslices")
#undef DYNAMO_RESOURCE

Result<Object> ParseObject(std::string_view text) {
  boost::system::error_code error;
  json::parse_options options;
  options.max_depth = kDepthMax;
  json::value parsed = json::parse(text, error, {}, options);
  if (error) parsed = json::parse(MadeReadable(text), error, {}, options);
  if (error) return Fail(Errc::kInvalidArgument, "malformed JSON: " + error.message());
  if (!parsed.is_object()) return Fail(Errc::kInvalidArgument, "not a JSON object");
  return std::move(parsed.get_object());
}

const json::value* Find(const Object& object, std::string_view path) {
  const Object* in = &object;
  while (true) {
    const size_t dot = path.find('.');
    const json::value* value = in->if_contains(path.substr(0, dot));
    if (value == nullptr || dot == std::string_view::npos) return value;
    if (!value->is_object()) return nullptr;
    in = &value->get_object();
    path.remove_prefix(dot + 1);
  }
}

std::string StringAt(const Object& object, std::string_view path) {
  const json::value* value = Find(object, path);
  return value != nullptr && value->is_string() ? std::string(value->get_string()) : "";
}

const json::array& ArrayAt(const Object& object, std::string_view path) {
  static const json::array none;
  const json::value* value = Find(object, path);
  return value != nullptr && value->is_array() ? value->get_array() : none;
}

int64_t IntAt(const Object& object, std::string_view path, int64_t otherwise) {
  const json::value* value = Find(object, path);
  if (value == nullptr) return otherwise;
  boost::system::error_code error;
  const auto number = value->to_number<int64_t>(error);
  return error ? otherwise : number;
}

bool BoolAt(const Object& object, std::string_view path, bool otherwise) {
  const json::value* value = Find(object, path);
  return value != nullptr && value->is_bool() ? value->get_bool() : otherwise;
}

std::string NameOf(const Object& object) { return StringAt(object, "metadata.name"); }
std::string NamespaceOf(const Object& object) { return StringAt(object, "metadata.namespace"); }
std::string UidOf(const Object& object) { return StringAt(object, "metadata.uid"); }
std::string ResourceVersionOf(const Object& object) { return StringAt(object, "metadata.resourceVersion"); }
bool IsBeingDeleted(const Object& object) { return Find(object, "metadata.deletionTimestamp") != nullptr; }

std::string LabelOf(const Object& object, std::string_view label) { return Named(object, "metadata.labels", label); }
std::string AnnotationOf(const Object& object, std::string_view annotation) {
  return Named(object, "metadata.annotations", annotation);
}

bool IsOlder(const Object& a, const Object& b) {
  const auto age = [](const Object& object) {
    return std::pair(StringAt(object, "metadata.creationTimestamp"), NameOf(object));
  };
  return age(a) < age(b);
}

std::string KeyOf(const Object& object) { return MakeKey(NamespaceOf(object), NameOf(object)); }

std::string MakeKey(std::string_view namespace_, std::string_view name) {
  return namespace_.empty() ? std::string(name) : fmt::format("{}/{}", namespace_, name);
}

std::pair<std::string, std::string> SplitKey(std::string_view key) {
  const size_t slash = key.find('/');
  if (slash == std::string_view::npos) return {"", std::string(key)};
  return {std::string(key.substr(0, slash)), std::string(key.substr(slash + 1))};
}

std::string MicroTime(uint64_t wall_micros) {
  return fmt::format("{:%Y-%m-%dT%H:%M:%S}.{:06}Z", UtcOf(wall_micros), wall_micros % 1'000'000);
}

std::string Time(uint64_t wall_micros) { return fmt::format("{:%Y-%m-%dT%H:%M:%SZ}", UtcOf(wall_micros)); }

std::optional<uint64_t> ParseTime(std::string_view text) { return ParseRfc3339(text); }

}  // namespace dynamo::kube
