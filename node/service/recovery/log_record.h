// The state of the log, which is one record of the catalog. Each change is a compare-and-swap, so any node may make it.
#pragma once

#include <functional>

#include "node/protocol/backup.pb.h"
#include "node/service/values/table/catalog.h"

namespace dynamo {

// One for each shard. Errors as table::TableHandler.
class LogRecord {
 public:
  // `catalog` outlives it.
  explicit LogRecord(table::Catalog* catalog) : catalog_(catalog), calls_(catalog->calls()) {}

  // Empty in a cluster that has never had a log.
  Async<Result<peer::LogState>> Read();
  // `change` returns false to leave the state as it is, and runs again if another change came first. Returns the state
  // afterwards.
  Async<Result<peer::LogState>> Update(std::function<bool(peer::LogState*)> change);

  // Stores why a job has failed, or that it has not. `field`: a `mutable_` function of the state. Returns the outcome.
  using ErrorField = std::string* (peer::LogState::*)();
  Async<Status> NoteOutcome(ErrorField field, Status outcome);

  // Of a read by others. kCorrupt: malformed.
  Status OnRead(const table::Record& record);
  const peer::LogState& last_seen() const { return last_seen_; }

 private:
  table::Catalog* catalog_;
  table::TableCalls* calls_;
  peer::LogState last_seen_;
  consistent::Version version_ = 0;
};

}  // namespace dynamo
