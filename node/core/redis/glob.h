// The patterns of KEYS and SCAN: "*", "?", "[a-z]", "[^a]", and a backslash before a character that stands for itself.
#pragma once

#include <cstdint>
#include <string_view>

namespace dynamo::redis {

// Takes time in proportion to the product of both lengths at most.
bool MatchesGlob(std::string_view pattern, std::string_view text);
// The same in so many steps, which it subtracts. If they become negative, it has given up.
bool MatchesGlob(std::string_view pattern, std::string_view text, int64_t* steps);

}  // namespace dynamo::redis
