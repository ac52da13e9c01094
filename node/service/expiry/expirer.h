// Removes keys of the Redis API that have expired, so that they take no space. They show no value before.
//
// The first owner leads. While all members are up, it removes many keys at once at all owners that hold the same, as
// tombstones are removed, and nothing is left of them. Otherwise it deletes them one by one as a client would: the
// deletion covers what a quorum has, so that a key stays that the other side of a cut has renewed.
#pragma once

#include <map>

#include "node/service/coordinator/coordinator.h"
#include "node/service/reap/reaper.h"
#include "node/service/replica/expiry_notes.h"

namespace dynamo {

class Expirer {
 public:
  // All outlive it.
  Expirer(DataPath parts, Coordinator* coordinator, Reaper* reaper)
      : parts_(parts), coordinator_(coordinator), reaper_(reaper) {}

  // Ends with the shard's scope.
  Async<> Run();

 private:
  bool IsHere(const Result<KeyPtr>& key) const;
  Async<bool> MoveEarlierNotes();
  Async<> RemoveDue(NotesPlace place);
  static Async<bool> Settle(Expirer* self, KeyPtr key, WallMicros due);
  Async<> ReapExpired();

  DataPath parts_;
  Coordinator* coordinator_;
  Reaper* reaper_;
  std::map<TreeName, std::map<Bytes, Hash128>> expired_;  // Digests by storage key.
  size_t expired_keys_ = 0;
};

}  // namespace dynamo
