// Tells the user how the moves of a command are going.
#pragma once

#include <mutex>
#include <string>
#include <vector>

#include "common/base/log.h"
#include "tools/dynamoctl/moves/move_state.h"

namespace dynamo::ctl {

struct MoveProgress {
  MoveState::Phase phase = MoveState::Phase::kCopying;
  uint64_t copied = 0, estimate = 0;  // Items. The source's estimate may be hours old, or 0.
  uint64_t replayed = 0;              // Records, by this process.
  Duration lag{0};
  std::vector<std::string> unfinished_indexes = {};
};

// Thread-safe.
class MoveReport {
 public:
  // `settings` outlives it.
  explicit MoveReport(const Settings* settings) : settings_(settings) {}

  // To the standard output.
  void Print(const std::string& table, const MoveProgress& progress);
  // To the standard error. `sentence` lacks its subject, which is the table.
  void Note(const std::string& table, const std::string& sentence);
  // Prints warnings and errors.
  Logger LogOf(const std::string& table);

 private:
  const Settings* settings_;
  std::mutex mutex_;
};

}  // namespace dynamo::ctl
