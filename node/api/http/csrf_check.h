// Keeps the pages of other sites from using the admin port through an administrator's browser.
#pragma once

#include <optional>
#include <string_view>

#include "node/api/http/http_server.h"

namespace dynamo {

// "store:8098" of "http://store:8098/page"; empty if `url` is not a URL.
std::string_view SiteOf(std::string_view url);

// Whether the host of a Host header cannot be that of a site elsewhere: an address, or a name that is not public.
bool IsPrivateHost(std::string_view host);

// The console sends this header with each request. A browser lets a page of another origin add it only if the server
// allows that beforehand, which the admin port never does.
inline constexpr char kConsoleHeader[] = "Dynamo-Console";

// Whether the request shows that it comes from a page of the origin that it was sent to. Unlike a comparison with Host,
// this holds behind any proxy.
bool IsFromOwnPage(const HttpRequest& request);

// The refusal of a request that a browser sends for another site's page; nullopt: it is allowed. Call it for requests
// that change something or read objects.
//
// Browsers send Sec-Fetch-Site, which decides, but only with HTTPS and to the loopback interface. Elsewhere they name
// the page's site in Origin, which must agree with Host unless IsFromOwnPage. That leaves sites whose name suddenly
// leads to this port (DNS rebinding), which a certificate rules out for HTTPS. They lack credentials, so it matters
// only if the port is `open`, and then a browser must use a private host. Programs that are no browsers send no Origin.
// `from_page`: only the console sends such requests, so Origin may be missing.
std::optional<HttpResponse> RefuseCrossSiteRequest(const HttpRequest& request, bool open, bool from_page);

}  // namespace dynamo
