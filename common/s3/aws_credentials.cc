#include "common/s3/aws_credentials.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <boost/json/parse.hpp>
#include <ctime>
#include <filesystem>
#include <string_view>
#include <system_error>
#include <thread>
#include <utility>

#include "common/base/backoff.h"
#include "common/base/error_phrases.h"
#include "common/base/rfc3339.h"
#include "common/base/small_file.h"
#include "common/base/text.h"
#include "common/s3/xml_document.h"

namespace dynamo {
namespace {

constexpr std::chrono::seconds kRoleLifetime(3600);
constexpr std::chrono::minutes kRenewBefore(5);

// The beginnings of regions whose services have another domain than amazonaws.com.
constexpr std::array<std::pair<std::string_view, std::string_view>, 6> kDomains{{{"cn-", "amazonaws.com.cn"},
                                                                                 {"eusc-", "amazonaws.eu"},
                                                                                 {"us-iso-", "c2s.ic.gov"},
                                                                                 {"us-isob-", "sc2s.sgov.gov"},
                                                                                 {"eu-isoe-", "cloud.adc-e.uk"},
                                                                                 {"us-isof-", "csp.hci.ic.gov"}}};

bool MayPass(int status) { return status >= 500 || status == 429; }

// STS refuses a valid token while it cannot fetch the keys of the token's issuer. A wrong setup gets the same answer,
// so the tries end soon enough for people and the operator to see the error.
Result<http::Answer> SendToTokenService(AwsClient* service, const http::Request& request) {
  constexpr int kTokenTriesMax = 4;
  Backoff backoff(std::chrono::milliseconds(200), std::chrono::seconds(1));
  for (int attempt = 1;; ++attempt) {
    Result<http::Answer> answer = service->Send(request);
    if (!answer || attempt == kTokenTriesMax) return answer;
    if (XmlDocument(answer->body).Text("//Code") != "InvalidIdentityToken") return answer;
    std::this_thread::sleep_for(backoff.Next());
  }
}

std::string_view AdviceOnRole(std::string_view code) {
  if (code == "InvalidIdentityToken") return "check that IAM has the token's issuer as an identity provider";
  if (code == "ExpiredTokenException") return "check that the token is renewed";
  return "check the role's trust policy";
}

// `time`: such as 2026-01-31T12:00:00Z.
std::chrono::seconds LifetimeUntil(const std::string& time) {
  const std::optional<WallMicros> end = ParseRfc3339(time);
  if (!end) return kRoleLifetime;
  const auto end_seconds = static_cast<std::time_t>(*end / 1'000'000);
  return std::chrono::seconds(std::max<std::time_t>(end_seconds - std::time(nullptr), 0));
}

bool FileExists(const std::string& path) {
  std::error_code ignored;
  return std::filesystem::exists(path, ignored);
}

Result<AwsKeys> ReadKeys(const std::string& directory) {
  const Result<std::string> id = ReadToken(directory + "/access-key-id");
  if (!id) return Fail(id.error());
  const Result<std::string> secret = ReadToken(directory + "/secret-access-key");
  if (!secret) return Fail(secret.error());
  AwsKeys keys{*id, *secret, ""};
  const std::string token_file = directory + "/session-token";
  if (!FileExists(token_file)) return keys;
  const Result<std::string> token = ReadToken(token_file);
  if (!token) return Fail(token.error());
  keys.session_token = *token;
  return keys;
}

}  // namespace

std::string AwsDomain(const std::string& region) {
  const auto found = std::ranges::find_if(kDomains, [&](const auto& of) { return region.starts_with(of.first); });
  return std::string(found == kDomains.end() ? "amazonaws.com" : found->second);
}

AwsCredentials::AwsCredentials(std::string directory, std::string region, Environment environment,
                               AwsClientOptions options)
    : directory_(std::move(directory)),
      region_(std::move(region)),
      environment_(std::move(environment)),
      options_(std::move(options)) {}

std::string AwsCredentials::FirstVariable(const Environment& environment, std::initializer_list<const char*> names) {
  for (const char* name : names) {
    if (std::string value = environment(name).value_or(""); !value.empty()) return value;
  }
  return "";
}

Status AwsCredentials::Check() const {
  const bool any = (!directory_.empty() && FileExists(directory_ + "/access-key-id")) ||
                   !FirstVariable(environment_, {"AWS_ACCESS_KEY_ID", "AWS_WEB_IDENTITY_TOKEN_FILE",
                                                 "AWS_CONTAINER_CREDENTIALS_FULL_URI"})
                        .empty();
  if (any) return {};
  return Fail(
      Errc::kInvalidArgument,
      std::string(phrase::kNoS3Credentials) +
          ": set backup-credentials-folder to a directory with the files "
          "access-key-id and secret-access-key, or set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY; on EKS, give the "
          "nodes' service account a role");
}

// The files may be changed one after the other meanwhile.
Result<AwsKeys> AwsCredentials::ReadDirectory() const {
  Result<AwsKeys> keys = ReadKeys(directory_);
  for (int i = 0; i < 3; ++i) {
    Result<AwsKeys> again = ReadKeys(directory_);
    if (again == keys) break;
    keys = std::move(again);
  }
  return keys;
}

Result<AwsKeys> AwsCredentials::Get() {
  if (Status any = Check(); !any) return Fail(std::move(any.error()));
  if (!directory_.empty() && FileExists(directory_ + "/access-key-id")) return ReadDirectory();
  AwsKeys keys{Variable("AWS_ACCESS_KEY_ID"), Variable("AWS_SECRET_ACCESS_KEY"), Variable("AWS_SESSION_TOKEN")};
  if (!keys.id.empty()) return keys;
  const std::lock_guard lock(mutex_);
  return Borrow();
}

bool AwsCredentials::Renew(const AwsKeys& refused) {
  {
    const std::lock_guard lock(mutex_);
    if (borrowed_ == refused) renew_at_ = expires_at_ = Time();
  }
  const Result<AwsKeys> keys = Get();
  return keys && *keys != refused;
}

Result<AwsKeys> AwsCredentials::Borrow() {
  const Time now = std::chrono::steady_clock::now();
  if (now < renew_at_) return borrowed_;
  Result<Loan> loan = Variable("AWS_WEB_IDENTITY_TOKEN_FILE").empty() ? AskContainer() : AskTokenService();
  if (!loan) return now < expires_at_ ? Result<AwsKeys>(borrowed_) : Fail(std::move(loan.error()));
  borrowed_ = std::move(loan->keys);
  expires_at_ = now + loan->lifetime;
  renew_at_ = expires_at_ - kRenewBefore;
  return borrowed_;
}

// The keys of any region's STS hold for all buckets, and a private network may reach only the STS of its own region.
Result<Url> AwsCredentials::TokenServiceUrl() const {
  const std::string endpoint = FirstVariable(environment_, {"AWS_ENDPOINT_URL_STS", "AWS_ENDPOINT_URL"});
  if (!endpoint.empty()) return ParseUrl(endpoint);
  std::string region = FirstVariable(environment_, {"AWS_REGION", "AWS_DEFAULT_REGION"});
  if (region.empty()) region = region_;
  return ParseUrl(fmt::format("https://sts.{}.{}", region, AwsDomain(region)));
}

Result<AwsCredentials::Loan> AwsCredentials::AskTokenService() const {
  const std::string role = Variable("AWS_ROLE_ARN");
  if (role.empty()) return Fail(Errc::kInvalidArgument, "AWS_WEB_IDENTITY_TOKEN_FILE is set, but AWS_ROLE_ARN is not");
  const Result<std::string> token = ReadToken(Variable("AWS_WEB_IDENTITY_TOKEN_FILE"));
  if (!token) return Fail(token.error());
  const Result<Url> url = TokenServiceUrl();
  if (!url) return Fail(url.error());

  const std::string session = Variable("AWS_ROLE_SESSION_NAME");
  const std::string form = fmt::format(
      "Action=AssumeRoleWithWebIdentity&Version=2011-06-15&DurationSeconds={}&RoleArn={}&RoleSessionName={}"
      "&WebIdentityToken={}",
      kRoleLifetime.count(), PercentEncode(role), PercentEncode(session.empty() ? "dynamo-backup" : session),
      PercentEncode(*token));
  const http::Request request{"POST", url->path + "/", {{"Content-Type", "application/x-www-form-urlencoded"}}, form};
  AwsClient service(*url, options_);
  const Result<http::Answer> answer = SendToTokenService(&service, request);
  if (!answer) return Fail(answer.error());
  const XmlDocument document(answer->body);
  AwsKeys keys{document.Text("//AccessKeyId"), document.Text("//SecretAccessKey"), document.Text("//SessionToken")};
  if (answer->ok() && !keys.id.empty()) return Loan{std::move(keys), kRoleLifetime};
  const std::string code = document.Text("//Code");
  // The server's own message may repeat the token.
  const std::string refusal =
      fmt::format("{} does not give the role {} to the holder of the token in {}: {} (HTTP {})", url->text(), role,
                  Variable("AWS_WEB_IDENTITY_TOKEN_FILE"), code, answer->status);
  if (MayPass(answer->status) || code == "IDPCommunicationError" || code.starts_with("Throttling")) {
    return Fail(Errc::kUnavailable, refusal);
  }
  return Fail(Errc::kStorage, fmt::format("{}; {}", refusal, AdviceOnRole(code)));
}

Result<AwsCredentials::Loan> AwsCredentials::AskContainer() const {
  const Result<Url> url = ParseUrl(Variable("AWS_CONTAINER_CREDENTIALS_FULL_URI"));
  if (!url) return Fail(Errc::kInvalidArgument, "AWS_CONTAINER_CREDENTIALS_FULL_URI: " + url.error().message);
  http::Request request{"GET", url->path.empty() ? "/" : url->path, {}, ""};
  std::string token = Variable("AWS_CONTAINER_AUTHORIZATION_TOKEN");
  if (const std::string file = Variable("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"); !file.empty()) {
    Result<std::string> read = ReadToken(file);
    if (!read) return Fail(std::move(read.error()));
    token = std::move(*read);
  }
  if (!token.empty()) request.headers.emplace_back("Authorization", std::move(token));
  AwsClientOptions direct = options_;
  direct.proxy = false;  // The address belongs to this host.
  const Result<http::Answer> answer = AwsClient(*url, std::move(direct)).Send(request);
  if (!answer) return Fail(answer.error());
  if (!answer->ok()) {
    return Fail(MayPass(answer->status) ? Errc::kUnavailable : Errc::kStorage,
                fmt::format("{} gives no credentials: HTTP {}; check the role of the service account", url->text(),
                            answer->status));
  }
  boost::system::error_code error;
  const boost::json::value parsed = boost::json::parse(answer->body, error);
  const auto text = [&parsed](const char* name) {
    const boost::json::value* value = parsed.is_object() ? parsed.get_object().if_contains(name) : nullptr;
    return value != nullptr && value->is_string() ? std::string(value->get_string()) : "";
  };
  AwsKeys keys{text("AccessKeyId"), text("SecretAccessKey"), text("Token")};
  if (keys.id.empty() || keys.secret.empty()) {
    return Fail(Errc::kStorage, fmt::format("{} gives no credentials: the answer has none", url->text()));
  }
  return Loan{std::move(keys), LifetimeUntil(text("Expiration"))};
}

}  // namespace dynamo
