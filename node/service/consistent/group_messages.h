// Converts between the types of core/consistent and the messages of consistent.proto.
#pragma once

#include <vector>

#include "node/core/consistent/range.h"
#include "node/core/consistent/receipt.h"
#include "node/core/consistent/slot.h"
#include "node/protocol/peer.pb.h"

namespace dynamo::consistent {

Ballot TermOf(const peer::GroupTerm& message);
void SetTerm(const Ballot& term, peer::GroupTerm* out);

struct Proposal {
  Ballot term;
  Step step;

  Slot slot() const { return {term, step.head}; }
};
// kCorrupt: malformed.
Result<Proposal> ProposalOf(peer::GroupStep message);
void SetProposal(const Proposal& proposal, peer::GroupStep* out);

void SetKey(const KeyName& name, peer::GroupKey* out);
std::vector<KeyName> NamesOf(const google::protobuf::RepeatedPtrField<peer::GroupKey>& keys);
inline std::vector<KeyName> KeysOf(const peer::GroupCall& call) { return NamesOf(call.keys()); }
// Lowers the limits to those of a page.
Range RangeOf(const peer::GroupRange& message);
void SetRange(const Range& range, peer::GroupRange* out);
ChangeId ChangeIdOf(const peer::GroupCall& call);

peer::GroupAnswer AnswerWith(peer::GroupAnswer::Verdict verdict);
peer::GroupAnswer AnswerWith(Reply reply);
// A procedure that has failed has changed nothing.
Reply ReplyIn(peer::GroupAnswer answer);

}  // namespace dynamo::consistent
