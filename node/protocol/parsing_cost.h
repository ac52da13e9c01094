// Bounds the memory of a message before it is parsed: two bytes on the wire can be an object of a hundred.
#pragma once

#include <cstddef>
#include <string_view>

#include "common/base/result.h"

namespace dynamo {

// kTooLarge: the parsed peer::Request and its handling would take more than `bytes_max` beside the bytes of its
// strings. kCorrupt: it is malformed.
Status CheckParsingCost(std::string_view request, size_t bytes_max);

}  // namespace dynamo
