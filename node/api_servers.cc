#include "node/api_servers.h"

#include <string>
#include <utility>

#include "common/base/environment.h"
#include "common/kube/kube_config.h"
#include "node/api/admin/admin_gate.h"
#include "node/api/dynamodb/recovery/export_orders.h"
#include "node/api/http/http_server.h"
#include "node/api/redis/redis_api.h"
#include "node/api/riak/pb/pb_api.h"
#include "node/api/usage/rate_limits.h"

namespace dynamo {
namespace {

constexpr size_t kAdminBytesMax = 1u << 20;  // Maximum size of a request: lists of partitions and members.

Async<> ServeRiakHttp(ClientApis* apis, std::shared_ptr<Connection> connection) {
  const auto http = std::make_shared<HttpApi>(apis->env);
  return ServeHttp(
      connection, apis->env.limits,
      [http, connection](HttpRequest request) { return http->AnswerOn(connection, std::move(request)); }, apis->env.tls,
      [http, connection](const HttpRequest& head) { return http->Authorize(connection, head); });
}

constexpr ClientProtocol kClientProtocols[] = {
    {"http", &NodeConfig::http_port, false, ServeRiakHttp},
    {"pb", &NodeConfig::pb_port, false,
     [](ClientApis* apis, std::shared_ptr<Connection> client) { return ServePb(std::move(client), apis->env); }},
    {"redis", &NodeConfig::redis_port, true,
     [](ClientApis* apis, std::shared_ptr<Connection> client) {
       return ServeRedis(std::move(client), apis->env, &apis->redis);
     }},
    {"dynamodb", &NodeConfig::dynamodb_port, true,
     [](ClientApis* apis, std::shared_ptr<Connection> client) { return apis->dynamodb.Serve(std::move(client)); }},
};

}  // namespace

std::span<const ClientProtocol> ClientProtocols() { return kClientProtocols; }

ApiServers::ApiServers(ShardIndex shard, Executor executor, ApiEnv env, ConnectionLimiters* limiters, Admin admin)
    : apis_{std::move(env)} {
  if (apis_.env.auth != nullptr) apis_.env.limits.strangers = &strangers_;
  for (size_t i = 0; i < ClientProtocols().size(); ++i) {
    const auto serve = std::bind_front(ClientProtocols()[i].serve, &apis_);
    clients_.push_back(MakeConnections(&limiters->clients[i], apis_.env.limits, shard, executor, serve));
  }
  if (admin.handler == nullptr) return;
  const auto pod = kube::InClusterConfig();
  admin_ = std::make_unique<AdminApi>(AdminApi::Sources{
      admin.handler,
      admin.backups,
      apis_.env.metrics,
      admin.disk,
      admin.history,
      admin.cores,
      apis_.env.auth,
      /*in_pod=*/EnvironmentVariable("KUBERNETES_SERVICE_HOST").has_value(),
      pod ? pod->default_namespace : "",
      std::bind_front(&DynamodbApi::Describe, &apis_.dynamodb),
      std::bind_front(&DynamodbApi::AnswerConsole, &apis_.dynamodb),
      admin.sites,
      admin.usage,
      [this](std::string_view reports) { return apis_.env.rate_limits->Answer(reports, apis_.env.clock->Now()); },
      admin.addresses,
      admin.setup,
      admin.auth,
      apis_.env.recovery,
      admin.client_register,
      apis_.env.tables,
      std::bind_front(dynamodb::ExportAsAdministrator, &apis_.env),
      std::bind_front(dynamodb::LoadExportAsAdministrator, &apis_.env),
      std::bind_front(&DynamodbApi::Administer, &apis_.dynamodb),
      apis_.env.audit});
  admin.handler->SetAdminApi([api = admin_.get()](AdminCall call) { return api->AnswerMember(std::move(call)); });
  ApiLimits limits = apis_.env.limits;
  limits.object_bytes_max = limits.object_bytes_of_setting = kAdminBytesMax;
  limits.transfer_memory = admin.transfer_memory;
  limits.client_register = nullptr;
  limits.strangers = &strangers_at_admin_port_;  // They must not keep the health checks out, or the node is restarted.
  admin_connections_ = MakeConnections(
      &limiters->admin, limits, shard, executor, [this, admin, limits](std::shared_ptr<Connection> connection) {
        const auto gate = std::make_shared<AdminGate>(connection, admin.auth, &apis_.env);
        const auto clients = std::make_shared<HttpApi>(apis_.env);
        return ServeHttp(
            connection, limits,
            [this, connection, clients, gate](HttpRequest request) {
              return admin_->AnswerOn(connection, clients.get(), std::move(request), gate->administrator());
            },
            admin.tls, [gate](const HttpRequest& head) { return gate->Refuse(head); });
      });
}

std::unique_ptr<ConnectionSet> ApiServers::MakeConnections(ConnectionLimiter* limiter, ApiLimits limits,
                                                           ShardIndex shard, Executor executor,
                                                           ConnectionSet::Serve serve) {
  Labels labels = ApiLabels(limiter->api());
  labels.emplace_back("shard", std::to_string(shard));
  Gauge& open = apis_.env.metrics->gauge("dynamo_client_connections", "Number of open client connections.", labels);
  Counter& refused =
      apis_.env.metrics->counter("dynamo_client_connections_refused_total",
                                 "Number of client connections rejected because too many were open.", labels);
  Counter& stalled = apis_.env.metrics->counter(
      "dynamo_client_connections_stalled_total",
      "Number of client connections closed because they stalled while memory was short.", labels);
  limits.connections = limiter;
  return std::make_unique<ConnectionSet>(executor, limits, ConnectionSet::Figures{&open, &refused, &stalled},
                                         std::move(serve));
}

void ApiServers::Drain(std::function<void()> done) {
  if (admin_) admin_->SetStopping();
  // All APIs drain at the same time, so that a slow client of one does not delay the others.
  const auto one_is_drained = [left = std::make_shared<size_t>(clients_.size()), done = std::move(done)] {
    if (--*left == 0) done();
  };
  for (const auto& connections : clients_) connections->Drain(one_is_drained);
}

void ApiServers::CloseAll() {
  for (const auto& connections : clients_) connections->CloseAll();
  if (admin_connections_) admin_connections_->CloseAll();
}

}  // namespace dynamo
