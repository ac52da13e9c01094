// Properties after all faults.
#include <fmt/format.h>

#include <limits>

#include "node/core/consistent/receipt.h"
#include "node/core/crdt/crdt_codec.h"
#include "node/core/reap/prune.h"
#include "node/core/redis/hash_and_set_parts.h"
#include "node/core/redis/key_name.h"
#include "node/core/redis/key_state.h"
#include "node/core/values/key_text.h"
#include "node/service/replica/hint_store.h"
#include "tests/sim/clock.h"
#include "tests/sim/cluster/invariants.h"

namespace dynamo::sim {

std::optional<size_t> Invariants::DiskWithHint() {
  for (size_t i = 0; i < cluster_->size(); ++i) {
    for (const auto& [entry, object] : cluster_->node(i).disk().applied(ColumnFamily::kHints)) {
      const Result<Hint> hint = ParseHintEntry({entry, {}});
      // Hints for a member with a lost disk wait for its replacement.
      if (cluster_->IsOut(i) || (hint && (!nodes_.contains(hint->owner) || cluster_->IsOut(nodes_.at(hint->owner)))))
        continue;
      return i;
    }
  }
  return std::nullopt;
}

std::string Invariants::LeftByReaping(bool counted) {
  LookAtRing();
  // A node uses a new actor after a start, a change of the owners, a delivered hint and a failed read.
  uint64_t actors = outdated_since_.size() * cluster_->size() + hints_dropped_;
  for (size_t i = 0; i < cluster_->size(); ++i) {
    actors += cluster_->node(i).starts() + cluster_->node(i).disk().failed_reads();
  }
  const ReapLimits of_any_age{cluster_->config().service.reap_vclock_entries_max,
                              std::numeric_limits<WallMicros>::max()};
  const WallMicros now = kWallEpoch + static_cast<WallMicros>(cluster_->world().now().time_since_epoch().count());
  for (size_t i = 0; i < cluster_->size(); ++i) {
    if (cluster_->IsOut(i)) continue;
    for (const auto& [storage_key, stored] : cluster_->node(i).disk().applied(ColumnFamily::kObjects)) {
      const Result<CrdtHead> head = DecodeHead(stored);
      if (head && head->absent()) {
        return fmt::format("node {} has a deleted counter or set for {}", i,
                           ToString(ParseStorageKey(storage_key).value()));
      }
      const Result<Object> object = redis::DecodeStored(stored);
      if (!object) continue;
      const ObjectKey name = ParseStorageKey(storage_key).value();
      if (owners_of_->StatusOf(consistent::SenderOfReceipt({name.bucket, name.key})) == MembershipStatus::kMember)
        continue;
      // A tombstone with a timestamp in the future stays until then: the next write would have a lower timestamp.
      if (object->timestamp > now) continue;
      if (redis::IsRedisKey(ParseStorageKey(storage_key).value()) && redis::KeyState(*object, now).latest() > now)
        continue;
      const size_t entries = object->vclock.size();
      if (!IsWorthReaping(*object, of_any_age) && (!counted || entries <= actors)) continue;
      return fmt::format("node {} has {} of {} entries, of {} actors, for {}", i,
                         object->deleted() ? "a tombstone" : "a vector", entries, actors,
                         ToString(ParseStorageKey(storage_key).value()));
    }
  }
  return {};
}

}  // namespace dynamo::sim
