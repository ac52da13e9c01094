#include "node/service/consistent/step_batcher_votes.h"

#include <memory>
#include <utility>
#include <vector>

#include "node/core/consistent/step_list.h"
#include "node/service/consistent/group.h"

namespace dynamo::consistent {
namespace {

struct GatheredVotes {
  PeerReply<peer::GroupStepsVoted> reply;
  size_t awaited = 1;  // The write, and each step that is served alone.
  peer::GroupStepsVoted voted = {};

  void Object(uint32_t place, const Answer& answer) {
    peer::GroupStepsVoted::Objection* const objection = voted.add_objections();
    objection->set_place(place);
    *objection->mutable_answer() = answer ? *answer : AnswerWith(peer::GroupAnswer::FAILED);
  }
  void OnOneEnded() {
    if (--awaited == 0) reply(std::move(voted));
  }
};

// Rule 2. `places`: of the steps among the staged changes.
Async<> WriteAndVote(LocalShard* shard, StagedSteps staged, std::vector<uint32_t> places,
                     std::shared_ptr<GatheredVotes> votes) {
  Status stored = co_await StagedSteps::Write(shard, std::move(staged));
  if (stored && !places.empty()) stored = co_await shard->store.SyncAll();
  for (size_t i = 0; !stored && i < places.size(); ++i) votes->Object(places[i], Fail(stored.error()));
  votes->OnOneEnded();
}

peer::GroupRequest RequestToAccept(const ListedStep& step, const peer::RangeId& range) {
  peer::GroupRequest request;
  *request.mutable_range() = range;
  request.mutable_range()->set_partition(step.partition);
  request.set_type(Bytes(step.type));
  request.mutable_accept()->set_slot(EncodeSlot(step.slot));
  request.mutable_accept()->set_writes(Bytes(step.writes.value_or("")));
  return request;
}

}  // namespace

void VoteOnSteps(LocalShard* shard, const peer::GroupSteps& message, const FindGroup& find,
                 const GroupBatches::Serve& serve, PeerReply<peer::GroupStepsVoted> reply) {
  const Result<std::vector<ListedStep>> list = ReadSteps(message.list());
  if (!list) return reply(Fail(list.error()));
  const TopologyVersion at = dynamo::VersionOf(message.range());
  const bool is_full = shard->HasFullDisk(shard->self);
  StagedSteps staged;
  uint32_t steps = 0;
  std::vector<uint32_t> together;
  together.reserve(list->size());
  std::vector<std::pair<uint32_t, const ListedStep*>> alone;
  std::vector<std::pair<Group*, Slot>> unmerged;
  for (const ListedStep& listed : *list) {
    Group* const group = find(listed.type, listed.partition);
    if (!listed.writes) {
      if (group != nullptr && !group->acceptor.TryMerge(listed.slot, &staged))
        unmerged.emplace_back(group, listed.slot);
      continue;
    }
    const Proposal proposal{listed.slot.term,
                            {listed.slot.head, std::make_shared<const Bytes>(*listed.writes), nullptr}};
    if (group != nullptr && !is_full && listed.writes->size() <= MemoryQuota::kUncountedBytes &&
        group->acceptor.TryStore(proposal, at, &staged)) {
      together.push_back(steps++);
    } else {
      alone.emplace_back(steps++, &listed);
    }
  }
  const auto votes = std::make_shared<GatheredVotes>(std::move(reply), 1 + alone.size());
  votes->voted.set_steps(steps);
  shard->env.scope->Spawn(WriteAndVote(shard, std::move(staged), std::move(together), votes));
  for (const auto& [group, slot] : unmerged) group->OnDecided(slot);
  for (const auto& [place, listed] : alone) {
    serve(RequestToAccept(*listed, message.range()), [votes, place](const Answer& answer) {
      if (!answer || answer->verdict() != peer::GroupAnswer::AGREED) votes->Object(place, answer);
      votes->OnOneEnded();
    });
  }
}

}  // namespace dynamo::consistent
