// Finds out whether this node's volume has gone back, and remembers the marks by which other members find that out. On
// shard 0; the rules are in docs/dev/protocols.md.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>

#include "common/base/failure_log.h"
#include "node/core/membership/volume_history.h"
#include "node/env/async/job.h"
#include "node/service/membership/membership.h"
#include "node/service/membership/node_identity.h"

namespace dynamo {

// In ColumnFamily::kMeta, followed by the id of another member: the latest mark of its volume.
inline constexpr std::string_view kVolumeMarkPrefix = "mark/";

class VolumeCheck {
 public:
  enum class State : uint8_t {
    kUnconfirmed,  // The node does not serve yet.
    kConfirmed,    // A member that was down can still prove the opposite.
    kRolledBack,   // For good. The node neither serves nor votes.
  };
  struct Hooks {
    std::function<void(State)> on_change;
    // Whether this node serves, and has all its objects.
    std::function<bool()> is_intact;
  };

  // `membership` outlives this object.
  VolumeCheck(ShardEnv env, const MembershipConfig& config, StoredIdentity identity, Membership* membership,
              Hooks hooks);

  // Loads the marks of the other members. Call it before OnView and OnQuestion.
  Async<Status> Load();
  void OnView();
  void OnQuestion(NodeId from, const peer::VolumeQuestion& question, const Responder& respond);
  // There is other proof than a mark.
  void OnRolledBack();

  State state() const { return state_; }
  // A majority of these members, of which this node is one, knows of no loss.
  bool IsConfirmedByMost(const std::vector<NodeId>& members) const;
  // Asks all other members, and returns those that are intact.
  Async<std::set<NodeId>> IntactMembers();

 private:
  // What this start knows about another member as a witness.
  struct Witness {
    bool compared = false;  // Its mark has shown no loss.
    bool is_asked = false;  // An answer is outstanding.
    uint64_t told = 0;      // The position in the last mark that it has taken.
  };

  Async<Result<Duration>> Turn();
  void CompareWithNewWitnesses();
  void GiveMarks();
  Async<> AskWitness(NodeId member, std::optional<uint64_t> position);
  Async<Result<peer::VolumeMemory>> AskMemory(NodeId member, peer::VolumeQuestion question);
  bool ProvesLoss(NodeId member, const peer::VolumeMemory& memory) const;
  bool AwaitsWitnesses() const;
  void ConfirmIfEnough();
  bool HasCompared(NodeId member) const;
  bool IsOtherMember(NodeId node) const;
  Async<> StoreMarks(WriteOps ops);
  void ForgetFormerMembers();
  Async<> StoreRolledBack();

  const ShardEnv env_;
  const MembershipConfig config_;
  const StoredIdentity identity_;
  Membership* membership_;
  const Hooks hooks_;
  const TimePoint started_ = env_.clock->Now();
  State state_ = State::kUnconfirmed;
  std::map<NodeId, Witness> witnesses_;
  std::optional<TimePoint> first_compared_;
  NodeId last_told_;
  std::map<NodeId, VolumeMark> marks_;  // Of other members.
  TopologyPtr members_of_;              // The topology by which `marks_` was last cleaned.
  FailureLog failures_{LogLevel::kWarn, "volume_mark_not_stored"};
  Job job_{env_, [this] { return Turn(); }};
};

}  // namespace dynamo
