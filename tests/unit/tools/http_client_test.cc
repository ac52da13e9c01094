#include "common/admin/http_client.h"

#include <gtest/gtest.h>
#include <httplib.h>

#include <string>

#include "tests/unit/tools/scripted_node.h"
#include "tools/dynamoctl/object_client.h"

namespace dynamo::ctl {
namespace {

TEST(HttpClient, ReturnsHeadersAsTheyWereSentAndReconnects) {
  ScriptedNode node;  // Closes a connection after five requests.
  node.server.Get("/long", [](const httplib::Request&, httplib::Response& response) {
    response.set_header("X-Riak-Meta-Discount", "50%25");
    response.set_header("Link", std::string(30'000, 'l'));
    response.set_header("Content-Encoding", "gzip");
    response.set_content("not really", "text/plain");
  });
  admin::HttpClient client{admin::Endpoint(node.endpoint())};
  for (int i = 0; i < 12; ++i) {
    const auto reply = client.Send({"GET", "/long", {}, ""});
    ASSERT_TRUE(reply) << reply.error().message;
    EXPECT_EQ(reply->header("x-riak-meta-discount"), "50%25");
    EXPECT_EQ(reply->header("Link").size(), 30'000u);
    EXPECT_EQ(reply->body, "not really");
  }
  const auto refused = client.Send({"GET", "/long", {{"Content-Type", "a\r\nb: c"}}, ""});
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().code, Errc::kInvalidArgument);
}

TEST(HttpClient, AsksForPartsSinceMetadataCanExceedTheLimitForHeaders) {
  const std::string large = std::string(400'000, 'm') + "\u3000";
  ScriptedNode node;
  node.server.Get(".*", [&large](const httplib::Request& request, httplib::Response& response) {
    EXPECT_TRUE(request.get_header_value("Accept").starts_with("multipart/mixed;always"));
    response.status = 300;
    response.set_content("\r\n--B\r\nX-Riak-Meta-Large: " + large + "\r\n\r\nvalue\r\n--B--\r\n",
                         "multipart/mixed; boundary=B");
  });
  const auto found = ObjectClient(admin::Endpoint(node.endpoint())).Get({"t", "b", "k"}, {});
  ASSERT_TRUE(found) << found.error().message;
  EXPECT_TRUE(found->values.at(0).metadata.at(0).second == large);
}

}  // namespace
}  // namespace dynamo::ctl
