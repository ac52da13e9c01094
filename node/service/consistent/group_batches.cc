#include "node/service/consistent/group_batches.h"

#include <memory>
#include <utility>

#include "node/protocol/messages.h"
#include "node/service/consistent/gathered_answers.h"
#include "node/service/consistent/group_messages.h"

namespace dynamo::consistent {
namespace {

constexpr size_t kBatchedRequestBytesMax = 16u << 10, kBatchBytes = 256u << 10;

}  // namespace

std::optional<GroupBatches::Kind> GroupBatches::KindOf(NodeId owner, const peer::GroupRequest& request) const {
  // A repeated request travels alone, since another one of its batch may have held it up.
  if (request.needed() || !shard_->view()->nodes.contains(owner)) return std::nullopt;
  if (request.has_accept()) return Kind::kSteps;
  if (request.has_confirm()) return Kind::kConfirmations;
  const bool is_part = request.call().is_part() && request.call().mode() != peer::GroupCall::CHANGE;
  return is_part ? std::optional(Kind::kParts) : std::nullopt;
}

void GroupBatches::Send(GroupContext* group, NodeId owner, const peer::GroupRequest& request, SharedBytes body,
                        TimePoint deadline, OnAnswer on_answer) {
  const size_t bytes = body->size();
  const std::optional<Kind> kind = KindOf(owner, request);
  if (!kind || bytes > kBatchedRequestBytesMax)
    return group->Send(owner, std::move(body), deadline, std::move(on_answer));
  if (batches_.empty()) shard_->env.scope->Spawn(SendSoon());
  const Address to{owner, shard_->ShardAt(owner, group->id.partition), *kind};
  Batch& batch = batches_[to];
  if (batch.bytes >= kBatchBytes) SendBatch(to, std::exchange(batch, {}));
  batch.requests.push_back({group, std::move(body), deadline, std::move(on_answer)});
  batch.bytes += bytes;
}

Async<> GroupBatches::SendSoon() {
  co_await shard_->env.scope->Yield();
  for (auto& [to, batch] : std::exchange(batches_, {})) SendBatch(to, std::move(batch));
}

void GroupBatches::SendBatch(Address to, Batch batch) {
  const TimePoint deadline = shard_->ReplicaDeadline(batch.bytes);
  const bool has_parts = to.kind == Kind::kParts;
  Request& first = batch.requests.front();
  if (batch.requests.size() == 1)
    return first.group->Send(to.owner, first.body, has_parts ? first.deadline : deadline, std::move(first.on_answer));
  peer::GroupVotes message;
  dynamo::ToProto(*shard_, {first.group->id.partition, 0}, message.mutable_range());
  message.set_of_parts(has_parts);
  for (Request& request : batch.requests)
    message.add_requests(has_parts ? *request.body : *std::exchange(request.body, nullptr));
  // A round repeats what gets no answer. A part is a read, which may run twice, and alone gets its error.
  auto on_reply = [owner = to.owner, has_parts, requests = std::move(batch.requests)](Result<peer::GroupVoted> voted) {
    const bool is_answered = voted && std::cmp_equal(voted->answers_size(), requests.size());
    for (int place = 0; const Request& request : requests) {
      peer::GroupAnswer* const answer = is_answered ? voted->mutable_answers(place++) : nullptr;
      if (has_parts && (answer == nullptr || answer->verdict() == peer::GroupAnswer::FAILED)) {
        voted ? request.SendAlone(owner) : request.on_answer(Fail(voted.error()));
      } else if (answer != nullptr) {
        request.group->OnTerm(TermOf(answer->term()));
        request.on_answer(std::move(*answer));
      }
    }
  };
  shard_->peers.Call<peer::GroupVoted>(to.owner, std::move(message), deadline, std::move(on_reply));
}

void GroupBatches::Unpack(const peer::GroupVotes& batch, const Serve& serve, PeerReply<peer::GroupVoted> reply) {
  const GatheredAnswers answers(&shard_->env, batch.requests_size(), std::move(reply));
  for (int place = 0; place < batch.requests_size(); ++place) {
    const auto add = [answers, place](Answer answer) { answers.Add(place, std::move(answer)); };
    Result<peer::Request> request = ParseRequest(batch.requests(place));
    request ? serve(std::move(*request->mutable_group()), add) : add(Fail(std::move(request.error())));
  }
  if (batch.of_parts()) answers.DoNotWaitLong();
}

}  // namespace dynamo::consistent
