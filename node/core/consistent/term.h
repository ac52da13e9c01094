// What a leader knows in one term: the last decided step, and which of its own copies are current (rules 2, 6 and 8).
#pragma once

#include <cstddef>
#include <set>

#include "common/base/hash.h"
#include "node/core/consistent/slot.h"

namespace dynamo::consistent {

class Term {
 public:
  // After a loss, versions continue this much higher, above all that a surviving store can have.
  static constexpr Version kVersionsLostMax = Version{1} << 40;
  static constexpr size_t kFetchedMax = 256;

  // `opening` has been decided in this term. `loss_epoch`: not 0 if the owners may lack decided steps; the epoch
  // that began the change of members in which that loss was accepted.
  Term(const Slot& opening, uint64_t loss_epoch);

  const Ballot& ballot() const { return decided_.term; }
  const Slot& decided() const { return decided_; }
  Version last_version() const { return last_version_; }
  // The step that follows the last decided one. The term must end unless that step is decided.
  Slot Next(Version last, PartitionCounters counters = {}) const;
  void OnDecided(const Slot& step);

  // Whether the leader's copy of a key is current even if it has not caught up. `stored`: the copy's version, or 0.
  bool Trusts(const Hash128& position, Version stored) const;
  // The leader has merged a majority's copies of the key. The term remembers at most kFetchedMax keys.
  void OnFetched(const Hash128& position);
  // The same for all keys: each copy that is read from now on is current.
  void OnCaughtUp();
  bool caught_up() const { return caught_up_; }

 private:
  Slot decided_;
  Version last_version_;
  Version inherited_;  // Copies up to this version may be outdated.
  bool caught_up_ = false;
  std::set<Hash128> fetched_;
};

}  // namespace dynamo::consistent
