#include "node/api/dynamodb/expressions.h"

#include <fmt/ranges.h>

#include <algorithm>

#include "node/api/dynamodb/errors.h"
#include "node/api/dynamodb/item_json.h"
#include "node/api/dynamodb/legacy.h"
#include "node/core/table/expression/parser.h"
#include "node/core/table/expression/tokens.h"

namespace dynamo::dynamodb {
namespace {

using table::Grammar;

constexpr size_t kPlaceholderBytesMax = 255, kPlaceholdersBytesMax = 2u << 20;

struct Source {
  std::string_view name;
  Grammar grammar;
  table::Expression Expressions::* result;
};
constexpr Source kExpressionSources[] = {{"UpdateExpression", Grammar::kUpdate, &Expressions::update},
                                         {"ConditionExpression", Grammar::kCondition, &Expressions::condition},
                                         {"ProjectionExpression", Grammar::kProjection, &Expressions::projection},
                                         {"FilterExpression", Grammar::kCondition, &Expressions::condition},
                                         {"KeyConditionExpression", Grammar::kCondition, &Expressions::key_condition}};
constexpr Source kLegacySources[] = {{"AttributeUpdates", Grammar::kUpdate, &Expressions::update},
                                     {"AttributesToGet", Grammar::kProjection, &Expressions::projection},
                                     {"Expected", Grammar::kCondition, &Expressions::condition},
                                     {"QueryFilter", Grammar::kCondition, &Expressions::condition},
                                     {"ScanFilter", Grammar::kCondition, &Expressions::condition},
                                     {"KeyConditions", Grammar::kCondition, &Expressions::key_condition}};

// Only the errors of such values name their placeholder.
bool IsEmptyValue(Parameter value) {
  const auto is_empty = [](const json::key_value_pair& member) {
    return member.value() == json::array() && member.key().size() == 2;
  };
  return value && (*value).is_object() && std::ranges::all_of(value.members(), is_empty);
}

class ExpressionReader {
 public:
  ExpressionReader(Parameter request, std::span<const ShapeMember> known) : request_(request), known_(known) {}

  Result<Expressions> Read() {
    std::vector<std::string_view> legacy = NamesGiven(kLegacySources), modern = NamesGiven(kExpressionSources);
    if (Given("ConditionalOperator")) legacy.insert(std::ranges::find(legacy, "KeyConditions"), "ConditionalOperator");
    // KeyConditions go with the expressions of filters and projections.
    if (!Given("KeyConditionExpression")) std::erase(legacy, "KeyConditions");
    if (!modern.empty() && !legacy.empty()) {
      return Invalid(
          "Can not use both expression and non-expression parameters in the same request: Non-expression parameters: "
          "{{{}}} Expression parameters: {{{}}}",
          fmt::join(legacy, ", "), fmt::join(modern, ", "));
    }
    const bool takes_values = modern.size() > (Given("ProjectionExpression") ? 1 : 0);
    if (Status read = ReadPlaceholders("ExpressionAttributeNames", '#', !modern.empty()); !read)
      return Fail(std::move(read.error()));
    if (Status read = ReadPlaceholders("ExpressionAttributeValues", ':', takes_values); !read)
      return Fail(std::move(read.error()));
    if (Status read = ReadLegacy(); !read) return Fail(std::move(read.error()));
    if (!modern.empty()) {
      if (Status parsed = Parse(); !parsed) return Fail(std::move(parsed.error()));
    }
    if (Status used = CheckUsed("ExpressionAttributeNames", '#'); !used) return Fail(std::move(used.error()));
    if (Status used = CheckUsed("ExpressionAttributeValues", ':'); !used) return Fail(std::move(used.error()));
    return std::move(expressions_);
  }

 private:
  bool Knows(std::string_view name) const { return std::ranges::count(known_, name, &ShapeMember::name) > 0; }
  Parameter Given(std::string_view name) const { return request_[name] && Knows(name) ? request_[name] : Parameter(); }

  std::vector<std::string_view> NamesGiven(std::span<const Source> sources) const {
    std::vector<std::string_view> names;
    for (const Source& source : sources) {
      if (Given(source.name)) names.push_back(source.name);
    }
    return names;
  }

  Status ReadPlaceholders(std::string_view parameter, char mark, bool has_expression) {
    const Parameter given = Given(parameter);
    if (!given) return {};
    if (!has_expression) {
      return Invalid("{} can only be specified when using expressions{}{}", parameter,
                     mark == ':' && Knows("FilterExpression") ? ": FilterExpression is null" : "",
                     mark == ':' && Knows("KeyConditionExpression") ? " and KeyConditionExpression is null" : "");
    }
    if (given.members().empty()) return Invalid("{} must not be empty", parameter);
    for (const json::key_value_pair& each : given.members()) {
      const std::string_view key = each.key();
      if (key.size() > kPlaceholderBytesMax)
        return Invalid(
            "{} contains invalid key: The expression attribute map contains a key that is too long; size of key: {}",
            parameter, key.size());
      if (key.size() < 2 || key.front() != mark || table::Tokenize(key).front().text != key)
        return Invalid("{} contains invalid key: Syntax error; key: \"{}\"", parameter, key);
      Result<table::OwnedValue> value =
          mark == ':' ? ReadValue(each.value()) : table::Copy({table::Type::kString, Parameter(each.value()).text()});
      if (mark == '#' && value->payload.empty()) value = Invalid("Empty attribute name");
      if (!value) {
        Error& error = value.error();
        if (mark == '#' || IsEmptyValue(each.value()))
          error.message = fmt::format("{} contains invalid value: {} for key {}", parameter, error.message, key);
        return Fail(std::move(error));
      }
      placeholder_bytes_ += key.size() + value->payload.size();
      if (placeholder_bytes_ > kPlaceholdersBytesMax) return Invalid("{} exceeds max size", parameter);
      placeholders_.emplace(key, table::Placeholder{*std::move(value)});
    }
    return {};
  }

  Status Parse() {
    for (const auto& [name, grammar, result] : kExpressionSources) {
      if (!Given(name)) continue;
      Result<table::Expression> parsed = ParseExpression(request_[name].text(), grammar, &placeholders_);
      if (!parsed) return Invalid("Invalid {}: {}", name, parsed.error().message);
      expressions_.*result = *std::move(parsed);
    }
    return {};
  }

  Status ReadLegacy() {
    const Parameter join = Given("ConditionalOperator");
    for (const auto& [name, grammar, result] : kLegacySources) {
      const Parameter given = Given(name);
      if (!given) continue;
      const bool any = join.text() == "OR" && result == &Expressions::condition;
      Result<table::Expression> read =
          grammar == Grammar::kUpdate ? LegacyUpdate(given)
          : grammar == Grammar::kProjection
              ? LegacyProjection(given)
              : LegacyCondition(given, any ? table::Op::kOr : table::Op::kAnd, name == "Expected");
      if (!read) return Fail(std::move(read.error()));
      for (const table::OwnedValue& constant : read->constants) placeholder_bytes_ += constant.payload.size();
      for (const table::Path& path : read->paths) placeholder_bytes_ += path.front().name.size();
      if (placeholder_bytes_ > kPlaceholdersBytesMax) return Invalid("{} exceeds max size", name);
      expressions_.*result = *std::move(read);
    }
    const size_t conditions = expressions_.condition.paths.size();
    if (join && conditions == 0) return Invalid("ConditionalOperator cannot be used without Filter or Expected");
    if (join && conditions == 1)
      return Invalid("ConditionalOperator can only be used when Filter or Expected has two or more elements");
    return {};
  }

  Status CheckUsed(std::string_view parameter, char mark) const {
    std::vector<std::string_view> unused;
    for (const auto& [key, placeholder] : placeholders_) {
      if (!placeholder.used && key.front() == mark) unused.push_back(key);
    }
    if (unused.empty()) return {};
    return Invalid("Value provided in {} unused in expressions: keys: {{{}}}", parameter, fmt::join(unused, ", "));
  }

  Parameter request_;
  std::span<const ShapeMember> known_;
  table::Placeholders placeholders_;
  size_t placeholder_bytes_ = 0;
  Expressions expressions_;
};

}  // namespace

Result<Expressions> ReadExpressions(Parameter request, std::span<const ShapeMember> known) {
  return ExpressionReader(request, known).Read();
}

}  // namespace dynamo::dynamodb
