#include "node/service/antientropy/owner_server.h"

#include <fmt/format.h>

#include <utility>

#include "node/service/antientropy/pull.h"
#include "node/service/antientropy/walk.h"

namespace dynamo {
namespace {

Urgency UrgencyOf(bool awaited) { return awaited ? Urgency::kAwaited : Urgency::kScheduled; }

}  // namespace

OwnerServer::OwnerServer(LocalShard* shard, std::function<SliceReader(Urgency)> reader_for)
    : shard_(shard), reader_for_(std::move(reader_for)) {
  PeerHandlers* const handlers = &shard->peer_handlers;
  handlers->Add(this, &OwnerServer::OnPoll);
  handlers->Add(this, &OwnerServer::OnJournalGet);
  handlers->Add(this, &OwnerServer::OnWalkGet);
  handlers->Add(this, &OwnerServer::OnObjectsGet);
  handlers->Add(this, &OwnerServer::OnLossCheck);
}

Status OwnerServer::MayAsk(NodeId from, const peer::RangeId& range) const {
  const ReplicaRange name = NameOf(range);
  if (Status known = CheckRange(*shard_, range); !known) return known;
  // A node that is about to own the partition compares what it has received.
  if (!MayHold(*shard_, shard_->self, name) || !MayHold(*shard_, from, name)) {
    const TopologyVersion version = shard_->topology().version;
    return Fail(Errc::kNotOwner, fmt::format("not both nodes own partition {} with N={} in epoch {}.{}", name.partition,
                                             name.n_val, version.generation, version.epoch));
  }
  return {};
}

Error OwnerServer::Refused(Error error) const {
  shard_->metrics->tree_requests_refused.Add();
  return error;
}

void OwnerServer::OnPoll(NodeId from, peer::JournalPoll poll, PeerReply<peer::JournalNews> reply) {
  peer::JournalNews news;
  for (const peer::JournalPlace& cursor : poll.cursors()) {
    const PartitionId partition = cursor.partition();
    const bool is_here =
        partition < shard_->topology().partitions && shard_->ShardOf(partition) == shard_->env.link->self();
    if (is_here) shard_->journal.OnPassed(partition, from, cursor.time());
    if (!is_here || shard_->journal.StoredHead(partition) != PositionIn(cursor)) news.add_partitions(partition);
  }
  reply(std::move(news));
}

void OwnerServer::OnJournalGet(NodeId from, peer::JournalGet get, PeerReply<peer::JournalPage> reply) {
  if (Status may = MayAsk(from, get.range()); !may) return reply(Fail(Refused(std::move(may.error()))));
  Throttle* const throttle = reader_for_(UrgencyOf(get.awaited())).throttle;
  shard_->env.scope->Spawn(ReplyWith(std::move(reply), AnswerPull(shard_, throttle, std::move(get))));
}

void OwnerServer::OnWalkGet(NodeId from, peer::WalkGet get, PeerReply<peer::WalkStep> reply) {
  if (Status may = MayAsk(from, get.range()); !may) return reply(Fail(Refused(std::move(may.error()))));
  SliceReader reader = reader_for_(UrgencyOf(get.awaited()));
  shard_->env.scope->Spawn(ReplyWith(std::move(reply), AnswerWalk(std::move(reader), std::move(get))));
}

void OwnerServer::OnObjectsGet(NodeId from, peer::ObjectsGet get, PeerReply<peer::ObjectsFound> reply) {
  if (Status may = MayAsk(from, get.range()); !may) return reply(Fail(Refused(std::move(may.error()))));
  shard_->env.scope->Spawn(ReplyWith(std::move(reply), FindObjects(shard_, std::move(get))));
}

void OwnerServer::OnLossCheck(NodeId from, peer::LossCheck check, PeerReply<peer::Done> reply) {
  if (Status may = MayAsk(from, check.range()); !may) return reply(Fail(Refused(std::move(may.error()))));
  if (shard_->lost_objects.MayBeIn(check.range().partition())) return reply(Fail(MayHaveLostObjects()));
  reply(peer::Done());
}

}  // namespace dynamo
