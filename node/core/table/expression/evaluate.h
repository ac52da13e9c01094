// Runs expressions on an item.
#pragma once

#include <string_view>

#include "node/core/table/expression/expression.h"

namespace dynamo::table {

// A unit of work is a few nanoseconds: a byte of a container that is searched, or several bytes of a text.
inline constexpr uint64_t kItemWorkMax = 8u << 20, kTurnWork = 1u << 20, kPageWorkMax = 256u << 20;
Error TooMuchWork();
// The operators that may go through a whole item.
size_t SearchesIn(const Expression& condition);

// A comparison with an absent attribute, or of different types, is false; but for "not equal".
// kInvalidArgument: it takes more than kItemWorkMax. Adds its work to `work`, unless that is nullptr.
Result<bool> Holds(const Expression& condition, std::string_view item, uint64_t* work = nullptr);

// Every action reads the old item. kInvalidArgument, with DynamoDB's text: an operand or a path does not fit the item,
// or the result is too large or too deep.
Result<Item> Update(const Expression& update, std::string_view item);

}  // namespace dynamo::table
