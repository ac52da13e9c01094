#include "node/service/consistent/notices.h"

#include <utility>
#include <vector>

#include "node/env/async/task_group.h"

namespace dynamo::consistent {

peer::GroupNotices::Notice& Notices::NoticeOf(GroupContext* group, Duration delay) {
  if (const TimePoint at = shard_->Now() + delay; at < flush_at_) {
    flush_at_ = at;
    shard_->env.clock->At(at, [this] { shard_->env.scope->Spawn(Flush()); });
  }
  Due& due = due_[group->id];
  due.group = group;
  due.notice.set_type(group->id.type);
  due.notice.set_partition(group->id.partition);
  return due.notice;
}

void Notices::OnDecided(GroupContext* group, const Slot& step) {
  NoticeOf(group, kDelay).set_decided(EncodeSlot(step));
}

void Notices::OnResigned(GroupContext* group) { NoticeOf(group, Duration(0)).set_resigned(true); }

void Notices::OnBusy(GroupContext* group) { NoticeOf(group, Duration(0)).set_busy(true); }

Async<> Notices::Flush() {
  flush_at_ = TimePoint::max();
  std::map<std::pair<NodeId, ShardIndex>, peer::GroupNotices> messages;
  for (const auto& [id, due] : std::exchange(due_, {})) {
    const bool for_senders = due.notice.resigned() || due.notice.busy();
    for (const NodeId node : for_senders ? shard_->topology().MemberIds() : due.group->majorities().All()) {
      if (node == shard_->self || !shard_->IsUp(node) || !shard_->view()->nodes.contains(node)) continue;
      peer::GroupNotices& message = messages[{node, shard_->ShardAt(node, id.partition)}];
      dynamo::ToProto(*shard_, {id.partition, 0}, message.mutable_range());
      *message.add_notices() = due.notice;
    }
  }
  std::vector<Async<Result<peer::Done>>> calls;
  calls.reserve(messages.size());
  for (auto& [to, message] : messages)
    calls.push_back(shard_->peers.Call<peer::Done>(to.first, std::move(message), shard_->ReplicaDeadline()));
  co_await AwaitAll(shard_->env.scope, std::move(calls));
}

}  // namespace dynamo::consistent
