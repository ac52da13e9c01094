// Files in a bucket of S3, or of other storage with its API.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/result.h"
#include "common/base/time.h"
#include "node/adapter/backup/aws_client.h"
#include "node/adapter/backup/aws_credentials.h"

namespace dynamo {

struct S3Options {
  std::string endpoint;  // URL; empty: that of AWS in the region.
  std::string region = "us-east-1";
  // What S3 encrypts the files with: AES256, aws:kms, or the ARN of a key of KMS; empty: what the bucket says.
  std::string encryption;
  AwsClientOptions client;
  // A request that S3 is too busy for, or whose connection breaks, is sent again after a wait, each time twice as long.
  int tries = 10;
  Duration wait_min = std::chrono::milliseconds(100), wait_max = std::chrono::seconds(20);
  Duration total = std::chrono::minutes(5);  // No try begins later.
};

// The calls block, and are those of BackupStorage, with its errors. Thread-safe.
class S3Bucket {
 public:
  // kInvalidArgument: the endpoint is malformed.
  static Result<std::shared_ptr<S3Bucket>> Make(std::string bucket, std::string prefix, S3Options options,
                                                std::shared_ptr<AwsCredentials> credentials);

  // The URL below which the objects are.
  std::string address() const;

  Status Put(const std::string& name, const Bytes& content);
  Result<Bytes> Get(const std::string& name, uint64_t offset, uint64_t bytes);
  Result<std::vector<std::string>> List(const std::string& folder);
  Status Delete(const std::string& name);

 private:
  S3Bucket(std::string bucket, std::string prefix, S3Options options, std::shared_ptr<AwsCredentials> credentials,
           Url server, std::string path);

  AwsRequest RequestFor(const char* method, const std::string& name) const;
  // Sends the request until S3 accepts or refuses it.
  Result<http::Answer> Send(const std::string& tried, const AwsRequest& request);
  Result<http::Answer> SendOnce(const AwsRequest& request, const Result<AwsKeys>& keys);
  tl::unexpected<Error> Refused(const std::string& tried, const http::Answer& answer) const;
  // What may help, beside the meaning of the code itself.
  std::string AdviceFor(const std::string& code) const;
  std::string where() const;

  const std::string bucket_, prefix_;  // The prefix is empty or ends with a slash.
  const S3Options options_;
  const std::shared_ptr<AwsCredentials> credentials_;
  const std::string path_;  // Of the bucket, with a slash at the end.
  AwsClient client_;
};

}  // namespace dynamo
