// Compares the items of two tables while they are written to. The orders of their Scans differ, so each is scanned, and
// its keys are looked up in the other. A key that differs is read again later, since a change may be on its way.
#pragma once

#include "tools/dynamoctl/moves/live_table.h"

namespace dynamo::ctl {

struct Difference {
  // kChanging: the key has differed at each look, but never stayed the same between two.
  enum class Kind : uint8_t { kOnlyRemote, kOnlyInStore, kUnequal, kChanging };

  boost::json::value key;
  Kind kind = Kind::kUnequal;
};

struct ComparedSide {
  LiveTable* table;
  std::string ttl_attribute;  // Empty: none. An item that has expired need not be in this table.
};

// Returns the number of the remote table's items. `settling`: the time between two looks at a key. `take` is called by
// several threads.
Result<uint64_t> CompareItems(const ComparedSide& remote, const ComparedSide& store, Duration settling,
                              const std::function<Status(std::vector<Difference>)>& take);

}  // namespace dynamo::ctl
