#include "node/api/dynamodb/access/signatures.h"

#include <fmt/chrono.h>

#include <ctime>

#include "common/aws/aws_signature.h"
#include "common/base/text.h"
#include "node/api/auth/client_auth.h"
#include "node/api/dynamodb/errors.h"
#include "node/api/dynamodb/operations/other_services.h"

namespace dynamo::dynamodb {
namespace {

constexpr std::time_t kSkewSecondsMax = 15 * 60;
constexpr size_t kScopeBytesMax = 128, kDayBytes = 8;

// Removes and returns all before the separator.
std::string_view TakePart(std::string_view* text, char separator) {
  const std::string_view part = text->substr(0, text->find(separator));
  text->remove_prefix(std::min(text->size(), part.size() + 1));
  return part;
}

bool IsRegionName(std::string_view name) {
  return !name.empty() && name.size() <= kScopeBytesMax &&
         std::ranges::all_of(name, [](char c) { return c > ' ' && c <= '~' && c != ':'; });
}

struct Authorization {
  std::string_view key_id, scope, region, signed_headers, signature;
};

Authorization ParseAuthorization(std::string_view header) {
  Authorization parsed;
  if (TakePart(&header, ' ') != "AWS4-HMAC-SHA256") return parsed;
  while (!header.empty()) {
    std::string_view value = TrimAscii(TakePart(&header, ','));
    const std::string_view name = TakePart(&value, '=');
    if (name == "SignedHeaders") parsed.signed_headers = value;
    if (name == "Signature") parsed.signature = value;
    if (name != "Credential") continue;
    parsed.key_id = TakePart(&value, '/');
    parsed.scope = value.substr(0, kScopeBytesMax);
    TakePart(&value, '/');
    parsed.region = TakePart(&value, '/');
  }
  return parsed;
}

Status CheckTimeAndScope(std::string_view time, std::string_view scope, std::string_view service, std::time_t now) {
  std::tm parts{};
  const std::string text(time);
  const char* const end = strptime(text.c_str(), "%Y%m%dT%H%M%SZ", &parts);
  if (end == nullptr || *end != '\0')
    return Refuse("IncompleteSignatureException", "The header X-Amz-Date must have the form 20270101T000000Z");
  if (const std::time_t signed_at = timegm(&parts); std::abs(signed_at - now) > kSkewSecondsMax) {
    return Refuse("InvalidSignatureException",
                  fmt::format("Signature {}: {} is more than 15 min. from {:%Y%m%dT%H%M%SZ}",
                              signed_at < now ? "expired" : "not yet current", time, fmt::gmtime(now)));
  }
  constexpr std::string_view kEnd = "/aws4_request";
  if (scope.starts_with(time.substr(0, kDayBytes)) && scope.ends_with(kEnd)) {
    scope.remove_suffix(kEnd.size());
    if (scope.substr(scope.rfind('/') + 1) == service) return {};
  }
  return Refuse(
      "InvalidSignatureException",
      fmt::format("Credential should be scoped to the date of the request and to the service '{}'.", service));
}

void AppendCanonicalHeader(const HttpRequest& request, std::string_view name, std::string* out) {
  out->append(name) += ':';
  const auto [first, end] = request.equal_range(name);
  for (auto field = first; field != end; ++field) {
    if (field != first) *out += ',';
    const auto begin = static_cast<std::ptrdiff_t>(out->size());
    *out += std::string_view(field->value());
    std::replace(out->begin() + begin, out->end(), '\t', ' ');
    const auto are_spaces = [](char a, char b) { return a == ' ' && b == ' '; };
    out->erase(std::unique(out->begin() + begin, out->end(), are_spaces), out->end());
  }
  *out += '\n';
}

// Without the hash of the body.
Result<std::string> CanonicalHead(const HttpRequest& request, std::string_view signed_headers,
                                  std::string_view service) {
  std::string_view query = request.target();
  const std::string path = EncodeAwsPath(TakePart(&query, '?'));
  constexpr size_t kUsualBytes = 512;
  std::string canonical;
  canonical.reserve(kUsualBytes);
  for (const std::string_view line : {std::string_view(request.method_string()), std::string_view(path), query})
    canonical.append(line) += '\n';
  int needed = 0;
  std::string_view last;
  for (std::string_view rest = signed_headers; !rest.empty();) {
    const std::string_view name = TakePart(&rest, ';');
    // A long header that is named many times would make a huge text.
    if (name <= last || std::ranges::any_of(name, [](char c) { return c >= 'A' && c <= 'Z'; }))
      return Refuse("IncompleteSignatureException", "SignedHeaders must be sorted, and in lower case");
    last = name;
    needed += name == "host" || name == "x-amz-date" || name == "x-amz-target";
    AppendCanonicalHeader(request, name, &canonical);
  }
  // STS has its operation in the body.
  if (needed != (service == "sts" ? 2 : 3))
    return Refuse("IncompleteSignatureException", "SignedHeaders must have host, x-amz-date and x-amz-target");
  return std::move((canonical += '\n').append(signed_headers) += '\n');
}

}  // namespace

const MacKey& Signatures::Signer::SigningKey(std::string_view scope) {
  constexpr size_t kScopesMax = 8;
  if (const auto known = signing_keys.find(scope); known != signing_keys.end()) return known->second;
  if (signing_keys.size() >= kScopesMax) signing_keys.clear();
  return signing_keys.emplace(scope, AwsSigningKey(secret, scope)).first->second;
}

std::optional<Signatures::Signer> Signatures::NewSigner(std::string_view key_id, std::string_view session_token) const {
  if (const User* const user = users_->FindByAccessKey(key_id))
    return Signer{user, user->access_keys.find(key_id)->second, FingerprintOf(key_id)};
  std::optional<Session> session = ParseSessionToken(session_token);
  const User* const user = session ? users_->Find(session->user) : nullptr;
  if (user == nullptr || !user->service_accounts.contains(session->service_account)) return std::nullopt;
  TemporaryCredentials keys = CredentialsOf(*session, *user);
  if (!SameSecret(keys.id, key_id)) return std::nullopt;
  return Signer{user, std::move(keys.secret), FingerprintOf(key_id), std::move(keys.session_token),
                std::make_shared<const Session>(*std::move(session))};
}

Signatures::Signer* Signatures::FindSigner(std::string_view key_id, const HttpRequest& request) {
  constexpr std::string_view kTokenHeader = "x-amz-security-token";
  if (auto users = env_->auth->users(); users != users_) {
    signers_.clear();
    users_ = std::move(users);
  }
  auto known = signers_.find(key_id);
  if (known == signers_.end()) {
    std::optional<Signer> found = NewSigner(key_id, request[kTokenHeader]);
    if (!found) return nullptr;
    if (signers_.size() >= kSignersMax) signers_.clear();
    known = signers_.emplace(key_id, *std::move(found)).first;
  }
  Signer& signer = known->second;
  return signer.session == nullptr || signer.session_token == std::string_view(request[kTokenHeader]) ? &signer
                                                                                                      : nullptr;
}

std::string_view Signatures::KeyIdOf(const HttpRequest& request) {
  return ParseAuthorization(request[boost::beast::http::field::authorization]).key_id;
}

Result<Caller> Signatures::Verify(const HttpRequest& request, bool has_body, Requester requester) {
  const std::string_view header = request[boost::beast::http::field::authorization];
  const Authorization given = ParseAuthorization(header);
  Caller caller{.host = ReplaceInvalidUtf8(std::string(request[boost::beast::http::field::host])),
                .requester = std::move(requester)};
  if (IsRegionName(given.region)) caller.region = given.region;
  if (env_->auth == nullptr) return caller;
  Signer* const signer = FindSigner(given.key_id, request);
  if (signer == nullptr && env_->auth->is_closing()) return caller;
  if (header.empty()) {
    const bool is_presigned = std::string_view(request.target()).find("X-Amz-Signature=") != std::string_view::npos;
    return Refuse("MissingAuthenticationTokenException",
                  is_presigned ? "Presigned requests are not supported; sign with the header Authorization"
                               : "Request is missing Authentication Token");
  }
  if (given.scope.empty() || given.signature.empty())
    return Refuse("IncompleteSignatureException",
                  "The header Authorization must have AWS4-HMAC-SHA256 with Credential, SignedHeaders and Signature");
  if (signer == nullptr)
    return Refuse("UnrecognizedClientException", "The security token included in the request is invalid.");
  const std::string_view time = request["x-amz-date"];
  const auto now = static_cast<std::time_t>(env_->redis->CorrectedWallTime() / 1'000'000);
  if (signer->session != nullptr && signer->session->ends_at_seconds <= now)
    return Refuse("ExpiredTokenException", "The security token included in the request is expired");
  caller.user = {users_, signer->user};
  caller.session = signer->session;
  caller.requester.user = signer->user->name;
  caller.requester.key = signer->fingerprint;
  const std::string_view service = ServiceOf(request);
  if (Status current = CheckTimeAndScope(time, given.scope, service, now); !current)
    return Fail(std::move(current.error()));
  Result<std::string> canonical = CanonicalHead(request, given.signed_headers, service);
  if (!canonical) return Fail(std::move(canonical.error()));
  if (!has_body) return caller;

  const MacKey& key = signer->SigningKey(given.scope);
  *canonical += ToHex(Sha256Of(request.body()));
  if (SameSecret(AwsSignature(key, time, given.scope, *canonical), given.signature)) return caller;
  // Some libraries leave the port out of the signed host.
  const size_t end = canonical->find('\n', canonical->find("\nhost:") + 1),
               port = canonical->find_last_not_of("0123456789", end - 1);
  if ((*canonical)[port] == ':') {
    canonical->erase(port, end - port);
    if (SameSecret(AwsSignature(key, time, given.scope, *canonical), given.signature)) return caller;
  }
  return Refuse("InvalidSignatureException",
                "The request signature we calculated does not match the signature you provided. Check your AWS Secret "
                "Access Key and signing method. A proxy must pass the header Host on unchanged.");
}

}  // namespace dynamo::dynamodb
