// Reads a context (context.h) without its signature.
#pragma once

#include <string_view>

#include "common/base/result.h"
#include "node/core/version/object.h"

namespace dynamo {

// What the token says that its client has seen. Any client can make this up, so it serves only as the condition of a
// write that is also allowed without one. kBadContext: malformed.
Result<CausalContext> VersionsClaimedBy(std::string_view token);

}  // namespace dynamo
