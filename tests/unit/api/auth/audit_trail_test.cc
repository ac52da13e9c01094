// tests/compat/audit_trail.py has the lines of each operation.
#include "node/api/audit/audit_trail.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "node/api/dynamodb/access/request_audit.h"

namespace dynamo {
namespace {

class AuditTrailTest : public ::testing::Test {
 protected:
  bool Take(std::string_view lines) {
    log_ += lines.substr(0, is_full_ ? 4 : lines.size());
    return !is_full_;
  }

  Metrics metrics_;
  std::string log_;
  bool is_full_ = false;
  AuditTrail trail_{{AuditLevel::kWrites},
                    std::bind_front(&AuditTrailTest::Take, this),
                    [] { return WallMicros{1'234'000}; },
                    &metrics_};
};

TEST_F(AuditTrailTest, RefusesWritesAfterALostLineAndSaysSoLater) {
  const Requester requester{.api = "dynamodb", .request_id = 10};
  dynamodb::ItemAudit items(&trail_, &requester, "PutItem");
  items.Add(AuditField("table", "orders"), kAuditOk);
  is_full_ = true;
  EXPECT_FALSE(trail_.Write(items.lines()));
  EXPECT_FALSE(items.AdmitWrite(" table=orders"));
  is_full_ = false;
  EXPECT_TRUE(trail_.Write(items.lines()));
  EXPECT_THAT(log_, ::testing::EndsWith(" operation=ResumeAudit lost=1 outcome=ok\ntime=1970-01-01T00:00:01.234Z "
                                        "level=info event=audit request=000000000000000A api=dynamodb "
                                        "operation=PutItem table=orders outcome=ok\n"));
}

TEST(AuditField, StaysUtf8AndIsCutOnlyOnRequest) {
  EXPECT_EQ(AuditField("key", "a\xff"), " key=\"a\xef\xbf\xbd\"");
  const std::string name(100'000, 'a');
  EXPECT_EQ(AuditField("bucket", name), " bucket=" + name);
  EXPECT_EQ(ShortAuditField("bucket", name), " bucket=" + name.substr(0, 255) + "...");
}

}  // namespace
}  // namespace dynamo
