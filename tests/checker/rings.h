// Searches changes of the ring as search.h searches requests: one partition and a few writes on five nodes, while
// owners change twice and one disk may be lost.
//
// The store's own functions decide which nodes receive, what they need and when they may take over
// (core/transfer/coverage.h), and how voters respond (core/paxos). What a node accepts, owes and drops is
// modelled after service/replica, hinted_handoff, transfer and ownership_cleanup.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "node/core/transfer/coverage.h"

namespace dynamo::checker {

enum class RingRule : uint8_t {
  kNone,
  kPendingWritten,
  kEpochFencing,
  kHintsGoToPending,
  kTakeoverByProof,
  kCopyAfterConfirmation,
  kSafeDrop,
  kWipedReceiverStartsAgain,
  kWipedVoterNeverVotes,  // Checked by VoterModel.
};

struct RingScope {
  std::string_view name;
  int changes = 1;  // An owner is replaced by a spare; its disk may be lost.
  int writes = 1;
  int losses = 0;    // Disks that are lost for good.
  int wipes = 0;     // Receivers that lose their data but keep their identity.
  int suspects = 0;  // Live nodes that a receiver considers down.
};

inline constexpr int kRingNodes = 5, kRingOwners = 3, kRingWritesMax = 2, kRingEpochsMax = 6;
inline constexpr int kRingW = 2;

// Nodes are numbered 0 to kRingNodes - 1. Masks have a bit for each.
struct RingTopology {
  std::array<uint8_t, kRingOwners> owners, pending;  // In the order of the walk. `pending` is valid while `moving`.
  uint8_t moving, since;                             // As Topology::change_since.
};
struct RingNode {
  uint8_t life;                           // 0: up, 1: destroyed.
  uint8_t epoch;                          // Of the topology that the node has.
  uint8_t data;                           // Writes that the node stores.
  uint8_t compared;                       // Owners that it has compared with.
  uint8_t compared_since;                 // In this change.
  std::array<uint8_t, kRingNodes> hints;  // Writes that it keeps for others.
};
struct RingWrite {
  uint8_t new_version, acked;
  uint8_t stale;       // Its coordinator did not know the latest owners.
  uint8_t lost;        // Destroyed and wiped disks that held it.
  uint8_t destroyed;   // The destroyed ones among them; receivers do not count yet.
  uint8_t hints_lost;  // Hints for it on these disks.
};
struct RingState {
  std::array<RingTopology, kRingEpochsMax> topologies;  // By epoch.
  std::array<RingNode, kRingNodes> nodes;
  std::array<RingWrite, kRingWritesMax> writes;
  uint8_t newest, changes, losses, wipes, writes_left;
  uint8_t broken;  // 1: fewer owners have a write after a change of owners.
};

class RingModel {
 public:
  using State = RingState;
  struct Step {
    RingState next;
    std::string text;
  };

  RingModel(const RingScope& scope, RingRule off) : scope_(scope), off_(off) {}
  State Initial() const;
  void Steps(const State& state, bool with_text, std::vector<Step>* steps) const;
  // Empty: all properties hold.
  std::string Check(const State& state) const;

 private:
  bool On(RingRule rule) const { return off_ != rule; }
  bool Accepts(const State& state, int node, int sent_at) const;
  void Adoptions(const State& state, bool with_text, std::vector<Step>* steps) const;
  void Writes(const State& state, bool with_text, std::vector<Step>* steps) const;
  void WriteAt(const State& state, int coordinator, int write, bool with_text, std::vector<Step>* steps) const;
  void Begins(const State& state, bool with_text, std::vector<Step>* steps) const;
  void Comparisons(const State& state, bool with_text, std::vector<Step>* steps) const;
  void OwnershipChanges(const State& state, bool with_text, std::vector<Step>* steps) const;
  void HintsDelivered(const State& state, bool with_text, std::vector<Step>* steps) const;
  void Drops(const State& state, bool with_text, std::vector<Step>* steps) const;
  void Losses(const State& state, bool with_text, std::vector<Step>* steps) const;

  RingScope scope_;
  RingRule off_;
};

// One decision of the topology consensus: three voters, two proposers with a ballot each, one of
// the voters wiped at some time.
struct VoterState {
  struct Voter {
    uint8_t promised, accepted;  // Ballots, numbered by their proposers from 1; 0: none.
    uint8_t value;               // The accepted value, by its proposer.
    uint8_t wiped;
  };
  std::array<Voter, 3> voters;
  struct Asked {
    uint8_t promises, accepts;  // Masks of voters that responded.
    uint8_t highest, value;     // From the promises; `value` is what it proposes.
    uint8_t sent;               // Mask of voters that were asked to accept.
  };
  std::array<Asked, 2> proposers;
  uint8_t wipes;
};

class VoterModel {
 public:
  using State = VoterState;
  struct Step {
    VoterState next;
    std::string text;
  };

  explicit VoterModel(RingRule off) : off_(off) {}
  State Initial() const;
  void Steps(const State& state, bool with_text, std::vector<Step>* steps) const;
  std::string Check(const State& state) const;

 private:
  void Prepare(const State& state, size_t proposer, size_t voter, bool with_text, std::vector<Step>* steps) const;
  void Accept(const State& state, size_t proposer, size_t voter, bool with_text, std::vector<Step>* steps) const;

  RingRule off_;
};

struct RingOutcome {
  std::string broken;  // Empty: no violation.
  std::vector<std::string> steps;
  size_t states = 0, transitions = 0, depth = 0;
  bool whole = false;  // Every state was visited.
  double seconds = 0;
};
RingOutcome SearchRings(const RingScope& scope, RingRule off, size_t states_max);
RingOutcome SearchVoters(RingRule off, size_t states_max);

struct NamedRingRule {
  RingRule rule;
  RingScope scope;  // Named after the rule.
};
std::vector<NamedRingRule> AllRingRules();
std::vector<RingScope> RingScopesOf(std::string_view form);

}  // namespace dynamo::checker
