// The Redis keys that clients hold for a RENAME or COPY, at the node that runs their writes. Other commands that write
// such a key wait, so that the key stays as it was copied until it is deleted.
//
// A hold is in memory only, and ends by itself. It stops neither another owner nor the other APIs, so its holder still
// compares the key's version.
#pragma once

#include <map>
#include <memory>
#include <vector>

#include "common/base/hash.h"
#include "node/core/redis/commands.h"
#include "node/env/async/key_locks.h"
#include "node/env/async/scope.h"
#include "node/env/clock.h"

namespace dynamo {

// Of one shard. Keys are named by their position.
class KeyHolds {
 public:
  // `scope` and `clock` outlive this.
  KeyHolds(Scope* scope, Clock* clock, Duration lasts, size_t waiters_max)
      : scope_(scope), clock_(clock), lasts_(lasts), turns_(scope, waiters_max) {}

  bool empty() const { return holds_.empty(); }
  // Whether the step may run now: the key is not held, or by the token of the step's last command. A step without
  // commands changes no value, and a read of the holder may wait for it.
  bool Admits(const Hash128& key, const std::vector<redis::Command>& step) const;
  // Whether the step has to wait, or begins a hold.
  bool NeedsTurn(const Hash128& key, const std::vector<redis::Command>& step) const;
  // Waits until the step is admitted. Steps that begin a hold go one by one, since all but one would read the key for
  // nothing; the caller keeps the guard until the step has run. `step` outlives the call. kTimeout, kOverloaded.
  Async<Result<KeyLocks::Guard>> AwaitTurn(Hash128 key, const std::vector<redis::Command>* step, TimePoint deadline);
  // Begins a hold if the step's last command says so. The caller has the key's lock, and the step is admitted.
  void OnStep(const Hash128& key, const std::vector<redis::Command>& step);
  // Whether the step is a release, which needs neither a turn nor the key's lock. Then the token's hold has ended.
  bool TakeRelease(const Hash128& key, const std::vector<redis::Command>& step);

 private:
  struct Hold {
    Bytes token;
    TimePoint until;
    std::vector<std::shared_ptr<Event>> waiting = {};
  };

  bool BeginsHold(const Hash128& key, const std::vector<redis::Command>& step) const;

  Scope* scope_;
  Clock* clock_;
  Duration lasts_;
  std::map<Hash128, Hold> holds_;
  KeyLocks turns_;
};

}  // namespace dynamo
