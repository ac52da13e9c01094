// The options with which a command logs in at another server than the store.
#pragma once

#include <string>

#include "tools/dynamoctl/commands.h"

namespace dynamo::ctl {

struct RemoteLogin {
  std::string user, password_file;
  std::string certificate_file, key_file;

  // Without the user.
  admin::Credentials Tls(const Settings& settings) const;
  admin::Endpoint At(std::string url, const Settings& settings) const;
};

// `login` outlives the parsing.
void AddRemoteLoginOptions(CLI::App* command, RemoteLogin* login);

}  // namespace dynamo::ctl
