#pragma once

#include <cstddef>

#include "common/base/net.h"
#include "common/base/time.h"
#include "node/core/membership/failure_detector.h"
#include "node/core/version/hybrid_clock.h"

namespace dynamo {

struct MembershipConfig {
  Duration gossip_interval{1'000'000};
  Duration gossip_timeout{1'000'000};
  Duration seed_retry_min{500'000};
  Duration seed_retry_max{10'000'000};
  Duration create_timeout{10'000'000};
  Duration reservation{30'000'000};  // How long PrepareCreate reserves an empty node; longer than create_timeout.
  size_t announce_members = 16;      // Number of nodes contacted at once, such as after a start.
  size_t updates_per_message = 8;    // Piggybacked on a ping or an ack.
  Duration clock_ahead_max = HybridClock::kAheadMax;  // If two clocks differ by more, one of them is wrong.
  // A volume that goes back by less than this may go unnoticed; see VolumeCheck.
  Duration volume_mark_interval{100'000};
  FailureDetectorConfig failure_detector;
  bool stays_alone = false;  // The node is a cluster of one, which no other node joins.
  HostPort redis_address;    // Of this node, for clients of Redis Cluster. Port 0: none.
};

}  // namespace dynamo
