// The credentials for S3.
#pragma once

#include <chrono>
#include <functional>
#include <initializer_list>
#include <mutex>
#include <optional>
#include <string>

#include "common/aws/aws_signature.h"
#include "common/base/result.h"
#include "common/s3/aws_client.h"

namespace dynamo {

// The first of these that is there:
//   1. the files access-key-id, secret-access-key and session-token of a directory, read for each request;
//   2. the environment: AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN;
//   3. the role AWS_ROLE_ARN, which the security token service (STS) gives to the holder of the token in the file
//      AWS_WEB_IDENTITY_TOKEN_FILE, as in pods of EKS;
//   4. the answer of AWS_CONTAINER_CREDENTIALS_FULL_URI, as in pods of EKS with Pod Identity.
// The keys of the last two expire and are renewed before. The metadata service of a host is never asked: a pod would
// get the rights of its host.
//
// Thread-safe. Get and Renew block.
class AwsCredentials {
 public:
  using Environment = std::function<std::optional<std::string>(const std::string& name)>;
  // The first variable that has a value; empty: none has.
  static std::string FirstVariable(const Environment& environment, std::initializer_list<const char*> names);

  // An empty `directory` is left out. `region`: that of STS, unless the environment names the region of this host.
  AwsCredentials(std::string directory, std::string region, Environment environment, AwsClientOptions options = {});

  // kInvalidArgument: there are no credentials; the message says how to give them.
  Status Check() const;
  // Errors as Check; kNotFound: a file is missing; kUnavailable, kStorage: who gives the keys does not answer, or
  // refuses.
  Result<AwsKeys> Get();
  // The server refused these. True if there are others now.
  bool Renew(const AwsKeys& refused);

  // kInvalidArgument: the environment names a malformed one.
  Result<Url> TokenServiceUrl() const;

 private:
  using Time = std::chrono::steady_clock::time_point;

  Result<AwsKeys> ReadDirectory() const;
  struct Loan {
    AwsKeys keys;
    std::chrono::seconds lifetime;
  };
  Result<AwsKeys> Borrow();
  Result<Loan> AskTokenService() const;
  Result<Loan> AskContainer() const;
  std::string Variable(const char* name) const { return FirstVariable(environment_, {name}); }

  const std::string directory_, region_;
  const Environment environment_;
  const AwsClientOptions options_;
  std::mutex mutex_;
  AwsKeys borrowed_;
  Time renew_at_{}, expires_at_{};
};

// The domain of a region's services.
std::string AwsDomain(const std::string& region);

}  // namespace dynamo
