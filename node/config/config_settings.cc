#include "node/config/config_settings.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <utility>

namespace dynamo {
namespace {

constexpr uint64_t kMostMs = uint64_t{1000} * 3600 * 24 * 365;

// `common`: shown by --help, not only by --help-all.
template <class Get>
Setting Make(bool common, std::string name, Get get, std::string help, uint64_t least, uint64_t most) {
  return {std::move(name), std::move(help), [get](NodeConfig& config) { return Field(&get(config)); }, least, most,
          common};
}

template <class Get>
Setting Common(std::string name, Get get, std::string help, uint64_t least = 0, uint64_t most = UINT64_MAX) {
  return Make(true, std::move(name), get, std::move(help), least, most);
}

template <class Get>
Setting Advanced(std::string name, Get get, std::string help, uint64_t least = 0, uint64_t most = UINT64_MAX) {
  return Make(false, std::move(name), get, std::move(help), least, most);
}

#define DYNAMO_FIELD(path) [](NodeConfig& c) -> auto& { return c.path; }

std::vector<Setting> NodeSettings() {
  return {
      Common("data-dir", DYNAMO_FIELD(data_dir),
             "Directory that holds the identity and the data of the node. Required without --local; created if it does "
             "not exist"),
      Common("name", DYNAMO_FIELD(name),
             "Name of the node in logs and reports; default: dynamo@ADVERTISE-ADDRESS. Read only when the node joins a "
             "cluster"),
      Common("zone", DYNAMO_FIELD(zone),
             "Failure zone of the node, such as a rack or a data center. The replicas of an object are spread over "
             "zones. Read only when the node joins a cluster"),
      Common("capacity", DYNAMO_FIELD(capacity),
             "Share of the data relative to the other nodes. A node of capacity 2 stores twice as much as a node of "
             "capacity 1. Read only when the node joins a cluster",
             1, 1'000'000),
      Common("log-level", DYNAMO_FIELD(log_level), "Lowest level of messages to log: debug, info, warn or error"),
      Advanced(
          "slow-request-ms", DYNAMO_FIELD(slow_request),
          "Latency from which dynamoctl top and the console list a request as slow, in milliseconds; 0: none is listed",
          0, kMostMs),
      Advanced("drain-timeout-ms", DYNAMO_FIELD(drain_timeout),
               "Maximum time to finish requests in progress after SIGTERM, in milliseconds", 0, kMostMs),
  };
}

std::vector<Setting> NetworkSettings() {
  return {
      Common("listen-address", DYNAMO_FIELD(listen_address),
             "IP address that all ports listen on; the default is reachable from this host only"),
      Common("advertise-address", DYNAMO_FIELD(advertise_address),
             "Host name or IP address at which other nodes reach this node; default: the listen address"),
      Common("http-port", DYNAMO_FIELD(http_port), "Port of the HTTP API for clients; 0: any free port"),
      Common("pb-port", DYNAMO_FIELD(pb_port), "Port of the Protocol Buffers API for clients; 0: any free port"),
      Common("redis-port", DYNAMO_FIELD(redis_port), "Port for Redis clients, usually 6379; 0: disabled"),
      Common("redis-cluster", DYNAMO_FIELD(redis_cluster),
             "Answer the CLUSTER commands on redis-port, so that Redis Cluster clients send each key to its first "
             "owner: true or false"),
      Advanced(
          "redis-cluster-host", DYNAMO_FIELD(redis_cluster_host),
          "Host name or IP address at which Redis Cluster clients reach this node; default: the advertise address"),
      Common("dynamodb-port", DYNAMO_FIELD(dynamodb_port),
             "Port for DynamoDB clients, usually 8000; 0: disabled or, with --local, any free port"),
      Common("peer-port", DYNAMO_FIELD(peer_port), "Port for requests from other nodes; 0: any free port"),
      Common("site-port", DYNAMO_FIELD(site_port),
             "Port for requests from other sites; open only with tls-site-folder"),
      Common("admin-port", DYNAMO_FIELD(admin_port),
             "Port for administration, health checks and metrics; 0: any free port"),
  };
}

std::vector<Setting> MembershipSettings() {
  return {
      Common(
          "seeds", DYNAMO_FIELD(seeds),
          "Seed nodes, which this node contacts first to find the other nodes, as HOST:PORT,... with their peer ports"),
      Common("seeds-dns", DYNAMO_FIELD(seeds_dns),
             "DNS name and peer port of the seed nodes, as HOST:PORT. Every address of the name is a seed node"),
      Common("seeds-kubernetes", DYNAMO_FIELD(seeds_kubernetes),
             "Kubernetes Service of the seed nodes, as [NAMESPACE/]SERVICE. Every pod of the Service is a seed node"),
      Advanced("probe-interval-ms", DYNAMO_FIELD(service.membership.failure_detector.probe_interval),
               "Time between probes of the failure detector, in milliseconds", 1, kMostMs),
      Advanced(
          "probe-timeout-ms", DYNAMO_FIELD(service.membership.failure_detector.probe_timeout),
          "Timeout of a direct probe, and of the indirect probes through other nodes that follow it, in milliseconds",
          1, kMostMs),
      Advanced(
          "suspicion-timeout-ms", DYNAMO_FIELD(service.membership.failure_detector.suspicion_timeout),
          "Time until a suspected node is declared dead, in milliseconds. Clusters of more than 10 nodes wait longer",
          1, kMostMs),
      Advanced("clock-ahead-max-ms", DYNAMO_FIELD(service.membership.clock_ahead_max),
               "Maximum difference between the clock of a node and the median clock of the cluster, in milliseconds. A "
               "node that exceeds it assigns no timestamps to writes",
               1000, kMostMs),
  };
}

std::vector<Setting> ResourceSettings() {
  return {
      Common("shards", DYNAMO_FIELD(shards),
             "Number of threads that serve requests; 0: the number of cores minus one, but at most one per 128 MiB of "
             "memory",
             0, 1024),
      Common("memory-budget-bytes", DYNAMO_FIELD(memory_budget_bytes),
             "All memory that the node may use, in bytes, at least 128Mi; 0: the memory limit of the container, or "
             "else a quarter of the "
             "host's memory",
             0, uint64_t{1} << 50),
      Common("background-bytes-per-second-min", DYNAMO_FIELD(service.background_bytes_per_second_min),
             "Minimum rate of transfers, backups, restores and manual repairs under client load, in bytes per second "
             "for the whole node. The minimum of each shard is at least 4 MiB/s"),
      Advanced("sync-interval-ms", DYNAMO_FIELD(sync_interval),
               "Maximum time that an acknowledged write may remain unsynced to disk, in milliseconds; 0: the operating "
               "system decides",
               0, kMostMs),
      Advanced("sst-file-bytes", DYNAMO_FIELD(sst_file_bytes),
               "Size of the files that compactions write, in bytes. The node keeps each file open", uint64_t{1} << 18,
               uint64_t{1} << 30),
  };
}

std::vector<Setting> RequestSettings() {
  return {
      Common("request-timeout-ms", DYNAMO_FIELD(service.request_timeout),
             "Timeout of client requests that do not set their own timeout, in milliseconds", 1, kMostMs),
      Common("object-bytes-max", DYNAMO_FIELD(service.object_bytes_max),
             "Maximum size of an object, in bytes; larger writes are rejected. A memory budget below 1 GiB lowers it",
             1, 60u << 20),
      Common("siblings-max", DYNAMO_FIELD(service.siblings_max),
             "Maximum number of siblings of an object; writes that would create more are rejected", 1, 100'000),
      Advanced("request-timeout-max-ms", DYNAMO_FIELD(service.request_timeout_max),
               "Maximum timeout that a client request may set, in milliseconds", 1, kMostMs),
      Advanced("replica-timeout-ms", DYNAMO_FIELD(service.replica_timeout),
               "Time to wait for a replica before a fallback node is asked instead, in milliseconds", 1, kMostMs),
      Advanced("requests-in-flight-max", DYNAMO_FIELD(service.requests_in_flight_max),
               "Maximum number of requests in progress per shard; further requests are rejected with an overload error",
               1, 10'000'000),
  };
}

std::vector<Setting> HandoffSettings() {
  return {
      Common("hint-bytes-max", DYNAMO_FIELD(service.hint_bytes_max),
             "Maximum size of the hints stored for unreachable nodes, in bytes; further hints are rejected"),
      Advanced(
          "hint-retry-ms", DYNAMO_FIELD(service.hint_retry),
          "Time between attempts to deliver hints, in milliseconds. The time grows up to 16-fold while deliveries fail",
          1, kMostMs),
  };
}

std::vector<Setting> AntiEntropySettings() {
  return {
      Common("anti-entropy-bytes-per-second", DYNAMO_FIELD(service.anti_entropy_bytes_per_second),
             "Maximum rate at which each shard reads and sends data for anti-entropy, in bytes per second; 0: "
             "unlimited"),
      Advanced(
          "anti-entropy-interval-ms", DYNAMO_FIELD(service.anti_entropy_interval),
          "Time after which a node fetches the changes that it has missed from the other owners, in milliseconds; 0: "
          "only when dynamoctl repair is run",
          0, kMostMs),
      Advanced("anti-entropy-rescan-ms", DYNAMO_FIELD(service.anti_entropy_rescan),
               "Time between full scans of the stored data for corruption, in milliseconds; 0: never", 0, kMostMs),
  };
}

std::vector<Setting> TransferSettings() {
  return {
      Common("transfer-bytes-per-second", DYNAMO_FIELD(service.transfer_bytes_per_second),
             "Maximum rate at which each shard receives partitions that change owners, and at which it sends them, in "
             "bytes per second; 0: unlimited"),
      Advanced("transfer-max-concurrent", DYNAMO_FIELD(service.transfer_max_concurrent),
               "Maximum number of partitions that each shard receives at once; 0: transfers are paused", 0, 1024),
      Advanced(
          "departure-grace-ms", DYNAMO_FIELD(service.departure_grace),
          "Time for which a leaving node keeps serving requests after /readyz reports it as not ready, in milliseconds",
          0, kMostMs),
  };
}

std::vector<Setting> ReapSettings() {
  return {
      Advanced("reap-interval-ms", DYNAMO_FIELD(service.reap_interval),
               "Time between searches for tombstones to remove and version vectors to prune, in milliseconds; 0: "
               "never. Requires anti-entropy",
               0, kMostMs),
      Advanced("reap-age-min-ms", DYNAMO_FIELD(service.reap_age_min),
               "Minimum age of a tombstone before its removal, in milliseconds. A low value does not make deleted "
               "objects reappear",
               0, kMostMs),
  };
}

std::vector<Setting> TableSettings() {
  return {
      Advanced("stream-retention-ms", DYNAMO_FIELD(service.stream_retention),
               "Time for which the streams of tables keep their records, in milliseconds", 1000, kMostMs),
      Advanced("stream-split-records-per-second", DYNAMO_FIELD(service.stream_split_records_per_second),
               "Rate of records in one shard of a stream above which the stream's shards split; 0: never"),
      Advanced("stream-split-bytes", DYNAMO_FIELD(service.stream_split_bytes),
               "Disk space of a stream on one node above which the stream's shards split, in bytes; 0: never"),
      Common("export-allowed-urls", DYNAMO_FIELD(service.export_allowed_urls),
             "URLs below which the nodes may write exports of tables, such as s3://analytics/shop, or none; default: "
             "any URL"),
      Advanced(
          "upgrade-final-after-ms", DYNAMO_FIELD(service.upgrade_final_after),
          "Time for which all members must have run this release before a node converts its tables, in milliseconds. "
          "The conversion rules out a downgrade",
          0, kMostMs),
      Advanced("dynamodb-enforce-throughput", DYNAMO_FIELD(dynamodb_enforce_throughput),
               "Refuse the requests that exceed the provisioned throughput or the on-demand maximum of a table or an "
               "index: true or false"),
  };
}

std::vector<Setting> SiteSettings() {
  return {
      Advanced("site-queue-bytes-max", DYNAMO_FIELD(service.site_queue_bytes_max),
               "Memory for the writes that wait for one other site, in bytes, and at most a 32nd of the memory budget; "
               "comparisons bring the rest"),
      Advanced(
          "site-member-wait-ms", DYNAMO_FIELD(service.site_member_wait),
          "Time after which comparisons bring other sites what a silent member may have left unsent, in milliseconds",
          1000, kMostMs),
  };
}

std::vector<Setting> BackupSettings() {
  return {
      Common("backup-credentials-folder", DYNAMO_FIELD(backups.credentials_directory),
             "Directory with the S3 credentials for backups: the files access-key-id, secret-access-key and, for "
             "temporary credentials, session-token; default: AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or the IAM "
             "role that EKS provides"),
      Common("backup-s3-endpoint", DYNAMO_FIELD(backups.s3_endpoint),
             "URL of S3-compatible storage for backups, without the bucket; default: AWS_ENDPOINT_URL_S3, or else the "
             "AWS endpoint of the region"),
      Common("backup-s3-region", DYNAMO_FIELD(backups.s3_region),
             "Region of the S3 bucket for backups; default: AWS_REGION, or else us-east-1"),
      Common(
          "backup-s3-ca-file", DYNAMO_FIELD(backups.s3_ca_file),
          "PEM file of certificate authorities to trust for S3, in addition to the system's certificate authorities"),
      Common("backup-s3-encryption", DYNAMO_FIELD(backups.s3_encryption),
             "Server-side encryption to request from S3: AES256, aws:kms, or the ARN of a KMS key; default: the "
             "setting of the S3 bucket"),
      Advanced("backup-log-backlog-bytes", DYNAMO_FIELD(service.log_backlog_bytes),
               "Disk space for changes of tables that wait for the log or a backup, above which the log gets a hole, "
               "in bytes; "
               "0: a tenth of the disk, and at most half of the free space"),
      Common("backup-bytes-per-second", DYNAMO_FIELD(service.backup_bytes_per_second),
             "Maximum rate at which each shard reads data for a backup or writes data for a restore, in bytes per "
             "second; 0: unlimited"),
  };
}

std::vector<Setting> SecuritySettings() {
  return {
      Common("secrets", DYNAMO_FIELD(secrets),
             "Directory that dynamoctl secrets create has written. It switches on TLS, logins and the admin token, "
             "unless other settings name other files or modes"),
      Common("closing", DYNAMO_FIELD(closing),
             "While a running cluster is being secured: true or false. With it, secrets makes TLS optional, and also "
             "logins unless auth-users-file is given"),
      Common("insecure", DYNAMO_FIELD(insecure),
             "Listen on an address other than loopback although peers need no certificate or clients no login: true or "
             "false"),
      Common("tls-client", DYNAMO_FIELD(tls_client.mode),
             "TLS on the client ports: off, optional (plaintext is accepted too) or required"),
      Common("tls-client-folder", DYNAMO_FIELD(tls_client.directory),
             "Directory with tls.crt and tls.key for the client ports"),
      Common(
          "tls-site-folder", DYNAMO_FIELD(tls_site_folder),
          "Directory with tls.crt, tls.key and ca.crt for connections between sites; the certificate names this site"),
      Common("tls-peer", DYNAMO_FIELD(tls_peer.mode),
             "TLS between nodes: off, optional (plaintext is accepted too) or required"),
      Common("tls-peer-folder", DYNAMO_FIELD(tls_peer.directory),
             "Directory with tls.crt, tls.key and ca.crt for connections between nodes"),
      Common("tls-admin", DYNAMO_FIELD(tls_admin.mode),
             "TLS on the admin port: off, optional (plaintext is accepted too) or required"),
      Common("tls-admin-folder", DYNAMO_FIELD(tls_admin.directory),
             "Directory with tls.crt and tls.key for the admin port. If it also has a ca.crt, administrators need a "
             "certificate or the admin token"),
      Common("admin-token-file", DYNAMO_FIELD(admin_token_file),
             "File with the bearer token of administrators. Without it, they need a certificate if tls-admin-folder "
             "has a ca.crt, or else the login of a user with all grants if there are users"),
      Common("auth-users-file", DYNAMO_FIELD(auth_users_file),
             "YAML file with the users of the client APIs and their grants; default: no authentication"),
      Advanced(
          "auth-optional", DYNAMO_FIELD(auth_optional),
          "Although there are users, serve clients without a login, and list them in dynamoctl doctor: true or false"),
      Advanced("auth-allow-plaintext", DYNAMO_FIELD(auth_allow_plaintext),
               "Accept passwords over connections without TLS: true or false"),
      Common("audit", DYNAMO_FIELD(audit.level), "What the audit trail records: off, management, writes or all"),
      Advanced("audit-tables", DYNAMO_FIELD(audit.tables),
               "Tables whose items the levels writes and all record, such as orders,shop-*; default: all"),
      Common("secure-referer-check", DYNAMO_FIELD(secure_referer_check),
             "Reject HTTP requests whose Referer header names a page of another site: true or false"),
      Advanced("allowed-hosts", DYNAMO_FIELD(allowed_hosts),
               "Public host names under which browsers and local proxies may reach ports that need no credentials"),
      Advanced("dynamodb-allowed-origins", DYNAMO_FIELD(dynamodb_allowed_origins),
               "Origins whose web pages may use dynamodb-port, such as https://shop.example; *: all"),
      Advanced("volumes-encrypted", DYNAMO_FIELD(volumes_encrypted),
               "Declares that the volumes of all nodes are encrypted, so that tables accept SSESpecification: true or "
               "false"),
      Advanced("tls-reload-interval-ms", DYNAMO_FIELD(tls_reload_interval),
               "Time between checks of the certificate, token and user files for changes, in milliseconds", 1, kMostMs),
  };
}

std::vector<Setting> RareSettings() {
  return {
      Advanced(
          "seed-retry-min-ms", DYNAMO_FIELD(service.membership.seed_retry_min),
          "Initial delay between attempts to reach a seed node, in milliseconds. The delay doubles with each attempt",
          1, kMostMs),
      Advanced("seed-retry-max-ms", DYNAMO_FIELD(service.membership.seed_retry_max),
               "Maximum delay between attempts to reach a seed node, in milliseconds", 1, kMostMs),
      Advanced("gossip-interval-ms", DYNAMO_FIELD(service.membership.gossip_interval),
               "Time between gossip exchanges with a random node, in milliseconds", 1, kMostMs),
      Advanced("gossip-timeout-ms", DYNAMO_FIELD(service.membership.gossip_timeout),
               "Timeout of a gossip exchange, in milliseconds", 1, kMostMs),
      Advanced("create-timeout-ms", DYNAMO_FIELD(service.membership.create_timeout),
               "Timeout for creating a cluster, in milliseconds", 1, kMostMs),
      Advanced(
          "clock-cache-entries", DYNAMO_FIELD(service.vclock_cache_entries),
          "Number of version vectors that each shard caches. The default grows with the memory budget, up to 1048576",
          0, uint64_t{1} << 32),
      Advanced("hedge-after-min-ms", DYNAMO_FIELD(service.hedge_after_min),
               "Minimum delay before a slow read is also sent to a second replica, in milliseconds. If the 95th "
               "percentile of recent read latencies is longer, that percentile is the delay",
               0, kMostMs),
      Advanced("reap-clock-entries-max", DYNAMO_FIELD(service.reap_vclock_entries_max),
               "Maximum number of entries of a version vector; longer version vectors are pruned", 1, 1'000'000),
      Advanced("reap-bytes-per-second", DYNAMO_FIELD(service.reap_bytes_per_second),
               "Maximum rate at which each shard reads data to find tombstones, in bytes per second; 0: unlimited"),
      Advanced("site-compare-interval-ms", DYNAMO_FIELD(service.site_compare_interval),
               "Time between comparisons with other sites while nothing is known to be missing, in milliseconds", 1000,
               kMostMs),
  };
}

#undef DYNAMO_FIELD

std::vector<Setting> MakeSettings() {
  std::vector<Setting> all;
  const auto add = [&all](const char* topic, std::vector<Setting> settings) {
    for (Setting& setting : settings) {
      setting.topic = topic;
      all.push_back(std::move(setting));
    }
  };
  add("Node", NodeSettings());
  add("Network", NetworkSettings());
  add("Cluster membership", MembershipSettings());
  add("Resources", ResourceSettings());
  add("Client requests", RequestSettings());
  add("Hinted handoff", HandoffSettings());
  add("Anti-entropy", AntiEntropySettings());
  add("Ownership transfer", TransferSettings());
  add("Removal of tombstones", ReapSettings());
  add("Tables", TableSettings());
  add("Sites", SiteSettings());
  add("Backups", BackupSettings());
  add("Security", SecuritySettings());
  add("Rarely needed", RareSettings());
  return all;
}

}  // namespace

const std::vector<Setting>& Settings() {
  static const std::vector<Setting> settings = MakeSettings();
  return settings;
}

const Setting* FindSetting(std::string_view name) {
  const auto found = std::ranges::find(Settings(), name, &Setting::name);
  return found == Settings().end() ? nullptr : &*found;
}

std::string EnvironmentName(const Setting& setting) {
  std::string name = "DYNAMO_" + setting.name;
  for (char& c : name) c = c == '-' ? '_' : static_cast<char>(std::toupper(static_cast<unsigned char>(c)));
  return name;
}

bool IsPath(const Setting& setting) {
  if (setting.name == "secrets") return true;
  return std::ranges::any_of(std::array{"-dir", "-file", "-folder"},
                             [&](const char* end) { return setting.name.ends_with(end); });
}

}  // namespace dynamo
