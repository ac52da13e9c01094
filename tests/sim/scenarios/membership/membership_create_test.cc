#include "tests/sim/scenarios/membership/membership_testing.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;
using ::testing::Not;
using Created = Result<TopologyPtr>;

class Creation : public TestCluster {
 public:
  explicit Creation(size_t nodes, uint64_t seed = 1) : TestCluster(EmptyNodes(nodes), seed) {}

  CreateCluster Of(const std::vector<size_t>& members, std::string id = "first") {
    return CreationOf(*this, members, std::move(id));
  }
  Created CreateAt(size_t node, CreateCluster request) { return sim::CreateAt(*this, node, std::move(request)); }
  // The outcome stays empty if the node crashes.
  void BeginAt(size_t at, CreateCluster request, std::optional<Created>* outcome) {
    node(at).scope(0).Spawn(Keep(node(at).admin().Create(std::move(request)), outcome));
  }
  bool NoNodeHasJoined() { return NewestTopology() == nullptr; }
  bool AllHave(const TopologyPtr& topology) {
    for (size_t i = 0; i < size(); ++i) {
      if (!node(i).started() || TopologyAt(i) == nullptr || *TopologyAt(i) != *topology) return false;
    }
    return true;
  }

 private:
  static Async<> Keep(Async<Created> work, std::optional<Created>* outcome) { *outcome = co_await std::move(work); }
};

TEST(Create, CreatesClusterOfEmptyNodes) {
  Creation cluster(3);
  const TopologyPtr created = Must(cluster.CreateAt(0, cluster.Of({0, 1, 2})));
  EXPECT_EQ(created->members.size(), 3u);
  EXPECT_EQ(created->partitions, 16u);
  EXPECT_EQ(created->context_keys[0].secret.size(), 32u);
  // By the time of the response all nodes have the topology and know each other.
  EXPECT_TRUE(cluster.AllHave(created));
  EXPECT_TRUE(AllSeeAll(cluster));
  EXPECT_FALSE(cluster.node(1).admin().Identity().empty_volume);
  // Also after a power loss.
  for (size_t i = 0; i < 3; ++i) cluster.node(i).Crash();
  cluster.StartAll();
  EXPECT_TRUE(cluster.AwaitWhole());
  EXPECT_TRUE(cluster.AllHave(created));
}

TEST(Create, UsesZoneAndCapacityOfRequestOrElseOfNode) {
  Creation cluster(2);
  CreateCluster request = cluster.Of({0, 1});
  request.members[1].zone = "elsewhere";
  request.members[1].capacity = 3;
  request.cluster = ClusterId{{1, 2}};
  request.ring_seed = 77;
  const TopologyPtr created = Must(cluster.CreateAt(0, request));
  EXPECT_EQ(created->Find(cluster.IdOf(0))->zone, "zone1");
  EXPECT_EQ(created->Find(cluster.IdOf(0))->capacity, 1u);
  EXPECT_EQ(created->Find(cluster.IdOf(1))->zone, "elsewhere");
  EXPECT_EQ(created->Find(cluster.IdOf(1))->capacity, 3u);
  EXPECT_EQ(created->cluster, request.cluster);
  EXPECT_EQ(created->ring_seed, 77u);
}

TEST(Create, RepeatedRequestReturnsSameCluster) {
  Creation cluster(3);
  const TopologyPtr created = Must(cluster.CreateAt(0, cluster.Of({0, 1, 2}, "op")));
  // The same operation id; the same members in another order, or at another node; after a restart.
  EXPECT_EQ(*Must(cluster.CreateAt(0, cluster.Of({0, 1, 2}, "op"))), *created);
  EXPECT_EQ(*Must(cluster.CreateAt(0, cluster.Of({2, 1, 0}, "another"))), *created);
  EXPECT_EQ(*Must(cluster.CreateAt(1, cluster.Of({0, 1, 2}, ""))), *created);
  cluster.Crash({0});
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitWhole());
  EXPECT_EQ(*Must(cluster.CreateAt(0, cluster.Of({0, 1, 2}, "op"))), *created);
}

TEST(Create, ConcurrentRequestsWithSameIdCreateOneCluster) {
  Creation cluster(3);
  std::optional<Created> first, second;
  cluster.BeginAt(0, cluster.Of({0, 1, 2}, "op"), &first);
  cluster.BeginAt(0, cluster.Of({0, 1, 2}, "op"), &second);
  cluster.RunFor(5s);
  ASSERT_TRUE(first && second);
  EXPECT_EQ(*Must(*first), *Must(*second));
}

TEST(Create, RefusesOtherMembersOrClusterIdIfClusterExists) {
  Creation cluster(3);
  Must(cluster.CreateAt(0, cluster.Of({0, 1}, "op")));
  EXPECT_EQ(cluster.CreateAt(0, cluster.Of({0, 1, 2}, "another")).error().code, Errc::kAlreadyExists);
  CreateCluster other_id = cluster.Of({0, 1}, "op");
  other_id.cluster = ClusterId{{8, 8}};
  EXPECT_EQ(cluster.CreateAt(0, other_id).error().code, Errc::kAlreadyExists);
  // An empty node cannot draw a member of a cluster into a second one.
  const Created stolen = cluster.CreateAt(2, cluster.Of({2, 1}, "theft"));
  ASSERT_FALSE(stolen);
  EXPECT_EQ(stolen.error().code, Errc::kAlreadyExists);
  EXPECT_THAT(stolen.error().message, HasSubstr(cluster.node(1).address()));
  EXPECT_EQ(cluster.TopologyAt(2), nullptr);
}

TEST(Create, RequestThatDiffersInAnyPartIsNoRepetition) {
  Creation cluster(3);
  Must(cluster.CreateAt(0, cluster.Of({0, 1}, "op")));
  std::vector<CreateCluster> others(5, cluster.Of({0, 1}, "another"));
  others[0].partitions *= 2;
  others[1].n_val = 1;
  others[2].ring_seed = 12345;
  others[3].members[1].zone = "elsewhere";
  others[4].members[0].capacity = 77;
  for (const CreateCluster& other : others) {
    const Created refused = cluster.CreateAt(0, other);
    ASSERT_FALSE(refused);
    EXPECT_THAT(refused.error().message, HasSubstr("which"));
  }
}

TEST(Create, ListsUnreachableNodesAndChangesNothing) {
  Creation cluster(4);
  cluster.node(1).Crash();
  cluster.CutOff({3});
  const Created created = cluster.CreateAt(0, cluster.Of({0, 1, 2, 3}));
  ASSERT_FALSE(created);
  EXPECT_EQ(created.error().code, Errc::kUnavailable);
  EXPECT_THAT(created.error().message, HasSubstr(cluster.node(1).address()));
  EXPECT_THAT(created.error().message, HasSubstr(cluster.node(3).address()));
  EXPECT_THAT(created.error().message, Not(HasSubstr(cluster.node(2).address())));
  EXPECT_TRUE(cluster.NoNodeHasJoined());
  Must(cluster.CreateAt(0, cluster.Of({0, 2}, "smaller")));
}

TEST(Create, ListsNodesWithNonEmptyVolume) {
  Creation cluster(2);
  cluster.node(1).Crash();
  cluster.node(1).disk().ChangeOffline({{WriteOp::Kind::kPut, ColumnFamily::kObjects, "old", "data"}});
  cluster.node(1).Start();
  cluster.RunFor(5s);
  EXPECT_FALSE(cluster.node(1).admin().Identity().empty_volume);
  for (const size_t asked : {0, 1}) {
    const Created created = cluster.CreateAt(asked, cluster.Of({0, 1}));
    ASSERT_FALSE(created);
    EXPECT_EQ(created.error().code, Errc::kAlreadyExists);
    EXPECT_THAT(created.error().message, HasSubstr(cluster.node(1).address() + " is not empty"));
  }
  EXPECT_TRUE(cluster.NoNodeHasJoined());
}

TEST(Create, RejectsInvalidMemberList) {
  Creation cluster(3);
  const auto code = [&](CreateCluster request) { return cluster.CreateAt(0, std::move(request)).error().code; };
  EXPECT_EQ(code(cluster.Of({})), Errc::kInvalidArgument);
  EXPECT_EQ(code(cluster.Of({0, 1, 1})), Errc::kInvalidArgument);
  EXPECT_EQ(code(cluster.Of({1, 2})), Errc::kInvalidArgument);  // Without the node that is asked.
  EXPECT_EQ(code(cluster.Of({0, 1}, std::string(256, 'x'))), Errc::kInvalidArgument);
  CreateCluster bad_partitions = cluster.Of({0, 1, 2});
  bad_partitions.partitions = 12;
  EXPECT_EQ(code(bad_partitions), Errc::kInvalidArgument);
  EXPECT_TRUE(cluster.NoNodeHasJoined());
  Must(cluster.CreateAt(0, cluster.Of({0, 1, 2}, "right")));
}

TEST(Create, OverlappingRequestsNeverCreateTwoClusters) {
  for (uint64_t seed = 1; seed <= 30; ++seed) {
    SCOPED_TRACE(seed);
    Creation cluster(4, seed);
    std::optional<Created> left, right;
    cluster.BeginAt(0, cluster.Of({0, 1, 2}, "left"), &left);
    cluster.RunFor(Duration(seed * 100));
    cluster.BeginAt(3, cluster.Of({1, 2, 3}, "right"), &right);
    cluster.RunFor(30s);
    ASSERT_TRUE(left && right);
    EXPECT_FALSE(*left && *right);
    // Failed requests must not block the next one.
    if (!*left && !*right) Must(cluster.CreateAt(0, cluster.Of({0, 1, 2, 3}, "next")));
    for (size_t i = 0; i < 4; ++i) {
      const TopologyPtr held = cluster.TopologyAt(i);
      if (held) EXPECT_EQ(held->cluster, cluster.NewestTopology()->cluster);
    }
  }
}

TEST(Create, ReservationsExpireAfterCrashOfCreator) {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    SCOPED_TRACE(seed);
    Creation cluster(3, seed);
    std::optional<Created> never;
    cluster.BeginAt(0, cluster.Of({0, 1, 2}, "cut short"), &never);
    cluster.RunFor(Duration(seed * 500));
    cluster.node(0).Crash();
    cluster.node(0).Start();
    cluster.RunFor(31s);
    const TopologyPtr again = Must(cluster.CreateAt(0, cluster.Of({0, 1, 2}, "again")));
    cluster.RunFor(5s);
    EXPECT_TRUE(cluster.AllHave(again));
  }
}

TEST(Create, SlowNodeReceivesTopologyByGossip) {
  Creation cluster(3);
  std::optional<Created> created;
  cluster.BeginAt(0, cluster.Of({0, 1, 2}), &created);
  // Pause the third node as soon as the topology is stored.
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.TopologyAt(0) != nullptr; }));
  cluster.node(2).Pause();
  cluster.RunFor(20s);
  ASSERT_TRUE(created);
  EXPECT_EQ(cluster.TopologyAt(2), nullptr);
  cluster.node(2).Resume();
  EXPECT_LT(TimeUntil(cluster, [&] { return cluster.AllHave(Must(*created)) && AllSeeAll(cluster); }), 15s);
}

}  // namespace
}  // namespace dynamo::sim
