// Checks the keys that a request gives against the schema. All fail with ValidationException.
#pragma once

#include "node/env/handler/table_handler.h"

namespace dynamo::dynamodb {

bool HasKeyTypes(const table::Schema& schema, std::string_view item, bool only_key);
// Exactly the attributes of the table's key.
Status CheckKey(const table::Schema& schema, std::string_view key);
// An item to put: its keys and its size.
Status CheckItem(const table::Schema& schema, std::string_view item);

// `index`: nullptr for the table itself.
Result<table::Range> RangeOfKeyCondition(const table::Table& table, const table::Index* index,
                                         const table::Expression& condition);
// The stored key of an ExclusiveStartKey.
Result<Bytes> PlaceOfStartKey(const table::Table& table, const table::Index* index, std::string_view key);

}  // namespace dynamo::dynamodb
