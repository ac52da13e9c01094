// Encodes the structs of tables: definitions, tasks, feed entries, and the arguments and replies of procedures.
//
// A struct lists its members in `static auto Fields(auto& self)`. Its encoding begins with the number of members, which
// serves as its version: a later release may append members, and reads an older struct with their defaults. Empty
// members at the end are left out, so an older release reads a struct that does not use the appended ones.
#pragma once

#include <string_view>
#include <tuple>
#include <type_traits>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/result.h"

namespace dynamo::table {

// A list that another site sends. A byte can stand for a large element, so a longer list is malformed.
template <class T, size_t kMax>
struct Bounded : std::vector<T> {
  static constexpr size_t kSizeMax = kMax;
  using std::vector<T>::vector;
};

template <class T>
bool IsEmptyField(const T& value) {
  if constexpr (requires { value.has_value(); }) return !value.has_value();
  if constexpr (requires { value.empty(); }) return value.empty();
  return false;
}

template <class T>
void WriteField(const T& value, ByteWriter& out) {
  if constexpr (std::is_integral_v<T> || std::is_enum_v<T>) {
    out.Varint(static_cast<uint64_t>(value));
  } else if constexpr (std::is_same_v<T, Bytes>) {
    out.String(value);
  } else if constexpr (requires { value.EncodeTo(out); }) {
    value.EncodeTo(out);
  } else if constexpr (requires { T::Fields(value); }) {
    int seen = 0, left = 0;
    std::apply([&](const auto&... fields) { ((++seen, left = IsEmptyField(fields) ? left : seen), ...); },
               T::Fields(value));
    out.U8(static_cast<uint8_t>(left));
    std::apply([&](const auto&... fields) { ((left-- > 0 ? WriteField(fields, out) : void()), ...); },
               T::Fields(value));
  } else if constexpr (requires { value.has_value(); }) {
    out.U8(value.has_value());
    if (value) WriteField(*value, out);
  } else {
    out.Varint(value.size());
    for (const auto& element : value) WriteField(element, out);
  }
}

template <class T>
void ReadField(ByteReader& in, T* value) {
  if constexpr (std::is_integral_v<T> || std::is_enum_v<T>) {
    *value = static_cast<T>(in.Varint());
  } else if constexpr (std::is_same_v<T, Bytes>) {
    *value = in.String();
  } else if constexpr (requires { T::DecodeFrom(in); }) {
    *value = T::DecodeFrom(in);
  } else if constexpr (requires { T::Fields(*value); }) {
    int left = in.U8();
    std::apply([&](auto&... fields) { ((left-- > 0 ? ReadField(in, &fields) : void()), ...); }, T::Fields(*value));
    if (left > 0) in.Invalidate();
  } else if constexpr (requires { value->has_value(); }) {
    if (in.U8() != 0) ReadField(in, &value->emplace());
  } else {
    size_t left = in.Count(1);
    if constexpr (requires { T::kSizeMax; }) {
      if (left > T::kSizeMax) in.Invalidate();
    }
    for (; left > 0 && in.ok(); --left) ReadField(in, &value->emplace_back());
  }
}

template <class... Parts>
Bytes Encode(const Parts&... parts) {
  Bytes encoded;
  ByteWriter out(&encoded);
  (WriteField(parts, out), ...);
  return encoded;
}

inline Error MalformedRecord() { return {Errc::kCorrupt, "a record of a table is malformed, or of a later release"}; }

template <class T>
Result<T> Decode(std::string_view encoded) {
  ByteReader in(encoded);
  T value{};
  ReadField(in, &value);
  if (!in.at_end()) return Fail(MalformedRecord());
  return value;
}

}  // namespace dynamo::table
