// The content of /metrics.
#pragma once

#include <cstdint>
#include <limits>
#include <string>

#include "common/base/metrics.h"

namespace dynamo::admin {

// A gauge with this value is left out.
inline constexpr int64_t kAbsentGauge = std::numeric_limits<int64_t>::min();

// All metrics in Prometheus' text format.
std::string MetricsText(const Metrics& metrics);

}  // namespace dynamo::admin
