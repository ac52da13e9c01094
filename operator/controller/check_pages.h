// Checks the HTTP endpoints of a running operator.
#pragma once

#include <string>

#include "common/base/result.h"

namespace dynamo::op {

// Checks all endpoints of the operator at `url`. kUnavailable: the message names the one that
// fails.
Status CheckPages(const std::string& url);

}  // namespace dynamo::op
