#include "node/api/dynamodb/access/token_service.h"

#include <fmt/chrono.h>

#include <algorithm>
#include <boost/algorithm/string/replace.hpp>
#include <utility>

#include "common/aws/aws_account.h"
#include "common/base/text.h"
#include "node/api/auth/client_auth.h"
#include "node/api/dynamodb/access/sessions.h"
#include "node/api/dynamodb/errors.h"

namespace dynamo::dynamodb {
namespace {

constexpr std::string_view kStsNamespace = "https://sts.amazonaws.com/doc/2011-06-15/";
constexpr int64_t kDurationSecondsMin = 900, kLeewaySecondsMax = 60;

std::string XmlElement(std::string_view name, std::string_view text) {
  std::string escaped = ReplaceInvalidUtf8(std::string(text));
  boost::replace_all(escaped, "&", "&amp;");
  boost::replace_all(escaped, "<", "&lt;");
  boost::replace_all(escaped, ">", "&gt;");
  return fmt::format("<{0}>{1}</{0}>", name, escaped);
}

std::string StsAnswer(std::string_view action, std::string_view elements) {
  return fmt::format(R"(<{0}Response xmlns="{1}"><{0}Result>{2}</{0}Result></{0}Response>)", action, kStsNamespace,
                     elements);
}

// The service account stands in the place of the session's name.
std::string ArnOfSession(std::string_view user, std::string service_account) {
  std::ranges::replace(service_account, '/', '.');
  return fmt::format("arn:aws:sts::{}:assumed-role/{}/{}", kAwsAccount, user, service_account);
}

Result<std::string> UserOfRole(std::string_view arn) {
  const std::string prefix = fmt::format("arn:aws:iam::{}:role/", kAwsAccount);
  if (!arn.starts_with(prefix)) return Refuse("ValidationError", fmt::format("RoleArn must be {}USER", prefix));
  return std::string(arn.substr(prefix.size()));
}

// A client may ask for less time than the node gives, and gets no more if it asks for more.
Result<int64_t> SecondsOfSession(const StsForm& form, const TokenIssuer& issuer) {
  const std::string asked = form["DurationSeconds"];
  if (asked.empty()) return issuer.session_seconds;
  const int64_t seconds = IntegerIn<int64_t>(asked).value_or(0);
  if (seconds < kDurationSecondsMin) return Refuse("ValidationError", "DurationSeconds must be at least 900");
  return std::min(seconds, issuer.session_seconds);
}

// What is known of a login so far, for its audit line.
struct LoginAttempt {
  TokenHolder holder;
  std::string user, key;
};

Result<const User*> AuthenticateByToken(const Users& users, const StsForm& form, int64_t now_seconds,
                                        LoginAttempt* attempt) {
  Result<TokenHolder> holder = VerifyToken(*users.token_issuer(), Trimmed(form["WebIdentityToken"]), now_seconds);
  if (!holder)
    return Refuse(holder.error().code == Errc::kTimeout ? "ExpiredTokenException" : "InvalidIdentityToken",
                  holder.error().message);
  attempt->holder = *std::move(holder);
  const Result<std::string> name = UserOfRole(form["RoleArn"]);
  if (!name) return Fail(name.error());
  const User* const user = users.Find(*name);
  if (user != nullptr) attempt->user = user->name;
  if (user != nullptr && user->service_accounts.contains(attempt->holder.service_account)) return user;
  return Refuse("AccessDenied",
                fmt::format("Not authorized to perform sts:AssumeRoleWithWebIdentity: the role is no user "
                            "with the service account {}",
                            attempt->holder.service_account));
}

Result<std::string> LogIn(const ApiEnv& env, const StsForm& form, bool has_tls, LoginAttempt* attempt) {
  const std::shared_ptr<const Users> users = env.auth != nullptr ? env.auth->users() : nullptr;
  if (users == nullptr || !users->token_issuer())
    return Refuse("InvalidIdentityToken", "No user of this node has a service account with a token_issuer");
  if (!has_tls && !env.auth->allows_plaintext())
    return Refuse("AccessDenied", "A token needs TLS: the address of STS must begin with https");
  // The credentials would allow more than the client expects.
  if (form.HasValueWithPrefix("Policy"))
    return Refuse("ValidationError", "Session policies are not supported; log in as a user with fewer grants");
  const Result<int64_t> seconds = SecondsOfSession(form, *users->token_issuer());
  if (!seconds) return Fail(seconds.error());
  const auto now = static_cast<int64_t>(env.redis->CorrectedWallTime() / 1'000'000);
  const Result<const User*> user = AuthenticateByToken(*users, form, now, attempt);
  if (!user) return Fail(user.error());

  // Some SDKs use credentials up to the moment of their expiry, by a clock of their own.
  const int64_t expiry = now + *seconds;
  const int64_t leeway = std::min(*seconds, kLeewaySecondsMax);
  const std::string& account = attempt->holder.service_account;
  const auto nonce = static_cast<uint32_t>(env.random->rng().Next());
  const TemporaryCredentials keys = CredentialsOf({(*user)->name, account, expiry + leeway, nonce}, **user);
  attempt->key = FingerprintOf(keys.id);
  const std::string credentials = XmlElement("AccessKeyId", keys.id) + XmlElement("SecretAccessKey", keys.secret) +
                                  XmlElement("SessionToken", keys.session_token) +
                                  XmlElement("Expiration", fmt::format("{:%Y-%m-%dT%H:%M:%SZ}", fmt::gmtime(expiry)));
  const std::string role =
      XmlElement("Arn", ArnOfSession((*user)->name, account)) + XmlElement("AssumedRoleId", (*user)->name);
  return StsAnswer(
      "AssumeRoleWithWebIdentity",
      fmt::format("<Credentials>{}</Credentials><AssumedRoleUser>{}</AssumedRoleUser>", credentials, role));
}

}  // namespace

StsForm::StsForm(std::string_view body) {
  constexpr size_t kFormBytesMax = 64u << 10, kFieldsMax = 64;
  if (body.size() > kFormBytesMax || std::cmp_greater(std::ranges::count(body, '&'), kFieldsMax)) return;
  while (!body.empty()) {
    const std::string_view field = body.substr(0, body.find('&'));
    body.remove_prefix(std::min(body.size(), field.size() + 1));
    const size_t sign = field.find('=');
    if (sign != field.npos && sign + 1 < field.size())
      fields_.emplace(PercentDecode(field.substr(0, sign)), PercentDecode(field.substr(sign + 1)));
  }
}

std::string StsForm::operator[](std::string_view name) const {
  const auto found = fields_.find(name);
  return found != fields_.end() ? found->second : "";
}

bool StsForm::HasValueWithPrefix(std::string_view prefix) const {
  const auto first = fields_.lower_bound(prefix);
  return first != fields_.end() && first->first.starts_with(prefix);
}

Result<std::string> AssumeRoleWithWebIdentity(const ApiEnv& env, const StsForm& form, Requester requester,
                                              bool has_tls) {
  LoginAttempt attempt;
  Result<std::string> answer = LogIn(env, form, has_tls, &attempt);
  if (!answer && env.auth != nullptr) env.auth->CountFailure(ClientAuth::Api::kDynamodb);
  if (env.audit == nullptr) return answer;
  requester.user = attempt.user;
  requester.key = attempt.key;
  const std::string fields =
      AuditField("service_account", attempt.holder.service_account) + AuditField("pod", attempt.holder.pod);
  if (answer) {
    env.audit->RecordLogin(requester, "AssumeRoleWithWebIdentity", fields);
  } else {
    env.audit->RecordFailedLogin(requester, fields + AuditField("error", answer.error().message));
  }
  return answer;
}

Result<std::string> GetCallerIdentity(const StsForm& form, const Caller& caller) {
  if (form["Action"] != "GetCallerIdentity") {
    return Refuse(
        "InvalidAction",
        "A request of DynamoDB needs the header X-Amz-Target; of STS, the store has only GetCallerIdentity and "
        "AssumeRoleWithWebIdentity");
  }
  std::string arn = fmt::format("arn:aws:iam::{}:root", kAwsAccount);
  if (caller.user != nullptr) arn = fmt::format("arn:aws:iam::{}:user/{}", kAwsAccount, caller.user->name);
  if (caller.session != nullptr) arn = ArnOfSession(caller.session->user, caller.session->service_account);
  const std::string_view id = caller.user != nullptr ? std::string_view(caller.user->name) : kAwsAccount;
  return StsAnswer("GetCallerIdentity",
                   XmlElement("Arn", arn) + XmlElement("UserId", id) + XmlElement("Account", kAwsAccount));
}

std::string ErrorXml(const Error& error) {
  return fmt::format(R"(<ErrorResponse xmlns="{}"><Error><Type>Sender</Type>{}{}</Error></ErrorResponse>)",
                     kStsNamespace, XmlElement("Code", TypeOf(error)), XmlElement("Message", error.message));
}

}  // namespace dynamo::dynamodb
