// Runs expressions on an item.
#pragma once

#include <string_view>

#include "node/core/table/expression/expression.h"

namespace dynamo::table {

// A comparison with an absent attribute, or of different types, is false; but for "not equal".
bool Holds(const Expression& condition, std::string_view item);

// Every action reads the old item. kInvalidArgument, with DynamoDB's text: an operand or a path does not fit the item,
// or the result is too large or too deep.
Result<Item> Update(const Expression& update, std::string_view item);

}  // namespace dynamo::table
