// Writes and reads single items and pages. Errors as TableHandler. The catalog outlives each call.
#pragma once

#include "common/base/backoff.h"
#include "node/service/values/table/catalog.h"

namespace dynamo::table {

inline Backoff PausesForALock() { return {std::chrono::milliseconds(4), std::chrono::milliseconds(50)}; }

// Repeats a WriteItem while a transaction holds the item, but not after `patient_until`.
Async<Result<Written>> RunWrite(Catalog* catalog, TablePtr table, consistent::Call call, TimePoint patient_until);
consistent::Call CallOfWrite(KeyName name, const WriteItem& write, TimePoint deadline);

Async<Result<Written>> WriteOne(Catalog* catalog, TablePtr table, WriteItem write, TimePoint deadline);
Async<Result<Got>> GetOne(Catalog* catalog, TablePtr table, Item key, GetItem get, bool consistent, TimePoint deadline);
Async<std::vector<Result<Got>>> GetEachOf(Catalog* catalog, TablePtr table, std::vector<Item> keys, GetItem get,
                                          bool consistent, TimePoint deadline);
Async<Result<GotVersion>> GetOneVersion(Catalog* catalog, TablePtr table, Item key, GetVersion get, TimePoint deadline);
// The one loop of Query and Scan.
Async<Result<ItemPage>> ReadPage(Catalog* catalog, TablePtr table, PageRequest request, TimePoint deadline);

}  // namespace dynamo::table
