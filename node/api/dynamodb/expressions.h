// Reads the expressions of a request, or the legacy parameters that stand for them.
#pragma once

#include <span>

#include "node/api/dynamodb/shape.h"
#include "node/core/table/expression/expression.h"

namespace dynamo::dynamodb {

struct Expressions {
  table::Expression update, key_condition, projection;
  table::Expression condition;  // Or the filter.
};

// `known`: the members of the request's shape. Fails with ValidationException.
Result<Expressions> ReadExpressions(Parameter request, std::span<const ShapeMember> known);

}  // namespace dynamo::dynamodb
