#include "common/s3/aws_credentials.h"

#include <fmt/chrono.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <ctime>
#include <fstream>
#include <map>
#include <utility>

#include "tests/lib/s3/fake_s3.h"
#include "tests/lib/temporary_directory.h"

namespace dynamo {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

class AwsCredentialsTest : public ::testing::Test {
 protected:
  void WriteFile(const std::string& name, const std::string& text) {
    std::ofstream(directory_.path() + "/" + name) << text;
  }
  AwsCredentials Make() {
    return AwsCredentials(directory_.path(), "us-east-1",
                          [this](const std::string& name) -> std::optional<std::string> {
                            const auto found = variables_.find(name);
                            return found == variables_.end() ? std::nullopt : std::optional(found->second);
                          });
  }
  void UseRole() {
    WriteFile("identity", "identity\n");
    variables_ = {{"AWS_WEB_IDENTITY_TOKEN_FILE", directory_.path() + "/identity"},
                  {"AWS_ROLE_ARN", "arn:aws:iam::1:role/backup"},
                  {"AWS_ENDPOINT_URL_STS", server_.url()}};
  }

  TemporaryDirectory directory_;
  FakeS3 server_;
  std::map<std::string, std::string> variables_;
};

TEST_F(AwsCredentialsTest, FilesComeBeforeVariablesAndAreReadAgain) {
  AwsCredentials credentials = Make();
  variables_ = {{"AWS_ACCESS_KEY_ID", "a"}, {"AWS_SECRET_ACCESS_KEY", "b"}, {"AWS_SESSION_TOKEN", "c"}};
  EXPECT_EQ(credentials.Get(), (AwsKeys{"a", "b", "c"}));
  WriteFile("secret-access-key", "2\n");
  WriteFile("access-key-id", " 1\r\n");
  EXPECT_EQ(credentials.Get(), (AwsKeys{"1", "2", ""}));
  EXPECT_FALSE(credentials.Renew({"1", "2", ""}));
  WriteFile("session-token", "3");
  EXPECT_TRUE(credentials.Renew({"1", "2", ""}));
  EXPECT_EQ(credentials.Get(), (AwsKeys{"1", "2", "3"}));
}

TEST_F(AwsCredentialsTest, SaysWhatIsMissing) {
  AwsCredentials credentials = Make();
  EXPECT_EQ(credentials.Check().error().code, Errc::kInvalidArgument);
  EXPECT_THAT(credentials.Get().error().message, HasSubstr("backup-credentials-folder"));
  WriteFile("access-key-id", "1");
  EXPECT_TRUE(credentials.Check().has_value());
  EXPECT_THAT(credentials.Get().error().message, HasSubstr("secret-access-key"));
}

TEST_F(AwsCredentialsTest, RoleIsKeptUntilItIsRefused) {
  UseRole();
  AwsCredentials credentials = Make();
  const AwsKeys first{"1", "a&b", "t"}, second{"2", "c", "u"};
  server_.GiveRole("identity", {"1", "a&amp;b", "t"});  // As in XML.
  EXPECT_EQ(credentials.Get(), first);
  server_.GiveRole("identity", second);
  EXPECT_EQ(credentials.Get(), first);
  EXPECT_EQ(server_.requests(), 1);
  EXPECT_TRUE(credentials.Renew(first));
  EXPECT_EQ(credentials.Get(), second);
}

TEST_F(AwsCredentialsTest, ContainerGetsItsOwnRole) {
  WriteFile("identity", "identity\n");
  variables_ = {{"AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", directory_.path() + "/identity"},
                {"AWS_CONTAINER_CREDENTIALS_FULL_URI", server_.url() + "/credentials"}};
  AwsCredentials credentials = Make();
  EXPECT_TRUE(credentials.Check().has_value());
  EXPECT_EQ(credentials.Get().error().code, Errc::kStorage);
  const AwsKeys keys{"1", "a", "t"};
  server_.GiveRole("identity", keys);
  EXPECT_EQ(credentials.Get(), keys);
  EXPECT_EQ(credentials.Get(), keys);
  EXPECT_EQ(server_.requests(), 2);
}

TEST_F(AwsCredentialsTest, HeedsTheZoneOfTheExpiryTime) {
  constexpr std::time_t kHour = 3600;
  variables_ = {{"AWS_CONTAINER_AUTHORIZATION_TOKEN", "identity"},
                {"AWS_CONTAINER_CREDENTIALS_FULL_URI", server_.url() + "/credentials"}};
  server_.GiveRole("identity", {"1", "a", "t"});
  const auto requests_for_two_uses = [this](std::time_t lifetime, int zone_hours) {
    const std::time_t local = std::time(nullptr) + lifetime + zone_hours * kHour;
    server_.SetExpiration(fmt::format("{:%FT%T}{:+03}:00", fmt::gmtime(local), zone_hours));
    const int before = server_.requests();
    AwsCredentials credentials = Make();
    EXPECT_TRUE(credentials.Get().has_value());
    EXPECT_TRUE(credentials.Get().has_value());
    return server_.requests() - before;
  };
  EXPECT_EQ(requests_for_two_uses(kHour, -8), 1);
  EXPECT_EQ(requests_for_two_uses(60, 8), 2);
}

TEST_F(AwsCredentialsTest, RefusalsThatMayPassAreUnavailable) {
  UseRole();
  server_.GiveRole("identity", {"1", "a", "t"});
  AwsCredentials credentials = Make();
  for (const auto& [status, code] : {std::pair(400, "IDPCommunicationError"), std::pair(400, "Throttling"),
                                     std::pair(429, "TooManyRequests"), std::pair(503, "ServiceUnavailable")}) {
    server_.Refuse(status, code);
    EXPECT_EQ(credentials.Get().error().code, Errc::kUnavailable) << code;
  }
  server_.Refuse(0, "");
  EXPECT_TRUE(credentials.Get().has_value());
}

TEST_F(AwsCredentialsTest, TokenThatIsRefusedOnceIsSentAgain) {
  UseRole();
  server_.GiveRole("identity", {"1", "a", "t"});
  server_.FailNext({FakeS3::Fault::kInvalidToken});
  EXPECT_EQ(Make().Get(), (AwsKeys{"1", "a", "t"}));
  EXPECT_EQ(server_.requests(), 2);
}

TEST_F(AwsCredentialsTest, TokenServiceIsThatOfTheHostsRegion) {
  EXPECT_EQ(Make().TokenServiceUrl().value().text(), "https://sts.us-east-1.amazonaws.com");
  variables_["AWS_REGION"] = "eu-west-1";
  EXPECT_EQ(Make().TokenServiceUrl().value().text(), "https://sts.eu-west-1.amazonaws.com");
}

TEST_F(AwsCredentialsTest, RefusedRoleIsNamedWithoutTheToken) {
  UseRole();
  const Result<AwsKeys> keys = Make().Get();
  EXPECT_EQ(keys.error().code, Errc::kStorage);
  EXPECT_THAT(keys.error().message, AllOf(HasSubstr("arn:aws:iam::1:role/backup"), HasSubstr("InvalidIdentityToken"),
                                          HasSubstr("identity provider"), Not(HasSubstr("The token"))));
}

}  // namespace
}  // namespace dynamo
