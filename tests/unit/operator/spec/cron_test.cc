#include "operator/cluster/spec/cron.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "common/kube/kube_object.h"

namespace dynamo::op {
namespace {

TEST(Cron, FindsTheNextAndTheLastTime) {
  const auto after = [](const char* schedule, const char* then) {
    const auto next = CronSchedule::Parse(schedule)->After(*kube::ParseTime(then));
    return next ? kube::Time(*next) : "never";
  };
  EXPECT_EQ(after("0 2 * * *", "2026-12-24T02:00:00Z"), "2026-12-25T02:00:00Z");
  EXPECT_EQ(after("0 2 * * *", "2026-12-24T01:59:59Z"), "2026-12-24T02:00:00Z");
  EXPECT_EQ(after("*/15 8-9 * * *", "2026-12-24T09:45:00Z"), "2026-12-25T08:00:00Z");
  EXPECT_EQ(after("30 4 1,15 * 5", "2026-12-02T00:00:00Z"), "2026-12-04T04:30:00Z") << "a Friday before the 15th";
  EXPECT_EQ(after("0 0 * * 7", "2026-12-24T00:00:00Z"), "2026-12-27T00:00:00Z") << "Sunday is 0 and 7";
  EXPECT_EQ(after("0 0 29 2 *", "2026-12-24T00:00:00Z"), "2028-02-29T00:00:00Z");
  EXPECT_EQ(after("0 0 30 2 *", "2026-12-24T00:00:00Z"), "never");
  const auto latest = [](const char* then, const char* now) {
    const auto last = CronSchedule::Parse("0 2 * * *")->Latest(*kube::ParseTime(then), *kube::ParseTime(now));
    return last ? kube::Time(*last) : "none";
  };
  EXPECT_EQ(latest("2026-12-20T02:00:00Z", "2026-12-24T01:00:00Z"), "2026-12-23T02:00:00Z") << "missed ones count once";
  EXPECT_EQ(latest("2026-12-23T02:00:00Z", "2026-12-24T01:59:00Z"), "none");
  EXPECT_EQ(latest("2026-12-23T02:00:00Z", "2026-12-24T02:00:00Z"), "2026-12-24T02:00:00Z");
  for (const char* wrong :
       {"", "0 2 * *", "0 2 * * * *", "60 2 * * *", "0 2 0 * *", "0 5-3 * * *", "x 2 * * *", "0/0 * * * *"})
    EXPECT_FALSE(CronSchedule::Parse(wrong)) << wrong;
}

std::string CronTimeAfter(const char* schedule, const char* then, const char* zone = "") {
  auto cron = CronSchedule::Parse(schedule);
  if (!cron || !cron->SetTimeZone(zone)) return "refused";
  return kube::Time(cron->After(kube::ParseTime(then).value_or(0)).value_or(0));
}

TEST(Cron, TakesWhatACronJobTakes) {
  constexpr char kThursday[] = "2026-12-24T03:00:00Z";
  EXPECT_EQ(CronTimeAfter("0 2 * * MON/2", "2026-12-25T03:00:00Z"), "2026-12-28T02:00:00Z") << "not on Sunday";
  EXPECT_TRUE(CronSchedule::Parse("0 2 1-7 * */7")->had_other_days());
  EXPECT_FALSE(CronSchedule::Parse("0 2 */2 * *")->had_other_days());
  EXPECT_EQ(CronTimeAfter("@daily", kThursday), "2026-12-25T00:00:00Z");
  EXPECT_EQ(CronTimeAfter(" @Weekly ", kThursday), "2026-12-27T00:00:00Z");
  EXPECT_EQ(CronTimeAfter("@every 1h30m", kThursday), "2026-12-24T04:30:00Z");
  EXPECT_EQ(CronTimeAfter("0 2 ? * SAT", kThursday), "2026-12-26T02:00:00Z");
  EXPECT_EQ(CronTimeAfter("0 2 * Jan mon-wed", kThursday), "2027-01-04T02:00:00Z");
  EXPECT_EQ(CronTimeAfter("0 2 */2 * 1", kThursday), "2026-12-25T02:00:00Z") << "either day, since a step restricts";
  EXPECT_EQ(CronTimeAfter("@every 1.5h", kThursday), "2026-12-24T04:30:00Z");
  EXPECT_EQ(CronTimeAfter("@every 1.1h", kThursday), CronTimeAfter("@every 66m", kThursday));
  for (const char* wrong : {"@every 1.5m", "@every 1.5.0h", "@every .h", "@every -1h", "@every 60", "@often",
                            "@every 10s", "@every 1d", "@daily 2", "CRON_TZ=UTC 0 2 * * *", "0 2 * sun *"})
    EXPECT_EQ(CronTimeAfter(wrong, kThursday), "refused") << wrong;
}

TEST(Cron, FollowsItsTimeZoneAndMakesOneBackupOnTheDaysThatClocksChange) {
  EXPECT_EQ(CronTimeAfter("30 2 * * *", "2026-07-01T00:00:00Z", "Europe/Berlin"), "2026-07-01T00:30:00Z");
  EXPECT_EQ(CronTimeAfter("30 2 * * *", "2026-03-28T12:00:00Z", "Europe/Berlin"), "2026-03-29T01:00:00Z");
  EXPECT_EQ(CronTimeAfter("30 2 * * *", "2026-10-24T12:00:00Z", "Europe/Berlin"), "2026-10-25T00:30:00Z");
  EXPECT_EQ(CronTimeAfter("30 2 * * *", "2026-10-25T00:30:00Z", "Europe/Berlin"), "2026-10-26T01:30:00Z");
  for (const char* wrong : {"Europe//Berlin", "Europe/Bonn", "/etc/localtime", "localtime", "Europe/../UTC"})
    EXPECT_EQ(CronTimeAfter("@daily", "2026-07-01T00:00:00Z", wrong), "refused") << wrong;
}

TEST(Cron, TakesSignsAndEmptyPartsAndQuotesErrorsAsTyped) {
  EXPECT_EQ(CronSchedule::Parse("+5,,30, 2 * * *").value().After(0), CronSchedule::Parse("5 2 * * *").value().After(0));
  EXPECT_FALSE(CronSchedule::Parse(", 2 * * *"));
  EXPECT_NE(CronSchedule::Parse("0 2 * * SAT-SUN").error().message.find("SAT-SUN"), std::string::npos);
}

}  // namespace
}  // namespace dynamo::op
