#include "tests/sim/cluster/elements.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include "node/core/crdt/crdt_codec.h"
#include "node/core/redis/hash_and_set_parts.h"
#include "node/core/values/key_text.h"
#include "node/core/version/object_key.h"
#include "node/service/records/crdt_records.h"
#include "node/service/replica/hint_store.h"
#include "tests/sim/names.h"

namespace dynamo::sim {
namespace {

// Of a set, or of a large hash or set of the Redis API.
struct Records {
  Bytes head;
  std::map<Bytes, Bytes> elements;
};

// By position.
std::map<Bytes, Records> RecordsOn(const SimDisk& disk) {
  std::map<Bytes, Records> sets;
  for (const auto& [key, value] : disk.applied(ColumnFamily::kElements)) {
    Records& set = sets[key.substr(0, kHash128Bytes)];
    if (key[kHash128Bytes] == '\0') {
      set.head = value;
    } else {
      set.elements[key.substr(kHash128Bytes + 1)] = value;
    }
  }
  return sets;
}

bool IsWhole(const Bytes& stored, const Records& records) {
  if (records.head != stored) return false;
  if (redis::IsHead(stored)) {
    return redis::Assemble(stored, {records.elements.begin(), records.elements.end()}).has_value();
  }
  const Result<CrdtHead> head = DecodeHead(stored);
  if (!head) return false;
  CrdtElements elements;
  for (const auto& [element, dots] : records.elements) {
    elements[element] = DecodeElementDots(dots).value_or(ElementDots());
  }
  CrdtHead counted = *head;
  Summarize(elements, &counted);
  return counted == *head;
}

// In a state or an operation.
bool HasElement(const Bytes& encoded, const Bytes& element) {
  const Result<CrdtState> state = DecodeState(encoded);
  if (state) return state->elements.contains(element);
  const Result<CrdtOperation> operation = DecodeOperation(encoded);
  return operation && std::ranges::any_of(operation->elements, [&](const ElementChange& change) {
           return change.element == element && change.added != 0;
         });
}

}  // namespace

int DisksWith(SimCluster& cluster, const ObjectKey& key, const Bytes& element) {
  const Bytes storage_key = StorageKeyOf(key, cluster.NewestTopology()->ring_seed);
  const Bytes record = ToBytes(PositionOfStorageKey(storage_key)) + '\1' + element;
  int disks = 0;
  for (size_t i = 0; i < cluster.size(); ++i) {
    const SimDisk& disk = cluster.node(i).disk();
    const SimDisk::Family& objects = disk.durable(ColumnFamily::kObjects);
    const auto stored = objects.find(storage_key);
    const bool has = disk.durable(ColumnFamily::kElements).contains(record) ||
                     (stored != objects.end() && HasElement(stored->second, element)) ||
                     std::ranges::any_of(disk.durable(ColumnFamily::kHints), [&](const auto& entry) {
                       const Result<Hint> hint = ParseHintEntry({entry.first, {}});
                       return hint && hint->storage_key == storage_key && HasElement(entry.second, element);
                     });
    disks += has ? 1 : 0;
  }
  return disks;
}

std::vector<std::string> CheckElements(SimCluster& cluster) {
  std::vector<std::string> wrong;
  for (size_t i = 0; i < cluster.size(); ++i) {
    if (cluster.IsOut(i)) continue;
    const SimDisk& disk = cluster.node(i).disk();
    std::map<Bytes, Records> sets = RecordsOn(disk);
    for (const auto& [storage_key, stored] : disk.applied(ColumnFamily::kObjects)) {
      if (!IsHeadOfRecords(stored)) continue;
      const auto records = sets.extract(ToBytes(PositionOfStorageKey(storage_key)));
      if (records && IsWhole(stored, records.mapped())) continue;
      wrong.push_back(fmt::format("node {} has other elements than the head of {} says", i,
                                  ToString(ParseStorageKey(storage_key).value())));
    }
    if (!sets.empty()) wrong.push_back(fmt::format("node {} has elements of {} sets that are gone", i, sets.size()));
  }
  return wrong;
}

std::vector<std::string> CheckNames(SimCluster& cluster) {
  std::vector<std::string> wrong;
  for (size_t i = 0; i < cluster.size(); ++i) {
    if (cluster.IsOut(i)) continue;
    for (const std::string& what : WrongNames(cluster.node(i).disk())) {
      wrong.push_back(fmt::format("node {}: {}", i, what));
    }
  }
  return wrong;
}

}  // namespace dynamo::sim
