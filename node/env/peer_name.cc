#include "node/env/peer_name.h"

#include <fmt/format.h>

namespace dynamo {

boost::asio::ip::address AddressOfPeer(const boost::asio::ip::tcp::endpoint& peer) {
  namespace ip = boost::asio::ip;
  ip::address address = peer.address();
  if (address.is_v6() && address.to_v6().is_v4_mapped()) {
    address = ip::make_address_v4(ip::v4_mapped, address.to_v6());
  }
  return address;
}

std::string NameOfPeer(const boost::asio::ip::tcp::endpoint& peer) {
  const boost::asio::ip::address address = AddressOfPeer(peer);
  const std::string host = address.to_string();
  return address.is_v6() ? fmt::format("[{}]:{}", host, peer.port()) : fmt::format("{}:{}", host, peer.port());
}

}  // namespace dynamo
