// HTTP requests to one server, by a thread that waits for the answers. Over libcurl.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "common/base/net.h"
#include "common/base/result.h"
#include "common/base/time.h"
#include "common/http/message.h"

namespace dynamo::http {

struct Timeouts {
  Duration connect = std::chrono::seconds(10);
  Duration silence = std::chrono::seconds(30);  // Without a byte in either direction.
  // After this time a transfer must have reached 64 KiB per second. Some servers and proxies let single bytes through.
  // Not for bodies that are received in pieces. nullopt: any speed will do.
  std::optional<Duration> slow = std::chrono::seconds(60);
};

struct Options {
  Timeouts timeouts = {};
  std::string authorities = {};    // PEM. Servers with a certificate of these are trusted,
  bool system_authorities = true;  // and with one of those that the host trusts, or SSL_CERT_FILE names.
  // The proxy that https_proxy, http_proxy and no_proxy name, as for curl.
  bool proxy = false;
  std::string certificate = {}, key = {};  // PEM. They identify this client.
  std::string address = {};                // The IP address to connect to; empty: one of the host's.
  // A request other than a POST is sent again if a kept connection breaks before the answer.
  bool may_resend = true;
};

// Of one request, beside the timeouts of its client.
struct Limits {
  std::optional<Duration> silence = {};  // In place of the client's.
  std::optional<Duration> time = {};     // With connecting.
  std::optional<size_t> bytes = {};      // Of the answer, with its headers.
};

// The detail of the error for a request without an answer.
struct NoAnswer {
  enum class Cause { kOther, kHandshake, kUntrustedServer, kInvalidAuthorities, kInvalidCertificate };

  Cause cause = Cause::kOther;
  std::string why;  // Without the server's name.
};

// The connection is kept for the next request, and made anew when it is broken. Calls must not overlap, except for
// Stop.
class Client {
 public:
  // Receives the body of a success in pieces. False: enough; Send fails then.
  using OnPiece = std::function<bool(std::string_view)>;

  Client(Url server, Options options);
  ~Client();
  Client(Client&&) noexcept;
  Client& operator=(Client&&) noexcept;

  // Any answer of the server is a success, also one that it sends before it has read the whole body. Its headers may
  // have 300 KiB, and one of them 100 KiB: these limits are libcurl's. Errors name the server, and have the detail
  // NoAnswer unless a header is invalid:
  //   kUnavailable      it was not reached;
  //   kTimeout          it gave no complete answer within the limits, and may have carried the request out;
  //   kInvalidArgument  its certificate is not trusted, or `authorities` or a header are invalid.
  Result<Answer> Send(const Request& request, const OnPiece& on_piece = nullptr, const Limits& limits = {});
  // Ends the running call, and all later ones, with kTimeout.
  void Stop();

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace dynamo::http
