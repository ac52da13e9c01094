#include "node/core/crdt/crdt_type.h"

#include <array>

namespace dynamo {
namespace {

struct Named {
  CrdtType type;
  std::string_view name;
};
constexpr std::array kNames{Named{CrdtType::kCounter, "counter"}, Named{CrdtType::kSet, "set"},
                            Named{CrdtType::kGrowOnlySet, "gset"}};

}  // namespace

std::string_view CrdtTypeName(CrdtType type) { return kNames[static_cast<size_t>(type) - 1].name; }

std::optional<CrdtType> DataTypeOf(std::string_view name) {
  for (const Named& known : kNames) {
    if (known.name == name) return known.type;
  }
  return std::nullopt;
}

}  // namespace dynamo
