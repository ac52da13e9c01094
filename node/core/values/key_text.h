// Keys in logs and messages.
#pragma once

#include "node/core/redis/key_name.h"

namespace dynamo {

// Returns "type/bucket/key" as the client has named it, with unprintable bytes escaped.
inline std::string ToString(const ObjectKey& key) { return EscapedName(redis::GivenName(key)); }

using redis::GivenBucketName;

}  // namespace dynamo
