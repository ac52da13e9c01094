#include "node/core/table/key_values.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "common/base/rng.h"
#include "node/core/table/item/number.h"

namespace dynamo::table {
namespace {

OwnedValue DrawKeyValue(Rng& rng) {
  if (rng.Chance(0.5))
    return {Type::kNumber, ParseNumber(fmt::format("{}e{}", rng.Between(-9, 9), rng.Between(-130, 125))).value()};
  Bytes bytes;
  for (uint64_t left = 1 + rng.Below(4); left > 0; --left) bytes += std::string_view("\0\1\377a", 4)[rng.Below(4)];
  return {Type::kBinary, bytes};
}

TEST(KeyValues, AreTakenAsTheyWereAppended) {
  Rng rng(1);
  for (int i = 0; i < 20'000; ++i) {
    const OwnedValue first = DrawKeyValue(rng), second = DrawKeyValue(rng);
    Bytes key;
    AppendKeyValue(first, &key);
    std::string_view cut = std::string_view(key).substr(0, key.size() - 1);
    ASSERT_FALSE(TakeKeyValue(first.type, &cut));
    AppendKeyValue(second, &key);
    std::string_view rest = key;
    for (const OwnedValue& value : {first, second})
      ASSERT_EQ(TakeKeyValue(value.type, &rest).value_or(OwnedValue()).payload, value.payload);
    ASSERT_EQ(rest, "");
  }
}

}  // namespace
}  // namespace dynamo::table
