#include "common/aws/aws_signature.h"

#include <fmt/chrono.h>
#include <fmt/compile.h>
#include <fmt/format.h>
#include <openssl/evp.h>

#include <algorithm>
#include <array>
#include <utility>

#include "common/base/bytes.h"
#include "common/base/check.h"
#include "common/base/text.h"

namespace dynamo {
namespace {

std::string HmacSha256(const MacKey& key, std::string_view data) {
  const auto tag = key.SignInFull(data);
  return {tag.begin(), tag.end()};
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
  // EVP_sha256() would look the algorithm up at each use, which takes longer than a short text.
  static const EVP_MD* const kSha256 = EVP_MD_fetch(nullptr, "SHA256", nullptr);
  std::array<unsigned char, EVP_MAX_MD_SIZE> digest;
  unsigned size = 0;
  DYNAMO_CHECK(EVP_Digest(data.data(), data.size(), digest.data(), &size, kSha256, nullptr) == 1);
  return {reinterpret_cast<const char*>(digest.data()), size};
}

std::string EncodeAwsPath(std::string_view path) {
  std::string encoded;
  for (size_t begin = 0; begin <= path.size();) {
    const size_t end = std::min(path.find('/', begin), path.size());
    if (begin > 0) encoded += '/';
    encoded += PercentEncode(path.substr(begin, end - begin));
    begin = end + 1;
  }
  return encoded;
}

MacKey AwsSigningKey(const std::string& secret, std::string_view scope) {
  MacKey key("AWS4" + secret);
  for (size_t begin = 0; begin <= scope.size();) {
    const size_t end = std::min(scope.find('/', begin), scope.size());
    key = MacKey(HmacSha256(key, scope.substr(begin, end - begin)));
    begin = end + 1;
  }
  return key;
}

std::string AwsSignature(const MacKey& key, std::string_view time, std::string_view scope,
                         std::string_view canonical_request) {
  const std::string digest = ToHex(Sha256Of(canonical_request));
  return ToHex(HmacSha256(key, fmt::format(FMT_COMPILE("AWS4-HMAC-SHA256\n{}\n{}\n{}"), time, scope, digest)));
}

http::Request SignForAws(std::string_view service, const AwsKeys& keys, const std::string& region, std::time_t now,
                         AwsRequest request) {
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
  const std::string path = EncodeAwsPath(request.path), query = EncodeQuery(request.query);
  const std::string canonical =
      fmt::format("{}\n{}\n{}\n{}\n{}\n{}", request.method, path, query, headers, names, body_digest);
  const std::string scope = fmt::format("{}/{}/{}/aws4_request", day, region, service);
  const std::string signature = AwsSignature(AwsSigningKey(keys.secret, scope), time, scope, canonical);
  request.headers["authorization"] =
      fmt::format("AWS4-HMAC-SHA256 Credential={}/{},SignedHeaders={},Signature={}", keys.id, scope, names, signature);
  return {std::move(request.method), query.empty() ? path : path + "?" + query,
          http::Headers(request.headers.begin(), request.headers.end()), request.body};
}

}  // namespace dynamo
