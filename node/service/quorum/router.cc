#include "node/service/quorum/router.h"

#include <vector>

#include "node/service/quorum/first_owner.h"
#include "node/service/quorum/put_operation.h"

namespace dynamo {

bool MayTryAnother(const Error& error) { return error.code == Errc::kUnavailable || error.code == Errc::kReadOnly; }

Result<BucketProperties> Router::PropertiesOf(const std::string& type, const std::string& bucket) const {
  const BucketType* found = shard_->topology().FindType(type);
  if (found == nullptr) return Fail(shard_->WhyNoType(type));
  return dynamo::PropertiesOf(*found, *buckets_, type, bucket);
}

Status Router::CheckAdmission(Tenant tenant) const {
  if (!shard_->serving) return Fail(shard_->WhyNotServing());
  constexpr uint32_t kInFlightWithoutMemory = 16;
  const bool has_memory =
      in_flight_.Admits(tenant, 1, kInFlightWithoutMemory) || !shard_->config->headroom.is_exhausted();
  if (has_memory && in_flight_.Admits(tenant, 1, shard_->config->requests_in_flight_max)) return {};
  shard_->metrics->shed.Add();
  return Fail(Errc::kOverloaded, "overload: too many requests in flight; try again later");
}

// Nodes whose storage has failed. A node that cannot write lets others coordinate. So does one whose clock is wrong, if
// the write needs it. For a write at the first owner, FirstUsableOwner judges full disks and clocks, so that all nodes
// choose the same owner.
std::set<NodeId> Router::UnavailableForWrites(const WriteTask& task, const Origin& origin) const {
  std::set<NodeId> unavailable = shard_->view()->refuse_writes;
  const bool cannot = task.traits().at_first_owner
                          ? !shard_->TakesWrites(shard_->self)
                          : MayLackSpaceHere(shard_, task) || (task.traits().by_clock && !shard_->CheckClock());
  if (cannot && !origin.forwarded) unavailable.insert(shard_->self);
  return unavailable;
}

NodeId Router::CoordinatorOf(const WriteTask& task, const std::set<NodeId>& unavailable, const Origin& origin) const {
  const PlanWithRole replicas = ChooseReplicas(*shard_, shard_->PreferenceListOf(*task.key), task.sloppy, unavailable);
  // Two nodes may disagree on who is up: then the one that was asked goes on.
  const bool first_owner = task.traits().at_first_owner && !origin.forwarded;
  if (first_owner) return FirstUsableOwner(*shard_, replicas.plan);
  if (MayCoordinate(replicas, task.traits().needs_owner)) return shard_->self;
  std::vector<NodeId> owners, fallbacks;
  for (const ReplicaTarget& target : replicas.plan.targets) {
    (target.fallback_for ? fallbacks : owners).push_back(target.node);
  }
  const bool by_fallback = owners.empty() && !task.traits().needs_owner;
  return shard_->peers.latency().Fastest(by_fallback ? fallbacks : owners, shard_->Now());
}

bool Router::IsQuorumImpossible(const WriteTask& task) const {
  const PlanWithRole replicas =
      ChooseReplicas(*shard_, shard_->PreferenceListOf(*task.key), task.sloppy, task.unavailable);
  return ShortfallOfPlan(replicas.plan, task.quorum).has_value();
}

Error Router::DeletedMeanwhile(const std::string& type) {
  return {Errc::kTimeout, "bucket type " + type + " is being deleted; the write counts only if that deletion fails"};
}

Error Router::NoCoordinator(const WriteTask& task) {
  using Which = QuorumShortfall::Which;
  const QuorumShortfall none =
      task.traits().needs_owner ? QuorumShortfall{Which::kPW, 1, 0} : QuorumShortfall{Which::kW, task.quorum.w, 0};
  return QuorumUnmet(none, task.key->key, Effect::kNone);
}

}  // namespace dynamo
