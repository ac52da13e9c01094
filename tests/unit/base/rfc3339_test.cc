#include "common/base/rfc3339.h"

#include <gtest/gtest.h>

namespace dynamo {
namespace {

TEST(Rfc3339, ReadsAnyZoneAndFraction) {
  for (const char* text : {"2027-01-04T14:02:59.25Z", "2027-01-04t14:02:59.250z", "2027-01-04 16:02:59.25+02:00",
                           "2027-01-04T08:32:59.250000999-05:30"}) {
    EXPECT_EQ(ParseRfc3339(text), 1'799'071'379'250'000u) << text;
  }
  EXPECT_EQ(ParseRfc3339("1970-01-01T00:00:00Z"), 0u);
  EXPECT_EQ(ParseRfc3339("9999-12-31T23:59:59Z"), 253'402'300'799'000'000u);
}

TEST(Rfc3339, RefusesWhatIsNoTimeSince1970) {
  for (const char* text :
       {"", "2027-01-04", "2027-01-04T14:02:59", "2027-01-04T14:02Z", "2027-02-29T00:00:00Z", "2027-01-04T14:02:59Zx",
        "2027-01-04 14:02:59 UTC", "1969-12-31T23:59:59.9Z", "999999999-01-04T14:02:59Z", "20270104T140259Z"}) {
    EXPECT_EQ(ParseRfc3339(text), std::nullopt) << text;
  }
}

TEST(CompactTime, HasNoSeparators) {
  EXPECT_EQ(ParseCompactTime("20270104T140259Z"), 1'799'071'379'000'000u);
  EXPECT_EQ(ParseCompactTime("2027-01-04T14:02:59Z"), std::nullopt);
}

}  // namespace
}  // namespace dynamo
