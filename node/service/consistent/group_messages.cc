#include "node/service/consistent/group_messages.h"

#include <algorithm>
#include <memory>
#include <utility>

namespace dynamo::consistent {

Ballot TermOf(const peer::GroupTerm& message) { return {message.round(), message.boot(), NodeId{message.node()}}; }

void SetTerm(const Ballot& term, peer::GroupTerm* out) {
  out->set_round(term.round);
  out->set_boot(term.boot);
  out->set_node(term.node.value);
}

Result<Proposal> ProposalOf(peer::GroupStep message) {
  const Result<Slot> slot = DecodeSlot(message.slot());
  if (!slot) return Fail(slot.error());
  Step step{slot->head, std::make_shared<const Bytes>(std::move(*message.mutable_writes())), nullptr};
  if (message.has_previous()) step.previous = std::make_shared<const Bytes>(std::move(*message.mutable_previous()));
  return Proposal{slot->term, std::move(step)};
}

void SetProposal(const Proposal& proposal, peer::GroupStep* out) {
  out->set_slot(EncodeSlot(proposal.slot()));
  out->set_writes(*proposal.step.writes);
  if (proposal.step.previous != nullptr) out->set_previous(*proposal.step.previous);
}

void SetKey(const KeyName& name, peer::GroupKey* out) {
  out->set_bucket(name.bucket);
  out->set_key(name.key);
}

std::vector<KeyName> NamesOf(const google::protobuf::RepeatedPtrField<peer::GroupKey>& keys) {
  std::vector<KeyName> names;
  names.reserve(keys.size());
  for (const peer::GroupKey& key : keys) names.push_back({key.bucket(), key.key()});
  return names;
}

Range RangeOf(const peer::GroupRange& message) {
  return {message.bucket(),
          message.begin(),
          message.end(),
          message.backward(),
          std::clamp<uint32_t>(message.keys_max(), 1, kPageKeysMax),
          std::clamp<size_t>(message.bytes_max(), 1, kPageBytesMax)};
}

void SetRange(const Range& range, peer::GroupRange* out) {
  out->set_bucket(range.bucket);
  out->set_begin(range.begin);
  out->set_end(range.end);
  out->set_backward(range.backward);
  out->set_keys_max(range.keys_max);
  out->set_bytes_max(range.bytes_max);
}

ChangeId ChangeIdOf(const peer::GroupCall& call) {
  return {NodeId{call.sender()}, {call.boot(), call.count()}, {call.boot(), call.floor()}, call.has_short_reply()};
}

peer::GroupAnswer AnswerWith(peer::GroupAnswer::Verdict verdict) {
  peer::GroupAnswer answer;
  answer.set_verdict(verdict);
  return answer;
}

peer::GroupAnswer AnswerWith(Reply reply) {
  peer::GroupAnswer answer;
  if (!reply) answer.set_error(static_cast<uint32_t>(reply.error().code));
  answer.set_reply(std::move(reply ? *reply : reply.error().message));
  return answer;
}

Reply ReplyIn(peer::GroupAnswer answer) {
  if (answer.error() == 0) return std::move(*answer.mutable_reply());
  const auto code = static_cast<Errc>(std::min(answer.error(), static_cast<uint32_t>(Errc::kInternal)));
  return Fail({code, answer.reply(), Effect::kNone});
}

}  // namespace dynamo::consistent
