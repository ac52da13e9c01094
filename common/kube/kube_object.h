// Kubernetes objects as JSON, and access to their common fields.
#pragma once

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/value.hpp>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"

namespace dynamo::kube {

namespace json = boost::json;
using Object = json::object;

// Fields of an object, by their paths, that are read only up to a size as JSON; see ParseWithin.
struct SizeLimit {
  std::vector<std::string> fields;
  size_t bytes_max = 0;  // Of all of them together.
};

// A resource type and its path in the API server.
struct Resource {
  std::string group;  // Empty: the core group.
  std::string version, kind, plural;
  std::vector<SizeLimit> limits = {};  // For every response and watch event.

  std::string api_version() const { return group.empty() ? version : group + "/" + version; }
  // An empty `namespace_` means all namespaces, or a cluster-scoped object. An empty `name` means
  // the collection.
  std::string Path(std::string_view namespace_, std::string_view name = "", std::string_view subresource = "") const;
};

const Resource& Pods();
const Resource& Services();
const Resource& Secrets();
const Resource& ConfigMaps();
const Resource& ServiceAccounts();
const Resource& PersistentVolumeClaims();
const Resource& PersistentVolumes();
const Resource& Nodes();
const Resource& Events();
const Resource& StatefulSets();
const Resource& Deployments();
const Resource& PodDisruptionBudgets();
const Resource& NetworkPolicies();
const Resource& Roles();
const Resource& RoleBindings();
const Resource& Leases();
const Resource& EndpointSlices();

// kInvalidArgument: not a JSON object.
Result<Object> ParseObject(std::string_view text);

// The value at a path such as "metadata.labels"; null: there is none. Keys with dots cannot be
// addressed this way.
const json::value* Find(const Object& object, std::string_view path);
// Empty, zero or false if there is no value of that type.
std::string StringAt(const Object& object, std::string_view path);
const json::array& ArrayAt(const Object& object, std::string_view path);
int64_t IntAt(const Object& object, std::string_view path, int64_t otherwise = 0);
bool BoolAt(const Object& object, std::string_view path, bool otherwise = false);

std::string NameOf(const Object& object);
std::string NamespaceOf(const Object& object);
std::string UidOf(const Object& object);
std::string ResourceVersionOf(const Object& object);
std::string LabelOf(const Object& object, std::string_view label);
std::string AnnotationOf(const Object& object, std::string_view annotation);
bool IsBeingDeleted(const Object& object);
// By the time of creation, then by name.
bool IsOlder(const Object& a, const Object& b);
// "namespace/name", or only the name for cluster-scoped objects.
std::string KeyOf(const Object& object);
std::string MakeKey(std::string_view namespace_, std::string_view name);
std::pair<std::string, std::string> SplitKey(std::string_view key);

// RFC 3339 with microseconds (MicroTime in the API), and with seconds (Time).
std::string MicroTime(uint64_t wall_micros);
std::string Time(uint64_t wall_micros);
// Accepts both formats; nullopt: invalid.
std::optional<uint64_t> ParseTime(std::string_view text);

}  // namespace dynamo::kube
