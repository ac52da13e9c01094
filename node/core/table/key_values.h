// The values of key attributes within a stored key. Keys sort as their values do, one after the other.
#pragma once

#include <optional>
#include <string_view>

#include "node/core/table/item/value.h"

namespace dynamo::table {

// Follows a string or a binary, and sorts before any continuation.
inline constexpr std::string_view kEndOfText{"\0\1", 2};

void AppendKeyValue(Value value, Bytes* key);
// Removes the first value from `key`. nullopt: the key does not begin with a whole value.
std::optional<OwnedValue> TakeKeyValue(Type type, std::string_view* key);

}  // namespace dynamo::table
