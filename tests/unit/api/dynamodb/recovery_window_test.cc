#include "node/api/dynamodb/recovery/recovery_window.h"

#include <gmock/gmock.h>

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>

#include "node/api/dynamodb/errors.h"

namespace dynamo::dynamodb {
namespace {

using std::chrono::seconds;
using testing::HasSubstr;

constexpr uint64_t kTableId = UINT64_MAX - 7;
constexpr WallMicros kSecond = 1'000'000, kDay = 86'400 * kSecond, kBase = 20'000 * kDay;

LogStatus LogUntil(WallMicros latest_us, Duration lag = seconds(10)) {
  LogStatus log;
  log.url = "file:///backups";
  log.days = 35;
  log.window = {{kBase, latest_us}};
  log.is_current = true;
  log.lag = lag;
  return log;
}

class TableRecovery : public testing::Test {
 protected:
  // Stores the settings only after a success, and as text, as the API does.
  Status Enable(const LogStatus& log, uint32_t days = 35) {
    json::value next = settings_;
    const Status enabled = EnableRecovery(kTableId, days, log, &next);
    if (enabled) settings_ = json::parse(json::serialize(next));
    return enabled;
  }
  std::optional<RecoveryWindow> Window(const LogStatus& log) { return RecoveryWindowOf(kTableId, settings_, log); }

  json::value settings_ = json::object();
};

TEST_F(TableRecovery, BeginsWithTheSecondAfterItWasSwitchedOn) {
  const WallMicros first = kBase + 111 * kSecond;
  const LogStatus log = LogUntil(kBase + 100 * kSecond + 1);
  EXPECT_EQ(Window(log), std::nullopt);
  ASSERT_TRUE(Enable(log));
  EXPECT_EQ(Window(log), (RecoveryWindow{35, first, first}));
  EXPECT_EQ(Window(LogUntil(first + 3 * kSecond - 1)), (RecoveryWindow{35, first, first + 2 * kSecond}));
}

TEST_F(TableRecovery, IsLimitedByTheDaysOfTheTableAndOfTheLog) {
  ASSERT_TRUE(Enable(LogUntil(kBase), 7));
  LogStatus log = LogUntil(kBase + 30 * kDay, seconds(0));
  EXPECT_EQ(Window(log), (RecoveryWindow{7, kBase + 23 * kDay, kBase + 30 * kDay}));
  log.days = 2;
  EXPECT_EQ(Window(log), (RecoveryWindow{2, kBase + 28 * kDay, kBase + 30 * kDay}));
}

TEST_F(TableRecovery, KeepsItsBeginningUntilItIsSwitchedOff) {
  const LogStatus later = LogUntil(kBase + kDay);
  ASSERT_TRUE(Enable(LogUntil(kBase), 7));
  ASSERT_TRUE(Enable(later, 9));
  EXPECT_EQ(Window(later), (RecoveryWindow{9, kBase + 10 * kSecond, kBase + kDay}));
  DisableRecovery(&settings_);
  EXPECT_EQ(json::serialize(settings_), "{}");
  ASSERT_TRUE(Enable(later));
  EXPECT_EQ(Window(later).value().earliest_us, kBase + kDay + 10 * kSecond);
}

TEST_F(TableRecovery, IsOffDuringAHoleAndBeginsAnewAfterIt) {
  ASSERT_TRUE(Enable(LogUntil(kBase)));
  EXPECT_EQ(Window(LogStatus()), std::nullopt);
  LogStatus log = LogUntil(kBase + kDay);
  log.is_current = false;
  EXPECT_EQ(Window(log), std::nullopt);
  log.is_current = true;
  log.window.push_back({kBase + 2 * kDay, kBase + 3 * kDay});
  EXPECT_EQ(Window(log), (RecoveryWindow{35, kBase + 2 * kDay, kBase + 3 * kDay}));
}

TEST_F(TableRecovery, IsOffWhileTheLogIsLateAlsoWithoutAnError) {
  const LogStatus late = LogUntil(kBase, seconds(61));
  EXPECT_EQ(TypeOf(Enable(late).error()), "ContinuousBackupsUnavailableException");
  ASSERT_TRUE(Enable(LogUntil(kBase)));
  EXPECT_EQ(Window(late), std::nullopt);
  EXPECT_EQ(Window(LogUntil(kBase + kDay, seconds(61))), std::nullopt);
  EXPECT_EQ(Window(LogUntil(kBase + kDay, seconds(60))), (RecoveryWindow{35, kBase + 10 * kSecond, kBase + kDay}));
}

TEST_F(TableRecovery, DoesNotPassToACopyOfTheTable) {
  ASSERT_TRUE(Enable(LogUntil(kBase)));
  EXPECT_EQ(RecoveryWindowOf(kTableId + 1, settings_, LogUntil(kBase + kDay)), std::nullopt);
}

TEST_F(TableRecovery, NeedsALogThatKeepsItsDays) {
  LogStatus brief = LogUntil(kBase);
  brief.days = 7;
  for (const LogStatus& log : {LogStatus(), brief}) {
    const Status enabled = Enable(log, 8);
    ASSERT_FALSE(enabled);
    EXPECT_EQ(TypeOf(enabled.error()), "ValidationException");
    EXPECT_THAT(enabled.error().message, HasSubstr("dynamoctl backup log"));
  }
  EXPECT_TRUE(Enable(brief, 7));
}

TEST_F(TableRecovery, TellsTerraformToRepeatUntilTheFirstBase) {
  LogStatus log = LogUntil(kBase);
  log.window.clear();
  log.is_current = false;
  const Status enabled = Enable(log);
  ASSERT_FALSE(enabled);
  EXPECT_EQ(TypeOf(enabled.error()), "ContinuousBackupsUnavailableException");
  EXPECT_THAT(enabled.error().message, HasSubstr("Backups are being enabled"));
}

}  // namespace
}  // namespace dynamo::dynamodb
