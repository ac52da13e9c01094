// Deletes the notes of expiry whose keys are gone or were renewed, long before these notes are due.
//
// A write does not read the object that it replaces, and so does not know its note. Instead all notes are read once so
// many keys were replaced that half of the notes may be needless.
#pragma once

#include <vector>

#include "node/env/async/job.h"
#include "node/service/records/expiry_notes.h"
#include "node/service/replica/local_shard.h"

namespace dynamo {

class NoteSweep {
 public:
  // `shard` outlives it.
  explicit NoteSweep(LocalShard* shard) : shard_(shard) {}

  // Call it once the shard serves.
  void Start() { job_.Wake(kInterval); }

 private:
  static constexpr Duration kInterval = std::chrono::seconds(5);

  // Of this shard's notes.
  struct Swept {
    uint64_t read_bytes = 0, deleted_bytes = 0;
  };

  Async<Result<Duration>> Turn();
  // The pointers outlive the call.
  Async<Status> SweepPage(const NotesScan* scan, std::vector<Bytes> notes, Swept* swept);
  bool IsNeedless(std::string_view note, const PlacedKey& key, const ReadValue& object) const;

  LocalShard* shard_;
  uint64_t replaced_before_ = 0;  // KeyIndex::replaced_key_bytes when the last sweep began.
  Job job_{shard_->env, [this] { return Turn(); }};
};

}  // namespace dynamo
