#include "node/protocol/restore_leases.h"

#include <algorithm>

namespace dynamo {

LeaseRequest DecodeLeaseRequest(const peer::RestoreLease& hold) {
  LeaseRequest request{hold.run(), LeaseRequest::Query(), hold.stamp(), hold.wall_us()};
  if (hold.end()) {
    LeaseRequest::Release release;
    if (hold.has_result()) release.result = hold.result();
    request.kind = std::move(release);
  } else if (hold.cancelled()) {
    request.kind = LeaseRequest::Cancel();
  } else if (hold.renewed_by_all() != 0) {
    request.kind = LeaseRequest::Confirm{hold.renewed_by_all()};
  } else if (hold.stamp() != 0) {
    request.kind = LeaseRequest::Acquire();
  }
  return request;
}

peer::RestoreLease EncodeLeaseRequest(const LeaseRequest& request) {
  peer::RestoreLease hold;
  hold.set_run(request.run);
  hold.set_stamp(request.stamp);
  hold.set_wall_us(request.wall_us);
  hold.set_cancelled(request.Is<LeaseRequest::Cancel>());
  if (const auto* confirm = std::get_if<LeaseRequest::Confirm>(&request.kind))
    hold.set_renewed_by_all(confirm->renewed);
  if (const auto* release = std::get_if<LeaseRequest::Release>(&request.kind)) {
    hold.set_end(true);
    if (release->result) *hold.mutable_result() = *release->result;
  }
  return hold;
}

peer::RestoreHeld RestoreLeases::Apply(const LeaseRequest& request, const Member& member, TimePoint now) {
  std::erase_if(leases_, [now](const auto& lease) { return lease.second.until < now; });
  if (member.has_new_actors) ForgetResult(request.run);

  peer::RestoreHeld held;
  held.set_stamp(member.stamp);
  held.set_wall_us(member.wall_us);
  if (const auto* release = std::get_if<LeaseRequest::Release>(&request.kind)) {
    End(request.run, *release);
  } else if (request.MayBegin() || leases_.contains(request.run)) {
    Renew(request, member, now, &held);
  }
  const auto ended = std::ranges::find(ended_, request.run, &Ended::run);
  if (ended != ended_.end()) *held.mutable_result() = ended->result;
  return held;
}

void RestoreLeases::Renew(const LeaseRequest& request, const Member& member, TimePoint now, peer::RestoreHeld* held) {
  const WallMicros began = request.wall_us == 0 ? member.wall_us : std::min(request.wall_us, member.wall_us);
  const auto [entry, is_new] = leases_.try_emplace(request.run, Lease{request.stamp, began, member.stamp});
  Lease& lease = entry->second;
  if (const auto* confirm = std::get_if<LeaseRequest::Confirm>(&request.kind))
    lease = {request.stamp, began, confirm->renewed, /*of_all=*/true};
  lease.until = now + kHeldFor;

  held->set_begun(!is_new);
  held->set_stamp(is_new ? member.stamp : lease.stamp);
  held->set_wall_us(lease.wall_us);
  held->set_renewed(lease.renewed);
  held->set_of_all(lease.of_all);
}

void RestoreLeases::End(uint64_t run, const LeaseRequest::Release& release) {
  leases_.erase(run);
  if (!release.result) return;
  ForgetResult(run);
  ended_.push_back({run, *release.result});
  if (ended_.size() > kRunsKept) ended_.erase(ended_.begin());
}

void RestoreLeases::ForgetResult(uint64_t run) {
  std::erase_if(ended_, [run](const Ended& ended) { return ended.run == run; });
}

void RestoreLeases::SetCancelled(uint64_t run, bool is_cancelled) {
  std::erase(cancelled_, run);
  if (!is_cancelled) return;
  cancelled_.push_back(run);
  if (cancelled_.size() > kRunsKept) cancelled_.erase(cancelled_.begin());
}

bool RestoreLeases::IsCancelled(uint64_t run) const { return std::ranges::count(cancelled_, run) > 0; }

}  // namespace dynamo
