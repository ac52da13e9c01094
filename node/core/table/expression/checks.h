// The rules that an expression must meet beside its grammar. Each function returns DynamoDB's text for the broken rule,
// or nothing.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "node/core/table/expression/expression.h"

namespace dynamo::table {

// As it is written in an expression: "<=", "begins_with".
std::string_view OpName(Op op);

// `operands`: the last instruction of each.
std::string FaultOfOperands(const Expression& expression, Op op, std::span<const Instruction> operands);
std::string WrongOperandType(Op op, Type type);
// Of the paths of a projection, or those that an update changes.
std::string FaultOfPaths(std::span<const Path> paths);

}  // namespace dynamo::table
