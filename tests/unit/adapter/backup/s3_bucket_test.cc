#include "common/s3/s3_bucket.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <fstream>
#include <map>

#include "tests/lib/s3/fake_s3.h"
#include "tests/lib/temporary_directory.h"

namespace dynamo {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;
using Fault = FakeS3::Fault;

constexpr uint64_t kWholeObject = UINT64_MAX;

S3Options QuickOptions(const std::string& endpoint, http::Timeouts timeouts = {}) {
  S3Options options;
  options.endpoint = endpoint;
  options.client.timeouts = timeouts;
  options.client.proxy = false;
  options.tries = 4;
  options.wait_min = std::chrono::milliseconds(1);
  options.wait_max = std::chrono::milliseconds(2);
  return options;
}

class S3BucketTest : public ::testing::Test {
 protected:
  std::shared_ptr<S3Bucket> Open(const std::string& bucket = "backups", http::Timeouts timeouts = {}) {
    return S3Bucket::Make(
               bucket, "nightly/", QuickOptions(endpoint_, timeouts),
               std::make_shared<AwsCredentials>("", "us-east-1",
                                                [this](const std::string& name) -> std::optional<std::string> {
                                                  if (name == "AWS_ACCESS_KEY_ID") return "id";
                                                  if (name == "AWS_SECRET_ACCESS_KEY") return secret_.load();
                                                  return std::nullopt;
                                                }))
        .value();
  }

  FakeS3 server_;
  std::string endpoint_ = server_.url();
  std::atomic<const char*> secret_ = "secret";  // Also changed by the server's thread.
  std::shared_ptr<S3Bucket> bucket_ = Open();
};

TEST_F(S3BucketTest, TriesAgainWhatMayPass) {
  server_.FailNext({Fault::kSlowDown, Fault::kCut, Fault::kTimeout});
  EXPECT_TRUE(bucket_->Put("packs/a/1", "content").has_value());
  EXPECT_EQ(server_.requests(), 4);
  EXPECT_THAT(server_.keys(), ElementsAre("nightly/packs/a/1"));
  server_.FailNext({Fault::kCut, Fault::kSlowDown});
  EXPECT_EQ(bucket_->Get("packs/a/1", 0, kWholeObject), "content");
  server_.FailNext({Fault::kCut});
  EXPECT_TRUE(bucket_->Delete("packs/a/1").has_value());
}

TEST_F(S3BucketTest, TakesNoFileForAnError) {
  const Bytes content = "<Error><Code>RequestTimeout</Code></Error>";
  server_.Store("nightly/packs/a/1", content);
  EXPECT_EQ(bucket_->Get("packs/a/1", 0, kWholeObject), content);
  EXPECT_EQ(server_.requests(), 1);
}

TEST_F(S3BucketTest, TriesOnlySoOften) {
  server_.FailNext({Fault::kSlowDown, Fault::kSlowDown, Fault::kSlowDown, Fault::kSlowDown, Fault::kSlowDown});
  const Status written = bucket_->Put("packs/a/1", "content");
  EXPECT_EQ(server_.requests(), 4);
  EXPECT_EQ(written.error().code, Errc::kUnavailable);
  EXPECT_THAT(written.error().message, AllOf(HasSubstr("s3://backups/nightly/"), HasSubstr("write packs/a/1"),
                                             HasSubstr("SlowDown: Please reduce your request rate.")));
}

TEST_F(S3BucketTest, GivesUpServersThatStallOrSendSingleBytes) {
  server_.Store("nightly/a", "content");
  server_.FailNext({Fault::kSilence, Fault::kDrip});
  const auto bucket =
      Open("backups", {.silence = std::chrono::milliseconds(500), .slow = std::chrono::milliseconds(50)});
  EXPECT_EQ(bucket->Get("a", 0, kWholeObject), "content");
  EXPECT_GE(server_.requests(), 3);
}

TEST_F(S3BucketTest, UnreachableServerIsNamed) {
  std::string url;
  {
    url = FakeS3().url();
  }
  const auto bucket = S3Bucket::Make("backups", "", QuickOptions(url),
                                     std::make_shared<AwsCredentials>("", "", [](const std::string&) { return "x"; }));
  const auto read = (*bucket)->Get("a", 0, kWholeObject);
  EXPECT_EQ(read.error().code, Errc::kUnavailable);
  EXPECT_THAT(read.error().message, AllOf(HasSubstr(url), HasSubstr("4 tries")));
}

TEST_F(S3BucketTest, RefusalsSayWhatToDo) {
  const auto refusal = [&](int status, const char* code, const char* message, const char* more) {
    server_.Refuse(status, code, message, more);
    const auto names = bucket_->List("packs");
    server_.Refuse(0, "");
    return names.error();
  };
  const Error denied = refusal(403, "AccessDenied", "Access Denied", "");
  EXPECT_EQ(denied.code, Errc::kStorage);
  EXPECT_THAT(denied.message, AllOf(HasSubstr("list packs in s3://backups/nightly/"), HasSubstr("AccessDenied"),
                                    HasSubstr("s3:ListBucket")));
  EXPECT_EQ(server_.requests(), 1);
  EXPECT_THAT(
      refusal(400, "AuthorizationHeaderMalformed", "the region 'us-east-1' is wrong", "<Region>eu-west-1</Region>")
          .message,
      HasSubstr("backup-s3-region to the region of the bucket, eu-west-1"));
  EXPECT_EQ(refusal(507, "XMinioStorageFull", "Storage backend has reached its limit", "").code, Errc::kReadOnly);
  EXPECT_EQ(refusal(403, "QuotaExceeded", "", "").code, Errc::kReadOnly);
  EXPECT_EQ(refusal(400, "XMinioAdminBucketQuotaExceeded", "Bucket quota exceeded", "").code, Errc::kReadOnly);
  EXPECT_THAT(Open("other")->Put("a", "").error().message, HasSubstr("create the bucket"));
  EXPECT_EQ(Open("other")->Get("a", 0, kWholeObject).error().code, Errc::kStorage);
}

TEST_F(S3BucketTest, DenialNamesThePermissionsOfTheRequest) {
  server_.Refuse(403, "AccessDenied", "Access Denied");
  EXPECT_THAT(bucket_->Put("a", "").error().message,
              AllOf(HasSubstr("s3:PutObject"), HasSubstr("kms:GenerateDataKey")));
  EXPECT_THAT(bucket_->Get("a", 0, kWholeObject).error().message,
              AllOf(HasSubstr("s3:GetObject"), HasSubstr("s3:ListBucket"), HasSubstr("kms:Decrypt"),
                    Not(HasSubstr("s3:PutObject"))));
  EXPECT_THAT(bucket_->Delete("a").error().message, HasSubstr("s3:DeleteObject"));
}

TEST_F(S3BucketTest, KeepsTheRegionThatS3Names) {
  server_.MoveTo("eu-west-1");
  EXPECT_TRUE(bucket_->Put("a", "content").has_value());
  EXPECT_EQ(server_.requests(), 2);
  EXPECT_EQ(bucket_->Get("a", 0, kWholeObject), "content");
  EXPECT_EQ(server_.requests(), 3);
}

TEST_F(S3BucketTest, EndpointOfAnotherRegionIsNamed) {
  server_.Refuse(301, "PermanentRedirect", "", "<Region>eu-west-1</Region>");
  EXPECT_THAT(bucket_->Put("a", "").error().message, AllOf(HasSubstr("eu-west-1"), HasSubstr("backup-s3-endpoint")));
  EXPECT_EQ(server_.requests(), 2);
}

TEST_F(S3BucketTest, NamesTheBucketInTheHostIfTheStorageDemandsIt) {
  server_.RefusePathStyle();
  server_.MoveTo("cn-hangzhou");
  // libcurl takes all names below localhost for the loopback interface.
  endpoint_ = "http://localhost" + endpoint_.substr(endpoint_.rfind(':'));
  const auto bucket = Open();
  EXPECT_TRUE(bucket->Put("packs/a/1", "content").has_value());
  EXPECT_THAT(server_.keys(), ElementsAre("nightly/packs/a/1"));
  EXPECT_EQ(bucket->List("packs"), std::vector<std::string>{"packs/a/1"});
  EXPECT_EQ(server_.requests(), 4);
}

TEST_F(S3BucketTest, OnlyS3ItselfSaysThatAFileIsAbsent) {
  EXPECT_EQ(bucket_->Get("manifests/a", 0, kWholeObject).error().code, Errc::kNotFound);
  server_.Refuse(404, "NoRoute");
  EXPECT_EQ(bucket_->Get("manifests/a", 0, kWholeObject).error().code, Errc::kStorage);
}

TEST_F(S3BucketTest, EndpointWithTheBucketIsNamed) {
  server_.Refuse(404, "NoSuchKey", "The specified key does not exist.");
  const auto bucket = S3Bucket::Make("backups", "", QuickOptions(server_.url() + "/backups/"),
                                     std::make_shared<AwsCredentials>("", "", [](const std::string&) { return "x"; }));
  EXPECT_THAT((*bucket)->List("packs").error().message, HasSubstr("backup-s3-endpoint must not name the bucket"));
}

TEST_F(S3BucketTest, AsksForTheEncryptionThatABucketDemands) {
  const auto put = [this](const std::string& encryption) {
    S3Options options = QuickOptions(server_.url());
    options.encryption = encryption;
    const auto credentials = std::make_shared<AwsCredentials>("", "", [](const std::string& name) {
      return name == "AWS_ACCESS_KEY_ID" ? "id" : name == "AWS_SECRET_ACCESS_KEY" ? "secret" : "";
    });
    return S3Bucket::Make("backups", "", std::move(options), credentials).value()->Put("a", "content");
  };
  server_.Demand({{"x-amz-server-side-encryption", "AES256"}});
  EXPECT_FALSE(put("").has_value());
  EXPECT_TRUE(put("AES256").has_value());
  server_.Demand({{"x-amz-server-side-encryption", "aws:kms"},
                  {"x-amz-server-side-encryption-aws-kms-key-id", "arn:aws:kms:eu-west-1:1:key/2"}});
  EXPECT_FALSE(put("aws:kms").has_value());
  EXPECT_TRUE(put("arn:aws:kms:eu-west-1:1:key/2").has_value());
}

TEST_F(S3BucketTest, NoMessageHasCredentials) {
  secret_ = "wrong-key";
  const Status written = bucket_->Put("a", "content");
  EXPECT_EQ(written.error().code, Errc::kStorage);
  EXPECT_THAT(written.error().message,
              AllOf(HasSubstr("SignatureDoesNotMatch"), HasSubstr("check the secret access key"),
                    Not(HasSubstr("wrong-key")), Not(HasSubstr("for secret"))));
}

TEST_F(S3BucketTest, UsesNewKeysOnceTheOldOnesAreRefused) {
  server_.Accept({"id", "new", ""});
  server_.OnRequest([this](const std::string&) { secret_ = "new"; });  // The Secret changes meanwhile.
  EXPECT_TRUE(bucket_->Put("a", "content").has_value());
  EXPECT_EQ(server_.requests(), 2);
}

TEST_F(S3BucketTest, AsksABusyTokenServiceAgain) {
  const TemporaryDirectory directory;
  std::ofstream(directory.path() + "/identity") << "identity";
  const std::map<std::string, std::string> variables{{"AWS_WEB_IDENTITY_TOKEN_FILE", directory.path() + "/identity"},
                                                     {"AWS_ROLE_ARN", "role"},
                                                     {"AWS_ENDPOINT_URL_STS", server_.url()}};
  const auto environment = [&](const std::string& name) -> std::optional<std::string> {
    const auto found = variables.find(name);
    return found == variables.end() ? std::nullopt : std::optional(found->second);
  };
  server_.GiveRole("identity", {"role-id", "role-secret", "token"});
  server_.Accept({"role-id", "role-secret", "token"});
  server_.FailNext({Fault::kSlowDown});
  const auto bucket = S3Bucket::Make("backups", "", QuickOptions(server_.url()),
                                     std::make_shared<AwsCredentials>("", "us-east-1", environment));
  const Status written = (*bucket)->Put("a", "content");
  EXPECT_TRUE(written.has_value()) << written.error().message;
  EXPECT_EQ(server_.requests(), 3);
}

TEST_F(S3BucketTest, ListLeavesOutWhatIsNoBackup) {
  for (const char* key : {"nightly/packs/", "nightly/packs/a b", "nightly/packs/a/1", "packs/a/2"})
    server_.Store(key, "");
  EXPECT_THAT(bucket_->List("packs").value(), ElementsAre("packs/a/1"));
}

TEST_F(S3BucketTest, AddressesAreThoseOfTheRegion) {
  const auto credentials = std::make_shared<AwsCredentials>("", "", [](const std::string&) { return std::nullopt; });
  S3Options options;
  options.region = "eu-west-1";
  EXPECT_EQ(S3Bucket::Make("backups", "", options, credentials).value()->address(),
            "https://backups.s3.eu-west-1.amazonaws.com/");
  EXPECT_EQ(S3Bucket::Make("with.dots", "", options, credentials).value()->address(),
            "https://s3.eu-west-1.amazonaws.com/with.dots/");
  options.region = "cn-north-1";
  EXPECT_EQ(S3Bucket::Make("backups", "", options, credentials).value()->address(),
            "https://backups.s3.cn-north-1.amazonaws.com.cn/");
  options.region = "eusc-de-east-1";
  EXPECT_EQ(S3Bucket::Make("backups", "", options, credentials).value()->address(),
            "https://backups.s3.eusc-de-east-1.amazonaws.eu/");
  options.endpoint = "https://storage.example:9000/s3/";
  EXPECT_EQ(S3Bucket::Make("backups", "", options, credentials).value()->address(),
            "https://storage.example:9000/s3/backups/");
  options.endpoint = "storage.example:9000";
  EXPECT_THAT(S3Bucket::Make("backups", "", options, credentials).error().message, HasSubstr("has no scheme"));
}

}  // namespace
}  // namespace dynamo
