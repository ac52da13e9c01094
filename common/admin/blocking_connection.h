// A connection to a server, with TLS if it needs that. Calls block.
#pragma once

#include <boost/asio/buffer.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ssl/context.hpp>
#include <boost/asio/ssl/stream.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/core/tcp_stream.hpp>
#include <chrono>
#include <memory>
#include <string>
#include <string_view>

#include "common/admin/http_client.h"
#include "common/base/net.h"
#include "common/base/result.h"

namespace dynamo::admin {

// Errors of the network are Boost's, since only the protocol knows what they mean for a request.
class Connection {
 public:
  using error_code = boost::system::error_code;

  // Connects later. `address`: the host name or IP address to connect to. `silence`: the longest time without a byte.
  // kInvalidArgument: the message names the file of `with` that is invalid.
  static Result<std::unique_ptr<Connection>> Make(Url server, std::string address, std::chrono::milliseconds silence,
                                                  const Credentials& with);

  const Url& server() const { return server_; }
  // Whether the server has not closed the connection, and has sent nothing.
  bool Connected() const;
  // Drops the old connection, if there is one.
  error_code Connect();
  void Close();
  // No call waits beyond it, however often bytes arrive.
  void set_deadline(std::chrono::steady_clock::time_point deadline) { deadline_ = deadline; }

  error_code Write(std::string_view head, std::string_view body = {});
  // What was received, and not consumed by the caller.
  boost::beast::flat_buffer& received() { return received_; }
  // Adds to it.
  error_code ReadMore() { return ReadMore(silence_); }
  error_code ReadMore(std::chrono::milliseconds limit);

 private:
  using SecureStream = boost::asio::ssl::stream<boost::beast::tcp_stream&>;

  Connection(Url server, std::string address, std::chrono::milliseconds silence)
      : server_(std::move(server)), address_(std::move(address)), silence_(silence) {}
  template <class Start>
  error_code Wait(std::chrono::milliseconds limit, Start start);
  template <class Use>
  void OnStream(Use use);

  Url server_;
  std::string address_;
  std::chrono::milliseconds silence_;
  std::chrono::steady_clock::time_point deadline_ = std::chrono::steady_clock::time_point::max();
  std::unique_ptr<boost::asio::ssl::context> tls_;
  boost::asio::io_context io_{1};
  std::unique_ptr<boost::beast::tcp_stream> tcp_;  // nullptr: not connected.
  std::unique_ptr<SecureStream> secure_;           // Over `tcp_`, with TLS.
  boost::beast::flat_buffer received_;
};

}  // namespace dynamo::admin
