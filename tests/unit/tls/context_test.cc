#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/tls/pem.h"
#include "common/tls/tls_context.h"
#include "tests/lib/tls/test_authority.h"
#include "tests/unit/tls/handshake.h"

namespace dynamo {
namespace {

using ::testing::HasSubstr;
using Kind = ClusterName::Kind;

TlsSession Session(TlsUse use, const TlsFiles& files) {
  const auto context = TlsContext::Make(use, files);
  EXPECT_TRUE(context.has_value()) << context.error().message;
  return context ? (*context)->NewSession() : nullptr;
}

Handshake ShakeHands(const TlsFiles& caller, const TlsFiles& listener) {
  return {Session(TlsUse::kPeer, caller), Session(TlsUse::kPeer, listener)};
}

std::string ErrorOf(TlsUse use, const TlsFiles& files) {
  const auto context = TlsContext::Make(use, files);
  return context ? "" : context.error().message;
}

class TlsContextTest : public ::testing::Test {
 protected:
  TestAuthority authority_{"first"};
  TestAuthority other_{"second"};
};

TEST_F(TlsContextTest, NodesOfOneClusterConnectWithTls13) {
  const Handshake both = ShakeHands(authority_.IssueNode("demo"), authority_.IssueNode("demo"));
  EXPECT_TRUE(both.ok());
  EXPECT_STREQ(SSL_get_version(both.caller.get()), "TLSv1.3");
  EXPECT_EQ(PeerName(both.caller.get(), TlsUse::kPeer), (ClusterName{"demo", Kind::kAnyNode, {}}));
  EXPECT_EQ(PeerName(both.listener.get(), TlsUse::kPeer), (ClusterName{"demo", Kind::kAnyNode, {}}));
}

TEST_F(TlsContextTest, ReportsTheNodeIdInThePeersCertificate) {
  const TlsFiles one = authority_.Issue({.uris = {"dynamo://demo/00000000000000ab"}});
  const Handshake both = ShakeHands(one, authority_.IssueNode("demo"));
  ASSERT_TRUE(both.ok());
  EXPECT_EQ(PeerName(both.listener.get(), TlsUse::kPeer), (ClusterName{"demo", Kind::kNode, NodeId{0xab}}));
}

TEST_F(TlsContextTest, RejectsANodeOfAnotherCluster) {
  const Handshake both = ShakeHands(authority_.IssueNode("theirs"), authority_.IssueNode("ours"));
  ASSERT_TRUE(both.caller_refused);
  EXPECT_EQ(both.caller_refused->reason, TlsReason::kWrongName);
  EXPECT_THAT(both.caller_refused->detail, HasSubstr("certificate of dynamo://ours: expected dynamo://theirs"));
  ASSERT_TRUE(both.listener_refused);
  EXPECT_EQ(both.listener_refused->reason, TlsReason::kRefusedByPeer);
}

TEST_F(TlsContextTest, RejectsAnAdministratorAsPeer) {
  const TlsFiles admin = authority_.Issue({.uris = {"dynamo://demo/admin"}});
  const Handshake both(Session(TlsUse::kClient, admin), Session(TlsUse::kPeer, authority_.IssueNode("demo")));
  ASSERT_TRUE(both.listener_refused);
  EXPECT_EQ(both.listener_refused->reason, TlsReason::kWrongName);
  EXPECT_THAT(ErrorOf(TlsUse::kPeer, admin), HasSubstr("tls.crt: names no cluster"));
}

TEST_F(TlsContextTest, RejectsACertificateOfAnUnknownAuthority) {
  TlsFiles foreign = other_.IssueNode("demo");
  foreign.authorities = authority_.pem();  // The caller itself would accept the listener.
  const Handshake both = ShakeHands(foreign, authority_.IssueNode("demo"));
  ASSERT_TRUE(both.listener_refused);
  EXPECT_EQ(both.listener_refused->reason, TlsReason::kUnknownAuthority);
  EXPECT_THAT(both.listener_refused->detail, HasSubstr("dynamo://demo"));
  ASSERT_TRUE(both.caller_refused);
  EXPECT_EQ(both.caller_refused->reason, TlsReason::kRefusedByPeer);
}

TEST_F(TlsContextTest, AnIntermediateAuthorityIsTrustedOnlyForItsOwnCertificates) {
  const TestAuthority below("below", std::chrono::hours(24), &authority_);
  const TlsFiles own = below.IssueNode("demo");
  EXPECT_TRUE(ShakeHands(own, below.IssueNode("demo")).ok());
  const Handshake of_the_root = ShakeHands(authority_.IssueNode("demo"), own);
  ASSERT_TRUE(of_the_root.listener_refused);
  EXPECT_EQ(of_the_root.listener_refused->reason, TlsReason::kUnknownAuthority);
}

TEST_F(TlsContextTest, OldAndNewCertificatesConnectWhileBothAuthoritiesAreTrusted) {
  TlsFiles before = authority_.IssueNode("demo");
  TlsFiles after = other_.IssueNode("demo");
  before.authorities = after.authorities = authority_.pem() + other_.pem();
  EXPECT_TRUE(ShakeHands(before, after).ok());
  EXPECT_TRUE(ShakeHands(after, before).ok());
}

TEST_F(TlsContextTest, ReadsConcatenatedAuthoritiesInAnyFormatting) {
  const TestAuthority last{"last"};
  const std::string &one = authority_.pem(), &two = last.pem();
  std::string indented = "  " + two, windows = one + two;
  for (size_t at = indented.find('\n'); at + 1 < indented.size(); at = indented.find('\n', at + 1))
    indented.insert(at + 1, "  ");
  for (size_t at = 0; (at = windows.find('\n', at)) != std::string::npos; at += 2) windows.insert(at, "\r");
  for (const std::string& pem : {one + two, one + indented, one.substr(0, one.size() - 1) + two, windows,
                                 "\ufeff" + one + two, "subject=/O=M\xfcnchen\n" + one + two}) {
    TlsFiles trusting = authority_.IssueNode("demo"), theirs = last.IssueNode("demo");
    trusting.authorities = theirs.authorities = pem;
    EXPECT_TRUE(ShakeHands(trusting, theirs).ok()) << pem;
  }
}

TEST(Pem, NamesUtf16) {
  const std::string saved("\xff\xfe-\0-\0", 6);
  EXPECT_EQ(ReadCertificates(saved).error().message, "is UTF-16; save it as UTF-8");
  EXPECT_EQ(ReadPrivateKey(saved).error().message, "is UTF-16; save it as UTF-8");
}

TEST_F(TlsContextTest, RejectsADamagedCertificateAnywhereInTheFile) {
  const std::string good = authority_.pem();
  std::string line_lost = good, letter_lost = good, no_end = good, no_begin = good;
  line_lost.erase(line_lost.find('\n', 100), 65);
  letter_lost[100] = '!';
  no_end.resize(no_end.find("-----END"));
  no_begin.erase(0, 1);
  for (const std::string& damaged : {line_lost, letter_lost, no_end, no_begin}) {
    TlsFiles files = authority_.IssueNode("demo");
    for (const std::string& pem : {damaged + other_.pem(), good + damaged, good + damaged + other_.pem()}) {
      files.authorities = pem;
      EXPECT_THAT(ErrorOf(TlsUse::kPeer, files), HasSubstr("ca.crt: ")) << pem;
    }
    files = authority_.IssueNode("demo");
    files.certificate += damaged;
    EXPECT_THAT(ErrorOf(TlsUse::kPeer, files), HasSubstr("tls.crt: ")) << damaged;
  }
  TlsFiles files = authority_.IssueNode("demo");
  files.authorities = good + letter_lost;
  EXPECT_THAT(ErrorOf(TlsUse::kPeer, files), HasSubstr("ca.crt: cannot read certificate 2 of the file"));
  files.authorities = "\x30\x82\x01";
  EXPECT_THAT(ErrorOf(TlsUse::kPeer, files), HasSubstr("openssl x509 -inform DER"));
}

TEST_F(TlsContextTest, RejectsACertificateThatExpiredAfterItWasLoaded) {
  TlsFiles brief = authority_.Issue({.uris = {"dynamo://demo"}, .valid_until = std::chrono::seconds(1)});
  TlsSession session = Session(TlsUse::kPeer, brief);
  const auto expired = [&] { return ErrorOf(TlsUse::kPeer, brief).find("expired at") != std::string::npos; };
  while (!expired()) {
  }
  const Handshake both(std::move(session), Session(TlsUse::kPeer, authority_.IssueNode("demo")));
  ASSERT_TRUE(both.listener_refused);
  EXPECT_EQ(both.listener_refused->reason, TlsReason::kExpired);
}

TEST_F(TlsContextTest, RejectsAPeerWithoutACertificate) {
  SSL_CTX* bare = SSL_CTX_new(TLS_client_method());
  const Handshake both(TlsSession(SSL_new(bare)), Session(TlsUse::kPeer, authority_.IssueNode("demo")));
  SSL_CTX_free(bare);
  ASSERT_TRUE(both.listener_refused);
  EXPECT_EQ(both.listener_refused->reason, TlsReason::kNoCertificate);
}

TEST_F(TlsContextTest, ClientsNeedNoCertificate) {
  SSL_CTX* bare = SSL_CTX_new(TLS_client_method());
  const Handshake both(TlsSession(SSL_new(bare)), Session(TlsUse::kClient, authority_.Issue({})));
  SSL_CTX_free(bare);
  EXPECT_TRUE(both.ok());
}

TEST_F(TlsContextTest, TheAdminPortAcceptsOnlyCertificatesOfAdministrators) {
  const TlsFiles port = authority_.IssueNode("demo");
  const TlsFiles admin = authority_.Issue({.uris = {"dynamo://demo/admin"}});
  const Handshake good(Session(TlsUse::kClient, admin), Session(TlsUse::kAdmin, port));
  ASSERT_TRUE(good.ok());
  EXPECT_EQ(PeerName(good.listener.get(), TlsUse::kAdmin), (ClusterName{"demo", Kind::kAdmin, {}}));

  const Handshake node(Session(TlsUse::kClient, port), Session(TlsUse::kAdmin, port));
  ASSERT_TRUE(node.listener_refused);
  EXPECT_EQ(node.listener_refused->reason, TlsReason::kWrongName);

  SSL_CTX* bare = SSL_CTX_new(TLS_client_method());
  const Handshake anonymous(TlsSession(SSL_new(bare)), Session(TlsUse::kAdmin, port));
  SSL_CTX_free(bare);
  EXPECT_TRUE(anonymous.ok());
  EXPECT_EQ(PeerName(anonymous.listener.get(), TlsUse::kAdmin), std::nullopt);
}

TEST_F(TlsContextTest, ErrorsNameTheInvalidFile) {
  const TlsFiles good = authority_.IssueNode("demo");
  TlsFiles files = good;
  files.certificate = "nonsense";
  EXPECT_THAT(ErrorOf(TlsUse::kPeer, files), HasSubstr("tls.crt: contains no PEM certificate"));
  files = good;
  files.key = "nonsense";
  EXPECT_THAT(ErrorOf(TlsUse::kPeer, files), HasSubstr("tls.key: contains no PEM key"));
  files = good;
  files.key = authority_.IssueNode("demo").key;
  EXPECT_THAT(ErrorOf(TlsUse::kPeer, files), HasSubstr("tls.key: is not the key of tls.crt"));
  files = good;
  files.authorities = "nonsense";
  EXPECT_THAT(ErrorOf(TlsUse::kPeer, files), HasSubstr("ca.crt: contains no PEM certificate"));
  files.authorities.clear();
  EXPECT_THAT(ErrorOf(TlsUse::kPeer, files), HasSubstr("ca.crt: is required"));
  EXPECT_EQ(ErrorOf(TlsUse::kClient, files), "");
  EXPECT_EQ(ErrorOf(TlsUse::kAdmin, files), "");
  EXPECT_THAT(ErrorOf(TlsUse::kPeer, authority_.Issue({.hosts = {"demo"}})), HasSubstr("tls.crt: names no cluster"));
  const WantedCertificate expired{
      .uris = {"dynamo://demo"}, .valid_from = std::chrono::hours(-2), .valid_until = std::chrono::hours(-1)};
  EXPECT_THAT(ErrorOf(TlsUse::kPeer, authority_.Issue(expired)), HasSubstr("tls.crt: expired at 20"));
  const WantedCertificate early{.uris = {"dynamo://demo"}, .valid_from = std::chrono::hours(1)};
  EXPECT_THAT(ErrorOf(TlsUse::kPeer, authority_.Issue(early)), HasSubstr("tls.crt: is not valid yet"));
}

TEST(ClusterNameTest, ParsesItsOwnText) {
  for (const char* text : {"dynamo://demo", "dynamo://demo/admin", "dynamo://demo/00000000000000ab"}) {
    const auto name = ParseClusterName(text);
    ASSERT_TRUE(name) << text;
    EXPECT_EQ(ToString(*name), text);
  }
  for (const char* text : {"", "demo", "https://demo", "dynamo://", "dynamo:///admin", "dynamo://demo/",
                           "dynamo://demo/x", "dynamo://demo/admin/", "dynamo://demo/0000000000000000"}) {
    EXPECT_EQ(ParseClusterName(text), std::nullopt) << text;
  }
}

}  // namespace
}  // namespace dynamo
