#include "tools/dynamoctl/access/remote_login.h"

#include <CLI/CLI.hpp>

namespace dynamo::ctl {

admin::Credentials RemoteLogin::Tls(const Settings& settings) const {
  admin::Credentials with;
  with.ca_file = settings.given_ca_file;
  with.certificate_file = certificate_file;
  with.key_file = key_file;
  return with;
}

admin::Endpoint RemoteLogin::At(std::string url, const Settings& settings) const {
  admin::Endpoint endpoint(std::move(url), Tls(settings));
  endpoint.with.user = user;
  endpoint.with.password_file = password_file;
  return endpoint;
}

void AddRemoteLoginOptions(CLI::App* command, RemoteLogin* login) {
  CLI::Option* password = command
                              ->add_option("--source-password-file", login->password_file,
                                           "File whose first line is the password for the other server")
                              ->check(CLI::ExistingFile);
  command
      ->add_option("--source-user", login->user, "User name for the other server; for a table, the id of an access key")
      ->needs(password);
  CLI::Option* certificate = command->add_option("--source-tls-cert", login->certificate_file,
                                                 "PEM file with the client certificate for the other server");
  CLI::Option* key =
      command->add_option("--source-tls-key", login->key_file, "PEM file with the private key of that certificate");
  certificate->check(CLI::ExistingFile)->needs(key);
  key->check(CLI::ExistingFile)->needs(certificate);
}

}  // namespace dynamo::ctl
