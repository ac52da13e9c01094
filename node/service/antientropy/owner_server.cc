#include "node/service/antientropy/owner_server.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "node/protocol/tree_messages.h"
#include "node/service/antientropy/pull.h"
#include "node/service/antientropy/walk.h"

namespace dynamo {
namespace {

Urgency UrgencyOf(bool awaited) { return awaited ? Urgency::kAwaited : Urgency::kScheduled; }

}  // namespace

OwnerServer::OwnerServer(LocalShard* shard, MerkleTrees* trees, std::function<SliceReader(Urgency)> reader_for)
    : shard_(shard), trees_(trees), reader_for_(std::move(reader_for)) {
  PeerHandlers* const handlers = &shard->peer_handlers;
  handlers->Add(this, &OwnerServer::OnPoll);
  handlers->Add(this, &OwnerServer::OnJournalGet);
  handlers->Add(this, &OwnerServer::OnWalkGet);
  handlers->Add(this, &OwnerServer::OnObjectsGet);
  handlers->Add(this, &OwnerServer::OnTreeGet);
  handlers->Add(this, &OwnerServer::OnLeafGet);
}

Status OwnerServer::MayAsk(NodeId from, const peer::RangeId& range) const {
  const ReplicaRange name = NameOf(range);
  if (Status known = CheckRange(*shard_, range); !known) return known;
  // A node that is about to own the partition compares what it has received.
  if (!trees_->MayHold(name) || !MayHold(*shard_, from, name)) {
    const TopologyVersion version = shard_->topology().version;
    return Fail(Errc::kNotOwner, fmt::format("not both nodes own partition {} with N={} in epoch {}.{}", name.partition,
                                             name.n_val, version.generation, version.epoch));
  }
  return {};
}

Status OwnerServer::MayAskForTree(NodeId from, const peer::RangeId& range) const {
  return MayAsk(from, range).and_then([&] { return trees_->CheckRoomFor(NameOf(range)); });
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

void OwnerServer::OnTreeGet(NodeId from, peer::TreeGet get, PeerReply<peer::TreeNodes> reply) {
  if (Status may = MayAskForTree(from, get.range()); !may) return reply(Fail(Refused(std::move(may.error()))));
  auto nodes = NodesAskedFor(get);
  if (!nodes) return reply(Fail(Refused(std::move(nodes.error()))));
  const ReplicaRange tree = NameOf(get.range());
  if (get.level() > 0) return reply(NodesOf(tree, get.level(), *nodes));
  shard_->env.scope->Spawn(ReplyWith(std::move(reply), FreshRoot(tree, get.since(), UrgencyOf(get.awaited()))));
}

void OwnerServer::OnLeafGet(NodeId from, peer::LeafGet get, PeerReply<peer::LeafKeys> reply) {
  if (Status may = MayAskForTree(from, get.range()); !may) return reply(Fail(Refused(std::move(may.error()))));
  auto range = RangeAskedFor(get, shard_->topology().partitions);
  if (!range) return reply(Fail(Refused(std::move(range.error()))));
  shard_->env.scope->Spawn(
      ReplyWith(std::move(reply), ListLeaf(NameOf(get.range()), std::move(*range), UrgencyOf(get.awaited()))));
}

peer::TreeNodes OwnerServer::NodesOf(ReplicaRange tree, uint32_t level, const std::vector<uint32_t>& nodes) const {
  peer::TreeNodes message;
  ToProto(trees_->Nodes(tree, level, nodes), &message);
  return message;
}

Async<> OwnerServer::Refresh(ReplicaRange tree) {
  const Status status = co_await trees_->Refresh(tree, Urgency::kScheduled);
  const auto waiting = std::move(hashing_.extract(tree).mapped());
  for (const Awaited<Status>& hashed : waiting) hashed(status);
}

Async<Result<peer::TreeNodes>> OwnerServer::FreshRoot(ReplicaRange tree, HashTree::MarkCount since, Urgency urgency) {
  const HashTree::MarkCount now = trees_->Now(tree);
  since = since == 0 ? now : std::min(since, now);
  const TimePoint deadline = shard_->Now() + shard_->config->anti_entropy_timeout / 2;
  const std::shared_ptr<void> hurry = trees_->Hurry(tree, urgency);
  while (!trees_->IsHashed(tree, since)) {
    const Awaited<Status> hashed(shard_->env.scope);
    auto& waiting = hashing_[tree];
    waiting.push_back(hashed);
    if (waiting.size() == 1) shard_->env.scope->Spawn(Refresh(tree));
    if (!co_await hashed.WaitUntil(shard_->env.clock, deadline)) {
      peer::TreeNodes ask_again;
      ask_again.set_since(since);
      co_return ask_again;
    }
    if (Status status = hashed.Take(); !status) co_return Fail(std::move(status.error()));
  }
  co_return NodesOf(tree, 0, {0});
}

Async<Result<peer::LeafKeys>> OwnerServer::ListLeaf(ReplicaRange tree, KeyRange range, Urgency urgency) {
  const auto page = co_await trees_->List(tree, std::move(range), urgency);
  if (!page) co_return Fail(page.error());
  peer::LeafKeys message;
  ToProto(*page, &message);
  co_return message;
}

}  // namespace dynamo
