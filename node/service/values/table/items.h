// Writes and reads single items and pages. Errors as TableHandler. The catalog outlives each call.
#pragma once

#include "node/service/values/table/catalog.h"

namespace dynamo::table {

Async<Result<Written>> WriteOne(Catalog* catalog, TablePtr table, WriteItem write);
Async<Result<Got>> GetOne(Catalog* catalog, TablePtr table, Item key, GetItem get, bool consistent);
// The one loop of Query and Scan.
Async<Result<ItemPage>> ReadPage(Catalog* catalog, Scope* scope, TablePtr table, PageRequest request);

}  // namespace dynamo::table
