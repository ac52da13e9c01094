#include "node/api/http/csrf_check.h"

#include <gtest/gtest.h>

#include <initializer_list>
#include <string>
#include <utility>

namespace dynamo {
namespace {

namespace http = boost::beast::http;

// `open`: the port needs no credentials.
unsigned StatusOfRequest(const HttpRequest& request, bool open) {
  static const std::string kAllowed[] = {"kv.example.org"};
  asio::io_context io;
  const ClientStream stream{ClientStream::Socket(io.get_executor())};
  auto refusal = RefuseCrossSiteRequest(request);
  if (!refusal && open) refusal = HostCheck().Refuse(stream, request, kAllowed);
  return refusal ? refusal->result_int() : 200u;
}

unsigned StatusOf(const std::string& host, const std::string& origin, bool open = true) {
  HttpRequest request(http::verb::put, "/operations/x", kHttp11);
  request.set(http::field::host, host);
  if (!origin.empty()) request.set(http::field::origin, origin);
  return StatusOfRequest(request, open);
}

TEST(PageGuard, AllowsTheConsoleAndPrograms) {
  EXPECT_EQ(StatusOf("127.0.0.1:8091", "http://127.0.0.1:8091"), 200u);
  EXPECT_EQ(StatusOf("[::1]:8091", "http://[::1]:8091"), 200u);
  EXPECT_EQ(StatusOf("localhost:8091", "https://LOCALHOST:8091"), 200u);
  EXPECT_EQ(StatusOf("node1.example.com:8091", ""), 200u) << "dynamoctl and curl send no Origin";
}

TEST(PageGuard, RefusesPagesOfOtherSites) {
  for (const char* origin :
       {"http://example.com", "http://127.0.0.1:8092", "null", "http://127.0.0.1:8091.example.com"}) {
    EXPECT_EQ(StatusOf("127.0.0.1:8091", origin), 403u) << origin;
    EXPECT_EQ(StatusOf("127.0.0.1:8091", origin, /*open=*/false), 403u) << origin;
  }
}

TEST(PageGuard, RefusesPublicNamesUnlessCredentialsProtectThePort) {
  EXPECT_EQ(StatusOf("example.com:8091", "http://example.com:8091"), 403u);
  EXPECT_EQ(StatusOf("KV.example.org:8091", "http://KV.example.org:8091"), 200u) << "allowed-hosts";
}

// For an open port, with the Host that nginx sends by default unless `headers` has another.
unsigned StatusBehindProxy(std::initializer_list<std::pair<const char*, const char*>> headers, bool open = true) {
  HttpRequest request(http::verb::put, "/client/ping", kHttp11);
  request.set(http::field::host, "10.0.0.1:8091");
  for (const auto& [name, value] : headers) request.set(name, value);
  return StatusOfRequest(request, open);
}

TEST(PageGuard, AllowsTheConsoleBehindAProxy) {
  EXPECT_EQ(StatusBehindProxy({{"Origin", "https://example.com"}, {"Sec-Fetch-Site", "same-origin"}}), 200u);
  EXPECT_EQ(StatusBehindProxy({{"Origin", "http://proxy:8080"}, {kConsoleHeader, "1"}}), 200u);
  EXPECT_EQ(StatusBehindProxy({{"Origin", "http://example.com"}, {kConsoleHeader, "1"}}, /*open=*/false), 200u);
  EXPECT_EQ(StatusBehindProxy({{"Host", "n.example.com"}, {"Referer", "http://proxy/console"}, {kConsoleHeader, "1"}}),
            200u);
  EXPECT_EQ(StatusBehindProxy({{"Sec-Fetch-Site", "none"}}), 200u);
}

TEST(PageGuard, RefusesOtherSitesBehindAProxy) {
  for (const char* site : {"cross-site", "same-site"}) {
    EXPECT_EQ(StatusBehindProxy({{"Sec-Fetch-Site", site}, {kConsoleHeader, "1"}}, /*open=*/false), 403u) << site;
  }
  EXPECT_EQ(StatusBehindProxy({{"Origin", "http://proxy:8081"}}), 403u);
  EXPECT_EQ(StatusBehindProxy({{"Origin", "null"}, {kConsoleHeader, "1"}}, /*open=*/false), 403u);
}

TEST(PageGuard, RefusesPublicNamesThatSendTheConsolesHeader) {
  EXPECT_EQ(StatusBehindProxy({{"Origin", "http://example.com"}, {kConsoleHeader, "1"}}), 403u);
  EXPECT_EQ(StatusBehindProxy({{"Host", "example.com"}, {kConsoleHeader, "1"}}), 403u);
  EXPECT_EQ(StatusBehindProxy({{"Host", "example.com"}, {"Referer", "http://example.com/"}, {kConsoleHeader, "1"}}),
            403u);
  EXPECT_EQ(StatusBehindProxy({{"Host", "example.com"}, {"Referer", "http://proxy/"}}), 403u);
}

TEST(PageGuard, KnowsABrowserWithoutOriginAndReferer) {
  EXPECT_EQ(StatusBehindProxy({{"Host", "example.com"}, {"User-Agent", "Mozilla/5.0"}}), 403u);
  EXPECT_EQ(StatusBehindProxy({{"Host", "example.com"}, {"User-Agent", "curl/8.0"}}), 200u);
}

TEST(PageGuard, KnowsPrivateHosts) {
  for (const char* host : {"10.0.0.1", "10.0.0.1:80", "[fe80::1]:8091", "node1", "demo.dynamo.svc:8091",
                           "n.Cluster.LOCAL", "localhost.", "a.svc.cluster.local."}) {
    EXPECT_TRUE(IsPrivateHost(host)) << host;
  }
  for (const char* host : {"", "example.com", "10.0.0.1.example.com:8091", "svc.example.com", "http://localhost"}) {
    EXPECT_FALSE(IsPrivateHost(host)) << host;
  }
}

}  // namespace
}  // namespace dynamo
