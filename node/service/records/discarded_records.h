// Deletes the records of a large hash or set (field_records.h) after the key has gone, or has got a small value.
//
// The write that ends the key deletes only the head of its records, without which they count for nothing, and leaves a
// note in `meta`. The others follow page by page, each under the key's lock, and last the note. A start reads the
// notes.
//
// A key that gets large siblings is one value, too, but only until a write merges them. Its records wait for that
// write, which then stores only those that differ.
#pragma once

#include <cstdint>
#include <map>

#include "node/env/async/job.h"
#include "node/env/async/key_locks.h"
#include "node/service/base/shard_context.h"

namespace dynamo {

// Of one shard. Errors are those of Storage.
class DiscardedRecords {
 public:
  // `locks`: those of the shard's writers.
  DiscardedRecords(ShardContext* shard, KeyLocks* locks)
      : shard_(shard), locks_(locks), first_pages_(shard->env.scope, /*waiters_max=*/SIZE_MAX) {}

  // Goes on with what the last process has left. Needs a topology.
  Async<> Resume();

  // The operations that leave exactly these records, or that lead to it if there are none. The caller holds the key's
  // lock until they are written. New records wait for a deletion that has begun. `large_siblings`: what the key gets.
  Async<Result<WriteOps>> Replace(KeyPtr key, WriteOps records, bool large_siblings);

 private:
  static constexpr Duration kAgainAfter = std::chrono::seconds(5);

  void Add(const Hash128& position);
  Async<> AddAfterMerge(Hash128 position);
  Async<Result<Duration>> DeleteNextPage();
  // The caller holds the key's lock.
  Async<Status> DeletePage(Hash128 position);

  ShardContext* shard_;
  KeyLocks* locks_;
  // One lock for all keys: a page has the values of its records, whose size is not known beforehand.
  Mutex first_pages_;
  // The record to go on with. Empty: it is not known yet that the key has no head.
  std::map<Hash128, Bytes> left_;
  Hash128 last_;  // The keys take turns.
  Job job_{shard_->env, {{kAgainAfter, kAgainAfter}}, [this] { return DeleteNextPage(); }};
};

}  // namespace dynamo
