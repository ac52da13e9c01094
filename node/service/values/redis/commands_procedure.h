// The procedure that runs Redis commands at the leader of a consistent partition, and the calls that ask for it.
//
// Expiry is a write: a command that finds an expired value deletes it, so that a later leader with a slower clock
// cannot show the value again.
#pragma once

#include <functional>
#include <optional>
#include <string_view>
#include <vector>

#include "node/core/table/locks.h"
#include "node/env/handler/redis_handler.h"
#include "node/service/consistent/groups.h"
#include "node/service/values/redis/commands_mutation.h"

namespace dynamo {

// The whole reply to commands that have to be repeated: they have met a lock, a hold (KeyHolds) or a rest (LongSteps),
// or the leader has not read a part of a key.
inline constexpr std::string_view kNotAdmitted = "\3";
// kOverloaded, for commands that were never admitted.
Error NeverAdmitted();

// What the call of a piece of a transaction has besides its commands. Without commands and without a lock, it only asks
// for the versions.
struct PieceTerms {
  std::optional<table::Lock> lock = {};  // The writes are only prepared.
  bool begins = false;                   // The call also stores the status of the transaction.
  bool waits = false;                    // The leader may put the call aside while another lock holds a key.
  WallMicros now = 0;                    // For the commands. 0: the leader's time.

  static auto Fields(auto& self) { return std::tie(self.lock, self.begins, self.waits, self.now); }
};

// A change. `piece`: nullptr if the commands are a whole request. kTooLarge: they are too many for one step.
Result<consistent::Call> CallOfCommands(const ShardContext& shard, PartitionId partition,
                                        const CommandsRequest& request, const PieceTerms* piece);

struct CommandsOutcome {
  CommandsReply reply;
  bool has_written = false;  // After a read: a value has expired, so the call must be repeated as a change.
  // These are only set for a piece.
  uint64_t versions = 0;  // Differs after each change of one of the keys.
  WallMicros leader_time = 0;
  WallMicros last_write_time = 0;  // Of the keys, before the commands.
  uint64_t first_expiry_ms = 0;    // Of the values that the commands have found or written. 0: none expires.
};
// `encoded`: a reply other than kNotAdmitted.
Result<CommandsOutcome> OutcomeOfCommands(const CommandsRequest& request, std::string_view encoded);

// The limits of commands in a consistent database.
redis::ExecContext ContextOfConsistent(RedisKeys* shared, const CommandsRequest& request, WallMicros now);
// As redis::Run, and counts for the rest after long steps.
Result<redis::Results> RunOnNamedKeys(RedisKeys* shared, const std::vector<redis::Command>& commands,
                                      const redis::ExecContext& context, redis::NamedKeys* keys);

// `shared` outlives `groups`. `on_locked` is called when a procedure may take a lock.
void AddCommandsProcedure(RedisKeys* shared, std::function<void(const consistent::GroupId&)> on_locked,
                          consistent::Groups* groups);

}  // namespace dynamo
