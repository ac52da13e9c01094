// Details of the errors of requests, from which each client protocol writes its own text. QuorumShortfall (quorum.h) is
// another one.
#pragma once

#include <cstdint>
#include <string>

#include "common/base/result.h"

namespace dynamo {

// A request asks for more replicas than the bucket has.
struct NViolation {
  uint32_t n = 0;
};
inline Error NViolationError(uint32_t n, std::string why) {
  return {Errc::kInvalidArgument, std::move(why), Effect::kUnstated, NViolation{n}};
}

struct UnknownBucketType {
  std::string name;
};
inline Error UnknownTypeError(const std::string& name) {
  return {Errc::kNotFound, "No bucket-type named '" + name + "'", Effect::kUnstated, UnknownBucketType{name}};
}

// Why the condition of a put does not hold.
enum class FailedCondition : uint8_t { kExists, kModified, kNotFound };
inline Error ConditionError(FailedCondition which, std::string why) {
  return {Errc::kConflict, std::move(why), Effect::kUnstated, which};
}

}  // namespace dynamo
