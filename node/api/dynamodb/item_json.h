// Converts between DynamoDB's JSON and encoded values.
#pragma once

#include <string>
#include <string_view>

#include "node/api/dynamodb/parameter.h"
#include "node/core/table/item/json_writer.h"
#include "node/core/table/item/value.h"

namespace dynamo::dynamodb {

// These two fail with ValidationException or SerializationException.
Result<table::OwnedValue> ReadValue(Parameter value, bool may_be_item = false);  // An item has one more level.
Result<table::Item> ReadItem(Parameter attributes);

// A guess for values of so many encoded bytes.
inline size_t JsonBytesFor(size_t bytes) { return bytes + bytes / 2 + 512; }

// Numbers and escapes can make the JSON so many times as long as the encoding.
inline constexpr size_t kJsonGrowthMax = 40;
// A page of several items or records ends early if its JSON would be longer.
inline constexpr size_t kPageJsonBytesMax = 8u << 20;

using table::MeasureJson;
using table::Member;
using table::Next;
using table::WriteItemJson;
using table::WriteString;

}  // namespace dynamo::dynamodb
