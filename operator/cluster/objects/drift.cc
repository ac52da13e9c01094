#include "operator/cluster/objects/drift.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <string_view>

#include "operator/cluster/spec/quantity.h"

namespace dynamo::op {
namespace {

namespace json = kube::json;

bool IsEmpty(const json::value& value) {
  return value.is_null() || (value.is_string() && value.get_string().empty()) ||
         (value.is_array() && value.get_array().empty()) || (value.is_object() && value.get_object().empty());
}

// The API server omits false and 0, except where a missing field means something else.
bool MayBeOmitted(std::string_view field, const json::value& value) {
  static const std::set<std::string_view> kept = {"allowPrivilegeEscalation", "automountServiceAccountToken",
                                                  "enableServiceLinks", "maxUnavailable", "minAvailable"};
  // Before Kubernetes 1.33, the API server drops it by default.
  if (field == "resizePolicy") return true;
  return IsEmpty(value) || ((value == false || value == 0) && !kept.contains(field));
}

// Kubernetes replaces these as a whole, and sets no defaults in them. Another key or condition in one selects or admits
// fewer pods.
bool IsWhole(std::string_view field) {
  static const std::set<std::string_view> fields = {"selector", "podSelector", "matchLabels", "ingress", "rules"};
  return fields.contains(field);
}

// Equal, except for empty fields.
bool IsSame(const json::value& there, const json::value& desired) {
  if (there.is_array() && desired.is_array()) return std::ranges::equal(there.get_array(), desired.get_array(), IsSame);
  if (!there.is_object() || !desired.is_object()) return there == desired;
  const auto holds = [](const kube::Object& all, const kube::Object& some) {
    return std::ranges::all_of(some, [&all](const auto& field) {
      const json::value* found = all.if_contains(field.key());
      return found == nullptr ? IsEmpty(field.value()) : IsSame(*found, field.value());
    });
  };
  return holds(there.get_object(), desired.get_object()) && holds(desired.get_object(), there.get_object());
}

bool MatchesFields(const kube::Object& there, const kube::Object& desired) {
  return std::ranges::all_of(desired, [&there](const auto& field) {
    const json::value* found = there.if_contains(field.key());
    if (found == nullptr) return MayBeOmitted(field.key(), field.value());
    if (IsWhole(field.key())) return IsSame(*found, field.value());
    if (field.key() != "ownerReferences") return MatchesDesired(*found, field.value());
    // The object may have other owners too.
    return std::ranges::all_of(field.value().get_array(), [found](const json::value& owner) {
      return found->is_array() && std::ranges::any_of(found->get_array(), [&owner](const json::value& other) {
               return MatchesDesired(other, owner);
             });
    });
  });
}

}  // namespace

bool MatchesDesired(const json::value& there, const json::value& desired) {
  if (desired.is_object()) return there.is_object() && MatchesFields(there.get_object(), desired.get_object());
  if (desired.is_array()) {
    return there.is_array() && std::ranges::equal(there.get_array(), desired.get_array(), MatchesDesired);
  }
  if (there == desired) return true;
  // The API server stores "1000m" as "1", the quantity 0.1 as "100m", and "2160h" as "2160h0m0s".
  if (there.is_string() && desired.is_number())
    return MatchesDesired(there, json::value(fmt::format("{}", desired.to_number<double>())));
  if (!there.is_string() || !desired.is_string()) return false;
  const auto same = [&](auto parse) {
    const auto has = parse(there.get_string()), wants = parse(desired.get_string());
    return has && wants && *has == *wants;
  };
  return same(ParseAmount) || same(ParseMilliseconds);
}

bool HasAdditions(const json::value& there, const json::value& desired) {
  if (there.is_array() && desired.is_array()) {
    const auto nothing_added = [](const json::value& has, const json::value& wants) {
      return !HasAdditions(has, wants);
    };
    return there.get_array().size() >= desired.get_array().size() &&
           !std::ranges::equal(there.get_array(), desired.get_array(), nothing_added);
  }
  if (!there.is_object() || !desired.is_object()) return false;
  // The API server sets no default for these lists.
  static const std::set<std::string_view> lists = {"env", "envFrom", "initContainers", "volumeMounts", "volumes"};
  return std::ranges::any_of(there.get_object(), [&desired](const auto& field) {
    const json::value* wanted = desired.get_object().if_contains(field.key());
    if (wanted == nullptr) return lists.contains(field.key()) && !IsEmpty(field.value());
    return field.key() != "ownerReferences" && HasAdditions(field.value(), *wanted);
  });
}

}  // namespace dynamo::op
