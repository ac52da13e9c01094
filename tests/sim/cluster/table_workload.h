// Clients that write, get and page through the items of one table, while the table is deleted and created again, and
// its global index and its stream come and go (P21). Further clients use a Bank (P22).
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "node/env/handler/table_handler.h"
#include "tests/oracle/check.h"
#include "tests/sim/cluster/bank.h"
#include "tests/sim/cluster/clients.h"

namespace dynamo::sim {

// The items of all pages.
Async<Result<std::vector<table::Item>>> ReadAllPages(table::TableHandler* tables, table::TablePtr table,
                                                     table::PageRequest request);

class TableWorkload {
 public:
  // Does nothing unless the plan has tables.
  TableWorkload(SimCluster* cluster, const ConsistentPlan& plan)
      : cluster_(cluster), plan_(plan), bank_(cluster, plan.cuts, &violations_, &counts_) {}

  Status Create();
  // It outlives the clients and the nodes' calls.
  void Start(Clients* clients);
  // Call it after all faults.
  Async<std::vector<oracle::Violation>> Check();
  const OperationCounts& counts() const { return counts_; }
  const Bank& bank() const { return bank_; }

 private:
  // Times are those of `events_`.
  struct ItemWrite {
    table::Item item;  // Empty: a delete.
    bool may_expire = false;
    uint64_t began = 0;
    uint64_t ended = UINT64_MAX;  // Stays so if the outcome is unknown.
    bool refused = false;
  };
  struct ItemRead {
    table::Item found;
    uint64_t began = 0, ended = 0;
  };
  struct ItemHistory {
    std::vector<ItemWrite> writes = {{.item = {}, .ended = 0}};
    std::vector<ItemRead> reads;

    bool Explains(const ItemRead& read) const;
  };
  struct TableHistory {
    uint64_t known_at = 0, freed_at = UINT64_MAX;
    std::map<table::Item, ItemHistory> items = {};  // By key.
  };

  Async<> Operate(int id, Rng rng, std::string* changed);
  // These run on a node, and end with it.
  Async<Status> Use(Rng rng, table::TableHandler* tables);
  Async<Status> Administer(Rng rng, table::TableHandler* tables);
  Async<Status> Split(std::string name, table::TableHandler* tables);
  Async<Status> ReadStream(std::string name, table::TableHandler* tables);
  Async<Result<table::TablePtr>> Load(table::TableHandler* tables);
  Async<Status> Write(Rng rng, table::TableHandler* tables, table::TablePtr table);
  Async<Status> ReadPages(Rng rng, table::TableHandler* tables, table::TablePtr table);
  // Fails with what is not yet as it must be at rest.
  Async<Status> Inspect(table::TableHandler* tables);
  void Report(std::string what) { violations_.push_back({"P21", kTablesType, std::move(what)}); }

  SimCluster* cluster_;
  ConsistentPlan plan_;
  uint64_t events_ = 0;
  std::map<uint64_t, TableHistory> histories_;  // By the table's id.
  std::vector<oracle::Violation> violations_;
  OperationCounts counts_;
  Bank bank_;
};

}  // namespace dynamo::sim
