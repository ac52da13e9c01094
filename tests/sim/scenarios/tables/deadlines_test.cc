// All calls and repetitions of a request to a table share its deadline.
#include <gtest/gtest.h>

#include <functional>

#include "tests/sim/scenarios/tables/orders_cluster.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;

TimePoint NowAt(OrdersCluster& cluster) { return ShardOf(cluster, cluster.at).context().Now(); }

TEST(TableDeadline, EndsEachRequestToASilentOwner) {
  using Ask = std::function<bool(OrdersCluster&, TimePoint)>;
  const table::Item item = OrdersCluster::Order(1);
  const Ask requests[] = {
      [&](OrdersCluster& c, TimePoint by) { return c.On(c.tables().Write(c.orders, {{}, item}, by)).has_value(); },
      [&](OrdersCluster& c, TimePoint by) { return c.On(c.tables().Get(c.orders, item, {}, false, by)).has_value(); },
      [&](OrdersCluster& c, TimePoint by) {
        return c.On(c.tables().Read(c.orders, {c.orders->layout.Segment(c.orders->schema(), nullptr)}, by)).has_value();
      },
      [&](OrdersCluster& c, TimePoint by) {
        return c.On(c.tables().GetTogether({{c.orders, item}}, SIZE_MAX, by)).has_value();
      },
  };
  for (const Ask& succeeds : requests) {
    OrdersCluster cluster(kNoBug, 3, /*n_val=*/1);
    const size_t owner = cluster.WalkOf(cluster.KeyOf(item))[0];
    cluster.at = (owner + 1) % cluster.size();
    cluster.RunFor(1s);
    cluster.node(owner).Pause();
    const TimePoint deadline = NowAt(cluster) + 200ms;
    EXPECT_FALSE(succeeds(cluster, deadline)) << &succeeds - requests;
    EXPECT_LE(NowAt(cluster), deadline + 1ms) << &succeeds - requests;
  }
}

TEST(TableDeadline, ThatHasPassedLetsNoWriteBegin) {
  OrdersCluster cluster;
  const auto written = cluster.On(cluster.tables().Write(cluster.orders, {{}, cluster.Order(1)}, NowAt(cluster)));
  ASSERT_FALSE(written);
  EXPECT_EQ(written.error().effect, Effect::kNone);
  EXPECT_TRUE(cluster.Scan().empty());
}

TEST(TableDeadline, EndsTheWaitForALockWithAKnownOutcome) {
  OrdersCluster cluster;
  table::WriteItem prepared{{}, cluster.Order(1)};
  prepared.part_of = table::PartOf{{HashOf("token"), 77}};
  Must(cluster.On(cluster.tables().Write(cluster.orders, prepared, cluster.tables().NewDeadline())));
  const TimePoint deadline = NowAt(cluster) + 500ms;
  EXPECT_EQ(Must(cluster.On(cluster.tables().Write(cluster.orders, {{}, cluster.Order(1)}, deadline))).outcome,
            table::Written::Outcome::kLocked);
  EXPECT_LE(NowAt(cluster), deadline);
}

TEST(TableDeadline, ShortensALongPage) {
  constexpr uint64_t kItems = 2500;
  OrdersCluster cluster;
  for (uint64_t i = 0; i < kItems; ++i) cluster.Write(cluster.Order(static_cast<int>(i), "tag", 300));
  cluster.network().config().delay_min = cluster.network().config().delay_max = 20ms;
  table::PageRequest all{cluster.orders->layout.Segment(cluster.orders->schema(), nullptr)};
  all.range = all.range.Within(PartitionIn(all.range.bucket, cluster.KeyOf(cluster.Order(0)).key));
  all.consistent = true;
  const TimePoint began = NowAt(cluster);
  ASSERT_EQ(Must(cluster.On(cluster.tables().Read(cluster.orders, all, began + 5s))).selected.count, kItems);

  const TimePoint too_early = NowAt(cluster) + (NowAt(cluster) - began) * 9 / 10;
  const table::Selected page = Must(cluster.On(cluster.tables().Read(cluster.orders, all, too_early))).selected;
  ASSERT_TRUE(page.through);
  all.range.KeepAfter(*page.through);
  EXPECT_EQ(page.count + Must(cluster.On(ReadAllPages(&cluster.tables(), cluster.orders, all))).size(), kItems);
}

}  // namespace
}  // namespace dynamo::sim
