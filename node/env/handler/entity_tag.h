// The HTTP entity tag of an object.
#pragma once

#include <string>

#include "node/core/version/object.h"

namespace dynamo {

// Returns the tag of the only sibling, or else one that identifies this set of siblings.
std::string EntityTagOf(const Object& object);

}  // namespace dynamo
