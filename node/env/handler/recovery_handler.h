// The interface through which the APIs reach the log of tables, its pins, and the restores that the cluster runs by
// itself. Each shard has an instance. docs/dev/recovery.md has the design.
#pragma once

#include <string>
#include <vector>

#include "node/env/handler/backup_handler.h"
#include "node/env/handler/table_handler.h"

namespace dynamo {

struct LogSettings {
  static constexpr uint32_t kDaysMax = 3650, kDaysByDefault = 35;

  std::string url;         // Empty: the log stops, and its files stay.
  uint32_t days = 0;       // 0: those of the running log or of the folder's, or else the default.
  bool take_over = false;  // The folder may have the log of another cluster, which then can no longer write there.
};

struct LogStatus {
  std::string url;  // Empty: the cluster has no log.
  uint32_t days = 0;
  LogWindow window;
  bool is_current = false;  // The last interval of the window grows. False before the first base, and in a hole.
  Duration lag{0};          // The age of the latest restorable time or, without any, of the log.
  Duration ahead{0};        // Of the stamps, after most clocks were ahead. A time then has the precision of two rounds.
  uint64_t backlog_bytes = 0;  // Of the changes that waited for the destination at the last round.
  std::string error;           // Why the last round, base or deletion has failed.
  std::string restore_error;   // Why a restore of StartRestore has failed. The cluster repeats that restore.
};

// A cut of the log that retention keeps. The DynamoDB API shows a pin as a backup of one table.
struct Pin {
  // kLost: a hole began before the log had the cut.
  enum class State : uint8_t { kCreating, kAvailable, kLost };

  std::string id;  // As the end of AWS's ARN of a backup: 14 digits, a hyphen and 8 hexadecimal digits.
  std::string name;
  table::Definition table;  // As it was when the pin was made.
  table::TableSize size;
  WallMicros created_us = 0;
  State state = State::kCreating;
};

struct TableRestore {
  table::Definition target;  // With the source's key. Its ids are drawn anew. It may have any indexes and settings.
  uint64_t source_id = 0;
  WallMicros time_us = 0;  // Within the window, unless there is a pin.
  std::string pin = {};
};

// kUnsupported: the cluster has no log; the message says what to do. kUnavailable,
// kTimeout, kOverloaded: the catalog, a partition or the destination does not answer. kStorage, kReadOnly: the
// destination refuses the request.
class RecoveryHandler {
 public:
  static constexpr size_t kPinsMax = 1000;

  virtual ~RecoveryHandler() = default;

  // Reads the catalog. A cluster without a log is no error.
  virtual Async<Result<LogStatus>> ReadLog() = 0;
  // On shard 0: what this node has last read, with the lag of now. It is up to 5 s old while the catalog answers.
  virtual LogStatus LastSeenLog() const = 0;
  // Starts, changes or stops the log. A repetition changes nothing. kInvalidArgument: the URL or the days.
  // kWrongCluster: the folder has the log of another cluster. kConflict: the tables of that log are not restored yet.
  virtual Async<Result<LogStatus>> SetLog(LogSettings settings) = 0;

  // The pin has all writes that were acknowledged before the call, and none that begin after it. kConflict: the log is
  // not current. kTooLarge: there are kPinsMax pins.
  virtual Async<Result<Pin>> CreatePin(std::string name, table::TablePtr table, table::TableSize size) = 0;
  // kNotFound: there is no such pin, also for a malformed id. A damaged pin is kLost, and its table has no name.
  virtual Async<Result<Pin>> LoadPin(std::string id) = 0;
  // The oldest first, without damaged ones. Each table has only its name and id. Empty without a log.
  virtual Async<Result<std::vector<Pin>>> ListPins() = 0;
  virtual Async<Status> DeletePin(std::string id) = 0;

  // Creates the table, which is kCreating until the cluster has filled it, also if nodes stop meanwhile. Errors also as
  // TableHandler::Create.
  virtual Async<Result<table::Definition>> StartRestore(TableRestore restore) = 0;
};

}  // namespace dynamo
