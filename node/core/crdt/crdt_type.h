// Riak's data types whose values merge by themselves, as clients see them.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "common/base/bytes.h"

namespace dynamo {

// Fixed for each bucket type. Stored and sent as numbers.
enum class CrdtType : uint8_t {
  kCounter = 1,
  kSet = 2,
  kGrowOnlySet = 3,  // Riak's "gset": elements cannot be removed.
};

// Riak's names: "counter", "set", "gset".
std::string_view CrdtTypeName(CrdtType type);
std::optional<CrdtType> DataTypeOf(std::string_view name);

struct CrdtValue {
  CrdtType type = CrdtType::kCounter;
  int64_t counter = 0;
  std::vector<Bytes> elements;  // Ascending.

  friend bool operator==(const CrdtValue&, const CrdtValue&) = default;
};

// What a client changes in one request. Elements are removed first, so that one in both lists is there afterwards.
struct CrdtChange {
  CrdtType type = CrdtType::kCounter;
  int64_t increment = 0;
  std::vector<Bytes> add;
  std::vector<Bytes> remove;
  bool clear = false;  // A delete: removes the whole value.

  friend bool operator==(const CrdtChange&, const CrdtChange&) = default;
};

}  // namespace dynamo
