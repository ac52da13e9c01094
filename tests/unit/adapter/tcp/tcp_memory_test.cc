// What strangers and peers can make a listener hold.
#include <gtest/gtest.h>

#include <deque>
#include <string>

#include "node/protocol/messages.h"
#include "tests/lib/fake_memory.h"
#include "tests/unit/adapter/tcp/tcp_testing.h"

namespace dynamo {
namespace {

using namespace tcp_testing;

constexpr size_t kLongFrameBytes = 1u << 20;

class ListenerMemory : public TcpTransportTest {
 protected:
  Node& Listen(Duration sweep = std::chrono::hours(1)) {
    options_.magic_timeout = sweep;
    options_.handshakes_max = 4;
    options_.arriving_memory = MemoryShare(kLongFrameBytes * 3 / 2);
    a.transport.SetAddress(NodeId{9}, listener_.emplace(9, /*listen=*/true, options_).address());
    return *listener_;
  }
  asio::ip::tcp::socket& Connect(const std::string& said) {
    asio::ip::tcp::socket& socket = sockets_.emplace_back(a.loop.io());
    socket.connect({asio::ip::make_address("127.0.0.1"), listener_->listener->port()});
    asio::write(socket, asio::buffer(said));
    socket.non_blocking(true);
    return socket;
  }
  static bool IsClosed(asio::ip::tcp::socket& socket) {
    char bytes[256];
    boost::system::error_code error;
    while (!error) socket.read_some(asio::buffer(bytes), error);
    return error != asio::error::would_block;
  }
  static std::string StartOfALongFrame() {
    Bytes start = EncodeHello(kProtocolVersions);
    AppendFrameHeader({}, std::string(kLongFrameBytes, 'x'), &start);
    return start;
  }
  Bytes Call(std::string body) {
    Answer answer;
    a.transport.Call(NodeId{9}, Shared(std::move(body)), In(std::chrono::seconds(5)), answer.Keep());
    Until([&] { return answer.value.has_value(); }, {&*listener_});
    return answer.ok() ? **answer.value : "no answer";
  }
  bool MemoryIsFree() const { return options_.arriving_memory.TryTake(2 * kLongFrameBytes).has_value(); }

  TcpTransportOptions options_;
  std::optional<Node> listener_;
  std::deque<asio::ip::tcp::socket> sockets_;
};

TEST_F(ListenerMemory, AFurtherHandshakeClosesTheOldest) {
  Node& node = Listen();
  EXPECT_EQ(Call("a"), "echo:a");
  for (int i = 0; i < 7; ++i) Connect("");
  Until([&] { return std::ranges::count_if(sockets_, IsClosed) == 3; }, {&node});
  EXPECT_FALSE(IsClosed(sockets_.back()));
  EXPECT_EQ(Call("b"), "echo:b");
  EXPECT_TRUE(a.handler.unreachable.empty()) << "a peer keeps its connection";
}

TEST_F(ListenerMemory, ALongRequestWithoutMemoryGetsAnErrorAndKeepsItsConnection) {
  Node& node = Listen();
  const std::string body(kLongFrameBytes, 'y');
  Connect(StartOfALongFrame());
  Until([&] { return !MemoryIsFree(); }, {&node});
  EXPECT_EQ(ParseResponse(Call(body)).error().code, Errc::kOverloaded);
  EXPECT_EQ(Call("short"), "echo:short");
  sockets_.clear();
  Until([&] { return MemoryIsFree(); }, {&node});
  EXPECT_TRUE(Call(body) == "echo:" + body);
  EXPECT_TRUE(MemoryIsFree());
  EXPECT_EQ(node.handler.requests.size(), 2u);
  EXPECT_TRUE(a.handler.unreachable.empty());
}

TEST_F(ListenerMemory, ALongFrameThatStallsLosesItsConnection) {
  Node& node = Listen(std::chrono::milliseconds(20));
  asio::ip::tcp::socket& stalled = Connect(StartOfALongFrame());
  Until([&] { return IsClosed(stalled) && MemoryIsFree(); }, {&node});
}

TEST_F(ListenerMemory, LongCallsThatFillTheQueueLeaveRoomForShortOnes) {
  TcpTransportOptions options;
  options.channel.queue_bytes_max = kLongFrameBytes;
  Node caller(3, /*listen=*/false, options);
  caller.transport.SetAddress(NodeId{2}, b.address());
  Answer connected, first, second, short_one;
  const auto call = [&](size_t bytes, Answer* answer) {
    caller.transport.Call(NodeId{2}, Shared(std::string(bytes, 'x')), In(std::chrono::seconds(5)), answer->Keep());
  };
  call(1, &connected);
  Until([&] { return connected.ok(); }, {&caller});
  call(4 * kLongFrameBytes, &first);
  call(kLongFrameBytes, &second);
  call(1000, &short_one);
  Until([&] { return first.value && second.value && short_one.value; }, {&caller});
  EXPECT_TRUE(first.ok() && short_one.ok());
  EXPECT_EQ(second.code(), Errc::kUnavailable);
}

TEST_F(ListenerMemory, ALongAnswerWithoutMemoryFailsOnlyItsCall) {
  FakeMemory memory(1u << 20);
  memory.used_percent = 81;
  TcpTransportOptions options;
  options.channel.connection.headroom = memory.headroom;
  Node caller(3, /*listen=*/false, options);
  caller.transport.SetAddress(NodeId{2}, b.address());
  Answer long_one, short_one;
  caller.transport.Call(NodeId{2}, Shared(std::string(kLongFrameBytes, 'x')), In(std::chrono::hours(1)),
                        long_one.Keep());
  caller.transport.Call(NodeId{2}, Shared("short"), In(std::chrono::hours(1)), short_one.Keep());
  Until([&] { return long_one.value && short_one.value; }, {&caller});
  EXPECT_EQ(long_one.code(), Errc::kTimeout) << "the request was processed";
  EXPECT_TRUE(short_one.ok() && caller.handler.unreachable.empty());
}

struct RefusingHandler : EchoHandler {
  Status CheckSender(NodeId /*peer*/) const override { return Fail(Errc::kConflict, "removed"); }
};

TEST_F(ListenerMemory, ARefusedSenderGetsNoMemory) {
  RefusingHandler refusing;
  Listen().transport.SetHandler(&refusing);
  EXPECT_EQ(ParseResponse(Call(std::string(kLongFrameBytes, 'y'))).error().code, Errc::kConflict);
  EXPECT_TRUE(refusing.requests.empty());
}

TEST_F(ListenerMemory, ARefusedSenderLosesItsConnection) {
  RefusingHandler refusing;
  Node& node = Listen(std::chrono::milliseconds(20));
  node.transport.SetHandler(&refusing);
  asio::ip::tcp::socket& refused = Connect(EncodeHello(kProtocolVersions));
  Until([&] { return IsClosed(refused); }, {&node});
}

}  // namespace
}  // namespace dynamo
