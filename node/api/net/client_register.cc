#include "node/api/net/client_register.h"

#include <algorithm>
#include <tuple>
#include <vector>

namespace dynamo {
namespace {

uint64_t MillisecondsBetween(ClientRegister::Time from, ClientRegister::Time to) {
  const auto passed = std::chrono::duration_cast<std::chrono::milliseconds>(to - from);
  return static_cast<uint64_t>(std::max<int64_t>(passed.count(), 0));
}

}  // namespace

void ClientRegister::ForgetLongestAbsent(Clients* clients) {
  const auto longest_absent = std::ranges::min_element(
      *clients, {}, [](const auto& entry) { return std::pair(entry.second.open > 0, entry.second.last_ended); });
  if (longest_absent->second.open == 0) clients->erase(longest_absent);
}

ClientRegister::Client ClientRegister::Enter(Lack lack, Client client) {
  const std::lock_guard lock(mutex_);
  Clients& clients = clients_.at(lack);
  const auto has_no_room = [&] { return clients.size() >= kClientsMax && !clients.contains(client); };
  if (has_no_room()) ForgetLongestAbsent(&clients);
  if (has_no_room()) client.first = "other addresses";
  ++clients[client].open;
  return client;
}

void ClientRegister::Leave(Lack lack, const Client& client, Time now) {
  const std::lock_guard lock(mutex_);
  Visits& visits = clients_.at(lack).at(client);
  --visits.open;
  visits.last_ended = now;
}

std::vector<admin::UnsecuredClients::Client> ClientRegister::LatestOf(const Clients& clients, Time now) {
  std::vector<admin::UnsecuredClients::Client> latest;
  for (const auto& [client, visits] : clients) {
    const uint64_t absent_ms = visits.open > 0 ? 0 : MillisecondsBetween(visits.last_ended, now);
    latest.push_back({client.first, client.second, absent_ms});
  }
  std::ranges::sort(latest, {}, [](const auto& each) { return std::tie(each.absent_ms, each.address, each.api); });
  latest.resize(std::min(latest.size(), kReportedMax));
  return latest;
}

admin::UnsecuredClients ClientRegister::Report(Time now) const {
  const std::lock_guard lock(mutex_);
  return {.watched_ms = MillisecondsBetween(began_, now),
          .anonymous = LatestOf(clients_.at(Lack::kLogin), now),
          .plaintext = LatestOf(clients_.at(Lack::kTls), now)};
}

}  // namespace dynamo
