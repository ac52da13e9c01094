// Finds the tables that a command names, each at another server and in the store.
#pragma once

#include <vector>

#include "tools/dynamoctl/tables/table_transfer.h"

namespace dynamo::ctl {

enum class Side : uint8_t { kRemote, kStore };

struct TablePair {
  TableAddress remote, store;

  const TableAddress& at(Side side) const { return side == Side::kRemote ? remote : store; }
  // The table in the store that has the state of their move.
  TableAddress StateTable() const;
};

// `listed`: where the patterns of --tables are looked up. kNotFound: one matches no table.
Result<std::vector<TablePair>> FindTablePairs(const Settings& settings, const admin::Endpoint& remote,
                                              const TableTransfer& transfer, Side listed, Retries* retries);

}  // namespace dynamo::ctl
