// Authentication of administrators by a bearer token or a client certificate.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "common/base/log.h"
#include "common/base/metrics.h"
#include "common/base/result.h"
#include "common/tls/tls_reloader.h"
#include "node/api/http/http_server.h"

namespace dynamo {

// Use it on the thread of shard 0 only, except for Open.
class AdminAuth {
 public:
  // `token_file`: empty for certificates only. `tls`: of the admin port; nullptr: plaintext.
  // kInvalidArgument, kNotFound: the file is invalid or missing. `tls` and `metrics` outlive this.
  static Result<std::unique_ptr<AdminAuth>> Open(std::string token_file, const TlsReloader* tls, Metrics* metrics,
                                                 Logger log);

  // Reads the token file again; keeps the current token if that fails.
  void Reload();

  // Whether authentication is off: there is neither a token nor a ca.crt for the admin port.
  bool IsOpen() const;

  // Nullopt: the request is allowed; otherwise the error response. `is_admin`: the client has the certificate of
  // an administrator.
  std::optional<HttpResponse> Refuse(const HttpRequest& request, bool is_admin);

 private:
  AdminAuth(std::string token_file, std::string token, const TlsReloader* tls, Metrics* metrics, Logger log);

  std::string token_file_;
  std::string token_;
  const TlsReloader* const tls_;
  Logger log_;
  std::string last_error_;
  Counter& refused_total_;
};

// Whether the request has no body, and is for a health check or the metrics, which kubelet and Prometheus read without
// credentials, or for a file of the console.
bool NeedsNoCredentials(const HttpRequest& head);

}  // namespace dynamo
