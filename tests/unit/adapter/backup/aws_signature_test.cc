#include "common/aws/aws_signature.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <utility>

namespace dynamo {
namespace {

using ::testing::EndsWith;

std::string HeaderOf(const http::Request& request, const std::string& name) {
  const auto found = std::ranges::find(request.headers, name, &http::Headers::value_type::first);
  return found == request.headers.end() ? "" : found->second;
}

// The examples of "Signature Calculations for the Authorization Header" in the documentation of S3.
std::string AuthorizationOf(AwsRequest request) {
  constexpr std::time_t kTime = 1369353600;  // 2013-05-24
  request.headers["host"] = "examplebucket.s3.amazonaws.com";
  const AwsKeys keys{"AKIAIOSFODNN7EXAMPLE", "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY", ""};
  return HeaderOf(SignForAws("s3", keys, "us-east-1", kTime, std::move(request)), "authorization");
}

TEST(AwsSignature, IsAsDocumentedForAGet) {
  EXPECT_THAT(AuthorizationOf({"GET", "/test.txt", {}, {{"range", "bytes=0-9"}}, ""}),
              EndsWith("Signature=f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41"));
}

TEST(AwsSignature, IsAsDocumentedForAPut) {
  EXPECT_THAT(
      AuthorizationOf({"PUT",
                       "/test$file.text",
                       {},
                       {{"date", "Fri, 24 May 2013 00:00:00 GMT"}, {"x-amz-storage-class", "REDUCED_REDUNDANCY"}},
                       "Welcome to Amazon S3."}),
      EndsWith("Signature=98ad721746da40c64f1a55b78f14c238d841ea1380cd77a1b5971af0ece108bd"));
}

TEST(AwsSignature, IsAsDocumentedForAList) {
  EXPECT_THAT(AuthorizationOf({"GET", "/", {{"max-keys", "2"}, {"prefix", "J"}}, {}, ""}),
              EndsWith("Signature=34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7"));
}

TEST(AwsSignature, CoversTheSessionToken) {
  const http::Request request = SignForAws("s3", {"id", "secret", "token"}, "us-east-1", 0,
                                           {"GET", "/a b/c", {{"d", "e f"}}, {{"host", "localhost"}}, ""});
  EXPECT_EQ(request.target, "/a%20b/c?d=e%20f");
  EXPECT_EQ(HeaderOf(request, "x-amz-security-token"), "token");
  EXPECT_THAT(HeaderOf(request, "authorization"), ::testing::HasSubstr("x-amz-security-token"));
}

}  // namespace
}  // namespace dynamo
