#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include "common/tls/tls_reloader.h"
#include "tests/lib/temporary_directory.h"
#include "tests/lib/tls/test_authority.h"

namespace dynamo {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

class TlsReloaderTest : public ::testing::Test {
 protected:
  Result<std::unique_ptr<TlsReloader>> Open() {
    return TlsReloader::Open(
        TlsUse::kPeer, TlsMode::kRequired, directory_.path(), &metrics_,
        Logger(LogLevel::kInfo, [this](LogLevel, std::string_view line) { log_.emplace_back(line); }));
  }
  uint64_t Reloads(const char* outcome) {
    return metrics_.counter("dynamo_tls_reloads_total", "", {{"use", "peer"}, {"outcome", outcome}}).value();
  }
  int64_t Expiry() {
    return metrics_.gauge("dynamo_tls_certificate_expiry_timestamp_seconds", "", {{"use", "peer"}}).value();
  }

  TemporaryDirectory directory_;
  TestAuthority authority_{"authority"};
  Metrics metrics_;
  std::vector<std::string> log_;
};

TEST_F(TlsReloaderTest, UsesNewFilesForNewConnectionsOnly) {
  WriteTlsDirectory(directory_.path(), authority_.IssueNode("demo"));
  const auto reloader = Open();
  ASSERT_TRUE(reloader) << reloader.error().message;
  const auto before = (*reloader)->context();
  EXPECT_EQ(Expiry(), before->expires());
  (*reloader)->Reload();
  EXPECT_EQ((*reloader)->context(), before);

  WriteTlsDirectory(directory_.path(),
                    authority_.Issue({.uris = {"dynamo://demo"}, .valid_until = std::chrono::hours(48)}));
  (*reloader)->Reload();
  EXPECT_NE((*reloader)->context(), before);
  EXPECT_GT(Expiry(), before->expires());
  EXPECT_EQ(Reloads("ok"), 1u);
  EXPECT_THAT(log_, ElementsAre(HasSubstr("tls_reloaded use=peer")));
  EXPECT_NE(before->NewSession(), nullptr);
}

TEST_F(TlsReloaderTest, ReportsTheFirstAndLastExpiryOfTheAuthorities) {
  const auto ends = [this](const std::string& which) {
    return metrics_.gauge("dynamo_tls_" + which + "_expiry_timestamp_seconds", "", {{"use", "peer"}}).value();
  };
  TlsFiles files = authority_.IssueNode("demo");
  WriteTlsDirectory(directory_.path(), files);
  const auto reloader = Open();
  ASSERT_TRUE(reloader) << reloader.error().message;
  const int64_t old_ends = ends("authority");
  EXPECT_EQ(ends("last_authority"), old_ends);

  const TestAuthority next("next", std::chrono::hours(24 * 60));
  files.authorities = next.pem() + authority_.pem();
  WriteTlsDirectory(directory_.path(), files);
  (*reloader)->Reload();
  EXPECT_EQ(ends("authority"), old_ends);
  EXPECT_GT(ends("last_authority"), old_ends);
}

TEST_F(TlsReloaderTest, KeepsTheOldFilesWhileTheNewOnesAreInvalidAndLogsThatOnce) {
  TlsFiles files = authority_.IssueNode("demo");
  WriteTlsDirectory(directory_.path(), files);
  const auto reloader = Open();
  ASSERT_TRUE(reloader) << reloader.error().message;
  const auto before = (*reloader)->context();

  files.key = authority_.IssueNode("demo").key;
  WriteTlsDirectory(directory_.path(), files);
  for (int i = 0; i < 3; ++i) (*reloader)->Reload();
  EXPECT_EQ((*reloader)->context(), before);
  EXPECT_EQ(Reloads("failed"), 1u);
  EXPECT_THAT(log_, ElementsAre(HasSubstr("tls_reload_failed use=peer")));

  WriteTlsDirectory(directory_.path(), authority_.IssueNode("demo"));
  (*reloader)->Reload();
  EXPECT_NE((*reloader)->context(), before);
  EXPECT_EQ(Reloads("ok"), 1u);
}

TEST_F(TlsReloaderTest, UsesACertificateAsSoonAsItIsValid) {
  WriteTlsDirectory(directory_.path(), authority_.IssueNode("demo"));
  const auto reloader = Open();
  ASSERT_TRUE(reloader) << reloader.error().message;
  // Simulates an authority whose clock is ahead.
  WriteTlsDirectory(directory_.path(),
                    authority_.Issue({.uris = {"dynamo://demo"}, .valid_from = std::chrono::seconds(5)}));
  (*reloader)->Reload();
  EXPECT_EQ(Reloads("failed"), 1u);
  const auto limit = std::chrono::steady_clock::now() + std::chrono::seconds(30);
  while (Reloads("ok") == 0 && std::chrono::steady_clock::now() < limit) (*reloader)->Reload();
  EXPECT_EQ(Reloads("ok"), 1u);
  EXPECT_EQ(Reloads("failed"), 1u);
}

TEST_F(TlsReloaderTest, KeepsTheContextIfItsFilesAreDeleted) {
  WriteTlsDirectory(directory_.path(), authority_.IssueNode("demo"));
  const auto reloader = Open();
  ASSERT_TRUE(reloader) << reloader.error().message;
  std::filesystem::remove(directory_.path() + "/tls.key");
  for (int i = 0; i < 3; ++i) (*reloader)->Reload();
  EXPECT_NE((*reloader)->context(), nullptr);
  EXPECT_GE(Reloads("failed"), 1u);
  EXPECT_THAT(log_.front(), HasSubstr("tls.key"));
}

TEST_F(TlsReloaderTest, DoesNotOpenWithInvalidFiles) {
  const auto nothing = Open();
  ASSERT_FALSE(nothing);
  EXPECT_THAT(nothing.error().message, HasSubstr("cannot read " + directory_.path() + "/tls.crt"));
  TlsFiles files = authority_.IssueNode("demo");
  files.authorities = "";
  WriteTlsDirectory(directory_.path(), files);
  const auto incomplete = Open();
  ASSERT_FALSE(incomplete);
  EXPECT_THAT(incomplete.error().message, HasSubstr(directory_.path() + "/ca.crt: is required"));
}

TEST_F(TlsReloaderTest, AnEmptyAuthorityFileDoesNotTurnAuthenticationOff) {
  const auto open = [&](TlsUse use) {
    return TlsReloader::Open(use, TlsMode::kRequired, directory_.path(), &metrics_, Logger());
  };
  WriteTlsDirectory(directory_.path(), authority_.IssueNode("demo"));
  const auto reloader = open(TlsUse::kAdmin);
  ASSERT_TRUE(reloader) << reloader.error().message;
  std::ofstream(directory_.path() + "/ca.crt", std::ios::trunc).close();
  const auto none = open(TlsUse::kAdmin);
  ASSERT_FALSE(none);
  EXPECT_THAT(none.error().message, HasSubstr("/ca.crt: is empty"));
  (*reloader)->Reload();
  EXPECT_TRUE((*reloader)->context()->authorities_expire());
  // Some issuers write an empty ca.crt next to a server certificate, which needs none.
  EXPECT_TRUE(open(TlsUse::kClient));
}

TEST_F(TlsReloaderTest, CountsAndLogsRejectedConnections) {
  WriteTlsDirectory(directory_.path(), authority_.IssueNode("demo"));
  const auto reloader = Open();
  ASSERT_TRUE(reloader) << reloader.error().message;
  (*reloader)->Refused({TlsReason::kWrongName, "certificate of dynamo://theirs: expected dynamo://demo"},
                       "10.0.0.1:33");
  EXPECT_EQ(metrics_.counter("dynamo_tls_refused_total", "", {{"use", "peer"}, {"reason", "wrong_name"}}).value(), 1u);
  // Repeated failures are logged at most once a minute.
  (*reloader)->Refused({TlsReason::kWrongName, "again"}, "10.0.0.1:34");
  EXPECT_THAT(log_, ElementsAre("tls_refused use=peer reason=wrong_name address=10.0.0.1:33 "
                                "detail=\"certificate of dynamo://theirs: expected dynamo://demo\""));
}

TEST_F(TlsReloaderTest, StartsWithAnExpiredCertificateOnlyForSites) {
  WriteTlsDirectory(directory_.path(), authority_.Issue({.uris = {"dynamo://demo", "dynamo://group/site/eu"},
                                                         .valid_until = std::chrono::seconds(-60)}));
  EXPECT_FALSE(Open());
  const Logger log(LogLevel::kError, [this](LogLevel, std::string_view line) { log_.emplace_back(line); });
  EXPECT_TRUE(TlsReloader::Open(TlsUse::kSite, TlsMode::kRequired, directory_.path(), &metrics_, log));
  EXPECT_THAT(log_, ElementsAre(HasSubstr("expired at")));
}

}  // namespace
}  // namespace dynamo
