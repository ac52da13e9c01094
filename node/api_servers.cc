#include "node/api_servers.h"

#include <cstdlib>
#include <string>
#include <utility>

#include "common/kube/kube_config.h"
#include "node/api/http/http_server.h"
#include "node/api/redis/redis_api.h"
#include "node/api/riak/pb/pb_api.h"

namespace dynamo {
namespace {

constexpr size_t kAdminBytesMax = 1u << 20;  // Maximum size of a request: lists of partitions and members.

}  // namespace

ApiServers::ApiServers(ShardIndex shard, Executor executor, ApiEnv env, ConnectionLimiters* shares, Admin admin)
    : env_(std::move(env)),
      http_(env_),
      redis_(env_.metrics, env_.clock->Now()),
      http_connections_(MakeConnections(
          &shares->http, shard, executor,
          [this](std::shared_ptr<Connection> connection) {
            return ServeHttp(
                connection, env_.limits,
                [this, connection](HttpRequest request) { return http_.AnswerOn(connection, std::move(request)); },
                env_.tls, [this, connection](const HttpRequest& head) { return http_.Authorize(connection, head); });
          })),
      pb_connections_(MakeConnections(
          &shares->pb, shard, executor,
          [this](std::shared_ptr<Connection> connection) { return ServePb(std::move(connection), env_); })),
      redis_connections_(
          MakeConnections(&shares->redis, shard, executor, [this](std::shared_ptr<Connection> connection) {
            return ServeRedis(std::move(connection), env_, &redis_);
          })) {
  if (admin.handler == nullptr) return;
  const auto pod = kube::InClusterConfig();
  admin_ = std::make_unique<AdminApi>(AdminApi::Sources{
      admin.handler, admin.backups, env_.metrics, admin.disk, admin.history, admin.cores, &http_,
      /*in_pod=*/std::getenv("KUBERNETES_SERVICE_HOST") != nullptr, pod ? pod->default_namespace : ""});
  admin.handler->SetAdminApi([api = admin_.get()](AdminCall call) { return api->AnswerMember(std::move(call)); });
  admin_connections_ =
      MakeConnections(&shares->admin, shard, executor, [this, admin](std::shared_ptr<Connection> connection) {
        ApiLimits limits = env_.limits;
        limits.object_bytes_max = kAdminBytesMax;
        return ServeHttp(
            connection, limits,
            [this, connection, auth = admin.auth](HttpRequest request) {
              return admin_->AnswerOn(connection, auth, std::move(request));
            },
            admin.tls,
            [connection, auth = admin.auth](const HttpRequest& head) {
              return AdminApi::Authorize(connection, auth, head);
            });
      });
}

std::unique_ptr<ConnectionSet> ApiServers::MakeConnections(ConnectionLimiter* share, ShardIndex shard,
                                                           Executor executor, ConnectionSet::Serve serve) {
  Labels labels = ApiLabels(share->api());
  labels.emplace_back("shard", std::to_string(shard));
  Gauge& open = env_.metrics->gauge("dynamo_client_connections", "Number of open client connections.", labels);
  Counter& refused = env_.metrics->counter("dynamo_client_connections_refused_total",
                                           "Number of client connections rejected because too many were open.", labels);
  ApiLimits limits = env_.limits;
  limits.connections = share;
  return std::make_unique<ConnectionSet>(executor, limits, &open, &refused, std::move(serve));
}

void ApiServers::AdoptAdmin(int descriptor, bool ipv6) { admin_connections_->Adopt(descriptor, ipv6); }

void ApiServers::Drain(std::function<void()> done) {
  if (admin_) admin_->SetStopping();
  // All APIs drain at the same time, so that a slow client of one does not delay the others.
  const auto one_is_drained = [left = std::make_shared<int>(3), done = std::move(done)] {
    if (--*left == 0) done();
  };
  http_connections_->Drain(one_is_drained);
  pb_connections_->Drain(one_is_drained);
  redis_connections_->Drain(one_is_drained);
}

void ApiServers::CloseAll() {
  http_connections_->CloseAll();
  pb_connections_->CloseAll();
  redis_connections_->CloseAll();
  if (admin_connections_) admin_connections_->CloseAll();
}

}  // namespace dynamo
