// The times to which the DynamoDB API restores a table: the window of the log since its last hole, limited by the
// table's setting for point-in-time recovery.
//
// The setting is the member "Recovery" of the table's settings, and is absent while recovery is off. The setting names
// the table's id, because `dynamoctl backup restore` copies the settings to a table that lacks the original's past.
#pragma once

#include <optional>

#include "node/api/dynamodb/parameter.h"
#include "node/env/handler/recovery_handler.h"

namespace dynamo::dynamodb {

inline constexpr uint32_t kRecoveryDaysMax = 35;

// Both ends are whole seconds, because some SDKs drop the fraction of a time that they send back.
struct RecoveryWindow {
  uint32_t days = 0;
  WallMicros earliest_us = 0, latest_us = 0;

  bool operator==(const RecoveryWindow&) const = default;
};

// The latest time that the log has. 0: the log is not current.
WallMicros LatestTimeOf(const LogStatus& log);

// nullopt: the table is not protected. Until the log has the second in which recovery was switched on, both ends are
// that second, as on AWS, and a restore must wait for the log.
std::optional<RecoveryWindow> RecoveryWindowOf(uint64_t table_id, Parameter settings, const LogStatus& log);

// The same for a request that needs the window. PointInTimeRecoveryUnavailableException.
Result<RecoveryWindow> WindowForRequest(const table::Definition& table, const LogStatus& log);

// ValidationException: there is no log. ContinuousBackupsUnavailableException: the log is not current.
Status CheckLog(const LogStatus& log);
bool AsksForRecovery(uint64_t table_id, Parameter settings);
// Fails unless the table is protected afterwards: as CheckLog, or because the log keeps fewer days.
Status EnableRecovery(uint64_t table_id, uint32_t days, const LogStatus& log, json::value* settings);
void DisableRecovery(json::value* settings);

}  // namespace dynamo::dynamodb
