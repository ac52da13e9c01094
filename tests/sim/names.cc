#include "tests/sim/names.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "common/base/prefix.h"
#include "node/core/values/encoded_value.h"
#include "node/core/values/key_text.h"
#include "node/core/values/stub.h"
#include "node/core/version/object.h"
#include "node/core/version/object_key.h"
#include "node/core/version/ordered_bucket.h"
#include "node/service/journal/journal_records.h"

namespace dynamo::sim {
namespace {

constexpr double kChanged = 0.3;  // Share of the objects.

// Each entry begins with the number of the start that began the directory, which is also at the end of the mark.
Bytes PrefixOn(const SimDisk& disk) {
  const SimDisk::Family& meta = disk.applied(ColumnFamily::kMeta);
  const auto mark = meta.find("names");
  return mark == meta.end() ? Bytes(sizeof(uint64_t), '\0')
                            : mark->second.substr(mark->second.size() - sizeof(uint64_t));
}

Bytes NameOf(const Bytes& storage_key) { return storage_key.substr(kHash128Bytes); }

Bytes EntryKeyOn(const SimDisk& disk, std::string_view name) {
  const SimDisk::Family& meta = disk.applied(ColumnFamily::kMeta);
  const auto kept = name.starts_with(kNamesWithIds) ? meta.find("names/with-ids") : meta.end();
  return (kept == meta.end() ? PrefixOn(disk) : kept->second) + Bytes(name);
}

const Bytes* FindOn(const SimDisk& disk, Medium medium, ColumnFamily family, const Bytes& key) {
  const SimDisk::Family& data = medium == Medium::kApplied ? disk.applied(family) : disk.durable(family);
  const auto found = data.find(key);
  return found == data.end() ? nullptr : &found->second;
}

// Empty: the entry is right.
std::string WrongCopy(const SimDisk& disk, const Bytes& storage_key, const Bytes& stored) {
  if (DecodeStub(stored) && !disk.has_raised_format()) return "a stub in a store that release 0.3.0 opens";
  const Bytes* entry = FindOn(disk, Medium::kApplied, ColumnFamily::kNames, EntryKeyOn(disk, NameOf(storage_key)));
  if (entry == nullptr || !DecodeValueHeader(*entry)) return DecodeStub(stored) ? "a stub without a copy" : "";
  return DigestOf(*entry) == DigestOf(stored) ? "" : "the copy of another state";
}

}  // namespace

const Bytes* ObjectOn(const SimDisk& disk, const Bytes& storage_key, Medium medium) {
  const Bytes* stored = FindOn(disk, medium, ColumnFamily::kObjects, storage_key);
  if (stored == nullptr || !DecodeStub(*stored)) return stored;
  return FindOn(disk, medium, ColumnFamily::kNames, EntryKeyOn(disk, NameOf(storage_key)));
}

const Bytes& ObjectPutBy(const WriteOp& put, const WriteOps& batch) {
  const std::optional<Stub> stub = DecodeStub(put.value);
  if (!stub) return put.value;
  const auto copy = std::ranges::find_if(batch, [&](const WriteOp& op) {
    return op.family == ColumnFamily::kNames && op.key.ends_with(NameOf(put.key)) && DigestOf(op.value) == stub->digest;
  });
  DYNAMO_CHECK(copy != batch.end());
  return copy->value;
}

std::pair<Bytes, Bytes> RangeOfCopies(const SimDisk& disk) {
  const Bytes begin = EntryKeyOn(disk, kNamesWithIds);
  return {begin, EndOfPrefix(begin)};
}

std::vector<std::string> WrongNames(const SimDisk& disk) {
  const Bytes prefix = PrefixOn(disk);
  std::set<Bytes> left_over;
  for (const auto& [name, value] : disk.applied(ColumnFamily::kNames)) {
    const bool is_note_of_expiry = name.starts_with(prefix + '\0');
    if (!is_note_of_expiry && !name.starts_with(kAboveKeyIndexes)) left_over.insert(name);
  }
  std::vector<std::string> wrong;
  bool damaged = disk.has_rotten();
  for (const auto& [storage_key, stored] : disk.applied(ColumnFamily::kObjects)) {
    const bool listed = left_over.erase(EntryKeyOn(disk, NameOf(storage_key))) > 0;
    if (!IsIntact(stored)) {
      damaged = true;
    } else if (const std::string copy = WrongCopy(disk, storage_key, stored); !copy.empty()) {
      wrong.push_back(fmt::format("{} has {}", ToString(ParseStorageKey(storage_key).value()), copy));
    } else if (HasValue(stored) != listed) {
      wrong.push_back(fmt::format("the name of {} is {}", ToString(ParseStorageKey(storage_key).value()),
                                  listed ? "left over" : "missing"));
    }
  }
  if (damaged) return {};
  if (!left_over.empty()) wrong.push_back(fmt::format("names of {} objects that are gone", left_over.size()));
  return wrong;
}

void RunReleaseWithoutNames(SimDisk* disk, Rng* rng) {
  const SimDisk::Family& meta = disk->applied(ColumnFamily::kMeta);
  const auto identity = meta.find("identity");
  if (identity == meta.end() || disk->has_raised_format()) return;
  // The boot number comes last.
  const size_t rest = identity->second.size() - sizeof(uint64_t);
  const uint64_t boot = ByteReader(std::string_view(identity->second).substr(rest)).U64();
  WriteOps ops;
  ops.push_back({WriteOp::Kind::kPut, ColumnFamily::kMeta, identity->first, identity->second.substr(0, rest)});
  ByteWriter(&ops.back().value).U64(boot + 1);
  const SimDisk::Family& names = disk->applied(ColumnFamily::kNames);
  for (const auto& [storage_key, stored] : disk->applied(ColumnFamily::kObjects)) {
    if (!rng->Chance(kChanged)) continue;
    Bytes name = PrefixOn(*disk) + NameOf(storage_key);
    const auto kind = names.contains(name) ? WriteOp::Kind::kDelete : WriteOp::Kind::kPut;
    ops.push_back({kind, ColumnFamily::kNames, std::move(name), {}});
  }
  disk->ChangeOffline(ops);
}

}  // namespace dynamo::sim
