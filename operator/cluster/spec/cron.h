// Schedules as a CronJob of Kubernetes takes them: minute, hour, day of the month, month and day of the week, or a word
// such as @daily.
#pragma once

#include <cctz/civil_time.h>
#include <cctz/time_zone.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "common/base/time.h"

namespace dynamo::op {

// A time that the clocks skip counts as the moment of their change, and one that they repeat counts once.
class CronSchedule {
 public:
  // kInvalidArgument: the message names the wrong field.
  static Result<CronSchedule> Parse(std::string_view text);
  // `name`: of the time zone database, such as Europe/Berlin; empty: UTC. kInvalidArgument: there is no such zone.
  Status SetTimeZone(const std::string& name);

  // The first time after `then`; nullopt: there is none within eight years, as for 30 February.
  std::optional<WallMicros> After(WallMicros then) const;
  // The last time up to `now` that is later than `then`; nullopt: there is none.
  std::optional<WallMicros> Latest(WallMicros then, WallMicros now) const;
  // Earlier releases asked for both days if one of their fields began with "*".
  bool had_other_days() const { return had_other_days_; }

 private:
  static Result<CronSchedule> ParseFields(const std::vector<std::string>& words);
  cctz::civil_day DayOf(WallMicros time) const;
  // In ascending order.
  std::vector<WallMicros> TimesOn(cctz::civil_day day) const;

  uint64_t minutes_ = 0, hours_ = 0, days_ = 0, months_ = 0, weekdays_ = 0;  // A bit for each number.
  // One of the two days suffices if both are restricted, also by a step.
  bool any_day_ = false, any_weekday_ = false;
  bool had_other_days_ = false;
  WallMicros every_ = 0;  // Not 0: the times are its multiples since 1970.
  cctz::time_zone zone_;
};

}  // namespace dynamo::op
