// Parses JSON that a client has sent.
#pragma once

#include <boost/json/value.hpp>
#include <string_view>

#include "common/base/result.h"

namespace dynamo {

// A byte-order mark of UTF-8 is ignored. kInvalidArgument: malformed JSON, or not UTF-8; the message names the line and
// column.
Result<boost::json::value> ParseJson(std::string_view text);

}  // namespace dynamo
