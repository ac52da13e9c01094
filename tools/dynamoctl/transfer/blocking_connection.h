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

namespace dynamo::ctl {

// Errors of the network are Boost's, since only the protocol knows what they mean for a request.
class BlockingConnection {
 public:
  using error_code = boost::system::error_code;

  // Connects later. `silence`: the longest time without a byte. kInvalidArgument: the message names the file of `with`
  // that is invalid.
  static Result<std::unique_ptr<BlockingConnection>> Make(Url server, std::chrono::milliseconds silence,
                                                          const admin::Credentials& with);

  // Whether the server has not closed the connection, and has sent nothing.
  bool Connected() const;
  // Drops the old connection, if there is one.
  error_code Connect();
  void Close();

  error_code Write(std::string_view bytes);
  // What was received, and not consumed by the caller.
  boost::beast::flat_buffer& received() { return received_; }
  // Adds to it.
  error_code ReadMore();

 private:
  using SecureStream = boost::asio::ssl::stream<boost::beast::tcp_stream&>;

  BlockingConnection(Url server, std::chrono::milliseconds silence) : server_(std::move(server)), silence_(silence) {}
  template <class Start>
  error_code Wait(std::chrono::milliseconds limit, Start start);
  template <class Use>
  void OnStream(Use use);

  Url server_;
  std::chrono::milliseconds silence_;
  std::unique_ptr<boost::asio::ssl::context> tls_;
  boost::asio::io_context io_{1};
  std::unique_ptr<boost::beast::tcp_stream> tcp_;  // nullptr: not connected.
  std::unique_ptr<SecureStream> secure_;           // Over `tcp_`, with TLS.
  boost::beast::flat_buffer received_;
};

}  // namespace dynamo::ctl
