// The limits of expressions, and the rules that tests/compat/dynamodb_differential.py has no reference for.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "node/core/table/expression/document.h"
#include "node/core/table/expression/evaluate.h"
#include "node/core/table/expression/parser.h"
#include "tests/lib/table_items.h"

namespace dynamo::table {
namespace {

using ::testing::HasSubstr;

OwnedValue Container(Type type, const std::vector<OwnedValue>& elements) {
  OwnedValue container{type, ""};
  for (const OwnedValue& element : elements) AppendElement(type, {{}, element}, &container.payload);
  return container;
}

Result<Expression> Parsed(const std::string& text, Grammar grammar, OwnedValue value = Text("v")) {
  Placeholders placeholders{{":v", {std::move(value)}}, {"#long", {Text(std::string(60'000, 'n'))}}};
  return ParseExpression(text, grammar, &placeholders);
}

std::string Repeated(std::string_view text, size_t times) {
  std::string all;
  while (times-- > 0) all += text;
  return all;
}

TEST(Expressions, HaveTheLimitsOfDynamoDb) {
  const auto fault = [](const std::string& text) {
    const Result<Expression> parsed = Parsed(text, Grammar::kCondition);
    return parsed ? "" : parsed.error().message;
  };
  EXPECT_EQ(fault("a IN (:v" + Repeated(",:v", 99) + ")"), "");
  EXPECT_THAT(fault("a IN (:v" + Repeated(",:v", 100) + ")"), HasSubstr("too many operands"));
  EXPECT_EQ(fault("NOT a=:v" + Repeated(" OR a=:v", 149)), "");
  EXPECT_THAT(fault("a=:v" + Repeated(" OR a=:v", 150)), HasSubstr("too many operators"));
  EXPECT_THAT(fault(Repeated("(", 4000)), HasSubstr("too many operators"));
  EXPECT_THAT(fault("a" + Repeated(".a", 32) + "=:v"), HasSubstr("too many nesting levels"));
  EXPECT_THAT(fault("a=:v" + Repeated(" ", 4093)), HasSubstr("maximum allowed size"));
  EXPECT_EQ(fault("a IN (#long)"), "");
  EXPECT_THAT(fault("a IN (#long, #long)"), HasSubstr("exceed 32 KB"));
}

TEST(Expressions, EveryActionReadsTheOldItem) {
  const Item before =
      ItemWith({{"a", Text("A")}, {"b", Text("B")}, {"l", Container(Type::kList, {Text("0"), Text("1"), Text("2")})}});
  EXPECT_EQ(
      Update(*Parsed("REMOVE l[0], l[3] SET a = b, b = a, l[9] = a, l[1] = l[0], l[5] = :v", Grammar::kUpdate), before),
      ItemWith({{"a", Text("B")},
                {"b", Text("A")},
                {"l", Container(Type::kList, {Text("0"), Text("2"), Text("v"), Text("A")})}}));
}

TEST(Expressions, SetThatLosesItsLastNumberIsRemoved) {
  const Item before = ItemWith({{"a", Container(Type::kNumberSet, {Number("1000")})}});
  EXPECT_EQ(Update(*Parsed("DELETE a :v", Grammar::kUpdate, Container(Type::kNumberSet, {Number("1e3")})), before),
            Item());
}

TEST(Expressions, UpdateCannotOutgrowAnItem) {
  std::string copies = "SET b = a";
  for (int i = 0; i < 300; ++i) copies += ",b" + std::to_string(i) + "=a";
  EXPECT_THAT(
      Update(*Parsed(copies, Grammar::kUpdate), ItemWith({{"a", Text(std::string(400'000, 'x'))}})).error().message,
      HasSubstr("Item size"));
  OwnedValue deep = Text("");
  for (size_t level = 1; level < kNestingMax; ++level) deep = Container(Type::kList, {deep});
  EXPECT_TRUE(Update(*Parsed("SET b = a", Grammar::kUpdate), ItemWith({{"a", deep}})));
  EXPECT_EQ(Update(*Parsed("SET a[0] = a", Grammar::kUpdate), ItemWith({{"a", deep}})).error(), NestedTooDeeply());
}

TEST(Expressions, FindPathsInLargeContainers) {
  std::vector<OwnedValue> elements(5000, Text("x"));
  elements[4321] = Text("v");
  const Item item = ItemWith({{"l", Container(Type::kList, elements)}, {"z", Text("v")}});
  EXPECT_TRUE(
      Holds(*Parsed("l[4321] = z AND attribute_not_exists(l[5000]) AND attribute_not_exists(m)", Grammar::kCondition),
            item)
          .value());
  EXPECT_EQ(Project(item, Parsed("l[4321], l[7], z.a", Grammar::kProjection)->paths),
            ItemWith({{"l", Container(Type::kList, {Text("x"), Text("v")})}}));
}

}  // namespace
}  // namespace dynamo::table
