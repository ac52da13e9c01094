// The locks that transactions hold on items. They are stored with the fence, which every call on items reads anyway.
#pragma once

#include <map>
#include <vector>

#include "node/core/table/layout.h"

namespace dynamo::table {

struct TransactionId {
  Hash128 token;         // Names the status. Random if the client gave no token.
  uint64_t attempt = 0;  // Random and not 0. Tells the requests with one token apart.

  friend auto operator<=>(const TransactionId&, const TransactionId&) = default;
  static auto Fields(auto& self) { return std::tie(self.token.high, self.token.low, self.attempt); }
};

struct Lock {
  TransactionId transaction;
  uint64_t table = 0, item = 0;              // The table's id, and LockedItem.
  uint32_t prefix = 0;                       // Of the item's key.
  Revision fence = 0;                        // At which the write was prepared.
  bool shared = false;                       // The transaction leaves the item as it is.
  std::optional<Stamp> stamp = {};           // Of the preparation. That of the transaction is not lower.
  std::optional<ReplicaId> replica = {};     // Of a global table.
  Bytes keys = {};                           // A lock of Redis holds these instead of an item; see LockedKeys.
  std::optional<uint64_t> patience_us = {};  // A large transaction may take so much longer.

  static auto Fields(auto& self) {
    return std::tie(self.transaction, self.table, self.item, self.prefix, self.fence, self.shared, self.stamp,
                    self.replica, self.keys, self.patience_us);
  }
};

// Two items with one hash would share their locks, which is harmless.
inline uint64_t LockedItem(const KeyName& item) { return HashOf(item.key, IdOf(item.bucket)).low; }

inline Lock LockOf(const TransactionId& transaction, const KeyName& item) {
  return {transaction, IdOf(item.bucket), LockedItem(item), PrefixOfKey(item.key)};
}

// The items of one partition for which a write waits. No other transaction locks these items, so that the write gets
// its turn. Only the leader's memory has them, and no guarantee depends on them. The attempt of a plain write is 0.
class LockWaiters {
 public:
  void Add(uint64_t item, uint64_t attempt) { waiters_[item] = {attempt, ticks_}; }
  void Remove(uint64_t item, uint64_t attempt) {
    if (!HasOtherThan(item, attempt)) waiters_.erase(item);
  }
  bool HasOtherThan(uint64_t item, uint64_t attempt) const {
    const auto found = waiters_.find(item);
    return found != waiters_.end() && found->second.attempt != attempt;
  }
  // Drops the writes that were not repeated since the last tick.
  void Tick() {
    std::erase_if(waiters_, [this](const auto& waiter) { return waiter.second.tick != ticks_; });
    ++ticks_;
  }

 private:
  struct Waiter {
    uint64_t attempt = 0, tick = 0;
  };

  std::map<uint64_t, Waiter> waiters_;
  uint64_t ticks_ = 0;
};

}  // namespace dynamo::table
