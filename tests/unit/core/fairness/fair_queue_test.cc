#include "node/core/fairness/fair_queue.h"

#include <gtest/gtest.h>

#include <array>
#include <deque>
#include <string>

#include "common/base/rng.h"
#include "node/core/fairness/tenant_usage.h"

namespace dynamo {
namespace {

constexpr Tenant kAnn{1}, kBob{2}, kCy{3};

std::string PopAll(FairQueue<char>* queue) {
  std::string order;
  while (!queue->empty()) order += queue->Pop(1);
  return order;
}

TEST(FairQueue, TenantsThatWaitAreServedEquallyWithinOneItem) {
  constexpr int64_t kCostMax = 1000;
  Rng rng(1);
  FairQueue<int> queue;
  std::array<int64_t, 40> served{};
  std::array<int, 40> pushed{}, popped{};
  const auto push = [&](size_t tenant) { queue.Push(Tenant{tenant}, pushed[tenant]++); };
  for (size_t tenant = 0; tenant < served.size(); ++tenant) {
    for (size_t i = 0; i < 2 + 10 * tenant; ++i) push(tenant);
  }
  for (int turn = 0; turn < 20'000; ++turn) {
    const auto tenant = static_cast<size_t>(queue.front_tenant());
    const auto cost = static_cast<int64_t>(1 + rng.Below(kCostMax / (1 + tenant))), late = cost / 3;
    if (rng.Chance(0.2)) queue.PutBack(Tenant{tenant}, queue.Pop(cost), cost);
    if (queue.front_tenant() != Tenant{tenant}) continue;
    ASSERT_EQ(queue.Pop(cost - late), popped[tenant]++);
    queue.Charge(Tenant{tenant}, late);
    served[tenant] += cost;
    push(tenant);
    ASSERT_LE(std::ranges::max(served) - std::ranges::min(served), kCostMax);
  }
}

TEST(FairQueue, ANewcomerWaitsForOneItemOfEachOther) {
  FairQueue<char> queue;
  for (int i = 0; i < 100; ++i) queue.Push(kAnn, 'a');
  for (int i = 0; i < 97; ++i) queue.Pop(1);
  for (int i = 0; i < 4; ++i) queue.Push(kBob, 'b');
  EXPECT_EQ(PopAll(&queue), "abababb");
}

TEST(FairQueue, ATenantWithOneItemAtATimePaysForIt) {
  FairQueue<char> queue;
  queue.Push(kAnn, 'a');
  for (int i = 0; i < 5; ++i) queue.Push(kBob, 'b');
  queue.Pop(3);
  queue.Push(kAnn, 'a');
  EXPECT_EQ(PopAll(&queue), "bbbabb");
}

TEST(FairQueue, ManyPassingTenantsStarveNoOther) {
  FairQueue<char> queue;
  for (int i = 0; i < 10; ++i) queue.Push(kAnn, 'a');
  for (uint64_t passing = 10; passing < 100; ++passing) {
    queue.Push(Tenant{passing}, 'p');
    queue.Pop(100);
  }
  EXPECT_EQ(queue.FirstOf(kAnn), nullptr);
}

TEST(FairQueue, OnlyTheLongestLineIsShed) {
  FairQueue<char> queue;
  for (const char item : {'1', '2', '3', '4', '5'}) queue.Push(kAnn, item);
  queue.Push(kBob, 'b');
  EXPECT_EQ(queue.ShedFor(kAnn), std::nullopt);
  EXPECT_EQ(queue.ShedFor(kBob), '5');
  EXPECT_EQ(queue.ShedFor(kCy), '4');
  queue.Remove(kAnn, '2');
  queue.Remove(kCy, '1');
  EXPECT_EQ(queue.ShedFor(kBob), std::nullopt);
  EXPECT_EQ(PopAll(&queue), "1b3");
}

TEST(TenantUsage, OnlyATenantWithLittleMayExceedTheLimit) {
  constexpr size_t kLimit = 100;
  TenantUsage usage;
  std::deque<TenantUsage::Hold> holds;
  const auto take_all = [&](Tenant tenant) {
    const size_t before = usage.total();
    while (usage.Admits(tenant, 1, kLimit)) holds.emplace_back(&usage, tenant, 1);
    return usage.total() - before;
  };
  EXPECT_EQ(take_all(kAnn), kLimit);
  EXPECT_EQ(take_all(kBob), kLimit / 4);
  for (uint64_t tenant = 3; tenant < 1000; ++tenant) take_all(Tenant{tenant});
  EXPECT_LE(usage.total(), 3 * kLimit);
  holds.clear();
  EXPECT_EQ(take_all(kBob), kLimit);
}

}  // namespace
}  // namespace dynamo
