// The stored state of one move, and its lease.
#pragma once

#include <stop_token>

#include "tools/dynamoctl/moves/move_state.h"

namespace dynamo::ctl {

// Thread-safe, except that nothing else is called while a reader uses `checkpoints()`.
class MoveRecord {
 public:
  MoveRecord(TableAddress state_table, std::chrono::seconds retry)
      : address_(std::move(state_table)), retries_(retry) {}

  const std::string& table() const { return address_.table; }
  // Without the lease.
  Result<Checkpoint> Peek();
  // Creates the state table, and waits for the lease of a process that was killed. kConflict: its holder is running.
  Result<Checkpoint> Acquire(const std::function<void()>& on_wait);
  void Release();
  // kUnavailable: another process may have the lease by now.
  Status CheckIsHeld() const;
  Checkpoints* checkpoints() { return &checkpoints_; }

  MoveState state() const;
  // With the state as its note.
  Checkpoint checkpoint() const;
  // These take effect with the next Store.
  void Change(const std::function<void(MoveState*)>& change);
  void Set(Checkpoint checkpoint, MoveState state);
  // Renews the lease. kConflict: it is lost.
  Status Store();

  // The keys of the items that the target has refused. kTooLarge: there are too many.
  Status AddRefused(const boost::json::value& key);
  Result<boost::json::array> ReadRefused();

 private:
  const TableAddress address_;
  Retries retries_;
  std::atomic<size_t> refused_ = 0;  // By this process.
  std::mutex storing_;
  Checkpoints checkpoints_{&address_};
  mutable std::mutex mutex_;  // Guards these two.
  Checkpoint checkpoint_;
  MoveState state_;
};

}  // namespace dynamo::ctl
