// Judges a history of transactions over several keys (P31): whether one order of them explains all reads, and keeps the
// order of those that did not overlap. The search is that of Wing and Gong, with Lowe's memory of visited states.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "tests/oracle/history.h"

namespace dynamo::oracle {

struct KeysTransaction {
  // By the number of the key. Each value is written once, and 0 stands for an absent key.
  using Values = std::map<size_t, uint64_t>;

  std::string what;               // For people.
  uint64_t begun = 0, ended = 0;  // Events of one counter.
  Outcome outcome = Outcome::kUnknown;
  Values read = {};  // Before its own writes. Counts only with Outcome::kOk.
  Values written = {};
};

// Returns where the longest order ends; empty: the history is strictly serializable.
std::string CheckStrictlySerializable(std::vector<KeysTransaction> history);

}  // namespace dynamo::oracle
