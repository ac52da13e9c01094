#include "tools/dynamoctl/commands.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <filesystem>
#include <iostream>
#include <istream>
#include <ostream>
#include <sstream>
#include <string>
#include <system_error>

#include "common/base/hash.h"
#include "common/base/text.h"
#include "common/cli/generate_option.h"
#include "tools/dynamoctl/access/credentials.h"
#include "tools/dynamoctl/confirmation.h"
#include "tools/dynamoctl/output_file.h"
#include "tools/dynamoctl/output_text.h"

namespace dynamo::ctl {
namespace {

// Options of all commands.
void AddCommon(CLI::App& app, Settings* settings, CredentialFolders* folders) {
  app.add_option("--admin", settings->admin.url, "Admin port of a node: HOST:PORT or https://HOST:PORT")
      ->envname("DYNAMO_ADMIN")
      ->capture_default_str();
  app.add_option("--http", settings->http.url,
                 "HTTP port of a node, for commands that read or write objects: HOST:PORT or https://HOST:PORT")
      ->envname("DYNAMO_HTTP")
      ->capture_default_str();
  RefuseEmpty(app.add_option("--secrets", folders->secrets,
                             "Folder of dynamoctl secrets create, for TLS, the admin token and the user app"))
      ->envname("DYNAMO_SECRETS");
  RefuseEmpty(app.add_option("--login", folders->login,
                             "Folder with the username, password, access key and ca.crt of a user, such as a mounted "
                             "binding Secret"))
      ->envname("DYNAMO_LOGIN");
  // An unreadable file would be ignored, and the node would reject the request for lack of credentials.
  const CLI::Validator secret_file(
      [](const std::string& file) {
        // Does not read the file, since a pipe can be read only once.
        std::error_code ignored;
        const bool empty = std::filesystem::is_regular_file(file, ignored) && std::filesystem::is_empty(file, ignored);
        return ::access(file.c_str(), R_OK) == 0 && !empty ? "" : "file is empty or not readable: " + file;
      },
      "FILE");
  admin::Credentials& with = settings->admin.with;
  app.add_option("--tls-ca", with.ca_file,
                 "PEM file with the certificate authorities to trust for https; default: those of the system")
      ->envname("DYNAMO_TLS_CA")
      ->check(CLI::ExistingFile);
  app.add_option("--tls-cert", with.certificate_file, "PEM file with the client certificate for the admin port")
      ->envname("DYNAMO_TLS_CERT")
      ->check(CLI::ExistingFile);
  app.add_option("--tls-key", with.key_file, "PEM file with the private key of the client certificate")
      ->envname("DYNAMO_TLS_KEY")
      ->check(CLI::ExistingFile);
  app.add_option("--admin-token-file", with.token_file, "File with the bearer token for the admin port")
      ->envname("DYNAMO_ADMIN_TOKEN_FILE")
      ->check(secret_file);
  admin::Credentials& user = settings->http.with;
  CLI::Option* password =
      app.add_option("--password-file", user.password_file, "File whose first line is the password of --user")
          ->envname("DYNAMO_PASSWORD_FILE")
          ->check(secret_file);
  app.add_option("--user", user.user,
                 "User name for commands that read or write objects; for tables, the id of an access key")
      ->envname("DYNAMO_USER")
      ->needs(password);
  app.add_option("-o,--output", settings->output, "Output format: text or json")
      ->check(CLI::IsMember({"text", "json"}))
      ->capture_default_str();
  app.fallthrough();  // Accepts these options after the command, too.
}

const CLI::App& LastCommand(const CLI::App& app) {
  const CLI::App* last = &app;
  while (!last->get_subcommands().empty()) last = last->get_subcommands().back();
  return *last;
}

// CLI11 only says that a subcommand is required, even if one was misspelled. `unknown`: words that it did not expect.
std::string WhyNoCommand(const CLI::App& command, const std::vector<std::string>& unknown) {
  std::vector<std::string> names;
  for (const CLI::App* known : command.get_subcommands([](const CLI::App*) { return true; })) {
    names.push_back(known->get_name());
  }
  const std::string why = unknown.empty() ? "a command is missing" : fmt::format("'{}' is not a command", unknown[0]);
  return fmt::format("{}; {} has the commands {}; see --help", why, command.get_name(), fmt::join(names, ", "));
}

}  // namespace

CLI::Option* RefuseEmpty(CLI::Option* option) {
  return option->check([](const std::string& name) { return name.empty() ? "must not be empty" : ""; });
}

std::string OperationId(const std::string& given, const std::string& prefix, const std::string& words) {
  return given.empty() ? fmt::format("{}-{}", prefix, ToHex(HashOf(words)).substr(0, 16)) : given;
}

Status PrintJson(const Settings& settings, const boost::json::value& value) {
  *settings.out << value << '\n';
  return {};
}

int Run(const std::vector<std::string>& arguments, std::istream& in, std::ostream& out, std::ostream& err) {
  CLI::App app{"Administers a Dynamo cluster, and reads and writes its objects."};
  app.name("dynamoctl");
  app.require_subcommand(1);
  Settings settings;
  settings.in = &in;
  settings.out = &out;
  settings.err = &err;
  if (&err == &std::cerr && ::isatty(STDERR_FILENO) != 0) settings.terminal = &err;
  int exit_code = 0;
  settings.exit_code = &exit_code;
  CredentialFolders folders;
  AddCommon(app, &settings, &folders);
  Chosen chosen;
  AddClusterCommands(app, &settings, &chosen);
  AddDoctorCommand(app, &settings, &chosen);
  AddBackupCommands(app, &settings, &chosen);
  AddObjectCommands(app, &settings, &chosen);
  AddDataTypeCommands(app, &settings, &chosen);
  AddListingCommands(app, &settings, &chosen);
  AddCompareCommand(app, &settings, &chosen);
  AddExportCommand(app, &settings, &chosen);
  AddImportCommand(app, &settings, &chosen);
  AddPasswordCommand(app, &settings, &chosen);
  AddRepairCommand(app, &settings, &chosen);
  AddSecretsCommand(app, &settings, &chosen);
  AddTableCommands(app, &settings, &chosen);
  AddTopCommand(app, &settings, &chosen);
  AddTriggerCommand(app, &settings, &chosen);
  AddTypeCommands(app, &settings, &chosen);
  AddSiteCommands(app, &settings, &chosen);
  AddConfirmations(app);
  AddGenerateOption(app);

  std::vector<std::string> reversed = SplitEmptyFlags(arguments);
  std::ranges::reverse(reversed);
  try {
    app.parse(reversed);
  } catch (const CLI::ParseError& error) {
    const CLI::App& command = LastCommand(app);
    if (error.get_name() == "RequiredError" && command.get_require_subcommand_min() > 0) {
      PrintMessage(err, WhyNoCommand(command, app.remaining(/*recurse=*/true)));
      return 2;
    }
    std::stringstream refusal;
    const int code = app.exit(error, out, refusal);
    for (std::string line; std::getline(refusal, line);) err << MessageText(line) << '\n';
    return code == 0 ? 0 : 2;
  }
  // DYNAMO_SECRETS may name the folder that is about to be created.
  Status done = app.got_subcommand("secrets") ? Status() : CompleteCredentials(folders, &settings);
  if (done && &in == &std::cin) done = ConfirmIfTyped(app, settings);
  if (done) done = chosen();
  if (done) done = Flush(out, "standard output");
  if (done) return exit_code;
  PrintMessage(err, done.error().message);
  return done.error().code == Errc::kInvalidArgument ? 2 : 1;
}

}  // namespace dynamo::ctl
