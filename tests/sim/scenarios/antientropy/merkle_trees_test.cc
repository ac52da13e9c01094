// Merkle trees match the disk despite writes during a scan of several pages.
#include "tests/sim/scenarios/service_testing.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;
using Roots = Result<std::vector<TreeRoot>>;

// Of the first partition's tree with N=1.
Hash128 RootOfTheRare(const Roots& roots) {
  for (const TreeRoot& root : Must(roots)) {
    if (root.n_val == 1) return root.root;
  }
  ADD_FAILURE() << "no such tree";
  return {};
}

// Writes it if it is of the first partition.
void PutInTheFirst(TestCluster& cluster, const std::string& type, int number, size_t bytes) {
  const ObjectKey key{type, "b", std::to_string(number)};
  if (PlaceOnRing(key, *cluster.TopologyAt(0))->partition == 0) Must(cluster.Put(0, key, std::string(bytes, 'x')));
}

TEST(MerkleTrees, IncludeWritesBetweenPagesOfAScan) {
  SimClusterConfig config = Nodes(1);
  config.partitions = 8;
  config.service.anti_entropy_interval = Duration(0);
  config.service.anti_entropy_bytes_per_second = 100'000;  // A page takes 2.6 s.
  TestCluster cluster(config);
  Must(cluster.Change(0, CreateBucketType{"rare", {.policy = ConflictPolicy::kSiblings, .n_val = 1}}));
  for (int i = 0; i < 200; ++i) PutInTheFirst(cluster, "siblings", i, 50'000);
  const Answer<Roots> meanwhile = cluster.Begin(ShardOf(cluster, 0).anti_entropy().Roots(0));
  for (int i = 0; i < 500; ++i) {
    PutInTheFirst(cluster, "rare", i, 1);
    cluster.RunFor(50ms);
  }
  ASSERT_TRUE(cluster.RunUntil([&] { return meanwhile->has_value(); }, 10min));
  const Hash128 kept_up = RootOfTheRare(cluster.Await(ShardOf(cluster, 0).anti_entropy().Roots(0)));
  EXPECT_NE(kept_up, Hash128{});
  // After a start everything is read again.
  cluster.node(0).Crash();
  cluster.node(0).Start();
  ASSERT_TRUE(cluster.AwaitWhole());
  EXPECT_EQ(kept_up, RootOfTheRare(cluster.Await(ShardOf(cluster, 0).anti_entropy().Roots(0))));
}

}  // namespace
}  // namespace dynamo::sim
