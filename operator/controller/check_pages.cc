#include "operator/controller/check_pages.h"

#include <fmt/format.h>
#include <httplib.h>

namespace dynamo::op {

Status CheckPages(const std::string& url) {
  httplib::Client client(url);
  client.set_connection_timeout(std::chrono::seconds(5));
  client.set_read_timeout(std::chrono::seconds(5));
  for (const char* page : {"/healthz", "/readyz", "/metrics"}) {
    const auto answer = client.Get(page);
    if (!answer)
      return Fail(Errc::kUnavailable, fmt::format("no response from {}{}: {}", url, page, to_string(answer.error())));
    if (answer->status != 200)
      return Fail(Errc::kUnavailable, fmt::format("{}{}: {} {}", url, page, answer->status, answer->body));
  }
  return {};
}

}  // namespace dynamo::op
