#include "node/api/dynamodb/keys.h"

#include <map>

#include "node/api/dynamodb/errors.h"
#include "node/core/table/expression/checks.h"

namespace dynamo::dynamodb {
namespace {

Status CheckKeyLength(const table::KeyAttribute& attribute, table::Value value) {
  if (value.payload.empty()) {
    return Invalid(
        "One or more parameter values are not valid. The AttributeValue for a key attribute cannot contain an empty {} "
        "value. Key: {}",
        value.type == table::Type::kString ? "string" : "binary", attribute.name);
  }
  if (attribute.sorts && value.payload.size() > table::kSortKeyBytesMax)
    return InvalidValues("Aggregated size of all range keys has exceeded the size limit of 1024 bytes");
  if (value.payload.size() > table::kPartitionKeyBytesMax)
    return InvalidValues("Size of hashkey has exceeded the maximum size limit of2048 bytes");
  return {};
}

size_t CountOfAttributes(std::string_view item) {
  size_t count = 0;
  for (table::Elements at(table::AsMap(item)); at != table::Elements::end(); ++at) ++count;
  return count;
}

using KeyConditions = std::map<std::string_view, table::SortCondition>;

Result<KeyConditions> ConditionsByAttribute(const table::Expression& condition) {
  using enum table::Op;
  const auto refuse = [](std::string_view why) { return Invalid("Invalid KeyConditionExpression: {}", why); };
  KeyConditions conditions;
  std::vector<table::Instruction> operands;
  for (auto [op, argument] : condition.code) {
    if (op <= kConstant) operands.push_back({op, argument});
    if (op <= kConstant || op == kAnd) continue;
    if (op != kEqual && op != kBeginsWith && (op < kLess || op > kBetween)) {
      if (condition.is_legacy) return Invalid("Attempted conditional constraint is not an indexable operation");
      return Invalid("Invalid operator used in KeyConditionExpression: {}", OpName(op));
    }
    if (op < kBetween && operands.front().op == kConstant) {
      std::swap(operands.front(), operands.back());
      op = Mirrored(op);
    }
    if (operands.front().op != kPath || std::ranges::count(operands, kPath, &table::Instruction::op) != 1)
      return refuse("Each condition must compare one key attribute with values");
    const table::Path& path = condition.paths[operands.front().argument];
    const table::SortCondition one{op, condition.constants[operands[1].argument],
                                   condition.constants[operands.back().argument]};
    if (path.size() > 1) return refuse("KeyConditionExpressions cannot have conditions on nested attributes");
    if (op != kEqual && !IsScalar(one.value.type)) return refuse(WrongOperandType(op, one.value.type));
    if (!conditions.emplace(path.front().name, one).second)
      return refuse("KeyConditionExpressions must only contain one condition per key");
    operands.clear();
  }
  return conditions;
}

}  // namespace

bool HasKeyTypes(const table::Schema& schema, std::string_view item, bool only_key) {
  const auto fits = [item](const table::KeyAttribute& attribute) {
    return table::AttributeOf(item, attribute.name).value_or(table::Value()).type == attribute.type;
  };
  return std::ranges::all_of(schema.key, fits) && (!only_key || CountOfAttributes(item) == schema.key.size());
}

Status CheckKey(const table::Schema& schema, std::string_view key) {
  if (!HasKeyTypes(schema, key, /*only_key=*/true)) return Fail(table::WrongKey());
  for (const table::KeyAttribute& attribute : schema.key) {
    const table::Value value = *table::AttributeOf(key, attribute.name);
    if (Status fits = CheckKeyLength(attribute, value); !fits) return fits;
  }
  return {};
}

Status CheckItem(const table::Schema& schema, std::string_view item) {
  for (const table::KeyAttribute& attribute : schema.key) {
    const std::optional<table::Value> value = table::AttributeOf(item, attribute.name);
    if (!value) return InvalidValues("Missing the key {} in the item", attribute.name);
    if (value->type != attribute.type)
      return InvalidValues("Type mismatch for key {} expected: {} actual: {}", attribute.name, TypeName(attribute.type),
                           TypeName(value->type));
    if (Status fits = CheckKeyLength(attribute, *value); !fits) return fits;
  }
  if (table::ItemSize(item) > table::kItemSizeMax) return Invalid("Item size has exceeded the maximum allowed size");
  return CheckIndexKeys(schema, "", item);
}

Result<table::Range> RangeOfKeyCondition(const table::Table& table, const table::Index* index,
                                         const table::Expression& condition) {
  const table::KeySchema& key = index != nullptr ? index->key : table.schema().key;
  const Result<KeyConditions> conditions = ConditionsByAttribute(condition);
  if (!conditions) return Fail(conditions.error());
  if (conditions->size() > key.size()) {
    return Invalid(
        "The number of query conditions ({}) exceeds the number of key attributes defined in the schema ({})",
        conditions->size(), key.size());
  }
  std::vector<table::Value> fixed;
  std::optional<table::SortCondition> last;
  for (size_t i = 0; i < key.size() && (i < conditions->size() || !key[i].sorts); ++i) {
    const auto found = conditions->find(key[i].name);
    if (found == conditions->end()) return Invalid("Query condition missed key schema element: {}", key[i].name);
    const table::SortCondition& one = found->second;
    if (one.value.type != key[i].type) return InvalidValues("Condition parameter type does not match schema type");
    if (last || (one.op != table::Op::kEqual && !key[i].sorts)) return Invalid("Query key condition not supported");
    one.op == table::Op::kEqual ? fixed.push_back(one.value) : static_cast<void>(last = one);
  }
  return table.layout.Query(table.schema(), index, fixed, last);
}

Result<Bytes> PlaceOfStartKey(const table::Table& table, const table::Index* index, std::string_view key) {
  std::optional<table::KeyName> name = table.layout.NameOf(table.schema(), index, key);
  if (!name || CountOfAttributes(key) != KeyPaths(table.schema(), index).size())
    return Invalid("The provided starting key is invalid");
  return std::move(name->key);
}

}  // namespace dynamo::dynamodb
