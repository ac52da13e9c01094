#include "node/api/http/http_server.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/core/read_size.hpp>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/rfc7230.hpp>
#include <charconv>
#include <chrono>
#include <optional>
#include <stdexcept>
#include <utility>

#include "common/base/http_date.h"
#include "common/base/largest_value.h"
#include "common/base/text.h"
#include "node/api/net/body_budget.h"

namespace dynamo {
namespace {

namespace beast_http = boost::beast::http;
using Parser = beast_http::request_parser<GrowingBody>;

constexpr size_t kIdleBufferMax = 4 << 10;  // Read buffer kept between requests.
// Bodies of rejected requests up to this size are read and discarded, so that the connection stays usable.
constexpr uint64_t kRefusedBodyMax = 64 << 10;
// Bodies up to this size are sent with the header, in one write and one TLS record.
constexpr size_t kJoinedBodyMax = 16 << 10;

// Beast allocates each field of a header.
constexpr size_t kBytesBesideAField = 80;
constexpr size_t kUncountedHeadBytes = 6 << 10;

constexpr auto kTooManyFields = asio::error::message_size;

// The fields at the beginning of `rest`, which may go on with the end of the header and the body.
std::string_view HeaderIn(std::string_view rest) {
  if (rest.starts_with("\r\n")) return {};
  const size_t end = rest.find("\r\n\r\n");
  return end == std::string_view::npos ? rest : rest.substr(0, end + 2);
}

HttpResponse Overload(std::string_view why) {
  HttpResponse response = TextResponse(HttpStatus::service_unavailable, why);
  response.set(beast_http::field::retry_after, "1");
  return response;
}

// The response to a request that could not be read; nullopt: the client has disconnected.
std::optional<HttpResponse> ResponseToReadError(boost::system::error_code error) {
  if (error == beast_http::error::header_limit || error == beast_http::error::buffer_overflow) {
    return TextResponse(HttpStatus::request_header_fields_too_large, "request header is too large");
  }
  if (error == asio::error::no_memory) return Overload(kTooManyBodies);

  if (error == beast_http::error::end_of_stream || error == beast_http::error::partial_message) return std::nullopt;
  if (error.category() == make_error_code(beast_http::error::bad_method).category()) {
    return TextResponse(HttpStatus::bad_request, "malformed request: " + error.message());
  }
  return std::nullopt;
}

// Converts "GET http://store:8098/ping": the host in the target replaces the Host header (RFC 9112, 3.2.2).
void ToOriginForm(HttpRequest* head) {
  const std::string target(head->target());
  const size_t scheme = target.find("://");
  if (target.starts_with('/') || scheme == std::string::npos) return;
  const size_t site = scheme + 3, end = std::min(target.find_first_of("/?#", site), target.size());
  const std::string path = target.substr(end);
  head->set(beast_http::field::host, target.substr(site, end - site));
  head->target(path.starts_with('/') ? path : '/' + path);
}

// Rejects requests that RFC 9112 forbids (3.2, 6.1) but Beast accepts.
std::optional<HttpResponse> RefuseHead(const HttpRequest& head) {
  const auto hosts = head.count(beast_http::field::host);
  if (hosts > 1 || (hosts == 0 && head.version() >= kHttp11)) {
    return TextResponse(HttpStatus::bad_request, "malformed request: expected exactly one Host header");
  }
  const auto [first, end] = head.equal_range(beast_http::field::transfer_encoding);
  const bool known = std::all_of(first, end, [](const auto& field) {
    return boost::beast::iequals(field.value(), "chunked") || boost::beast::iequals(field.value(), "identity");
  });
  if (known) return std::nullopt;
  return TextResponse(HttpStatus::not_implemented,
                      "the only supported Transfer-Encoding is chunked; for a compressed object, use Content-Encoding");
}

WallMicros WallMicrosNow() {
  const auto since_1970 = std::chrono::system_clock::now().time_since_epoch();
  return static_cast<WallMicros>(std::chrono::duration_cast<std::chrono::microseconds>(since_1970).count());
}

// The status line and the header, with the time (RFC 9110, 6.6.1).
std::string HeadOf(HttpResponse* response) {
  if (response->count(beast_http::field::date) == 0) response->set(beast_http::field::date, HttpDate(WallMicrosNow()));
  const unsigned version = response->version();
  std::string text = fmt::format("HTTP/{}.{} {} {}\r\n", version / 10, version % 10, response->result_int(),
                                 std::string_view(response->reason()));
  for (const auto& field : *response) {
    text.append(field.name_string()).append(": ").append(field.value()).append("\r\n");
  }
  return text += "\r\n";
}

// A chunk of a body (RFC 9112, 7.1). Without bytes, it is the last one.
std::string ChunkOf(std::string_view bytes) { return fmt::format("{:x}\r\n{}\r\n", bytes.size(), bytes); }

class HttpSession {
 public:
  HttpSession(std::shared_ptr<Connection> connection, ApiLimits limits, HttpHandler handler, HttpAuthorizer authorize,
              HttpRewording reword)
      : connection_(std::move(connection)),
        limits_(limits),
        handler_(std::move(handler)),
        authorize_(std::move(authorize)),
        reword_(std::move(reword)) {
    // Also limits trailers, which Beast does not: it throws if a field is too long.
    buffer_.max_size(limits_.header_bytes_max);
  }

  Async<> Run(TlsReloader* tls) {
    if (tls != nullptr) {
      const TlsStart start = co_await connection_->SecureIfAsked(tls, limits_);
      if (start == TlsStart::kPlaintextRefused) {
        co_await RespondAndClose(TextResponse(HttpStatus::bad_request, "this port accepts https only"));
      }
      if (start != TlsStart::kReady) co_return;
    }
    while (co_await ServeOne()) connection_->FreeMemory();
  }

 private:
  Async<bool> WaitForBytes() { co_return !(co_await connection_->stream().WaitForBytes()).error; }

  Async<boost::system::error_code> ReadMore() {
    const size_t size = boost::beast::read_size(buffer_, limits_.header_bytes_max);
    if (size == 0) co_return beast_http::error::buffer_overflow;
    const auto [error, came] = co_await connection_->stream().ReadSome(buffer_.prepare(size));
    buffer_.commit(came);
    co_return error;
  }

  Async<bool> ServeOne() {
    if (!co_await WaitForRequest()) co_return false;
    Parser parser;
    parser.header_limit(static_cast<uint32_t>(limits_.header_bytes_max));
    parser.body_limit(limits_.object_bytes_max);
    boost::system::error_code error = co_await ReadHead(&parser);
    std::optional<HttpResponse> refusal;
    if (!error) refusal = RefuseHead(parser.get());
    const bool malformed = refusal.has_value();
    if (!error && !malformed) {
      ToOriginForm(&parser.get());
      refusal = co_await Refuse(parser.get());
    }
    BodyReservation room(limits_.request_memory);
    if (!error && !malformed && (!refusal || IsShort(parser))) error = co_await ReadBody(&parser, &room);
    if (error) refusal = error == kTooManyFields ? TooManyFields() : ResponseToReadError(error);
    if (error == beast_http::error::body_limit) refusal = TooLarge(parser.get());
    if (room.refused()) refusal = Overload(kTooManyBodies);
    if (error || malformed || !parser.is_done()) {
      parser.release();
      buffer_.clear();
      buffer_.shrink_to_fit();
      room.Free();
      connection_->FreeMemory();
      if (refusal) co_await RespondAndClose(std::move(*refusal));
      co_return false;
    }
    HttpRequest request = parser.release();
    const bool wants_more = request.keep_alive(), old = request.version() < kHttp11;
    const bool head = request.method() == beast_http::verb::head, reads = request.method() == beast_http::verb::get;
    connection_->ClearDeadline();
    HttpAnswer answer = refusal ? HttpAnswer(Worded(std::move(*refusal))) : co_await Answer(std::move(request));
    HttpResponse& response = answer.response;
    // Responses to writes are always sent, since the client must learn the result.
    BodyReservation response_memory(limits_.response_memory);
    if (!head && !reads) {
      response_memory.Overdraw(response.body().size());
    } else if (!response_memory.TakeForResponse(head ? 0 : response.body().size())) {
      answer = Worded(Overload(kTooManyBodies));
    }
    // HTTP/1.0 has no chunks: there, the end of the connection is the end of a body of unknown length.
    const bool keep_alive = wants_more && !connection_->ending() && !(answer.next && old);
    response.keep_alive(keep_alive);
    // Without this header, an HTTP/1.0 client expects the connection to close.
    if (keep_alive && old) response.set(beast_http::field::connection, "keep-alive");
    if (answer.next) co_return co_await WriteInParts(std::move(answer), head, !old) && keep_alive;
    if (head) {
      // The length that the response to a GET would have.
      if (!response.has_content_length()) response.content_length(response.body().size());
      response.body().clear();
    }
    co_return co_await Write(std::move(response)) && keep_alive;
  }

  Async<std::optional<HttpResponse>> Refuse(const HttpRequest& head) {
    if (connection_->refused()) co_return Overload(kTooManyConnections);
    if (!authorize_) co_return std::nullopt;
    connection_->ClearDeadline();
    auto refusal = co_await authorize_(head);
    connection_->SetDeadline(limits_.transfer_timeout);
    co_return refusal;
  }

  HttpResponse TooManyFields() const {
    return TextResponse(
        HttpStatus::request_header_fields_too_large,
        fmt::format("request header has more than {} fields; the limit follows from memory-budget-bytes",
                    limits_.header_fields_max));
  }

  HttpResponse TooLarge(const HttpRequest& head) const {
    uint64_t bytes = limits_.object_bytes_max + 1;  // At least, if the body is chunked.
    const std::string_view length = head[beast_http::field::content_length];
    std::from_chars(length.data(), length.data() + length.size(), bytes);
    return TextResponse(HttpStatus::payload_too_large,
                        "object is too large" + BudgetAdvice(bytes, limits_.object_bytes_of_setting));
  }

  static bool IsShort(const Parser& parser) {
    return parser.is_done() || parser.content_length().value_or(kRefusedBodyMax + 1) <= kRefusedBodyMax;
  }

  HttpResponse Worded(HttpResponse refusal) const {
    return reword_ && refusal[beast_http::field::content_type] == "text/plain" ? reword_(refusal) : std::move(refusal);
  }

  Async<> RespondAndClose(HttpResponse refusal) {
    HttpResponse response = Worded(std::move(refusal));
    response.keep_alive(false);
    if (co_await Write(std::move(response))) co_await connection_->Linger(limits_.transfer_timeout);
  }

  Async<HttpAnswer> Answer(HttpRequest request) {
    try {
      co_return co_await handler_(std::move(request));
    } catch (const std::length_error& error) {
      co_return TextResponse(
          HttpStatus::internal_server_error,
          fmt::format("the stored metadata does not fit into HTTP headers ({}); read the object over Protocol Buffers",
                      error.what()));
    }
  }

  // Idle connections have a longer timeout than requests that are being received.
  Async<bool> WaitForRequest() {
    if (buffer_.size() == 0) {
      connection_->SetIdle(limits_.idle_timeout);
      // With TLS, the bytes on the socket may not belong to a request, and those of a request may be in the session.
      const bool secured = connection_->stream().secured();
      if (!(secured ? !co_await ReadMore() : co_await WaitForBytes())) co_return false;
    }
    connection_->SetDeadline(limits_.transfer_timeout);
    co_return true;
  }

  std::string_view Unparsed() const { return {static_cast<const char*>(buffer_.cdata().data()), buffer_.size()}; }

  // Some clients send an extra empty line after a body (RFC 9112, 2.2).
  size_t SkipEmptyLines() {
    const std::string_view all = Unparsed();
    size_t size = 0;
    while (all.substr(size, 2) == "\r\n") size += 2;
    buffer_.consume(size);
    return size;
  }

  // The header as it arrives and as it is parsed, and a body.
  size_t MemoryOfALongHead() const {
    return 2 * limits_.header_bytes_max + limits_.header_fields_max * kBytesBesideAField +
           Connection::kMediumRequestMemory;
  }

  // The limit of the parser does not count the fields already parsed, so that many short ones would never reach it.
  Async<boost::system::error_code> ReadHead(Parser* parser) {
    boost::system::error_code error;
    for (size_t taken = 0, lines_taken = 0;;) {
      if (!parser->got_some()) taken += SkipEmptyLines();
      const std::string_view header = HeaderIn(Unparsed());
      const size_t lines = lines_taken + static_cast<size_t>(std::ranges::count(header, '\n'));
      if (lines > limits_.header_fields_max + 1) co_return kTooManyFields;
      if (taken + header.size() + lines * kBytesBesideAField > kUncountedHeadBytes &&
          !co_await connection_->AwaitMemory(MemoryOfALongHead())) {
        co_return asio::error::no_memory;
      }
      const size_t now = parser->put(buffer_.cdata(), error);
      lines_taken += static_cast<size_t>(std::ranges::count(header.substr(0, now), '\n'));
      buffer_.consume(now);
      taken += now;
      const bool ended = error != beast_http::error::need_more;
      if (taken + (ended ? 0 : buffer_.size()) >= limits_.header_bytes_max) co_return beast_http::error::header_limit;
      if (ended) co_return error;
      error = co_await ReadMore();
      if (error) co_return error;
    }
  }

  // Reads until the end of the body, or until the memory budget is exhausted.
  Async<boost::system::error_code> ReadBody(Parser* parser, BodyReservation* room) {
    boost::system::error_code error;
    const uint64_t known_size =
        parser->content_length().value_or(parser->is_done() ? 0 : BodyReservation::kUncountedBytesMax);
    if (known_size > BodyReservation::kUncountedBytesMax) {
      connection_->ClearDeadline();
      if (!co_await room->Await(connection_->stream().get_executor(), known_size)) co_return error;
      connection_->SetDeadline(limits_.transfer_timeout);
    } else if (known_size > Connection::kUncountedBytesMax &&
               !co_await connection_->AwaitMemory(Connection::kCopiesPerRequest * known_size)) {
      co_return asio::error::no_memory;
    }
    const HttpRequest& head = parser->get();
    if (head.version() >= kHttp11 && boost::beast::iequals(head[beast_http::field::expect], "100-continue")) {
      if (!co_await WriteBytes("HTTP/1.1 100 Continue\r\n\r\n")) co_return beast_http::error::partial_message;
    }
    if (!parser->is_done()) {
      // ReadMore reads at most as much as the buffer can hold, which is 512 bytes after a header.
      const uint64_t size = parser->content_length().value_or(limits_.header_bytes_max);
      buffer_.reserve(std::min<uint64_t>(size, limits_.header_bytes_max));
    }
    while (!error && !parser->is_done() && !room->refused()) {
      if (buffer_.size() == 0) error = co_await ReadMore();
      if (error) break;
      const size_t now = parser->put(buffer_.cdata(), error);
      buffer_.consume(now);
      room->Add(now);
      if (error == beast_http::error::need_more) error = co_await ReadMore();
    }
    if (buffer_.capacity() > kIdleBufferMax) buffer_.shrink_to_fit();
    // The trailer has added its fields.
    if (parser->chunked() && std::cmp_greater(std::distance(head.begin(), head.end()), limits_.header_fields_max))
      co_return kTooManyFields;
    co_return error;
  }

  Async<bool> WriteInParts(HttpAnswer answer, bool head, bool chunked) {
    using Then = BodyPart::Then;
    BodyPart part{std::exchange(answer.response.body(), {}), Then::kMore};
    answer.response.chunked(chunked);
    const bool sent = co_await WriteBytes(HeadOf(&answer.response));
    if (!sent || head) co_return sent;
    for (;;) {
      if (!part.bytes.empty()) {
        if (!co_await WriteBytes(chunked ? ChunkOf(part.bytes) : std::move(part.bytes))) co_return false;
      } else if (part.then == Then::kMore && connection_->stream().Disconnected()) {
        co_return false;  // No write would find out.
      }
      if (part.then == Then::kCut) co_return false;
      if (part.then == Then::kEnd) co_return !chunked || co_await WriteBytes(ChunkOf(""));
      connection_->ClearDeadline();  // The next part may take time.
      part = co_await answer.next();
    }
  }

  Async<bool> WriteBytes(std::string bytes) { return connection_->Write(std::move(bytes), limits_.transfer_timeout); }

  Async<bool> Write(HttpResponse response) {
    // 204 and 304 have no body, and the length for a HEAD request is already set.
    const bool bodiless = response.result() == HttpStatus::no_content || response.result() == HttpStatus::not_modified;
    if (!bodiless && !response.has_content_length()) response.prepare_payload();
    std::string head = HeadOf(&response);
    if (response.body().size() <= kJoinedBodyMax) co_return co_await WriteBytes(head + response.body());
    co_return co_await WriteBytes(std::move(head)) && co_await WriteBytes(std::move(response.body()));
  }

  std::shared_ptr<Connection> connection_;
  ApiLimits limits_;
  HttpHandler handler_;
  HttpAuthorizer authorize_;
  HttpRewording reword_;
  boost::beast::flat_buffer buffer_;
};

}  // namespace

Async<> ServeHttp(std::shared_ptr<Connection> connection, ApiLimits limits, HttpHandler handler, TlsReloader* tls,
                  HttpAuthorizer authorize, HttpRewording reword) {
  HttpSession session(std::move(connection), limits, std::move(handler), std::move(authorize), std::move(reword));
  co_await session.Run(tls);
}

bool MayHaveLargeBody(const HttpRequest& head) {
  const std::string_view length = Trimmed(head[beast_http::field::content_length]);
  uint64_t bytes = 0;
  std::from_chars(length.data(), length.data() + length.size(), bytes);
  return head.chunked() || bytes > BodyReservation::kUncountedBytesMax;
}

HttpResponse TextResponse(HttpStatus status, std::string_view text) {
  HttpResponse response(status, kHttp11);
  response.set(beast_http::field::content_type, "text/plain");
  response.body() = text;
  if (!text.ends_with('\n')) response.body() += '\n';
  return response;
}

std::optional<HttpResponse> RefuseAwsClient(const HttpRequest& head) {
  if (head.target() != "/" || head.count("X-Amz-Target") == 0) return std::nullopt;
  return JsonResponse(
      HttpStatus::bad_request,
      R"({"__type":"UnknownOperationException",)"
      R"("message":"This port does not serve DynamoDB clients; use the port of the setting dynamodb-port"})");
}

HttpResponse JsonResponse(HttpStatus status, std::string json) {
  HttpResponse response(status, kHttp11);
  response.set(beast_http::field::content_type, "application/json");
  // Names may come from other nodes, and one invalid byte would make the whole document unreadable.
  response.body() = ReplaceInvalidUtf8(std::move(json));
  return response;
}

void AddHeader(HttpResponse& response, std::string_view name, std::string_view value) {
  static constexpr std::string_view kTokenMarks = "!#$%&'*+-.^_`|~";
  const auto is_token = [](char c) {
    return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
           kTokenMarks.find(c) != std::string_view::npos;
  };
  if (name.empty() || !std::all_of(name.begin(), name.end(), is_token)) return;
  std::string safe(value);
  std::replace_if(
      safe.begin(), safe.end(), [](char c) { return static_cast<unsigned char>(c) < 0x20 || c == 0x7f; }, ' ');
  response.insert(name, safe);
}

}  // namespace dynamo
