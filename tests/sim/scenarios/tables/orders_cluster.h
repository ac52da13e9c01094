// The cluster of the scenarios for tables.
#pragma once

#include <gtest/gtest.h>

#include "node/service/values/table/table_calls.h"
#include "tests/lib/table_items.h"
#include "tests/sim/cluster/table_workload.h"
#include "tests/sim/scenarios/consistent/consistent_cluster.h"

namespace dynamo::sim {

// Has the table Orders with its global index. Calls go through the node `at`.
class OrdersCluster : public TestCluster {
 public:
  explicit OrdersCluster(std::string_view bug = kNoBug, size_t members = 3, uint32_t n_val = 3, size_t spares = 0)
      : OrdersCluster(ConfigWith(bug, members, spares), n_val) {}
  OrdersCluster(const SimClusterConfig& config, uint32_t n_val) : TestCluster(config) {
    Must(CreateType(this, {kTablesType, {ConflictPolicy::kConsistent, n_val}}));
    table::Definition definition = table::Orders();
    definition.schema.indexes.push_back(table::ByTag());
    Must(On(tables().Create(definition, tables().NewDeadline())));
    orders = Must(On(tables().Load("orders", tables().NewDeadline())));
  }

  static SimClusterConfig WithAntiEntropy(std::string_view bug) {
    SimClusterConfig config = ConsistentCluster::Config(/*members=*/3);
    config.planted = bug;
    config.service.anti_entropy_interval = ServiceConfig().anti_entropy_interval;
    return config;
  }

  table::Tables& tables() { return ShardOf(*this, at).values().tables(); }
  template <class T>
  T On(Async<T> call) {
    return world().Await(node(at).scope(0), std::move(call));
  }

  static table::Item Order(int number, const std::string& tag = "tag", size_t bytes = 1, uint64_t ttl = 0) {
    return table::ItemWith({{"pk", table::Text("ann")},
                            {"sk", table::Text(std::to_string(number))},
                            {"tag", table::Text(tag)},
                            {"text", table::Text(std::string(bytes, 'x'))},
                            {"ttl", table::Number(std::to_string(ttl))}});
  }
  table::Written::Outcome Write(table::Item item, table::WriteItem::Kind kind = table::WriteItem::Kind::kPut) {
    return Must(On(tables().Write(orders, {kind, std::move(item)}, tables().NewDeadline()))).outcome;
  }
  const table::Index* global() const { return &orders->schema().indexes.back(); }
  std::vector<table::Item> Scan(const table::Index* index = nullptr) {
    return Must(On(ReadAllPages(
        &tables(), orders, {orders->layout.Segment(orders->schema(), index), {index != nullptr ? index->id : 0}})));
  }
  ObjectKey KeyOf(const table::Item& item, const table::Index* index = nullptr) {
    const table::KeyName name = orders->layout.NameOf(orders->schema(), index, item).value();
    return {kTablesType, name.bucket, name.key};
  }
  // A tag whose index entry has another first owner than the items, and than the catalog.
  std::string TagElsewhere() {
    const table::KeyName catalog = orders->layout.CatalogHead();
    for (std::string tag = "t";; tag += 't') {
      const size_t owner = WalkOf(KeyOf(Order(0, tag), global()))[0];
      if (owner != WalkOf(KeyOf(Order(0)))[0] && owner != WalkOf({kTablesType, catalog.bucket, catalog.key})[0])
        return tag;
    }
  }
  // With one copy: returns an item whose fence the catalog's node cannot raise. Calls then go through that node.
  table::Item CutAnItemFromTheCatalog() {
    const table::KeyName catalog = orders->layout.CatalogHead();
    at = WalkOf({kTablesType, catalog.bucket, catalog.key})[0];
    for (std::string key = "k";; key += 'k') {
      table::Item item =
          table::ItemWith({{"pk", table::Text(key)}, {"sk", table::Text(key)}, {"tag", table::Text(key)}});
      if (WalkOf(KeyOf(item))[0] == at) continue;
      CutLink(at, WalkOf(KeyOf(item))[0]);
      return item;
    }
  }
  void RestartWith(size_t index, uint32_t protocol_version) {
    node(index).Crash();
    node(index).UpgradeTo(protocol_version);
    node(index).Start();
    AwaitWhole();
    RunFor(std::chrono::seconds(10));
  }
  void DeleteTable() {
    table::Definition next = orders->definition;
    next.state = table::State::kDeleting;
    Must(On(tables().Replace(orders, next, tables().NewDeadline())));
  }
  bool Stores(const ObjectKey& key) {
    const Bytes* stored = StoredAt(WalkOf(key)[0], key);
    return stored != nullptr && !Must(table::ValueOfObject(*stored)).empty();
  }

  size_t at = 0;
  table::TablePtr orders;

 private:
  static SimClusterConfig ConfigWith(std::string_view bug, size_t members, size_t spares) {
    SimClusterConfig config = ConsistentCluster::Config(members, spares);
    config.planted = bug;
    config.service.catches_up = false;
    config.service.stream_retention = std::chrono::minutes(2);
    return config;
  }
};

inline void TablesHoldOnlyWithout(std::string_view bug, bool (*holds)(OrdersCluster&), uint32_t n_val = 3) {
  for (const std::string_view planted : {kNoBug, bug}) {
    OrdersCluster cluster(planted, 3, n_val);
    EXPECT_EQ(holds(cluster), planted == kNoBug) << planted;
  }
}

}  // namespace dynamo::sim
