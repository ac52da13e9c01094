// Items, schemas and expressions for the tests of tables.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "node/core/table/calls.h"
#include "node/core/table/item/number.h"

namespace dynamo::table {

inline OwnedValue Text(std::string text) { return {Type::kString, std::move(text)}; }
inline OwnedValue Number(std::string_view text) { return {Type::kNumber, ParseNumber(text).value()}; }

// Leaves 4 KiB of an item's size to other attributes, and is twice as large when it is stored.
inline OwnedValue LargestList() {
  OwnedValue list{Type::kList, ""};
  const OwnedValue digit = Number("7");
  for (int i = 0; i < 135'000; ++i) AppendElement(list.type, {{}, digit}, &list.payload);
  return list;
}

inline Item ItemWith(const std::map<std::string, OwnedValue>& attributes) {
  Item item;
  for (const auto& [name, value] : attributes) AppendElement(Type::kMap, {name, value}, &item);
  return item;
}

// Empty: the item lacks the attribute.
inline std::string TextIn(std::string_view item, std::string_view name) {
  return std::string(AttributeOf(item, name).value_or(Value()).payload);
}

inline std::vector<Item> ItemsIn(const Selected& page) {
  std::vector<Item> items;
  for (const Element& item : Elements({Type::kList, page.items})) items.emplace_back(item.value.payload);
  return items;
}

// Its key is `pk` and `sk`, its local index sorts by `tag`, and its items expire at `ttl`.
inline Definition Orders() {
  const KeyAttribute pk{"pk"};
  return {
      "orders",
      {0, {pk, {"sk", Type::kString, true}}, {{0, "local", false, {pk, {"tag", Type::kString, true}}, true}}, "ttl"}};
}
inline Index ByTag() { return {0, "global", /*global=*/true, {{"tag"}}, /*projects_all=*/true}; }

inline Stream WithBothImages(std::string label, uint32_t shards = 1) {
  return {0, std::move(label), true, true, shards};
}

}  // namespace dynamo::table
