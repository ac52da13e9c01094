// Writes replies of the Redis protocol, in its version 2 or 3, and reads those that another node has written.
#pragma once

#include <optional>
#include <string_view>

#include "common/base/bytes.h"
#include "node/core/redis/reply.h"

namespace dynamo::redis {

// Appends to `out`. Line ends in a status or an error become blanks. Version 2 shows sets and maps as arrays, booleans
// as integers and doubles as strings.
void WriteResp(ReplyView reply, int version, Bytes* out);
// The same without the items of an array, set or map.
void WriteRespHead(ReplyView reply, int version, Bytes* out);

// nullopt: the bytes are not exactly one reply.
std::optional<Reply> ReadResp(std::string_view written);

}  // namespace dynamo::redis
