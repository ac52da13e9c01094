// Whether a stored key exists and when it expires, without a copy of a long string.
#pragma once

#include <string_view>

#include "common/base/result.h"
#include "node/core/version/object.h"

namespace dynamo::redis {

// As DecodeStored, but strings may be empty. So a KeyState of it tells all but the value.
Result<Object> DecodeOutline(std::string_view stored);

}  // namespace dynamo::redis
