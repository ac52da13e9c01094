#include "node/core/table/indexes.h"

#include <fmt/format.h>

#include "node/core/table/expression/document.h"

namespace dynamo::table {
namespace {

std::vector<Path> KeysAnd(const Schema& schema, const Index* index, std::vector<std::string> names) {
  for (const KeySchema* key : {&schema.key, index != nullptr ? &index->key : &schema.key}) {
    for (const KeyAttribute& attribute : *key) names.push_back(attribute.name);
  }
  std::ranges::sort(names);
  std::vector<Path> paths;
  for (const std::string& name : names) {
    if (paths.empty() || paths.back().front().name != name) paths.push_back({{name}});
  }
  return paths;
}

Status CheckIndexKey(const Index& index, const KeyAttribute& attribute, Value value, bool updates) {
  if (value.type != attribute.type) {
    return Fail(
        InvalidParameter(fmt::format("Type mismatch for Index Key {} Expected: {} Actual: {} IndexName: {}",
                                     attribute.name, TypeName(attribute.type), TypeName(value.type), index.name)));
  }
  if (const size_t most = attribute.sorts ? kSortKeyBytesMax : kPartitionKeyBytesMax; value.payload.size() > most) {
    return Fail(InvalidParameter(
        fmt::format("Size limit exceeded for Index Key {} Actual Size: {} bytes Max Size: {} bytes IndexName: {}",
                    attribute.name, value.payload.size(), most, index.name)));
  }
  if (!value.payload.empty()) return {};
  return Fail(Errc::kInvalidArgument,
              fmt::format("One or more parameter values are not valid. {} is not supported. The AttributeValue for a "
                          "key attribute cannot contain an empty {} value.{}",
                          updates ? "The update expression attempted to update a secondary index key to a value that"
                                  : "A value specified for a secondary index key",
                          value.type == Type::kString ? "string" : "binary",
                          updates ? "" : fmt::format(" IndexName: {}, IndexKey: {}", index.name, attribute.name)));
}

}  // namespace

std::vector<Path> KeyPaths(const Schema& schema, const Index* index) { return KeysAnd(schema, index, {}); }

std::vector<Path> ProjectedPaths(const Schema& schema, const Index& index) {
  return index.projects_all ? std::vector<Path>() : KeysAnd(schema, &index, index.included);
}

Item ProjectOrAll(std::string_view item, std::span<const Path> paths) {
  return paths.empty() ? Item(item) : Project(item, paths);
}

std::vector<IndexChange> IndexChanges(const Layout& layout, const Schema& schema, const Index& index,
                                      const StoredItem& before, const StoredItem& after) {
  const std::optional<KeyName> from = layout.NameOf(schema, &index, before.item),
                               to = layout.NameOf(schema, &index, after.item);
  std::vector<IndexChange> changes;
  if (!from && !to) return changes;
  std::vector<Path> projection = ProjectedPaths(schema, index);
  uint32_t old_units = WriteUnits(before.size), new_units = WriteUnits(after.size);
  if (!projection.empty()) {
    const Item old_entry = Project(before.item, projection), new_entry = Project(after.item, projection);
    if (old_entry == new_entry) return changes;
    old_units = WriteUnits(ItemSize(old_entry));
    new_units = WriteUnits(ItemSize(new_entry));
  }
  if (from && from != to) changes.push_back({from->bucket, from->key, /*deletes=*/true, {}, old_units});
  if (to)
    changes.push_back({to->bucket, to->key, /*deletes=*/false, std::move(projection),
                       from == to ? std::max(old_units, new_units) : new_units});
  return changes;
}

Status CheckIndexKeys(const Schema& schema, std::string_view before, std::string_view after) {
  for (const Index& index : schema.indexes) {
    if (index.state == State::kDeleting) continue;
    for (const KeyAttribute& attribute : index.key) {
      const std::optional<Value> value = AttributeOf(after, attribute.name);
      if (!value || value == AttributeOf(before, attribute.name)) continue;
      if (Status valid = CheckIndexKey(index, attribute, *value, /*updates=*/!before.empty()); !valid) return valid;
    }
  }
  return {};
}

}  // namespace dynamo::table
