// The types and constraints of the members of a request, and their check. request_shapes.h has those of the operations.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "common/base/result.h"
#include "node/api/dynamodb/parameter.h"

namespace dynamo::dynamodb {

struct ShapeMember;

struct Shape {
  // kName: of an index. kTable: the same, or an ARN. kValue: an attribute's, which ReadValue checks. kTime: seconds
  // since 1970.
  enum class Kind : uint8_t {
    kString,
    kName,
    kTable,
    kBoolean,
    kInteger,
    kTime,
    kLong,
    kList,
    kMap,
    kStructure,
    kValue,
    kNotOffered
  };
  // How DynamoDB words a violation: with the value and a path in lower case, or only with the path as it was sent.
  enum class Wording : uint8_t { kWithValue, kOnlyPath };

  Kind kind = Kind::kString;
  int64_t min = INT64_MIN, max = INT64_MAX;  // Of the value, or of the length.
  std::string_view choices = {};             // "A, B"
  const Shape* element = nullptr;
  std::string_view name = {};                 // Of a structure.
  std::span<const ShapeMember> members = {};  // In the order of their errors.
  Wording wording = Wording::kWithValue;
  std::string_view if_absent = {}, if_invalid = {};  // Whole messages, in place of the usual ones.
};

struct ShapeMember {
  std::string_view name;
  const Shape* shape;
  bool required = false;
};

// SerializationException: the value has another JSON type. Does not look into the value.
Status CheckType(const Shape& shape, const json::value& value);
// The same for all members, and then ValidationException for all violated constraints. Ignores unknown members, and
// makes all numbers integers. A time becomes microseconds, with the precision of a millisecond.
Status CheckShape(const Shape& shape, json::value* request);

// The name in "arn:aws:dynamodb:REGION:ACCOUNT:table/NAME"; any other text as it is.
std::string_view TableNameIn(std::string_view name_or_arn);

}  // namespace dynamo::dynamodb
