// A server on the loopback interface that answers like S3 and its security token service, with the bucket "backups".
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "common/aws/aws_signature.h"
#include "common/base/bytes.h"

namespace dynamo {

// Thread-safe. Checks signatures, and demands checksums as buckets with Object Lock do. Lists have pages of three
// objects.
class FakeS3 {
 public:
  FakeS3();
  ~FakeS3();

  std::string url() const;  // Of both services.

  // The keys that it accepts; at first `id`, `secret` without a token.
  void Accept(AwsKeys keys);
  // The token service, and /credentials, which stands for the agent of EKS Pod Identity, give these keys to the holder
  // of `identity_token`.
  void GiveRole(std::string identity_token, AwsKeys keys);
  // The time at which /credentials says that the keys expire; at first an hour after each request.
  void SetExpiration(std::string time);
  // Files are taken only with these headers.
  void Demand(std::map<std::string, std::string> headers);
  // Requests that are signed for another region are redirected; at first any region will do.
  void MoveTo(std::string region);
  // Requests must name the bucket in the host, such as backups.localhost.
  void RefusePathStyle();

  // What happens to the next requests, in order.
  enum class Fault {
    kSlowDown,      // 503
    kTimeout,       // 400, as S3 answers if a request stalls.
    kCut,           // The connection ends within the answer.
    kSilence,       // The answer stops, until the server is destroyed.
    kDrip,          // The answer comes byte by byte.
    kInvalidToken,  // 400, as the token service answers while it lacks the keys of the token's issuer.
  };
  void FailNext(std::vector<Fault> faults);
  // Each request gets this error until `code` is empty. `more` goes into the document.
  void Refuse(int status, std::string code, std::string message = "", std::string more = "");
  // Called with the path of each request.
  void OnRequest(std::function<void(const std::string& path)> hear);

  void Store(const std::string& key, Bytes content);
  std::vector<std::string> keys() const;
  int requests() const;

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace dynamo
