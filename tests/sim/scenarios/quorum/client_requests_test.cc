// Requests of clients other than for objects: preference lists, members, and properties.
#include "tests/sim/scenarios/service_testing.h"

namespace dynamo::sim {
namespace {

using ::testing::ElementsAre;
using ::testing::Field;

class ClientRequestsTest : public testing::Test {
 protected:
  RequestHandler& At(size_t node) { return cluster_.node(node).service().requests(0); }
  std::string NameOf(size_t node) { return cluster_.node(node).config().service.self.name; }

  TestCluster cluster_{Nodes(5, /*shards=*/2)};
  const std::vector<size_t> walk_ = cluster_.WalkOf(kKey);
};

TEST_F(ClientRequestsTest, ThePreferenceListHasFallbacksForOwnersThatAreDown) {
  const PartitionId partition = PlaceOnRing(kKey, *cluster_.TopologyAt(0))->partition;
  const auto entry = [&](size_t place, bool owner) {
    return AllOf(Field(&PreferredNode::partition, partition), Field(&PreferredNode::name, NameOf(walk_[place])),
                 Field(&PreferredNode::owner, owner));
  };
  EXPECT_THAT(Must(cluster_.Await(At(walk_[4]).GetPreferenceList(kKey))),
              ElementsAre(entry(0, true), entry(1, true), entry(2, true)));
  cluster_.Crash({walk_[0], walk_[3]});
  EXPECT_THAT(Must(cluster_.Await(At(walk_[4]).GetPreferenceList(kKey))),
              ElementsAre(entry(1, true), entry(2, true), entry(4, false)));
}

TEST_F(ClientRequestsTest, ThePreferenceListNeedsAKeyOfAKnownType) {
  const auto code = [&](const ObjectKey& key) { return cluster_.Await(At(0).GetPreferenceList(key)).error().code; };
  EXPECT_EQ(code({"nosuch", "b", "k"}), Errc::kNotFound);
  EXPECT_EQ(code({"siblings", "b", ""}), Errc::kInvalidArgument);
}

TEST_F(ClientRequestsTest, MembersHaveTheirPartitionsAndState) {
  cluster_.Crash({1});
  uint32_t partitions = 0;
  for (const RingMember& member : At(0).RingMembers()) {
    partitions += member.partitions;
    EXPECT_EQ(member.up, member.name != NameOf(1));
  }
  EXPECT_EQ(partitions, cluster_.TopologyAt(0)->partitions);
}

TEST_F(ClientRequestsTest, AnEmptyBucketNameNeverChangesTheType) {
  BucketPropertiesChange change;
  change.r = QuorumValue::One();
  const auto r_of = [&](const std::string& bucket) {
    return Must(cluster_.Await(At(0).GetProperties("siblings", bucket))).r;
  };
  EXPECT_EQ(cluster_.Await(At(0).SetProperties("siblings", "", change)).error().message,
            "Bucket cannot be zero-length");
  Must(cluster_.Await(At(0).SetProperties("siblings", "b", change)));
  EXPECT_NE(r_of("other"), change.r);
  Must(cluster_.Await(At(0).SetTypeProperties("siblings", change)));
  EXPECT_EQ(r_of("other"), change.r);
  EXPECT_EQ(cluster_.Await(At(0).SetTypeProperties("nosuch", change)).error().code, Errc::kNotFound);
  change.r = QuorumValue::Number(4);
  EXPECT_EQ(cluster_.Await(At(0).SetTypeProperties("siblings", change)).error().code, Errc::kInvalidArgument);
}

}  // namespace
}  // namespace dynamo::sim
