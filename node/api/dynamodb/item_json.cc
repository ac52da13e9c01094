#include "node/api/dynamodb/item_json.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <cstring>
#include <utility>
#include <vector>

#include "common/base/text.h"
#include "node/api/dynamodb/errors.h"
#include "node/api/dynamodb/request_shapes.h"
#include "node/core/table/item/number.h"

namespace dynamo::dynamodb {
namespace {

using table::Type;

constexpr char kTooLarge[] = "Item size has exceeded the maximum allowed size";

Result<table::OwnedValue> ReadAtLevel(Parameter value, size_t level);

Result<Bytes> ReadScalar(Type type, const json::value& value) {
  if (!value.is_string()) return Fail(CheckType(shapes::kText, value).error());
  const std::string_view text = value.get_string();
  if (type == Type::kString) return Bytes(text);
  if (type == Type::kNumber) return table::ParseNumber(text);
  if (std::optional<Bytes> bytes = Base64Decode(text)) return *std::move(bytes);
  return Refuse("SerializationException", "A binary value is not valid Base64");
}

Result<Bytes> ReadSet(Type type, std::span<const json::value> given) {
  if (given.empty() && type == Type::kBinarySet) return InvalidValues("Binary sets should not be empty");
  if (given.empty())
    return InvalidValues("An {} set  may not be empty", type == Type::kStringSet ? "string" : "number");
  if (given.size() > table::kItemSizeMax / 2) return Invalid(kTooLarge);
  std::vector<Bytes> members;
  for (const json::value& element : given) {
    Result<Bytes> member = ReadScalar(MemberTypeOf(type), element);
    if (!member) return member;
    members.push_back(*std::move(member));
  }
  std::ranges::sort(members);
  if (std::ranges::adjacent_find(members) != members.end()) {
    if (type == Type::kNumberSet) return InvalidValues("Input collection contains duplicates.");
    for (size_t i = 0; i < given.size(); ++i)
      members[i] = type == Type::kStringSet ? Quoted(given[i].get_string()) : Bytes(given[i].get_string());
    return InvalidValues("Input collection [{}]{} contains duplicates.", fmt::join(members, ", "),
                         type == Type::kBinarySet ? "of type BS" : "");
  }
  Bytes payload;
  for (const Bytes& member : members) table::AppendElement(type, {{}, {MemberTypeOf(type), member}}, &payload);
  return payload;
}

Result<Bytes> ReadDocument(Type type, Parameter document, size_t level) {
  if (document.members().size() > table::kItemSizeMax / 2) return Invalid(kTooLarge);
  std::vector<std::pair<std::string_view, const json::value*>> parts;
  parts.reserve(document.members().size() + document.elements().size());
  for (const json::key_value_pair& member : document.members()) parts.emplace_back(member.key(), &member.value());
  std::ranges::sort(parts);
  for (const json::value& element : document.elements()) parts.emplace_back("", &element);
  Bytes payload;
  for (const auto& [name, part] : parts) {
    if (type == Type::kMap && name.empty()) return Invalid("Empty attribute name");
    if (name.size() > table::kAttributeNameBytesMax)
      return InvalidValues("Attribute name is too large, must be less than 65536 bytes");
    const Result<table::OwnedValue> value = ReadAtLevel(*part, level + 1);
    if (!value) return Fail(value.error());
    table::AppendElement(type, {name, *value}, &payload);
    // An encoding has at most three times the size that DynamoDB counts.
    if (payload.size() > 3 * table::kItemSizeMax) return Invalid(kTooLarge);
  }
  return payload;
}

Result<Bytes> ReadPayload(Type type, const json::value& value, size_t level) {
  if (IsScalar(type)) return ReadScalar(type, value);
  const Shape& shape = type >= Type::kBool  ? shapes::kFlag
                       : type == Type::kMap ? shapes::kAttributes
                                            : shapes::kValueList;
  if (Status typed = CheckType(shape, value); !typed) return Fail(std::move(typed.error()));
  if (IsSet(type)) return ReadSet(type, Parameter(value).elements());
  if (IsDocument(type)) return ReadDocument(type, value, level);
  if (type == Type::kNull && !value.get_bool())
    return InvalidValues("Null attribute value types must have the value of true");
  return type == Type::kBool && value.get_bool() ? "\1" : "";
}

Result<table::OwnedValue> ReadAtLevel(Parameter value, size_t level) {
  if (level > table::kNestingMax) return Fail(table::NestedTooDeeply());
  if (value && !(*value).is_object()) return Fail(CheckType(shapes::kAttributeValue, *value).error());
  table::OwnedValue read;
  size_t types = 0;
  for (const json::key_value_pair& member : value.members()) {
    const std::optional<Type> type = table::TypeNamed(member.key());
    if (!type || member.value().is_null()) continue;
    Result<Bytes> payload = ReadPayload(*type, member.value(), level);
    if (!payload) return Fail(std::move(payload.error()));
    read = {*type, *std::move(payload)};
    ++types;
  }
  if (types == 1) return read;
  return Refuse("ValidationException",
                fmt::format("Supplied AttributeValue {}, must contain exactly one of the supported datatypes",
                            types == 0 ? "is empty" : "has more than one datatypes set"));
}

}  // namespace

Result<table::OwnedValue> ReadValue(Parameter value, bool may_be_item) {
  return ReadAtLevel(value, may_be_item ? 0 : 1);
}

Result<table::Item> ReadItem(Parameter attributes) { return ReadDocument(Type::kMap, attributes, 0); }

}  // namespace dynamo::dynamodb
