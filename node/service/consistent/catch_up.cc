#include "node/service/consistent/catch_up.h"

#include <set>

#include "node/service/consistent/decided_objects.h"
#include "node/service/consistent/group_messages.h"

namespace dynamo::consistent {

Async<Result<OwnerStore>> AskWhetherStoreCounts(GroupContext* group, NodeId owner) {
  LocalShard* const shard = group->shard;
  peer::GroupRequest request;
  request.mutable_fetch();
  // Other partitions may move meanwhile.
  for (const TimePoint deadline = shard->ReplicaDeadline(); shard->Now() < deadline;) {
    const Answer answer = co_await shard->peers.Call<peer::GroupAnswer>(owner, group->Encode(&request), deadline);
    if (!answer) co_return Fail(answer.error());
    group->OnTerm(TermOf(answer->term()));
    if (answer->verdict() == peer::GroupAnswer::AGREED) co_return OwnerStore{answer->boot(), answer->behind()};
    co_await shard->WaitForEpoch(answer->epoch(), deadline);
  }
  co_return Fail(Errc::kUnavailable, "the owner has another topology");
}

Async<bool> CatchUps::FetchAllOf(GroupContext* group, NodeId owner) {
  if (owner == group->shard->self) co_return CheckStoreCounts(group).has_value();
  if (!group->shard->IsUp(owner)) co_return false;
  const Result<OwnerStore> before = co_await AskWhetherStoreCounts(group, owner);
  if (!before || !co_await anti_entropy_->FetchAllOf(group->range(), owner)) co_return false;
  const Result<OwnerStore> after = co_await AskWhetherStoreCounts(group, owner);
  co_return after && after->boot == before->boot;
}

Async<bool> CatchUps::Run(GroupContext* group) {
  const Result<KeyLocks::Guard> turn = co_await turns_.Lock();
  const TopologyVersion version = group->shard->topology().version;
  const Majorities majorities = group->majorities().OfStores();
  if (!turn || !majorities.IsPresentOwner(group->shard->self)) co_return false;
  const TimePoint began = group->shard->Now();
  const uint64_t misses = group->misses();
  std::set<NodeId> compared;
  for (const NodeId owner : majorities.present) {
    if (version == group->shard->topology().version && co_await FetchAllOf(group, owner)) compared.insert(owner);
  }
  if (version != group->shard->topology().version) co_return false;
  if (!majorities.AreReached([&compared](NodeId owner) { return compared.contains(owner); })) co_return false;
  group->OnCaughtUp(misses, group->shard->Now() - began);
  co_return true;
}

}  // namespace dynamo::consistent
