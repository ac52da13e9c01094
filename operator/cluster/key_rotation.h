// Replaces the access key of a DynamoUser without an outage; see docs/dev/service-accounts.md. All functions are pure.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "common/base/time.h"
#include "common/kube/kube_object.h"

namespace dynamo::op {

// The secrets of a user's access keys, all of which the nodes accept. The user's Secret holds them.
struct UserKeys {
  std::string current = {};                // That clients get. Empty: the user has no key.
  std::string next = {};                   // It becomes the current one once all nodes have it.
  std::vector<std::string> previous = {};  // Pods may still use them.
  std::string rotate_token = {};           // The last one of the spec that has begun a rotation.
  WallMicros switched_at_us = 0;           // When the current key has replaced a previous one.

  std::set<std::string> All() const;
  void BeginRotation(std::string token, std::string new_secret);
  void SwitchToNext(WallMicros now_us);
};

// The pods that use one of these Secrets, and may have read it before that time.
std::vector<std::string> PodsStartedBefore(WallMicros time_us, const std::vector<std::string>& secrets,
                                           const std::vector<kube::Object>& pods);

}  // namespace dynamo::op
