// Parses the statements of DynamoDB's subset of PartiQL into expressions.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "node/core/table/calls.h"

namespace dynamo::table {

struct Statement {
  // kExists: a SELECT that is a condition of a transaction.
  enum class Kind : uint8_t { kSelect, kExists, kInsert, kUpdate, kDelete };
  struct Order {
    std::string attribute;
    bool descends = false;
  };

  Kind kind = Kind::kSelect;
  std::string table, index;
  std::map<std::string, Path> columns;  // By their names in the result. Empty: all attributes.
  Expression where, update;
  std::vector<Order> order;
  Item item;  // Of an INSERT.
  WriteItem::Returns returns = WriteItem::Returns::kNone;
};

// `parameters`: one for each question mark. kInvalidArgument, with the text for the client.
Result<Statement> ParseStatement(std::string_view text, std::span<const OwnedValue> parameters);

}  // namespace dynamo::table
