// What Kubernetes reports only in the text of a message.
#pragma once

#include <string>
#include <string_view>

namespace dynamo::op {

// Of a refusal with status 403, which quotas, pod security and admission webhooks use as well. Only errors about
// missing permissions name a user.
inline bool IsAboutPermissions(std::string_view message) {
  constexpr std::string_view kForbidden = " is forbidden: ";
  const size_t at = message.find(kForbidden);
  const std::string_view why = at == std::string_view::npos ? "" : message.substr(at + kForbidden.size());
  if (why.empty()) return !message.contains("admission webhook");
  return why.starts_with("User ") || why.starts_with("user ");
}

inline bool IsAboutQuota(std::string_view message) { return message.contains("exceeded quota"); }

// The scheduler says no more for a storage class that does not exist.
inline bool IsAboutUnboundClaims(std::string_view message) {
  return message.contains("unbound immediate PersistentVolumeClaims");
}

// Of an event of a StatefulSet.
inline bool IsAboutPod(std::string_view message, const std::string& pod) {
  return message.contains("Pod " + pod + " in StatefulSet");
}

}  // namespace dynamo::op
