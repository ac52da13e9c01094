#include "common/s3/s3_route.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>

namespace dynamo {
namespace {

// Empty: the answer asks for no other route.
std::string ServerAfter(const http::Answer& answer, const std::string& endpoint = "") {
  const std::optional<S3Route> route = S3Route::First("backups", endpoint, "us-east-1").value().CorrectedBy(answer);
  return route ? route->Server().text() : "";
}

http::Answer AnswerWithRegion(int status, const std::string& region) {
  return {status, {{"X-Amz-Bucket-Region", region}}, ""};
}

TEST(S3Route, FollowsTheRegionOfARefusal) {
  EXPECT_EQ(ServerAfter(AnswerWithRegion(301, "eu-west-1")), "https://backups.s3.eu-west-1.amazonaws.com");
  EXPECT_EQ(ServerAfter({400, {}, "<Error><Region>eu-west-2</Region></Error>"}),
            "https://backups.s3.eu-west-2.amazonaws.com");
  EXPECT_EQ(ServerAfter(AnswerWithRegion(301, "eu-west-1"), "https://storage.example"), "https://storage.example");
}

TEST(S3Route, StaysAfterOtherAnswers) {
  EXPECT_EQ(ServerAfter(AnswerWithRegion(301, "us-east-1")), "");
  EXPECT_EQ(ServerAfter(AnswerWithRegion(404, "eu-west-1")), "");
  EXPECT_EQ(ServerAfter({200, {}, "<Code>VirtualHostDomainRequired</Code>"}, "https://storage.example"), "");
}

TEST(S3Route, TakesNoOtherHostForARegion) { EXPECT_EQ(ServerAfter(AnswerWithRegion(301, "other.example/")), ""); }

TEST(S3Route, PutsTheBucketBeforeANameButNotBeforeAnAddress) {
  const http::Answer refusal{403, {}, "<Error><Code>VirtualHostDomainRequired</Code></Error>"};
  EXPECT_EQ(ServerAfter(refusal, "https://storage.example:9000"), "https://backups.storage.example:9000");
  EXPECT_EQ(ServerAfter(refusal, "https://192.0.2.1:9000"), "");
}

}  // namespace
}  // namespace dynamo
