#include "node/core/table/definition.h"

#include <fmt/chrono.h>

namespace dynamo::table {

std::string LabelOfStream(WallMicros created_us) {
  return fmt::format("{:%FT%T}.{:03}", fmt::gmtime(static_cast<std::time_t>(created_us / 1'000'000)),
                     created_us / 1000 % 1000);
}

}  // namespace dynamo::table
