// GET /clients: the clients that a node still serves although they do not log in, or do not use TLS.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace dynamo::admin {

struct UnsecuredClients {
  struct Client {
    std::string address;  // Without the port.
    std::string api;
    uint64_t absent_ms = 0;  // Since its last such connection has ended; 0: one is open.

    void Visit(auto& v) { v("address", address), v("api", api), v("absentMs", absent_ms); }
  };

  uint64_t watched_ms = 0;  // Since the node has started.
  // The latest ones, beginning with the most recent.
  std::vector<Client> anonymous = {};
  std::vector<Client> plaintext = {};

  void Visit(auto& v) { v("watchedMs", watched_ms), v("anonymous", anonymous), v("plaintext", plaintext); }
};

// "10.0.0.5 (redis), 10.0.0.7 (dynamodb) and 3 others", with each client once.
std::string ClientsText(const std::vector<UnsecuredClients::Client>& clients);

}  // namespace dynamo::admin
