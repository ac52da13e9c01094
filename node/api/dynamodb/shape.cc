#include "node/api/dynamodb/shape.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <cmath>
#include <vector>

#include "common/base/text.h"
#include "node/api/dynamodb/errors.h"
#include "node/core/table/definition.h"

namespace dynamo::dynamodb {
namespace {

using ShapeKind = Shape::Kind;

constexpr size_t kViolationsMax = 10, kQuotedBytesMax = 1024;

std::string_view ScalarClassOf(ShapeKind kind) {
  return kind <= ShapeKind::kTable     ? "String"
         : kind == ShapeKind::kBoolean ? "Boolean"
         : kind == ShapeKind::kInteger ? "Integer"
         : kind == ShapeKind::kTime    ? "Date"
                                       : "Long";
}

// DynamoDB's texts name the classes of its implementation.
std::string ClassOf(const Shape& shape) {
  if (shape.kind == ShapeKind::kMap) return fmt::format("java.util.Map<java.lang.String, {}>", ClassOf(*shape.element));
  if (shape.kind == ShapeKind::kList) return fmt::format("java.util.List<{}>", ClassOf(*shape.element));
  if (shape.kind < ShapeKind::kList) return fmt::format("java.lang.{}", ScalarClassOf(shape.kind));
  return fmt::format("com.amazonaws.dynamodb.v20120810.{}", shape.name);
}

std::string WrongTypeText(const Shape& shape, const json::value& value, bool is_element) {
  if (value.is_object()) return "Start of structure or map found where not expected";
  if (value.is_array())
    return fmt::format("Unrecognized collection type {}{}", shape.kind == ShapeKind::kMap ? "" : "class ",
                       ClassOf(shape));
  if (shape.kind >= ShapeKind::kList)
    return is_element || shape.kind == ShapeKind::kValue ? "Unexpected value type in payload" : "Unexpected field type";
  if (shape.kind == ShapeKind::kBoolean && value.is_string()) return "Unexpected token received from parser";
  const char* const token = value.is_string()   ? "STRING"
                            : value.is_number() ? "NUMBER"
                            : value.get_bool()  ? "TRUE"
                                                : "FALSE";
  return fmt::format("{}_VALUE cannot be converted to {}", token, ScalarClassOf(shape.kind));
}

bool HasTypeOf(const Shape& shape, const json::value& value) {
  if (shape.kind <= ShapeKind::kTable) return value.is_string();
  if (shape.kind <= ShapeKind::kLong) return shape.kind == ShapeKind::kBoolean ? value.is_bool() : value.is_number();
  return shape.kind == ShapeKind::kList ? value.is_array() : value.is_object();
}

bool IsAmong(std::string_view choices, std::string_view text) {
  for (size_t comma = 0; (comma = choices.find(',')) != std::string_view::npos; choices.remove_prefix(comma + 2)) {
    if (choices.substr(0, comma) == text) return true;
  }
  return choices == text;
}

class ShapeCheck {
 public:
  Status Run(const Shape& shape, json::value* request) {
    if (Status typed = Check({nullptr, &shape, request}); !typed) return typed;
    if (!whole_message_.empty()) return Invalid("{}", whole_message_);
    if (violations_.empty()) return {};
    return Invalid("{} detected: {}", CountText(violations_.size(), "validation error"), fmt::join(violations_, "; "));
  }

 private:
  struct Place {
    const Place* parent;
    const Shape* shape;
    json::value* value;  // nullptr: absent.
    std::string_view name = {};
    size_t number = 0;  // Of an element of a list or map, from 1.

    std::string Path(Shape::Wording wording) const {
      std::string own = parent->shape->kind == ShapeKind::kList ? std::to_string(number)
                                                                : std::string(name.substr(0, kQuotedBytesMax));
      if (number > 0) own += ".member";
      if (number == 0 && wording == Shape::Wording::kWithValue) own.replace(0, 1, ToLower(own.substr(0, 1)));
      return parent->parent == nullptr ? own : parent->Path(wording) + '.' + own;
    }
  };

  Status Check(const Place& at) {
    const Shape& shape = *at.shape;
    if (shape.kind == ShapeKind::kValue) return {};
    if (at.value == nullptr || at.value->is_null()) {
      Violate(at, "not be null", shape.if_absent);
      return {};
    }
    json::value& value = *at.value;
    if (shape.kind == ShapeKind::kNotOffered) return Invalid("{} is not supported", at.name);
    if (!HasTypeOf(shape, value)) return Refuse("SerializationException", WrongTypeText(shape, value, at.number > 0));
    if (value.is_string()) CheckText(at, value.get_string());
    if (value.is_number()) {
      constexpr double kLargest = 9e18;
      if (shape.kind == ShapeKind::kTime) value = 1000 * std::round(1000 * value.to_number<double>());
      if (!value.is_int64()) value = static_cast<int64_t>(std::clamp(value.to_number<double>(), -kLargest, kLargest));
      CheckBounds(at, "value", value.get_int64());
    }
    return value.is_structured() ? CheckParts(at) : Status();
  }

  Status CheckParts(const Place& at) {
    const Shape& shape = *at.shape;
    Status typed;
    for (const auto& [name, member_shape, required] : shape.members) {
      json::value* const member = at.value->get_object().if_contains(name);
      if (typed && (required || (member != nullptr && !member->is_null())))
        typed = Check({&at, member_shape, member, name});
    }
    if (shape.kind == ShapeKind::kStructure) return typed;
    json::array* const list = at.value->if_array();
    const size_t size = list != nullptr ? list->size() : at.value->get_object().size();
    CheckBounds(at, "length", static_cast<int64_t>(size));
    for (size_t i = 0; i < size && typed; ++i) {
      json::key_value_pair* const entry = list != nullptr ? nullptr : at.value->get_object().begin() + i;
      typed = Check({&at, shape.element, list != nullptr ? &(*list)[i] : &entry->value(),
                     list != nullptr ? "" : entry->key(), i + 1});
    }
    return typed;
  }

  void CheckText(const Place& at, std::string_view text) {
    const Shape& shape = *at.shape;
    if (!shape.choices.empty() && !IsAmong(shape.choices, text))
      Violate(at, fmt::format("satisfy enum value set: [{}]", shape.choices), shape.if_invalid);
    constexpr size_t kArnAsNameBytesMax = 1024;
    if (shape.kind == ShapeKind::kTable && text.size() <= kArnAsNameBytesMax) text = TableNameIn(text);
    if (shape.kind == ShapeKind::kTable && text.empty() && shape.if_absent.empty())
      return Violate(at, "",
                     "1 validation error detected: Value at 'TableName' failed to satisfy constraint: Member must have "
                     "length greater than or equal to 1");
    if (shape.kind != ShapeKind::kString && !table::HasOnlyNameCharacters(text))
      Violate(at, "satisfy regular expression pattern: [a-zA-Z0-9_.-]+", "");
    CheckBounds(at, "length", std::ranges::count_if(text, [](char byte) { return (byte & 0xc0) != 0x80; }));
  }

  void CheckBounds(const Place& at, std::string_view what, int64_t actual) {
    const Shape& shape = *at.shape;
    if (actual < shape.min)
      Violate(at, fmt::format("have {} greater than or equal to {}", what, shape.min), shape.if_invalid);
    if (actual > shape.max)
      Violate(at, fmt::format("have {} less than or equal to {}", what, shape.max), shape.if_invalid);
  }

  void Violate(const Place& at, std::string_view constraint, std::string_view whole_message) {
    if (whole_message_.empty()) whole_message_ = whole_message;
    if (violations_.size() == kViolationsMax) return;
    std::string value = "null ";
    if (at.value != nullptr && !at.value->is_null()) {
      value = at.value->is_string() ? std::string(at.value->get_string()) : json::serialize(*at.value);
      value = '\'' + value.substr(0, kQuotedBytesMax) + "' ";
    }
    const Shape::Wording wording = at.shape->wording;
    violations_.push_back(fmt::format("Value {}at '{}' failed to satisfy constraint: Member must {}",
                                      wording == Shape::Wording::kWithValue ? value : "", at.Path(wording),
                                      constraint));
  }

  std::vector<std::string> violations_;
  std::string_view whole_message_;
};

}  // namespace

Status CheckType(const Shape& shape, const json::value& value) {
  if (HasTypeOf(shape, value)) return {};
  return Refuse("SerializationException",
                value.is_null() ? "Unexpected null value" : WrongTypeText(shape, value, /*is_element=*/false));
}

Status CheckShape(const Shape& shape, json::value* request) {
  if (!request->is_object()) return Refuse("SerializationException", "The request is not a JSON object");
  return ShapeCheck().Run(shape, request);
}

std::string_view TableNameIn(std::string_view name_or_arn) {
  constexpr std::string_view kResource = ":table/";
  constexpr size_t kArnBytesMax = 1283;  // Of ResourceArn.
  const bool is_arn = name_or_arn.starts_with("arn:") && name_or_arn.size() <= kArnBytesMax;
  const size_t resource = is_arn ? name_or_arn.find(kResource) : std::string_view::npos;
  return resource == std::string_view::npos ? name_or_arn : name_or_arn.substr(resource + kResource.size());
}

}  // namespace dynamo::dynamodb
