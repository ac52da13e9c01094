#include "tests/sim/cluster/redis_connection.h"

#include <fmt/format.h>

#include <optional>
#include <utility>

#include "node/api/redis/redis_session.h"
#include "node/core/redis/resp_writer.h"

namespace dynamo::sim {

struct RedisPort {
  RedisShard shared;
  std::vector<std::shared_ptr<ServedClient>> clients = {};
};

// The node's end of a connection.
struct ServedClient : RedisHandler {
  ServedClient(SimNode* node, ShardIndex shard, RedisShard* shared, const WriteOptions& of_writes)
      : store(&node->service().redis_requests(shard)), options(of_writes) {
    env.handler = &node->service().requests(shard);
    env.redis = this;
    env.listings = &node->service().listings(shard);
    env.scope = &node->scope(shard);
    env.clock = &node->clock();
    env.random = &node->random(shard);
    env.metrics = &node->metrics();
    env.limits.object_bytes_max = node->config().service.object_bytes_max;
    session.emplace(&env, shared, RedisPeer{"10.0.2.1:50000"});
  }

  Async<Result<CommandsReply>> Execute(CommandsRequest request) override {
    request.options = options;
    return store->Execute(std::move(request));
  }
  WallMicros CorrectedWallTime() const override { return store->CorrectedWallTime(); }
  Status CheckNotRemoved() const override { return store->CheckNotRemoved(); }
  bool IsConsistent(std::string_view type) const override { return store->IsConsistent(type); }
  bool HasTransactions(std::string_view type) const override { return store->HasTransactions(type); }
  bool HasType(std::string_view type) const override { return store->HasType(type); }
  Async<Status> CreateType(std::string type) override { return store->CreateType(std::move(type)); }
  LongSteps& long_steps() override { return store->long_steps(); }

  RedisHandler* store;
  WriteOptions options;
  ApiEnv env;
  std::optional<RedisSession> session;
};

namespace {

// Shared by a client and the node that serves it; either may end first.
struct PipelineState {
  explicit PipelineState(Scope& client) : answered(client) {}
  Bytes sent, received;
  Event answered;
};

Async<> AnswerPipeline(std::shared_ptr<ServedClient> served, std::shared_ptr<PipelineState> pipeline) {
  served->session->Receive(pipeline->sent);
  for (;;) {
    const Bytes replies = co_await served->session->Answer();
    if (replies.empty()) break;
    pipeline->received += replies;
  }
  pipeline->answered.Set();
}

}  // namespace

RedisConnection::RedisConnection(SimCluster* cluster, size_t node, Rng rng, const WriteOptions& options)
    : cluster_(cluster), node_(node), rng_(rng), shard_(static_cast<ShardIndex>(rng_.Below(cluster->config().shards))) {
  SimNode& target = cluster->node(node);
  if (!target.running()) return;
  std::shared_ptr<RedisPort>& port = target.redis_port(shard_);
  if (!port) port = std::make_shared<RedisPort>(RedisShard(&target.metrics(), target.clock().Now()));
  port_ = port;
  served_ = port->clients.emplace_back(std::make_shared<ServedClient>(&target, shard_, &port->shared, options));
}

RedisConnection::~RedisConnection() { Close(); }

void RedisConnection::Close() {
  if (const auto port = port_.lock()) std::erase(port->clients, served_.lock());
  served_.reset();
}

Async<Result<std::vector<redis::Reply>>> RedisConnection::Send(std::vector<redis::Command> commands, Duration limit) {
  if (served_.expired()) co_return Fail(Errc::kUnavailable, "no connection");
  const auto pipeline = std::make_shared<PipelineState>(cluster_->clients());
  for (const redis::Command& command : commands) {
    pipeline->sent += fmt::format("*{}\r\n", command.size());
    for (const Bytes& word : command) pipeline->sent += fmt::format("${}\r\n{}\r\n", word.size(), word);
  }
  SimNode& target = cluster_->node(node_);
  SimWorld& world = cluster_->world();
  // As an event of the node, which waits while the node is paused and ends with it.
  world.At(target.process(), world.now() + Duration(rng_.Between(20, 500)), [served = served_, pipeline] {
    if (const auto open = served.lock()) open->env.scope->Spawn(AnswerPipeline(open, pipeline));
  });
  Clock& clock = cluster_->client_clock();
  if (!co_await WaitUntil(pipeline->answered, clock, clock.Now() + limit)) {
    Close();
    co_return Fail(Errc::kTimeout, "no answer to the client in time");
  }
  const auto all = redis::ReadResp(fmt::format("*{}\r\n{}", commands.size(), pipeline->received));
  DYNAMO_CHECK(all.has_value());
  std::vector<redis::Reply> replies;
  for (const redis::ReplyView one : all->items()) replies.emplace_back(one);
  co_return replies;
}

oracle::Outcome OutcomeOfReply(const redis::Reply& reply) {
  if (!reply.is_error()) return oracle::Outcome::kOk;
  for (const std::string_view code : {"TRYAGAIN ", "CLUSTERDOWN ", "OOM ", "NOSCRIPT "}) {
    if (reply.text().starts_with(code)) return oracle::Outcome::kFailed;
  }
  return oracle::Outcome::kUnknown;
}

}  // namespace dynamo::sim
