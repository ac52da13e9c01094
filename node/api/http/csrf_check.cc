#include "node/api/http/csrf_check.h"

#include <algorithm>
#include <array>
#include <boost/asio/ip/address.hpp>
#include <boost/beast/core/string.hpp>
#include <string>

#include "common/base/net.h"

namespace dynamo {
namespace {

// Top-level names that public DNS does not have.
constexpr std::array<std::string_view, 4> kPrivateSuffixes = {".localhost", ".local", ".internal", ".svc"};

constexpr char kFetchSite[] = "Sec-Fetch-Site";

HttpResponse Forbidden(std::string_view why) {
  return JsonResponse(HttpStatus::forbidden, "{\"error\":\"" + std::string(why) + "\",\"code\":\"forbidden\"}\n");
}

}  // namespace

std::string_view SiteOf(std::string_view url) {
  const size_t scheme = url.find("://");
  if (scheme == std::string_view::npos) return {};
  url.remove_prefix(scheme + 3);
  return url.substr(0, url.find_first_of("/?#"));
}

bool IsPrivateHost(std::string_view host) {
  const auto with_port = ParseHostPort(host);
  const auto alone = with_port ? Result<std::string>(with_port->host) : ParseHost(host);
  if (!alone) return false;
  boost::system::error_code error;
  boost::asio::ip::make_address(*alone, error);
  if (!error || alone->find('.') == std::string::npos) return true;
  return std::ranges::any_of(kPrivateSuffixes, [&alone](std::string_view suffix) {
    return alone->size() > suffix.size() &&
           boost::beast::iequals(std::string_view(*alone).substr(alone->size() - suffix.size()), suffix);
  });
}

bool IsFromOwnPage(const HttpRequest& request) {
  const std::string_view site = request[kFetchSite];
  return site.empty() ? request.count(kConsoleHeader) > 0 : site == "same-origin";
}

std::optional<HttpResponse> RefuseCrossSiteRequest(const HttpRequest& request, bool open, bool from_page) {
  namespace beast_http = boost::beast::http;
  const std::string_view fetch_site = request[kFetchSite];
  if (fetch_site == "same-origin") return std::nullopt;
  const std::string_view host = request[beast_http::field::host];
  const bool has_origin = request.count(beast_http::field::origin) > 0;
  const std::string_view origin = SiteOf(request[beast_http::field::origin]);
  const bool own_page = IsFromOwnPage(request);
  const bool other_origin = has_origin && (origin.empty() || !(own_page || boost::beast::iequals(origin, host)));
  // "none": the user typed the address.
  if (other_origin || (!fetch_site.empty() && fetch_site != "none")) {
    return Forbidden("the request comes from a page of another site (see Sec-Fetch-Site, Origin and Host)");
  }
  if (!open || (!has_origin && !from_page)) return std::nullopt;
  // A proxy may replace Host, but Origin and Referer have the name that the browser uses.
  const bool private_name =
      has_origin ? IsPrivateHost(origin)
                 : IsPrivateHost(host) || (own_page && IsPrivateHost(SiteOf(request[beast_http::field::referer])));
  if (private_name) return std::nullopt;
  return Forbidden(
      "without admin-token-file, browsers must use HTTPS, an IP address or a private name, since any site could lead "
      "its own name here");
}

}  // namespace dynamo
