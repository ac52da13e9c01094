// HTTP requests to a port of a node, or of Riak, with the credentials for it.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/net.h"
#include "common/base/result.h"
#include "common/http/message.h"

namespace dynamo::admin {

// Paths of PEM and other files; each may be empty.
struct Credentials {
  std::string ca_file;                     // Trusted authorities for https; default: those of the system.
  std::string certificate_file, key_file;  // Client certificate.
  std::string token_file;                  // Bearer token.
  std::string user, password_file;         // Basic authentication; the password is the first line of the file.
  bool user_is_for_client_path = false;    // At an admin port: the user is sent beside the token, for /client/.
};

// Address of a node's port ("HOST:PORT", "http://..." or "https://...") and the credentials for it.
struct Endpoint {
  std::string url;
  Credentials with;

  // Implicit, since most endpoints need no credentials.
  Endpoint(std::string address, Credentials credentials = {}) : url(std::move(address)), with(std::move(credentials)) {}
};

// Parses "HOST:PORT" or a URL, also with a trailing slash as browsers show it. kInvalidArgument: neither.
Result<Url> ParseAddress(std::string_view text);

// The IP addresses of the endpoint's host; none: it has none, or the endpoint is invalid.
std::vector<std::string> AddressesOf(const Endpoint& endpoint);

// Connects with the first request, and again when the node has closed the connection. Calls block and must not overlap.
// It sends no request twice, and uses no proxy.
class HttpClient {
 public:
  // Longer than the deadline of any request of a node.
  static constexpr std::chrono::seconds kSilenceMax{70};
  // Receives the body of a success in pieces; it is not in the answer then.
  using OnPiece = std::function<void(std::string_view)>;

  // `silence`: the longest time without a byte. `address`: the IP address to connect to; empty: one of the host's.
  explicit HttpClient(const Endpoint& endpoint, std::chrono::milliseconds silence = kSilenceMax,
                      std::string address = {});
  ~HttpClient();
  HttpClient(HttpClient&&) noexcept;
  HttpClient& operator=(HttpClient&&) noexcept;

  // Any answer is a success, also one that comes before the whole body was sent. Errors:
  //   kInvalidArgument, kNotFound  the endpoint, its credentials or a header are invalid;
  //   kUnavailable                 the node was not reached (the message names the endpoint);
  //   kTimeout                     it gave no complete answer, and may have carried the request out.
  Result<http::Answer> Send(const http::Request& request, const OnPiece& on_piece = nullptr);
  // The same for a server that is not trusted. The request, with connecting, takes at most `time_max`, and the answer,
  // with its header, has at most `bytes_max`. Beyond either there is no complete answer.
  Result<http::Answer> SendWithin(const http::Request& request, std::chrono::milliseconds time_max, size_t bytes_max);

 private:
  struct State;
  Result<std::unique_ptr<State>> state_;
};

// The error code for an HTTP status other than success.
Errc CodeOf(int status);

}  // namespace dynamo::admin
