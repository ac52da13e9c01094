// Remembers the clients that a node serves without a login or without TLS. They would fail if it demanded either.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <utility>

#include "common/admin/unsecured_clients.h"

namespace dynamo {

enum class Lack : uint8_t { kLogin, kTls };
inline constexpr std::array kLacks = {Lack::kLogin, Lack::kTls};

// Thread-safe.
class ClientRegister {
 public:
  using Time = std::chrono::steady_clock::time_point;
  // Its address, without the port, and its API.
  using Client = std::pair<std::string, std::string>;

  static constexpr size_t kClientsMax = 256;  // For each lack.
  static constexpr size_t kReportedMax = 20;

  explicit ClientRegister(Time now) : began_(now) {}

  // Counts a connection, until Leave is called with the result. If kClientsMax clients are connected, further ones
  // share one entry for each API.
  Client Enter(Lack lack, Client client);
  void Leave(Lack lack, const Client& client, Time now);

  admin::UnsecuredClients Report(Time now) const;

 private:
  struct Visits {
    size_t open = 0;
    Time last_ended;
  };
  using Clients = std::map<Client, Visits>;

  static void ForgetLongestAbsent(Clients* clients);
  static std::vector<admin::UnsecuredClients::Client> LatestOf(const Clients& clients, Time now);

  const Time began_;
  mutable std::mutex mutex_;
  std::map<Lack, Clients> clients_ = {{Lack::kLogin, {}}, {Lack::kTls, {}}};  // Guarded by the mutex.
};

}  // namespace dynamo
