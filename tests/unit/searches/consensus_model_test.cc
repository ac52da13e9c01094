// Safety of the topology consensus for any order of messages and crashes: at most one
// value per epoch, a chosen value stays chosen, and epochs increase by one.
#include "tests/unit/core/paxos/consensus_model.h"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <algorithm>
#include <iostream>
#include <iterator>
#include <string>
#include <unordered_set>
#include <utility>
#include <vector>

#include "common/base/rng.h"
#include "tests/lib/test_form.h"

namespace dynamo {
namespace {

constexpr size_t kStatesMost = 100'000;  // More than any of these searches needs.
constexpr char kNotAll[] = "not all states were searched";

struct Searched {
  size_t states = 0;
  uint64_t decided = 1;  // The highest epoch that was decided in any state.
  std::string violation;
};

// Visits every reachable state once, up to `states_max`.
Searched SearchAll(const ConsensusModelConfig& config, size_t states_max) {
  Searched searched;
  std::unordered_set<Hash128> seen;
  std::vector<ConsensusModel> open{ConsensusModel(config)};
  seen.insert(open.back().Key());
  while (!open.empty() && searched.violation.empty() && seen.size() < states_max) {
    const ConsensusModel state = std::move(open.back());
    open.pop_back();
    searched.decided = std::max(searched.decided, state.decided());
    for (const ConsensusModel::Step& step : state.Steps()) {
      ConsensusModel next = state;
      next.Take(step);
      if (!next.violation().empty()) searched.violation = next.violation();
      if (seen.insert(next.Key()).second) open.push_back(std::move(next));
    }
  }
  searched.states = seen.size();
  if (!open.empty() && searched.violation.empty()) searched.violation = kNotAll;
  return searched;
}

ConsensusModelConfig Config(std::vector<uint32_t> attempts, uint64_t epochs_max) {
  ConsensusModelConfig config;
  config.attempts = std::move(attempts);
  config.epochs_max = epochs_max;
  config.refusals = false;
  return config;
}

TEST(Consensus, ChoosesOneValuePerEpochForAnyMessageOrder) {
  const Searched searched = SearchAll(Config({1, 1}, 2), kStatesMost);
  std::cout << searched.states << " states\n";
  EXPECT_EQ(searched.violation, "");
  EXPECT_EQ(searched.decided, 2u);
}

TEST(Consensus, ChoosesOneValueThoughProposerRestarts) {
  const Searched searched = SearchAll(Config({2, 1}, 2), kStatesMost / CaseStride());
  std::cout << searched.states << " states\n";
  EXPECT_EQ(searched.violation, CaseStride() == 1 ? "" : kNotAll);
}

TEST(Consensus, IncreasesEpochByOneForAnyMessageOrder) {
  ConsensusModelConfig config = Config({2}, 3);
  const Searched searched = SearchAll(config, kStatesMost);
  std::cout << searched.states << " states\n";
  EXPECT_EQ(searched.violation, "");
  EXPECT_EQ(searched.decided, 3u);
}

TEST(Consensus, LosesChosenValueIfVoterAnswersBeforeSync) {
  ConsensusModelConfig config = Config({1, 1}, 2);
  config.syncs_before_answer = false;
  const Searched searched = SearchAll(config, kStatesMost);
  std::cout << searched.states << " states: " << searched.violation << '\n';
  EXPECT_NE(searched.violation.find("are both chosen"), std::string::npos) << searched.violation;
}

using StepKind = ConsensusModel::Step::Kind;
constexpr StepKind kKinds[] = {StepKind::kAttempt, StepKind::kRequest, StepKind::kAnswer,
                               StepKind::kLearn,   StepKind::kSync,    StepKind::kCrash};

// A random walk through the states of a larger model. Returns the violation, or "".
std::string Walk(uint64_t seed, const ConsensusModelConfig& config, uint64_t* decided) {
  Rng rng(seed);
  ConsensusModel model(config);
  for (int taken = 0; taken < 800 && model.violation().empty(); ++taken) {
    const auto steps = model.Steps();
    if (steps.empty()) break;
    // Draw the kind of step first: most steps deliver old messages, and a uniform draw
    // would make no progress. Attempts are rare, since they interrupt each other.
    const StepKind kind = kKinds[rng.Below(std::size(kKinds))];
    std::vector<ConsensusModel::Step> drawn;
    for (const auto& step : steps) {
      if (step.kind == kind) drawn.push_back(step);
    }
    if (kind == StepKind::kAttempt && rng.Chance(0.9)) drawn.clear();
    if (!drawn.empty()) model.Take(drawn[rng.Below(drawn.size())]);
  }
  *decided = model.decided();
  return model.violation();
}

// Five nodes, of which each decision names different voters, and three proposers.
ConsensusModelConfig ChangingVoters() {
  ConsensusModelConfig config;
  config.voters = 5;
  config.voter_sets = {{1, 2, 3}, {2, 3, 4}, {3, 4, 5}, {1, 2, 3, 4, 5}, {5}};
  config.attempts = {6, 6, 6};
  config.epochs_max = 9;
  return config;
}

RC_GTEST_PROP(Consensus, StaysSafeWhileVotersChangeWithEachDecision, (uint64_t seed)) {
  uint64_t decided = 0;
  RC_ASSERT(Walk(seed, ChangingVoters(), &decided) == "");
  RC_TAG(decided);
}

TEST(Consensus, RandomWalkReachesSeveralDecisions) {
  uint64_t furthest = 0;
  for (uint64_t seed = 0; seed < 100; ++seed) {
    uint64_t decided = 0;
    EXPECT_EQ(Walk(seed, ChangingVoters(), &decided), "") << "seed " << seed;
    furthest = std::max(furthest, decided);
  }
  EXPECT_GE(furthest, 4u);
}

TEST(Consensus, RandomWalkFindsLossIfVoterAnswersBeforeSync) {
  ConsensusModelConfig config;
  config.attempts = {3, 3};
  config.syncs_before_answer = false;
  size_t violated = 0;
  for (uint64_t seed = 0; seed < 400; ++seed) {
    uint64_t decided = 0;
    violated += Walk(seed, config, &decided).empty() ? 0 : 1;
  }
  EXPECT_GT(violated, 0u);
}

}  // namespace
}  // namespace dynamo
