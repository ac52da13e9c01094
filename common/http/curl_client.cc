#include "common/http/curl_client.h"

#include <curl/curl.h>
#include <fmt/format.h>
#include <openssl/ssl.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <charconv>
#include <chrono>
#include <cstring>
#include <optional>
#include <system_error>

#include "common/base/check.h"
#include "common/base/keep_alive.h"
#include "common/base/text.h"

namespace dynamo::http {
namespace {

using Clock = std::chrono::steady_clock;

constexpr size_t kBytesPerSecondMin = 64 << 10;
// With a larger body the client waits for the server to accept the headers, up to a second. While it sends, it could
// lose a refusal: the server may reset the connection.
constexpr size_t kExpectAbove = 256 << 10;

template <auto Free>
struct Freer {
  template <class T>
  void operator()(T* object) const {
    Free(object);
  }
};
using Easy = std::unique_ptr<CURL, Freer<curl_easy_cleanup>>;
using Multi = std::unique_ptr<CURLM, Freer<curl_multi_cleanup>>;
using Lines = std::unique_ptr<curl_slist, Freer<curl_slist_free_all>>;

void Append(Lines& lines, const std::string& line) {
  curl_slist* longer = curl_slist_append(lines.get(), line.c_str());
  DYNAMO_CHECK(longer != nullptr);
  (void)lines.release();
  lines.reset(longer);
}

// Detects a server that has disappeared within about half a minute.
constexpr KeepAlive kKeepAlive{
    .idle = std::chrono::seconds(15), .interval = std::chrono::seconds(5), .probes = 3, .unacknowledged = {}};

int SetOptions(void* /*unused*/, curl_socket_t socket, curlsocktype /*purpose*/) {
  SetKeepAlive(socket, kKeepAlive);
  return CURL_SOCKOPT_OK;
}

CURLcode TrustSystem(CURL* /*easy*/, void* context, void* /*unused*/) {
  return SSL_CTX_set_default_verify_paths(static_cast<SSL_CTX*>(context)) == 1 ? CURLE_OK : CURLE_SSL_CERTPROBLEM;
}

NoAnswer::Cause CauseOf(CURLcode result) {
  switch (result) {
    case CURLE_SSL_CONNECT_ERROR: return NoAnswer::Cause::kHandshake;
    case CURLE_PEER_FAILED_VERIFICATION: return NoAnswer::Cause::kUntrustedServer;
    case CURLE_SSL_CACERT_BADFILE: return NoAnswer::Cause::kInvalidAuthorities;
    case CURLE_SSL_CERTPROBLEM: return NoAnswer::Cause::kInvalidCertificate;
    default: return NoAnswer::Cause::kOther;
  }
}

// One request and what has come of it.
struct Exchange {
  const Request& request;
  const Client::OnPiece& on_piece;
  const Limits& limits;
  const bool may_resend;
  Answer answer = {};
  bool reached = false;  // The server may have got the request.
  size_t sent = 0, received = 0;
  Clock::time_point begun = Clock::now(), last_byte = begun;

  bool too_large() const { return limits.bytes && received > *limits.bytes; }

  // libcurl calls it before it sends the request, and again if it repeats the request because a kept connection has
  // broken. No option turns that repetition off.
  static int OnConnected(Exchange* self, char* /*address*/, char* /*own_address*/, int /*port*/, int /*own_port*/) {
    if (self->reached && !self->may_resend) return CURL_PREREQFUNC_ABORT;
    self->reached = true;
    return CURL_PREREQFUNC_OK;
  }

  static size_t OnHeader(char* data, size_t /*one*/, size_t size, Exchange* self) {
    self->last_byte = Clock::now();
    self->received += size;
    if (self->too_large()) return CURL_WRITEFUNC_ERROR;
    const std::string_view line(data, size);
    // The headers before may be those of an interim answer.
    if (line.starts_with("HTTP/")) {
      self->answer.headers.clear();
      const size_t status = std::min(line.find(' '), size - 1) + 1;
      std::from_chars(data + status, data + size, self->answer.status);
    }
    if (const size_t colon = line.find(':'); colon != std::string_view::npos) {
      self->answer.headers.emplace_back(line.substr(0, colon), TrimAscii(line.substr(colon + 1)));
    }
    return size;
  }

  static size_t OnBody(char* data, size_t /*one*/, size_t size, Exchange* self) {
    self->last_byte = Clock::now();
    self->received += size;
    if (self->too_large()) return CURL_WRITEFUNC_ERROR;
    if (self->on_piece && self->answer.ok()) return self->on_piece({data, size}) ? size : 0;
    self->answer.body.append(data, size);
    return size;
  }

  static size_t Provide(char* to, size_t /*one*/, size_t size, Exchange* self) {
    self->last_byte = Clock::now();
    const size_t part = std::min(size, self->request.body.size() - self->sent);
    std::memcpy(to, self->request.body.data() + self->sent, part);
    self->sent += part;
    return part;
  }

  static int Rewind(Exchange* self, curl_off_t offset, int /*origin*/) {
    self->sent = static_cast<size_t>(offset);
    return CURL_SEEKFUNC_OK;
  }

  // When to give up.
  Clock::time_point deadline(const Timeouts& timeouts) const {
    Clock::time_point end = last_byte + limits.silence.value_or(timeouts.silence);
    if (limits.time) end = std::min(end, begun + *limits.time);
    if (on_piece || !timeouts.slow) return end;
    const std::chrono::seconds enough(static_cast<int64_t>((sent + received) / kBytesPerSecondMin));
    return std::min(end, begun + std::max<Clock::duration>(*timeouts.slow, enough));
  }
};

}  // namespace

struct Client::State {
  Url server;
  Options options;
  Lines connect_to;  // libcurl does not copy it.
  // The connection belongs to `multi`, which has deadlines of any length, unlike curl_easy_perform.
  Multi multi{curl_multi_init()};
  Easy easy{curl_easy_init()};
  std::array<char, CURL_ERROR_SIZE> reason{};
  std::atomic<bool> stopped = false;

  State(Url server, Options options) : server(std::move(server)), options(std::move(options)) {}

  template <class Value>
  void Set(CURLoption option, Value value) {
    DYNAMO_CHECK(curl_easy_setopt(easy.get(), option, value) == CURLE_OK);
  }

  void SetServer() {
    Set(CURLOPT_NOSIGNAL, 1L);
    Set(CURLOPT_ERRORBUFFER, reason.data());
    Set(CURLOPT_PATH_AS_IS, 1L);
    Set(CURLOPT_HTTP_VERSION, static_cast<long>(CURL_HTTP_VERSION_1_1));
    Set(CURLOPT_SUPPRESS_CONNECT_HEADERS, 1L);
    Set(CURLOPT_CONNECTTIMEOUT_MS,
        static_cast<long>(std::chrono::ceil<std::chrono::milliseconds>(options.timeouts.connect).count()));
    if (!options.proxy) Set(CURLOPT_PROXY, "");
    Set(CURLOPT_SOCKOPTFUNCTION, &SetOptions);
    if (!options.address.empty()) {
      // The empty host and port before the address match any request.
      Append(connect_to, "::" + ToString(HostPort{options.address, server.port}));
      Set(CURLOPT_CONNECT_TO, connect_to.get());
    }
    if (!server.tls) return;
    // Each connection reads them again.
    Set(CURLOPT_CA_CACHE_TIMEOUT, 0L);
    Set(CURLOPT_CAINFO, nullptr);
    Set(CURLOPT_CAPATH, nullptr);
    if (options.system_authorities) Set(CURLOPT_SSL_CTX_FUNCTION, &TrustSystem);
    SetBlob(CURLOPT_CAINFO_BLOB, &options.authorities);
    SetBlob(CURLOPT_SSLCERT_BLOB, &options.certificate);
    SetBlob(CURLOPT_SSLKEY_BLOB, &options.key);
  }

  void SetBlob(CURLoption option, std::string* text) {
    curl_blob blob{text->data(), text->size(), CURL_BLOB_COPY};
    if (!text->empty()) Set(option, &blob);
  }

  void SetRequest(const Request& request, const curl_slist* headers) {
    const std::string url = (server.tls ? "https://" : "http://") + server.authority() + request.target;
    Set(CURLOPT_URL, url.c_str());
    Set(CURLOPT_HTTPHEADER, headers);
    Set(CURLOPT_HTTPGET, 1L);
    Set(CURLOPT_UPLOAD, request.body.empty() && request.method != "PUT" && request.method != "POST" ? 0L : 1L);
    Set(CURLOPT_INFILESIZE_LARGE, static_cast<curl_off_t>(request.body.size()));
    Set(CURLOPT_CUSTOMREQUEST, request.method.c_str());
  }

  void SetExchange(Exchange* exchange) {
    Set(CURLOPT_PREREQFUNCTION, &Exchange::OnConnected);
    Set(CURLOPT_PREREQDATA, exchange);
    Set(CURLOPT_HEADERFUNCTION, &Exchange::OnHeader);
    Set(CURLOPT_HEADERDATA, exchange);
    Set(CURLOPT_WRITEFUNCTION, &Exchange::OnBody);
    Set(CURLOPT_WRITEDATA, exchange);
    Set(CURLOPT_READFUNCTION, &Exchange::Provide);
    Set(CURLOPT_READDATA, exchange);
    Set(CURLOPT_SEEKFUNCTION, &Exchange::Rewind);
    Set(CURLOPT_SEEKDATA, exchange);
  }

  // nullopt: the deadline has passed.
  std::optional<CURLcode> Perform(const Exchange& exchange) {
    DYNAMO_CHECK(curl_multi_add_handle(multi.get(), easy.get()) == CURLM_OK);
    std::optional<CURLcode> result;
    for (int running = 1;;) {
      DYNAMO_CHECK(curl_multi_perform(multi.get(), &running) == CURLM_OK);
      if (running == 0) {
        int more = 0;
        result = curl_multi_info_read(multi.get(), &more)->data.result;
        break;
      }
      const auto left = exchange.deadline(options.timeouts) - Clock::now();
      if (left <= Clock::duration::zero() || stopped) break;
      const auto wait = std::chrono::ceil<std::chrono::milliseconds>(left);
      DYNAMO_CHECK(curl_multi_poll(multi.get(), nullptr, 0, static_cast<int>(wait.count()), nullptr) == CURLM_OK);
    }
    curl_multi_remove_handle(multi.get(), easy.get());
    return result;
  }

  std::string Why(const Exchange& exchange, std::optional<CURLcode> result) const {
    if (stopped) return "stopped";
    if (!result || result == CURLE_OPERATION_TIMEDOUT) return "timeout: it is silent or too slow";
    if (exchange.too_large()) return "the answer is too large";
    if (result == CURLE_ABORTED_BY_CALLBACK) return "the connection has broken";
    long number = 0;
    curl_easy_getinfo(easy.get(), CURLINFO_OS_ERRNO, &number);
    // libcurl's own text lacks the cause, and has a duration that differs each time.
    if (result == CURLE_COULDNT_CONNECT && number != 0) return std::system_category().message(static_cast<int>(number));
    return reason.front() != '\0' ? reason.data() : curl_easy_strerror(*result);
  }

  Error Failed(const Exchange& exchange, std::optional<CURLcode> result) const {
    const NoAnswer detail{CauseOf(result.value_or(CURLE_OPERATION_TIMEDOUT)), Why(exchange, result)};
    const std::string url = server.text();
    Error error{Errc::kUnavailable, fmt::format("no answer from {}: {}", url, detail.why), Effect::kUnstated, detail};
    if (exchange.reached || stopped) return error.WithCode(Errc::kTimeout);
    if (detail.cause == NoAnswer::Cause::kUntrustedServer || detail.cause == NoAnswer::Cause::kInvalidAuthorities) {
      error.code = Errc::kInvalidArgument;
      error.message = fmt::format("the certificate of {} is not trusted: {}", url, detail.why);
    }
    return error;
  }
};

Client::Client(Url server, Options options) {
  static const CURLcode ready = curl_global_init(CURL_GLOBAL_DEFAULT);
  DYNAMO_CHECK(ready == CURLE_OK);
  state_ = std::make_unique<State>(std::move(server), std::move(options));
  DYNAMO_CHECK(state_->multi && state_->easy);
  state_->SetServer();
}
Client::~Client() = default;
Client::Client(Client&&) noexcept = default;
Client& Client::operator=(Client&&) noexcept = default;

void Client::Stop() {
  state_->stopped = true;
  curl_multi_wakeup(state_->multi.get());
}

Result<Answer> Client::Send(const Request& request, const OnPiece& on_piece, const Limits& limits) {
  if (Status valid = CheckHeaders(request.headers); !valid) return Fail(std::move(valid.error()));
  Lines headers;
  for (const auto& [name, value] : request.headers) {
    Append(headers, TrimAscii(value).empty() ? name + ";" : name + ": " + value);
  }
  Append(headers, request.body.size() > kExpectAbove ? "Expect: 100-continue" : "Expect:");
  State& state = *state_;
  Exchange exchange{request, on_piece, limits, state.options.may_resend && request.method != "POST"};
  state.reason.front() = '\0';
  state.SetRequest(request, headers.get());
  state.SetExchange(&exchange);
  const std::optional<CURLcode> result = state.Perform(exchange);
  if (result != CURLE_OK) return Fail(state.Failed(exchange, result));
  return std::move(exchange.answer);
}

}  // namespace dynamo::http
