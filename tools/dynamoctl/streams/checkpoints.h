// The checkpoint and the lease of a reader, which are one item of a *state table* in the store. Each write has a
// condition on the lease, so a process that has lost it moves no position.
//
// The holder counts *beats*. Another process takes the lease over once it has seen the same beat for ten seconds, so no
// two clocks are compared.
#pragma once

#include <atomic>

#include "tools/dynamoctl/streams/stream_client.h"

namespace dynamo::ctl {

// The attributes of its items. What is absent is empty, or 0.
boost::json::object TextAttribute(std::string_view text);
boost::json::object NumberAttribute(uint64_t number);
std::string TextAttributeIn(const boost::json::value& item, std::string_view name);
uint64_t NumberAttributeIn(const boost::json::value& item, std::string_view name);
// The key of a state table has these two strings.
boost::json::object KeyInStateTable(std::string_view kind, std::string_view id);
// `description`: from DescribeTable.
bool IsStateTable(const boost::json::value& description);
// Creates it if it is absent. kConflict: a table of that name has another key, or is not active.
Status EnsureStateTable(TableClient* client);

struct Checkpoint {
  std::string source;      // The server of the stream; empty: the store.
  std::string stream_arn;  // Empty: the reader has not begun.
  ShardPositions positions = {};
  WallMicros gap_us = 0;  // When the reader last found that records are missing. 0: never.
  std::string note = {};  // What the consumer stores with the positions.

  friend bool operator==(const Checkpoint&, const Checkpoint&) = default;
};

// Takes no lease. The checkpoint is empty if there is none, or no state table.
Result<Checkpoint> PeekAtCheckpoint(TableClient* client);

// Errors as TableClient::SendOnce. Only is_held may be called by other threads.
class Checkpoints {
 public:
  static constexpr Duration kRenewEvery = std::chrono::seconds(2), kHeldFor = std::chrono::seconds(7),
                            kTakenOverAfter = std::chrono::seconds(10);

  // `state_table` outlives it.
  explicit Checkpoints(const TableAddress* state_table);

  // nullopt: another process has the lease. Ask again every second.
  Result<std::optional<Checkpoint>> TryToAcquire();
  // Renews the lease. kConflict: it is lost.
  Status Store(const Checkpoint& checkpoint) { return Write(checkpoint, id_, std::nullopt); }
  // The same, but another process need not wait afterwards.
  Status Release(const Checkpoint& checkpoint) { return Write(checkpoint, "", std::nullopt); }
  // No other process can have the lease yet.
  bool is_held() const;

 private:
  // `seen_beat`: the condition; nullopt: this process is the holder.
  Status Write(const Checkpoint& checkpoint, const std::string& holder, std::optional<uint64_t> seen_beat);

  Retries no_retries_{std::chrono::seconds(0)};
  TableClient client_;
  const std::string id_;
  uint64_t beat_ = 0;  // The last that was seen or sent.
  std::string holder_seen_;
  TimePoint beat_seen_at_{};
  std::atomic<TimePoint> held_until_{};
};

}  // namespace dynamo::ctl
