// dynamoctl with a node that uses https.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <httplib.h>

#include <fstream>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "common/base/text.h"
#include "tests/lib/temporary_directory.h"
#include "tests/lib/tls/test_authority.h"
#include "tests/unit/tools/scripted_node.h"

namespace dynamo::ctl {
namespace {

class SecureNodeTest : public ::testing::Test {
 protected:
  SecureNodeTest() {
    WriteTlsDirectory(directory_.path() + "/node", authority_.Issue({.hosts = {"127.0.0.1"}}));
    WriteTlsDirectory(directory_.path() + "/admin", authority_.Issue({.uris = {"dynamo://demo/admin"}}));
    std::ofstream(directory_.path() + "/token") << "sesame\n";
  }
  ~SecureNodeTest() override {
    if (!server_) return;
    server_->stop();
    thread_.join();
  }

  // `require_certificate`: clients must have a certificate of the authority.
  void Serve(bool require_certificate) {
    server_ = std::make_unique<httplib::SSLServer>(File("node/tls.crt").c_str(), File("node/tls.key").c_str(),
                                                   require_certificate ? File("node/ca.crt").c_str() : nullptr);
    server_->Get(".*", [this](const httplib::Request& request, httplib::Response& response) {
      seen_ = request.get_header_value("Authorization");
      response.status = 404;
      response.set_content("not found\n", "text/plain");
    });
    port_ = server_->bind_to_any_port("127.0.0.1");
    thread_ = std::thread([this] { server_->listen_after_bind(); });
    while (!server_->is_running()) std::this_thread::yield();
  }
  std::string File(const std::string& name) const { return directory_.path() + "/" + name; }
  // Runs `dynamoctl status`. If it reaches the node, it exits with 1 and the message "not found".
  Outcome Status(std::vector<std::string> more) {
    more.insert(more.begin(), {"status", "--admin", "https://127.0.0.1:" + std::to_string(port_)});
    return Ctl(more);
  }

  TestAuthority authority_{"authority"};
  TemporaryDirectory directory_;
  std::unique_ptr<httplib::SSLServer> server_;
  int port_ = 0;
  std::string seen_ = "no request";
  std::thread thread_;
};

TEST_F(SecureNodeTest, TrustsOnlyTheGivenAuthority) {
  Serve(/*require_certificate=*/false);
  EXPECT_THAT(Status({"--tls-ca", File("node/ca.crt")}).err, ::testing::HasSubstr("not found"));
  EXPECT_EQ(seen_, "");
  seen_ = "no request";
  EXPECT_THAT(Status({}).err, ::testing::HasSubstr("no response from https://127.0.0.1"));
  const TestAuthority other("other");
  std::ofstream(File("other.crt")) << other.pem();
  EXPECT_THAT(Status({"--tls-ca", File("other.crt")}).err, ::testing::HasSubstr("no response from https://127.0.0.1"));
  EXPECT_EQ(seen_, "no request");
}

TEST_F(SecureNodeTest, TrustsAnIntermediateAuthorityWithoutItsRoot) {
  const TestAuthority below("below", std::chrono::hours(24), &authority_);
  WriteTlsDirectory(File("node"), below.Issue({.hosts = {"127.0.0.1"}}));
  Serve(/*require_certificate=*/false);
  EXPECT_THAT(Status({"--tls-ca", File("node/ca.crt")}).err, ::testing::HasSubstr("not found"));
}

TEST_F(SecureNodeTest, NamesTheFileThatIsInvalid) {
  Serve(/*require_certificate=*/false);
  std::ofstream(File("empty")) << "";
  const std::string ca = File("node/ca.crt");
  for (const std::string& wrong : {File("missing"), File("empty"), File("token")}) {
    for (const Outcome& outcome : {Status({"--tls-ca", wrong}),
                                   Status({"--tls-ca", ca, "--tls-cert", wrong, "--tls-key", File("admin/tls.key")}),
                                   Status({"--tls-ca", ca, "--tls-cert", File("admin/tls.crt"), "--tls-key", wrong})}) {
      EXPECT_EQ(outcome.code, 2) << outcome.err;
      EXPECT_THAT(outcome.err, ::testing::HasSubstr(wrong));
    }
  }
  EXPECT_EQ(seen_, "no request");
}

TEST_F(SecureNodeTest, SendsTheToken) {
  Serve(/*require_certificate=*/false);
  Status({"--tls-ca", File("node/ca.crt"), "--admin-token-file", File("token")});
  EXPECT_EQ(seen_, "Bearer sesame");
}

TEST_F(SecureNodeTest, StripsByteOrderMarkAndLineEndFromSecrets) {
  Serve(/*require_certificate=*/false);
  std::ofstream(File("windows")) << "\ufeffopen sesame\r\n";
  Status({"--tls-ca", File("node/ca.crt"), "--admin-token-file", File("windows")});
  EXPECT_EQ(seen_, "Bearer open sesame");
  const std::string http = "https://127.0.0.1:" + std::to_string(port_);
  Ctl({"get", "t/b/k", "--http", http, "--tls-ca", File("node/ca.crt"), "--user", "app", "--password-file",
       File("windows")});
  EXPECT_EQ(seen_, "Basic " + Base64Encode("app:open sesame"));
  seen_ = "no request";
  std::ofstream(File("two")) << "new\nold\n";
  EXPECT_EQ(Status({"--tls-ca", File("node/ca.crt"), "--admin-token-file", File("two")}).code, 2);
  EXPECT_EQ(seen_, "no request");
}

TEST_F(SecureNodeTest, SendsTheClientCertificate) {
  Serve(/*require_certificate=*/true);
  Status({"--tls-ca", File("node/ca.crt")});
  EXPECT_EQ(seen_, "no request");
  Status({"--tls-ca", File("node/ca.crt"), "--tls-cert", File("admin/tls.crt"), "--tls-key", File("admin/tls.key")});
  EXPECT_EQ(seen_, "");
}

TEST_F(SecureNodeTest, SendsTheTokenToTheAdminPortOnly) {
  Serve(/*require_certificate=*/false);
  const Outcome get = Ctl({"get", "t/b/k", "--http", "https://127.0.0.1:" + std::to_string(port_), "--tls-ca",
                           File("node/ca.crt"), "--admin-token-file", File("token")});
  EXPECT_EQ(get.code, 1);
  EXPECT_EQ(seen_, "");
}

TEST(DynamoctlTls, AMissingFileIsAnInvalidCommandLine) {
  EXPECT_EQ(Ctl({"status", "--tls-ca", "/nowhere/ca.crt"}).code, 2);
}

TEST(DynamoctlTls, RejectsUnreadableAndEmptySecretFiles) {
  const TemporaryDirectory directory;
  const std::string empty = directory.path() + "/empty";
  std::ofstream(empty).close();
  for (const std::string& file : {empty, directory.path() + "/nothing"}) {
    EXPECT_EQ(Ctl({"status", "--admin-token-file", file}).code, 2) << file;
    EXPECT_EQ(Ctl({"get", "t/b/k", "--user", "app", "--password-file", file}).code, 2) << file;
  }
  EXPECT_EQ(Ctl({"get", "t/b/k", "--user", "app"}).code, 2);
}

}  // namespace
}  // namespace dynamo::ctl
