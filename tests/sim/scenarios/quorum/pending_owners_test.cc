// Changes of members: pending owners get writes but are not counted, messages of older epochs are rejected, and hints
// follow the topology.
#include "tests/lib/pending_owners.h"

#include <algorithm>

#include "node/core/topology/preference_list.h"
#include "tests/sim/scenarios/configs.h"
#include "tests/sim/scenarios/service_testing.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::UnorderedElementsAre;

WriteOptions ByOwners(uint32_t w) {
  WriteOptions options = WithW(QuorumValue::Number(w));
  options.sloppy_quorum = false;
  return options;
}

// So many members, and one more node that joins.
class PendingOwners : public testing::Test {
 protected:
  explicit PendingOwners(size_t members = 3) : cluster_(WithoutTransfers(members, 1)), newcomer_(members) {
    before_ = *cluster_.TopologyAt(0);
    joined_ = After(before_, cluster_.Joining({newcomer_}));
    for (int i = 1; !IsPending(key_); ++i) key_ = NumberedKey(i);
    owners_ = cluster_.WalkOf(key_);
    owners_.resize(3);
  }

  PartitionId partition() const { return PlaceOnRing(key_, before_)->partition; }
  bool IsPending(const ObjectKey& key) {
    return std::ranges::count(dynamo::PendingOwners(joined_, PlaceOnRing(key, before_)->partition, 3), id(newcomer_)) >
           0;
  }
  NodeId id(size_t node) { return cluster_.IdOf(node); }
  std::vector<size_t> AllBut(std::optional<size_t> without = {}) {
    std::vector<size_t> nodes;
    for (size_t node = 0; node < cluster_.size(); ++node) {
      if (node != without && cluster_.node(node).running()) nodes.push_back(node);
    }
    return nodes;
  }
  void Join(std::optional<size_t> without = {}) { Offer(cluster_, AllBut(without), joined_); }
  std::vector<std::string> StoredAt(size_t node) { return Stored(cluster_, node, key_); }
  void ExpectMilkAt(const std::vector<NodeId>& nodes) {
    for (const NodeId node : nodes) EXPECT_THAT(StoredAt(cluster_.FindNode(node).value()), ElementsAre("milk"));
  }

  // A write to a replica, sent at that epoch.
  peer::Response PutAt(size_t node, size_t from, uint64_t epoch, NodeId hint_for = {}) {
    peer::Request request;
    peer::ReplicaPut* put = request.mutable_replica_put();
    ToProto(key_, put->mutable_key());
    Write milk;
    milk.actor = ActorId{9};
    milk.content.value = "milk";
    put->set_object(EncodeObject(ApplyWrite(Object{}, {}, std::move(milk))));
    put->set_epoch(epoch);
    put->set_hint_for(hint_for.value);
    return Must(SendAs(cluster_, id(from), node, request));
  }

  TestCluster cluster_;
  const size_t newcomer_;
  Topology before_, joined_;
  ObjectKey key_ = NumberedKey(0);
  std::vector<size_t> owners_;
};

TEST_F(PendingOwners, GetEveryWriteOrAHint) {
  Join();
  Must(cluster_.Put(owners_[0], key_, "milk"));
  cluster_.RunFor(500ms);
  EXPECT_THAT(StoredAt(newcomer_), ElementsAre("milk"));
  for (const size_t owner : owners_) EXPECT_THAT(StoredAt(owner), ElementsAre("milk"));
  cluster_.Crash({newcomer_});
  Must(cluster_.Put(owners_[0], key_, "eggs", {}, kByAll));
  cluster_.RunFor(500ms);
  EXPECT_EQ(cluster_.HintsAt(owners_[0]), 1u);
  cluster_.StartAll();
  EXPECT_TRUE(cluster_.RunUntil([this] { return cluster_.HintsAt(owners_[0]) == 0; }));
  EXPECT_THAT(StoredAt(newcomer_), ElementsAre("eggs", "milk"));
}

TEST_F(PendingOwners, DoNotAnswerReadsAsOwners) {
  Must(cluster_.Put(owners_[0], key_, "milk"));
  Join();
  cluster_.Crash({owners_[1], owners_[2]});
  EXPECT_FALSE(cluster_.Get(newcomer_, key_, WithR(QuorumValue::Number(2))));
  EXPECT_THAT(cluster_.Read(newcomer_, key_, WithR(QuorumValue::One())), ElementsAre("milk"));
}

TEST_F(PendingOwners, OwnPartitionsThatHaveMoved) {
  Join();
  Offer(cluster_, AllBut(), AllTakenOver(joined_));
  const PreferenceList list = WalkRing(*cluster_.TopologyAt(0), partition(), 3);
  ASSERT_TRUE(list.Owns(id(newcomer_)));
  Must(cluster_.Put(newcomer_, key_, "milk", {}, ByOwners(3)));
  ExpectMilkAt(list.owners);
  EXPECT_EQ(cluster_.Copies(key_), 3u);
}

TEST_F(PendingOwners, OwnerRejectsWritesSentBeforeTheChange) {
  Join();
  const uint64_t now = joined_.version.epoch;
  EXPECT_EQ(PutAt(owners_[0], owners_[1], before_.version.epoch).wrong_epoch().epoch(), now);
  EXPECT_TRUE(PutAt(owners_[0], owners_[1], now).has_replica_stored());
  EXPECT_TRUE(PutAt(newcomer_, owners_[1], now).has_replica_stored());
}

TEST_F(PendingOwners, FormerOwnerRejectsWritesOfEveryEpoch) {
  Join();
  const Topology done = AllTakenOver(joined_);
  Offer(cluster_, AllBut(), done);
  for (size_t node = 0; node < newcomer_; ++node) {
    if (WalkRing(done, partition(), 3).Owns(id(node))) continue;
    for (const uint64_t epoch : {before_.version.epoch, done.version.epoch, done.version.epoch + 1}) {
      EXPECT_TRUE(PutAt(node, newcomer_, epoch).has_wrong_epoch());
    }
  }
  EXPECT_TRUE(PutAt(newcomer_, 0, before_.version.epoch).has_replica_stored()) << "there is no pending owner";
}

TEST_F(PendingOwners, OutdatedCoordinatorAdoptsTheEpochAndRetries) {
  Join(/*without=*/owners_[0]);
  Must(cluster_.Put(owners_[0], key_, "milk", {}, ByOwners(3)));
  cluster_.RunFor(500ms);
  EXPECT_THAT(StoredAt(newcomer_), ElementsAre("milk"));
}

TEST_F(PendingOwners, OutdatedOwnerCostsOnlyAHint) {
  Join(/*without=*/owners_[2]);
  Must(cluster_.Put(owners_[0], key_, "milk", {}, ByOwners(2)));
  cluster_.RunFor(5s);
  for (const size_t owner : owners_) EXPECT_THAT(StoredAt(owner), ElementsAre("milk"));
}

TEST_F(PendingOwners, NodeWithOlderTopologyIsNotReady) {
  Join();
  // A present owner receives nothing in this change: it is ready from the start.
  peer::Request request;
  peer::RangeId* tree = request.mutable_transfer_status()->mutable_range();
  ToProto(ShardOf(cluster_, owners_[0]).context(), {partition(), 0}, tree);
  const auto is_ready = [&] {
    return Must(SendAs(cluster_, id(owners_[1]), owners_[0], request)).transfer_ready().ready();
  };
  EXPECT_TRUE(is_ready());
  tree->set_epoch(joined_.version.epoch + 1);
  EXPECT_FALSE(is_ready());
}

// ---- Hints

class HintsOfChangingOwners : public PendingOwners {
 protected:
  HintsOfChangingOwners() : PendingOwners(5), target_(WalkTarget(joined_, partition(), 3)) {}

  // The node that will lose the key is down during the write.
  void WriteWithoutTheLoser() {
    cluster_.Crash({loser()});
    Must(cluster_.Put(owners_[0] == loser() ? owners_[1] : owners_[0], key_, "milk", {}, kByAll));
    EXPECT_EQ(AllHints(), 1u);
  }
  size_t loser() {
    return *std::ranges::find_if(owners_, [this](size_t owner) { return !target_.Owns(id(owner)); });
  }
  size_t AllHints() {
    size_t hints = 0;
    for (const size_t node : AllBut()) hints += cluster_.HintsAt(node);
    return hints;
  }

  const PreferenceList target_;
};

// The coordinator writes to three owners and learns from them that there are five.
TEST_F(HintsOfChangingOwners, CoordinatorWithOldNWritesToAllOwners) {
  Offer(cluster_, {owners_[1], owners_[2]}, AllTakenOver(After(before_, ChangeBucketType{key_.type, 5})));
  EXPECT_TRUE(PutAt(owners_[1], owners_[0], before_.version.epoch).has_wrong_epoch()) << "also after N has changed";
  Must(cluster_.Put(owners_[0], key_, "milk", {}, ByOwners(3)));
  cluster_.RunFor(5s);
  EXPECT_EQ(cluster_.Copies(key_), 5u);
}

// The hints are from the time with three owners; the new owners lack the write.
TEST_F(HintsOfChangingOwners, GoToAllOwnersOnceNHasGrown) {
  cluster_.Crash({owners_[1]});
  Must(cluster_.Put(owners_[0], key_, "milk", {}, kByAll));
  Offer(cluster_, AllBut(newcomer_), AllTakenOver(After(before_, ChangeBucketType{key_.type, 5})));
  cluster_.StartAll();
  EXPECT_TRUE(cluster_.AwaitDelivered());
  EXPECT_EQ(cluster_.Copies(key_), 5u);
}

TEST_F(HintsOfChangingOwners, GoToAllOwnersIfTheirNodeIsNoLongerOne) {
  WriteWithoutTheLoser();
  Join();
  cluster_.RunFor(3s);
  EXPECT_EQ(AllHints(), 1u) << "it still owns the key";
  Offer(cluster_, AllBut(), AllTakenOver(joined_));
  cluster_.RunFor(5s);
  EXPECT_EQ(AllHints(), 0u);
  ExpectMilkAt(target_.owners);
}

TEST_F(HintsOfChangingOwners, GoToAllOwnersIfStoredByAnOutdatedNode) {
  Join();
  Offer(cluster_, AllBut(), AllTakenOver(joined_));
  const NodeId former = id(loser());
  cluster_.Crash({loser()});
  const size_t reloader = cluster_.FindNode(target_.owners[0]).value();
  const size_t behind = cluster_.FindNode(target_.owners[1]).value();
  EXPECT_TRUE(PutAt(reloader, behind, before_.version.epoch, former).has_replica_stored());
  cluster_.RunFor(5s);
  EXPECT_EQ(AllHints(), 0u);
  ExpectMilkAt(target_.owners);
}

TEST_F(HintsOfChangingOwners, AreKeptForNewOwnerThatIsDown) {
  WriteWithoutTheLoser();
  Join();
  cluster_.Crash({newcomer_});
  Offer(cluster_, AllBut(), AllTakenOver(joined_));
  cluster_.RunFor(5s);
  cluster_.node(newcomer_).Start();
  cluster_.RunFor(10s);
  EXPECT_THAT(StoredAt(newcomer_), ElementsAre("milk"));
}

class FormerMember : public PendingOwners {
 protected:
  FormerMember() : PendingOwners(4) {}
};

TEST_F(FormerMember, TakesNoHintsFromOutdatedNodes) {
  const size_t leaver = cluster_.WalkOf(key_)[3];
  const Topology leaving = AllTakenOver(After(before_, cluster_.Leaving({leaver})));
  Offer(cluster_, AllBut(newcomer_), After(leaving, FinishLeaving{id(leaver)}));
  EXPECT_TRUE(PutAt(leaver, owners_[1], before_.version.epoch, id(owners_[0])).has_wrong_epoch());
  EXPECT_EQ(cluster_.HintsAt(leaver), 0u);
}

// A member leaves while it keeps a hint for a node that is down.
class HintsOfLeavingMember : public testing::TestWithParam<size_t> {
 protected:
  HintsOfLeavingMember() {
    cluster_.Crash({unavailable_});
    Must(cluster_.Put(walk_[1], kKey, "milk", {}, kByAll));
    EXPECT_EQ(cluster_.HintsAt(leaver_), 1u);
  }
  void OfferToAll(const Topology& topology) {
    std::vector<size_t> nodes = walk_;
    std::erase(nodes, unavailable_);
    Offer(cluster_, nodes, topology);
  }

  TestCluster cluster_{WithoutTransfers(GetParam(), 0)};
  const std::vector<size_t> walk_ = cluster_.WalkOf(kKey);
  const size_t unavailable_ = walk_[0], leaver_ = walk_[3];
};

TEST_P(HintsOfLeavingMember, GoToAnotherFallbackIfThereIsOne) {
  const bool has_another = GetParam() > 4;
  const Topology leaving = After(*cluster_.TopologyAt(leaver_), cluster_.Leaving({leaver_}));
  OfferToAll(leaving);
  cluster_.RunFor(3s);
  EXPECT_EQ(cluster_.HintsAt(leaver_), 1u) << "it is a fallback while it owns anything";
  OfferToAll(AllTakenOver(leaving));
  cluster_.RunFor(4s);
  EXPECT_EQ(cluster_.HintsAt(leaver_), has_another ? 0u : 1u) << "the write was acknowledged on three disks";
  // It still serves requests, but tells clients to use other nodes.
  EXPECT_TRUE(cluster_.node(leaver_).service().requests(0).Leaving());
  Must(cluster_.Put(leaver_, kKey, "eggs"));
  cluster_.StartAll();
  cluster_.RunFor(20s);
  EXPECT_EQ(cluster_.HintsAt(leaver_), 0u);
  EXPECT_THAT(Stored(cluster_, unavailable_, kKey), UnorderedElementsAre("milk", "eggs"));
}

INSTANTIATE_TEST_SUITE_P(Members, HintsOfLeavingMember, testing::Values(4, 5));

}  // namespace
}  // namespace dynamo::sim
