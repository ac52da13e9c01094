// Decodes what an object says about its values, without a copy of them.
#pragma once

#include <string_view>

#include "common/base/result.h"
#include "node/core/version/object.h"

namespace dynamo {

// As DecodeObject, but the value of each sibling is empty.
Result<Object> DecodeWithoutValues(std::string_view encoded);

}  // namespace dynamo
