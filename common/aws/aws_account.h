// The account in the ARNs of a cluster.
#pragma once

#include <string_view>

namespace dynamo {

inline constexpr std::string_view kAwsAccount = "000000000000";

}  // namespace dynamo
