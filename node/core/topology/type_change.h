// Topology changes that concern bucket types. Without I/O, like member_change.h.
//
// A change of N works like a change of members: partitions move, to the same token map with another N. See
// docs/dev/protocols.md.
#pragma once

#include <cstdint>
#include <string>

#include "common/base/result.h"
#include "node/core/topology/member_change.h"
#include "node/core/topology/topology.h"

namespace dynamo {

// The name has 1 to 64 letters, digits, '-' or '_'. N is at most the number of partitions. The policy of a type with a
// datatype is kSiblings, since only versions that are kept can be merged. A consistent type gets as much of its N as
// the members allow, and the rest as members join. For a type that exists, the change can only add `has_transactions`.
struct CreateBucketType {
  std::string name;
  BucketType type;
  // Set by the node: no member holds anything of the deleted type of this name, whose `deleted_at` this is.
  uint64_t after_deletion = 0;
};

// Hides a type that is shared with no site. Whether it has keys is for the caller to find out, before and after the
// change.
struct DeleteBucketType {
  std::string name;
};

// Ends a deletion. Any node may propose it, and the first outcome holds.
struct FinishDeletion {
  enum class Outcome : uint8_t { kDeleted, kTypeReturns };

  std::string name;
  uint64_t deleted_at = 0;
  Outcome outcome = Outcome::kDeleted;
};

// Whether the tombstones and receipts of the deleted type of that name are harmless in the new type.
bool TakesLeftovers(const Topology& topology, const CreateBucketType& wanted);

// Changes the N of a type, which then no longer grows by itself. Other properties cannot be changed.
struct ChangeBucketType {
  std::string name;
  uint32_t n_val = 3;
};

// The type that the first table, or the first share of tables, creates.
CreateBucketType CreationOfTablesType();

// These modify `next` and return true, or return false if nothing has to change.
//  kInvalidArgument  the request can never succeed;
//  kNotFound         there is no type of that name to change;
//  kConflict         another change is in progress (the message names it);
//  kAlreadyExists, kUnsupported  a type of that name exists with other properties.
Result<Applied> Apply(Topology& next, const CreateBucketType& wanted);
Result<Applied> Apply(Topology& next, const ChangeBucketType& wanted);
Result<Applied> Apply(Topology& next, const DeleteBucketType& wanted);
Result<Applied> Apply(Topology& next, const FinishDeletion& finish);

// kInvalidArgument: a consistent type has an N other than 1, 3, 5 or 7, another durability than sync, or fewer owners
// than its N, now or after the change in progress.
Status CheckConsistentTypes(const Topology& topology);

// Equal requests have equal fingerprints.
uint64_t FingerprintOf(const CreateBucketType& wanted);
uint64_t FingerprintOf(const ChangeBucketType& wanted);
uint64_t FingerprintOf(const DeleteBucketType& wanted);

}  // namespace dynamo
