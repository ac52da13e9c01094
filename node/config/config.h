// The settings of a node. Each can be given as a flag (--data-dir), as an environment
// variable (DYNAMO_DATA_DIR) or in the YAML file (data-dir). Flags, variables, file and
// --help are all derived from the table in config_settings.cc.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "common/base/log.h"
#include "common/base/result.h"
#include "common/base/site_name.h"
#include "common/base/time.h"
#include "common/tls/tls_reloader.h"
#include "node/adapter/backup/thread_backup_storages.h"
#include "node/api/audit/audit_options.h"
#include "node/service/node_service.h"

namespace dynamo {

struct TlsConfig {
  TlsMode mode = TlsMode::kOff;
  std::string directory;  // Holds tls.crt, tls.key and ca.crt.
};

inline constexpr char kLoopbackAddress[] = "127.0.0.1";

// Of a node that is a cluster by itself. Only its DynamoDB port listens on the listen address.
struct LocalConfig {
  bool admin_port_was_given = false;  // Otherwise the node takes a free port if the usual one is in use.
  bool is_temporary = false;          // The data ends with the process.
};

struct NodeConfig {
  std::optional<LocalConfig> local;
  std::string data_dir;  // With `local`, the folder that holds the LocalFolder; empty: a temporary one.
  std::string name;      // Default: dynamo@<advertise address>.
  std::string zone;
  uint32_t capacity = 1;

  std::string listen_address = kLoopbackAddress;
  std::string advertise_address;  // Default: the listen address.
  uint16_t http_port = 8098;
  uint16_t pb_port = 8087;
  uint16_t redis_port = 0;     // 0: no Redis API.
  uint16_t dynamodb_port = 0;  // 0: no DynamoDB API; with `local`, any free port.
  // Off by default: some libraries become cluster clients if CLUSTER answers, and then reject keys of several slots.
  bool redis_cluster = false;
  std::string redis_cluster_host;  // Default: the advertise address.
  uint16_t peer_port = 8099;
  uint16_t admin_port = 8091;
  uint16_t site_port = kSitePort;
  std::string tls_site_folder;  // Empty: the site port stays closed.

  std::string secrets;         // A folder that gives the defaults of TLS, the token and the users. Empty: none.
  bool insecure = false;       // The node may listen beyond loopback although a port is open.
  bool closing = false;        // `secrets` offers what it otherwise demands.
  bool auth_optional = false;  // Clients without a login are still served.
  std::vector<std::string> allowed_hosts;
  TlsConfig tls_client, tls_peer, tls_admin;
  Duration tls_reload_interval{10'000'000};
  std::string admin_token_file;       // Empty: no token.
  std::string auth_users_file;        // Empty: authentication of clients is off.
  bool auth_allow_plaintext = false;  // Accept passwords without TLS.
  bool secure_referer_check = true;   // Riak's secure_referer_check.
  AuditOptions audit;
  std::vector<std::string> dynamodb_allowed_origins;
  bool dynamodb_enforce_throughput = false;
  bool volumes_encrypted = false;

  std::vector<std::string> seeds;  // HOST:PORT of peers.
  std::string seeds_dns;           // HOST:PORT; every address of the name is a seed.
  std::string seeds_kubernetes;    // [NAMESPACE/]SERVICE; every pod behind it is a seed.

  BackupStorageSettings backups;

  uint32_t shards = 0;               // 0: see ShardCount in sizing.h.
  uint64_t memory_budget_bytes = 0;  // 0: see MemoryBudget in sizing.h.
  uint64_t sst_file_bytes = 64u << 20;
  Duration sync_interval{1'000'000};   // For writes acknowledged before their sync.
  Duration drain_timeout{20'000'000};  // For requests in progress at SIGTERM.
  Duration slow_request{100'000};      // 0: no request is kept as slow.
  LogLevel log_level = LogLevel::kInfo;

  // Node fills in `self` from the settings above.
  ServiceConfig service;
};

// Arguments, environment and file access of the process.
struct Invocation {
  std::vector<std::string> arguments;  // Without the program's name.
  std::function<std::optional<std::string>(const std::string& name)> environment;
  std::function<Result<std::string>(const std::string& path)> read_file;
  // Whether a file or directory of exactly that name exists.
  std::function<bool(const std::string& path)> exists = [](const std::string&) { return false; };
  std::vector<std::string> variables = {};  // The names of all environment variables.
};

struct LoadedConfig {
  NodeConfig config;
  std::string print;  // Not empty: the text of --help, --help-all or --version; print it and exit with 0.
  // Ignored DYNAMO_ variables: of an unknown name, or empty.
  std::vector<std::string> unknown_variables, empty_variables;
};

// Flags override environment variables, which override the YAML file, which overrides the
// defaults. An empty variable counts as not set. kInvalidArgument: the message names the
// flag, the variable, or the file and line, and the expected value.
Result<LoadedConfig> LoadConfig(const Invocation& invocation);

}  // namespace dynamo
