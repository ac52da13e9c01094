// dynamoctl import --follow and dynamoctl export --follow.
#pragma once

#include "tools/dynamoctl/moves/move_state.h"

namespace dynamo::ctl {

struct MoveOrder {
  MoveWish wish;
  admin::Endpoint remote;
  TableTransfer transfer;
  std::chrono::seconds retry;
  std::optional<admin::Endpoint> exports = {};  // For Base::kExports.
};

// A move runs for days, so it waits longer for a server than other commands.
inline constexpr int kRetrySecondsPerMove = 900;
// Adds --retry-seconds. Its help ends with the default of a move, which the caller applies.
const CLI::Option* AddRetryOption(CLI::App* command, int* seconds, std::string_view help);

// An ImportGuard, once it has the first argument.
Status CheckDisturbsNoMove(Existing existing, const boost::json::value& source, const TableAddress& target,
                           const boost::json::value& definition, Retries* retries);

// Returns when the streams of all sources have ended, or after the first failure.
Status MoveTables(const Settings& settings, const MoveOrder& order);

}  // namespace dynamo::ctl
