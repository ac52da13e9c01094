// Reload of auth-users-file in running nodes.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <httplib.h>
#include <sys/stat.h>

#include <chrono>
#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include "common/base/text.h"
#include "common/users/password.h"
#include "tests/cluster/real_cluster.h"
#include "tests/lib/temporary_directory.h"
#include "tests/lib/tls/test_authority.h"

namespace dynamo::cluster {
namespace {

using std::chrono::seconds;
using ::testing::HasSubstr;

std::string UserWith(const std::string& permission) {
  return "users:\n- name: app\n  password_hash: " + ToText(HashPassword("sesame", NewSalt(), 10'000)) +
         "\n  grants:\n  - permissions: [" + permission + "]\n    on: {type: default, bucket: b}\n";
}

class UsersClusterTest : public ::testing::Test {
 protected:
  UsersClusterTest() {
    TlsFiles files = authority_.Issue({.hosts = {"127.0.26.1", "127.0.26.2", "127.0.26.3"}});
    WriteTlsDirectory(directory_.path() + "/client", files);
    std::ofstream(authority_file_) << authority_.pem();
    Write(UserWith("riak_kv.get"));
  }
  void Write(const std::string& text) { std::ofstream(users_file_, std::ios::trunc) << text; }
  // Users close the admin port, so the nodes get them after the cluster is created.
  void CreateWithUsers(RealCluster* cluster) {
    cluster->Create();
    const std::string token = directory_.path() + "/token";
    std::ofstream(token) << "right\n";
    for (size_t i = 0; i < cluster->size(); ++i) {
      NodeProcess& node = cluster->node(i);
      std::vector<std::string> arguments = node.arguments();
      arguments.insert(arguments.end(),
                       {"--tls-client", "optional", "--tls-client-folder", directory_.path() + "/client"});
      arguments.insert(arguments.end(), {"--auth-users-file", users_file_, "--tls-reload-interval-ms", "100"});
      arguments.insert(arguments.end(), {"--admin-token-file", token});
      EXPECT_EQ(node.Terminate(), 0);
      node.set_arguments(std::move(arguments));
      node.Start();
      EXPECT_TRUE(Eventually(seconds(30), [&node] {
        const auto answer = httplib::Client("http://" + node.admin()).Get("/readyz");
        return answer && answer->status == 200;
      }));
    }
  }
  // The HTTP status of a write; 0: no response.
  int Put(const std::string& url, const std::string& password, std::string* body = nullptr) {
    httplib::Client client(url);
    client.set_ca_cert_path(authority_file_.c_str());
    if (!password.empty()) client.set_basic_auth("app", password);
    const auto answer = client.Put("/buckets/b/keys/k", "v", "text/plain");
    if (body != nullptr && answer) *body = answer->body;
    return answer ? answer->status : 0;
  }

  TemporaryDirectory directory_;
  TestAuthority authority_{"authority"};
  const std::string users_file_ = directory_.path() + "/users.yaml";
  const std::string authority_file_ = directory_.path() + "/ca.crt";
};

TEST_F(UsersClusterTest, ReloadsUsersOnEveryNodeUnlessTheFileIsInvalid) {
  RealCluster cluster(26, 3);
  CreateWithUsers(&cluster);
  const std::string https = "https://" + cluster.node(0).http();
  EXPECT_EQ(Put("http://" + cluster.node(0).http(), "sesame"), 426);
  EXPECT_EQ(Put(https, ""), 401);
  EXPECT_EQ(Put(https, "wrong"), 401);
  std::string body;
  EXPECT_EQ(Put(https, "sesame", &body), 403);
  EXPECT_THAT(body, HasSubstr("User 'app' does not have 'riak_kv.put' on default/b"));

  Write(UserWith("riak_kv.put"));
  for (size_t i = 0; i < cluster.size(); ++i) {
    EXPECT_TRUE(Eventually(seconds(20), [&] { return Put("https://" + cluster.node(i).http(), "sesame") == 204; }));
  }
  Write("users: none\n");
  EXPECT_TRUE(
      Eventually(seconds(20), [&] { return cluster.node(0).Log().find("users_reload_failed") != std::string::npos; }));
  EXPECT_EQ(Put(https, "sesame"), 204);
  EXPECT_EQ(cluster.node(1).Terminate(), 0);
  cluster.node(1).Start();
  EXPECT_EQ(cluster.node(1).AwaitEnd(20), 2);
  EXPECT_THAT(cluster.node(1).Log(), HasSubstr("users.yaml:1: users: expected a list of at least one user"));
}

TEST_F(UsersClusterTest, AdminPortTakesPasswordsWithoutTlsOverLoopback) {
  Write(UserWith("riak_kv.put"));
  RealCluster cluster(26, 3);
  CreateWithUsers(&cluster);
  const auto put_as = [&cluster](const std::string& login) {
    const auto answer =
        httplib::Client("http://" + cluster.node(0).admin())
            .Put("/client/buckets/b/keys/k",
                 {{"Authorization", "Bearer right"}, {"Client-Authorization", "Basic " + Base64Encode(login)}}, "v",
                 "text/plain");
    return answer ? answer->status : 0;
  };
  EXPECT_EQ(put_as("app:wrong"), 401);
  EXPECT_EQ(put_as("app:sesame"), 204);
}

TEST_F(UsersClusterTest, AdminPortAsksForTheTokenBeforeItReadsABody) {
  const std::string token = directory_.path() + "/token";
  std::ofstream(token) << "right\n";
  RealCluster cluster(26, 1, {"--admin-token-file", token});
  cluster.node(0).Start();
  httplib::Client client("http://" + cluster.node(0).admin());
  ASSERT_TRUE(Eventually(seconds(20), [&client] { return static_cast<bool>(client.Get("/healthz")); }));
  for (const char* path : {"/plan", "/healthz"}) {
    // The body never follows.
    const auto answer = client.Get(path, {{"Content-Length", "1000000"}});
    EXPECT_EQ(answer ? answer->status : 0, 401) << path;
  }
}

TEST_F(UsersClusterTest, ServesWhileItReadsTheFile) {
  Write(UserWith("riak_kv.put"));
  RealCluster cluster(26, 1);
  CreateWithUsers(&cluster);
  const std::string next = users_file_ + ".next";
  ASSERT_EQ(mkfifo(next.c_str(), 0600), 0);
  std::filesystem::rename(next, users_file_);
  // Opening a pipe waits for its reader, which then waits for the content.
  std::ofstream pipe(users_file_);
  EXPECT_TRUE(httplib::Client("http://" + cluster.node(0).admin()).Get("/healthz"));
  std::ofstream(next) << UserWith("riak_kv.get");
  std::filesystem::rename(next, users_file_);
}

}  // namespace
}  // namespace dynamo::cluster
