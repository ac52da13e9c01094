// AWS Signature Version 4.
#pragma once

#include <ctime>
#include <map>
#include <string>
#include <string_view>

#include "common/base/mac.h"
#include "common/http/message.h"

namespace dynamo {

// Secret: for no log and no message.
struct AwsKeys {
  std::string id, secret;
  std::string session_token;  // Empty: the keys do not expire.

  friend bool operator==(const AwsKeys&, const AwsKeys&) = default;
};

struct AwsRequest {
  std::string method;
  std::string path;                            // Not encoded.
  std::map<std::string, std::string> query;    // Not encoded.
  std::map<std::string, std::string> headers;  // Names in lower case; `host` must be among them.
  std::string_view body;
};

// 32 bytes.
std::string Sha256Of(std::string_view data);

std::string EncodeAwsPath(std::string_view path);
// `scope`: "DAY/REGION/SERVICE/aws4_request".
MacKey AwsSigningKey(const std::string& secret, std::string_view scope);
// In hexadecimal. `time`: as the header X-Amz-Date has it.
std::string AwsSignature(const MacKey& key, std::string_view time, std::string_view scope,
                         std::string_view canonical_request);

// The request with the headers that sign its body and all headers that it has.
http::Request SignForAws(std::string_view service, const AwsKeys& keys, const std::string& region, std::time_t now,
                         AwsRequest request);

}  // namespace dynamo
