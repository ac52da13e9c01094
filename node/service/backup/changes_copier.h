// A member's part in a round: copies segments of feeds into files of changes (docs/dev/recovery.md).
#pragma once

#include "node/protocol/backup.pb.h"
#include "node/service/base/typed_call.h"
#include "node/service/values/table/table_calls.h"

namespace dynamo {

// On shard 0. It reads through the leaders, so any member can copy any segment.
class ChangesCopier {
 public:
  // After this time, the segments end where they are.
  static constexpr Duration kCopiesFor = std::chrono::seconds(20);

  // Both outlive it.
  ChangesCopier(table::TableCalls* calls, PeerHandlers* handlers) : calls_(calls) {
    handlers->Add(calls->shard()->env.scope, this, &ChangesCopier::Copy);
  }

  // kNotFound: this node has another folder. kOverloaded: it lacks the memory. Others: of the storage.
  Async<Result<peer::ChangesCopied>> Copy(peer::CopyChanges request);

 private:
  table::TableCalls* calls_;
};

}  // namespace dynamo
