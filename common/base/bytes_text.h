// Amounts of bytes as text for people.
#pragma once

#include <cstdint>
#include <string>

namespace dynamo {

// "17 B", "1.5 KiB", "2.0 GiB".
std::string BytesText(uint64_t bytes);

}  // namespace dynamo
