#include "node/service/consistent/wide_reads.h"

#include <algorithm>
#include <map>
#include <utility>

#include "node/env/async/awaited.h"
#include "node/env/async/task_group.h"
#include "node/service/consistent/gathered_answers.h"
#include "node/service/consistent/group.h"

namespace dynamo::consistent {
namespace {

void SetPart(const WideRead::Part& part, peer::GroupReads::Part* out) {
  out->set_partition(part.partition);
  for (const KeyName& name : part.keys) SetKey(name, out->add_keys());
  if (part.range) SetRange(*part.range, out->mutable_range());
}

WideRead::Part PartIn(const peer::GroupReads::Part& message) {
  WideRead::Part part{message.partition(), NamesOf(message.keys())};
  if (message.has_range()) part.range = RangeOf(message.range());
  return part;
}

peer::GroupRequest RequestOfPart(const peer::GroupReads& reads, const peer::GroupReads::Part& part) {
  peer::GroupRequest request;
  peer::GroupCall& call = *request.mutable_call() = reads.call();
  *call.mutable_keys() = part.keys();
  if (part.has_range()) *call.mutable_range() = part.range();
  return request;
}

}  // namespace

Async<WideReplies> WideReads::Run(WideRead read) {
  std::map<std::pair<NodeId, ShardIndex>, Outbox> outboxes;
  for (size_t place = 0; place < read.parts.size(); ++place) {
    const WideRead::Part& part = read.parts[place];
    Group* const group = find_(read.type, part.partition);
    const NodeId leader = group == nullptr ? NodeId{} : group->context.ExpectedLeader();
    if (!leader) continue;
    Outbox& outbox = outboxes[{leader, shard_->ShardAt(leader, part.partition)}];
    if (outbox.places.empty()) outbox.message = MessageWithoutParts(read, part.partition);
    SetPart(part, outbox.message.add_parts());
    outbox.places.push_back(place);
  }
  const TimePoint deadline = std::min(read.deadline, shard_->Now() + Sender::kSilenceMax);
  std::vector<Async<Result<peer::GroupVoted>>> asked;
  asked.reserve(outboxes.size());
  for (auto& [to, outbox] : outboxes) asked.push_back(Ask(to.first, std::move(outbox.message), deadline));
  std::vector<Result<peer::GroupVoted>> answered = co_await AwaitAll(shard_->env.scope, std::move(asked));

  WideReplies replies(read.parts.size());
  auto next = answered.begin();
  for (const auto& [to, outbox] : outboxes) {
    Result<peer::GroupVoted>& voted = *next++;
    if (!voted || std::cmp_not_equal(voted->answers_size(), outbox.places.size())) continue;
    for (int i = 0; const size_t place : outbox.places) {
      peer::GroupAnswer& answer = *voted->mutable_answers(i++);
      if (answer.verdict() != peer::GroupAnswer::AGREED) continue;
      Group* const group = answer.has_term() ? find_(read.type, read.parts[place].partition) : nullptr;
      if (group != nullptr) group->context.OnTerm(TermOf(answer.term()));
      replies[place] = ReplyIn(std::move(answer));
    }
  }
  co_return replies;
}

peer::GroupReads WideReads::MessageWithoutParts(const WideRead& read, PartitionId partition) const {
  peer::GroupReads message;
  dynamo::ToProto(*shard_, {partition, 0}, message.mutable_range());
  message.set_type(read.type);
  peer::GroupCall& call = *message.mutable_call();
  call.set_mode(read.mode);
  call.set_is_part(true);
  call.set_procedure(static_cast<uint32_t>(read.procedure));
  call.set_arguments(read.arguments);
  call.set_sender(shard_->self.value);
  call.set_tenant(static_cast<uint64_t>(shard_->env.scope->trace().tenant));
  call.set_timeout_us(static_cast<uint64_t>(Sender::kSilenceMax.count()));
  return message;
}

Async<Result<peer::GroupVoted>> WideReads::Ask(NodeId leader, peer::GroupReads message, TimePoint deadline) {
  if (leader != shard_->self) {
    shard_->metrics->forwards.Add();
    co_return co_await shard_->peers.Call<peer::GroupVoted>(leader, std::move(message), deadline);
  }
  const Awaited<peer::GroupVoted> voted(shard_->env.scope);
  Serve(leader, message, voted);
  if (co_await voted.WaitUntil(shard_->env.clock, deadline)) co_return voted.Take();
  co_return Fail(Errc::kTimeout, "this node has not answered its own read in time");
}

void WideReads::Serve(NodeId from, const peer::GroupReads& reads, std::function<void(peer::GroupVoted)> reply) {
  const peer::GroupCall& call = reads.call();
  // Rule 11. The call of each part waits for the topology.
  if (call.mode() == peer::GroupCall::CHANGE || dynamo::VersionOf(reads.range()) > shard_->topology().version)
    return reply(peer::GroupVoted());
  const GatheredAnswers answers(&shard_->env, reads.parts_size(), std::move(reply));
  EmptyNames empty_names;
  for (int place = 0; place < reads.parts_size(); ++place) {
    const WideRead::Part part = PartIn(reads.parts(place));
    Group* const group = find_(reads.type(), part.partition);
    if (group == nullptr) {
      answers.Add(place, Fail(Errc::kInvalidArgument, "no such partition of a consistent bucket type"));
      continue;
    }
    const ReadAtOnce read{call.mode(), static_cast<ProcedureId>(call.procedure()), call.arguments(), part.keys,
                          part.range};
    if (std::optional<Reply> quick = group->leader.TryRead(read, &empty_names)) {
      answers.Add(place, AnswerWith(*std::move(quick)));
      continue;
    }
    group->OnRequest(from, RequestOfPart(reads, reads.parts(place)),
                     [answers, place](Answer answer) { answers.Add(place, std::move(answer)); });
  }
  answers.DoNotWaitLong();
}

}  // namespace dynamo::consistent
