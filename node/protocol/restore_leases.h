// What a member remembers of restores, and the five requests that the message RestoreLease encodes.
// docs/dev/backups.md has the rules.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <variant>
#include <vector>

#include "common/base/time.h"
#include "node/protocol/backup.pb.h"

namespace dynamo {

// Each request but Release also holds back the removal of tombstones, and renews the lease of a run that has begun.
struct LeaseRequest {
  // Asks what the member knows of the run.
  struct Query {};
  // Begins the run. A repeated one keeps the times of the first.
  struct Acquire {};
  // All members have answered, and these times replace the member's own.
  struct Confirm {
    uint64_t renewed;  // The latest time at which a member took new actors.
  };
  // As Acquire, but the member writes no objects of the run until it is held by another request.
  struct Cancel {};
  // Ends the run.
  struct Release {
    std::optional<peer::RestoreResult> result;  // nullopt: it has not run to its end.
  };

  template <class Kind>
  bool Is() const {
    return std::holds_alternative<Kind>(kind);
  }
  // A run begins only with a stamp.
  bool MayBegin() const { return stamp != 0 && !Is<Release>(); }

  uint64_t run = 0;
  std::variant<Query, Acquire, Confirm, Cancel, Release> kind = Query();
  uint64_t stamp = 0;      // The member moves its hybrid clock past it. 0: not known yet.
  WallMicros wall_us = 0;  // When the run began. 0: now.
};

LeaseRequest DecodeLeaseRequest(const peer::RestoreLease& hold);
peer::RestoreLease EncodeLeaseRequest(const LeaseRequest& request);

class RestoreLeases {
 public:
  // A run without a request for so long is forgotten.
  static constexpr Duration kHeldFor = std::chrono::hours(1);
  static constexpr size_t kRunsKept = 100;  // Of those that have ended, and of those that are cancelled.

  // The member, after all its shards have taken a request.
  struct Member {
    bool has_new_actors = false;  // Because of Begins.
    uint64_t stamp = 0;           // The latest that it knows.
    WallMicros wall_us = 0;
  };

  // Whether the member must take new actors before Apply.
  bool Begins(const LeaseRequest& request) const { return request.MayBegin() && !leases_.contains(request.run); }
  // Returns the answer, without `other_run`.
  peer::RestoreHeld Apply(const LeaseRequest& request, const Member& member, TimePoint now);

  void SetCancelled(uint64_t run, bool is_cancelled);
  bool IsCancelled(uint64_t run) const;

 private:
  // The times at which a run began.
  struct Lease {
    uint64_t stamp = 0;
    WallMicros wall_us = 0;
    uint64_t renewed = 0;  // When this member took new actors.
    bool of_all = false;   // The times cover the clocks of all members.
    TimePoint until = {};  // It is forgotten then.
  };
  struct Ended {
    uint64_t run = 0;
    peer::RestoreResult result;
  };

  void Renew(const LeaseRequest& request, const Member& member, TimePoint now, peer::RestoreHeld* held);
  void End(uint64_t run, const LeaseRequest::Release& release);
  void ForgetResult(uint64_t run);

  std::map<uint64_t, Lease> leases_;  // By run.
  std::vector<Ended> ended_;          // The oldest first.
  std::vector<uint64_t> cancelled_;   // The oldest first.
};

}  // namespace dynamo
