// Changes of counters and sets: which node coordinates them, and what it keeps for others.
#include "node/core/crdt/crdt_codec.h"
#include "node/core/topology/preference_list.h"
#include "tests/sim/scenarios/configs.h"
#include "tests/sim/scenarios/service_testing.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;

CrdtChange OfCounter(int64_t by) { return {CrdtType::kCounter, by, {}, {}, false}; }
CrdtChange OfSet(std::vector<Bytes> add, std::vector<Bytes> remove = {}) {
  return {CrdtType::kSet, 0, std::move(add), std::move(remove), false};
}
CrdtChange Deletion(CrdtType type) { return {type, 0, {}, {}, true}; }

class DataUpdates : public testing::Test {
 protected:
  explicit DataUpdates(const SimClusterConfig& config = {}) : cluster_(config) { CreateDataTypes(cluster_); }

  Answer<Result<UpdateReply>> Begin(size_t at, const ObjectKey& key, CrdtChange change) {
    return cluster_.Begin(cluster_.Update(at, {key, std::move(change), {}, {}, /*return_value=*/true}, 5s));
  }
  std::optional<CrdtValue> Update(size_t at, const ObjectKey& key, CrdtChange change) {
    const auto answer = Begin(at, key, std::move(change));
    EXPECT_TRUE(cluster_.RunUntil([&] { return answer->has_value(); }));
    return Must(**answer).value;
  }
  LocalShard& ShardAt(size_t node) { return ShardOf(cluster_, node).context(); }
  KeyPtr Placed(const ObjectKey& key) { return PlaceOnRing(key, *cluster_.NewestTopology()); }

  TestCluster cluster_;
};

// An operation of another node, the first one of that actor.
Bytes AdditionOf(std::vector<Bytes> elements) {
  CrdtHead nothing;
  nothing.type = CrdtType::kSet;
  return EncodeOperation(CreateOperation(nothing, {}, OfSet(std::move(elements)), {}, ActorId{9}, 0, {}).value());
}

// As a restore writes one that it has written before.
TEST_F(DataUpdates, AnOperationThatIsWrittenTwiceIsOneHint) {
  cluster_.Crash({2});
  const auto message = std::make_shared<const Bytes>(AdditionOf({"milk"}));
  const LocalWrite write{.as_owner = true, .hints_for = {cluster_.IdOf(2)}};
  const KeyLocks::Guard guard = Must(cluster_.Await(ShardAt(0).store.Lock(Placed(kSet))));
  for (int i = 0; i < 2; ++i) {
    Must(cluster_.Await(ShardAt(0).replica.WriteLocked(Placed(kSet), write, {message, {}, {}, false})));
    EXPECT_EQ(cluster_.HintsAt(0), 1u);
  }
}

// The delete has read the counter, and waits for its lock to store what it has found.
TEST_F(DataUpdates, ReadAgainIfTombstonesAreRemovedMeanwhile) {
  Update(0, kCounter, OfCounter(1));
  auto busy = cluster_.Await(ShardAt(0).store.Lock(Placed(kCounter)));
  const auto deleted = Begin(0, kCounter, Deletion(CrdtType::kCounter));
  cluster_.RunFor(100ms);
  for (const ReapGeneration next : {1, 2}) {
    for (const size_t node : {0, 1, 2}) {
      Must(cluster_.Await(ShardOf(cluster_, node).generations().Raise(Placed(kCounter)->partition, next)));
    }
  }
  EXPECT_FALSE(deleted->has_value());
  busy->Release();
  cluster_.RunFor(5s);
  Must(**deleted);
}

// What they read is refused until then, however often they read it.
TEST_F(DataUpdates, WaitUntilANewReapGenerationIsInEffect) {
  for (const auto& [key, change] : {std::pair(kCounter, OfCounter(1)), std::pair(kSet, OfSet({"milk"}))}) {
    SimCluster::BucketChange one_copy{key.type, key.bucket, {}};
    one_copy.change.r = QuorumValue::One();
    Must(cluster_.Await(cluster_.SetProperties(0, one_copy, 5s)));
    Update(0, key, change);
    ReapGenerations& generations = ShardOf(cluster_, 0).generations();
    const PartitionId partition = Placed(key)->partition;
    const ReapGeneration before = generations.Of(partition);
    const uint64_t refused = cluster_.Sample("dynamo_reap_stale_refused_total");
    cluster_.node(0).disk().SetSlowness(100);
    cluster_.Begin(generations.Raise(partition, before + 1));
    Update(0, key, change);
    EXPECT_EQ(cluster_.Sample("dynamo_reap_stale_refused_total") - refused, 1u);
    cluster_.node(0).disk().SetSlowness(1);
  }
}

class DataUpdatesDuringAChange : public DataUpdates, public WithPlantedBug {
 protected:
  DataUpdatesDuringAChange() : DataUpdates(Planted(WithoutTransfers(/*members=*/3, /*spares=*/1))) {}
};
INSTANTIATE_TEST_SUITE_P(Planted, DataUpdatesDuringAChange, testing::Values(kNoBug, "change-begun-by-fallback"));

// Once the partition has moved, the coordinator is the fallback of an owner that is down. It has no value that the next
// increment could build on.
TEST_P(DataUpdatesDuringAChange, GoOnAtAnOwnerIfThePartitionMovesWhileTheyWait) {
  const Topology after = AllTakenOver(After(*cluster_.NewestTopology(), cluster_.Joining({3})));
  ObjectKey key{"counters", "b", ""};
  const auto former_owner = [&] { return WalkRing(after, Placed(key)->partition, 3).fallbacks.at(0); };
  for (int i = 0; former_owner() != cluster_.IdOf(0); ++i) key.key = std::to_string(i);
  cluster_.Crash({1});
  auto busy = cluster_.Await(ShardAt(0).store.Lock(Placed(key)));
  std::vector<Answer<Result<UpdateReply>>> increments;
  for (int i = 0; i < 3; ++i) increments.push_back(Begin(0, key, OfCounter(1)));
  cluster_.RunFor(10ms);
  Offer(cluster_, {0, 2, 3}, after);
  busy->Release();
  cluster_.RunFor(5s);
  for (const auto& increment : increments) Must(**increment);
  cluster_.StartAll();
  ASSERT_TRUE(cluster_.AwaitDelivered());
  std::vector<int64_t> counters;
  for (const size_t owner : {1, 2, 3})
    counters.push_back(ValueOf(Must(DecodeState(*cluster_.StoredAt(owner, key)))).counter);
  EXPECT_EQ(counters == std::vector<int64_t>(3, 3), IsWithoutBug()) << testing::PrintToString(counters);
}

class DataUpdatesWithoutHints : public DataUpdates, public WithPlantedBug {
 protected:
  static SimClusterConfig WithoutHints() {
    SimClusterConfig config;
    config.service.hint_bytes_max = 0;
    config.service.anti_entropy_interval = Duration(0);
    return config;
  }
  DataUpdatesWithoutHints() : DataUpdates(Planted(WithoutHints())) {}
};
INSTANTIATE_TEST_SUITE_P(Planted, DataUpdatesWithoutHints, testing::Values(kNoBug, "delete-without-reading"));

// One owner was away.
TEST_P(DataUpdatesWithoutHints, CoverWhatAReadFindsAlthoughTheCoordinatorLacksIt) {
  const ObjectKey visits{"counters", "b", "visits"}, read{"counters", "b", "read"};
  const ObjectKey cart{"sets", "b", "cart"}, tags{"sets", "b", "tags"};
  cluster_.Crash({2});
  for (const ObjectKey& key : {visits, read}) Update(0, key, OfCounter(5));
  for (const ObjectKey& key : {cart, tags}) Update(0, key, OfSet({"eggs", "milk"}));
  cluster_.StartAll();
  ASSERT_TRUE(cluster_.AwaitWhole());
  EXPECT_EQ(Update(2, read, OfCounter(1))->counter, 6);
  Update(2, cart, OfSet({}, {"milk"}));
  Update(2, visits, Deletion(CrdtType::kCounter));
  Update(2, tags, Deletion(CrdtType::kSet));
  EXPECT_EQ(Update(0, cart, OfSet({"tea"}))->elements, (std::vector<Bytes>{"eggs", "tea"}));
  EXPECT_EQ(Update(0, visits, OfCounter(1))->counter == 1, IsWithoutBug());
  EXPECT_EQ(Update(0, tags, OfSet({"new"}))->elements == std::vector<Bytes>{"new"}, IsWithoutBug());
}

TEST_F(DataUpdates, ReadsOfALargeSetWaitForRoom) {
  constexpr size_t kElements = 400, kElementBytes = 2000, kReads = 100;
  std::vector<Bytes> elements;
  while (elements.size() < kElements) elements.push_back(std::to_string(elements.size()) + Bytes(kElementBytes, '.'));
  Update(0, kSet, OfSet(elements));
  cluster_.RunFor(1s);
  const size_t owner = cluster_.WalkOf(kSet).front();
  uint64_t& scanned = cluster_.node(owner).disk().scanned_bytes(ColumnFamily::kElements);
  scanned = 0;
  std::vector<Answer<Result<FetchReply>>> reads;
  while (reads.size() < kReads) reads.push_back(cluster_.Begin(cluster_.Fetch(owner, {kSet, {}}, 10s)));
  const auto has_ended = [](const auto& read) { return read->has_value(); };
  ASSERT_TRUE(cluster_.RunUntil([&] { return std::ranges::any_of(reads, has_ended); }));
  EXPECT_LT(scanned, kReads / 4 * kElements * kElementBytes);
  ASSERT_TRUE(cluster_.RunUntil([&] { return std::ranges::all_of(reads, has_ended); }));
  for (const auto& read : reads) EXPECT_TRUE(Must(**read).value);
}

class DataUpdatesOfASlowDisk : public DataUpdates, public WithPlantedBug {
 protected:
  static constexpr Duration kRead = 1ms;
  static SimClusterConfig Slow() {
    SimClusterConfig config = Nodes(1);
    config.disk.read_min = config.disk.read_max = kRead;
    config.disk.memory_misses = 1;
    return config;
  }
  DataUpdatesOfASlowDisk() : DataUpdates(Planted(Slow())) {}
};
INSTANTIATE_TEST_SUITE_P(Planted, DataUpdatesOfASlowDisk, testing::Values(kNoBug, "repetition-reads-elements"));

TEST_P(DataUpdatesOfASlowDisk, ReadNoElementsIfTheyAreRepeated) {
  std::vector<Bytes> elements;
  for (int i = 0; i < 50; ++i) elements.push_back(std::to_string(i) + Bytes(100, '.'));
  const auto merge = [&](const Bytes& operation) {
    const TimePoint began = cluster_.now();
    Must(cluster_.Await(ShardAt(0).replica.Merge(Placed(kSet), operation, /*reap_generation=*/0, /*sync=*/false)));
    return cluster_.now() - began;
  };
  Update(0, kSet, OfSet(elements));
  const Bytes again = AdditionOf(elements);
  EXPECT_GT(merge(again), 50 * kRead);
  EXPECT_EQ(merge(again) < 5 * kRead, IsWithoutBug());
}

}  // namespace
}  // namespace dynamo::sim
