// Requests to a service of AWS, or to another one with its API.
#pragma once

#include <mutex>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "common/http/curl_client.h"

namespace dynamo {

struct AwsClientOptions {
  http::Timeouts timeouts = {};
  std::string ca_file = {};  // Authorities that are trusted beside those of the system. It may be missing.
  bool proxy = true;         // See http::Options.
};

// Thread-safe; calls block. Connections are kept for later requests.
class AwsClient {
 public:
  AwsClient(Url server, AwsClientOptions options) : server_(std::move(server)), options_(std::move(options)) {}

  const Url& server() const { return server_; }

  // Any answer of the server is a success. kUnavailable: there is none. kStorage: the server has no certificate that
  // this host trusts. The messages name the server.
  Result<http::Answer> Send(const http::Request& request);

 private:
  const Url server_;
  const AwsClientOptions options_;
  std::mutex mutex_;
  std::string authorities_;  // Those that the idle ones trust.
  std::vector<http::Client> idle_;
};

}  // namespace dynamo
