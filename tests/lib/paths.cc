#include "tests/lib/paths.h"

namespace dynamo {

std::string InSourceTree(std::string_view path) { return DYNAMO_SOURCE_TREE "/" + std::string(path); }

std::string InBuildTree(std::string_view path) { return DYNAMO_BUILD_TREE "/" + std::string(path); }

}  // namespace dynamo
