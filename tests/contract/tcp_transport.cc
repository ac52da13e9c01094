// The transport contract for TCP on loopback. Each node has a loop; the test's thread runs them all.
#include "node/adapter/tcp/tcp_transport.h"

#include "node/adapter/loop/asio_clock.h"
#include "node/adapter/loop/shard_loop.h"
#include "node/api/net/listener.h"
#include "tests/contract/transport_contract.h"
#include "tests/lib/temporary_directory.h"
#include "tests/lib/tls/test_authority.h"

namespace dynamo {
namespace {

class TcpTransportHarness : public TransportHarness {
 public:
  // The TLS mode of each node.
  using ModeOf = TlsMode (*)(int node);
  explicit TcpTransportHarness(ModeOf mode_of) : mode_of_(mode_of) {}

  void Start(int node, PeerHandler* handler) override {
    auto started = std::make_unique<Node>(OpenTls(mode_of_(node)));
    started->transport.SetHandler(handler);
    started->Listen(ports_[node]);
    ports_[node] = started->listener->port();
    nodes_[node] = std::move(started);
  }
  void Stop(int node) override {
    nodes_.erase(node);
    Turn();  // Lets the others notice the broken connections.
  }
  Transport& transport(int node) override { return nodes_[node]->transport; }
  Clock& clock(int node) override { return nodes_[node]->clock; }
  std::string address(int node) override { return ToString(HostPort{"127.0.0.1", ports_[node]}); }

  void RunUntil(const std::function<bool()>& done) override {
    const TimePoint end = time_.Now() + std::chrono::seconds(60);
    while (!done()) {
      ASSERT_LT(time_.Now(), end);
      Turn();
    }
  }
  void RunFor(Duration duration) override {
    const TimePoint end = time_.Now() + duration;
    while (time_.Now() < end) Turn();
  }

 private:
  struct Node {
    ShardLoop loop;
    AsioClock clock{loop.executor()};
    Metrics metrics;
    std::unique_ptr<TlsReloader> tls;
    TcpTransport transport{loop.executor(), &clock, &metrics, Logger(), OptionsWith(tls.get())};
    std::unique_ptr<Listener> listener;

    explicit Node(std::unique_ptr<TlsReloader> reloader) : tls(std::move(reloader)) {
      loop.AtEndOfWakeUp([this] { transport.Flush(); });
    }
    void Listen(uint16_t port) {
      auto bound = Listener::Open(loop.executor(), "127.0.0.1", port);
      ASSERT_TRUE(bound.has_value()) << bound.error().message;
      listener = std::move(*bound);
      listener->Start([this](int descriptor, bool ipv6) { transport.Adopt(descriptor, ipv6); });
    }
  };
  static TcpTransportOptions OptionsWith(TlsReloader* tls) {
    TcpTransportOptions options;
    options.channel.connection.tls = tls;
    return options;
  }
  std::unique_ptr<TlsReloader> OpenTls(TlsMode mode) {
    if (mode == TlsMode::kOff) return nullptr;
    if (!authority_) {
      authority_ = std::make_unique<TestAuthority>("authority");
      WriteTlsDirectory(directory_.path(), authority_->IssueNode("demo"));
    }
    return std::move(*TlsReloader::Open(TlsUse::kPeer, mode, directory_.path(), &tls_metrics_, Logger()));
  }
  void Turn() {
    for (auto& [number, node] : nodes_) node->loop.Drain();
  }

  ModeOf mode_of_;
  TemporaryDirectory directory_;
  std::unique_ptr<TestAuthority> authority_;
  Metrics tls_metrics_;
  ShardLoop time_loop_;
  AsioClock time_{time_loop_.executor()};
  std::map<int, uint16_t> ports_;
  std::map<int, std::unique_ptr<Node>> nodes_;
};

template <TcpTransportHarness::ModeOf mode_of>
std::unique_ptr<TransportHarness> MakeTcpHarness() {
  return std::make_unique<TcpTransportHarness>(mode_of);
}

TlsMode Off(int) { return TlsMode::kOff; }
TlsMode Required(int) { return TlsMode::kRequired; }
// A migration to TLS: connections to nodes without TLS use plaintext.
TlsMode HalfOptional(int node) { return node % 2 == 0 ? TlsMode::kOptional : TlsMode::kOff; }
TlsMode HalfRequired(int node) { return node % 2 == 0 ? TlsMode::kOptional : TlsMode::kRequired; }

INSTANTIATE_TEST_SUITE_P(Tcp, TransportContract, ::testing::Values(&MakeTcpHarness<Off>));
INSTANTIATE_TEST_SUITE_P(Tls, TransportContract, ::testing::Values(&MakeTcpHarness<Required>));
INSTANTIATE_TEST_SUITE_P(TlsAndPlaintext, TransportContract, ::testing::Values(&MakeTcpHarness<HalfOptional>));
INSTANTIATE_TEST_SUITE_P(OptionalAndRequiredTls, TransportContract, ::testing::Values(&MakeTcpHarness<HalfRequired>));

}  // namespace
}  // namespace dynamo
