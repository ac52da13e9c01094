// Conditional writes in bucket types that are not consistent.
#include "node/env/handler/entity_tag.h"
#include "tests/sim/scenarios/service_testing.h"

namespace dynamo::sim {
namespace {

using ::testing::ElementsAre;
using Kind = PutCondition::Kind;

constexpr Duration kRaceLimit = std::chrono::seconds(10);

class Race : public TestCluster {
 public:
  Race(std::string_view bug, const std::string& type, uint64_t seed)
      : TestCluster(Config(bug), seed), key_{type, "names", "ann"} {}

  // One client at each node sends the condition. Returns how many succeed.
  ptrdiff_t WinnersOf(const PutCondition& condition) {
    std::vector<Answer<Result<PutReply>>> answers;
    for (size_t at = 0; at < size(); ++at) answers.push_back(BeginPut(at, condition));
    RunFor(kRaceLimit);
    return std::ranges::count_if(answers, [](const auto& answer) { return answer->value().has_value(); });
  }
  Answer<Result<PutReply>> BeginPut(size_t at, const PutCondition& condition) {
    return Begin(Put(at, PutIf(condition, "of " + std::to_string(at)), kRaceLimit));
  }
  PutRequest PutIf(const PutCondition& condition, const std::string& value) const {
    PutRequest put;
    put.key = key_;
    put.content.value = value;
    put.condition = condition;
    return put;
  }
  GetReply Found() { return Must(Get(0, key_)); }
  const ObjectKey& key() const { return key_; }

 private:
  static SimClusterConfig Config(std::string_view bug) {
    SimClusterConfig config;
    config.nodes = 5;
    config.planted = bug;
    return config;
  }

  ObjectKey key_;
};

TEST(Conditions, HaveOneWinnerWhileAllNodesAreUp) {
  for (const char* type : {"default", "siblings", "lww"}) {
    for (uint64_t seed = 1; seed <= 4; ++seed) {
      SCOPED_TRACE(fmt::format("{}, seed {}", type, seed));
      Race race(kNoBug, type, seed);
      EXPECT_EQ(race.WinnersOf({Kind::kAbsent, {}}), 1);
      EXPECT_EQ(race.WinnersOf({Kind::kUnmodified, race.Found().context}), 1);
      EXPECT_EQ(race.WinnersOf({Kind::kMatchesTag, EntityTagOf(race.Found().object)}), 1);
      EXPECT_EQ(race.WinnersOf({Kind::kMatchesTag, "*"}), 5);
      Must(race.Delete(1, race.key()));
      EXPECT_EQ(race.WinnersOf({Kind::kAbsent, {}}), 1);
      EXPECT_EQ(race.Found().object.siblings.size(), 1u);
    }
  }
}

TEST(Conditions, NeedTheFirstOwnerAndItsLock) {
  for (const char* bug : {"conditions-at-any-owner", "condition-outside-the-lock"}) {
    ptrdiff_t most = 0;
    for (uint64_t seed = 1; seed <= 16 && most < 2; ++seed)
      most = std::max(most, Race(bug, "default", seed).WinnersOf({Kind::kAbsent, {}}));
    EXPECT_GT(most, 1) << bug;
  }
}

TEST(Conditions, DeleteAndPutOfOneVersionDoNotBothSucceed) {
  for (uint64_t seed = 1; seed <= 8; ++seed) {
    Race race(kNoBug, "default", seed);
    const Bytes version = Must(race.Put(0, race.key(), "first")).context;
    const auto put = race.BeginPut(seed % 5, {Kind::kUnmodified, version});
    const auto erase = race.Begin(race.Delete(seed % 3, {race.key(), version, {}, {}, version}, kRaceLimit));
    race.RunFor(kRaceLimit);
    EXPECT_NE(put->value().has_value(), erase->value().has_value()) << seed;
  }
}

TEST(Conditions, FirstOwnerSeesWhatWasWrittenWhileItWasDown) {
  Race race(kNoBug, "default", 1);
  const std::vector<size_t> walk = race.WalkOf(race.key());
  race.Crash({walk[0]});
  Must(race.Put(walk[1], race.PutIf({Kind::kAbsent, {}}, "first")));
  race.Crash({walk[3]});  // It has the hint.
  race.node(walk[0]).Start();
  ASSERT_TRUE(race.AwaitState({walk[0]}, "normal"));
  const Result<PutReply> second = race.Put(walk[0], race.PutIf({Kind::kAbsent, {}}, "second"));
  EXPECT_EQ(second.error().code, Errc::kConflict);
}

TEST(Conditions, OwnerThatIsCutFromTheOthersHasNoWinner) {
  Race race(kNoBug, "default", 1);
  const std::vector<size_t> walk = race.WalkOf(race.key());
  race.CutOff({walk[0], walk[3]});
  race.RunFor(std::chrono::seconds(20));
  EXPECT_FALSE(race.Put(walk[0], race.PutIf({Kind::kAbsent, {}}, "one")));
  Must(race.Put(walk[1], race.PutIf({Kind::kAbsent, {}}, "two")));
  race.network().HealAll();
  ASSERT_TRUE(race.AwaitDelivered());
  EXPECT_THAT(race.Read(0, race.key()), ElementsAre("two"));
}

}  // namespace
}  // namespace dynamo::sim
