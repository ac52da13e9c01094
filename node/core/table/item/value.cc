#include "node/core/table/item/value.h"

#include <algorithm>
#include <array>

#include "node/core/table/item/number.h"

namespace dynamo::table {
namespace {

constexpr std::array<std::string_view, 10> kTypeNames = {"S", "N", "B", "SS", "NS", "BS", "L", "M", "BOOL", "NULL"};

// `levels`: that the value may have, itself included.
std::optional<size_t> MeasureValue(Value value, size_t levels) {
  if (levels == 0) return std::nullopt;
  if (IsScalar(value.type)) return value.type == Type::kNumber ? NumberSize(value.payload) : value.payload.size();
  if (value.type >= Type::kBool) return 1;
  const size_t document = IsDocument(value.type) ? 1 : 0;
  size_t size = 3 * document;
  for (const auto& [name, element] : Elements(value)) {
    const std::optional<size_t> part = MeasureValue(element, levels - document);
    if (!part) return std::nullopt;
    size += document + name.size() + *part;
  }
  return size;
}

}  // namespace

std::string_view TypeName(Type type) { return kTypeNames[static_cast<size_t>(std::min(type, Type::kNull))]; }

std::optional<Type> TypeNamed(std::string_view name) {
  const auto* const found = std::ranges::find(kTypeNames, name);
  return found == kTypeNames.end() ? std::nullopt : std::optional(static_cast<Type>(found - kTypeNames.begin()));
}

std::vector<Element> Elements::All() const {
  std::vector<Element> all;
  for (const Element& element : *this) all.push_back(element);
  return all;
}

void AppendElement(Type container, const Element& element, Bytes* payload) {
  ByteWriter out(payload);
  if (container == Type::kMap) out.String(element.name);
  if (!IsSet(container)) out.U8(static_cast<uint8_t>(element.value.type));
  out.String(element.value.payload);
}

std::optional<Value> AttributeOf(std::string_view item, std::string_view name) {
  for (const Element& attribute : Elements(AsMap(item))) {
    if (attribute.name == name) return attribute.value;
  }
  return std::nullopt;
}

std::optional<size_t> MeasureItem(std::string_view item) {
  size_t size = 0;
  for (const auto& [name, value] : Elements(AsMap(item))) {
    const std::optional<size_t> part = MeasureValue(value, kNestingMax);
    if (!part) return std::nullopt;
    size += name.size() + *part;
  }
  return size;
}

Error NestedTooDeeply() {
  return {Errc::kInvalidArgument,
          "Nesting Levels have exceeded supported limits: Attributes in the item have nested levels beyond supported "
          "limit"};
}

Error InvalidParameter(std::string_view why) {
  return {Errc::kInvalidArgument, "One or more parameter values were invalid: " + std::string(why)};
}

}  // namespace dynamo::table
