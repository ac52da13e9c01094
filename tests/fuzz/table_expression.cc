// Expressions from clients: what parses runs on any item, and an update leaves an item with sorted names.
#include <cstddef>
#include <cstdint>

#include "common/base/check.h"
#include "node/core/table/expression/document.h"
#include "node/core/table/expression/evaluate.h"
#include "node/core/table/expression/parser.h"
#include "node/core/table/item/codec.h"
#include "tests/lib/table_items.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace dynamo::table;
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  OwnedValue list{Type::kList, ""}, set{Type::kStringSet, ""};
  for (const char* member : {"a", "b"}) {
    for (OwnedValue* container : {&list, &set}) AppendElement(container->type, {{}, Text(member)}, &container->payload);
  }
  std::map<std::string, OwnedValue> attributes{{"s", Text("a")}, {"n", Number("1.5")}, {"l", list}, {"t", set}};
  attributes.emplace("m", OwnedValue{Type::kMap, ItemWith(attributes)});
  const Item item = ItemWith(attributes);
  Placeholders placeholders{{"#m", {Text("m")}}};
  for (const auto& [name, value] : attributes) placeholders[':' + name] = {value};

  if (auto condition = ParseExpression(text, Grammar::kCondition, &placeholders)) {
    const auto holds = Holds(Decode<Expression>(Encode(*condition)).value(), item);
    condition->Add(Op::kNot, 1);
    DYNAMO_CHECK(!holds || Holds(*condition, item).value_or(!*holds) != *holds);
  }
  if (const auto projection = ParseExpression(text, Grammar::kProjection, &placeholders))
    DYNAMO_CHECK(Project(item, projection->paths).size() <= item.size());
  if (const auto update = ParseExpression(text, Grammar::kUpdate, &placeholders)) {
    const dynamo::Result<Item> updated = Update(*update, item);
    DYNAMO_CHECK(updated || updated.error().code == dynamo::Errc::kInvalidArgument);
    const std::vector<Element> all = updated ? Elements(AsMap(*updated)).All() : std::vector<Element>();
    DYNAMO_CHECK(std::ranges::adjacent_find(all, std::greater_equal(), &Element::name) == all.end());
  }
  return 0;
}
