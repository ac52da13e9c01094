// Where the tests find the files of this clone. Only paths.cc is compiled with the clone's path, so that the compiler
// cache serves all other units to every clone.
#pragma once

#include <string>
#include <string_view>

namespace dynamo {

// Both return an absolute path.
std::string InSourceTree(std::string_view path);
std::string InBuildTree(std::string_view path);

}  // namespace dynamo
