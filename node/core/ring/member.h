// A member of the cluster, as placement and the topology know it.
#pragma once

#include <cstdint>
#include <string>

#include "common/base/ids.h"

namespace dynamo {

enum class MemberState : uint8_t {
  kNormal = 1,
  kJoining = 2,
  kLeaving = 3,
  kLeft = 4,      // Its disk is never accepted again.
  kReplaced = 5,  // Another member has its tokens; its disk is never accepted again.
  // An administrator declared its disk lost when a topology generation was forced; the disk is never accepted again.
  // Keeps its tokens until another member gets them.
  kLost = 6,
};

// A member as configured by the administrator. Addresses are not included: they change with pods and are gossiped.
struct Member {
  NodeId id;
  std::string name;
  std::string zone;
  uint32_t capacity = 1;  // Relative weight for the number of tokens; at least 1.
  MemberState state = MemberState::kNormal;

  friend bool operator==(const Member&, const Member&) = default;
};

}  // namespace dynamo
