// What the bucket property allow_mult changes. An object keeps its register and its siblings side by side (object.h).
// So the property may change at any time, and nodes may disagree on it for a while.
//
//   policy of the type   allow_mult        a write                                           a read shows
//   last-writer-wins     false (default)   sets the register and replaces all siblings       the latest value
//   last-writer-wins     true              adds a sibling; replaces what its context covers  all values
//   siblings             true (default)    the same                                          all values
//   siblings             false             adds a sibling; replaces all that is here         the latest value
//
// The type `default` is last-writer-wins, but chooses the row for each write until allow_mult is set: the second one if
// the write has a context, and otherwise the first. A read shows all values that no later overwrite has replaced.
#pragma once

#include <cstdint>

#include "node/core/version/object.h"

namespace dynamo {

// How a bucket treats concurrent writes.
struct ConflictRule {
  ConflictPolicy policy = ConflictPolicy::kSiblings;
  bool allow_mult = true;
  bool siblings_on_conflict = false;  // The rule of the type `default`. Implies last-writer-wins without allow_mult.

  static ConflictRule DefaultOf(ConflictPolicy policy) { return {policy, policy == ConflictPolicy::kSiblings}; }
  // Whether allow_mult has the value that the policy implies.
  bool follows_policy() const { return *this == DefaultOf(policy); }
  // Whether writes need a timestamp of the hybrid clock, so that "the latest" means the same for all values.
  bool by_clock() const { return policy == ConflictPolicy::kLastWriterWins || !allow_mult; }
  // The rule for a write that follows a read.
  ConflictRule WithContext() const { return {policy, allow_mult || siblings_on_conflict, siblings_on_conflict}; }
  // Whether a write goes to the register, the part of an object that keeps only the last write.
  bool overwrites_by_timestamp() const { return policy == ConflictPolicy::kLastWriterWins && !allow_mult; }
  friend bool operator==(const ConflictRule&, const ConflictRule&) = default;
};

// The timestamp of a write with this context must exceed it, so that the write is later than all that it follows.
uint64_t LatestTimestamp(const Object& state, const CausalContext& context);

// As ApplyWrite, by the rule. `write.timestamp` is 0 unless the rule is by_clock(); siblings take it as their time.
Object ApplyWrite(const Object& state, CausalContext context, Write write, const ConflictRule& rule);

// The object as clients see it. Its context also covers the values that are not shown.
Object AsRead(Object object, const ConflictRule& rule);

}  // namespace dynamo
