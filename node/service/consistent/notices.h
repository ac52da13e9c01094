// Tells all other members at once where this shard's leaders are busy or resign. The notices for one shard of a node
// travel in one message.
#pragma once

#include <map>

#include "node/service/consistent/group_context.h"

namespace dynamo::consistent {

class Notices {
 public:
  // `shard` and all groups outlive it.
  explicit Notices(LocalShard* shard) : shard_(shard) {}

  void OnResigned(GroupContext* group);
  void OnBusy(GroupContext* group);
  // Sends all notices now, and waits a moment for the answers.
  Async<> Flush();

 private:
  peer::GroupNotices::Notice& NoticeOf(GroupContext* group);

  LocalShard* shard_;
  std::map<GroupId, peer::GroupNotices::Notice> due_;
};

}  // namespace dynamo::consistent
