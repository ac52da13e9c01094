#include <fmt/format.h>

#include <algorithm>

#include "node/core/version/ordered_bucket.h"
#include "node/protocol/protocol_versions.h"

namespace dynamo {

bool HasSharedTables(const Topology& topology) {
  const auto sharing = topology.sites.types.find(kTablesType);
  return sharing != topology.sites.types.end() &&
         !(sharing->second.listed.empty() && sharing->second.removed.empty()) && HasTables(topology);
}

bool HasTables(const Topology& topology) {
  const BucketType* type = topology.FindType(kTablesType);
  return type != nullptr && type->consistent();
}

Result<uint8_t> CommonVersion(ProtocolVersions ours, ProtocolVersions peers) {
  const uint8_t common = std::min(ours.newest, peers.newest);
  if (common >= std::max(ours.oldest, peers.oldest)) return common;
  const std::string_view step =
      peers.newest < ours.oldest ? kUpgradeStep : "upgrade this node through a release in between";
  return Fail(Errc::kUnsupported, fmt::format("the peer supports protocol versions {} to {}, this node {} to {}: {}",
                                              peers.oldest, peers.newest, ours.oldest, ours.newest, step));
}

Bytes EncodeHello(ProtocolVersions spoken) {
  Bytes hello(kPeerMagic);
  ByteWriter writer(&hello);
  writer.U8(spoken.oldest);
  writer.U8(spoken.newest);
  return hello;
}

Result<ProtocolVersions> ParseHello(std::string_view hello) {
  ByteReader reader(hello);
  const std::string_view magic = reader.Raw(kPeerMagic.size());
  ProtocolVersions spoken;
  spoken.oldest = reader.U8();
  spoken.newest = reader.U8();
  if (!reader.at_end() || magic != kPeerMagic || spoken.oldest < 1 || spoken.newest < spoken.oldest) {
    return Fail(Errc::kCorrupt, "the first bytes are not those of a peer");
  }
  return spoken;
}

}  // namespace dynamo
