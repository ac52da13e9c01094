// The conditions in the status of an object.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "common/kube/kube_object.h"

namespace dynamo::kube {

// A status repeats a message in several conditions, and the API server refuses a large object.
inline constexpr size_t kMessageBytesMax = 4096;

// The message as valid UTF-8 of at most `bytes_max`, which is 100 or more. A longer one loses its middle.
std::string BoundedMessage(std::string_view message, size_t bytes_max = kMessageBytesMax);

struct Condition {
  std::string status = "Unknown";  // "True", "False" or "Unknown".
  std::string reason, message;
  int64_t observed_generation = 0;
  std::string since;  // RFC 3339.

  friend bool operator==(const Condition&, const Condition&) = default;
};

// Holds each message as a BoundedMessage.
class Conditions {
 public:
  static Conditions FromStatus(const Object& object);

  // `now` becomes the transition time if the status changes.
  void Set(const std::string& type, const std::string& status, const std::string& reason, const std::string& message,
           int64_t generation, const std::string& now);
  // Null: the condition was never set.
  const Condition* Get(const std::string& type) const;
  bool IsTrue(const std::string& type) const;
  json::array ToJson() const;

  friend bool operator==(const Conditions&, const Conditions&) = default;

 private:
  std::map<std::string, Condition> by_type_;
};

}  // namespace dynamo::kube
