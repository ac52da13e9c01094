// What replication may ask of an encoded value, whether that is an object, a counter, a set or a Redis key.
#pragma once

#include <string_view>

#include "node/core/version/object.h"

namespace dynamo {

// kCorrupt: truncated, modified, not canonical, or of an unknown version.
Result<ObjectHeader> DecodeValueHeader(std::string_view encoded);
// False for an empty encoding; true if it cannot be decoded, because a value may be lost.
bool HasValue(std::string_view encoded);
// As Includes for a header. False if the state cannot be decoded.
bool Includes(std::string_view encoded, const Dot& write, bool by_timestamp);
// kCorrupt: one of the states cannot be decoded.
Result<Bytes> JoinEncoded(std::string_view a, std::string_view b);
// Equal digests mean equal states. A state and its head have the same digest. Zero if nothing was written.
Hash128 DigestOf(std::string_view encoded);

}  // namespace dynamo
