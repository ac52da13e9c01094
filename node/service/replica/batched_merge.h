// Merges many objects from other nodes at once, without a sync.
#pragma once

#include <functional>
#include <limits>
#include <memory>
#include <vector>

#include "node/service/replica/local_store.h"

namespace dynamo {

// An object that another node has stored, with the reap generation from before that node read it.
struct SentObject {
  KeyPtr key;
  Bytes object;
  ReapGeneration reap_generation = 0;
};

// The objects that memory knows enough about go into few batches. The results are those of Replica::Merge, in the order
// of the objects.
enum class Caching : uint8_t { kNone, kKeep };
Async<std::vector<Status>> MergeInBatches(LocalShard* shard, std::vector<SentObject> objects,
                                          Caching caching = Caching::kNone);

// The same for many MiB of one partition, which are written as tables, not to the log. Writers wait for the keys until
// Finish.
class BulkLoad {
 public:
  explicit BulkLoad(LocalShard* shard);

  // Objects must be added in the order of their keys.
  Async<Status> Add(std::vector<SentObject> objects);
  // `may`: whether this node may still store the objects. After an error none was stored. Otherwise the objects that
  // memory knew too little about follow as by MergeInBatches, whose results are returned.
  Async<Result<std::vector<Status>>> Finish(std::function<bool()> may);

 private:
  LocalShard* shard_;
  std::unique_ptr<BulkWrite> write_;
  LocalStore::Batch batch_;                    // All but its operations, which `write_` has.
  std::vector<SentObject> unbatched_objects_;  // Memory does not know enough about them, or a writer has the key.
  ReapGeneration oldest_ = std::numeric_limits<ReapGeneration>::max();  // At which one of the objects was read.
};

}  // namespace dynamo
