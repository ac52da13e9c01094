#include "node/core/table/expression/checks.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "common/base/text.h"
#include "node/core/table/item/number.h"

namespace dynamo::table {
namespace {

constexpr size_t kInOperandsMax = 100;

std::string PathText(const Path& path) {
  std::string text;
  for (const auto& [name, index] : path)
    text += (text.empty() ? "" : ", ") + (name.empty() ? fmt::format("[{}]", index) : name);
  return '[' + text + ']';
}

std::string BoundText(Value value) {
  std::string text = IsScalar(value.type) ? std::string(value.payload) : "...";
  if (value.type == Type::kNumber) text = NumberText(text);
  if (value.type == Type::kBinary) text = Base64Encode(text);
  if (value.type >= Type::kBool) text = value.type == Type::kBool && value.payload.empty() ? "false" : "true";
  return fmt::format("AttributeValue: {{{}:{}}}", TypeName(value.type), text);
}

std::string FaultOfBounds(Value lower, Value upper) {
  if (lower.type == upper.type && lower <= upper) return "";
  return fmt::format("The BETWEEN operator requires {}; lower bound operand: {}, upper bound operand: {}",
                     lower.type == upper.type ? "upper bound to be greater than or equal to lower bound"
                                              : "same data type for lower and upper bounds",
                     BoundText(lower), BoundText(upper));
}

bool TakesType(Op op, Type type) {
  switch (op) {
    case Op::kPlus:
    case Op::kMinus: return type == Type::kNumber;
    case Op::kLess:
    case Op::kLessOrEqual:
    case Op::kGreater:
    case Op::kGreaterOrEqual:
    case Op::kBetween: return IsScalar(type);
    case Op::kListAppend: return type == Type::kList;
    case Op::kSize: return type != Type::kNumber && type < Type::kBool;
    case Op::kBeginsWith: return type == Type::kString || type == Type::kBinary;
    case Op::kAdd: return type == Type::kNumber || IsSet(type);
    case Op::kDelete: return IsSet(type);
    default: return true;
  }
}

}  // namespace

std::string_view OpName(Op op) {
  static constexpr std::array<std::string_view, static_cast<size_t>(Op::kDelete) + 1> kNames = {"",
                                                                                                "",
                                                                                                "size",
                                                                                                "if_not_exists",
                                                                                                "list_append",
                                                                                                "+",
                                                                                                "-",
                                                                                                "=",
                                                                                                "<>",
                                                                                                "<",
                                                                                                "<=",
                                                                                                ">",
                                                                                                ">=",
                                                                                                "BETWEEN",
                                                                                                "IN",
                                                                                                "attribute_exists",
                                                                                                "attribute_not_exists",
                                                                                                "attribute_type",
                                                                                                "begins_with",
                                                                                                "contains",
                                                                                                "AND",
                                                                                                "OR",
                                                                                                "NOT",
                                                                                                "SET",
                                                                                                "REMOVE",
                                                                                                "ADD",
                                                                                                "DELETE"};
  return kNames.at(static_cast<size_t>(op));
}

std::string WrongOperandType(Op op, Type type) {
  static constexpr std::array<std::string_view, 10> kLongNames = {"STRING", "NUMBER", "Binary", "",     "",
                                                                  "",       "LIST",   "MAP",    "BOOL", "NULL"};
  const std::string which = op < Op::kAdd
                                ? fmt::format("operator or function: {}, operand type: {}", OpName(op), TypeName(type))
                                : fmt::format("operator: {}, operand type: {}, typeSet: ALLOWED_FOR_ADD_OPERAND",
                                              OpName(op), kLongNames.at(static_cast<size_t>(type)));
  return "Incorrect operand type for operator or function; " + which;
}

std::string FaultOfOperands(const Expression& expression, Op op, std::span<const Instruction> operands) {
  const auto constant = [&](size_t i) -> Value { return expression.constants[operands[i].argument]; };
  if ((op == Op::kIfNotExists || op == Op::kListAppend) && operands.size() != 2) {
    return fmt::format(
        "Incorrect number of operands for operator or function; operator or function: {}, number of operands: {}",
        OpName(op), operands.size());
  }
  if (op == Op::kIfNotExists && operands[0].op != Op::kPath)
    return "Operator or function requires a document path; operator or function: if_not_exists";
  if (op == Op::kIn && operands.size() - 1 > kInOperandsMax)
    return fmt::format("The IN operator is provided with too many operands; number of operands: {}",
                       operands.size() - 1);
  for (size_t i = 0; i < operands.size(); ++i) {
    if (operands[i].op == Op::kConstant && !TakesType(op, constant(i).type))
      return WrongOperandType(op, constant(i).type);
  }
  if (op == Op::kHasType && operands[1].op == Op::kConstant && constant(1).type != Type::kString)
    return WrongOperandType(op, constant(1).type);
  if (op == Op::kHasType && operands[1].op == Op::kConstant && !TypeNamed(constant(1).payload))
    return fmt::format("Invalid attribute type name found; type: {}, valid types: {{N,BS,L,B,NULL,M,S,SS,NS,BOOL}}",
                       constant(1).payload);
  if (op == Op::kBetween && operands[1].op == Op::kConstant && operands[2].op == Op::kConstant)
    return FaultOfBounds(constant(1), constant(2));
  if (op != Op::kContains || operands[0].op != Op::kPath || operands[1].op != Op::kPath) return "";
  const Path& first = expression.paths[operands[0].argument];
  if (first != expression.paths[operands[1].argument]) return "";
  return "The first operand must be distinct from the remaining operands for this operator or function; operator: "
         "contains, first operand: " +
         PathText(first);
}

std::string FaultOfPaths(std::span<const Path> paths) {
  std::vector<size_t> sorted(paths.size());
  for (size_t i = 0; i < sorted.size(); ++i) sorted[i] = i;
  std::ranges::sort(sorted, [paths](size_t a, size_t b) { return paths[a] < paths[b]; });
  for (size_t i = 1; i < sorted.size(); ++i) {
    const Path &one = paths[std::min(sorted[i - 1], sorted[i])], &two = paths[std::max(sorted[i - 1], sorted[i])];
    const auto [a, b] = std::ranges::mismatch(one, two);
    const bool overlap = a == one.end() || b == two.end();
    if (!overlap && a->name.empty() == b->name.empty()) continue;
    return fmt::format(
        "Two document paths {} with each other; must remove or rewrite one of these paths; path one: {}, path two: {}",
        overlap ? "overlap" : "conflict", PathText(one), PathText(two));
  }
  return "";
}

}  // namespace dynamo::table
