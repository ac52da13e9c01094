// Statements of PartiQL: the ranges of a SELECT have each matching item exactly once, and a write runs on any item.
#include "common/base/check.h"
#include "node/core/table/expression/evaluate.h"
#include "node/core/table/partiql/plan.h"
#include "tests/lib/table_items.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace dynamo::table;
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  const auto statement =
      ParseStatement(text, std::vector(static_cast<size_t>(std::ranges::count(text, '?')), Text("b")));
  if (!statement) return 0;
  const Layout layout(8);
  const Schema schema = Orders().schema;
  const auto ranges = RangesOfSelect(layout, schema, nullptr, *statement);
  const Item key = KeyOfWhere(schema, statement->where).value_or("");
  const auto write = WriteOfStatement(schema, *statement);
  for (const char* pk : {"a", "b"}) {
    for (const char* sk : {"a", "ab", "b", "c"}) {
      const Item item = ItemWith({{"pk", Text(pk)}, {"sk", Text(sk)}, {"n", Number("1")}});
      if (!Holds(statement->where, item).value()) continue;
      const KeyName name = layout.NameOf(schema, nullptr, item).value();
      DYNAMO_CHECK(!ranges ||
                   std::ranges::count_if(*ranges, [&](const Range& range) { return range.Contains(name.key); }) == 1);
      DYNAMO_CHECK(key.empty() || layout.NameOf(schema, nullptr, key) == name);
      DYNAMO_CHECK(RowOf(*statement, item).size() <= item.size());
      const auto updated = write ? Update(write->update, item) : item;
      DYNAMO_CHECK(updated || updated.error().code == dynamo::Errc::kInvalidArgument);
    }
  }
  return 0;
}
