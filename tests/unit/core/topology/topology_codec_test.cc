#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include "common/base/bytes.h"
#include "node/core/topology/topology.h"
#include "tests/unit/core/ring/ring_testing.h"

namespace dynamo {
namespace {

// Recomputes the checksum, as malicious input would.
Bytes WithValidChecksum(Bytes encoded) {
  Bytes out;
  ByteWriter writer(&out);
  writer.Raw(std::string_view(encoded).substr(0, 1));
  writer.U64(Checksum64(std::string_view(encoded).substr(9)));
  writer.Raw(std::string_view(encoded).substr(9));
  return out;
}

Topology ATopology(uint64_t seed = 7) {
  Rng rng(seed);
  return RandomTopology(rng);
}

void ExpectCorrupt(const Topology& topology) {
  const Result<Topology> decoded = DecodeTopology(EncodeTopology(topology));
  ASSERT_FALSE(decoded);
  EXPECT_EQ(decoded.error().code, Errc::kCorrupt);
}

RC_GTEST_PROP(TopologyCodec, DecodesWhatItEncoded, (uint64_t seed)) {
  const Topology topology = ATopology(seed);
  const Result<Topology> decoded = DecodeTopology(EncodeTopology(topology));
  RC_ASSERT(decoded.has_value());
  RC_ASSERT(*decoded == topology);
}

RC_GTEST_PROP(TopologyCodec, EncodingIsCanonical, (uint64_t seed)) {
  Rng rng(seed);
  Bytes encoded = EncodeTopology(RandomTopology(rng));
  // The checksum is valid, so only the format can be wrong.
  for (uint64_t edits = 1 + rng.Below(3); edits > 0; --edits) {
    encoded[9 + rng.Below(encoded.size() - 9)] = static_cast<char>(rng.Next());
  }
  if (rng.Chance(0.2)) encoded.resize(9 + rng.Below(encoded.size() - 9));
  encoded = WithValidChecksum(std::move(encoded));
  const Result<Topology> decoded = DecodeTopology(encoded);
  if (decoded) RC_ASSERT(EncodeTopology(*decoded) == encoded);
  if (!decoded) RC_ASSERT(decoded.error().code == Errc::kCorrupt);
}

TEST(TopologyCodec, UsesTheLowestFormatThatFits) {
  Topology topology = ATopology();
  topology.pending = TokenMap();
  topology.moved.clear();
  topology.change_since = 0;
  topology.operations.clear();
  topology.losses.clear();
  for (auto& [name, type] : topology.types) type = {};
  for (Member& member : topology.members) member.state = MemberState::kNormal;
  EXPECT_EQ(EncodeTopology(topology)[0], 1);
  topology.operations.push_back({"operation", 5, 9});
  EXPECT_EQ(EncodeTopology(topology)[0], 2);
  topology.operations.back().cancelled = true;
  EXPECT_EQ(EncodeTopology(topology)[0], 3);
  topology.operations.clear();
  topology.change_since = 4;  // No partition is moving, but a member is still leaving.
  EXPECT_EQ(EncodeTopology(topology)[0], 3);
  EXPECT_EQ(DecodeTopology(EncodeTopology(topology)).value(), topology);
  topology.members.back().state = MemberState::kLost;
  EXPECT_EQ(EncodeTopology(topology)[0], 4);
  EXPECT_EQ(DecodeTopology(EncodeTopology(topology)).value(), topology);
  topology.types["likes"].datatype = CrdtType::kCounter;
  EXPECT_EQ(EncodeTopology(topology)[0], 6);
  EXPECT_EQ(DecodeTopology(EncodeTopology(topology)).value(), topology);
}

TEST(TopologyCodec, RejectsOperationsOutOfOrder) {
  Topology topology = ATopology();
  topology.operations = {{"second", 5, 9}, {"first", 5, 9}};
  ExpectCorrupt(topology);
  topology.operations = {{"", 5, 9}};
  ExpectCorrupt(topology);
  topology.operations = {{std::string(TopologyOperation::kIdBytesMax + 1, 'x'), 5, 9}};
  ExpectCorrupt(topology);
  topology.operations.clear();
  for (uint64_t i = 0; i <= TopologyOperation::kRemembered; ++i) topology.operations.push_back({"id", 5, i + 1});
  ExpectCorrupt(topology);
}

RC_GTEST_PROP(TopologyCodec, DetectsAnyDamage, (uint64_t seed)) {
  Rng rng(seed);
  Bytes encoded = EncodeTopology(RandomTopology(rng));
  encoded[rng.Below(encoded.size())] ^= static_cast<char>(1u << rng.Below(8));
  RC_ASSERT(!DecodeTopology(encoded).has_value());
}

TEST(TopologyCodec, RejectsTruncatedInput) {
  const Bytes encoded = EncodeTopology(ATopology());
  for (size_t size = 0; size < encoded.size(); ++size) {
    const Bytes prefix = encoded.substr(0, size);
    EXPECT_FALSE(DecodeTopology(prefix)) << size;
    if (size > 9) EXPECT_FALSE(DecodeTopology(WithValidChecksum(prefix))) << size;
  }
  EXPECT_FALSE(DecodeTopology(WithValidChecksum(encoded + '\0')));
}

TEST(TopologyCodec, RejectsCountsThatExceedTheData) {
  Bytes body;
  ByteWriter writer(&body);
  writer.Hash({1, 2});
  writer.Varint(1);
  writer.Varint(1);
  writer.Varint(256);
  writer.U64(0);
  writer.Varint(uint64_t{1} << 60);  // Voters.
  EXPECT_FALSE(DecodeTopology(WithValidChecksum(std::string(1, 1) + std::string(8, '\0') + body)));
}

TEST(TopologyCodec, ReportsUnsupportedFormats) {
  Bytes encoded = EncodeTopology(ATopology());
  encoded[0] = 11;
  const Result<Topology> decoded = DecodeTopology(encoded);
  ASSERT_FALSE(decoded);
  EXPECT_THAT(decoded.error().message, testing::HasSubstr("format 11, but this version reads 1 to 10"));
}

TEST(TopologyCodec, RejectsViolatedInvariants) {
  Topology none = ATopology();
  none.cluster = {};
  ExpectCorrupt(none);
  Topology odd_ring = ATopology();
  odd_ring.partitions *= 2;
  ExpectCorrupt(odd_ring);
  Topology no_map = ATopology();
  no_map.current = TokenMap();
  ExpectCorrupt(no_map);
  Topology half_pending = ATopology();
  half_pending.pending = TokenMap({half_pending.members[0].id});
  half_pending.moved = {false};
  half_pending.change_since = 1;
  ExpectCorrupt(half_pending);
  Topology all_moved = ATopology();
  all_moved.pending = all_moved.current;
  all_moved.change_since = 1;
  all_moved.moved.assign(all_moved.partitions, true);
  ExpectCorrupt(all_moved);
  Topology moves_since_never = ATopology();
  moves_since_never.pending = moves_since_never.current;
  moves_since_never.change_since = 0;
  moves_since_never.moved.assign(moves_since_never.partitions, false);
  ExpectCorrupt(moves_since_never);
  Topology of_the_future = ATopology();
  of_the_future.change_since = of_the_future.version.epoch + 1;
  ExpectCorrupt(of_the_future);
  Topology no_voters = ATopology();
  no_voters.voters.clear();
  ExpectCorrupt(no_voters);
  Topology foreign_voter = ATopology();
  foreign_voter.voters = {NodeId{999}};
  ExpectCorrupt(foreign_voter);
  Topology even_voters = ATopology(1);
  ASSERT_GE(even_voters.members.size(), 2u);
  even_voters.voters = {even_voters.members[0].id, even_voters.members[1].id};
  ExpectCorrupt(even_voters);
  Topology no_capacity = ATopology();
  no_capacity.members[0].capacity = 0;
  ExpectCorrupt(no_capacity);
  Topology no_signing_key = ATopology();
  for (ContextKey& key : no_signing_key.context_keys) key.signs = false;
  ExpectCorrupt(no_signing_key);
}

TEST(TopologyCodec, RejectsMembersOutOfOrder) {
  Topology topology = ATopology(1);
  ASSERT_GE(topology.members.size(), 2u);
  topology.current = TokenMap(std::vector<NodeId>(topology.partitions, topology.members[0].id));
  topology.pending = TokenMap();
  topology.moved.clear();
  topology.voters = {topology.members[0].id};
  topology.members.back().id = topology.members.front().id;
  ExpectCorrupt(topology);
}

// Nodes of different releases compare these hashes.
TEST(HashOfTopology, IsTheSameInAllReleases) {
  Topology topology;
  topology.cluster = ClusterId{{1, 2}};
  topology.version = {1, 9};
  topology.partitions = 8;
  topology.members = MakeMembers(1);
  topology.voters = {NodeId{1}};
  topology.current = TokenMap(std::vector<NodeId>(topology.partitions, NodeId{1}));
  topology.context_keys = {{1, "secret", true}};
  topology.types["carts"] = {};
  EXPECT_EQ(ToHex(HashOf(topology)), "4bc0aad83faa07bc785156f83ec78a63");
  topology.types["carts"].n_since = 4;
  EXPECT_EQ(ToHex(HashOf(topology)), "fcd50bdb015feba18e9ad3b6743fd339");
  topology.types["carts"].datatype = CrdtType::kSet;
  EXPECT_EQ(ToHex(HashOf(topology)), "fc953f4518fc7ce005c6b55370afa09b");
}

TEST(HashOfTopology, DependsOnEveryField) {
  const Topology topology = ATopology();
  EXPECT_EQ(HashOf(topology), HashOf(ATopology()));
  Topology later = topology;
  ++later.version.epoch;
  EXPECT_NE(HashOf(later), HashOf(topology));
  Topology renamed = topology;
  renamed.members[0].name += "x";
  EXPECT_NE(HashOf(renamed), HashOf(topology));
}

}  // namespace
}  // namespace dynamo
