// Bugs planted in the simulated ports, to prove that the simulator finds them. The node itself is the
// production code.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

namespace dynamo::sim {

enum class PortBug : uint8_t {
  kNone,
  // Storage.
  kObjectSyncReturnsEarly,  // Before the objects are on stable storage.
  kHintSyncReturnsEarly,    // The same for hints.
  kReadErrorIsNotFound,     // What cannot be read is reported as absent.
  kRefusedReadIsNotFound,   // What the page cache lacks is reported as absent.
  kRefusedReadIsDamage,     // What the page cache lacks is reported as damaged.
  kDeletesNeedSpace,        // A disk with little space left refuses tombstones too.
  kMemoryTypesNotLogged,    // Objects of types with durability `memory` are lost in every crash, synced or not.
  // Transport.
  kNameResolvedOnce,  // The name of a peer is looked up only once, so a peer that has moved is not found.
};

// By the name that commands take.
struct PortBugName {
  PortBug bug;
  std::string_view name;
};
inline constexpr std::array kPortBugs{
    PortBugName{PortBug::kObjectSyncReturnsEarly, "ack-before-sync"},
    PortBugName{PortBug::kHintSyncReturnsEarly, "hint-ack-before-sync"},
    PortBugName{PortBug::kReadErrorIsNotFound, "read-error-is-not-found"},
    PortBugName{PortBug::kRefusedReadIsNotFound, "refused-read-is-not-found"},
    PortBugName{PortBug::kRefusedReadIsDamage, "refused-read-is-damage"},
    PortBugName{PortBug::kDeletesNeedSpace, "deletes-need-space"},
    PortBugName{PortBug::kMemoryTypesNotLogged, "memory-types-not-logged"},
    PortBugName{PortBug::kNameResolvedOnce, "name-resolved-once"},
};

}  // namespace dynamo::sim
