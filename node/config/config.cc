#include "node/config/config.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <boost/asio/ip/address.hpp>
#include <cctype>
#include <utility>

#include "common/base/net.h"
#include "common/base/text.h"
#include "common/cli/generate_option.h"
#include "common/users/secrets_folder.h"
#include "node/adapter/host/kubernetes_seeds.h"
#include "node/config/config_settings.h"
#include "node/config/local_settings.h"
#include "node/core/table/definition.h"
#include "node/version.h"

namespace dynamo {
namespace {

constexpr char kConfigVariable[] = "DYNAMO_CONFIG";

// Variables of dynamoctl and the operator, which may share an environment with a node.
constexpr std::string_view kVariablesOfOthers[] = {
    "DYNAMO_ADMIN",         "DYNAMO_HTTP", "DYNAMO_TLS_CA",     "DYNAMO_TLS_CERT",           "DYNAMO_TLS_KEY",
    "DYNAMO_PASSWORD_FILE", "DYNAMO_USER", "DYNAMO_NODE_IMAGE", "DYNAMO_OPERATOR_NAMESPACE", "DYNAMO_LOGIN"};

struct CommandLine {
  GivenSettings settings;
  std::string config_file;
  std::string print;
  bool is_local = false;
  GivenSettings defaults;
};

std::string Footer() {
  return fmt::format(
      "Each setting can also be given as an environment variable ({} for --data-dir) or in the YAML file\n"
      "(data-dir: ...). Flags override environment variables, which override the file. Sizes in bytes accept the\n"
      "units Ki, Mi and Gi.",
      EnvironmentName(Settings().front()));
}

// Detects a flag without a value: in "--name $NAME --tls-admin=required" with an empty variable, the parser would take
// the next flag as the name.
Status CheckIsNoFlag(const std::string& flag, std::string_view value) {
  if (!value.starts_with("--")) return {};
  const std::string_view name = value.substr(2, value.find('=') - 2);
  if (FindSetting(name) == nullptr && name != "config") return {};
  return Fail(Errc::kInvalidArgument, fmt::format("{}: missing value before {}", flag, value));
}

Result<CommandLine> ParseArguments(std::vector<std::string> arguments) {
  CLI::App app("Runs a node of a Dynamo cluster until SIGTERM or SIGINT.", "dynamo-node");
  app.footer(Footer());
  app.set_help_flag("-h,--help", "Print the common settings and exit");
  app.set_help_all_flag("--help-all", "Print all settings and exit");
  app.set_version_flag("--version", std::string("dynamo-node ") + kVersion);
  CommandLine line;
  app.add_flag(
      kLocalFlag, line.is_local,
      "Serve tables at port 8000 as a cluster of one, for laptops and tests. Without --data-dir, the data ends "
      "with the process. The arguments of DynamoDB Local are accepted, too");
  if (std::ranges::find(arguments, kLocalFlag) != arguments.end()) {
    Result<ArgumentsOfDynamodbLocal> given = TakeArgumentsOfDynamodbLocal(&arguments);
    if (!given) return Fail(std::move(given.error()));
    line.settings = std::move(given->settings);
    line.defaults = std::move(given->defaults);
  }
  const CLI::Option* config =
      app.add_option("--config", line.config_file,
                     fmt::format("YAML file with settings (environment variable: {})", kConfigVariable))
          ->type_name("FILE");
  std::map<std::string, std::vector<std::string>> values;
  std::vector<CLI::Option*> advanced;
  for (const Setting& setting : Settings()) {
    const std::string standard = ShowValue(setting, {});
    CLI::Option* option = app.add_option("--" + setting.name, values[setting.name], setting.help)
                              ->option_text(TypeName(setting) + (standard.empty() ? "" : "=" + standard))
                              ->type_name(IsPath(setting) ? "PATH" : TypeName(setting))
                              ->default_str(standard)
                              ->allow_extra_args(false)
                              ->group(setting.topic);
    if (!setting.common) advanced.push_back(option);
  }
  AddGenerateOption(app, {{"config", ExampleConfig}});
  try {
    arguments = SplitEmptyFlags(arguments);
    std::ranges::reverse(arguments);  // CLI11 takes them from the back.
    app.parse(std::move(arguments));
  } catch (const CLI::CallForHelp&) {
    for (CLI::Option* option : advanced) option->group("");  // Hides it.
    line.print = app.help();
  } catch (const CLI::CallForAllHelp&) {
    line.print = app.help();
  } catch (const CLI::CallForVersion& version) {
    line.print = std::string(version.what()) + "\n";
  } catch (const CLI::ParseError& error) {
    return Fail(Errc::kInvalidArgument, fmt::format("{}; --help-all lists all settings", error.what()));
  }
  if (config->count() > 0) {
    if (Status path = CheckIsNoFlag("--config", line.config_file); !path) return Fail(path.error());
    if (Trimmed(line.config_file).empty()) return Fail(Errc::kInvalidArgument, "--config: is empty; expected a file");
  }
  for (auto& [name, given] : values) {
    for (const std::string& value : given) {
      if (Status text = CheckIsNoFlag("--" + name, value); !text) return Fail(text.error());
    }
    if (given.empty()) continue;
    const auto [entry, is_new] = line.settings.try_emplace(name, Given{std::move(given), "--" + name});
    if (!is_new) return Fail(Errc::kInvalidArgument, fmt::format("--{} repeats {}", name, entry->second.where));
  }
  return line;
}

GivenSettings ReadEnvironment(const Invocation& invocation, std::vector<std::string>* empty) {
  GivenSettings settings;
  for (const Setting& setting : Settings()) {
    const std::string variable = EnvironmentName(setting);
    auto value = invocation.environment(variable);
    if (!value) continue;
    if (const auto meant = ReadUnquoted(*value); meant && meant->empty()) {
      empty->push_back(variable);
    } else {
      settings[setting.name] = {{std::move(*value)}, variable};
    }
  }
  return settings;
}

// "DYNAMO_TLS_PEERS": not an error, as an unknown flag is, since the variable may belong to another program.
std::vector<std::string> UnknownVariables(const std::vector<std::string>& names) {
  std::vector<std::string> unknown;
  for (const std::string& name : names) {
    const bool known = name == kConfigVariable ||
                       std::ranges::find(kVariablesOfOthers, name) != std::end(kVariablesOfOthers) ||
                       std::ranges::find(Settings(), name, EnvironmentName) != Settings().end();
    if (name.starts_with("DYNAMO_") && !known) unknown.push_back(name);
  }
  return unknown;
}

// Removes quotes and expands "~/". A path that exists exactly as typed is used unchanged, since it may hold a node's
// data.
Result<std::string> ReadPath(const std::string& typed, const Invocation& invocation) {
  const auto refuse = [](std::string why) { return Fail(Errc::kInvalidArgument, std::move(why)); };
  if (!typed.empty() && invocation.exists(typed)) return typed;
  auto path = ReadUnquoted(typed);
  if (!path) return path;
  if (*path == "~" || path->starts_with("~/")) {
    const std::string home = invocation.environment("HOME").value_or("");
    if (home.empty()) return refuse(fmt::format("\"{}\": HOME is not set; use an absolute path", *path));
    return home + path->substr(1);
  }
  if (path->starts_with('~') || path->find('$') != std::string::npos) {
    return refuse(fmt::format("\"{}\": only a shell expands ~ and $; use an absolute path", *path));
  }
  if (path->starts_with('"') || path->ends_with('"')) return refuse(*path + " has a quote at one end");
  return path;
}

Result<GivenSettings> ReadFile(const Invocation& invocation, const std::string& flag) {
  const std::string typed = flag.empty() ? invocation.environment(kConfigVariable).value_or("") : flag;
  const auto path = ReadPath(typed, invocation);
  if (!path)
    return Fail(Errc::kInvalidArgument,
                fmt::format("{}: {}", flag.empty() ? kConfigVariable : "--config", path.error().message));
  if (path->empty()) return GivenSettings{};
  const auto text = invocation.read_file(*path);
  if (!text) return Fail(text.error());
  return ParseYamlSettings(*text, *path);
}

Status AssignAll(const GivenSettings& source, const Invocation& invocation, NodeConfig& config) {
  for (const auto& [name, typed] : source) {
    const Setting& setting = *FindSetting(name);
    Given given = typed;
    for (std::string& value : given.values) {
      if (!IsPath(setting)) break;
      auto path = ReadPath(value, invocation);
      if (!path) return Fail(Errc::kInvalidArgument, fmt::format("{}: {}", given.where, path.error().message));
      // An empty path would turn authentication off.
      if (path->empty() && (name.ends_with("-file") || name == "secrets")) {
        return Fail(Errc::kInvalidArgument,
                    fmt::format("{}: is empty; expected a {}; omit the setting if there is none", given.where,
                                name == "secrets" ? "folder" : "file"));
      }
      value = std::move(*path);
    }
    if (Status assigned = Assign(setting, given, config); !assigned) return assigned;
  }
  return {};
}

// Assigns what the setting `secrets` stands for, except the settings that were given themselves.
Status AssignSecrets(const GivenSettings& given, NodeConfig& config) {
  if (config.secrets.empty()) return {};
  const std::string folder = config.secrets;
  const char* const mode = config.closing ? "optional" : "required";
  const std::pair<const char*, std::string> implied[] = {
      {"tls-peer", mode},
      {"tls-peer-folder", folder},
      {"tls-client", mode},
      {"tls-client-folder", folder},
      {"tls-admin", "optional"},  // Health checks and Prometheus need no certificate authority.
      {"tls-admin-folder", folder},
      {"admin-token-file", fmt::format("{}/{}", folder, secrets_folder::kAdminToken)},
      {"auth-users-file", fmt::format("{}/{}", folder, secrets_folder::kUsers)},
      // A node with a users file of its own has demanded logins before, and closing must not open it.
      {"auth-optional", config.closing && !given.contains("auth-users-file") ? "true" : "false"}};
  for (const auto& [name, value] : implied) {
    if (given.contains(name)) continue;
    if (Status assigned = Assign(*FindSetting(name), {{value}, "secrets"}, config); !assigned) return assigned;
  }
  return {};
}

// RFC 1123, 2.1, and underscores. Resolvers read a name that ends in a number as an address.
bool IsHostName(std::string_view name) {
  constexpr size_t kNameBytesMax = 253, kLabelBytesMax = 63;
  const auto in_label = [](unsigned char c) { return std::isalnum(c) != 0 || c == '-' || c == '_'; };
  if (name.ends_with('.')) name.remove_suffix(1);
  if (name.size() > kNameBytesMax) return false;
  for (;;) {
    const std::string_view label = name.substr(0, name.find('.'));
    if (label.empty() || label.size() > kLabelBytesMax || !std::ranges::all_of(label, in_label)) return false;
    if (label.starts_with('-') || label.ends_with('-')) return false;
    if (label.size() == name.size()) return label.find_first_not_of("0123456789") != std::string_view::npos;
    name.remove_prefix(label.size() + 1);
  }
}

// No node connects to this host, so no log would show a mistake in it.
Result<std::string> ParseHostForClients(std::string_view text) {
  Result<std::string> host = ParseHost(text);
  if (!host) return host;
  boost::system::error_code is_name;
  const auto address = asio::ip::make_address(*host, is_name);
  if (is_name ? IsHostName(*host) : !address.is_unspecified()) return host;
  return Fail(Errc::kInvalidArgument,
              fmt::format("\"{}\" is no host name or address that clients can connect to", text));
}

Status CheckAddresses(NodeConfig& config) {
  const auto refuse = [](std::string why) { return Fail(Errc::kInvalidArgument, std::move(why)); };
  boost::system::error_code error;
  const auto listen = asio::ip::make_address(config.listen_address, error);
  if (error) return refuse(fmt::format("listen-address: \"{}\" is not an IP address", config.listen_address));
  if (listen.is_unspecified() && config.advertise_address.empty()) {
    return refuse(
        fmt::format("advertise-address is required: other nodes cannot reach this node at {}", config.listen_address));
  }
  if (!config.advertise_address.empty()) {
    auto advertised = ParseHost(config.advertise_address);
    if (!advertised) return refuse("advertise-address: " + advertised.error().message);
    config.advertise_address = std::move(*advertised);
  }
  if (!config.redis_cluster_host.empty()) {
    auto host = ParseHostForClients(config.redis_cluster_host);
    if (!host) return refuse("redis-cluster-host: " + host.error().message);
    config.redis_cluster_host = std::move(*host);
  }
  for (const std::string& seed : config.seeds) {
    if (const auto parsed = ParseHostPort(seed); !parsed) return refuse("seeds: " + parsed.error().message);
  }
  if (!config.seeds_kubernetes.empty()) {
    if (const auto parsed = ParseKubernetesService(config.seeds_kubernetes); !parsed) {
      return refuse("seeds-kubernetes: " + parsed.error().message);
    }
  }
  if (config.seeds_dns.empty()) return {};
  if (const auto parsed = ParseHostPort(config.seeds_dns); !parsed)
    return refuse("seeds-dns: " + parsed.error().message);
  return {};
}

Status CheckPorts(const NodeConfig& config) {
  std::vector<uint16_t> ports = {config.http_port,     config.pb_port,   config.redis_port,
                                 config.dynamodb_port, config.peer_port, config.admin_port};
  std::ranges::sort(ports);
  for (size_t i = 1; i < ports.size(); ++i) {
    // Each 0 is a different free port.
    if (ports[i] == ports[i - 1] && ports[i] != 0) {
      return Fail(
          Errc::kInvalidArgument,
          fmt::format(
              "http-port, pb-port, redis-port, dynamodb-port, peer-port and admin-port must differ: {} is used twice",
              ports[i]));
    }
  }
  return {};
}

Status CheckTls(const NodeConfig& config) {
  for (const auto& [name, tls] : {std::pair("tls-client", &config.tls_client), std::pair("tls-peer", &config.tls_peer),
                                  std::pair("tls-admin", &config.tls_admin)}) {
    if (tls->mode == TlsMode::kOff || !tls->directory.empty()) continue;
    return Fail(Errc::kInvalidArgument,
                fmt::format("{0} requires {0}-folder, the directory of tls.crt and tls.key", name));
  }
  return {};
}

Status CheckUsers(const NodeConfig& config) {
  if (config.closing && config.secrets.empty()) return Fail(Errc::kInvalidArgument, "closing requires secrets");
  if (config.auth_users_file.empty() || config.auth_allow_plaintext) return {};
  if (config.tls_client.mode != TlsMode::kOff) return {};
  return Fail(Errc::kInvalidArgument,
              "auth-users-file requires tls-client to be optional or required, so that passwords are not sent in "
              "plaintext; to accept that risk, set auth-allow-plaintext to true");
}

// Users close the admin port, too, and the port for sites always needs certificates.
Status CheckIsSecured(const NodeConfig& config) {
  if (config.insecure || asio::ip::make_address(config.listen_address).is_loopback()) return {};
  const TlsMode peers = config.tls_peer.mode;
  std::vector<std::string_view> open;
  if (!config.local && (peers == TlsMode::kOff || (peers == TlsMode::kOptional && !config.closing)))
    open.emplace_back("peers need no certificate (tls-peer)");
  if (config.auth_users_file.empty()) open.emplace_back("clients need no login (auth-users-file)");
  if (config.auth_optional && !config.closing) open.emplace_back("clients need no login (auth-optional)");
  if (open.empty()) return {};
  return Fail(
      Errc::kInvalidArgument,
      fmt::format("listen-address: whoever reaches {} could read and change all data, because {}. Run `dynamoctl "
                  "secrets create DIR --hosts HOST,...` once, and start each node with a copy, as --secrets DIR. While "
                  "a cluster that runs is being secured, add --closing true. To keep the node open, set --insecure "
                  "true",
                  config.listen_address, fmt::join(open, " and ")));
}

Status CheckAllowedHosts(const std::vector<std::string>& hosts) {
  const auto wrong = std::ranges::find_if_not(hosts, IsHostName);
  if (wrong == hosts.end()) return {};
  return Fail(Errc::kInvalidArgument,
              fmt::format("allowed-hosts: \"{}\" is no host name; write each as kv.example.org, without a scheme, a "
                          "port or a wildcard",
                          *wrong));
}

// Browsers send exactly scheme://host[:port], without the scheme's own port.
Status CheckOrigins(const std::vector<std::string>& origins) {
  const auto is_plain = [](unsigned char c) {
    return std::isalnum(c) != 0 || std::string_view("-._:[]+").find(static_cast<char>(c)) != std::string_view::npos;
  };
  for (const std::string& listed : origins) {
    const std::string_view origin = std::string_view(listed).substr(0, listed.find_last_not_of('/') + 1);
    const size_t host = origin.find("://");
    const bool can_match = host != origin.npos && std::ranges::all_of(origin.substr(0, host), is_plain) &&
                           std::ranges::all_of(origin.substr(host + 3), is_plain) &&
                           !origin.ends_with(SameWord(origin.substr(0, host), "https") ? ":443" : ":80");
    if (can_match || origin == "*") continue;
    return Fail(
        Errc::kInvalidArgument,
        fmt::format("dynamodb-allowed-origins: no browser sends \"{}\"; write each as https://shop.example, in ASCII, "
                    "without a path, a wildcard or the default port",
                    listed));
  }
  return {};
}

// With a name that no table can have, the trail would silently lack the table that was meant.
Status CheckAuditedTables(const AuditOptions& audit) {
  for (const std::string& listed : audit.tables) {
    const std::string name = listed.ends_with('*') ? listed.substr(0, listed.size() - 1) + "___" : listed;
    if (table::IsValidName(name)) continue;
    return Fail(
        Errc::kInvalidArgument,
        fmt::format("audit-tables: \"{}\" is neither the name of a table nor a prefix with a * at its end", listed));
  }
  return {};
}

Status CheckBackups(const BackupStorageSettings& backups) {
  if (!backups.s3_endpoint.empty()) {
    if (const auto url = ParseUrl(backups.s3_endpoint); !url) {
      return Fail(Errc::kInvalidArgument, "backup-s3-endpoint: " + url.error().message);
    }
  }
  const std::string& encryption = backups.s3_encryption;
  if (encryption.empty() || encryption == "AES256" || encryption == "aws:kms" || encryption.starts_with("arn:")) {
    return {};
  }
  return Fail(Errc::kInvalidArgument, fmt::format("backup-s3-encryption: \"{}\" is not AES256, aws:kms or the ARN of a "
                                                  "KMS key",
                                                  encryption));
}

Status CheckExportUrls(const std::vector<std::string>& urls) {
  for (const std::string& url : urls) {
    if (url == "none" || url.starts_with("s3://") || url.starts_with("file://")) continue;
    return Fail(Errc::kInvalidArgument,
                fmt::format("export-allowed-urls: \"{}\" is not s3://BUCKET/PREFIX, file:///FOLDER or none", url));
  }
  return {};
}

// Checks settings against each other, and fills in defaults that depend on other settings.
Status Complete(NodeConfig& config) {
  if (config.data_dir.empty() && !config.local)
    return Fail(Errc::kInvalidArgument,
                "data-dir is required: --data-dir DIRECTORY; for tables on a laptop, use --local");
  if (Status addresses = CheckAddresses(config); !addresses) return addresses;
  if (Status ports = CheckPorts(config); !ports) return ports;
  if (Status tls = CheckTls(config); !tls) return tls;
  if (Status users = CheckUsers(config); !users) return users;
  if (Status secured = CheckIsSecured(config); !secured) return secured;
  if (Status hosts = CheckAllowedHosts(config.allowed_hosts); !hosts) return hosts;
  if (Status origins = CheckOrigins(config.dynamodb_allowed_origins); !origins) return origins;
  if (Status tables = CheckAuditedTables(config.audit); !tables) return tables;
  if (Status backups = CheckBackups(config.backups); !backups) return backups;
  if (Status exports = CheckExportUrls(config.service.export_allowed_urls); !exports) return exports;
  if (config.service.request_timeout > config.service.request_timeout_max) {
    return Fail(Errc::kInvalidArgument, "request-timeout-ms must not exceed request-timeout-max-ms");
  }
  if (config.advertise_address.empty()) config.advertise_address = config.listen_address;
  if (config.redis_cluster_host.empty()) config.redis_cluster_host = config.advertise_address;
  if (config.name.empty()) config.name = "dynamo@" + config.advertise_address;
  return {};
}

}  // namespace

Result<LoadedConfig> LoadConfig(const Invocation& invocation) {
  LoadedConfig loaded;
  auto line = ParseArguments(invocation.arguments);
  if (!line) return Fail(std::move(line.error()));
  if (!line->print.empty()) {
    loaded.print = std::move(line->print);
    return loaded;
  }
  loaded.unknown_variables = UnknownVariables(invocation.variables);
  GivenSettings given = std::move(line->settings);
  given.merge(ReadEnvironment(invocation, &loaded.empty_variables));  // merge() keeps existing entries: the flags.
  const auto file = ReadFile(invocation, line->config_file);
  if (!file) return Fail(file.error());
  if (Status assigned = AssignAll(line->defaults, invocation, loaded.config); !assigned) return Fail(assigned.error());
  // The whole file is validated, also settings that a flag overrides.
  if (Status assigned = AssignAll(*file, invocation, loaded.config); !assigned) return Fail(assigned.error());
  if (Status assigned = AssignAll(given, invocation, loaded.config); !assigned) return Fail(assigned.error());
  given.insert(file->begin(), file->end());
  if (Status assigned = AssignSecrets(given, loaded.config); !assigned) return Fail(assigned.error());
  if (Status assigned = line->is_local ? AssignLocalDefaults(given, loaded.config) : Status(); !assigned)
    return Fail(assigned.error());
  if (Status complete = Complete(loaded.config); !complete) return Fail(std::move(complete.error()));
  return loaded;
}

}  // namespace dynamo
