// Quorums: the values that a request asks for, their validation, and the tally of replies (Dynamo section 4.5).
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "common/base/result.h"
#include "node/core/replication/error_details.h"

namespace dynamo {

// A quorum as given by a client: a number, or a word that is resolved against N when the request runs. Bucket
// properties store the words.
struct QuorumValue {
  enum class Kind : uint8_t { kDefault, kNumber, kOne, kQuorum, kAll };
  Kind kind = Kind::kDefault;
  uint32_t number = 0;

  static QuorumValue Number(uint32_t n) { return {Kind::kNumber, n}; }
  static QuorumValue One() { return {Kind::kOne, 0}; }
  static QuorumValue Quorum() { return {Kind::kQuorum, 0}; }
  static QuorumValue All() { return {Kind::kAll, 0}; }
  bool is_default() const { return kind == Kind::kDefault; }

  friend bool operator==(const QuorumValue&, const QuorumValue&) = default;
};

// Returns 1, N/2+1, N or the number. kDefault resolves `fallback`, or to a majority if that is kDefault too.
uint32_t Resolve(QuorumValue value, QuorumValue fallback, uint32_t n);

// The quorums of a read. `n` is the effective N.
struct ReadQuorum {
  uint32_t n = 3;
  uint32_t r = 2;
  uint32_t pr = 0;
  uint32_t node_confirms = 0;

  friend bool operator==(const ReadQuorum&, const ReadQuorum&) = default;
};

struct WriteQuorum {
  uint32_t n = 3;
  uint32_t w = 2;
  uint32_t pw = 0;
  uint32_t dw = 0;
  uint32_t node_confirms = 0;

  friend bool operator==(const WriteQuorum&, const WriteQuorum&) = default;
};

// R + W <= N is valid: it trades consistency for availability, as the paper allows. kInvalidArgument: n, r or w is 0,
// or a value exceeds n; then the detail is an NViolation.
Status Validate(const ReadQuorum& quorum);
Status Validate(const WriteQuorum& quorum);

// The requirement that was not met, for example {r, want 2, got 1}.
struct QuorumShortfall {
  enum class Which : uint8_t { kR, kPR, kW, kPW, kDW, kNodeConfirms };
  Which which = Which::kR;
  uint32_t want = 0;
  uint32_t got = 0;

  friend bool operator==(const QuorumShortfall&, const QuorumShortfall&) = default;
};
// "r", "pr", "w", "pw", "dw", "node_confirms".
std::string_view Name(QuorumShortfall::Which which);

// A number that must be reached, and the highest that is still possible.
struct QuorumRequirement {
  QuorumShortfall count;
  uint32_t reach = 0;
  bool met() const { return count.got >= count.want; }
  bool out_of_reach() const { return reach < count.want; }
};
// Returns the first requirement that is out of reach, else the first that is not met; nullopt if all are met.
std::optional<QuorumShortfall> FirstShortfall(std::span<const QuorumRequirement> requirements);

enum class Verdict : uint8_t { kUndecided, kMet, kUnreachable };

// Counts the distinct nodes that stored a write, and decides when its result is known. A node with two roles counts
// once; otherwise a single disk could satisfy W = 2. Replies after the verdict are counted but never change it.
// The coordinator asks as many nodes as may be needed, and a further one only to replace a failed one: call OnAsked for
// it before OnFailed for the failed one.
class WriteTally {
 public:
  explicit WriteTally(const WriteQuorum& quorum) : quorum_(quorum) {}

  // A replica was asked. Exactly one OnStored or OnFailed must follow. A node is asked at most once: a retry goes to
  // another node.
  void OnAsked(bool primary);
  // The replica has stored the write; `durable`: it has also synced it.
  void OnStored(bool primary, bool durable);
  void OnFailed(bool primary);
  // From now on the verdict waits for the primaries that were asked, until W of them have stored the write.
  void PreferPrimaries() { prefers_primaries_ = true; }

  Verdict verdict() const;
  // Returns the first of W, PW, DW and node_confirms that is out of reach, else the first that is not met; nullopt if
  // all are met.
  std::optional<QuorumShortfall> shortfall() const;
  uint32_t stored() const { return stored_; }

 private:
  std::array<QuorumRequirement, 4> Requirements() const;
  void Answered(bool primary);

  WriteQuorum quorum_;
  bool prefers_primaries_ = false;
  uint32_t asked_ = 0, asked_primary_ = 0;
  uint32_t stored_ = 0, stored_primary_ = 0, durable_ = 0;
};

}  // namespace dynamo
