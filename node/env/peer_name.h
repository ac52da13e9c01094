// Readable addresses of connected peers.
#pragma once

#include <boost/asio/ip/tcp.hpp>
#include <string>

namespace dynamo {

// The IPv4 address of a client of IPv4, also on a socket of IPv6.
boost::asio::ip::address AddressOfPeer(const boost::asio::ip::tcp::endpoint& peer);
// "10.0.0.5:4321" or "[fd00::5]:4321". An IPv4 peer of a dual-stack socket is shown as IPv4, without "::ffff:".
std::string NameOfPeer(const boost::asio::ip::tcp::endpoint& peer);

}  // namespace dynamo
