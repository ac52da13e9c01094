#include "common/aws/aws_signature.h"

#include <fmt/chrono.h>
#include <fmt/format.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <algorithm>
#include <array>
#include <utility>

#include "common/base/bytes.h"
#include "common/base/check.h"
#include "common/base/text.h"

namespace dynamo {
namespace {

std::string HmacSha256(const std::string& key, std::string_view data) {
  std::array<unsigned char, EVP_MAX_MD_SIZE> digest;
  unsigned size = 0;
  DYNAMO_CHECK(HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()),
                    reinterpret_cast<const unsigned char*>(data.data()), data.size(), digest.data(), &size) != nullptr);
  return {reinterpret_cast<const char*>(digest.data()), size};
}

std::string EncodePath(std::string_view path) {
  std::string encoded;
  for (size_t begin = 0; begin <= path.size();) {
    const size_t end = std::min(path.find('/', begin), path.size());
    if (begin > 0) encoded += '/';
    encoded += PercentEncode(path.substr(begin, end - begin));
    begin = end + 1;
  }
  return encoded;
}

std::string EncodeQuery(const std::map<std::string, std::string>& query) {
  std::string encoded;
  for (const auto& [name, value] : query) {
    encoded += (encoded.empty() ? "" : "&") + PercentEncode(name) + "=" + PercentEncode(value);
  }
  return encoded;
}

}  // namespace

std::string Sha256Of(std::string_view data) {
  std::array<unsigned char, EVP_MAX_MD_SIZE> digest;
  unsigned size = 0;
  DYNAMO_CHECK(EVP_Digest(data.data(), data.size(), digest.data(), &size, EVP_sha256(), nullptr) == 1);
  return {reinterpret_cast<const char*>(digest.data()), size};
}

http::Request SignForS3(const AwsKeys& keys, const std::string& region, std::time_t now, S3Request request) {
  const std::string time = fmt::format("{:%Y%m%dT%H%M%SZ}", fmt::gmtime(now)), day = time.substr(0, 8);
  const std::string body_digest = ToHex(Sha256Of(request.body));
  request.headers["x-amz-date"] = time;
  request.headers["x-amz-content-sha256"] = body_digest;
  if (!keys.session_token.empty()) request.headers["x-amz-security-token"] = keys.session_token;

  std::string headers, names;
  for (const auto& [name, value] : request.headers) {
    headers += name + ":" + value + "\n";
    names += (names.empty() ? "" : ";") + name;
  }
  const std::string path = EncodePath(request.path), query = EncodeQuery(request.query);
  const std::string canonical =
      fmt::format("{}\n{}\n{}\n{}\n{}\n{}", request.method, path, query, headers, names, body_digest);
  const std::string scope = fmt::format("{}/{}/s3/aws4_request", day, region);
  std::string key = "AWS4" + keys.secret;
  for (const std::string_view part :
       {std::string_view(day), std::string_view(region), std::string_view("s3"), std::string_view("aws4_request")}) {
    key = HmacSha256(key, part);
  }
  const std::string signature =
      HmacSha256(key, fmt::format("AWS4-HMAC-SHA256\n{}\n{}\n{}", time, scope, ToHex(Sha256Of(canonical))));
  request.headers["authorization"] = fmt::format("AWS4-HMAC-SHA256 Credential={}/{},SignedHeaders={},Signature={}",
                                                 keys.id, scope, names, ToHex(signature));
  return {std::move(request.method), query.empty() ? path : path + "?" + query,
          http::Headers(request.headers.begin(), request.headers.end()), request.body};
}

}  // namespace dynamo
