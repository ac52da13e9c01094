#include <CLI/CLI.hpp>
#include <cstdint>
#include <istream>
#include <memory>
#include <ostream>
#include <string>

#include "common/base/small_file.h"
#include "common/users/password.h"
#include "tools/dynamoctl/commands.h"

namespace dynamo::ctl {
namespace {

Status PrintHash(const Settings& settings, uint32_t iterations) {
  std::string line;
  std::getline(*settings.in, line);  // Reads one line only, so that a typed password needs no end of file.
  const auto password = PasswordIn(line, "the input");
  if (!password) return Fail(password.error());
  *settings.out << ToText(HashPassword(*password, NewSalt(), iterations)) << '\n';
  return {};
}

}  // namespace

void AddPasswordCommand(CLI::App& app, const Settings* settings, Chosen* chosen) {
  CLI::App* command = app.add_subcommand(
      "hash-password",
      "Read a password from standard input and print its password_hash for the auth-users-file of nodes");
  const auto iterations = std::make_shared<uint32_t>(kPasswordIterations);
  command
      ->add_option("--iterations", *iterations,
                   "PBKDF2 iterations; higher values slow down both logins and brute-force attacks")
      ->check(CLI::Range(uint32_t{1000}, kPasswordIterationsMax))
      ->capture_default_str();
  command->callback([=] { *chosen = [=] { return PrintHash(*settings, *iterations); }; });
}

}  // namespace dynamo::ctl
