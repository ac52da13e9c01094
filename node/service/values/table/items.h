// Writes and reads single items and pages. Errors as TableHandler. The catalog outlives each call.
#pragma once

#include "node/service/values/table/catalog.h"

namespace dynamo::table {

// Repeats a WriteItem while a transaction holds the item, until `patience` has passed.
Async<Result<Written>> RunWrite(Catalog* catalog, TablePtr table, consistent::Call call, Duration patience);
consistent::Call CallOfWrite(KeyName name, const WriteItem& write);

Async<Result<Written>> WriteOne(Catalog* catalog, TablePtr table, WriteItem write);
Async<Result<Got>> GetOne(Catalog* catalog, TablePtr table, Item key, GetItem get, bool consistent);
Async<Result<GotVersion>> GetOneVersion(Catalog* catalog, TablePtr table, Item key, GetVersion get);
// The one loop of Query and Scan.
Async<Result<ItemPage>> ReadPage(Catalog* catalog, Scope* scope, TablePtr table, PageRequest request);

}  // namespace dynamo::table
