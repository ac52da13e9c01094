// Expected failures as values: Result<T> and Status.
//
// Callers decide by code, effect and detail. The message is for people: what was tried, on what, and what to do.
// Exceptions never cross a layer boundary.
#pragma once

#include <any>
#include <cstdint>
#include <string>
#include <string_view>
#include <tl/expected.hpp>
#include <utility>

namespace dynamo {

// Nodes send these codes to each other as numbers: append new ones, never renumber.
enum class Errc {
  kInvalidArgument = 1,  // The request can never succeed as it is.
  kNotFound,             // The requested item is known not to exist.
  kAlreadyExists,        // Something else is in the way, for example a cluster on this disk.
  kConflict,             // A condition of the request does not hold (conditional put).
  kBadContext,           // A causal context with an invalid signature, truncated, or of another key.
  kQuorumUnmet,          // Too few replicas answered; see QuorumShortfall.
  kTimeout,              // The deadline passed; a write may still take effect.
  kUnavailable,          // The peer is unreachable, or this node cannot serve yet. Retryable.
  kOverloaded,           // Rejected early, before any effect. Retryable.
  kTooManySiblings,      // The object has reached the limit of siblings.
  kTooLarge,             // A size limit was exceeded.
  kReadOnly,             // The disk is full; reads still work.
  kCorrupt,              // A checksum or a format is invalid.
  kStorage,              // The disk or the storage engine failed.
  kWrongCluster,         // A message or a disk of another cluster.
  kNotOwner,             // The node does not own this key's partition at its epoch.
  kNotReady,             // No longer returned; keeps the numbers after it.
  kUnsupported,          // Known, but not supported by this version.
  kInternal,             // A bug.
};

// "kQuorumUnmet" -> "quorum_unmet". The names are stable: they appear in logs, metrics and JSON.
std::string_view ErrcName(Errc code);

// What a failed write has changed.
enum class Effect : uint8_t {
  kUnstated,  // The code tells, or the operation writes nothing.
  kNone,
  kPossible,  // The write may still appear.
};

struct Error {
  Errc code = Errc::kInternal;
  std::string message;
  Effect effect = Effect::kUnstated;
  std::any detail = {};  // Facts from which a protocol writes its own text; see node/core/replication/error_details.h.

  // nullptr: the detail is of another type.
  template <class Detail>
  const Detail* As() const {
    return std::any_cast<Detail>(&detail);
  }
  Error WithCode(Errc other) const { return {other, message, effect, detail}; }

  friend bool operator==(const Error& a, const Error& b) {
    return a.code == b.code && a.message == b.message && a.effect == b.effect;
  }
};

template <class T>
using Result = tl::expected<T, Error>;
using Status = Result<void>;

// return Fail(Errc::kInvalidArgument, "N must be at least 1");
inline tl::unexpected<Error> Fail(Errc code, std::string message) {
  return tl::unexpected<Error>(Error{code, std::move(message)});
}

// Returns the error of a call to a caller with another value type.
inline tl::unexpected<Error> Fail(Error error) { return tl::unexpected<Error>(std::move(error)); }

}  // namespace dynamo
