#include "node/api/admin/admin_auth.h"

#include <utility>

#include "common/base/mac.h"
#include "common/base/small_file.h"
#include "common/base/text.h"
#include "node/api/admin/console_files.h"

namespace dynamo {
namespace {

constexpr std::string_view kBearer = "Bearer ";
// For when a proxy uses Authorization itself.
constexpr char kTokenHeader[] = "Admin-Authorization";

}  // namespace

bool NeedsNoCredentials(const HttpRequest& head) {
  // A body takes memory that the clients' requests need.
  const std::string_view length = head[boost::beast::http::field::content_length];
  if (head.chunked() || (!length.empty() && length != "0")) return false;
  const std::string_view path = PathIn(head.target());
  return path == "/healthz" || path == "/readyz" || path == "/metrics" || IsConsolePath(path);
}

AdminAuth::AdminAuth(std::string token_file, std::string token, const TlsReloader* tls, Metrics* metrics, Logger log)
    : token_file_(std::move(token_file)),
      token_(std::move(token)),
      tls_(tls),
      log_(std::move(log)),
      refused_total_(metrics->counter("dynamo_admin_requests_refused_total",
                                      "Number of requests to the admin API without a valid token or certificate.")) {}

Result<std::unique_ptr<AdminAuth>> AdminAuth::Open(std::string token_file, const TlsReloader* tls, Metrics* metrics,
                                                   Logger log) {
  std::string token;
  if (!token_file.empty()) {
    auto read = ReadToken(token_file);
    if (!read) return Fail(std::move(read.error()));
    token = std::move(*read);
  }
  return std::unique_ptr<AdminAuth>(
      new AdminAuth(std::move(token_file), std::move(token), tls, metrics, std::move(log)));
}

void AdminAuth::Reload() {
  if (token_file_.empty()) return;
  auto token = ReadToken(token_file_);
  const std::string error = token ? "" : token.error().message;
  if (!error.empty() && error != last_error_) {
    log_.Error("admin_token_unreadable error={} doing=\"still using the previous token\"", Quoted(error));
  }
  last_error_ = error;
  if (!token || *token == token_) return;
  token_ = std::move(*token);
  log_.Info("admin_token_reloaded file={}", token_file_);
}

bool AdminAuth::IsOpen() const {
  const bool by_certificate = tls_ != nullptr && tls_->context()->authorities_expire();
  return token_.empty() && !by_certificate;
}

std::optional<HttpResponse> AdminAuth::Refuse(const HttpRequest& request, bool is_admin) {
  namespace beast_http = boost::beast::http;
  if (IsOpen() || is_admin || NeedsNoCredentials(request)) return std::nullopt;
  const std::string_view given =
      request.count(kTokenHeader) > 0 ? request[kTokenHeader] : request[beast_http::field::authorization];
  const bool right = !token_.empty() && SameWord(given.substr(0, kBearer.size()), kBearer) &&
                     SameSecret(Trimmed(given.substr(kBearer.size())), token_);
  if (right) return std::nullopt;
  refused_total_.Add();
  HttpResponse response = JsonResponse(
      HttpStatus::unauthorized,
      "{\"error\":\"administrator's token (Authorization: Bearer ..., dynamoctl --secrets or --admin-token-file) or "
      "certificate required\","
      "\"code\":\"unauthorized\"}\n");
  response.set(beast_http::field::www_authenticate, "Bearer");
  return response;
}

}  // namespace dynamo
