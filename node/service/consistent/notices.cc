#include "node/service/consistent/notices.h"

#include <utility>
#include <vector>

#include "node/env/async/task_group.h"

namespace dynamo::consistent {

peer::GroupNotices::Notice& Notices::NoticeOf(GroupContext* group) {
  if (due_.empty()) shard_->env.clock->At(shard_->Now(), [this] { shard_->env.scope->Spawn(Flush()); });
  peer::GroupNotices::Notice& notice = due_[group->id];
  notice.set_type(group->id.type);
  notice.set_partition(group->id.partition);
  return notice;
}

void Notices::OnResigned(GroupContext* group) { NoticeOf(group).set_resigned(true); }

void Notices::OnBusy(GroupContext* group) { NoticeOf(group).set_busy(true); }

Async<> Notices::Flush() {
  std::map<std::pair<NodeId, ShardIndex>, peer::GroupNotices> messages;
  for (const auto& [id, notice] : std::exchange(due_, {})) {
    for (const NodeId node : shard_->topology().MemberIds()) {
      if (node == shard_->self || !shard_->IsUp(node) || !shard_->view()->nodes.contains(node)) continue;
      peer::GroupNotices& message = messages[{node, shard_->ShardAt(node, id.partition)}];
      dynamo::ToProto(*shard_, {id.partition, 0}, message.mutable_range());
      *message.add_notices() = notice;
    }
  }
  std::vector<Async<Result<peer::Done>>> calls;
  calls.reserve(messages.size());
  for (auto& [to, message] : messages)
    calls.push_back(shard_->peers.Call<peer::Done>(to.first, std::move(message), shard_->ReplicaDeadline()));
  co_await AwaitAll(shard_->env.scope, std::move(calls));
}

}  // namespace dynamo::consistent
