#include "node/api/http/csrf_check.h"

#include <algorithm>
#include <array>
#include <boost/asio/ip/address.hpp>
#include <boost/beast/core/string.hpp>
#include <string>

#include "common/base/net.h"

namespace dynamo {
namespace {

using boost::beast::http::field;

// Top-level names that public DNS does not have.
constexpr std::array<std::string_view, 4> kPrivateSuffixes = {".localhost", ".local", ".internal", ".svc"};

constexpr char kFetchSite[] = "Sec-Fetch-Site";

HttpResponse Forbidden(std::string_view why) {
  return JsonResponse(HttpStatus::forbidden, "{\"error\":\"" + std::string(why) + "\",\"code\":\"forbidden\"}\n");
}

// Also without the dot that may end a full name.
Result<std::string> WithoutPort(std::string_view host) {
  const auto with_port = ParseHostPort(host);
  auto alone = with_port ? Result<std::string>(with_port->host) : ParseHost(host);
  // Without its dot, a top-level name of public DNS would look like a private one.
  const bool is_full =
      alone && alone->ends_with('.') && (std::ranges::count(*alone, '.') > 1 || *alone == "localhost.");
  if (is_full) alone->pop_back();
  return alone;
}

bool IsOwnHost(std::string_view host, std::span<const std::string> allowed) {
  if (IsPrivateHost(host)) return true;
  const std::string alone = WithoutPort(host).value_or("");
  return std::ranges::any_of(allowed, [&alone](const std::string& name) {
    return !alone.empty() && boost::beast::iequals(WithoutPort(name).value_or(""), alone);
  });
}

}  // namespace

std::string_view SiteOf(std::string_view url) {
  const size_t scheme = url.find("://");
  if (scheme == std::string_view::npos) return {};
  url.remove_prefix(scheme + 3);
  return url.substr(0, url.find_first_of("/?#"));
}

bool IsPrivateHost(std::string_view host) {
  const auto alone = WithoutPort(host);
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

std::optional<HttpResponse> RefuseCrossSiteRequest(const HttpRequest& request) {
  const std::string_view fetch_site = request[kFetchSite];
  if (fetch_site == "same-origin") return std::nullopt;
  const bool has_origin = request.count(field::origin) > 0;
  const std::string_view origin = SiteOf(request[field::origin]);
  const bool is_own_origin = IsFromOwnPage(request) || boost::beast::iequals(origin, request[field::host]);
  const bool other_origin = has_origin && (origin.empty() || !is_own_origin);
  // "none": the user typed the address.
  if (!other_origin && (fetch_site.empty() || fetch_site == "none")) return std::nullopt;
  return Forbidden("the request comes from a page of another site (see Sec-Fetch-Site, Origin and Host)");
}

bool HostCheck::MayBeOfBrowser(const ClientStream& stream, const HttpRequest& request) {
  if (request.count(field::origin) + request.count(field::referer) + request.count(kConsoleHeader) > 0) return true;
  if (request[field::user_agent].starts_with("Mozilla/")) return true;
  if (!is_to_loopback_) is_to_loopback_ = stream.IsToLoopback();
  return *is_to_loopback_;
}

std::optional<HttpResponse> HostCheck::Refuse(const ClientStream& stream, const HttpRequest& request,
                                              std::span<const std::string> allowed) {
  const std::string_view host = request[field::host];
  const std::string_view origin = request[field::origin];
  if (origin.empty() && (host == accepted_host_ || host.empty())) return std::nullopt;
  if (origin.empty() && IsOwnHost(host, allowed)) {
    accepted_host_ = host;
    return std::nullopt;
  }
  if (stream.secured() || request[kFetchSite] == "same-origin" || !MayBeOfBrowser(stream, request)) return std::nullopt;
  // A proxy may replace Host, but Origin and Referer have the name that the browser uses.
  if (!origin.empty() && IsOwnHost(SiteOf(origin), allowed)) return std::nullopt;
  if (origin.empty() && IsFromOwnPage(request) && IsOwnHost(SiteOf(request[field::referer]), allowed))
    return std::nullopt;
  return Forbidden(kForeignHost);
}

}  // namespace dynamo
