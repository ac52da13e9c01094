// Writes DynamoDB's JSON straight from the encoding of values, without a tree.
#pragma once

#include <string>
#include <string_view>

#include "node/core/table/item/value.h"

namespace dynamo::table {

// Close to the length, but takes a pass over the value.
size_t MeasureJson(Value value);

// These append to `out`.
void WriteString(std::string_view text, std::string* out);
void WriteItemJson(std::string_view item, std::string* out);
// A comma, unless an object or array has just begun. Returns `out`, for the value.
std::string* Next(std::string* out);
std::string* Member(std::string_view name, std::string* out);

}  // namespace dynamo::table
