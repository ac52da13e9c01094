#include "node/api/riak/http/http_stats.h"

#include <fmt/format.h>

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>
#include <utility>
#include <vector>

#include "node/api/riak/request_stats.h"

namespace dynamo {
namespace {

namespace json = boost::json;

// In microseconds, like Riak's.
void AddLatencies(const std::string& prefix, const Histogram::Values& latencies, json::object* stats) {
  static constexpr std::pair<const char*, double> kQuantiles[] = {
      {"_median", 0.5}, {"_95", 0.95}, {"_99", 0.99}, {"_100", 1.0}};
  (*stats)[prefix + "_mean"] = latencies.Mean().count();
  for (const auto& [suffix, quantile] : kQuantiles) {
    (*stats)[prefix + suffix] = latencies.Quantile(quantile).count();
  }
}

void AddRequests(const RequestStats& requests, json::object* stats) {
  const RequestStats::Counts total = requests.SinceStart();
  const RequestStats::Counts recent = requests.LastMinute();
  (*stats)["node_gets"] = recent.gets.count();
  (*stats)["node_gets_total"] = total.gets.count();
  (*stats)["node_puts"] = recent.puts.count();
  (*stats)["node_puts_total"] = total.puts.count();
  (*stats)["read_repairs"] = recent.read_repairs;
  (*stats)["read_repairs_total"] = total.read_repairs;
  AddLatencies("node_get_fsm_time", recent.gets, stats);
  AddLatencies("node_put_fsm_time", recent.puts, stats);
}

void AddRing(const std::vector<RingMember>& members, const std::string& self, json::object* stats) {
  json::array names, connected;
  std::string ownership;  // An Erlang term.
  uint32_t partitions = 0;
  for (const RingMember& member : members) {
    names.emplace_back(member.name);
    if (member.up && member.name != self) connected.emplace_back(member.name);
    if (member.partitions == 0) continue;
    ownership += fmt::format("{}{{'{}',{}}}", ownership.empty() ? "" : ",", member.name, member.partitions);
    partitions += member.partitions;
  }
  (*stats)["connected_nodes"] = std::move(connected);
  (*stats)["ring_members"] = std::move(names);
  (*stats)["ring_num_partitions"] = partitions;
  (*stats)["ring_ownership"] = "[" + ownership + "]";
}

void AddMetrics(const Metrics& metrics, json::object* stats) {
  int64_t pb_connections = 0;
  for (const Metrics::Sample& sample : metrics.Collect()) {
    std::string name = sample.name;
    for (const auto& [label, value] : sample.labels) name += "_" + value;
    if (sample.counter != nullptr) {
      (*stats)[name] = sample.counter->value();
      if (name == "dynamo_forwards_total") (*stats)["coord_redirs_total"] = sample.counter->value();
    }
    if (sample.gauge != nullptr) {
      (*stats)[name] = sample.gauge->value();
      // One gauge for each shard.
      if (name.starts_with("dynamo_client_connections_pb_")) pb_connections += sample.gauge->value();
    }
  }
  (*stats)["pbc_active"] = pb_connections;
}

}  // namespace

std::string StatsToJson(const ApiEnv& env) {
  json::object stats;
  stats["riak_kv_version"] = kRiakApiVersion;
  stats["riak_core_version"] = kRiakApiVersion;
  stats["nodename"] = env.node_name;
  stats["dynamo_node_id"] = ToString(env.handler->node_id());
  AddRing(env.handler->RingMembers(), env.node_name, &stats);
  if (env.request_stats != nullptr) AddRequests(*env.request_stats, &stats);
  if (env.metrics != nullptr) AddMetrics(*env.metrics, &stats);
  return json::serialize(stats);
}

}  // namespace dynamo
