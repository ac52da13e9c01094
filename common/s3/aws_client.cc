#include "common/s3/aws_client.h"

#include <optional>
#include <utility>

#include "common/base/small_file.h"

namespace dynamo {

Result<http::Answer> AwsClient::Send(const http::Request& request) {
  // Read for each request, since authorities are replaced in time.
  const Result<std::string> authorities = options_.ca_file.empty() ? "" : ReadSmallFile(options_.ca_file);
  std::optional<http::Client> client;
  {
    const std::lock_guard lock(mutex_);
    if (authorities_ != authorities.value_or("")) idle_.clear();
    authorities_ = authorities.value_or("");
    if (!idle_.empty()) {
      client = std::move(idle_.back());
      idle_.pop_back();
    }
  }
  if (!client) {
    client.emplace(server_, http::Options{options_.timeouts, authorities.value_or(""), true, options_.proxy});
  }
  Result<http::Answer> answer = client->Send(request);
  if (answer) {
    const std::lock_guard lock(mutex_);
    if (authorities_ == authorities.value_or("")) idle_.push_back(std::move(*client));
    return answer;
  }
  if (answer.error().code != Errc::kInvalidArgument) return Fail(Errc::kUnavailable, answer.error().message);
  std::string advice = "; add its authority to those of this host, or to backup-s3-ca-file";
  if (!authorities) advice += ", which cannot be read: " + authorities.error().message;
  return Fail(Errc::kStorage, answer.error().message + advice);
}

}  // namespace dynamo
