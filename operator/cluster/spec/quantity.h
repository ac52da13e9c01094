// Parses quantities and durations in the notation of Kubernetes.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace dynamo::op {

// "1500", "50M", "1.5Gi": a number with a suffix from k to E or Ki to Ei, rounded up to whole
// bytes. nullopt: invalid, or above 2^63 - 1.
std::optional<int64_t> ParseBytes(std::string_view text);
// The same for a size from the API server, which writes 1.1Gi as 1181116006400m.
std::optional<int64_t> ParseStoredBytes(std::string_view text);

// Any quantity, such as "500m" or "2" for CPU, in units of 10^-9. nullopt: invalid, or too large.
std::optional<double> ParseAmount(std::string_view text);

// "500ms", "90s", "1h30m". nullopt: invalid, or longer than a year.
std::optional<int64_t> ParseMilliseconds(std::string_view text);

}  // namespace dynamo::op
