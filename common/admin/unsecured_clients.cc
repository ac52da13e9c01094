#include "common/admin/unsecured_clients.h"

#include <fmt/format.h>

#include <set>

#include "common/admin/findings.h"

namespace dynamo::admin {

std::string ClientsText(const std::vector<UnsecuredClients::Client>& clients) {
  std::set<std::string> names;
  for (const UnsecuredClients::Client& client : clients)
    names.insert(fmt::format("{} ({})", client.address, client.api));
  return NamesText({names.begin(), names.end()}, /*named_max=*/10);
}

}  // namespace dynamo::admin
