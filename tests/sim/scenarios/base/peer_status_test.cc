// Only members may read and write over the peer port; other nodes get an error.
#include "tests/sim/scenarios/service_testing.h"

namespace dynamo::sim {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

const ObjectKey kAnother{kKey.type, kKey.bucket, "another"};

// Four nodes, of which the last one leaves, or is replaced.
class PeerStatus : public testing::TestWithParam<std::tuple<MemberState, ShardIndex>> {
 protected:
  static constexpr size_t kGone = 3;

  PeerStatus() : cluster_(Nodes(4, std::get<1>(GetParam()))) {
    Must(cluster_.Put(0, kKey, "milk", {}, WithW(QuorumValue::All())));
  }
  void Remove() {
    const NodeId gone = cluster_.IdOf(kGone);
    Topology next = *cluster_.TopologyAt(0);
    std::vector<NodeId> owners = next.current.owners();
    for (size_t i = 0; i < owners.size(); ++i) {
      if (owners[i] == gone) owners[i] = cluster_.IdOf(i % kGone);
    }
    next.current = TokenMap(owners);
    for (Member& member : next.members) {
      if (member.id == gone) member.state = std::get<0>(GetParam());
    }
    next.voters = ChooseVoters(next.members);
    Offer(cluster_, {0, 1, 2}, next);
  }

  static std::vector<peer::Request> Requests() {
    Write write;
    write.actor = ActorId{9};
    const Bytes object = EncodeObject(ApplyWrite(Object{}, {}, std::move(write)));
    std::vector<peer::Request> requests(6);
    ToProto(kAnother, requests[0].mutable_replica_get()->mutable_key());
    ToProto(kAnother, requests[1].mutable_replica_put()->mutable_key());
    requests[1].mutable_replica_put()->set_object(object);
    requests[2] = requests[1];
    requests[2].mutable_replica_put()->set_hint_for(1);
    ToProto(kAnother, requests[3].mutable_forward_update()->mutable_key());
    ToProto(kAnother, requests[4].mutable_forward_put()->mutable_key());
    ToProto(kAnother, requests[5].mutable_forward_delete()->mutable_key());
    return requests;
  }
  // Node 0 gets them all from that node.
  void ExpectRefusal(NodeId from, Errc code, const std::string& reason) {
    Counter& refused =
        cluster_.node(0).metrics().counter("dynamo_replica_requests_refused_total", "", {{"reason", reason}});
    const uint64_t before = refused.value();
    for (const peer::Request& request : Requests()) {
      EXPECT_EQ(SendAs(cluster_, from, 0, request).error().code, code) << request.ShortDebugString();
    }
    EXPECT_EQ(refused.value() - before, 6u);
    EXPECT_EQ(cluster_.Copies(kAnother), 0u);
    for (size_t node = 0; node < kGone; ++node) EXPECT_EQ(cluster_.HintsAt(node), 0u);
    EXPECT_THAT(cluster_.Read(0, kKey), ElementsAre("milk"));
  }

  TestCluster cluster_;
};

TEST_P(PeerStatus, RejectsReadsAndWritesOfAllButMembers) {
  ExpectRefusal(NodeId{0x5eed}, Errc::kWrongCluster, "stranger");
  ExpectRefusal(cluster_.IdOf(0), Errc::kInvalidArgument, "not_a_peer");
  ExpectRefusal(NodeId{}, Errc::kInvalidArgument, "not_a_peer");
  Remove();
  ExpectRefusal(cluster_.IdOf(kGone), Errc::kWrongCluster, "removed");
  EXPECT_TRUE(Must(SendAs(cluster_, cluster_.IdOf(1), 0, Requests()[0])).replica_state().object().empty());
}

TEST_P(PeerStatus, RemovedNodeReportsItsRemovalToClients) {
  Remove();
  EXPECT_FALSE(cluster_.Put(kGone, kAnother, "before it knows"));
  for (const size_t member : {0, 1, 2}) EXPECT_EQ(cluster_.StoredAt(member, kAnother), nullptr);
  ASSERT_TRUE(cluster_.RunUntil([this] { return cluster_.node(kGone).admin().Identity().state == "removed"; }));
  const auto got = cluster_.Get(kGone, kKey);
  ASSERT_FALSE(got);
  EXPECT_EQ(got.error().code, Errc::kWrongCluster);
  EXPECT_THAT(got.error().message, HasSubstr("was removed from cluster"));
  EXPECT_EQ(cluster_.Put(kGone, kKey, "bread").error().code, Errc::kWrongCluster);
}

INSTANTIATE_TEST_SUITE_P(LeftOrReplaced, PeerStatus,
                         testing::Combine(testing::Values(MemberState::kLeft, MemberState::kReplaced),
                                          testing::Values(1u, 3u)));

}  // namespace
}  // namespace dynamo::sim
