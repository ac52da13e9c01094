// Files in a bucket of S3, or of other storage with its API.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/result.h"
#include "common/base/time.h"
#include "common/s3/aws_client.h"
#include "common/s3/aws_credentials.h"
#include "common/s3/s3_route.h"

namespace dynamo {

struct S3Options {
  std::string endpoint;              // URL; empty: that of AWS in the region.
  std::string region = "us-east-1";  // Until S3 names another one for the bucket.
  // What S3 encrypts the files with: AES256, aws:kms, or a key of KMS; empty: what the bucket says.
  std::string encryption;
  std::string owner;  // The account that must own the bucket for a write; empty: any.
  AwsClientOptions client;
  // A request that S3 is too busy for, or whose connection breaks, is sent again after a wait, each time twice as long.
  int tries = 10;
  Duration wait_min = std::chrono::milliseconds(100), wait_max = std::chrono::seconds(20);
  Duration total = std::chrono::minutes(5);  // No try begins later.

  // Sets the endpoint and the region. What is not given comes from AWS's variables.
  void SetServer(const std::string& given_endpoint, const std::string& given_region,
                 const AwsCredentials::Environment& environment);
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
  // The whole keys of all objects below the folder, whatever their names are. `beginning`: the bucket's prefix and the
  // folder, with a slash at its end.
  Result<std::vector<std::string>> ListKeys(const std::string& beginning);

 private:
  // A route with its connections.
  struct Link {
    Link(S3Route to, const AwsClientOptions& options) : route(std::move(to)), client(route.Server(), options) {}

    const S3Route route;
    AwsClient client;
  };

  S3Bucket(S3Route route, std::string prefix, S3Options options, std::shared_ptr<AwsCredentials> credentials);

  std::shared_ptr<Link> link() const;
  // Its path begins within the bucket, and it has no host yet.
  AwsRequest RequestFor(const char* method, const std::string& name) const;
  // Sends the request until S3 accepts or refuses it.
  Result<http::Answer> Send(const std::string& tried, const AwsRequest& request);
  // Follows the corrections of the route, and keeps them for later requests.
  Result<http::Answer> SendOnce(const AwsRequest& request, const Result<AwsKeys>& keys);
  static Result<http::Answer> SendOver(Link* link, AwsRequest request, const AwsKeys& keys);
  // `permissions`: those that the request needs.
  tl::unexpected<Error> Refused(const std::string& tried, std::string_view permissions,
                                const http::Answer& answer) const;
  // What may help, beside the meaning of the code itself.
  std::string AdviceFor(const std::string& code) const;
  std::string where() const;

  const std::string bucket_, prefix_;  // The prefix is empty or ends with a slash.
  const S3Options options_;
  const std::shared_ptr<AwsCredentials> credentials_;
  mutable std::mutex mutex_;
  std::shared_ptr<Link> link_;
};

}  // namespace dynamo
