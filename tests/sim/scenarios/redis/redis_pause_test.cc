// The commands that a key's first owner has waiting when it goes on after a pause.
#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include "node/core/redis/key_name.h"
#include "tests/sim/scenarios/redis/redis_cluster.h"

namespace dynamo::sim {
namespace {

// Long enough for all others to count the node as down.
constexpr std::chrono::seconds kPause{10}, kAboveAPause{30};
// The moments of a command's way through the cluster.
constexpr Duration kStep{100}, kWay{3000};

class PausedOwner : public RedisCluster {
 public:
  explicit PausedOwner(std::string_view bug) : RedisCluster(bug), walk_(WalkOf(key_)) {}

  void Pause() { node(walk_[0]).Pause(); }
  void Resume() { node(walk_[0]).Resume(); }
  // `place`: in the order of the ring.
  Answer<Result<CommandsReply>> BeginIncrement(size_t place) {
    CommandsRequest request{key_, {{"incr", ""}}, 2, {}};
    request.options.timeout = kAboveAPause;
    return Begin(Execute(walk_[place], std::move(request), kAboveAPause));
  }
  int64_t NumberOf(const Answer<Result<CommandsReply>>& answer) {
    EXPECT_TRUE(RunUntil([&] { return answer->has_value(); }));
    return Must(answer->value()).replies.at(0).number();
  }

 private:
  const ObjectKey key_ = redis::ObjectOf(0, kKeyName);
  const std::vector<size_t> walk_;
};

// The second owner increments while the first one is paused in the middle of an increment.
int NumbersGivenTwiceAcrossAPause(std::string_view bug) {
  PausedOwner cluster(bug);
  int twice = 0;
  for (Duration begun{0}; begun < kWay; begun += kStep) {
    const auto first = cluster.BeginIncrement(0);
    cluster.RunFor(begun);
    cluster.Pause();
    cluster.RunFor(kPause);
    const int64_t second = cluster.NumberOf(cluster.BeginIncrement(1));
    cluster.Resume();
    twice += cluster.NumberOf(first) == second;
    cluster.RunFor(std::chrono::seconds(10));
  }
  return twice;
}

TEST(RedisPause, ACommandReadsAgainIfItsNodeWasPausedSinceItsRead) {
  EXPECT_EQ(NumbersGivenTwiceAcrossAPause(kNoBug), 0);
  EXPECT_GT(NumbersGivenTwiceAcrossAPause("redis-read-outlasts-pause"), 0);
}

// The second owner has not yet heard that the first one goes on, which finds an increment in its socket.
int NumbersGivenTwiceAfterAPause(std::string_view bug) {
  PausedOwner cluster(bug);
  int twice = 0;
  for (Duration resumed{0}; resumed < kWay; resumed += kStep) {
    cluster.Pause();
    const auto first = cluster.BeginIncrement(4);
    cluster.RunFor(kPause);
    cluster.Resume();
    cluster.RunFor(resumed);
    const auto second = cluster.BeginIncrement(1);
    twice += cluster.NumberOf(first) == cluster.NumberOf(second);
    cluster.RunFor(std::chrono::seconds(10));
  }
  return twice;
}

TEST(RedisPause, AfterAPauseCommandsWaitUntilTheOtherOwnersHaveHeardOfIt) {
  EXPECT_EQ(NumbersGivenTwiceAfterAPause(kNoBug), 0);
  EXPECT_GT(NumbersGivenTwiceAfterAPause("redis-runs-at-once-after-pause"), 0);
}

}  // namespace
}  // namespace dynamo::sim
