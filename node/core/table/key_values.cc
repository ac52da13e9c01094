#include "node/core/table/key_values.h"

#include "node/core/table/item/number.h"

namespace dynamo::table {

void AppendKeyValue(Value value, Bytes* key) {
  if (value.type == Type::kNumber) return static_cast<void>(key->append(value.payload));
  for (const char byte : value.payload) {
    *key += byte;
    if (byte == '\0') *key += '\xff';
  }
  key->append(kEndOfText);
}

std::optional<OwnedValue> TakeKeyValue(Type type, std::string_view* key) {
  const size_t length = type == Type::kNumber ? LengthOfFirstNumber(*key) : key->find(kEndOfText);
  if (length > key->size()) return std::nullopt;
  OwnedValue value{type, {}};
  for (size_t i = 0; i < length; ++i) {
    value.payload += (*key)[i];
    if (type != Type::kNumber && (*key)[i] == '\0') ++i;
  }
  key->remove_prefix(length + (type == Type::kNumber ? 0 : kEndOfText.size()));
  return value;
}

}  // namespace dynamo::table
