// An owner's side of the StepBatcher: takes the steps and notices of one message with one write and one sync.
#pragma once

#include <functional>

#include "node/service/consistent/group_batches.h"

namespace dynamo::consistent {

class Group;

// Returns nullptr if the group is not of this shard.
using FindGroup = std::function<Group*(std::string_view type, PartitionId partition)>;

// `serve` gets each step that needs a wait or is not the next of its group, as a request of its own.
void VoteOnSteps(LocalShard* shard, const peer::GroupSteps& message, const FindGroup& find,
                 const GroupBatches::Serve& serve, PeerReply<peer::GroupStepsVoted> reply);

}  // namespace dynamo::consistent
