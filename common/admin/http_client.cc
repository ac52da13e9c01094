#include "common/admin/http_client.h"

#include <fmt/format.h>

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/ssl/error.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>
#include <boost/none.hpp>
#include <chrono>
#include <exception>
#include <optional>

#include "common/admin/blocking_connection.h"
#include "common/base/small_file.h"
#include "common/base/text.h"

namespace dynamo::admin {
namespace {

namespace asio = boost::asio;
namespace beast = boost::beast;
using boost::system::error_code;
using std::chrono::milliseconds;
using Parser = beast::http::response_parser<beast::http::string_body>;

// Riak can be silent for minutes while it lists buckets.
constexpr milliseconds kListingSilenceMax = std::chrono::minutes(10);
constexpr uint32_t kHeaderBytesMax = 8u << 20;

// The lines of the header.
Result<std::string> AuthorizationOf(const Credentials& with) {
  std::string lines;
  if (!with.token_file.empty()) {
    const auto token = ReadToken(with.token_file);
    if (!token) return Fail(token.error());
    lines = fmt::format("Authorization: Bearer {}\r\n", *token);
  }
  if (with.user.empty() || (!lines.empty() && !with.user_is_for_client_path)) return lines;
  const auto password = ReadPassword(with.password_file);
  if (!password) return Fail(password.error());
  return fmt::format("{}{}Authorization: Basic {}\r\n", lines, with.user_is_for_client_path ? "Client-" : "",
                     Base64Encode(with.user + ":" + *password));
}

}  // namespace

struct HttpClient::State {
  std::unique_ptr<Connection> connection;
  std::string authorization;
  std::optional<size_t> bytes_left;  // Of the answer that is being read; nullopt: any number.

  static Result<std::unique_ptr<State>> Make(const Endpoint& endpoint, milliseconds silence, std::string address) {
    auto server = ParseAddress(endpoint.url);
    if (!server) return Fail(std::move(server.error()));
    if (address.empty()) address = server->host;
    auto state = std::make_unique<State>();
    auto authorization = AuthorizationOf(endpoint.with);
    if (!authorization) return Fail(std::move(authorization.error()));
    state->authorization = std::move(*authorization);
    auto connection = Connection::Make(std::move(*server), std::move(address), silence, endpoint.with);
    if (!connection) return Fail(std::move(connection.error()));
    state->connection = std::move(*connection);
    return state;
  }

  // Reads until the end of the header, or the next part of the body.
  error_code ReadPart(Parser* parser, bool of_listing) {
    beast::flat_buffer& buffer = connection->received();
    const auto read_more = [&] {
      const size_t before = buffer.size();
      const error_code error = of_listing ? connection->ReadMore(kListingSilenceMax) : connection->ReadMore();
      if (error || !bytes_left) return error;
      // The parser's limits cover neither the headers of chunks nor trailers.
      const size_t arrived = buffer.size() - before;
      if (arrived > *bytes_left) return error_code(beast::http::error::body_limit);
      *bytes_left -= arrived;
      return error;
    };
    error_code error;
    if (buffer.size() == 0) error = read_more();
    while (!error) {
      buffer.consume(parser->put(buffer.cdata(), error));
      if (error != beast::http::error::need_more) return error;
      error = read_more();
    }
    // The end of the connection can be the end of the body.
    if (error == asio::error::eof && parser->got_some()) parser->put_eof(error);
    return error;
  }

  std::string HeadOf(const http::Request& request) const {
    std::string head =
        fmt::format("{} {} HTTP/1.1\r\nHost: {}\r\n", request.method, request.target, connection->server().authority());
    head += authorization;
    for (const auto& [name, value] : request.headers) head += fmt::format("{}: {}\r\n", name, value);
    if (!request.body.empty() || request.method == "PUT" || request.method == "POST") {
      head += fmt::format("Content-Length: {}\r\n", request.body.size());
    }
    return head + "\r\n";
  }

  // Over the open connection.
  error_code Exchange(const http::Request& request, const OnPiece& on_piece, http::Answer* answer) {
    const error_code written = connection->Write(HeadOf(request), request.body);
    const bool of_listing = on_piece != nullptr;
    Parser parser;
    parser.header_limit(kHeaderBytesMax);
    parser.body_limit(boost::none);
    // Memory for the announced length is reserved before the body arrives.
    if (bytes_left) parser.body_limit(*bytes_left);
    error_code error = ReadPart(&parser, of_listing);
    // A node that rejects a large value responds before it has read all of it.
    if (error) return written ? written : error;
    std::string& body = parser.get().body();
    const bool in_pieces = on_piece && parser.get().result() == beast::http::status::ok;
    while (!parser.is_done()) {
      error = ReadPart(&parser, of_listing);
      if (error) return error;
      if (!in_pieces) continue;
      on_piece(body);
      body.clear();
    }
    answer->status = static_cast<int>(parser.get().result_int());
    for (const auto& field : parser.get()) answer->headers.emplace_back(field.name_string(), field.value());
    answer->body = std::move(body);
    if (written || !parser.keep_alive()) connection->Close();
    return {};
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
  if (Status valid = http::CheckHeaders(request.headers); !valid) return Fail(std::move(valid.error()));
  State& state = **state_;
  Connection& connection = *state.connection;
  const auto failed = [&connection](Errc code, std::string_view why) {
    connection.Close();
    return Fail(code, fmt::format("no response from {}: {}; check the address, and that the node is running",
                                  connection.server().text(), why));
  };
  if (!connection.Connected()) {
    if (const error_code error = connection.Connect()) {
      const bool of_tls = error.category() == asio::error::get_ssl_category();
      return failed(
          Errc::kUnavailable,
          error.message() +
              (of_tls ? "; the port must have TLS, with a certificate of a trusted authority (--tls-ca)" : ""));
    }
  }
  http::Answer answer;
  try {
    if (const error_code error = state.Exchange(request, on_piece, &answer)) {
      return failed(Errc::kTimeout,
                    error == beast::http::error::body_limit ? "the answer is too large" : error.message());
    }
  } catch (const std::exception& thrown) {  // Beast throws if a header is too long.
    return failed(Errc::kTimeout, thrown.what());
  }
  return answer;
}

Result<http::Answer> HttpClient::SendWithin(const http::Request& request, milliseconds time_max, size_t bytes_max) {
  if (!state_) return Fail(state_.error());
  State& state = **state_;
  state.connection->set_deadline(std::chrono::steady_clock::now() + time_max);
  state.bytes_left = bytes_max;
  auto answer = Send(request);
  state.connection->set_deadline(std::chrono::steady_clock::time_point::max());
  state.bytes_left.reset();
  return answer;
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
