#include "node/api/dynamodb/legacy.h"

#include <algorithm>

#include "node/api/dynamodb/errors.h"
#include "node/api/dynamodb/item_json.h"

namespace dynamo::dynamodb {
namespace {

using table::Op;

// No text limits these parameters, and a filter runs for each item of a page.
constexpr size_t kLegacyInstructionsMax = 4096;

struct Comparison {
  std::string_view name;
  Op op;
  size_t operands_min, operands_max;
};
constexpr Comparison kComparisons[] = {{"EQ", Op::kEqual, 1, 1},
                                       {"NE", Op::kNotEqual, 1, 1},
                                       {"LT", Op::kLess, 1, 1},
                                       {"LE", Op::kLessOrEqual, 1, 1},
                                       {"GT", Op::kGreater, 1, 1},
                                       {"GE", Op::kGreaterOrEqual, 1, 1},
                                       {"BETWEEN", Op::kBetween, 2, 2},
                                       {"IN", Op::kIn, 1, SIZE_MAX},
                                       {"NOT_NULL", Op::kExists, 0, 0},
                                       {"NULL", Op::kNotExists, 0, 0},
                                       {"BEGINS_WITH", Op::kBeginsWith, 1, 1},
                                       {"CONTAINS", Op::kContains, 1, 1},
                                       {"NOT_CONTAINS", Op::kContains, 1, 1}};

bool Compares(Op op, table::Type type) {
  if (op == Op::kEqual || op == Op::kNotEqual) return true;
  if (op == Op::kContains) return IsScalar(type) || type >= table::Type::kBool;
  return IsScalar(type) && (op != Op::kBeginsWith || type != table::Type::kNumber);
}

Status AddAttribute(std::string_view name, table::Expression* out) {
  if (name.empty()) return InvalidValues("Empty attribute name");
  if (out->code.size() > kLegacyInstructionsMax) return InvalidValues("Too many attributes or values in one parameter");
  out->AddPath({{std::string(name)}});
  return {};
}

Status AddComparison(std::string_view name, std::span<const json::value> operands, table::Expression* out) {
  for (const json::value& operand : operands.first(std::min(operands.size(), kLegacyInstructionsMax))) {
    Result<table::OwnedValue> value = ReadValue(operand);
    if (!value) return Fail(std::move(value.error()));
    out->AddConstant(*std::move(value));
  }
  const Comparison* const comparison = std::ranges::find(kComparisons, name, &Comparison::name);
  if (comparison == std::end(kComparisons)) return InvalidValues("Invalid comparison operator: {}", name);
  if (operands.size() < comparison->operands_min ||
      operands.size() > std::min(comparison->operands_max, kLegacyInstructionsMax))
    return InvalidValues("Invalid number of argument(s) for the {} ComparisonOperator", name);
  const auto values = std::span(out->constants).last(operands.size());
  for (const table::Value value : values) {
    if (value.type != values.front().type)
      return InvalidValues("AttributeValues inside AttributeValueList must be of same type");
    if (!Compares(comparison->op, value.type))
      return InvalidValues("ComparisonOperator {} is not valid for {} AttributeValue type", name, TypeName(value.type));
  }
  if (comparison->op == Op::kBetween && values.front().payload > values.back().payload)
    return Invalid("The BETWEEN condition was provided a range where the lower bound is greater than the upper bound");
  out->Add(comparison->op, 1 + operands.size());
  if (name != "NOT_CONTAINS") return {};
  // Unlike NOT contains(), this operator needs the attribute.
  out->Add(Op::kNot, 1);
  out->Add(Op::kPath, out->paths.size() - 1);
  out->Add(Op::kExists, 1);
  out->Add(Op::kAnd, 2);
  return {};
}

Status AddExpectation(std::string_view attribute, Parameter expected, table::Expression* out) {
  const Parameter value = expected["Value"], list = expected["AttributeValueList"], exists = expected["Exists"];
  const Parameter comparison = expected["ComparisonOperator"];
  const auto refuse = [attribute](std::string_view why) {
    return InvalidValues("{} for Attribute: {}", why, attribute);
  };
  if (value && list) return refuse("Value and AttributeValueList cannot be used together");
  const std::span<const json::value> operands = value ? std::span(&*value, 1) : list.elements();
  if (comparison) {
    if (exists) return refuse("Exists and ComparisonOperator cannot be used together");
    if (!value && !list && !comparison.text().ends_with("NULL") &&
        std::ranges::count(kComparisons, comparison.text(), &Comparison::name) > 0)
      return refuse(
          fmt::format("Value or AttributeValueList must be used with ComparisonOperator: {}", comparison.text()));
    return AddComparison(comparison.text(), operands, out);
  }
  if (list) return refuse("AttributeValueList can only be used with a ComparisonOperator");
  if (!value && exists.flag(true))
    return refuse(fmt::format("Value must be provided when Exists is {}", exists ? "true" : "null"));
  if (value && !exists.flag(true)) return refuse("Value cannot be used when Exists is false");
  return AddComparison(value ? "EQ" : "NULL", operands, out);
}

Status AddAction(Parameter update, table::Expression* out) {
  const std::string_view action = update["Action"].text();
  const auto refuse = [](std::string_view why) {
    return Refuse("ValidationException", table::InvalidParameter(why).message);
  };
  if (!update["Value"]) {
    if (action != "DELETE") return refuse("Only DELETE action is allowed when no attribute value is specified");
    out->Add(Op::kRemove, 1);
    return {};
  }
  Result<table::OwnedValue> value = ReadValue(update["Value"]);
  if (!value) return Fail(std::move(value.error()));
  const table::Type type = value->type;
  if (action == "DELETE" && !IsSet(type))
    return refuse(fmt::format("DELETE action with value is not supported for the type {}", TypeName(type)));
  if (action == "ADD" && !IsSet(type) && type != table::Type::kNumber && type != table::Type::kList)
    return refuse(fmt::format("ADD action is not supported for the type {}", TypeName(type)));
  out->AddConstant(*std::move(value));
  out->Add(action == "ADD" ? Op::kAdd : action == "DELETE" ? Op::kDelete : Op::kSet, 2);
  return {};
}

}  // namespace

Result<table::Expression> LegacyCondition(Parameter conditions, Op join, bool is_expected) {
  table::Expression out;
  out.is_legacy = true;
  for (const json::key_value_pair& each : conditions.members()) {
    const Parameter condition = each.value();
    Status added = AddAttribute(each.key(), &out);
    if (added)
      added = is_expected ? AddExpectation(each.key(), condition, &out)
                          : AddComparison(condition["ComparisonOperator"].text(),
                                          condition["AttributeValueList"].elements(), &out);
    if (!added) return Fail(std::move(added.error()));
    if (out.paths.size() > 1) out.Add(join, 2);
  }
  return out;
}

Result<table::Expression> LegacyUpdate(Parameter updates) {
  table::Expression out;
  out.is_legacy = true;
  for (const json::key_value_pair& each : updates.members()) {
    if (Status added = AddAttribute(each.key(), &out); !added) return Fail(std::move(added.error()));
    if (Status added = AddAction(each.value(), &out); !added) return Fail(std::move(added.error()));
  }
  return out;
}

Result<table::Expression> LegacyProjection(Parameter names) {
  table::Expression out;
  for (const Parameter name : names.elements()) {
    if (Status added = AddAttribute(name.text(), &out); !added) return Fail(std::move(added.error()));
  }
  std::ranges::sort(out.paths);
  const auto twice = std::ranges::adjacent_find(out.paths);
  if (twice != out.paths.end()) return InvalidValues("Duplicate value in attribute name: {}", twice->front().name);
  return out;
}

}  // namespace dynamo::dynamodb
