// Parses DynamoDB's expressions, and resolves their placeholders.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "node/core/table/expression/expression.h"

namespace dynamo::table {

// By "#name" or ":value". A name is a string that is not empty.
struct Placeholder {
  OwnedValue value;
  bool used = false;
};
using Placeholders = std::map<std::string, Placeholder, std::less<>>;

// Of a projection only the paths count, which are sorted.
enum class Grammar : uint8_t { kCondition, kUpdate, kProjection };

// kInvalidArgument, with what follows "Invalid ...Expression: " in DynamoDB's text.
Result<Expression> ParseExpression(std::string_view text, Grammar grammar, Placeholders* placeholders);

}  // namespace dynamo::table
