#include "common/s3/aws_client.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <httplib.h>

#include <fstream>
#include <thread>

#include "tests/lib/temporary_directory.h"
#include "tests/lib/tls/test_authority.h"

namespace dynamo {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;

TEST(AwsClient, TrustsTheFileOfAuthoritiesAsItIsNow) {
  const TestAuthority authority("test"), other("other");
  const TemporaryDirectory directory;
  WriteTlsDirectory(directory.path(), authority.Issue({.hosts = {"localhost"}}));
  httplib::SSLServer server((directory.path() + "/tls.crt").c_str(), (directory.path() + "/tls.key").c_str());
  server.Get("/", [](const httplib::Request&, httplib::Response& out) { out.set_content("hello", "text/plain"); });
  server.set_keep_alive_timeout(1);
  const auto port = static_cast<uint16_t>(server.bind_to_any_port("127.0.0.1"));
  std::thread thread([&server] { server.listen_after_bind(); });
  while (!server.is_running()) std::this_thread::yield();

  const std::string file = directory.path() + "/s3.crt";
  AwsClient client({true, "localhost", port, ""}, {.ca_file = file});
  const http::Request request{"GET", "/", {}, ""};
  const auto missing = client.Send(request);
  std::ofstream(file) << authority.pem();
  const auto trusted = client.Send(request);
  std::ofstream(file) << other.pem();
  const auto replaced = client.Send(request);
  server.stop();
  thread.join();

  ASSERT_FALSE(missing.has_value());
  EXPECT_EQ(missing.error().code, Errc::kStorage);
  EXPECT_THAT(missing.error().message, AllOf(HasSubstr("backup-s3-ca-file"), HasSubstr(file)));
  ASSERT_TRUE(trusted.has_value()) << trusted.error().message;
  EXPECT_EQ(trusted->body, "hello");
  EXPECT_FALSE(replaced.has_value());
}

}  // namespace
}  // namespace dynamo
