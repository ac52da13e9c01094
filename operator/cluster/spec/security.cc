#include "operator/cluster/spec/security.h"

#include <algorithm>
#include <array>
#include <string_view>

namespace dynamo::op {
namespace {

constexpr std::array<std::string_view, 3> kNamesOfModes = {"off", "optional", "required"};

std::optional<Mode> ModeAt(const kube::Object& object, const char* path) {
  const auto* const name = std::ranges::find(kNamesOfModes, kube::StringAt(object, path));
  if (name == kNamesOfModes.end()) return std::nullopt;
  return static_cast<Mode>(name - kNamesOfModes.begin());
}

std::string_view NameOfMode(Mode mode) { return kNamesOfModes.at(static_cast<size_t>(mode)); }

}  // namespace

Security LowerOf(const Security& one, const Security& other) {
  return {.has_defaults = one.has_defaults && other.has_defaults,
          .has_token = one.has_token && other.has_token,
          .logins = std::min(one.logins, other.logins),
          .client_tls = std::min(one.client_tls, other.client_tls)};
}

Security HigherOf(const Security& one, const Security& other) {
  return {.has_defaults = one.has_defaults || other.has_defaults,
          .has_token = one.has_token || other.has_token,
          .logins = std::max(one.logins, other.logins),
          .client_tls = std::max(one.client_tls, other.client_tls)};
}

std::optional<Security> RecordedSecurity(const kube::Object& cluster) {
  const std::optional<Mode> logins = ModeAt(cluster, "status.security.logins");
  const std::optional<Mode> client_tls = ModeAt(cluster, "status.security.clientTLS");
  if (!logins || !client_tls) return std::nullopt;
  return Security{.has_defaults = kube::BoolAt(cluster, "status.security.defaults"),
                  .has_token = kube::BoolAt(cluster, "status.security.token"),
                  .logins = *logins,
                  .client_tls = *client_tls};
}

kube::Object ToJson(const Security& security) {
  return {{"defaults", security.has_defaults},
          {"token", security.has_token},
          {"logins", NameOfMode(security.logins)},
          {"clientTLS", NameOfMode(security.client_tls)}};
}

}  // namespace dynamo::op
