// Reads one reap list of a partition in the order of time: the keys whose objects may hold something to reap. The
// journal writes the lists.
#pragma once

#include <vector>

#include "node/service/journal/journal.h"

namespace dynamo {

class ReapList {
 public:
  // The pointers outlive it. `from`, `until`: the times of the pages to read, by the journal's clock.
  ReapList(ShardContext* shard, Journal* journal, PartitionId partition, Reapable list, uint64_t from, uint64_t until)
      : shard_(shard), journal_(journal), partition_(partition), list_(list), from_(from), until_(until) {}

  // The keys of the next pages, each once and in ring order. None only at the end.
  Async<Result<std::vector<KeyPtr>>> Next();
  // Deletes these pages. Keys that must stay were listed again before.
  Async<Status> Done();

  // The list has no page before this time.
  uint64_t from() const { return from_; }
  uint64_t bytes() const { return bytes_; }

 private:
  ShardContext* shard_;
  Journal* journal_;
  PartitionId partition_;
  Reapable list_;
  uint64_t from_, until_;
  // Of the pages that Next has read last.
  WriteOps deletions_;
  uint64_t names_ = 0, bytes_ = 0;
};

}  // namespace dynamo
