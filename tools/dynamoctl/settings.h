// Options and streams that all commands of dynamoctl share.
#pragma once

#include <iosfwd>
#include <string>

#include "common/admin/http_client.h"

namespace dynamo::ctl {

struct Settings {
  admin::Endpoint admin{"127.0.0.1:8091"};
  admin::Endpoint http{"127.0.0.1:8098"};
  admin::Credentials access_key = {};  // For tables. Its user is the id, and its password the secret.
  std::string given_ca_file = {};      // By --tls-ca alone, which also holds for the source of an import.
  std::string output = "text";
  std::istream* in = nullptr;
  std::ostream *out = nullptr, *err = nullptr;
  std::ostream* terminal = nullptr;  // For progress; nullptr: `err` is no terminal.
  int* exit_code = nullptr;          // After success; 0 unless a command sets it.

  bool json() const { return output == "json"; }
};

}  // namespace dynamo::ctl
