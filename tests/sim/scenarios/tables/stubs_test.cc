// An item with a sort key is stored once, and the rules S1 to S6 of docs/dev/storage.md.
#include <gmock/gmock.h>

#include "node/core/values/stub.h"
#include "node/service/replica/stubs/conversion.h"
#include "tests/sim/names.h"
#include "tests/sim/scenarios/tables/orders_cluster.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;
using testing::IsEmpty;

constexpr int kOrders = 40;

void WriteOrders(OrdersCluster& cluster, int count = kOrders) {
  for (int i = 0; i < count; ++i) cluster.Write(cluster.Order(i, "tag", /*bytes=*/500));
  cluster.RunFor(30s);
}

bool HasStub(OrdersCluster& cluster, size_t node, int order) {
  const SimDisk::Family& objects = cluster.node(node).disk().applied(ColumnFamily::kObjects);
  const auto stored = objects.find(cluster.StorageKey(cluster.KeyOf(cluster.Order(order))));
  return stored != objects.end() && DecodeStub(stored->second);
}

int OrdersAt(OrdersCluster& cluster, size_t node, int count = kOrders) {
  int stored = 0;
  for (int i = 0; i < count; ++i) stored += cluster.StoredAt(node, cluster.KeyOf(cluster.Order(i))) != nullptr ? 1 : 0;
  return stored;
}

void RotCopies(SimDisk& disk) {
  auto [begin, end] = RangeOfCopies(disk);
  disk.Rot(ColumnFamily::kNames, std::move(begin), std::move(end));
}

void RotOrder(OrdersCluster& cluster, size_t node, int order) {
  const Bytes key = cluster.StorageKey(cluster.KeyOf(cluster.Order(order)));
  cluster.node(node).disk().Rot(ColumnFamily::kObjects, key, key + '\0');
}

void Restart(OrdersCluster& cluster, size_t node) {
  cluster.node(node).Crash();
  cluster.node(node).Start();
}

SimClusterConfig OfRelease030(std::string_view bug) {
  SimClusterConfig config = OrdersCluster::WithAntiEntropy(bug);
  config.protocol_version = kProtocolVersions.oldest;
  config.service.upgrade_final_after = 2min;
  return config;
}

void UpgradeAll(OrdersCluster& cluster) {
  for (size_t node = 0; node < cluster.size(); ++node) cluster.RestartWith(node, kProtocolVersions.newest);
}

TEST(Stubs, StandForSmallItemsWithASortKeyAndForIndexEntries) {
  OrdersCluster cluster;
  WriteOrders(cluster);
  cluster.Write(cluster.Order(1, "tag", KeyIndex::kCopiedBytesMax));
  cluster.Write(cluster.Order(2), table::WriteItem::Kind::kDelete);
  cluster.RunFor(5s);
  for (size_t node = 0; node < cluster.size(); ++node) {
    EXPECT_TRUE(HasStub(cluster, node, 0));
    EXPECT_FALSE(HasStub(cluster, node, 1));
    EXPECT_FALSE(HasStub(cluster, node, 2));
    const Bytes entry = cluster.StorageKey(cluster.KeyOf(cluster.Order(0), cluster.global()));
    EXPECT_TRUE(DecodeStub(cluster.node(node).disk().applied(ColumnFamily::kObjects).at(entry)));
    EXPECT_THAT(WrongNames(cluster.node(node).disk()), IsEmpty());
  }
  EXPECT_EQ(std::ssize(cluster.Scan()), kOrders - 1);
}

TEST(Stubs, BeginOnlyInAStoreThatTheEarlierReleaseRefuses) {
  TablesHoldOnlyWithout("stubs-in-first-format", [](OrdersCluster& cluster) {
    WriteOrders(cluster, 1);
    return WrongNames(cluster.node(0).disk()).empty();
  });
}

TEST(Stubs, WaitUntilAllMembersHaveRunThisReleaseForSomeTime) {
  OrdersCluster cluster(OfRelease030(kNoBug), /*n_val=*/3);
  WriteOrders(cluster);
  ASSERT_FALSE(cluster.node(0).disk().has_raised_format());
  cluster.RestartWith(0, kProtocolVersions.newest);
  cluster.RestartWith(1, kProtocolVersions.newest);
  cluster.RunFor(10min);
  ASSERT_FALSE(cluster.node(0).disk().has_raised_format());
  cluster.RestartWith(2, kProtocolVersions.newest);
  // The node then starts with an empty key index.
  RotOrder(cluster, 0, 0);
  Restart(cluster, 0);
  cluster.RunFor(1min);
  EXPECT_FALSE(cluster.node(0).disk().has_raised_format());
  cluster.RunFor(90s);
  for (int order = 0; order < kOrders; ++order) EXPECT_TRUE(HasStub(cluster, 0, order)) << order;
}

// Returns the owner of that order, which has built a new key index by then.
size_t RestartWithARottenOrder(OrdersCluster& cluster) {
  WriteOrders(cluster);
  const size_t owner = cluster.WalkOf(cluster.KeyOf(cluster.Order(0)))[0];
  RotOrder(cluster, owner, 0);
  Restart(cluster, owner);
  cluster.RunFor(2min);
  return owner;
}

TEST(Stubs, OutliveANewKeyIndex) {
  TablesHoldOnlyWithout(
      "new-index-deletes-copies",
      [](OrdersCluster& cluster) {
        const size_t owner = RestartWithARottenOrder(cluster);
        return OrdersAt(cluster, owner) == kOrders - 1 && WrongNames(cluster.node(owner).disk()).empty();
      },
      /*n_val=*/1);
}

TEST(Stubs, CopyWithoutItsStubGoesWithTheNewKeyIndex) {
  TablesHoldOnlyWithout(
      "copy-outlives-its-stub",
      [](OrdersCluster& cluster) {
        const size_t owner = RestartWithARottenOrder(cluster);
        return WrongNames(cluster.node(owner).disk()).empty();
      },
      /*n_val=*/1);
}

TEST(Stubs, StubWithoutItsCopyGoesWithTheNewKeyIndex) {
  TablesHoldOnlyWithout(
      "stub-outlives-its-copy",
      [](OrdersCluster& cluster) {
        WriteOrders(cluster);
        const size_t owner = cluster.WalkOf(cluster.KeyOf(cluster.Order(0)))[0];
        RotCopies(cluster.node(owner).disk());
        Restart(cluster, owner);
        cluster.RunFor(2min);
        return WrongNames(cluster.node(owner).disk()).empty();
      },
      /*n_val=*/1);
}

// The key index is collected so slowly that anti-entropy comes first.
TEST(Stubs, LostCopiesAreFetchedBeforeTheOwnerCountsAgain) {
  for (const std::string_view bug : {kNoBug, std::string_view("walk-trusts-lone-stubs")}) {
    SimClusterConfig config = OrdersCluster::WithAntiEntropy(bug);
    config.service.background_page_bytes = 1000;
    config.service.transfer_bytes_per_second = 1;
    OrdersCluster cluster(config, /*n_val=*/3);
    WriteOrders(cluster);
    const PartitionId partition = PlaceOnRing(cluster.KeyOf(cluster.Order(0)), *cluster.NewestTopology())->partition;
    RotCopies(cluster.node(2).disk());
    Restart(cluster, 2);
    cluster.AwaitWhole();
    cluster.RunFor(3min);
    const LocalShard& shard = ShardOf(cluster, 2).context();
    ASSERT_FALSE(shard.key_index.complete(partition));
    ASSERT_FALSE(shard.lost_objects.MayBeIn(partition));
    EXPECT_EQ(OrdersAt(cluster, 2) == kOrders, bug == kNoBug) << bug;
  }
}

TEST(Stubs, DamagedStubIsWrittenAgainFromItsCopy) {
  TablesHoldOnlyWithout("damaged-stub-stays", [](OrdersCluster& cluster) {
    WriteOrders(cluster, 1);
    const ObjectKey key = cluster.KeyOf(cluster.Order(0));
    cluster.node(2).disk().Apply({{WriteOp::Kind::kPut, ColumnFamily::kObjects, cluster.StorageKey(key), "flipped"}});
    ShardOf(cluster, 2).anti_entropy().OnCorrupt(cluster.StorageKey(key));
    cluster.RunFor(1min);
    return HasStub(cluster, 2, 0);
  });
}

TEST(Stubs, RescanFindsADamagedCopyAndFetchesIt) {
  SimClusterConfig config = OrdersCluster::WithAntiEntropy(kNoBug);
  config.service.anti_entropy_rescan = 2min;
  OrdersCluster cluster(config, /*n_val=*/3);
  WriteOrders(cluster, 1);
  const ObjectKey key = cluster.KeyOf(cluster.Order(0));
  const Bytes intact = *cluster.StoredAt(2, key);
  const Bytes entry = ShardOf(cluster, 2).context().key_index.KeyOfName(NameIn(cluster.StorageKey(key)));
  cluster.node(2).disk().Apply({{WriteOp::Kind::kPut, ColumnFamily::kNames, entry, intact + "flipped"}});
  EXPECT_TRUE(cluster.RunUntil([&] { return *cluster.StoredAt(2, key) == intact; }, 10min));
}

TEST(Stubs, NewOwnerGetsWholeObjects) {
  for (const std::string_view bug : {kNoBug, std::string_view("transfer-sends-no-copies")}) {
    OrdersCluster cluster(bug, /*members=*/1, /*n_val=*/1, /*spares=*/1);
    WriteOrders(cluster);
    ChangeMembers swap = cluster.Joining({1});
    swap.leave = cluster.Leaving({0}).leave;
    Must(cluster.Change(0, swap));
    cluster.RunFor(2min);
    EXPECT_EQ(OrdersAt(cluster, 1), kOrders);
    EXPECT_EQ(OrdersAt(cluster, 0), 0);
    // Otherwise the comparison that follows the copy has had to fetch them.
    EXPECT_EQ(cluster.Sample("dynamo_transfer_bytes_total") > kOrders * 500, bug == kNoBug) << bug;
  }
}

// Returns whether each owner has the last value of each item, and has it once.
bool ConvertsUnderWritesAndCrashes(std::string_view bug, uint64_t seed) {
  constexpr int kConverted = 300;
  OrdersCluster cluster(OfRelease030(bug), /*n_val=*/3);
  WriteOrders(cluster, kConverted);
  UpgradeAll(cluster);
  Rng rng(seed);
  cluster.RunFor(Duration(rng.Between(0, 1'000'000)));
  const size_t victim = 1 + rng.Below(2);
  cluster.RunUntil([&] { return cluster.node(victim).disk().has_raised_format(); }, 5min);
  std::map<int, table::Item> written;
  for (int i = 0; i < 200; ++i) {
    const int order = static_cast<int>(rng.Below(kConverted));
    written[order] = cluster.Order(order, "tag", /*bytes=*/600 + i);
    cluster.Write(written[order]);
    if (seed % 2 == 0 && rng.Chance(0.02)) Restart(cluster, victim);
    const Bytes* stored = cluster.StoredAt(victim, cluster.KeyOf(written[order]));
    if (stored == nullptr) return false;
  }
  // Before anti-entropy could mend it.
  cluster.RunFor(seed % 2 == 0 ? 5min : 500ms);
  bool is_right = WrongNames(cluster.node(victim).disk()).empty();
  for (const auto& [order, item] : written) {
    const Bytes value = Must(table::ValueOfObject(*cluster.StoredAt(victim, cluster.KeyOf(item))));
    is_right &= Must(table::DecodeStoredItem(value)).item == item;
  }
  cluster.RunFor(5min);
  for (int order = 0; order < kConverted; ++order) is_right &= HasStub(cluster, victim, order);
  return is_right;
}

TEST(Stubs, ConversionLosesNoWriteAndSurvivesCrashes) {
  for (uint64_t seed = 1; seed <= 6; ++seed) EXPECT_TRUE(ConvertsUnderWritesAndCrashes(kNoBug, seed)) << seed;
}

TEST(Stubs, ConversionLeavesOutAKeyThatIsBeingWritten) {
  TablesHoldOnlyWithout("conversion-without-lock", [](OrdersCluster& cluster) {
    WriteOrders(cluster, 1);
    LocalShard& shard = ShardOf(cluster, 0).context();
    const KeyPtr key = PlaceOnRing(cluster.KeyOf(cluster.Order(0)), shard.topology());
    const auto writer = shard.store.locks().TryAcquire(key->position);
    const uint64_t before = cluster.node(0).disk().written_ops(ColumnFamily::kObjects);
    static_cast<void>(cluster.On(RewriteAsStubs(&shard, {key})));
    return cluster.node(0).disk().written_ops(ColumnFamily::kObjects) == before;
  });
}

// The item becomes too large for a stub between the reads of its stub and its copy.
TEST(Stubs, ScanTakesAWriteBetweenItsTwoReadsForNoDamage) {
  TablesHoldOnlyWithout("changed-copy-is-damage", [](OrdersCluster& cluster) {
    WriteOrders(cluster, 1);
    LocalShard& shard = ShardOf(cluster, 0).context();
    const Bytes key = cluster.StorageKey(cluster.KeyOf(cluster.Order(0)));
    std::vector<ObjectReader::Stored> found{{key, cluster.node(0).disk().applied(ColumnFamily::kObjects).at(key)}};
    cluster.Write(cluster.Order(0, "tag", KeyIndex::kCopiedBytesMax));
    cluster.RunFor(5s);
    Must(cluster.On(shard.objects.Resolve(shard.env.storage, /*has_pairs=*/true, SIZE_MAX, &found)));
    return found.front().value && found.front().value->value().size() > KeyIndex::kCopiedBytesMax;
  });
}

}  // namespace
}  // namespace dynamo::sim
