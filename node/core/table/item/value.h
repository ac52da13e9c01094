// The values of attributes. All code works on their encoding, so an item never takes much more memory than its size.
//
// Equal values have equal bytes, and strings, numbers and binaries sort as their bytes. A malformed container ends
// early.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <tuple>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/result.h"

namespace dynamo::table {

inline constexpr size_t kItemSizeMax = 400 * 1024;
inline constexpr size_t kNestingMax = 32;
inline constexpr size_t kAttributeNameBytesMax = 65'535;

// Stored as numbers.
enum class Type : uint8_t { kString, kNumber, kBinary, kStringSet, kNumberSet, kBinarySet, kList, kMap, kBool, kNull };

// "S", "BOOL".
std::string_view TypeName(Type type);
std::optional<Type> TypeNamed(std::string_view name);
inline bool IsScalar(Type type) { return type <= Type::kBinary; }
inline bool IsSet(Type type) { return type >= Type::kStringSet && type <= Type::kBinarySet; }
inline bool IsDocument(Type type) { return type == Type::kList || type == Type::kMap; }
inline Type MemberTypeOf(Type set) {
  return static_cast<Type>(static_cast<int>(set) - static_cast<int>(Type::kStringSet));
}

// The payload of a number is as in number.h, of true one byte, and of false and null empty. That of a container is its
// elements: in a map the name, in a map or list the type, then the payload. Maps and sets are sorted.
struct Value {
  Type type = Type::kNull;
  std::string_view payload;
  friend auto operator<=>(const Value&, const Value&) = default;
};

struct OwnedValue {
  Type type = Type::kNull;
  Bytes payload;

  operator Value() const { return {type, payload}; }
  static auto Fields(auto& self) { return std::tie(self.type, self.payload); }
};
inline OwnedValue Copy(Value value) { return {value.type, Bytes(value.payload)}; }

// The payload of a map. An absent item is empty, since every item has its key.
using Item = Bytes;
inline Value AsMap(std::string_view item) { return {Type::kMap, item}; }

struct Element {
  std::string_view name;  // Only in a map.
  Value value;
  friend auto operator<=>(const Element&, const Element&) = default;
};

// The elements of a map, list or set, for a range-based loop. Other values have none.
class Elements {
 public:
  explicit Elements(Value container)
      : container_(container.type), in_(IsSet(container_) || IsDocument(container_) ? container.payload : "") {
    ++*this;
  }

  Elements begin() const { return *this; }
  static std::default_sentinel_t end() { return {}; }
  bool operator==(std::default_sentinel_t) const { return !in_.ok(); }
  const Element& operator*() const { return current_; }
  void operator++() {
    if (in_.at_end()) return in_.Invalidate();
    if (container_ == Type::kMap) current_.name = in_.String();
    current_.value.type = IsSet(container_) ? MemberTypeOf(container_) : static_cast<Type>(in_.U8());
    current_.value.payload = in_.String();
    if (current_.value.type > Type::kNull) in_.Invalidate();
  }

  std::vector<Element> All() const;

 private:
  Type container_;
  ByteReader in_;
  Element current_;
};

void AppendElement(Type container, const Element& element, Bytes* payload);
std::optional<Value> AttributeOf(std::string_view item, std::string_view name);

// By DynamoDB's rules. nullopt: the item has more than kNestingMax levels.
std::optional<size_t> MeasureItem(std::string_view item);
inline size_t ItemSize(std::string_view item) { return MeasureItem(item).value_or(item.size()); }

// kInvalidArgument, with DynamoDB's texts.
Error NestedTooDeeply();
Error InvalidParameter(std::string_view why);

}  // namespace dynamo::table
