#include "operator/cluster/key_rotation.h"

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <utility>

namespace dynamo::op {
namespace {

// A pod can name a Secret in env, envFrom and several kinds of volume, of each of its containers.
bool Mentions(const kube::Object& pod, const std::vector<std::string>& secrets) {
  const kube::json::value* const spec = pod.if_contains("spec");
  const std::string text = spec != nullptr ? kube::json::serialize(*spec) : "";
  return std::ranges::any_of(secrets, [&text](const std::string& name) { return text.contains('"' + name + '"'); });
}

}  // namespace

std::set<std::string> UserKeys::All() const {
  std::set<std::string> all(previous.begin(), previous.end());
  all.insert({current, next});
  all.erase("");
  return all;
}

void UserKeys::BeginRotation(std::string token, std::string new_secret) {
  rotate_token = std::move(token);
  next = std::move(new_secret);
}

void UserKeys::SwitchToNext(WallMicros now_us) {
  previous.push_back(std::exchange(current, std::exchange(next, "")));
  switched_at_us = now_us;
}

std::vector<std::string> PodsStartedBefore(WallMicros time_us, const std::vector<std::string>& secrets,
                                           const std::vector<kube::Object>& pods) {
  std::vector<std::string> names;
  for (const kube::Object& pod : pods) {
    const std::string phase = kube::StringAt(pod, "status.phase");
    if (phase == "Succeeded" || phase == "Failed") continue;
    const WallMicros created_us = kube::ParseTime(kube::StringAt(pod, "metadata.creationTimestamp")).value_or(0);
    if (created_us < time_us && Mentions(pod, secrets)) names.push_back(kube::NameOf(pod));
  }
  return names;
}

}  // namespace dynamo::op
