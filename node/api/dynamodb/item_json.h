// Converts between DynamoDB's JSON and encoded values. Answers are written straight from the encoding, without a tree.
#pragma once

#include <string>
#include <string_view>

#include "node/api/dynamodb/parameter.h"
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
// Close to the length, but takes a pass over the value.
size_t MeasureJson(table::Value value);

// These append to `out`.
void WriteString(std::string_view text, std::string* out);
void WriteItem(std::string_view item, std::string* out);
// A comma, unless an object or array has just begun. Returns `out`, for the value.
std::string* Next(std::string* out);
std::string* Member(std::string_view name, std::string* out);

}  // namespace dynamo::dynamodb
