#include "common/admin/http_client.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <chrono>
#include <optional>

#include "common/base/small_file.h"
#include "common/base/text.h"
#include "common/http/curl_client.h"

namespace dynamo::admin {
namespace {

namespace asio = boost::asio;
using boost::system::error_code;
using std::chrono::milliseconds;

// Riak can be silent for minutes while it lists buckets.
constexpr milliseconds kListingSilenceMax = std::chrono::minutes(10);

Result<http::Headers> AuthorizationOf(const Credentials& with) {
  http::Headers headers;
  if (!with.token_file.empty()) {
    const auto token = ReadToken(with.token_file);
    if (!token) return Fail(token.error());
    headers.emplace_back("Authorization", "Bearer " + *token);
  }
  if (with.user.empty() || (!headers.empty() && !with.user_is_for_client_path)) return headers;
  const auto password = ReadPassword(with.password_file);
  if (!password) return Fail(password.error());
  headers.emplace_back(with.user_is_for_client_path ? "Client-Authorization" : "Authorization",
                       "Basic " + Base64Encode(with.user + ":" + *password));
  return headers;
}

// Empty if there is no path.
Result<std::string> ReadPem(const std::string& path) {
  if (path.empty()) return "";
  auto pem = ReadSmallFile(path);
  if (!pem) return Fail(pem.error().WithCode(Errc::kInvalidArgument));
  if (pem->empty()) return Fail(Errc::kInvalidArgument, path + " is empty");
  return pem;
}

Result<http::Options> TlsOptionsOf(const Credentials& with) {
  const auto authorities = ReadPem(with.ca_file);
  if (!authorities) return Fail(authorities.error());
  const auto certificate = ReadPem(with.certificate_file);
  if (!certificate) return Fail(certificate.error());
  const auto key = ReadPem(with.key_file);
  if (!key) return Fail(key.error());
  return http::Options{.authorities = *authorities,
                       .system_authorities = with.ca_file.empty(),
                       .certificate = *certificate,
                       .key = *key};
}

}  // namespace

struct HttpClient::State {
  Url server;
  Credentials with;
  http::Headers authorization;
  http::Client client;

  static Result<std::unique_ptr<State>> Make(const Endpoint& endpoint, milliseconds silence, std::string address) {
    const auto server = ParseAddress(endpoint.url);
    if (!server) return Fail(server.error());
    const auto authorization = AuthorizationOf(endpoint.with);
    if (!authorization) return Fail(authorization.error());
    auto options = server->tls ? TlsOptionsOf(endpoint.with) : http::Options();
    if (!options) return Fail(options.error());
    options->timeouts.connect = std::min<Duration>(options->timeouts.connect, silence);
    options->timeouts.silence = silence;
    options->timeouts.slow.reset();
    options->address = std::move(address);
    // A repeated PUT of an object would make a sibling.
    options->may_resend = false;
    return std::make_unique<State>(State{*server, endpoint.with, *authorization, {*server, *std::move(options)}});
  }

  Result<http::Answer> Send(http::Request request, const http::Client::OnPiece& on_piece, const http::Limits& limits) {
    request.headers.insert(request.headers.begin(), authorization.begin(), authorization.end());
    auto answer = client.Send(request, on_piece, limits);
    if (!answer) return Fail(WithAdvice(answer.error()));
    return answer;
  }

  Error WithAdvice(const Error& error) const {
    using Cause = http::NoAnswer::Cause;
    const auto* detail = error.As<http::NoAnswer>();
    if (detail == nullptr) return error;
    std::string why = detail->why;
    switch (detail->cause) {
      case Cause::kInvalidAuthorities: return {Errc::kInvalidArgument, fmt::format("{}: {}", with.ca_file, why)};
      case Cause::kInvalidCertificate:
        return {Errc::kInvalidArgument, fmt::format("{} with {}: {}", with.certificate_file, with.key_file, why)};
      case Cause::kHandshake:
      case Cause::kUntrustedServer:
        why += "; the port must have TLS, with a certificate of a trusted authority (--tls-ca)";
        break;
      case Cause::kOther: break;
    }
    // Another address of the host may have a certificate that is trusted.
    const Errc code = error.code == Errc::kTimeout ? Errc::kTimeout : Errc::kUnavailable;
    return {code, fmt::format("no response from {}: {}; check the address, and that the node is running", server.text(),
                              why)};
  }
};

Result<Url> ParseAddress(std::string_view text) {
  const std::string_view address = Trimmed(text);
  auto url = ParseUrl(address.find("://") == std::string_view::npos ? fmt::format("http://{}", address) : text);
  const bool open_ipv6 = url && url->host.find(':') != std::string::npos && address.find('[') == std::string_view::npos;
  if (url && (open_ipv6 || !url->path.empty())) {
    return Fail(Errc::kInvalidArgument,
                fmt::format("\"{}\" is no address; expected HOST:PORT, [IPV6]:PORT or the same with http://", text));
  }
  return url;
}

std::vector<std::string> AddressesOf(const Endpoint& endpoint) {
  const auto server = ParseAddress(endpoint.url);
  if (!server) return {};
  asio::io_context io;
  error_code error;
  std::vector<std::string> addresses;
  for (const auto& node : asio::ip::tcp::resolver(io).resolve(server->host, "", error)) {
    addresses.push_back(node.endpoint().address().to_string());
  }
  return addresses;
}

HttpClient::HttpClient(const Endpoint& endpoint, milliseconds silence, std::string address)
    : state_(State::Make(endpoint, silence, std::move(address))) {}
HttpClient::~HttpClient() = default;
HttpClient::HttpClient(HttpClient&&) noexcept = default;
HttpClient& HttpClient::operator=(HttpClient&&) noexcept = default;

Result<http::Answer> HttpClient::Send(const http::Request& request, const OnPiece& on_piece) {
  if (!state_) return Fail(state_.error());
  if (!on_piece) return (*state_)->Send(request, nullptr, {});
  const auto pass_on = [&on_piece](std::string_view piece) {
    on_piece(piece);
    return true;
  };
  return (*state_)->Send(request, pass_on, {.silence = kListingSilenceMax});
}

Result<http::Answer> HttpClient::SendWithin(const http::Request& request, milliseconds time_max, size_t bytes_max) {
  if (!state_) return Fail(state_.error());
  return (*state_)->Send(request, nullptr, {.time = time_max, .bytes = bytes_max});
}

Errc CodeOf(int status) {
  switch (status) {
    case 400: return Errc::kInvalidArgument;
    case 404: return Errc::kNotFound;
    case 409:
    case 412: return Errc::kConflict;
    case 413:
    case 414: return Errc::kTooLarge;
    case 422: return Errc::kTooManySiblings;
    case 501: return Errc::kUnsupported;
    case 503: return Errc::kUnavailable;
    // A proxy got no answer from the node, which may have got the request.
    case 502:
    case 504: return Errc::kTimeout;
    default: return Errc::kInternal;
  }
}

}  // namespace dynamo::admin
