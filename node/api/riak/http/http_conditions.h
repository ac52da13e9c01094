// Conditional requests of HTTP: If-Match, If-None-Match, If-Modified-Since and If-Unmodified-Since.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/base/result.h"
#include "node/api/http/http_server.h"
#include "node/core/version/object.h"

namespace dynamo {

// Identify the version of an object that a client has read (ETag and Last-Modified).
struct Validators {
  std::string tag;
  WallMicros last_modified_us = 0;
};

// The validators of the sibling `vtag`, or of the whole object. nullopt: not found.
std::optional<Validators> ValidatorsOf(const Object& object, std::optional<std::string_view> vtag = std::nullopt);

struct HttpConditions {
  std::string match, none_match;  // Entity tags, or "*"; empty: no condition.
  std::optional<WallMicros> unmodified_since;
  std::optional<WallMicros> modified_since;  // For reads only.

  bool any() const { return !match.empty() || !none_match.empty() || unmodified_since || modified_since; }
};

// kInvalidArgument: a condition is empty or malformed. Ignoring it could overwrite a newer version.
Result<HttpConditions> ConditionsFrom(const HttpRequest& request);

enum class Precondition : uint8_t {
  kHolds,
  kUnchanged,  // Reads return 304, writes fail.
  kFails,
};
// Evaluates the conditions in the order of RFC 9110, section 13.2.2.
Precondition Check(const HttpConditions& conditions, const std::optional<Validators>& now);

}  // namespace dynamo
