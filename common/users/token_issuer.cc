#include "common/users/token_issuer.h"

#include <cjose/cjose.h>
#include <fmt/format.h>
#include <openssl/err.h>

#include <algorithm>
#include <boost/json/parse.hpp>
#include <boost/json/value.hpp>
#include <memory>
#include <optional>

namespace dynamo {
namespace {

namespace json = boost::json;

using WebKey = std::unique_ptr<cjose_jwk_t, decltype(&cjose_jwk_release)>;
using SignedToken = std::unique_ptr<cjose_jws_t, decltype(&cjose_jws_release)>;

constexpr size_t kTokenBytesMax = 20'000;  // As at AWS.
// The clock of the API server may be ahead of the node's.
constexpr int64_t kEarlySecondsMax = 300;
// Those that Kubernetes signs with. With "none" or a shared secret, a client could sign its own token.
constexpr std::string_view kTokenAlgorithms[] = {"RS256", "ES256", "ES384", "ES512"};
constexpr std::string_view kSubjectPrefix = "system:serviceaccount:";

tl::unexpected<Error> InvalidToken(std::string why) { return Fail(Errc::kInvalidArgument, std::move(why)); }

WebKey ImportKey(std::string_view text) {
  return {cjose_jwk_import(text.data(), text.size(), nullptr), cjose_jwk_release};
}

// A verification changes the token's state, so each has a token of its own.
SignedToken ImportToken(std::string_view text) {
  return {cjose_jws_import(text.data(), text.size(), nullptr), cjose_jws_release};
}

Status CheckAlgorithm(std::string_view text) {
  const SignedToken token = ImportToken(text);
  if (token == nullptr) return InvalidToken("The token is no signed JSON Web Token");
  const char* const algorithm = cjose_header_get(cjose_jws_get_protected(token.get()), CJOSE_HDR_ALG, nullptr);
  if (algorithm != nullptr && std::ranges::count(kTokenAlgorithms, std::string_view(algorithm)) > 0) return {};
  return InvalidToken("The token must be signed with RS256, ES256, ES384 or ES512");
}

// nullopt: the signature is not of this key.
std::optional<std::string> PayloadIfSignedBy(std::string_view key_text, std::string_view text) {
  const WebKey key = ImportKey(key_text);
  const SignedToken token = ImportToken(text);
  uint8_t* payload = nullptr;
  size_t size = 0;
  const bool is_signed = cjose_jws_verify(token.get(), key.get(), nullptr) &&
                         cjose_jws_get_plaintext(token.get(), &payload, &size, nullptr);
  // The next call of TLS on this thread would take a remaining error for its own.
  ERR_clear_error();
  if (!is_signed) return std::nullopt;
  return std::string(reinterpret_cast<const char*>(payload), size);
}

Result<json::value> SignedClaimsOf(const TokenIssuer& issuer, std::string_view token) {
  for (const std::string& key : issuer.keys) {
    const std::optional<std::string> payload = PayloadIfSignedBy(key, token);
    if (!payload) continue;
    boost::system::error_code error;
    json::value claims = json::parse(*payload, error);
    if (error) return InvalidToken("The claims of the token are not JSON");
    return claims;
  }
  return InvalidToken(fmt::format("The token is not signed with a key of the issuer {}", issuer.issuer));
}

// `pointer`: as in RFC 6901.
const json::value* ClaimAt(const json::value& claims, std::string_view pointer) {
  boost::system::error_code ignored;
  return claims.find_pointer(pointer, ignored);
}

std::string_view TextClaim(const json::value& claims, std::string_view pointer) {
  const json::value* const claim = ClaimAt(claims, pointer);
  return claim != nullptr && claim->is_string() ? std::string_view(claim->get_string()) : "";
}

std::optional<double> TimeClaim(const json::value& claims, std::string_view pointer) {
  const json::value* const claim = ClaimAt(claims, pointer);
  return claim != nullptr && claim->is_number() ? std::optional(claim->to_number<double>()) : std::nullopt;
}

bool IsForAudience(const json::value& claims, const std::string& audience) {
  const json::value* const claim = ClaimAt(claims, "/aud");
  if (claim == nullptr || !claim->is_array()) return TextClaim(claims, "/aud") == audience;
  return std::ranges::count(claim->get_array(), json::value(audience)) > 0;
}

Status CheckTimes(const json::value& claims, int64_t now_seconds) {
  const std::optional<double> expiry = TimeClaim(claims, "/exp");
  if (!expiry) return InvalidToken("The token has no expiry; use a projected token of the service account");
  if (*expiry <= static_cast<double>(now_seconds)) return Fail(Errc::kTimeout, "The token has expired");
  if (TimeClaim(claims, "/nbf").value_or(0) > static_cast<double>(now_seconds + kEarlySecondsMax))
    return InvalidToken("The token is not valid yet; compare the clocks of the node and of the issuer");
  return {};
}

}  // namespace

Status CheckTokenKey(std::string_view json_web_key) {
  const WebKey key = ImportKey(json_web_key);
  ERR_clear_error();
  if (key != nullptr && cjose_jwk_get_kty(key.get(), nullptr) != CJOSE_JWK_KTY_OCT) return {};
  return Fail(Errc::kInvalidArgument, "expected a JSON Web Key of the type RSA or EC, as /openid/v1/jwks lists it");
}

Result<TokenHolder> VerifyToken(const TokenIssuer& issuer, std::string_view token, int64_t now_seconds) {
  if (token.size() > kTokenBytesMax) return InvalidToken("The token has more than 20,000 bytes");
  if (Status known = CheckAlgorithm(token); !known) return Fail(std::move(known.error()));
  const Result<json::value> claims = SignedClaimsOf(issuer, token);
  if (!claims) return Fail(claims.error());
  if (TextClaim(*claims, "/iss") != issuer.issuer)
    return InvalidToken(fmt::format("The issuer of the token must be {}", issuer.issuer));
  if (!IsForAudience(*claims, issuer.audience))
    return InvalidToken(fmt::format("The audience of the token must be {}", issuer.audience));
  if (Status current = CheckTimes(*claims, now_seconds); !current) return Fail(std::move(current.error()));

  const std::string_view subject = TextClaim(*claims, "/sub");
  if (!subject.starts_with(kSubjectPrefix)) return InvalidToken("The subject of the token is no service account");
  std::string account(subject.substr(kSubjectPrefix.size()));
  std::ranges::replace(account, ':', '/');
  return TokenHolder{std::move(account), std::string(TextClaim(*claims, "/kubernetes.io/pod/name"))};
}

}  // namespace dynamo
