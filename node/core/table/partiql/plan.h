// Turns a statement into the reads and writes of the other operations. The whole WHERE clause stays their filter or
// condition, so the keys that are found here only narrow the search. All errors are kInvalidArgument.
#pragma once

#include "node/core/table/partiql/statement.h"

namespace dynamo::table {

// The ranges of a SELECT, without overlaps and in the order of its result. `index`: nullptr for the table itself.
Result<std::vector<Range>> RangesOfSelect(const Layout& layout, const Schema& schema, const Index* index,
                                          const Statement& select);
// Empty: the clause does not name exactly one item.
Result<Item> KeyOfWhere(const Schema& schema, const Expression& where);
// Of any statement but a SELECT.
Result<WriteItem> WriteOfStatement(const Schema& schema, Statement statement);

// The attributes from which the columns are taken. Sorted.
std::vector<Path> AttributesOfColumns(const Statement& select);
Item RowOf(const Statement& select, std::string_view item);

}  // namespace dynamo::table
