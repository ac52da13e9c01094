#include "node/api/dynamodb/access/sessions.h"

#include <fmt/format.h>

#include <boost/algorithm/string/split.hpp>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/mac.h"
#include "common/base/text.h"

namespace dynamo::dynamodb {
namespace {

constexpr std::string_view kSessionFormat = "1";

std::string_view StartOfTag(const auto& tag, size_t bytes) {
  return {reinterpret_cast<const char*>(tag.data()), bytes};
}

}  // namespace

// Neither name can have a colon.
TemporaryCredentials CredentialsOf(const Session& session, const User& user) {
  const std::string text = fmt::format("{}:{}:{}:{}:{}", kSessionFormat, session.user, session.service_account,
                                       session.ends_at_seconds, session.nonce);
  const MacKey key(user.session_secret);
  // The lengths are those of AWS.
  return {.id = "ASIA" + ToHex(StartOfTag(key.SignInFull("id:" + text), 8)),
          .secret = Base64Encode(StartOfTag(key.SignInFull("secret:" + text), 30)),
          .session_token = Base64Encode(text)};
}

std::optional<Session> ParseSessionToken(std::string_view token) {
  constexpr size_t kTokenBytesMax = 4096, kParts = 5;
  if (token.size() > kTokenBytesMax) return std::nullopt;
  const std::string text = Base64Decode(token).value_or("");
  std::vector<std::string> parts;
  boost::split(parts, text, [](char c) { return c == ':'; });
  if (parts.size() != kParts || parts[0] != kSessionFormat) return std::nullopt;
  const std::optional<int64_t> ends_at = IntegerIn<int64_t>(parts[3]);
  const std::optional<uint32_t> nonce = IntegerIn<uint32_t>(parts[4]);
  if (!ends_at || !nonce) return std::nullopt;
  return Session{std::move(parts[1]), std::move(parts[2]), *ends_at, *nonce};
}

}  // namespace dynamo::dynamodb
