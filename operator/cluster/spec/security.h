// How far a cluster is closed. A new cluster begins with all that its spec wants. A running one gets there in steps,
// which status.security records, so that no client fails; see plan/plan_security.cc.
#pragma once

#include <cstdint>
#include <optional>

#include "common/kube/kube_object.h"

namespace dynamo::op {

// kOptional: the nodes offer it, and also serve clients that do without.
enum class Mode : uint8_t { kOff, kOptional, kRequired };

struct Security {
  // The nodes run a release that can close, so the defaults apply to what the spec does not name.
  bool has_defaults = false;
  bool has_token = false;
  Mode logins = Mode::kOff;
  Mode client_tls = Mode::kOff;

  friend bool operator==(const Security&, const Security&) = default;
};

// Field by field.
Security LowerOf(const Security& one, const Security& other);
Security HigherOf(const Security& one, const Security& other);

// Of a DynamoCluster's status. nullopt: none is recorded.
std::optional<Security> RecordedSecurity(const kube::Object& cluster);
kube::Object ToJson(const Security& security);

}  // namespace dynamo::op
