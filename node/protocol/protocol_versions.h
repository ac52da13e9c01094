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

// The newest versions of earlier releases, for CheckMembersSupport. Release 0.1.1 and later ones read what allow_mult
// stores, and a topology with data types.
inline constexpr uint8_t kRelease011Version = 2;
// Release 0.1.2 and later ones run Redis commands, answer DigestCheck, ReplicaPutMany and AbsenceCheck, and say in one
// TransferReady for which partitions they are ready.
inline constexpr uint8_t kRelease012Version = 3;
// Release 0.2.0 and later ones answer CopiesGet, read tombstones with metadata and the second format of a Redis key's
// metadata, and have consistent bucket types, tables and sites. No release has the versions 4 to 8 as its newest.
inline constexpr uint8_t kRelease020Version = 9;
// Release 0.3.0 and later ones read format 9 of the topology, answer TypeCheck, GroupSteps and the messages of
// journal.proto, read the cursors and the tables' revisions in a fence and the receipts that a step carries, run a
// transaction as one call, stamp, seal and copy changes, and have global tables. No release has one of the versions 10
// to 12 as its newest.
inline constexpr uint8_t kRelease030Version = 13;

// Release 0.4.0 and later ones answer BackupTreeCheck.
inline constexpr uint8_t kRelease040Version = 14;

// Whether the topology has a bucket type that needs one of these versions.
bool HasCrdts(const Topology& topology);
bool HasRedisKeys(const Topology& topology);
// An ordinary bucket type of that name does not count.
bool HasTables(const Topology& topology);
// The site may have global tables, or may have had some.
bool HasSharedTables(const Topology& topology);

// kUnsupported: they have none in common.
Result<uint8_t> CommonVersion(ProtocolVersions ours, ProtocolVersions peers);

// Tells a peer from other clients before anything is allocated for it.
inline constexpr std::string_view kPeerMagic = "DYN\x01";
inline constexpr size_t kHelloBytes = kPeerMagic.size() + 2;

Bytes EncodeHello(ProtocolVersions spoken);
// `hello`: exactly kHelloBytes. kCorrupt: it is not a peer's.
Result<ProtocolVersions> ParseHello(std::string_view hello);

}  // namespace dynamo
