// An HTTP/1.1 server for one connection, with limits, deadlines and keep-alive. Used by the client API and
// the admin API.
#pragma once

#include <boost/beast/http/message.hpp>
#include <boost/beast/http/string_body.hpp>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "common/base/result.h"
#include "node/api/http/growing_body.h"
#include "node/api/net/connection.h"
#include "node/api/net/limits.h"
#include "node/env/async/async.h"

namespace dynamo {

using HttpRequest = boost::beast::http::request<GrowingBody>;
using HttpResponse = boost::beast::http::response<boost::beast::http::string_body>;
using HttpStatus = boost::beast::http::status;

// HTTP/1.1 in Beast's notation.
inline constexpr unsigned kHttp11 = 11;

// The target of a request without its query.
inline std::string_view PathIn(std::string_view target) { return target.substr(0, target.find('?')); }

// A part of a body that is sent while the rest is being made.
struct BodyPart {
  // kCut: the rest cannot be made. The connection closes without the end of the body, so that the client does not take
  // the beginning for the whole.
  enum class Then : uint8_t { kMore, kEnd, kCut };

  std::string bytes;  // May be empty.
  Then then = Then::kMore;
};

// A response. If `next` is set, its body is only the beginning, and `next` returns the following parts, one at a time:
// it is called when the part before has been sent, not after the client has disconnected, and not for HEAD.
struct HttpAnswer {
  HttpAnswer(HttpResponse whole) : response(std::move(whole)) {}  // Implicit, since most answers are only a response.

  HttpResponse response;
  std::function<Async<BodyPart>()> next;
};

// Answers one request; errors are responses too. May throw std::length_error if a stored value does not fit
// into a header of Beast, which becomes a response 500.
using HttpHandler = std::function<Async<HttpAnswer>(HttpRequest)>;
// Checks a request before its body is read. nullopt: accept it; otherwise the error response, after which a
// large body is not read.
using HttpAuthorizer = std::function<Async<std::optional<HttpResponse>>(const HttpRequest& head)>;

// Turns a plain-text refusal of the server itself into a response of the protocol.
using HttpRewording = std::function<HttpResponse(const HttpResponse&)>;

// Serves one connection until it ends; uses TLS if the client does. `tls`: nullptr for plaintext only. A
// malformed request is answered with 400, 413, 431 or 501, and closes the connection.
Async<> ServeHttp(std::shared_ptr<Connection> connection, ApiLimits limits, HttpHandler handler,
                  TlsReloader* tls = nullptr, HttpAuthorizer authorize = nullptr, HttpRewording reword = nullptr);

// Whether the body counts in the memory budget, as far as the head tells.
bool MayHaveLargeBody(const HttpRequest& head);

// For the ports other than dynamodb-port: the answer to an SDK of AWS, which posts to the root. nullopt: it is none.
std::optional<HttpResponse> RefuseAwsClient(const HttpRequest& head);

// A plain-text response; a newline is added to `text`.
HttpResponse TextResponse(HttpStatus status, std::string_view text);
HttpResponse JsonResponse(HttpStatus status, std::string json);

// Adds a header with stored bytes. Control characters, which could start another header, become spaces; a
// header with an invalid name is omitted.
void AddHeader(HttpResponse& response, std::string_view name, std::string_view value);

}  // namespace dynamo
