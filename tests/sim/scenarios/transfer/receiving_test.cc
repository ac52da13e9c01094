// Partition transfer: new owners copy and compare before ownership changes.
#include <iterator>

#include "node/core/topology/preference_list.h"
#include "tests/lib/pending_owners.h"
#include "tests/sim/scenarios/transfer/transfer_testing.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::UnorderedElementsAre;

TEST_F(TransferTest, MovesPartitionsToNewOwnerAndCleansUpTheOldOnes) {
  PutAll();
  Grow();
  RunUntilMoved();
  ExpectAllInPlace();
  EXPECT_GT(SampleAt(3, "dynamo_transfer_bytes_total"), 0u);
  EXPECT_GT(SampleAt(3, "dynamo_transfer_objects_total"), 0u);
  EXPECT_GT(cluster_.Sample("dynamo_strays_dropped_total"), 0u);
  EXPECT_EQ(cluster_.Sample("dynamo_strays_handed_back_total"), 0u);
}

TEST_F(TransferTest, ReportsEstimateOnceSomeDataHasArrived) {
  PutAll(std::string(200, 'm'));
  HoldOwnership();
  Grow();
  Transfer& receiver = ShardOf(cluster_, 3).transfer();
  ASSERT_TRUE(cluster_.RunUntil([&] { return cluster_.TopologyAt(3) != nullptr; }));
  EXPECT_GT(receiver.Copies().at(3).to_copy, 1);
  ASSERT_TRUE(cluster_.RunUntil([&] { return receiver.Copies().at(3).copied >= 1; }));
  const CopyEstimate half_way = EstimateOf(receiver.Copies(), receiver.copied_per_second());
  cluster_.RunFor(60s);
  const CopyEstimate end = EstimateOf(receiver.Copies(), receiver.copied_per_second());
  EXPECT_EQ(end.bytes, SampleAt(3, "dynamo_transfer_bytes_total"));
  EXPECT_EQ(end.bytes_in_all, end.bytes);
  EXPECT_LT(half_way.bytes, end.bytes);
  EXPECT_NEAR(static_cast<double>(*half_way.bytes_in_all), static_cast<double>(end.bytes), 0.4 * end.bytes);
  EXPECT_GT(*half_way.time_left, Duration(0));
}

// ---- Slow and interrupted transfers

TEST_F(TransferTest, FinishesWithSlowOwners) {
  PutAll();
  for (size_t node = 0; node < 3; ++node) cluster_.node(node).SetLag(300ms);
  Grow();
  RunUntilMoved(60min);
}

class LongTransferTest : public TransferTest {
 protected:
  static SimClusterConfig ManySlowPartitions() {
    SimClusterConfig config = ThreeAndASpare();
    config.partitions = 64;
    config.service.transfer_bytes_per_second = 2'000;
    config.service.transfer_max_concurrent = 6;
    config.disk.read_min = config.disk.read_max = 100ms;
    return config;
  }
  LongTransferTest() : TransferTest(ManySlowPartitions()) {}
};

TEST_F(LongTransferTest, CleanUpGivesWayButGoesOn) {
  PutAll(std::string(200, 'm'));
  Grow();
  RunUntilMoved(10min);
  const uint64_t dropped = cluster_.Sample("dynamo_strays_dropped_total");
  EXPECT_GT(dropped, 0u);
  EXPECT_LT(dropped, SampleAt(3, "dynamo_transfer_objects_total") * 2 / 3);
  cluster_.RunFor(60s);
  ExpectAllInPlace();
}

class SlowTransferTest : public TransferTest {
 protected:
  static SimClusterConfig At(uint64_t bytes_per_second) {
    SimClusterConfig config = ThreeAndASpare();
    config.service.transfer_bytes_per_second = bytes_per_second;
    config.service.hint_bytes_max = 0;
    return config;
  }
  SlowTransferTest() : TransferTest(At(2000)) {}
};

TEST_F(SlowTransferTest, TransfersObjectThatTakesLongerThanTheDeadline) {
  Must(cluster_.Put(0, NumberedKey(1), std::string(60'000, 'm')));
  Grow();
  RunUntilMoved(10min);
}

// All objects were written again meanwhile, so that the first leaves differ again.
TEST_F(SlowTransferTest, ContinuesInterruptedCopy) {
  PutAll(std::string(200, 'm'));
  HoldOwnership();
  Grow();
  Transfer& receiver = ShardOf(cluster_, 3).transfer();
  ASSERT_TRUE(cluster_.RunUntil([&] { return cluster_.TopologyAt(3) != nullptr; }));
  const double partitions = receiver.Copies().at(3).to_copy;
  ASSERT_TRUE(cluster_.RunUntil([&] { return receiver.Copies().at(3).copied >= 1.2; }));
  cluster_.CutOff({3});
  PutAll("newer");
  cluster_.RunFor(20s);
  cluster_.network().HealAll();
  cluster_.RunFor(10min);
  EXPECT_LE(receiver.Copies().at(3).copied, partitions + 0.1);
  GoOn();
  RunUntilMoved();
}

class TableTransferTest : public TransferTest {
 protected:
  static SimClusterConfig WithTables() {
    SimClusterConfig config = ThreeAndASpare();
    config.service.transfer_table_bytes = 0;
    return config;
  }
  TableTransferTest() : TransferTest(WithTables()) {}
};

TEST_F(TableTransferTest, CopiesWhatClientsChangeMeanwhile) {
  PutAll();
  HoldOwnership();
  Grow();
  PutAll("bread");
  cluster_.node(3).Crash();
  cluster_.StartAll();
  PutAll("eggs");
  GoOn();
  RunUntilMoved();
  ExpectAllInPlace();
  for (int i = 0; i < kKeys; ++i)
    EXPECT_THAT(cluster_.Read(3, NumberedKey(i)), UnorderedElementsAre("bread", "eggs", "milk"));
}

TEST_F(TableTransferTest, TriesAgainOnceTheDiskHasSpace) {
  PutAll();
  cluster_.node(3).disk().SetFull(true);
  Grow();
  cluster_.RunFor(10s);
  EXPECT_THAT(KeysAt(3), IsEmpty());
  cluster_.node(3).disk().SetFull(false);
  RunUntilMoved();
  ExpectAllInPlace();
}

// ---- Nodes that are down

TEST_F(TransferTest, OwnershipDoesNotChangeWhileTheReceiverIsDown) {
  PutAll();
  const NodeId receiver = cluster_.IdOf(3);
  Grow();
  cluster_.node(3).Crash();
  cluster_.RunFor(20s);
  const auto topology = cluster_.NewestTopology();
  for (PartitionId p = 0; p < topology->partitions; ++p) {
    if (WalkTarget(*topology, p, 3).Owns(receiver)) EXPECT_FALSE(topology->HasMoved(p)) << p;
  }
  cluster_.StartAll();
  RunUntilMoved();
  ExpectAllInPlace();
}

TEST_F(TransferTest, ReceivesFromOtherOwnersIfOneIsDown) {
  PutAll();
  cluster_.Crash({1});
  Grow();
  RunUntilMoved();
  // The former owner learns of the change when it is back, and cleans up.
  cluster_.StartAll();
  ExpectAllInPlace();
}

TEST_F(TransferTest, ContinuesWithOtherOwnersIfOneCrashes) {
  PutAll();
  Grow();
  ASSERT_TRUE(cluster_.RunUntil([this] { return KeysAt(3).size() > 3; }));
  ASSERT_FALSE(HasMoved());
  cluster_.node(2).Crash();
  RunUntilMoved();
  cluster_.StartAll();
  ExpectAllInPlace();
}

TEST_F(TransferTest, ReceiverThatCrashesStillGetsEverything) {
  PutAll();
  Grow();
  for (size_t crash = 1; crash <= 4; ++crash) {
    ASSERT_TRUE(cluster_.RunUntil([&] { return KeysAt(3).size() >= 5 * crash || HasMoved(); }));
    cluster_.node(3).Crash();
    cluster_.RunFor(1s);
    cluster_.node(3).Start();
  }
  RunUntilMoved();
  ExpectAllInPlace();
}

TEST_F(TransferTest, DoesNotSendExistingObjectsAgain) {
  PutAll();
  HoldOwnership();
  Grow();
  cluster_.RunFor(20s);
  EXPECT_GT(SampleAt(3, "dynamo_transfer_objects_total"), 0u);
  cluster_.Crash({3});
  cluster_.StartAll();
  GoOn();
  RunUntilMoved();
  ExpectAllInPlace();
  EXPECT_EQ(SampleAt(3, "dynamo_transfer_objects_total"), 0u);
}

// ---- Changes that are cancelled

TEST_F(TransferTest, CancelledChangeLeavesNothingBehind) {
  PutAll();
  HoldOwnership();
  Grow();
  cluster_.RunFor(10s);
  ASSERT_FALSE(KeysAt(3).empty());
  Must(cluster_.Change(0, CancelChange{}));
  ExpectAllInPlace();
  EXPECT_THAT(KeysAt(3), IsEmpty());
}

TEST_F(TransferTest, RepeatedChangeIsVerifiedAgain) {
  PutAll();
  HoldOwnership();
  Grow();
  cluster_.RunFor(10s);
  const Topology growing = *cluster_.TopologyAt(0);
  // Node 3 learns of neither change, and gets no writes meanwhile.
  cluster_.CutOff({3});
  Topology cancelled = growing;
  cancelled.pending = TokenMap();
  cancelled.moved.clear();
  cancelled.change_since = 0;
  Offer(cluster_, {0, 1, 2}, cancelled);
  PutAll("bread");
  Topology again = growing;
  again.change_since = cluster_.NewestTopology()->version.epoch + 1;
  Offer(cluster_, {0, 1, 2}, again);
  GoOn();
  cluster_.network().HealAll();
  RunUntilMoved();
  for (int i = 0; i < kKeys; ++i) {
    const std::vector<size_t> walk = cluster_.WalkOf(NumberedKey(i));
    if (walk[3] != 3) EXPECT_THAT(Stored(cluster_, 3, NumberedKey(i)), ElementsAre("bread", "milk")) << i;
  }
}

// A reap round was abandoned when only some members had adopted its generation.
TEST_F(TransferTest, OutdatedOwnerAdoptsTheReapGeneration) {
  PutAll();
  Grow();
  ASSERT_TRUE(cluster_.RunUntil([&] { return cluster_.TopologyAt(3) != nullptr; }));
  for (PartitionId p = 0; p < 8; ++p) Must(cluster_.Await(ShardOf(cluster_, 3).generations().Raise(p, 1)));
  RunUntilMoved();
  ExpectAllInPlace();
}

// ---- Owners with corrupt objects

class FailedStorageTest : public TransferTest {
 protected:
  static SimClusterConfig Compacting() {
    SimClusterConfig config = ThreeAndASpare();
    config.disk.compactions = 0.05;
    return config;
  }
  FailedStorageTest() : TransferTest(Compacting()) {}
};

// The comparison sends the writes that it misses to the new owner.
TEST_F(FailedStorageTest, OwnerThatRefusesWritesDelaysNoChange) {
  PutAll();
  const std::set<Bytes> keys = KeysAt(1);
  const auto middle = std::next(keys.begin(), static_cast<ptrdiff_t>(keys.size() / 2));
  cluster_.node(1).disk().Rot(ColumnFamily::kObjects, *middle, *std::next(middle, 3));
  PutAll("newer");
  ASSERT_TRUE(cluster_.node(1).disk().refuses_writes());
  Grow();
  RunUntilMoved();
}

class OnlyOwner : public TransferTest {
 protected:
  static SimClusterConfig OneCopy() {
    SimClusterConfig config = ThreeAndASpare();
    config.n_val = 1;
    return config;
  }
  OnlyOwner() : TransferTest(OneCopy()) {}
};

TEST_F(OnlyOwner, IsAwaitedWhileItCannotReadItsObjects) {
  PutAll();
  for (const size_t node : {0, 1, 2}) {
    for (const Bytes& key : KeysAt(node)) cluster_.node(node).disk().Rot(ColumnFamily::kObjects, key, key + '\0');
  }
  Grow();
  cluster_.RunFor(30s);
  EXPECT_FALSE(HasMoved());
  EXPECT_GT(SampleAt(3, "dynamo_transfer_failures_total"), 0u);
  for (const size_t node : {0, 1, 2}) cluster_.node(node).disk().Mend();
  RunUntilMoved();
  EXPECT_FALSE(KeysAt(3).empty());
}

// ---- Responses of an owner

class TransferRequests : public testing::Test {
 protected:
  TransferRequests() {
    ToProto(ShardOf(cluster_, 0).context(), {PlaceOnRing(kKey, *cluster_.TopologyAt(0))->partition, 3}, &tree_);
  }

  // From a node that owns nothing of the partition to an owner.
  Error Refused(const peer::Request& request) {
    const std::vector<size_t> walk = cluster_.WalkOf(kKey);
    const auto answer = SendAs(cluster_, cluster_.IdOf(walk[3]), walk[0], request);
    return answer ? Error{Errc::kInternal, "answered"} : answer.error();
  }

  TestCluster cluster_{Nodes(4)};
  peer::RangeId tree_;
};

TEST_F(TransferRequests, OfNonOwnersAreRejected) {
  peer::Request request;
  *request.mutable_transfer_get()->mutable_range() = tree_;
  request.mutable_transfer_get()->set_last_leaf(kTreeLeaves - 1);
  request.mutable_transfer_get()->set_max_bytes(1000);
  const Error refused = Refused(request);
  EXPECT_EQ(refused.code, Errc::kNotOwner);
  EXPECT_THAT(refused.message, HasSubstr("neither owns"));
  EXPECT_EQ(cluster_.Sample("dynamo_transfer_requests_refused_total"), 1u);
}

TEST_F(TransferRequests, OfANewerTopologyAreNotConfirmed) {
  peer::Request request;
  *request.mutable_transfer_confirm()->mutable_range() = tree_;
  request.mutable_transfer_confirm()->mutable_range()->set_epoch(tree_.epoch() + 1);
  const Error refused = Refused(request);
  EXPECT_EQ(refused.code, Errc::kUnavailable);
  EXPECT_THAT(refused.message, HasSubstr("behind"));
}

TEST(TransferSource, GivesNoObjectsAwayBeforeItKnowsOfTheChange) {
  for (const std::string_view bug : {kNoBug, std::string_view("copy-before-confirmation")}) {
    SimClusterConfig config = Nodes(4);
    config.planted = bug;
    TestCluster cluster(config);
    Must(cluster.Put(0, kKey, "milk"));
    peer::Request request;
    peer::TransferGet& get = *request.mutable_transfer_get();
    const PartitionId partition = PlaceOnRing(kKey, *cluster.TopologyAt(0))->partition;
    ToProto(ShardOf(cluster, 0).context(), {partition, 3}, get.mutable_range());
    get.mutable_range()->set_epoch(get.range().epoch() + 1);
    get.set_last_leaf(kTreeLeaves - 1);
    get.set_max_bytes(1000);
    const std::vector<size_t> walk = cluster.WalkOf(kKey);
    EXPECT_EQ(SendAs(cluster, cluster.IdOf(walk[1]), walk[0], request).has_value(), bug != kNoBug);
  }
}

TEST_F(TransferRequests, ForUnknownTreesAreRejected) {
  for (const auto& [partition, n_val] : {std::pair{16u, 3u}, std::pair{0u, 5u}}) {
    peer::Request confirm, proof;
    for (peer::RangeId* tree :
         {confirm.mutable_transfer_confirm()->mutable_range(), proof.mutable_unowned_proof()->mutable_range()}) {
      *tree = tree_;
      tree->set_partition(partition);
      tree->set_n_val(n_val);
    }
    EXPECT_EQ(Refused(confirm).code, Errc::kInvalidArgument);
    EXPECT_EQ(Refused(proof).code, Errc::kInvalidArgument);
  }
}

}  // namespace
}  // namespace dynamo::sim
