#pragma once

#include <cstddef>

#include "common/base/time.h"

namespace dynamo {

struct ConsensusConfig {
  Duration call_timeout{2'000'000};     // For one answer of a voter.
  Duration change_timeout{10'000'000};  // For a whole change, retries included.
  Duration retry_min{20'000}, retry_max{1'000'000};
  Duration finish_after{5'000'000};   // After this time a voter finishes a decision that its proposer abandoned.
  size_t votes_waiting_max = 256;     // Further votes are refused.
  size_t changes_in_flight_max = 16;  // Further changes are refused.
};

}  // namespace dynamo
