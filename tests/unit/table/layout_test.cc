#include "node/core/table/layout.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <set>

#include "common/base/rng.h"
#include "node/core/antientropy/leaf_range.h"
#include "node/core/table/expression/evaluate.h"
#include "node/core/table/item/codec.h"
#include "tests/lib/table_items.h"

namespace dynamo::table {
namespace {

int64_t DrawInteger(Rng& rng) {
  int64_t number = rng.Between(-999, 999);
  for (uint64_t digits = rng.Below(12); digits > 0; --digits) number = 10 * number + (rng.Chance(0.3) ? 9 : 0);
  return number;
}

TEST(Numbers, SortAndAddAsIntegersDoAtAnyScale) {
  Rng rng(1);
  for (int round = 0; round < 5000; ++round) {
    const int64_t a = DrawInteger(rng), b = DrawInteger(rng), scale = rng.Between(-130, 109);
    const auto scaled = [scale](int64_t number) { return Number(fmt::format("{}e{}", number, scale)).payload; };
    ASSERT_EQ(scaled(a) <=> scaled(b), a <=> b) << a << ' ' << b;
    ASSERT_EQ(AddNumbers(scaled(a), scaled(b)), scaled(a + b)) << a << ' ' << b;
    ASSERT_EQ(SubtractNumbers(scaled(a), scaled(b)), scaled(a - b)) << a << ' ' << b;
    ASSERT_EQ(ParseNumber(NumberText(scaled(a))), scaled(a));
  }
}

TEST(Numbers, KeepAllDigitsOrFail) {
  const std::string nines(38, '9');
  EXPECT_EQ(NumberText(Number("-0" + nines + ".000").payload), '-' + nines);
  EXPECT_EQ(AddNumbers(Number(nines).payload, Number("1").payload), Number("1e38").payload);
  EXPECT_FALSE(AddNumbers(Number(nines).payload, Number("2").payload));
  for (const char* wrong : {"", "-", ".", "1e", " 1", "0x1", "NaN", "1e126", "1e-131", "1e99999999999"})
    EXPECT_FALSE(ParseNumber(wrong)) << wrong;
}

OwnedValue DrawKeyValue(Rng& rng, Type type) {
  if (type == Type::kNumber) return Number(fmt::format("{}e{}", rng.Between(-12, 12), rng.Between(-1, 1)));
  OwnedValue value{type, ""};
  for (int64_t left = rng.Between(1, 3); left > 0; --left) value.payload += "\0\1\xfe\xff"[rng.Below(4)];
  return value;
}

TEST(Layout, RangeOfAQueryHasTheEntriesThatMeetItsCondition) {
  Rng rng(2);
  const Layout layout(64);
  for (int round = 0; round < 10'000; ++round) {
    const Type type = rng.Chance(0.5) ? Type::kNumber : Type::kBinary;
    const Schema schema{rng.Next(), {{"id", type}}, {{rng.Next(), "index", true, {{"p", type}, {"s", type, true}}}}};
    const OwnedValue partition = DrawKeyValue(rng, type), lower = DrawKeyValue(rng, type),
                     upper = DrawKeyValue(rng, type);
    const Item item = ItemWith({{"id", DrawKeyValue(rng, type)}, {"p", partition}, {"s", DrawKeyValue(rng, type)}});
    constexpr Op kOps[] = {Op::kEqual,          Op::kLess,    Op::kLessOrEqual, Op::kGreater,
                           Op::kGreaterOrEqual, Op::kBetween, Op::kBeginsWith};
    const Op op = kOps[rng.Below(type == Type::kNumber ? 6 : 7)];
    Expression condition;
    condition.AddPath({{"s"}});
    condition.AddConstant(lower);
    if (op == Op::kBetween) condition.AddConstant(upper);
    condition.Add(op, condition.code.size());
    const Value fixed[] = {partition};
    const Range range = layout.Query(schema, &schema.indexes[0], fixed, SortCondition{op, lower, upper});
    ASSERT_EQ(range.Contains(layout.NameOf(schema, &schema.indexes[0], item).value().key),
              Holds(condition, item).value())
        << round;
  }
}

TEST(Layout, CollectionIsInOnePartitionAndInMostOfItsLeaves) {
  const Schema schema = Orders().schema;
  for (const uint32_t partitions : {8, 4096}) {
    std::set<uint32_t> used, leaves;
    for (int i = 0; i < 2000; ++i) {
      const Item item = ItemWith({{"pk", Text("ann")}, {"sk", Text(std::to_string(i))}, {"tag", Text("t")}});
      const KeyName name = Layout(partitions).NameOf(schema, i % 2 == 0 ? nullptr : &schema.indexes[0], item).value();
      const Hash128 position = PositionOf({kTablesType, name.bucket, name.key}, 7);
      used.insert({PartitionOf(position, partitions), PartitionIn(name.bucket, name.key)});
      leaves.insert(LeafOf(position, partitions));
    }
    EXPECT_EQ(used.size(), 1u);
    EXPECT_GT(leaves.size(), kTreeLeaves / 2);
  }
}

TEST(Layout, StoredFormsStayAsTheyAre) {
  EXPECT_EQ(ToHex(EncodeStoredItem(ItemWith({{"n", Number("-1.5")}, {"s", Text("a")}}), 5)),
            "010507016e0104017defff0173000161");
  EXPECT_EQ(ToHex(Encode(KeyAttribute{"a", Type::kBinary, true})), "0301610201");
  EXPECT_EQ(Decode<KeyAttribute>("\1\1a").value().name, "a") << "of a release with fewer members";
  EXPECT_FALSE(Decode<KeyAttribute>("\4\1a\2\1\1")) << "of a release with more";
}

}  // namespace
}  // namespace dynamo::table
