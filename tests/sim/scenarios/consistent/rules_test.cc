// The rules of docs/dev/consistent.md that storms need many seeds for.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "node/service/consistent/decided_objects.h"
#include "node/service/consistent/group.h"
#include "node/service/consistent/group_messages.h"
#include "tests/sim/scenarios/consistent/consistent_cluster.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;

// The group of seat 0, whose owners are the first three nodes of `walk`.
class OneGroup : public ConsistentCluster {
 public:
  explicit OneGroup(std::string_view bug, Duration reap_interval = 0s)
      : ConsistentCluster(ConfigWith(bug, reap_interval)) {}

  consistent::GroupContext& ContextAt(size_t owner) {
    return ShardOf(*this, walk[owner]).groups().Of({"seats", PartitionOfSeat(0)}).context;
  }

  std::vector<ObjectKey> Seats(size_t count) {
    std::vector<ObjectKey> seats;
    for (size_t seat = 0; seats.size() < count; ++seat) {
      if (PartitionOfSeat(seat) == PartitionOfSeat(0)) seats.push_back(Seat(seat));
    }
    return seats;
  }

  // Sends the request from the second owner to the first.
  bool Agrees(peer::GroupRequest request) {
    const auto answer = SendAs(*this, IdOf(walk[1]), walk[0], Must(ParseRequest(*ContextAt(1).Encode(&request))));
    return answer && answer->has_group() && answer->group().verdict() == peer::GroupAnswer::AGREED;
  }

  bool Promises(uint64_t round) {
    peer::GroupRequest request;
    consistent::SetTerm({round, 1, IdOf(walk[1])}, request.mutable_prepare());
    return Agrees(request);
  }

  bool Accepts(uint64_t round, uint64_t step) {
    const auto nothing = std::make_shared<const Bytes>();
    peer::GroupRequest request;
    consistent::SetProposal({{round, 1, IdOf(walk[1])}, {{step}, nothing, nothing}}, request.mutable_accept());
    return Agrees(request);
  }

  // Returns the object that the tombstone has replaced.
  Bytes PutDeleteAndReap() {
    Must(Put(0, Seat(0), "taken"));
    Bytes object = *StoredAt(walk[0], Seat(0));
    Must(Delete(0, Seat(0)));
    EXPECT_TRUE(RunUntil([this] { return Copies(Seat(0)) == 0; }));
    return object;
  }

  const std::vector<size_t> walk = WalkOf(Seat(0));

 private:
  static SimClusterConfig ConfigWith(std::string_view bug, Duration reap_interval) {
    SimClusterConfig config = Config();
    config.planted = bug;
    config.disk.memory_misses = 0;
    config.service.reap_interval = config.service.anti_entropy_interval = reap_interval;
    config.service.reap_age_min = 0s;
    return config;
  }

  PartitionId PartitionOfSeat(size_t seat) { return PlaceOnRing(Seat(seat), *NewestTopology())->partition; }
};

void HoldsOnlyWithout(std::string_view bug, bool (*holds)(OneGroup&), Duration reap_interval = 0s) {
  for (const std::string_view planted : {kNoBug, bug}) {
    OneGroup group(planted, reap_interval);
    EXPECT_EQ(holds(group), planted == kNoBug) << planted;
  }
}

TEST(ConsistentRules, PromiseOutlastsACrash) {
  HoldsOnlyWithout("promise-not-stored", [](OneGroup& group) {
    EXPECT_TRUE(group.Promises(5));
    group.Crash({group.walk[0]});
    group.StartAll();
    EXPECT_TRUE(group.AwaitWhole());
    return !group.Accepts(4, 1);
  });
}

TEST(ConsistentRules, LateStepDoesNotReplaceALaterOne) {
  HoldsOnlyWithout("slot-goes-back", [](OneGroup& group) { return group.Accepts(5, 7) && !group.Accepts(5, 5); });
}

TEST(ConsistentRules, LeaderKeepsFetchingAfterAFailedComparison) {
  HoldsOnlyWithout("caught-up-alone", [](OneGroup& group) {
    const std::vector<ObjectKey> seats = group.Seats(5);
    group.Crash({group.walk[0]});
    for (const ObjectKey& seat : seats) Must(group.Put(group.walk[1], seat, "taken"));
    group.RunFor(5s);
    group.StartAll();
    EXPECT_TRUE(group.AwaitWhole());
    EXPECT_TRUE(group.RunUntil([&] { return group.ContextAt(1).ExpectedLeader() == group.IdOf(group.walk[0]); }));
    group.RunFor(1s);
    for (const size_t owner : {1U, 2U}) group.node(group.walk[owner]).disk().SetReadErrors(1);
    Must(group.Get(group.walk[0], seats[0]));
    group.RunFor(5s);
    return !group.Read(group.walk[0], seats[1]).empty();
  });
}

TEST(ConsistentRules, RefusedCallDoesNotRunWhenItArrivesAgain) {
  HoldsOnlyWithout("refused-call-runs-later", [](OneGroup& group) {
    peer::GroupRequest request;
    request.mutable_call()->set_sender(group.IdOf(group.walk[1]).value);
    request.mutable_call()->set_hop_count(1);
    request.mutable_call()->set_timeout_us(5'000'000);
    group.CutOff({group.walk[0]});
    group.RunFor(30s);
    EXPECT_FALSE(group.Agrees(request));
    group.network().HealAll();
    EXPECT_TRUE(group.AwaitWhole());
    return !group.Agrees(request);
  });
}

TEST(ConsistentRules, MovingPartitionNeedsAMajorityOfItsFutureOwners) {
  HoldsOnlyWithout("old-majority-only", [](OneGroup& group) {
    const std::vector<size_t>& walk = group.walk;
    group.Crash({walk[3], walk[4]});
    group.Decide(ChangeBucketType{"seats", 5});
    Must(group.Put(walk[0], Seat(0), "three of five"));
    group.CutOff({walk[2]});
    return !group.Put(walk[0], Seat(0), "two of five");
  });
}

TEST(ConsistentRules, NewOwnerContinuesTheVersions) {
  HoldsOnlyWithout("copy-without-step", [](OneGroup& group) {
    group.Decide(ChangeBucketType{"seats", 1});
    EXPECT_EQ(group.AwaitRest(), "");
    group.KeepWriting(group.walk[1], Seat(0), 100ms);
    group.Decide(group.Leaving({group.walk[0]}));
    EXPECT_EQ(group.AwaitRest(), "");
    Must(group.Put(group.walk[1], Seat(0), "moved"));
    return group.Read(group.walk[1], Seat(0)) == std::vector<std::string>{"moved"};
  });
}

TEST(ConsistentRules, ResignedLeaderOpensNoTermForACallThatIsPassedOn) {
  HoldsOnlyWithout("resigned-leader-returns", [](OneGroup& group) {
    Must(group.Put(group.walk[0], Seat(0), "taken"));
    consistent::Leader& leader = ShardOf(group, group.walk[0]).groups().Of(group.ContextAt(0).id).leader;
    group.world().At(group.node(group.walk[0]).process(), group.now(), [&leader] { leader.Resign(); });
    EXPECT_TRUE(group.RunUntil([&leader] { return !leader.leads(); }));
    peer::GroupRequest request;
    request.mutable_call()->set_mode(peer::GroupCall::READ);
    request.mutable_call()->set_route(peer::GroupCall::PASSED_ON);
    request.mutable_call()->set_sender(group.IdOf(group.walk[1]).value);
    request.mutable_call()->set_timeout_us(5'000'000);
    return !group.Agrees(request) && !leader.leads();
  });
}

TEST(ConsistentRules, OpeningBringsNoReapedKeyBack) {
  const auto holds = [](OneGroup& group) {
    group.PutDeleteAndReap();
    group.node(group.walk[0]).Crash();
    return !group.RunUntil([&group] { return !Stored(group, group.walk[1], Seat(0)).empty(); }, 20s);
  };
  HoldsOnlyWithout("reap-ignores-slot", holds, /*reap_interval=*/1s);
}

TEST(ConsistentRules, LateAnswerToAFetchBringsNoReapedKeyBack) {
  const auto holds = [](OneGroup& group) {
    const auto answer = std::make_shared<Bytes>();
    consistent::AppendObject({Seat(0).bucket, Seat(0).key}, group.PutDeleteAndReap(), answer.get());
    const Status merged = group.Await(consistent::MergeDecided(&group.ContextAt(0), answer, ReapGeneration{0}, {}));
    return !merged && group.Read(0, Seat(0)).empty();
  };
  HoldsOnlyWithout("fetch-ignores-generation", holds, /*reap_interval=*/1s);
}

}  // namespace
}  // namespace dynamo::sim
