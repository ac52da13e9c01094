// Connections to other releases, to replaced nodes, and from clients that are not peers.
#include <gtest/gtest.h>

#include <boost/asio/read.hpp>
#include <boost/asio/write.hpp>
#include <string>
#include <string_view>

#include "tests/unit/adapter/tcp/tcp_testing.h"

namespace dynamo {
namespace {

using namespace tcp_testing;
using asio::ip::tcp;
using std::chrono::seconds;

// Two nodes of adjacent releases, and one without a common version.
class MixedVersionsTest : public TcpTransportTest {
 protected:
  static TcpTransportOptions Supports(ProtocolVersions versions) {
    TcpTransportOptions options;
    options.channel.connection.versions = versions;
    return options;
  }
  // Each node sends its requests over a connection of its own.
  Answer AskFrom(Node& from, Node& to) {
    from.transport.SetAddress(NodeId{99}, to.address());
    to.transport.SetSelf(NodeId{99});
    Answer answer;
    from.transport.Call(NodeId{99}, Shared("hello"), In(seconds(5)), answer.Keep());
    Until([&] { return answer.value.has_value(); }, {&from, &to});
    return answer;
  }
  static uint64_t Accepted(Node& node, int version) {
    return node.metrics.counter("dynamo_peer_connections_accepted_total", "", {{"version", std::to_string(version)}})
        .value();
  }
  Node old_{11, /*listen=*/true, Supports({1, 2})};
  Node new_{12, /*listen=*/true, Supports({2, 3})};
  Node far_{13, /*listen=*/true, Supports({3, 4})};
};

TEST_F(MixedVersionsTest, AdjacentReleasesCommunicate) {
  EXPECT_TRUE(AskFrom(old_, new_).ok());
  EXPECT_TRUE(AskFrom(new_, old_).ok());
  EXPECT_EQ(Accepted(new_, 2), 1u);
  EXPECT_EQ(Accepted(old_, 2), 1u);
}

TEST_F(MixedVersionsTest, UsesTheNewestCommonVersion) {
  EXPECT_TRUE(AskFrom(new_, far_).ok());
  EXPECT_EQ(Accepted(far_, 3), 1u);
}

TEST_F(MixedVersionsTest, RejectsPeersWithoutACommonVersion) {
  const Answer answer = AskFrom(old_, far_);
  // The request was not sent, so it was certainly not processed.
  EXPECT_EQ(answer.code(), Errc::kUnavailable);
  EXPECT_NE(answer.value->error().message.find("versions 3 to 4, this node 1 to 2"), std::string::npos)
      << answer.value->error().message;
  EXPECT_TRUE(far_.handler.requests.empty());
  EXPECT_EQ(old_.count("dynamo_peer_frames_malformed_total"), 1u);
}

TEST_F(MixedVersionsTest, UsesTheNewVersionAfterAnUpgrade) {
  Node both(14, /*listen=*/false, Supports({2, 3}));
  EXPECT_TRUE(AskFrom(both, old_).ok());
  EXPECT_TRUE(AskFrom(both, new_).ok());
  EXPECT_EQ(Accepted(old_, 2), 1u);
  EXPECT_EQ(Accepted(new_, 3), 1u);
}

class MovedPeerTest : public TcpTransportTest {
 protected:
  static TcpTransportOptions Hasty() {
    TcpTransportOptions options;
    options.channel.reconnect_min = options.channel.wrong_node_retry = std::chrono::milliseconds(1);
    return options;
  }
  // Calls `to` at the address where `listens` is now.
  Answer AskThere(NodeId to, Node& listens) {
    Answer answer;
    caller_.transport.Call(to, Shared("hello"), In(seconds(5)), answer.Keep());
    Until([&] { return answer.value.has_value(); }, {&caller_, &first_, &listens});
    return answer;
  }
  Node caller_{20, /*listen=*/false, Hasty()};
  Node first_{21}, second_{22, /*listen=*/false};
};

TEST_F(MovedPeerTest, IsReachedAtTheNewAddressOfItsName) {
  const uint16_t port = first_.listener->port();
  caller_.transport.SetAddress(NodeId{22}, "localhost:" + std::to_string(port));
  EXPECT_EQ(AskThere(NodeId{22}, second_).code(), Errc::kUnavailable);
  // The node at the old address is still running, and the connection to it would stay open.
  first_.listener.reset();
  second_.Listen(port);
  Answer answer;
  const TimePoint end = In(seconds(10));
  while (!answer.ok() && a.clock.Now() < end) answer = AskThere(NodeId{22}, second_);
  EXPECT_TRUE(answer.ok());
}

TEST_F(MovedPeerTest, CallsToALostNodeKeepTheConnectionOfItsReplacement) {
  const std::string address = "localhost:" + std::to_string(first_.listener->port());
  caller_.transport.SetAddress(NodeId{21}, address);
  caller_.transport.SetAddress(NodeId{22}, address);
  EXPECT_TRUE(AskThere(NodeId{21}, second_).ok());
  EXPECT_EQ(AskThere(NodeId{22}, second_).code(), Errc::kUnavailable);
  EXPECT_TRUE(AskThere(NodeId{21}, second_).ok());
  EXPECT_EQ(caller_.count("dynamo_peer_connections_broken_total"), 0u);
}

// A client at the peer port that is not a peer.
class UnownedClientTest : public TcpTransportTest {
 protected:
  UnownedClientTest() { socket.connect({asio::ip::make_address("127.0.0.1"), b.listener->port()}); }
  void Say(std::string_view bytes) { asio::write(socket, asio::buffer(bytes)); }
  // Reads the hello first.
  bool ClosedByPeer() {
    Bytes hello(kHelloBytes + 1, '\0');
    boost::system::error_code error;
    bool done = false;
    asio::async_read(socket, asio::buffer(hello), [&](const boost::system::error_code& got, size_t) {
      error = got;
      done = true;
    });
    Until([&] { return done; });
    return error == asio::error::eof || error == asio::error::connection_reset;
  }
  tcp::socket socket{a.loop.io()};
};

TEST_F(UnownedClientTest, IsDisconnectedAtItsFirstBytes) {
  Say("GET / HTTP/1.1\r\n\r\n");
  EXPECT_TRUE(ClosedByPeer());
}

TEST_F(UnownedClientTest, IsDisconnectedAtAMalformedFrame) {
  Bytes frame = EncodeHello(kProtocolVersions);
  AppendFrame({}, "body", &frame);
  frame.back() ^= 1;
  Say(frame);
  EXPECT_TRUE(ClosedByPeer());
  EXPECT_TRUE(b.handler.requests.empty());
  EXPECT_EQ(b.count("dynamo_peer_frames_malformed_total"), 1u);
}

TEST_F(UnownedClientTest, IsDisconnectedAtAnExcessiveLength) {
  Say(EncodeHello(kProtocolVersions) + "\x7f\xff\xff\xff");
  EXPECT_TRUE(ClosedByPeer());
  EXPECT_EQ(b.count("dynamo_peer_frames_malformed_total"), 1u);
}

// A node that sweeps often and has a short timeout for the hello.
class SlowPeerTest : public TcpTransportTest {
 protected:
  static TcpTransportOptions Hasty() {
    TcpTransportOptions options;
    options.magic_timeout = std::chrono::milliseconds(20);
    return options;
  }
  // Whether the connection stays open for several sweeps.
  bool StaysOpen(std::string_view said) {
    tcp::socket socket(a.loop.io());
    socket.connect({asio::ip::make_address("127.0.0.1"), hasty_.listener->port()});
    asio::write(socket, asio::buffer(said));
    Bytes answer(kHelloBytes + 1, '\0');
    bool closed = false;
    asio::async_read(socket, asio::buffer(answer), [&](const boost::system::error_code&, size_t) { closed = true; });
    const TimePoint end = In(std::chrono::milliseconds(200));
    Until([&] { return closed || a.clock.Now() >= end; }, {&hasty_});
    const bool open = !closed;
    socket.close();
    Until([&] { return closed; });
    return open;
  }
  Node hasty_{9, /*listen=*/true, Hasty()};
};

TEST_F(SlowPeerTest, MaySendAFrameSlowlyAfterTheHello) {
  Bytes said = EncodeHello(kProtocolVersions);
  AppendFrame({}, "a long body", &said);
  said.pop_back();
  EXPECT_TRUE(StaysOpen(said));
  EXPECT_FALSE(StaysOpen(said.substr(0, kHelloBytes - 1)));
}

}  // namespace
}  // namespace dynamo
