// Cross-origin resource sharing (CORS): lets the pages of listed origins use the API from a browser.
#pragma once

#include <span>
#include <string>

#include "node/api/http/http_server.h"

namespace dynamo::dynamodb {

// The request's origin if the list has it, or has "*"; otherwise empty.
std::string AllowedOrigin(std::span<const std::string> listed, const HttpRequest& head);
// Lets that origin read the response. Does nothing for an empty origin.
void ShareWithOrigin(std::string_view origin, HttpResponse* response);
// The answer to the OPTIONS request of an allowed origin.
HttpResponse AnswerPreflight(const HttpRequest& head);

}  // namespace dynamo::dynamodb
