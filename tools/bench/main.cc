// dynamo-bench: generates load on a cluster and reports throughput and latencies.
#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <iostream>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/base/descriptor_limit.h"
#include "common/base/small_file.h"
#include "common/base/text.h"
#include "common/cli/generate_option.h"
#include "tools/bench/combination.h"
#include "tools/bench/driver.h"
#include "tools/bench/protocol.h"
#include "tools/bench/ring.h"
#include "tools/bench/usage.h"

namespace dynamo::bench {
namespace {

namespace json = boost::json;

struct Options {
  WorkloadConfig workload;
  TableWorkload table;
  std::vector<std::string> endpoints = {"127.0.0.1:8087", "127.0.0.2:8087", "127.0.0.3:8087"};
  int connections = 64;
  double seconds = 10, warm_up_seconds = 2, rate = 0;
  std::string distribution = "uniform", writes = "plain", output = "text";
  std::string protocol = "riak", bucket_type = "lww", bucket = "bench";
  std::string ca_file, user, password_file;
  std::string route = "any", admin_token_file;
  std::vector<std::string> admin_urls;
  int timeout_seconds = 120;
  double reads_percent = 50;
  bool no_load = false, quiet = false;
  std::vector<pid_t> server_pids;
};

// CLI::Range accepts "nan".
CLI::Validator Between(double least, double most) {
  const auto check = [least, most](const std::string& text) {
    double number = 0;
    const bool fits = CLI::detail::lexical_cast(text, number) && number >= least && number <= most;
    return fits ? std::string() : fmt::format("{} is no number from {} to {}", text, least, most);
  };
  return {check, ""};
}

void DeclareRouting(CLI::App& app, Options* options) {
  app.add_option("--route", options->route,
                 "Node that gets a request: any, or ring (the first owner of the key; --endpoints must name all "
                 "members, and --connections limits the requests in progress)")
      ->check(CLI::IsMember({"any", "ring"}))
      ->capture_default_str();
  app.add_option("--admin", options->admin_urls,
                 "Admin ports for --route ring, in the order of --endpoints: HOST:PORT,... or https://HOST:PORT,...; "
                 "default: port 8091 of each endpoint")
      ->delimiter(',');
  app.add_option("--admin-token-file", options->admin_token_file, "File with the bearer token for the admin ports");
}

void DeclareTable(CLI::App& app, TableWorkload* table) {
  app.add_flag("--consistent-reads", table->consistent_reads, "For dynamodb: read with ConsistentRead");
  app.add_option("--collection", table->collection_items, "For dynamodb: number of keys that share a partition key")
      ->check(CLI::PositiveNumber)
      ->capture_default_str();
  app.add_option("--transaction", table->transaction_items,
                 "For dynamodb: each write is a TransactWriteItems of so many items")
      ->check(CLI::Range(1, 100));
  app.add_option("--batch", table->batch_items,
                 "For dynamodb: each write is a BatchWriteItem of so many items, without conditions")
      ->check(CLI::Range(1, 25))
      ->excludes("--transaction");
  app.add_option("--query", table->query_items,
                 "For dynamodb: each read is a Query of so many items; default: a GetItem")
      ->check(CLI::PositiveNumber);
}

void Declare(CLI::App& app, Options* options) {
  app.add_option("--endpoints", options->endpoints,
                 "Ports of the nodes for --protocol: HOST:PORT,... with numeric IPv4 addresses")
      ->delimiter(',')
      ->capture_default_str();
  app.add_option("--connections", options->connections, "Number of connections, distributed over the endpoints")
      ->check(CLI::Range(1, 10'000))
      ->capture_default_str();
  DeclareRouting(app, options);
  app.add_option("--timeout", options->timeout_seconds, "Seconds after which a missing response ends the run")
      ->check(CLI::PositiveNumber)
      ->capture_default_str();
  app.add_option("--seconds", options->seconds, "Duration of the measurement, in seconds")
      ->check(Between(1e-6, 1e9))
      ->capture_default_str();
  app.add_option("--warm-up", options->warm_up_seconds, "Duration of the warm-up before the measurement, in seconds")
      ->check(Between(0, 1e9))
      ->capture_default_str();
  app.add_option("--rate", options->rate,
                 "Operations per second, sent at a fixed rate (open loop); 0: each connection waits for a response "
                 "before its next request")
      ->check(Between(0, 1e9))
      ->capture_default_str();
  app.add_option("--reads", options->reads_percent, "Reads as a percentage of all operations")
      ->check(Between(0, 100))
      ->capture_default_str();
  app.add_option("--writes", options->writes,
                 "Kind of the writes: plain, conditional (each creates a new key if the key has no value; a refusal is "
                 "an error, and cassandra reads at SERIAL) or increment (for redis and dynamodb)")
      ->check(CLI::IsMember({"plain", "conditional", "increment"}))
      ->capture_default_str();
  app.add_option("--keys", options->workload.keys, "Number of distinct keys")
      ->check(CLI::PositiveNumber)
      ->capture_default_str();
  app.add_option("--value-bytes", options->workload.value_bytes, "Size of each value, in bytes; values do not compress")
      ->check(Between(0, 1 << 30))
      ->capture_default_str();
  app.add_option("--distribution", options->distribution, "Distribution of the keys: uniform or zipfian")
      ->check(CLI::IsMember({"uniform", "zipfian"}))
      ->capture_default_str();
  app.add_option(
         "--protocol", options->protocol,
         "riak (Protocol Buffers), http, redis or dynamodb; for comparisons with other stores, redis-wait (each write "
         "waits for a replica), cassandra or etcd")
      ->check(CLI::IsMember({"riak", "http", "redis", "dynamodb", "redis-wait", "cassandra", "etcd"}))
      ->capture_default_str();
  app.add_option(
         "--tls-ca", options->ca_file,
         "Use TLS, and trust the certificate authorities in this PEM file; certificates must name the addresses")
      ->check(CLI::ExistingFile);
  CLI::Option* password =
      app.add_option("--password-file", options->password_file, "File whose first line is the password of --user");
  app.add_option("--user", options->user, "User name to log in with; for dynamodb, the id of an access key")
      ->needs(password);
  app.add_option(
         "--type", options->bucket_type,
         "Bucket type, for riak and http; with the type siblings, each write adds a sibling until the limit is reached")
      ->capture_default_str();
  app.add_option("--bucket", options->bucket,
                 "Name of the bucket or table; for redis, the number of the database, and 0 by default")
      ->capture_default_str();
  DeclareTable(app, &options->table);
  app.add_option("--seed", options->workload.seed, "Seed of the random keys and values")->capture_default_str();
  app.add_flag("--no-load", options->no_load, "Skip the load phase, which writes every key once");
  app.add_option("--server-pids", options->server_pids,
                 "Process ids of nodes on this host, PID,...; their CPU time, memory, thread switches and disk reads "
                 "are reported")
      ->delimiter(',');
  app.add_flag("--quiet", options->quiet, "Print no progress");
  app.add_option("-o,--output", options->output, "Output format: text or json")
      ->check(CLI::IsMember({"text", "json"}))
      ->capture_default_str();
}

Result<std::unique_ptr<Protocol>> MakeProtocol(const Options& options) {
  User user{options.user, {}};
  if (!user.name.empty()) {
    const Result<std::string> password = ReadPassword(options.password_file);
    if (!password) return Fail(password.error());
    user.password = *password;
  }
  if (options.protocol == "cassandra")
    return CassandraProtocol(/*serial_reads=*/options.workload.writes == WriteKind::kConditional);
  if (options.protocol == "dynamodb") {
    TableWorkload table = options.table;
    table.name = options.bucket;
    return DynamodbProtocol(std::move(table), user);
  }
  if (options.protocol == "etcd") return EtcdProtocol();
  if (options.protocol == "riak") return RiakProtocol(options.bucket_type, options.bucket, user);
  if (options.protocol == "http") return HttpProtocol(options.bucket_type, options.bucket, user);
  const std::optional<uint32_t> database = IntegerIn<uint32_t>(options.bucket);
  if (!database && options.bucket != Options().bucket)
    std::cerr << "dynamo-bench: warning: --bucket is no number, so the run uses database 0\n";
  return RedisProtocol(/*waits=*/options.protocol == "redis-wait", user, database.value_or(0));
}

Result<std::vector<Endpoint>> ParseEndpoints(const std::vector<std::string>& texts) {
  std::vector<Endpoint> out;
  for (const std::string& text : texts) {
    const size_t colon = text.rfind(':');
    Endpoint endpoint;
    if (colon == std::string::npos || !CLI::detail::lexical_cast(text.substr(colon + 1), endpoint.port)) {
      return Fail(Errc::kInvalidArgument, fmt::format("'{}' is not an endpoint: expected HOST:PORT", text));
    }
    endpoint.host = text.substr(0, colon);
    out.push_back(std::move(endpoint));
  }
  return out;
}

// Empty without --route ring.
Result<std::vector<admin::Client>> AdminPortsOf(const Options& options, const std::vector<Endpoint>& endpoints) {
  if (options.route != "ring") return {};
  if (!options.admin_urls.empty() && options.admin_urls.size() != endpoints.size()) {
    return Fail(Errc::kInvalidArgument, "--admin must name one port for each of --endpoints");
  }
  admin::Credentials credentials;
  credentials.token_file = options.admin_token_file;
  std::vector<admin::Client> nodes;
  for (size_t i = 0; i < endpoints.size(); ++i) {
    const std::string url = options.admin_urls.empty() ? endpoints[i].host + ":8091" : options.admin_urls[i];
    const auto is_its_host = [&url](const Endpoint& one) {
      return ("/" + url).find("/" + one.host + ":") != std::string::npos;
    };
    if (!is_its_host(endpoints[i]) && std::ranges::any_of(endpoints, is_its_host))
      return Fail(Errc::kInvalidArgument, "--admin must name the hosts in the order of --endpoints");
    credentials.ca_file = url.starts_with("https://") ? options.ca_file : "";
    nodes.emplace_back(admin::Endpoint(url, credentials));
  }
  return nodes;
}

Result<std::unique_ptr<Driver>> MakeDriver(const Options& options, const std::vector<Endpoint>& endpoints,
                                           const std::vector<admin::Client>& admins, SSL_CTX* tls) {
  auto protocol = MakeProtocol(options);
  if (!protocol) return Fail(protocol.error());
  const Result<Ring> ring = admins.empty() ? Ring() : ReadRing(admins);
  if (!ring) return Fail(ring.error());
  auto driver = Driver::Connect(std::move(*protocol), endpoints, options.connections, tls,
                                std::chrono::seconds(options.timeout_seconds));
  if (!driver || ring->empty()) return driver;
  if (Status routed = (*driver)->RouteBy(*ring, options.workload.keys); !routed) return Fail(std::move(routed.error()));
  return driver;
}

Driver::Progress ProgressLine(const Options& options, const char* phase) {
  if (options.quiet) return [](uint64_t, uint64_t) {};
  return [phase](uint64_t total, uint64_t last_second) {
    std::fputs(fmt::format("\r{}: {} operations, {}/s   ", phase, total, last_second).c_str(), stderr);
  };
}

json::object LatencyJson(const LatencyHistogram& histogram) {
  return {{"count", histogram.count()},
          {"mean_us", histogram.MeanUs()},
          {"p50_us", histogram.QuantileUs(0.5)},
          {"p90_us", histogram.QuantileUs(0.9)},
          {"p95_us", histogram.QuantileUs(0.95)},
          {"p99_us", histogram.QuantileUs(0.99)},
          {"p999_us", histogram.QuantileUs(0.999)},
          {"max_us", histogram.max_us()}};
}

struct Costs {
  double client_cpu_us = 0;  // Per operation; indicates the speed of the host when results are compared.
  std::optional<ServerCosts> server;
};

void PrintServerText(const ServerCosts& costs) {
  std::cout << fmt::format("server CPU  {:.1f} us/operation, memory {:.0f} MiB in total\n", costs.cpu_us,
                           costs.memory_bytes / (1 << 20));
  std::cout << fmt::format("compactions {:.1f} us/operation of the server CPU\n", costs.compaction_cpu_us);
  std::cout << fmt::format("switches    {:.2f}/operation (voluntary, all threads of the servers)\n",
                           costs.thread_switches);
  if (costs.disk_reads) std::cout << fmt::format("disk reads  {:.2f}/operation (whole host)\n", *costs.disk_reads);
  if (costs.disk_read_bytes) {
    std::cout << fmt::format("disk bytes  {:.0f}/operation (read by the servers)\n", *costs.disk_read_bytes);
  }
}

void PrintText(const Tally& tally, const Costs& costs) {
  const auto operations = static_cast<double>(tally.operations());
  std::cout << fmt::format("throughput  {:.0f} operations/s over {:.1f} s, {} errors{}\n", operations / tally.seconds,
                           tally.seconds, tally.errors,
                           tally.first_error.empty() ? "" : " (first: " + tally.first_error + ")");
  if (tally.misses > 0) std::cout << fmt::format("misses      {} reads found no value\n", tally.misses);
  if (tally.unsent > 0)
    std::cout << fmt::format("unsent      {} requests were overdue at the end, and are not in the latencies\n",
                             tally.unsent);
  for (const auto& [name, histogram] : {std::pair("reads", &tally.reads), std::pair("writes", &tally.writes)}) {
    if (histogram->count() == 0) continue;
    std::cout << fmt::format("{:11} {} at p50 {} p90 {} p99 {} p99.9 {} max {} us\n", name, histogram->count(),
                             histogram->QuantileUs(0.5), histogram->QuantileUs(0.9), histogram->QuantileUs(0.99),
                             histogram->QuantileUs(0.999), histogram->max_us());
  }
  std::cout << fmt::format("client CPU  {:.1f} us/operation\n", costs.client_cpu_us);
  if (costs.server) PrintServerText(*costs.server);
}

void PrintJson(const Options& options, const Tally& tally, const Costs& costs, uint64_t unmeasured_writes) {
  json::object out{{"connections", options.connections},
                   {"route", options.route},
                   {"reads_percent", options.reads_percent},
                   {"write_kind", options.writes},
                   {"distribution", options.distribution},
                   {"keys", options.workload.keys},
                   {"value_bytes", options.workload.value_bytes},
                   {"rate_per_second", options.rate},
                   {"seconds", tally.seconds},
                   {"operations_per_second", static_cast<double>(tally.operations()) / tally.seconds},
                   {"errors", tally.errors},
                   {"first_error", tally.first_error},
                   {"unsent", tally.unsent},
                   {"misses", tally.misses},
                   {"reads", LatencyJson(tally.reads)},
                   {"writes", LatencyJson(tally.writes)},
                   {"unmeasured_writes", unmeasured_writes},
                   {"client_cpu_us_per_operation", costs.client_cpu_us}};
  if (const std::optional<ServerCosts>& server = costs.server) {
    out["server_cpu_us_per_operation"] = server->cpu_us;
    out["server_compaction_cpu_us_per_operation"] = server->compaction_cpu_us;
    out["server_memory_bytes"] = server->memory_bytes;
    out["server_thread_switches_per_operation"] = server->thread_switches;
    if (server->disk_reads) out["disk_reads_per_operation"] = *server->disk_reads;
    if (server->disk_read_bytes) out["server_disk_read_bytes_per_operation"] = *server->disk_read_bytes;
  }
  std::cout << json::serialize(out) << '\n';
}

void WarnOfForwards(const Result<double>& before, const Result<double>& after) {
  if (!before || !after || *after <= *before) return;
  std::cerr << fmt::format(
      "dynamo-bench: warning: the nodes have forwarded {:.0f} requests despite --route ring; check the order of "
      "--admin, the health of the nodes, and whether other clients run\n",
      *after - *before);
}

Status Bench(const Options& options) {
  const Combination combination{.protocol = options.protocol,
                                .writes = options.workload.writes,
                                .value_bytes = options.workload.value_bytes,
                                .routes_by_ring = options.route == "ring",
                                .tls = !options.ca_file.empty(),
                                .user = !options.user.empty()};
  if (Status possible = CheckCombination(combination); !possible) return possible;
  if (const auto servers = UsageOf(options.server_pids); !servers) return Fail(servers.error());
  const Result<TlsSettings> tls = options.ca_file.empty() ? TlsSettings() : Trusting(options.ca_file);
  if (!tls) return Fail(tls.error());
  const auto endpoints = ParseEndpoints(options.endpoints);
  if (!endpoints) return Fail(endpoints.error());
  const auto admins = AdminPortsOf(options, *endpoints);
  if (!admins) return Fail(admins.error());
  auto driver = MakeDriver(options, *endpoints, *admins, tls->get());
  if (!driver) return Fail(driver.error());
  const Result<double> forwards_before = CountForwards(*admins);
  Workload workload(options.workload);
  uint64_t unmeasured_writes = 0;
  if (!options.no_load) {
    const auto loaded = (*driver)->Load(workload, ProgressLine(options, "load"));
    if (!loaded) return Fail(loaded.error());
    if (loaded->errors > 0) return Fail(Errc::kUnavailable, "loading failed: " + loaded->first_error);
    unmeasured_writes += loaded->writes.count();
  }
  if (options.warm_up_seconds > 0) {
    const auto warm = (*driver)->Run(workload, options.warm_up_seconds, options.rate, ProgressLine(options, "warm-up"));
    if (!warm) return Fail(warm.error());
    unmeasured_writes += warm->writes.count();
  }
  const auto server_before = UsageOf(options.server_pids);
  if (!server_before) return Fail(server_before.error());
  const double own_before = OwnCpuSeconds();
  const auto tally = (*driver)->Run(workload, options.seconds, options.rate, ProgressLine(options, "run"));
  if (!tally) return Fail(tally.error());
  const double own_after = OwnCpuSeconds();
  const auto server_after = UsageOf(options.server_pids);
  if (!server_after) return Fail(server_after.error());
  if (!options.quiet) std::fputc('\n', stderr);
  WarnOfForwards(forwards_before, CountForwards(*admins));
  if (tally->operations() == 0) return Fail(Errc::kUnavailable, "no operation succeeded: " + tally->first_error);

  const auto operations = static_cast<double>(tally->operations());
  Costs costs;
  costs.client_cpu_us = 1e6 * (own_after - own_before) / operations;
  if (!options.server_pids.empty()) costs.server = CostsBetween(*server_before, *server_after, tally->operations());
  if (options.output == "json") {
    PrintJson(options, *tally, costs, unmeasured_writes);
  } else {
    PrintText(*tally, costs);
  }
  if (tally->errors > tally->operations())
    return Fail(Errc::kUnavailable, "most operations failed: " + tally->first_error);
  return {};
}

}  // namespace
}  // namespace dynamo::bench

int main(int argc, char** argv) {
  CLI::App app{
      "Generates load on a Dynamo cluster through one of its client APIs, and reports throughput and latencies.",
      "dynamo-bench"};
  dynamo::bench::Options options;
  dynamo::bench::Declare(app, &options);
  dynamo::AddGenerateOption(app);
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? 0 : 2;
  }
  const std::set<pid_t> pids(options.server_pids.begin(), options.server_pids.end());
  options.server_pids.assign(pids.begin(), pids.end());
  options.workload.read_fraction = options.reads_percent / 100;
  options.workload.zipfian = options.distribution == "zipfian";
  if (options.writes == "conditional") options.workload.writes = dynamo::bench::WriteKind::kConditional;
  if (options.writes == "increment") options.workload.writes = dynamo::bench::WriteKind::kIncrement;
  // Not the seed: a second run with the same seed would find its new keys taken.
  options.workload.run = static_cast<uint64_t>(std::chrono::system_clock::now().time_since_epoch().count());
  std::signal(SIGPIPE, SIG_IGN);  // OpenSSL writes without MSG_NOSIGNAL.
  // With --route ring, each request in progress may need a connection to each endpoint.
  dynamo::RaiseDescriptorLimit();
  // endpoint.
  const dynamo::Status done = dynamo::bench::Bench(options);
  if (done) return 0;
  std::cerr << "dynamo-bench: " << done.error().message << '\n';
  return done.error().code == dynamo::Errc::kInvalidArgument ? 2 : 1;
}
