// New versions of objects. An object is sent to the replicas whole.
#pragma once

#include <optional>

#include "node/core/version/allow_mult.h"
#include "node/service/quorum/mutation.h"

namespace dynamo {

// kTooLarge: clients may not write such a value.
Status CheckValueSize(const ServiceConfig& config, size_t bytes);

// This node's state of an object before a write.
struct ObjectBefore {
  Object object;           // At least its version vector and timestamp, if the write supersedes all siblings.
  bool has_value = false;  // Of the stored object, without hints.
  // The stored object is the head of a large hash or set, whose elements are separate records (stored/records.h).
  bool has_records = false;
};
ObjectBefore BeforeOfHeader(const ObjectSummary& header);
// `stored`: the result of LocalStore::GetCached. The caller holds the key's lock.
Async<Result<ObjectBefore>> ReadObjectLocked(LocalShard* shard, KeyPtr key, Result<Bytes> stored);
// The error of a mutation that cannot read the key. Invalidates the partition's actor id.
Error OnUnreadable(LocalShard* shard, const PlacedKey& key, const Error& why);

// Makes the state store these parts.
void SetHeadAndRecords(const LocalShard& shard, const PlacedKey& key, HeadAndRecords parts, ObjectHeader header,
                       NewState* state);
NewVersion VersionOf(const LocalShard& shard, const PlacedKey& key, ActorId actor, const ObjectBefore& before,
                     const Object& after);

// The read by which the condition of a write was found to hold.
struct CheckedCondition {
  CausalContext found;
  TimePoint read_at;
  bool holds_for_any_value = false;
};

// A client's value, or the removal of what the client has read.
class ObjectMutation final : public Mutation {
 public:
  ObjectMutation(LocalShard* shard, const KeyPtr& key, ConflictRule conflicts, CausalContext seen, bool conditional);

  Async<Status> Read(TimePoint deadline) override;
  // The key has changed since its condition was checked.
  Status CheckStillCurrent() const override;
  // Takes `content`. kTooManySiblings, kTooLarge. kUnavailable: the write needs this node's clock, which is wrong.
  Result<NewVersion> Apply() override;

  CausalContext context;
  bool tombstone = false;
  Content content;
  std::optional<CheckedCondition> checked;
  Object after;  // Set by Apply.

 private:
  // Whether the write replaces all values of an object with this header, whatever they are.
  bool ReplacesAll(const ObjectHeader& known) const;
  Status StampPutOfRedisKey(ActorId actor, const Object& before);

  ConflictRule conflicts_;
  ObjectBefore before_;
};

// `there`: what the owners have, joined. See core/version/restored_object.h.
Result<RestoreDecision> DecideObjectRestore(LocalShard* shard, const KeyPtr& key, const Bytes& there, Bytes backed_up,
                                            const ConflictRule& conflicts, const RestoreTerms& terms);

}  // namespace dynamo
