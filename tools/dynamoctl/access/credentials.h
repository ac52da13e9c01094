// Completes the credentials of dynamoctl from the folders that --secrets and --login name.
#pragma once

#include <string>

#include "common/base/result.h"
#include "tools/dynamoctl/settings.h"

namespace dynamo::ctl {

// Each may be empty.
struct CredentialFolders {
  std::string secrets;  // As `dynamoctl secrets create` writes it.
  std::string login;    // As a mounted binding Secret. What it lacks is not used.
};

// Changes nothing that an option has given. An address without a scheme gets TLS if its folder has a ca.crt.
// kNotFound, kInvalidArgument: a file cannot be read.
Status CompleteCredentials(const CredentialFolders& folders, Settings* settings);

}  // namespace dynamo::ctl
