// Reads this node's objects by their storage keys, whether they are stored whole or as a stub and a copy in the key
// index. docs/dev/storage.md has the rules that comments cite.
#pragma once

#include <optional>
#include <vector>

#include "node/service/base/sorted_reads.h"
#include "node/service/replica/key_index_and_stubs.h"

namespace dynamo {

// No function returns a stub. kCorrupt: also for a stub whose copy is damaged or missing.
class ObjectReader {
 public:
  // Both outlive it.
  ObjectReader(const ShardContext* shard, const KeyIndex* index) : shard_(shard), index_(index) {}

  const ShardContext& shard() const { return *shard_; }

  // These four are as in Storage, for ColumnFamily::kObjects.
  std::optional<ReadValue> TryGet(const Bytes& storage_key) const;
  Async<ReadValue> Get(Bytes storage_key) const { return GetBy(&Storage::Get, std::move(storage_key)); }
  Async<ReadValue> GetSmall(Bytes storage_key) const { return GetBy(&Storage::GetSmall, std::move(storage_key)); }
  Async<std::vector<ReadValue>> GetMany(std::vector<Bytes> storage_keys, size_t max_bytes) const;
  dynamo::GetMany many() const { return std::bind_front(&ObjectReader::GetMany, this); }

  // False after a damaged file was dropped, until the key index has the partition again. A stub or a copy may then be
  // alone, and such an object counts as absent (rule S3).
  bool HasPairsAt(std::string_view storage_key) const;

  // What `source` has had under a key.
  struct Stored {
    Bytes storage_key;
    ReadValue value;
  };
  // Puts objects in the place of stubs, perhaps later ones. Drops what follows the first `max_bytes` of keys and
  // objects. `has_pairs`: of all keys, before they were read. `found` outlives the call.
  Async<Status> Resolve(StorageScanner* source, bool has_pairs, size_t max_bytes, std::vector<Stored>* found) const;

 private:
  using StorageGet = Async<ReadValue> (Storage::*)(ColumnFamily, Bytes);

  bool ReadsCopyFirst(std::string_view storage_key) const { return index_->writes_stubs() && HasPairsAt(storage_key); }
  Async<ReadValue> GetBy(StorageGet get, Bytes storage_key) const;
  Async<ReadValue> GetCopyOrObject(StorageGet get, Bytes storage_key) const;
  Async<ReadValue> ReadPair(StorageScanner* source, Bytes storage_key, bool has_pairs) const;

  const ShardContext* shard_;
  const KeyIndex* index_;
};

}  // namespace dynamo
