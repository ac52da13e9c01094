// The rules F2 to F7 of docs/dev/tables.md: a late target delays only its own changes, and loses none of them.
#include <gmock/gmock.h>

#include "tests/sim/scenarios/tables/orders_cluster.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;
using Outcome = table::Written::Outcome;

// The feed of all orders. Each partition has one copy.
class Feed {
 public:
  explicit Feed(OrdersCluster* cluster) : cluster_(cluster) { cluster->at = source; }

  PartitionId PartitionOf(const table::Item& item, const table::Index* index = nullptr) const {
    const ObjectKey key = cluster_->KeyOf(item, index);
    return PartitionIn(key.bucket, key.key);
  }
  // Orders whose index entries are at the node `target`, and at the source.
  table::Item Far(int number, size_t bytes = 1) const { return OrdersCluster::Order(number, far_tag_, bytes); }
  table::Item Near(int number) const {
    for (std::string tag = "n";; tag += 'n') {
      if (OwnerOfEntry(OrdersCluster::Order(number, tag)) == source) return OrdersCluster::Order(number, tag);
    }
  }
  bool IsIndexed(const table::Item& item) const { return cluster_->Stores(cluster_->KeyOf(item, cluster_->global())); }

  table::KeyName FenceName() const { return cluster_->orders->layout.Fence(partition); }
  table::Fence StoredFence() const {
    const Bytes* stored = cluster_->StoredAt(source, {kTablesType, FenceName().bucket, FenceName().key});
    return stored == nullptr ? table::Fence() : Must(table::DecodeFence(Must(table::ValueOfObject(*stored))));
  }
  size_t StoredEntries() const {
    return std::ranges::count_if(cluster_->node(source).disk().applied(ColumnFamily::kObjects), [](const auto& object) {
      return table::KindOf(ParseStorageKey(object.first)->bucket) == table::BucketKind::kFeeds;
    });
  }

  // Lies between the entries so far and all later ones.
  Bytes NextKey() const {
    const auto found = Must(table::Decode<table::Records>(Run(table::Look())));
    return cluster_->orders->layout.FeedEntry(partition, found.next_version).key;
  }
  // As the relay of a former leader does with an entry that the present relay has not read.
  void ParkBehindTheRelay(const table::Item& item) const {
    const ObjectKey entry = cluster_->KeyOf(item, cluster_->global());
    const Bytes key = NextKey();
    const table::Deliver deliver{{{item, {{entry.bucket, entry.key}}, key}}};
    Run(table::Advance{{table::FeedCursor::kRelay, key}, {{PartitionOf(item, cluster_->global()), deliver}}});
  }
  template <class Call>
  Bytes Run(const Call& call) const {
    return Must(cluster_->Await(cluster_->RunInGroup(source, table::CallOn({FenceName()}, call), 5s, 6s)));
  }

 private:
  size_t OwnerOfEntry(const table::Item& item) const {
    return cluster_->WalkOf(cluster_->KeyOf(item, cluster_->global()))[0];
  }

  OrdersCluster* cluster_;
  std::string far_tag_ = cluster_->TagElsewhere();

 public:
  const size_t source = cluster_->WalkOf(cluster_->KeyOf(Far(0)))[0], target = OwnerOfEntry(Far(0));
  const PartitionId partition = PartitionOf(Far(0));
};

void FeedHoldsOnlyWithout(const std::vector<std::string_view>& bugs, bool (*holds)(OrdersCluster&, const Feed&)) {
  for (size_t i = 0; i <= bugs.size(); ++i) {
    const std::string_view planted = i == 0 ? kNoBug : bugs[i - 1];
    OrdersCluster cluster(planted, 3, /*n_val=*/1);
    EXPECT_EQ(holds(cluster, Feed(&cluster)), i == 0) << planted;
  }
}

TEST(Feeds, ALateTargetRefusesOnlyItsOwnWritesUntilItHasItsChanges) {
  FeedHoldsOnlyWithout({"relay-waits-for-target", "late-target-refuses-all", "late-target-refuses-nothing"},
                       [](OrdersCluster& cluster, const Feed& feed) {
                         cluster.Crash({feed.target});
                         EXPECT_EQ(cluster.Write(feed.Far(1)), Outcome::kDone);
                         cluster.RunFor(70s);
                         if (cluster.Write(feed.Far(2)) != Outcome::kIndexesBehind) return false;
                         if (cluster.Write(feed.Near(3)) != Outcome::kDone) return false;
                         cluster.RunFor(1s);
                         if (!feed.IsIndexed(feed.Near(3))) return false;
                         cluster.StartAll();
                         cluster.RunFor(10s);
                         return feed.IsIndexed(feed.Far(1)) && cluster.Write(feed.Far(2)) == Outcome::kDone;
                       });
}

TEST(Feeds, ACrashOfTheSourceLosesNoParkedChange) {
  FeedHoldsOnlyWithout({"parked-in-two-steps"}, [](OrdersCluster& cluster, const Feed& feed) {
    cluster.Crash({feed.target});
    cluster.Write(feed.Far(1));
    EXPECT_TRUE(cluster.RunUntil([&feed] { return !feed.StoredFence().cursors.empty(); }));
    cluster.RunFor(100ms);
    cluster.Crash({feed.source});
    cluster.StartAll();
    cluster.RunFor(20s);
    return feed.IsIndexed(feed.Far(1));
  });
}

TEST(Feeds, WhatADeposedRelayParksIsDeliveredBeforeLaterChanges) {
  FeedHoldsOnlyWithout({"parks-only-the-parked", "fence-read-before-page"},
                       [](OrdersCluster& cluster, const Feed& feed) {
                         cluster.Write(feed.Far(1));
                         cluster.RunFor(500ms);
                         feed.ParkBehindTheRelay(feed.Far(2));
                         cluster.Write(feed.Far(3));
                         cluster.RunFor(20s);
                         return cluster.Scan(cluster.global()).size() == 3;
                       });
}

// The queue takes several turns of the relay, and new changes arrive between them.
TEST(Feeds, ATargetThatReturnsDuringWritesGetsItsWholeQueue) {
  FeedHoldsOnlyWithout({"delivered-past-queue", "unparked-with-changes"}, [](OrdersCluster& cluster, const Feed& feed) {
    int items = 0;
    cluster.Crash({feed.target});
    while (items < 120) cluster.Write(feed.Far(items++, 390'000));
    EXPECT_TRUE(cluster.RunUntil([&] { return !feed.StoredFence().parked.empty(); }));
    cluster.StartAll();
    while (items < 2000 && !feed.StoredFence().parked.empty()) {
      cluster.Write(feed.Far(items++));
      cluster.RunFor(10ms);
    }
    cluster.RunFor(30s);
    for (int i = 0; i < items; ++i) {
      if (!feed.IsIndexed(feed.Far(i))) return false;
    }
    return feed.StoredFence().parked.empty();
  });
}

TEST(Feeds, EntriesStayUntilAllReadersHavePassedThemAndLeaveNoTombstones) {
  FeedHoldsOnlyWithout({"floor-of-relay-alone"}, [](OrdersCluster& cluster, const Feed& feed) {
    constexpr uint64_t kReader = 7;
    feed.Run(table::Advance{{kReader, feed.NextKey()}});
    for (int i = 0; i < 3; ++i) cluster.Write(feed.Far(i));
    cluster.RunFor(20s);
    const size_t kept = feed.StoredEntries();
    feed.Run(table::Advance{{kReader, feed.NextKey()}});
    cluster.RunFor(5s);
    return kept == 3 && feed.StoredEntries() == 0;
  });
}

}  // namespace
}  // namespace dynamo::sim
