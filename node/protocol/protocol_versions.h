// The versions of the protocol between nodes that a build supports, and how two builds agree on one.
//
// Both sides of a connection begin with a hello: kPeerMagic, the oldest version and the newest version that they
// support. Both then use the newest common version. A node sends nothing else before it has received the other's hello.
#pragma once

#include <cstdint>
#include <string_view>

#include "common/base/bytes.h"
#include "common/base/result.h"
#include "node/core/topology/topology.h"

namespace dynamo {

struct ProtocolVersions {
  uint8_t oldest = 1;  // 1 to newest.
  uint8_t newest = 1;

  friend bool operator==(const ProtocolVersions&, const ProtocolVersions&) = default;
};

// Of this build. A release supports the newest version of the release before it, so that both can run in one cluster
// during an upgrade. It has a source file of its own, because a test links a node of another version by defining it.
extern const ProtocolVersions kProtocolVersions;

// What to do about a node that does not speak the oldest version of this build.
inline constexpr std::string_view kUpgradeStep =
    "bring every node to release 0.3.0 first, or stop all nodes of the older release and start this one on the same "
    "directories";

// Release 0.4.0 and later ones answer BackupPartCheck.
inline constexpr uint8_t kRelease040Version = 14;

// Whether the topology has the bucket type of tables. An ordinary bucket type of that name does not count.
bool HasTables(const Topology& topology);
// The site may have global tables, or may have had some.
bool HasSharedTables(const Topology& topology);

// kUnsupported: they have none in common. The message says which side is to be upgraded.
Result<uint8_t> CommonVersion(ProtocolVersions ours, ProtocolVersions peers);

// Tells a peer from other clients before anything is allocated for it.
inline constexpr std::string_view kPeerMagic = "DYN\x01";
inline constexpr size_t kHelloBytes = kPeerMagic.size() + 2;

Bytes EncodeHello(ProtocolVersions spoken);
// `hello`: exactly kHelloBytes. kCorrupt: it is not a peer's.
Result<ProtocolVersions> ParseHello(std::string_view hello);

}  // namespace dynamo
