#include "node/core/topology/topology_change.h"

#include <gtest/gtest.h>

#include <string>

#include "tests/unit/core/ring/ring_testing.h"
#include "tests/unit/core/topology/ring_changing.h"

namespace dynamo {
namespace {

Topology AtEpochSeven() {
  ClusterSpec spec;
  spec.cluster = ClusterId{{1, 2}};
  spec.context_secret = "secret";
  spec.members = MakeMembers(3);
  spec.partitions = 16;
  spec.ring_seed = 1;
  Topology topology = *CreateTopology(spec);
  topology.version.epoch = 7;
  return topology;
}

TopologyChange Create(const std::string& name, BucketType type = {}, const std::string& id = "operation-1") {
  TopologyChange change;
  change.operation_id = id;
  change.what = CreateBucketType{name, type};
  return change;
}

Errc CodeOf(const Topology& topology, const TopologyChange& change) {
  const auto changed = ApplyChange(topology, change);
  return changed ? Errc{} : changed.error().code;
}

TEST(TopologyChange, AddsABucketTypeInTheNextEpoch) {
  const Topology before = AtEpochSeven();
  const BucketType carts{ConflictPolicy::kSiblings, 5, BucketType::Durability::kInterval};
  const auto changed = ApplyChange(before, Create("carts", carts));
  ASSERT_TRUE(changed.has_value());
  EXPECT_EQ(changed->epoch, 8u);
  ASSERT_TRUE(changed->next.has_value());
  EXPECT_EQ(changed->next->types.at("carts"), carts);
  Topology expected = before;
  expected.version.epoch = 8;
  expected.types["carts"] = carts;
  expected.operations = changed->next->operations;
  EXPECT_EQ(*changed->next, expected);
}

TEST(TopologyChange, RepeatedIdReturnsTheSameResult) {
  Topology topology = *ApplyChange(AtEpochSeven(), Create("carts"))->next;
  topology = *ApplyChange(topology, Create("orders", {}, "operation-2"))->next;
  EXPECT_EQ(topology.version.epoch, 9u);
  TopologyChange again = Create("carts");
  again.epoch = 7;  // The epoch of the original request.
  const auto changed = ApplyChange(topology, again);
  ASSERT_TRUE(changed.has_value());
  EXPECT_EQ(changed->epoch, 8u);
  EXPECT_FALSE(changed->next.has_value());
}

TEST(TopologyChange, RejectsAnIdUsedForAnotherRequest) {
  const Topology topology = *ApplyChange(AtEpochSeven(), Create("carts"))->next;
  EXPECT_EQ(CodeOf(topology, Create("orders")), Errc::kInvalidArgument);
  EXPECT_EQ(CodeOf(topology, Create("carts", {ConflictPolicy::kLastWriterWins})), Errc::kInvalidArgument);
  EXPECT_EQ(CodeOf(topology, Create("carts", {.datatype = CrdtType::kSet})), Errc::kInvalidArgument);
}

// The topology keeps the fingerprints of requests, and a request can be repeated after an upgrade.
TEST(TopologyChange, FingerprintsAreTheSameInAllReleases) {
  EXPECT_EQ(FingerprintOf(CreateBucketType{"carts", {}}), 0x145053b83253d892);
  EXPECT_EQ(FingerprintOf(CreateBucketType{"carts", {.datatype = CrdtType::kSet}}), 0x4ea5e0309eff80a3);
}

TEST(TopologyChange, ReportsTheCurrentEpochOnConflict) {
  const Topology topology = *ApplyChange(AtEpochSeven(), Create("orders", {}, "operation-2"))->next;
  TopologyChange change = Create("carts");
  for (const uint64_t other : {7u, 9u}) {
    change.epoch = other;
    const auto changed = ApplyChange(topology, change);
    ASSERT_FALSE(changed);
    EXPECT_EQ(changed.error().code, Errc::kConflict);
    const std::string epochs = "at epoch 8, not " + std::to_string(other);
    EXPECT_NE(changed.error().message.find(epochs), std::string::npos) << changed.error().message;
  }
  change.epoch = 8;
  EXPECT_TRUE(ApplyChange(topology, change).has_value());
}

TEST(TopologyChange, MovedPartitionsAreNoConflict) {
  const Topology seen = After(ClusterOf(4), ChangeMembers{{}, {NodeId{1}}, {}});
  Topology moving = seen;
  for (int i = 0; i < 3; ++i) moving = After(moving, FinishTransfer{moving.change_since, {Unmoved(moving).front()}});
  ASSERT_EQ(moving.version.epoch, seen.version.epoch + 3);
  TopologyChange create = Create("carts", {}, "create"), cancel = Create("", {}, "cancel");
  cancel.what = CancelChange{};
  create.epoch = cancel.epoch = seen.version.epoch;
  const auto created = ApplyChange(moving, create);
  ASSERT_TRUE(created.has_value()) << created.error().message;
  // A cancellation refers to the change of members, not to bucket types.
  EXPECT_TRUE(ApplyChange(*created->next, cancel).has_value());
  // It does not apply to the next change.
  const Topology next =
      After(After(AllTakenOver(moving), FinishLeaving{NodeId{1}}), ChangeMembers{{}, {NodeId{2}}, {}});
  EXPECT_EQ(CodeOf(next, cancel), Errc::kConflict);
}

TEST(TopologyChange, CreatesNoEpochForAnExistingType) {
  const Topology topology = *ApplyChange(AtEpochSeven(), Create("carts"))->next;
  const auto changed = ApplyChange(topology, Create("carts", {}, "operation-2"));
  ASSERT_TRUE(changed.has_value());
  EXPECT_EQ(changed->epoch, 8u);
  EXPECT_FALSE(changed->next.has_value());
}

TEST(TopologyChange, RejectsChangesOfAnExistingType) {
  const Topology topology = *ApplyChange(AtEpochSeven(), Create("carts"))->next;
  BucketType type;
  type.n_val = 5;
  EXPECT_EQ(CodeOf(topology, Create("carts", type, "2")), Errc::kUnsupported);
  type = {.policy = ConflictPolicy::kLastWriterWins};
  EXPECT_EQ(CodeOf(topology, Create("carts", type, "2")), Errc::kUnsupported);
  type = {.durability = BucketType::Durability::kMemory};
  EXPECT_EQ(CodeOf(topology, Create("carts", type, "2")), Errc::kAlreadyExists);
  type = {.datatype = CrdtType::kSet};
  EXPECT_EQ(CodeOf(topology, Create("carts", type, "2")), Errc::kUnsupported);
}

TEST(TopologyChange, TheDatatypeOfATypeIsFixed) {
  const BucketType sets{.datatype = CrdtType::kSet};
  const Topology topology = *ApplyChange(AtEpochSeven(), Create("sets", sets))->next;
  EXPECT_EQ(topology.types.at("sets"), sets);
  EXPECT_FALSE(ApplyChange(topology, Create("sets", sets, "2"))->next.has_value());
  for (const BucketType& other : {BucketType{}, BucketType{.datatype = CrdtType::kCounter}}) {
    const auto changed = ApplyChange(topology, Create("sets", other, "2"));
    ASSERT_FALSE(changed.has_value());
    EXPECT_EQ(changed.error().code, Errc::kUnsupported);
    EXPECT_NE(changed.error().message.find("exists with the datatype set"), std::string::npos)
        << changed.error().message;
  }
}

TEST(TopologyChange, RejectsInvalidRequests) {
  const Topology topology = AtEpochSeven();
  for (const std::string& name : {std::string(), std::string(65, 'a'), std::string("a/b"), std::string("a b")}) {
    EXPECT_EQ(CodeOf(topology, Create(name)), Errc::kInvalidArgument) << name;
  }
  for (const uint32_t n_val : {0u, 17u, ~0u}) {
    BucketType type;
    type.n_val = n_val;
    EXPECT_EQ(CodeOf(topology, Create("carts", type)), Errc::kInvalidArgument) << n_val;
  }
  const BucketType lww_sets{.policy = ConflictPolicy::kLastWriterWins, .datatype = CrdtType::kSet};
  EXPECT_EQ(CodeOf(topology, Create("carts", lww_sets)), Errc::kInvalidArgument);
  EXPECT_EQ(CodeOf(topology, Create("carts", {}, "")), Errc::kInvalidArgument);
  EXPECT_EQ(CodeOf(topology, Create("carts", {}, std::string(101, 'x'))), Errc::kInvalidArgument);
}

TEST(TopologyChange, LimitsOperationsAndTypes) {
  Topology topology = AtEpochSeven();
  for (size_t i = topology.types.size(); i < kTypesMax; ++i) {
    topology = *ApplyChange(topology, Create("type-" + std::to_string(i), {}, "id-" + std::to_string(i)))->next;
    ASSERT_TRUE(DecodeTopology(EncodeTopology(topology)).has_value());
  }
  EXPECT_EQ(topology.operations.size(), TopologyOperation::kRemembered);
  EXPECT_EQ(topology.operations.back().epoch, topology.version.epoch);
  EXPECT_EQ(CodeOf(topology, Create("one-more", {}, "last")), Errc::kInvalidArgument);
}

}  // namespace
}  // namespace dynamo
