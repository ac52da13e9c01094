// Compares the URLs of folders.
#pragma once

#include <string_view>

namespace dynamo {

std::string_view WithoutEndSlashes(std::string_view url);

// Whether the URL is the prefix, or a folder within it. Only whole parts of the path count.
bool IsBelow(std::string_view url, std::string_view prefix);

}  // namespace dynamo
