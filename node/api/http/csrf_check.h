// Keeps the pages of other sites from using a node through a browser that can reach it.
#pragma once

#include <optional>
#include <span>
#include <string>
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
// the page's site in Origin, which must agree with Host unless IsFromOwnPage. Programs that are no browsers send no
// Origin.
std::optional<HttpResponse> RefuseCrossSiteRequest(const HttpRequest& request);

inline constexpr char kForeignHost[] =
    "this port needs no credentials, and any site could lead its own name here: use HTTPS, an IP address or a private "
    "name, or list the host name in the node setting allowed-hosts";

// Stops the page of a site whose name suddenly leads to this port (DNS rebinding). To the browser, its requests are not
// cross-site. Such a page has no credentials, and a certificate rules it out for HTTPS, so check only the requests that
// need no credentials. One for each connection.
class HostCheck {
 public:
  // The refusal of a request that may be a browser's, and names a host that is neither private nor `allowed`. A GET may
  // show no sign of a browser, so each request to a loopback address counts as one.
  std::optional<HttpResponse> Refuse(const ClientStream& stream, const HttpRequest& request,
                                     std::span<const std::string> allowed);

 private:
  bool MayBeOfBrowser(const ClientStream& stream, const HttpRequest& request);

  std::string accepted_host_;  // Of an earlier request, which spares parsing it again.
  std::optional<bool> is_to_loopback_;
};

}  // namespace dynamo
