// The transactions of Redis use the statuses, the locks and the rules of those of tables, each in its own bucket type
// (docs/dev/redis.md). One lock holds many keys, and its prepared write is the list of the objects to store.
#pragma once

#include <cstdint>
#include <string_view>

#include "node/core/consistent/view.h"
#include "node/core/table/fence.h"

namespace dynamo::table {

// The locks of a partition, in one run of a procedure.
class LockedKeys {
 public:
  // In one partition, of all transactions together. Each call there reads their hashes.
  static constexpr size_t kKeysMax = 32'768;

  // `view` outlives the result. A view without the fence has no locks. kCorrupt: the fence is malformed.
  static Result<LockedKeys> In(consistent::View* view, const Layout& layout);

  // Whether another transaction holds a key of the call. A read passes a lock that changes nothing. `attempt`: of the
  // call's transaction, or 0.
  bool AreHeld(uint64_t attempt) const;
  // Whether the partition can take a lock of the call's keys.
  bool HasRoomFor(const Lock& lock) const;

  // Rule 12.
  void StoreStatusOf(const TransactionId& transaction);
  // Rule 13: locks the keys of the call, and puts the view's writes aside for a Finish. Replaces an earlier lock of the
  // same attempt and item. kTooLarge: the Finish could not store the writes.
  Status Prepare(Lock lock);

 private:
  LockedKeys(consistent::View* view, const Layout& layout) : view_(view), layout_(layout) {}

  consistent::View* view_;
  Layout layout_;
  Fence fence_;
};

// Writes the objects that LockedKeys::Prepare has put aside. kCorrupt: malformed.
Status StorePrepared(std::string_view prepared, consistent::View* view);

}  // namespace dynamo::table
