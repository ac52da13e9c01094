#include "node/api/dynamodb/browser_origins.h"

#include <algorithm>

#include "common/base/text.h"

namespace dynamo::dynamodb {

std::string AllowedOrigin(std::span<const std::string> listed, const HttpRequest& head) {
  const std::string_view origin = head["Origin"];
  // People copy an origin from the address bar, with its slash.
  const auto allows = [origin](std::string_view one) {
    return one == "*" || SameWord(one.substr(0, one.find_last_not_of('/') + 1), origin);
  };
  return std::string(std::ranges::any_of(listed, allows) ? origin : "");
}

void ShareWithOrigin(std::string_view origin, HttpResponse* response) {
  if (origin.empty()) return;
  AddHeader(*response, "Access-Control-Allow-Origin", origin);
  response->set("Access-Control-Expose-Headers", "x-amzn-RequestId, x-amz-crc32, x-amz-retry-after, Date");
  response->set("Vary", "Origin");
}

HttpResponse AnswerPreflight(const HttpRequest& head) {
  HttpResponse response(HttpStatus::ok, kHttp11);
  response.set("Access-Control-Allow-Methods", "GET, POST");
  AddHeader(response, "Access-Control-Allow-Headers", head["Access-Control-Request-Headers"]);
  response.set("Access-Control-Max-Age", "600");
  return response;
}

}  // namespace dynamo::dynamodb
