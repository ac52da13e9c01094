// Rules 21 to 23 of docs/dev/tables.md: transactions within one partition.
#include "node/core/table/partiql/statement.h"
#include "tests/sim/scenarios/tables/stopped_transaction.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;
using Ending = table::Transacted::Outcome;

table::WriteItem PutIfAbsent(table::Item item) {
  return {table::WriteItem::Kind::kPut, std::move(item),
          table::ParseStatement("DELETE FROM orders WHERE pk IS MISSING", {}).value().where};
}

table::Transacted TransactOnOrders(OrdersCluster& cluster, const std::vector<table::WriteItem>& items,
                                   const Bytes& token = "") {
  std::vector<table::TableWrite> writes;
  for (const table::WriteItem& item : items) writes.push_back({cluster.orders, item});
  return Must(cluster.On(cluster.tables().Transact(std::move(writes), token, cluster.tables().NewDeadline())));
}

table::TransactionStatus BeginAt(OrdersCluster& cluster, const Hash128& token, const table::TransactionStatus& status) {
  consistent::Call call = table::CallOn({cluster.orders->layout.StatusOf(token)}, table::Begin{status});
  return Must(
      table::Decode<table::TransactionStatus>(Must(cluster.Await(cluster.RunInGroup(0, std::move(call), 5s, 6s)))));
}

uint64_t HashOfRequest(const table::WriteItem& write) { return HashOf(table::Encode(Bytes("orders"), write)).low | 1; }

uint32_t PartitionOfOrders(OrdersCluster& cluster) {
  const ObjectKey key = cluster.KeyOf(cluster.Order(0));
  return PartitionIn(key.bucket, key.key);
}

// In another partition than the orders.
table::Item ItemElsewhere(OrdersCluster& cluster) {
  for (std::string name = "b";; name += 'b') {
    table::Item item = table::ItemWith({{"pk", table::Text(name)}, {"sk", table::Text("1")}});
    const ObjectKey key = cluster.KeyOf(item);
    if (PartitionIn(key.bucket, key.key) != PartitionOfOrders(cluster)) return item;
  }
}

Async<> KeepChangingAnOrder(OrdersCluster* cluster, TimePoint until) {
  for (int number = 0; cluster->now() < until; ++number) {
    table::WriteItem write{{}, cluster->Order(1, "tag", number % 100)};
    static_cast<void>(
        co_await cluster->tables().Write(cluster->orders, std::move(write), cluster->tables().NewDeadline()));
  }
}

TEST(Together, AllWritesTakeEffectOrNone) {
  TablesHoldOnlyWithout("together-in-part", [](OrdersCluster& cluster) {
    const auto put = [&cluster](int number) { return PutIfAbsent(cluster.Order(number)); };
    EXPECT_EQ(TransactOnOrders(cluster, {put(1), put(2)}).outcome, Ending::kCommitted);
    const table::Transacted second = TransactOnOrders(cluster, {put(3), put(2)});
    EXPECT_EQ(second.outcome, Ending::kCancelled);
    EXPECT_EQ(second.writes.at(1)->outcome, table::Written::Outcome::kConditionFailed);
    cluster.RunFor(1s);
    return cluster.Scan().size() == 2 && cluster.Scan(cluster.global()).size() == 2;
  });
}

TEST(Together, DeletionTakesNoPutOntoFullDisks) {
  OrdersCluster cluster;
  cluster.Write(cluster.Order(1));
  for (size_t i = 0; i < cluster.size(); ++i) cluster.node(i).disk().SetLittleSpace(1u << 20);
  cluster.RunFor(2s);
  const std::vector<table::TableWrite> writes{{cluster.orders, {table::WriteItem::Kind::kDelete, cluster.Order(1)}},
                                              {cluster.orders, {{}, cluster.Order(2)}}};
  const auto done = cluster.On(cluster.tables().Transact(writes, "", cluster.tables().NewDeadline()));
  EXPECT_EQ(done ? Errc::kInternal : done.error().code, Errc::kReadOnly);
  EXPECT_EQ(cluster.Write(cluster.Order(1), table::WriteItem::Kind::kDelete), table::Written::Outcome::kDone);
}

TEST(Together, FullDisksTakeTransactionsThatOnlyDelete) {
  using enum table::WriteItem::Kind;
  OrdersCluster cluster;
  const table::Item elsewhere = ItemElsewhere(cluster);
  for (const table::Item& item : {cluster.Order(1), cluster.Order(2), cluster.Order(3), elsewhere}) cluster.Write(item);
  for (size_t i = 0; i < cluster.size(); ++i) cluster.node(i).disk().SetLittleSpace(1u << 20);
  cluster.RunFor(2s);
  EXPECT_EQ(TransactOnOrders(cluster, {{kDelete, cluster.Order(1)}, {kDelete, cluster.Order(2)}}, "one").outcome,
            Ending::kCommitted);
  EXPECT_EQ(TransactOnOrders(cluster, {{kDelete, cluster.Order(3)}, {kDelete, elsewhere}}, "two").outcome,
            Ending::kCommitted);
  EXPECT_TRUE(cluster.Scan().empty());
}

TEST(Together, RepetitionOfACommittedTransactionSucceedsOnFullDisks) {
  OrdersCluster cluster;
  const std::vector writes{PutIfAbsent(cluster.Order(1)), PutIfAbsent(cluster.Order(2))};
  EXPECT_EQ(TransactOnOrders(cluster, writes, "token").outcome, Ending::kCommitted);
  for (size_t i = 0; i < cluster.size(); ++i) cluster.node(i).disk().SetLittleSpace(1u << 20);
  cluster.RunFor(2s);
  EXPECT_EQ(TransactOnOrders(cluster, writes, "token").outcome, Ending::kRepeated);
}

TEST(Together, LockedItemCancelsTheTransaction) {
  TablesHoldOnlyWithout("together-ignores-lock", [](OrdersCluster& cluster) {
    const StoppedTransaction holder(&cluster);
    return TransactOnOrders(cluster, {{{}, cluster.Order(2)}, {{}, cluster.Order(1)}}).outcome == Ending::kCancelled;
  });
}

TEST(Together, ReadShowsATransactionThatHasCommitted) {
  TablesHoldOnlyWithout("one-read-ignores-lock", [](OrdersCluster& cluster) {
    StoppedTransaction transaction(&cluster);
    transaction.Decide(table::Decision::kCommitted);
    std::vector<table::TableGet> gets{{cluster.orders, cluster.Order(1)}, {cluster.orders, cluster.Order(2)}};
    const auto items = Must(cluster.On(cluster.tables().GetTogether(gets, SIZE_MAX, cluster.tables().NewDeadline())));
    return items.at(0).value_or(table::Got()).item.has_value();
  });
}

TEST(Together, TokenIsRememberedForTenMinutesWhateverTheSizeOfTheItems) {
  for (const size_t bytes : {1, 300'000}) {
    OrdersCluster cluster;
    const std::vector writes{PutIfAbsent(cluster.Order(1, "tag", bytes)), PutIfAbsent(cluster.Order(2, "tag", bytes))};
    const std::vector<table::WriteItem> elsewhere{
        {{}, table::ItemWith({{"pk", table::Text("bob")}, {"sk", table::Text("1")}})}};
    EXPECT_EQ(TransactOnOrders(cluster, writes, "token").outcome, Ending::kCommitted);
    cluster.RunFor(595s);
    EXPECT_EQ(TransactOnOrders(cluster, writes, "token").outcome, Ending::kRepeated);
    EXPECT_EQ(TransactOnOrders(cluster, elsewhere, "token").outcome, Ending::kOtherRequest);
    cluster.RunFor(130s);
    EXPECT_EQ(TransactOnOrders(cluster, writes, "token").outcome, Ending::kCancelled);
    EXPECT_EQ(TransactOnOrders(cluster, elsewhere, "token").outcome, Ending::kCommitted);
  }
}

TEST(Together, RepetitionIsKnownAfterTheItemsHaveGrown) {
  OrdersCluster cluster;
  const std::vector<table::WriteItem> writes{{{}, cluster.Order(1)}, {{}, cluster.Order(2)}};
  EXPECT_EQ(TransactOnOrders(cluster, writes, "token").outcome, Ending::kCommitted);
  for (const int number : {1, 2}) cluster.Write(cluster.Order(number, "tag", 390'000));
  EXPECT_EQ(TransactOnOrders(cluster, writes, "token").outcome, Ending::kRepeated);
  EXPECT_EQ(TransactOnOrders(cluster, writes, "another").outcome, Ending::kCommitted);
}

TEST(Together, NodeThatKnowsOfNoUpgradeIsSentToTheStatus) {
  TablesHoldOnlyWithout("claim-not-followed", [](OrdersCluster& cluster) {
    const table::WriteItem write{{}, cluster.Order(1)};
    TransactOnOrders(cluster, {write}, "token");
    return BeginAt(cluster, HashOf("token"), {/*attempt=*/1, HashOfRequest(write)}).home == PartitionOfOrders(cluster);
  });
}

TEST(Together, EarlierAttemptCannotBeginAfterALaterOneWasCancelled) {
  TablesHoldOnlyWithout("cancel-bars-nothing", [](OrdersCluster& cluster) {
    const table::WriteItem write = PutIfAbsent(cluster.Order(1));
    const uint32_t home = PartitionOfOrders(cluster);
    table::TransactionStatus late =
        BeginAt(cluster, HashOf("token"), {/*attempt=*/1, HashOfRequest(write), false, home});
    cluster.Write(cluster.Order(1));
    EXPECT_EQ(TransactOnOrders(cluster, {write}, "token").outcome, Ending::kCancelled);
    late.home.reset();
    return BeginAt(cluster, cluster.orders->layout.TokenIn(home, HashOf("token")), late).attempt != late.attempt;
  });
}

TEST(Together, AnotherRequestTakesTheTokenOfAnAttemptThatNeverRan) {
  TablesHoldOnlyWithout("released-claim-still-runs", [](OrdersCluster& cluster) {
    const uint32_t home = PartitionOfOrders(cluster);
    table::TransactionStatus late =
        BeginAt(cluster, HashOf("token"), {/*attempt=*/1, HashOfRequest({{}, cluster.Order(1)}), false, home});
    EXPECT_EQ(TransactOnOrders(cluster, {{{}, ItemElsewhere(cluster)}}, "token").outcome, Ending::kCommitted);
    late.home.reset();
    return BeginAt(cluster, cluster.orders->layout.TokenIn(home, HashOf("token")), late).attempt != late.attempt;
  });
}

TEST(Together, AnotherRequestLeavesTheTokenOfACommit) {
  TablesHoldOnlyWithout("claim-of-commit-is-released", [](OrdersCluster& cluster) {
    TransactOnOrders(cluster, {{{}, cluster.Order(1)}}, "token");
    return TransactOnOrders(cluster, {{{}, ItemElsewhere(cluster)}}, "token").outcome == Ending::kOtherRequest;
  });
}

TEST(Together, ReadOfSeveralPartitionsSucceedsWhileAnItemKeepsChanging) {
  TablesHoldOnlyWithout("changing-items-are-never-locked", [](OrdersCluster& cluster) {
    cluster.Write(cluster.Order(1));
    for (int writer = 0; writer < 16; ++writer)
      cluster.node(cluster.at).scope(0).Spawn(KeepChangingAnOrder(&cluster, cluster.now() + 1min));
    const std::vector<table::TableGet> gets{{cluster.orders, cluster.Order(1)},
                                            {cluster.orders, ItemElsewhere(cluster)}};
    for (int read = 0; read < 20; ++read) {
      cluster.RunFor(100ms);
      const auto items = Must(cluster.On(cluster.tables().GetTogether(gets, SIZE_MAX, cluster.tables().NewDeadline())));
      if (!items.at(0) || !items.at(1)) return false;
      EXPECT_EQ(table::TextIn(items[0]->item.value_or(""), "pk"), "ann");
      EXPECT_FALSE(items[1]->item);
    }
    return true;
  });
}

}  // namespace
}  // namespace dynamo::sim
