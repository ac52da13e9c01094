#include "node/api/admin/console_files.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

namespace dynamo {
namespace {

namespace http = boost::beast::http;
using testing::HasSubstr;

HttpResponse Get(const std::string& target, http::field field = http::field::accept, const std::string& value = "*/*") {
  HttpRequest request(http::verb::get, target, kHttp11);
  request.set(field, value);
  return AnswerConsole(request);
}

TEST(ConsoleFiles, ServesThePageAndTheManual) {
  const HttpResponse page = Get("/console?x");
  EXPECT_EQ(page.result_int(), 200u);
  EXPECT_EQ(page[http::field::content_type], "text/html; charset=utf-8");
  EXPECT_THAT(page.body(), HasSubstr("<!doctype html>"));
  EXPECT_THAT(Get("/console/manual/monitoring.md").body(), HasSubstr("# Monitoring"));
  EXPECT_THAT(Get("/console/manual/reference/settings.md").body(), HasSubstr("# Settings"));
  EXPECT_EQ(Get("/console/nothing.js").result_int(), 404u);
  EXPECT_EQ(Get("/console/").result_int(), 308u);
}

TEST(ConsoleFiles, AllowsNoScriptOrStyleWithinThePage) {
  for (const ConsoleFile& file : ConsoleFiles()) {
    const HttpResponse response = Get("/console/" + std::string(file.path));
    EXPECT_THAT(std::string(response["Content-Security-Policy"]), HasSubstr("default-src 'none'; script-src 'self';"));
    EXPECT_THAT(std::string(response["Content-Security-Policy"]), Not(HasSubstr("unsafe")));
    EXPECT_EQ(response["X-Content-Type-Options"], "nosniff");
  }
}

TEST(ConsoleFiles, SendsAFileAgainOnlyIfItChanged) {
  const std::string tag(Get("/console")[http::field::etag]);
  EXPECT_EQ(Get("/console", http::field::if_none_match, "W/" + tag).result_int(), 304u);
  EXPECT_EQ(Get("/console", http::field::if_none_match, "\"other\"").result_int(), 200u);
}

TEST(ConsoleFiles, CompressesForBrowsersThatAskForIt) {
  const std::string path = "/console/manual/operations.md";
  const HttpResponse compressed = Get(path, http::field::accept_encoding, "gzip, br");
  EXPECT_EQ(compressed[http::field::content_encoding], "gzip");
  EXPECT_EQ(compressed.body().substr(0, 2), "\x1f\x8b");
  EXPECT_LT(compressed.body().size(), Get(path).body().size() / 2);
}

TEST(ConsoleFiles, KnowsItsPaths) {
  EXPECT_TRUE(IsConsolePath("/console"));
  EXPECT_TRUE(IsConsolePath("/console/main.js"));
  EXPECT_FALSE(IsConsolePath("/consoles"));
  EXPECT_FALSE(IsConsolePath("/members"));
}

}  // namespace
}  // namespace dynamo
