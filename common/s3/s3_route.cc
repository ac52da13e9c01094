#include "common/s3/s3_route.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <boost/asio/ip/address.hpp>
#include <string_view>
#include <utility>

#include "common/s3/aws_credentials.h"
#include "common/s3/xml_document.h"

namespace dynamo {
namespace {

// Of Alibaba's OSS, Huawei's OBS and Tencent's COS.
constexpr std::array<std::string_view, 3> kRefusalsOfPathStyle{"SecondLevelDomainForbidden",
                                                               "VirtualHostDomainRequired", "PathStyleDomainForbidden"};

// A region becomes one label of a host's name.
bool IsRegionName(std::string_view name) {
  constexpr size_t kLabelBytesMax = 63;
  return name.size() <= kLabelBytesMax &&
         name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") == std::string_view::npos;
}

bool RefusesPathStyle(const http::Answer& answer) {
  if (answer.ok()) return false;
  const std::string code = XmlDocument(answer.body).Text("//Code");
  return std::ranges::find(kRefusalsOfPathStyle, code) != kRefusalsOfPathStyle.end();
}

bool CanHaveSubdomains(const Url& server) {
  boost::system::error_code is_no_address;
  boost::asio::ip::make_address(server.host, is_no_address);
  return is_no_address.failed();
}

}  // namespace

// A redirection has the region only in its header, and the refusal of a signature may have it only in its body.
std::string RegionNamedBy(const http::Answer& answer) {
  if (answer.status != 301 && answer.status != 307 && answer.status != 400) return "";
  std::string region(answer.header("x-amz-bucket-region"));
  if (region.empty()) region = XmlDocument(answer.body).Text("//Region");
  return IsRegionName(region) ? region : "";
}

Result<S3Route> S3Route::First(std::string bucket, const std::string& endpoint, std::string region) {
  S3Route route{std::move(bucket), std::nullopt, std::move(region)};
  const Result<Url> server = ParseUrl(endpoint.empty() ? route.Server().text() : endpoint);
  if (!server) return Fail(Errc::kInvalidArgument, "the endpoint of S3: " + server.error().message);
  if (!endpoint.empty()) route.endpoint = *server;
  // A certificate for *.s3.REGION.amazonaws.com is not one for names with more dots.
  if (endpoint.empty() && !route.bucket.contains('.')) route.style = Style::kVirtualHost;
  return route;
}

std::optional<S3Route> S3Route::CorrectedBy(const http::Answer& answer) const {
  if (std::string named = RegionNamedBy(answer); !named.empty() && named != region) {
    return S3Route{bucket, endpoint, std::move(named), style};
  }
  if (style == Style::kPath && RefusesPathStyle(answer) && CanHaveSubdomains(Server())) {
    return S3Route{bucket, endpoint, region, Style::kVirtualHost};
  }
  return std::nullopt;
}

Url S3Route::Server() const {
  Url server = endpoint.value_or(Url{.host = fmt::format("s3.{}.{}", region, AwsDomain(region)), .path = ""});
  if (style == Style::kVirtualHost) server.host.insert(0, bucket + ".");
  return server;
}

std::string S3Route::Path() const { return Server().path + (style == Style::kPath ? "/" + bucket + "/" : "/"); }

}  // namespace dynamo
