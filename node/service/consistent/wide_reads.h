// Runs one read in many groups of a shard, with one message to each shard that leads some of them.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "node/service/consistent/group_context.h"

namespace dynamo::consistent {

class Group;

// Each part stands for a Call, and the parts are not read at one moment.
struct WideRead {
  struct Part {
    PartitionId partition = 0;
    std::vector<KeyName> keys = {};
    std::optional<Range> range = {};
  };

  std::string type;
  ProcedureId procedure = ProcedureId::kNothing;
  Bytes arguments;
  peer::GroupCall::Mode mode = peer::GroupCall::READ;  // Not CHANGE.
  TimePoint deadline;
  std::vector<Part> parts = {};
};

// By part. A wide read asks only the expected leader, and only once. nullopt: run the part as a call, which finds the
// leader or the error.
using WideReplies = std::vector<std::optional<Reply>>;

class WideReads {
 public:
  // nullptr: the group is not of this shard.
  using FindGroup = std::function<Group*(std::string_view type, PartitionId partition)>;

  // `shard` and all groups outlive it.
  WideReads(LocalShard* shard, FindGroup find) : shard_(shard), find_(std::move(find)) {}

  Async<WideReplies> Run(WideRead read);
  // The leader's side.
  void Serve(NodeId from, const peer::GroupReads& reads, std::function<void(peer::GroupVoted)> reply);

 private:
  struct Outbox {
    peer::GroupReads message;
    std::vector<size_t> places;  // Of its parts, among those of the read.
  };

  peer::GroupReads MessageWithoutParts(const WideRead& read, PartitionId partition) const;
  Async<Result<peer::GroupVoted>> Ask(NodeId leader, peer::GroupReads message, TimePoint deadline);

  LocalShard* shard_;
  FindGroup find_;
};

}  // namespace dynamo::consistent
