// What the Redis API tells clients about the server, as far as they choose their behaviour by it, or monitor it.
#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "common/base/text.h"
#include "node/api/redis/commands/redis_commands.h"
#include "node/api/usage/meter.h"
#include "node/core/redis/call.h"
#include "node/core/redis/glob.h"
#include "node/core/redis/key_name.h"
#include "node/core/redis/slot_map.h"

namespace dynamo::redis_command {
namespace {

// Of COMMAND INFO and SCRIPT EXISTS.
constexpr size_t kNamesMax = 1000;

using redis::CommandType;
using redis::Reply;

static_assert(redis::kDatabases == 16);
constexpr std::pair<std::string_view, std::string_view> kRedisSettings[] = {
    {"appendonly", "yes"},          {"databases", "16"}, {"maxmemory", "0"}, {"maxmemory-policy", "noeviction"},
    {"notify-keyspace-events", ""}, {"save", ""},        {"timeout", "0"},
};

// ---- COMMAND

// The ten items of Redis 7; categories, tips, key specifications and subcommands are empty.
Reply EntryOf(const CommandType& type) {
  using KeyWords = CommandType::Keys;
  Reply flags = Reply::Set();
  if (type.rights != 0) flags.Add(Reply::Status(type.writes() ? "write" : "readonly"));
  if (type.of_session()) flags.Add(Reply::Status("noscript"));
  if (type.Has(CommandType::kBeforeAuth)) flags.Add(Reply::Status("no_auth"));
  if (type.keys == KeyWords::kCounted) flags.Add(Reply::Status("movablekeys"));
  const bool fixed = type.keys != KeyWords::kNone && type.keys != KeyWords::kCounted;
  const int last = !fixed ? 0 : type.keys == KeyWords::kFirst ? 1 : type.keys == KeyWords::kFirstTwo ? 2 : -1;
  Reply entry = Reply::Array();
  entry.AddBulk(type.name).Add(Reply::Integer(type.arity)).Add(flags).Add(Reply::Flag(fixed));
  entry.Add(Reply::Integer(last)).Add(type.keys == KeyWords::kPairs ? Reply::Integer(2) : Reply::Flag(fixed));
  entry.Add(Reply::Set()).Add(Reply::Set()).Add(Reply::Set()).Add(Reply::Set());
  return entry;
}

Reply ForEachCommand(Reply (*item)(const CommandType&), bool with_cluster) {
  Reply all = Reply::Array();
  for (const CommandType& type : redis::CommandTypes()) {
    if (redis::TypeOf(type.name, with_cluster) != nullptr) all.Add(item(type));
  }
  return all;
}

Reply KeysOfCommand(const redis::Command& command, bool with_cluster) {
  const CommandType* type = redis::TypeOf(command[0], with_cluster);
  if (type == nullptr) return Reply::Error("ERR Invalid command specified");
  if (!type->Takes(command.size())) return Reply::Error("ERR Invalid number of arguments specified for command");
  auto keys = redis::KeysOf(*type, command);
  if (auto* error = std::get_if<Reply>(&keys)) return std::move(*error);
  if (type->keys == CommandType::Keys::kNone) return Reply::Error("ERR The command has no key arguments");
  Reply names = Reply::Array();
  for (const size_t at : std::get<std::vector<size_t>>(keys)) names.AddBulk(command[at]);
  return names;
}

// ---- INFO

// Of this node, from its metrics.
struct ServerStatistics {
  int64_t memory = 0, clients = 0;
  uint64_t connections = 0, refused = 0, commands = 0, errors = 0;
  std::map<std::string, std::pair<uint64_t, uint64_t>> calls;  // By command: all, and those that failed.
};

ServerStatistics StatisticsOf(const Metrics& metrics) {
  ServerStatistics figures;
  for (const Metrics::Sample& sample : metrics.Collect()) {
    const auto label = [&](std::string_view name) {
      const auto found = std::ranges::find(sample.labels, name, &Labels::value_type::first);
      return found == sample.labels.end() ? std::string() : found->second;
    };
    if (sample.name == "process_resident_memory_bytes") figures.memory = sample.gauge->value();
    if (sample.name == "dynamo_redis_connections_total") figures.connections = sample.counter->value();
    if (sample.name == "dynamo_client_connections" && label("api") == "redis") figures.clients += sample.gauge->value();
    if (sample.name == "dynamo_client_connections_refused_total" && label("api") == "redis") {
      figures.refused += sample.counter->value();
    }
    if (sample.name != "dynamo_redis_commands_total") continue;
    const uint64_t calls = sample.counter->value(), failed = label("result") == "error" ? calls : 0;
    auto& [of_command, failed_of_command] = figures.calls[label("command")];
    of_command += calls;
    failed_of_command += failed;
    figures.commands += calls;
    figures.errors += failed;
  }
  return figures;
}

struct InfoSection {
  std::string_view name;
  std::string lines;
  bool by_default = true;
};

std::vector<InfoSection> SectionsOf(const RedisClient& client, const std::string& stale_reads) {
  constexpr int64_t kDaySeconds = 86'400;
  constexpr double kMebibyte = 1 << 20;
  const ServerStatistics figures = StatisticsOf(client.shard->metrics.all());
  const auto uptime =
      std::chrono::duration_cast<std::chrono::seconds>(client.env->clock->Now() - client.shard->started);
  std::string calls;
  for (const auto& [name, counts] : figures.calls) {
    calls += fmt::format("cmdstat_{}:calls={},usec=0,usec_per_call=0.00,rejected_calls=0,failed_calls={}\r\n", name,
                         counts.first, counts.second);
  }
  // dynamoctl import takes a server with a run_id for Redis itself, and compares the node with that of /stats.
  return {
      {"Server",
       fmt::format("redis_version:{}\r\nredis_mode:standalone\r\nos:Linux\r\narch_bits:{}\r\n"
                   "server_time_usec:{}\r\nuptime_in_seconds:{}\r\nuptime_in_days:{}\r\n"
                   "dynamo_node_name:{}\r\ndynamo_node_id:{}\r\ndynamo_policy:{}\r\n",
                   kRedisVersionText, 8 * sizeof(void*), client.env->redis->CorrectedWallTime(), uptime.count(),
                   uptime.count() / kDaySeconds, client.env->node_name, ToString(client.env->handler->node_id()),
                   client.IsConsistent(0) ? "consistent" : "siblings")},
      {"Clients", fmt::format("connected_clients:{}\r\nblocked_clients:0\r\n", figures.clients)},
      {"Memory", fmt::format("used_memory:{0}\r\nused_memory_human:{1:.2f}M\r\nused_memory_rss:{0}\r\nmaxmemory:0\r\n"
                             "maxmemory_human:0B\r\nmaxmemory_policy:noeviction\r\n",
                             figures.memory, static_cast<double>(figures.memory) / kMebibyte)},
      {"Persistence", "loading:0\r\nrdb_bgsave_in_progress:0\r\naof_enabled:1\r\naof_rewrite_in_progress:0\r\n"},
      {"Stats",
       fmt::format("total_connections_received:{}\r\ntotal_commands_processed:{}\r\nrejected_connections:{}\r\n"
                   "evicted_keys:0\r\npubsub_channels:0\r\npubsub_patterns:0\r\ntotal_error_replies:{}\r\n",
                   figures.connections, figures.commands, figures.refused, figures.errors)},
      {"Replication", "role:master\r\nconnected_slaves:0\r\n" + stale_reads},
      {"Commandstats", std::move(calls), /*by_default=*/false},
      // redis-py 4 reads no map without cluster_enabled. The second line is for dynamoctl import.
      {"Cluster", client.with_cluster() ? "cluster_enabled:1\r\nlists_all_keys:1\r\n" : "cluster_enabled:0\r\n"},
  };
}

// For dynamoctl import: the databases in which a read may miss an acknowledged write although all nodes are up.
Async<std::string> LinesOfStaleReads(const RedisClient* client) {
  std::string lines;
  for (int database = 0; database < redis::kDatabases && !client->IsConsistent(database); ++database) {
    const auto quorums = co_await client->keys.QuorumsOf(database);
    // The others would fail for the same reason, and as slowly.
    if (!quorums) break;
    if (quorums->r + quorums->w <= quorums->n) lines += fmt::format("stale_reads_db{}:1\r\n", database);
  }
  co_return lines;
}

// Of the databases that the user may list. INFO also serves as a sign of life, so it succeeds even if counting fails.
// Tools take only names that begin with "db" for databases.
Async<std::string> LinesOfKeyspace(RedisClient* client, KeyCounting counting) {
  bool is_counted = false;
  if (counting == KeyCounting::kAllowed) is_counted = (co_await client->shard->key_counts.Get(client->env)).has_value();
  std::string lines;
  for (const auto& [database, keys] : client->shard->key_counts.last()) {
    if (keys == 0 || (client->DeniedIn(database) & redis::kMayList) != 0) continue;
    lines += fmt::format("db{}:keys={},expires=0,avg_ttl=0\r\n", database, keys);
  }
  if (!is_counted) lines += "keyspace_count_failed:1\r\n";
  if (std::exchange(client->listed_in_part, false) || client->shard->key_counts.no_majority())
    lines += "keyspace_no_majority:1\r\n";
  co_return lines;
}

bool NamesSection(const redis::Command& info, std::string_view name) {
  return std::any_of(info.begin() + 1, info.end(), [&](const Bytes& word) { return SameWord(word, name); });
}

bool AsksForAllSections(const redis::Command& info) {
  return NamesSection(info, "all") || NamesSection(info, "everything");
}

bool AsksForUsualSections(const redis::Command& info) {
  return info.size() == 1 || NamesSection(info, "default") || AsksForAllSections(info);
}

}  // namespace

bool InfoCountsKeys(const redis::Command& command) {
  return AsksForUsualSections(command) || NamesSection(command, "keyspace");
}

Async<Reply> Info(RedisClient* client, redis::Command command, KeyCounting counting) {
  const bool all = AsksForAllSections(command), usual = AsksForUsualSections(command);
  std::string stale_reads;
  if (usual || NamesSection(command, "replication")) stale_reads = co_await LinesOfStaleReads(client);
  std::vector<InfoSection> sections = SectionsOf(*client, stale_reads);
  if (InfoCountsKeys(command)) sections.push_back({"Keyspace", co_await LinesOfKeyspace(client, counting)});
  std::string text;
  for (const InfoSection& section : sections) {
    if (!(section.by_default ? usual : all) && !NamesSection(command, section.name)) continue;
    text += fmt::format("{}# {}\r\n{}", text.empty() ? "" : "\r\n", section.name, section.lines);
  }
  co_return Reply::Verbatim(text);
}

Reply Cluster(const RedisClient& client, const redis::Command& command) {
  const auto is = [&](std::string_view name) { return SameWord(command[1], name); };
  if (is("keyslot")) {
    const Status fits = client.keys.CheckName(command[2]);
    return fits ? Reply::Count(redis::SlotOf(command[2])) : RedisErrorOf(fits.error());
  }
  using Subcommand = std::pair<std::string_view, Reply (*)(const redis::SlotMap&)>;
  static constexpr Subcommand kOfTheMap[] = {{"slots", redis::ClusterSlots},
                                             {"shards", redis::ClusterShards},
                                             {"nodes", redis::ClusterNodes},
                                             {"myid", redis::ClusterMyId},
                                             {"info", redis::ClusterInfo}};
  const auto& [name, encode] = *std::ranges::find_if(kOfTheMap, is, &Subcommand::first);
  // All clients refresh their maps at once after a failure, and a map of many partitions takes milliseconds.
  constexpr Duration kReplyKept = std::chrono::milliseconds(100);
  auto& replies = client.shard->map_replies;
  const auto kept = replies.find(name);
  if (kept != replies.end() && client.env->clock->Now() < kept->second.until) return kept->second.reply;
  const Result<redis::SlotMap> map = client.env->slot_map();
  if (!map) return RedisErrorOf(map.error());
  Reply reply = encode(*map);
  replies.insert_or_assign(name, RedisShard::MapReply{reply, client.env->clock->Now() + kReplyKept});
  return reply;
}

Reply Config(const RedisClient& client, const redis::Command& command) {
  constexpr size_t kPatternBytesMax = 4096;
  size_t bytes = 0;
  for (const Bytes& word : command) bytes += word.size();
  if (bytes > kPatternBytesMax) return Reply::Error(fmt::format("ERR the patterns exceed {} bytes", kPatternBytesMax));
  Reply found = Reply::Map();
  const auto add = [&](std::string_view name, std::string_view value) {
    const auto matches = [&](const Bytes& pattern) { return redis::MatchesGlob(ToLower(pattern), name); };
    if (std::any_of(command.begin() + 2, command.end(), matches)) found.AddBulk(name).AddBulk(value);
  };
  for (const auto& [name, value] : kRedisSettings) add(name, value);
  if (const usage::Meter* const meter = client.env->meter) {
    add("slowlog-log-slower-than", std::to_string(meter->slow_from() == Duration(0) ? -1 : meter->slow_from().count()));
    add("slowlog-max-len", std::to_string(usage::SlowLog::kRequestsMax));
  }
  return found;
}

Reply ListCommands(const redis::Command& command, bool with_cluster) {
  const auto is = [&](std::string_view name) { return SameWord(command[1], name); };
  if (command.size() == 1 || (is("info") && command.size() == 2)) return ForEachCommand(EntryOf, with_cluster);
  if (is("count")) return Reply::Integer(ForEachCommand(EntryOf, with_cluster).number());
  if (is("docs")) return Reply::Map();
  if (is("list")) {
    if (command.size() > 2) return Reply::Error("ERR options of COMMAND LIST are not supported here");
    return ForEachCommand([](const CommandType& type) { return Reply::Bulk(Bytes(type.name)); }, with_cluster);
  }
  if (is("getkeys")) return KeysOfCommand({command.begin() + 2, command.end()}, with_cluster);
  if (command.size() - 2 > kNamesMax)
    return Reply::Error(fmt::format("ERR COMMAND INFO takes {} names at most", kNamesMax));
  Reply entries = Reply::Array();
  for (size_t at = 2; at < command.size(); ++at) {
    const CommandType* type = redis::TypeOf(command[at], with_cluster);
    entries.Add(type == nullptr ? Reply::Null() : EntryOf(*type));
  }
  return entries;
}

Async<Reply> Script(RedisClient* client, redis::Command command) {
  RedisScripts& scripts = client->shard->scripts;
  const auto is = [&command](std::string_view name) { return SameWord(command[1], name); };
  if (is("load")) co_return co_await scripts.Load(client->env, std::move(command[2]));
  if (is("flush")) {
    if (!HasOnlyModeOfFlush(command, 2)) co_return Reply::Error("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
    const AuditedChange audited = client->AuditChange("SCRIPT-FLUSH", "");
    Reply flushed = co_await scripts.Flush(client->env);
    audited.End(flushed.is_error() ? kAuditUnknown : kAuditOk);
    co_return flushed;
  }
  // Each script ends by itself within its limit.
  if (is("kill")) co_return Reply::Error("NOTBUSY No scripts in execution right now.");
  if (command.size() - 2 > kNamesMax)
    co_return Reply::Error(fmt::format("ERR SCRIPT EXISTS takes {} names at most", kNamesMax));
  Reply flags = Reply::Array();
  for (size_t at = 2; at < command.size(); ++at) {
    Reply exists = co_await scripts.Exists(client->env, command[at]);
    if (exists.is_error()) co_return exists;
    flags.Add(exists);
    // An answer from memory does not suspend.
    co_await client->env->scope->Yield();
  }
  co_return flags;
}

}  // namespace dynamo::redis_command
