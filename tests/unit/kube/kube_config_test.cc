#include "common/kube/kube_config.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <filesystem>
#include <fstream>
#include <tuple>

#include "common/base/text.h"
#include "common/kube/token_source.h"
#include "tests/lib/kube/manual_clock.h"
#include "tests/lib/temporary_directory.h"

namespace dynamo::kube {
namespace {

using ::testing::HasSubstr;

const std::string kKubeConfigText =
    "apiVersion: v1\ncurrent-context: here\n"
    "contexts: [{name: here, context: {cluster: c, user: u, namespace: shop}}]\n"
    "clusters: [{name: c, cluster: {server: 'https://10.0.0.1:6443', certificate-authority-data: " +
    Base64Encode("CA") +
    "}}]\n"
    "users: [{name: u, user: {token: secret}}]\n";

TEST(KubeConfig, ReadsTheCurrentContext) {
  const auto config = ParseKubeConfig(kKubeConfigText);
  ASSERT_TRUE(config) << config.error().message;
  EXPECT_EQ(config->where(), "https://10.0.0.1:6443");
  EXPECT_EQ(config->ca_pem, "CA");
  EXPECT_EQ(config->token, "secret");
  EXPECT_EQ(config->default_namespace, "shop");
}

TEST(KubeConfig, ReportsUnsupportedOrInvalidParts) {
  const auto message = [](std::string text, const std::string& from, const std::string& to) {
    text.replace(text.find(from), from.size(), to);
    const auto config = ParseKubeConfig(text);
    return config ? "accepted" : config.error().message;
  };
  EXPECT_THAT(message(kKubeConfigText, "current-context: here", "current-context: there"), HasSubstr("there"));
  EXPECT_THAT(message(kKubeConfigText, "https://10.0.0.1:6443", "ftp://x"), HasSubstr("https://HOST:PORT"));
  EXPECT_THAT(message(kKubeConfigText, ":6443", ":x"), HasSubstr("not a valid port"));
  EXPECT_THAT(message(kKubeConfigText, "token: secret", "exec: {command: aws}"), HasSubstr("plugin"));
  EXPECT_THAT(message(kKubeConfigText, "server:", "insecure-skip-tls-verify: true, server:"), HasSubstr("insecure"));
  EXPECT_THAT(message(kKubeConfigText, "users: [", "users: {"), HasSubstr("YAML"));
  EXPECT_FALSE(ParseKubeConfig("[]"));
  EXPECT_FALSE(ParseKubeConfig(""));
}

TEST(KubeConfig, AcceptsFormsThatKubectlAccepts) {
  const std::string authority(60, 'a');
  std::string lines = Base64Encode(authority);
  lines.insert(64, "\n        ");
  std::string text = kKubeConfigText;
  text.replace(text.find(Base64Encode("CA")), 4, "\"" + lines + "\"");
  text.replace(text.find("token: secret"), 13, "token: \"secret\\r\\n\"");
  const auto config = ParseKubeConfig(text);
  ASSERT_TRUE(config) << config.error().message;
  EXPECT_EQ(config->ca_pem, authority);
  EXPECT_EQ(config->token, "secret");
}

TEST(KubeConfig, KeepsThePathOfAServerBehindAProxy) {
  std::string text = kKubeConfigText;
  text.replace(text.find("https://10.0.0.1:6443"), 21, "https://proxy:8443/k8s/clusters/one/");
  const auto config = ParseKubeConfig(text);
  ASSERT_TRUE(config) << config.error().message;
  EXPECT_EQ(config->host, "proxy");
  EXPECT_EQ(config->port, 8443);
  EXPECT_EQ(config->where(), "https://proxy:8443/k8s/clusters/one");
}

TEST(KubeConfig, ReadsFilesWithCertificatesAgain) {
  const TemporaryDirectory directory;
  const auto write = [&](const std::string& name, const char* text) {
    std::ofstream(directory.path() + "/" + name) << text;
  };
  for (const char* name : {"ca", "certificate", "key"}) write(name, "old");
  std::string text = kKubeConfigText;
  text.replace(text.find("certificate-authority-data: " + Base64Encode("CA")), 32, "certificate-authority: ca");
  text.replace(text.find("token: secret"), 13, "client-certificate: certificate, client-key: key");
  const auto config = ParseKubeConfig(text, "", directory.path());
  ASSERT_TRUE(config) << config.error().message;
  for (const char* name : {"ca", "certificate"}) write(name, "new");
  std::filesystem::remove(directory.path() + "/key");
  const KubeConfig now = config->WithCurrentFiles();
  EXPECT_EQ(now.ca_pem, "new");
  EXPECT_EQ(now.client_certificate_pem, "new");
  EXPECT_EQ(now.client_key_pem, "old");
}

TEST(KubeConfig, FirstEntryOfANameCountsInSeveralFiles) {
  const TemporaryDirectory directory;
  const std::string one = directory.path() + "/one", two = directory.path() + "/two";
  std::ofstream(one) << "users: [{name: u, user: {tokenFile: token}}]\n";
  std::ofstream(two) << kKubeConfigText;
  std::ofstream(directory.path() + "/token") << "other\r\n";
  const auto config = LoadKubeConfigs(directory.path() + "/none:" + one + ":" + two);
  ASSERT_TRUE(config) << config.error().message;
  EXPECT_EQ(config->where(), "https://10.0.0.1:6443");
  EXPECT_EQ(config->token_file, directory.path() + "/token");
  dynamo::testing::ManualClock clock;
  EXPECT_EQ(TokenSource(*config, &clock).Current(), "other");
  EXPECT_THAT(LoadKubeConfigs(directory.path() + "/none").error().message, HasSubstr("/none"));
  std::filesystem::remove(directory.path() + "/token");
  EXPECT_THAT(LoadKubeConfigs(one + ":" + two).error().message, HasSubstr("tokenFile in the kubeconfig: cannot read"));
}

TEST(KubeConfig, ReadsServiceAccountOfPod) {
  const TemporaryDirectory directory;
  EXPECT_EQ(InClusterConfig(directory.path()).error().code, Errc::kNotFound);
  std::ofstream(directory.path() + "/token") << "t";
  std::ofstream(directory.path() + "/ca.crt") << "CA";
  std::ofstream(directory.path() + "/namespace") << "shop";
  setenv("KUBERNETES_SERVICE_HOST", "fd00::1", 1);
  setenv("KUBERNETES_SERVICE_PORT", "443", 1);
  const auto config = InClusterConfig(directory.path());
  unsetenv("KUBERNETES_SERVICE_HOST");
  unsetenv("KUBERNETES_SERVICE_PORT");
  ASSERT_TRUE(config);
  EXPECT_EQ(config->host, "fd00::1");
  EXPECT_EQ(config->token_file, directory.path() + "/token");
  EXPECT_EQ(config->ca_file, directory.path() + "/ca.crt");
  EXPECT_EQ(config->default_namespace, "shop");
}

}  // namespace
}  // namespace dynamo::kube
