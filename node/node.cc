#include "node/node.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <functional>
#include <future>
#include <mutex>
#include <optional>
#include <utility>

#include "common/base/net.h"
#include "node/adapter/host/allocator.h"
#include "node/adapter/host/kubernetes_seeds.h"
#include "node/adapter/host/machine.h"
#include "node/adapter/rocksdb/rocksdb_metrics.h"
#include "node/env/async/job.h"
#include "node/resources/sizing.h"
#include "node/version.h"

namespace dynamo {
namespace {

constexpr auto kPeerCloseTimeout = std::chrono::seconds(1);  // For peers to close their connections.
constexpr auto kMembersUpTimeout = std::chrono::seconds(1);  // For gossip to find most members up.
constexpr auto kShardsServeTimeout = std::chrono::milliseconds(1500);

admin::Disk DiskOf(const StoreSpace& space) {
  return {space.capacity_bytes, space.free_bytes, space.reserve_bytes, space.data_bytes, space.read_only};
}

StoreSettings StoreSettingsOf(const NodeConfig& config, const Sizing& sizing, const Headroom& headroom) {
  StoreSettings settings;
  settings.directory = config.data_dir;
  settings.memory = sizing.store;
  settings.file_bytes = config.sst_file_bytes;
  settings.headroom = headroom;
  settings.value_bytes_max = sizing.service.object_bytes_max;
  settings.syncer.interval = config.sync_interval;
  settings.is_temporary = config.local && config.local->is_temporary;
  settings.cores = static_cast<int>(UsableCores());
  settings.reader_threads = ReaderThreads(sizing.budget_bytes, UsableCores());
  return settings;
}

// Of one port, for all shards.
TcpTransportOptions TransportOptionsOf(const Sizing& sizing, const Headroom& headroom, size_t arriving_bytes,
                                       TlsReloader* tls) {
  TcpTransportOptions options;
  options.channel.connection.tls = tls;
  options.channel.queue_bytes_max = options.channel.connection.unread_answers_bytes_max = sizing.queue_bytes;
  options.channel.connection.headroom = headroom;
  options.handshakes_max = sizing.handshakes_max;
  options.arriving_memory = MemoryShare(arriving_bytes);
  return options;
}

ApiEnv ApiEnvOf(const NodeConfig& config, const Sizing& sizing, RequestHandler* handler, Random* random,
                Metrics* metrics) {
  ApiEnv env;
  env.handler = handler;
  env.random = random;
  env.metrics = metrics;
  env.limits.object_bytes_max = sizing.service.object_bytes_max;
  env.limits.object_bytes_of_setting = sizing.service.object_bytes_of_setting;
  env.limits.header_fields_max = sizing.header_fields_max;
  env.node_name = config.name;
  env.secure_referer_check = config.secure_referer_check;
  env.allowed_hosts = config.allowed_hosts;
  env.dynamodb_origins = config.dynamodb_allowed_origins;
  env.volumes_encrypted = config.volumes_encrypted;
  if (config.local) env.log_url_on_demand = kLocalBackupsUrl;
  return env;
}

Seeds::Ask AskKubernetes(const NodeConfig& config) {
  if (config.seeds_kubernetes.empty()) return nullptr;
  const KubernetesSeeds seeds(*ParseKubernetesService(config.seeds_kubernetes), config.peer_port,
                              [] { return kube::InClusterConfig(); });
  return [seeds] { return seeds.LookUp(); };
}

Async<> RunInto(Async<Status> work, std::shared_ptr<std::promise<Status>> outcome) {
  outcome->set_value(co_await std::move(work));
}

// Does what an earlier start has left undone.
Async<Status> CreateClusterOfOne(NodeService* service, Scope* scope, std::string peer_address) {
  AdminHandler& admin = service->admin();
  if (admin.CurrentTopology() == nullptr) {
    CreateCluster alone;
    alone.partitions = kPartitionsMin;
    alone.n_val = 1;
    alone.members = {{.peer_address = std::move(peer_address), .zone = {}}};
    if (auto created = co_await admin.Create(std::move(alone)); !created) co_return Fail(std::move(created.error()));
  }
  Event serves(*scope);
  service->OnStartEnded([&serves] { serves.Set(); });
  co_await serves.Wait();
  if (admin.CurrentTopology()->FindType(kTablesType) != nullptr) co_return Status{};
  CreateBucketType tables = CreationOfTablesType();
  tables.type.n_val = 1;
  TopologyChange change;
  change.operation_id = "create-tables";
  change.what = std::move(tables);
  co_return (co_await admin.Change(std::move(change))).map([](uint64_t) {});
}

bool MostMembersAreUp(const ClusterView& view) {
  if (view.topology == nullptr) return true;
  const std::vector<NodeId> members = view.topology->MemberIds();
  const auto up = std::ranges::count_if(members, [&view](NodeId member) { return view.IsUp(member); });
  return 2 * up > std::ssize(members);
}

bool IsOnlyMember(const ClusterView& view) {
  return view.topology != nullptr && view.topology->MemberIds().size() == 1;
}

// Hands connections to the shards in turn, each on its own thread.
Listener::Deliver InTurn(std::vector<ShardLoop*> loops, std::function<void(size_t, int, bool)> adopt) {
  return [loops = std::move(loops), adopt = std::move(adopt), next = size_t{0}](int descriptor, bool ipv6) mutable {
    const size_t shard = next++ % loops.size();
    loops[shard]->Post([adopt, shard, descriptor, ipv6] { adopt(shard, descriptor, ipv6); });
  };
}

Checkup::Setup SetupOf(const NodeConfig& config, const Sizing& sizing) {
  return {.memory_budget_bytes = sizing.budget_bytes,
          .descriptors_max = DescriptorLimit(),
          .shards = sizing.shards,
          .has_anti_entropy = config.service.anti_entropy_interval != Duration(0),
          .peers_need_tls = config.tls_peer.mode == TlsMode::kRequired,
          .clients_need_tls = config.tls_client.mode == TlsMode::kRequired,
          .is_closing = config.auth_optional};
}

}  // namespace

Result<std::unique_ptr<Node>> Node::Start(NodeConfig config, Logger log, std::function<void()> restart) {
  std::unique_ptr<Node> node(new Node(std::move(config), std::move(log)));
  if (Status opened = node->OpenSecurity(); !opened) return Fail(std::move(opened.error()));
  if (Status listening = node->Listen(); !listening) return Fail(std::move(listening.error()));
  if (!node->config_.local && node->security_->auth()->IsOpen() && node->security_->users() == nullptr) {
    node->log_.Warn("admin_unguarded doing=\"any client that reaches {} can administer the cluster; see secrets\"",
                    ToString(HostPort{node->config_.advertise_address, node->ports().admin}));
  }
  if (node->config_.auth_optional)
    node->log_.Warn("logins_optional doing=\"clients without a login can read and change all data; see closing\"");
  if (Status opened = node->OpenStore(); !opened) return Fail(std::move(opened.error()));

  node->MakeService();
  node->service_->OnRestartWanted(std::move(restart));
  if (Status started = node->StartService(); !started) return Fail(std::move(started.error()));
  node->AcceptPeers();
  if (Status created = node->config_.local ? node->BecomeLocalCluster() : Status(); !created)
    return Fail(std::move(created.error()));
  node->AwaitMembers();
  node->AwaitShards();
  node->AcceptClients();
  const Ports ports = node->ports();
  node->log_.Info("node_started name={} version={} shards={} address={} http={} pb={} peer={} admin={}",
                  node->config_.name, kVersion, node->shards_.size(), node->config_.listen_address, ports.http,
                  ports.pb, ports.peer, ports.admin);
  return node;
}

Node::Node(NodeConfig config, Logger log) : config_(std::move(config)), log_(std::move(log)) {
  const uint32_t count = ShardCount(config_);
  for (uint32_t i = 0; i < count; ++i) shards_.push_back(std::make_unique<ShardThread>());
}

Node::Memory::Memory(const NodeConfig& config, Metrics* all_metrics, const Logger& log)
    : sizing(config),
      guard(sizing.budget_bytes, {AnonymousMemoryBytes, ReturnFreedMemory, std::chrono::steady_clock::now}, all_metrics,
            log),
      metrics(sizing.shares, sizing.budget_bytes, all_metrics),
      transfers(sizing.client_transfer_bytes, all_metrics),
      admin_transfers(sizing.admin_transfer_bytes, all_metrics),
      requests(sizing.body_bytes, all_metrics),
      responses(sizing.body_bytes, all_metrics),
      redis_keys(sizing.service.step_memory_bytes_max, all_metrics) {
  // As it arrives, as it is parsed, as a request to the service, and in a message to another node.
  requests.CountCopies(guard.headroom(), 4);
  // As the service returns it, and as it is sent.
  responses.CountCopies(guard.headroom(), 2);
  // The amounts of these two include their copies.
  transfers.CountCopies(guard.headroom(), 1);
  redis_keys.CountCopies(guard.headroom(), 1);
  if (const uint64_t given = MemoryBudget(config); given < kMemoryBudgetMin)
    log.Warn("memory_budget_raised given_bytes={} budget_bytes={} do=\"give the node at least that much memory\"",
             given, sizing.budget_bytes);
  if (sizing.shares.values == 0)
    log.Warn(
        "memory_budget_short budget_bytes={} do=\"raise memory-budget-bytes, or lower shards or clock-cache-entries\"",
        sizing.budget_bytes);
}

// The sizes depend on which ports have TLS.
Status Node::OpenSecurity() {
  auto security = Security::Open(config_, &metrics_, log_);
  if (!security) return Fail(std::move(security.error()));
  security_ = std::move(*security);
  memory_ = std::make_unique<Memory>(config_, &metrics_, log_);
  return {};
}

Node::~Node() {
  StopThreads();
  TakeApart();
}

Status Node::ListenAt(std::string_view name, uint16_t port, std::unique_ptr<Listener>* listener) {
  const std::string address = config_.local && name != "dynamodb" ? kLoopbackAddress : config_.listen_address;
  auto opened = Listener::Open(shards_.front()->loop().executor(), address, port, log_);
  if (!opened) return Fail(opened.error().code, fmt::format("{}-port: {}", name, opened.error().message));
  *listener = std::move(*opened);
  return {};
}

Status Node::Listen() {
  for (size_t i = 0; i < ClientProtocols().size(); ++i) {
    const ClientProtocol& protocol = ClientProtocols()[i];
    const bool is_needed = config_.local && protocol.name == "dynamodb";
    if (protocol.off_at_port_zero && config_.*protocol.port == 0 && !is_needed) continue;
    if (Status opened = ListenAt(protocol.name, config_.*protocol.port, &client_listeners_[i]); !opened) return opened;
  }
  if (Status opened = security_->site() != nullptr ? ListenAt("site", config_.site_port, &site_listener_) : Status();
      !opened)
    return opened;
  if (Status opened = ListenAt("peer", config_.peer_port, &peer_listener_); !opened) return opened;
  const Status opened = ListenAt("admin", config_.admin_port, &admin_listener_);
  const bool may_take_another = config_.local && !config_.local->admin_port_was_given;
  return !opened && may_take_another ? ListenAt("admin", 0, &admin_listener_) : opened;
}

Node::Ports Node::ports() const {
  const auto of = [this](std::string_view name) -> uint16_t {
    const auto protocols = ClientProtocols();
    const auto open =
        client_listeners_.find(std::ranges::find(protocols, name, &ClientProtocol::name) - protocols.begin());
    return open == client_listeners_.end() ? 0 : open->second->port();
  };
  return {of("http"), of("pb"), peer_listener_->port(), admin_listener_->port(), of("dynamodb")};
}

Status Node::OpenStore() {
  auto store =
      RocksdbStore::Open(StoreSettingsOf(config_, memory_->sizing, memory_->guard.headroom()), log_, &metrics_);
  if (!store) return Fail(std::move(store.error()));
  store_ = std::move(*store);
  memory_->guard.Start();
  return {};
}

NodeInfo Node::Self() const {
  const auto address = [this](uint16_t port) { return ToString(HostPort{config_.advertise_address, port}); };
  const Ports listening = ports();
  NodeInfo self;
  self.name = config_.name;
  self.zone = config_.zone;
  self.capacity = config_.capacity;
  self.peer_address = address(listening.peer);
  self.http_address = address(listening.http);
  self.pb_address = address(listening.pb);
  self.admin_address = address(listening.admin);
  self.shards = static_cast<uint32_t>(shards_.size());
  self.software_version = kVersion;
  self.protocol_version = kProtocolVersions.newest;
  return self;
}

std::map<std::string, std::string> Node::ClientAddresses() const {
  std::map<std::string, std::string> addresses;
  for (const auto& [protocol, listener] : client_listeners_)
    addresses.emplace(ClientProtocols()[protocol].name,
                      ToString(HostPort{config_.advertise_address, listener->port()}));
  return addresses;
}

std::vector<ShardLoop*> Node::Loops() const {
  std::vector<ShardLoop*> loops;
  loops.reserve(shards_.size());
  for (const auto& shard : shards_) loops.push_back(&shard->loop());
  return loops;
}

void Node::MakeService() {
  const std::vector<ShardLoop*> loops = Loops();
  std::vector<ShardEnv> envs;
  envs.reserve(shards_.size());
  const Sizing& sizing = memory_->sizing;
  const Headroom& headroom = memory_->guard.headroom();
  const TcpTransportOptions of_peers =
      TransportOptionsOf(sizing, headroom, sizing.arriving_frame_bytes, security_->peer());
  const TcpTransportOptions of_sites =
      TransportOptionsOf(sizing, headroom, sizing.arriving_frame_bytes / 4, security_->site());
  for (ShardIndex i = 0; i < shards_.size(); ++i) {
    shards_[i]->Init(i, loops, store_.get(), of_peers, config_.backups, &metrics_, log_);
    if (site_listener_) shards_[i]->InitSites(of_sites, log_);
    envs.push_back(shards_[i]->Env(&metrics_, log_));
  }
  ShardThread& first = *shards_.front();
  std::optional<HostPort> dns;
  if (!config_.seeds_dns.empty()) dns = *ParseHostPort(config_.seeds_dns);
  seeds_ =
      std::make_unique<Seeds>(&first.scope(), &first.clock(), config_.seeds, std::move(dns), AskKubernetes(config_));

  // After the store has opened its files, which count against the limit of descriptors.
  limiters_ = MakeConnectionLimiters(shards_.size(), sizing, log_);
  ServiceConfig service = sizing.service;
  service.headroom = headroom;
  service.self = Self();
  if (config_.redis_cluster) service.membership.redis_address = {config_.redis_cluster_host, config_.redis_port};

  if (site_listener_) service.site_name = security_->site()->context()->site();

  service_ = std::make_unique<NodeService>(std::move(service), std::move(envs), seeds_.get());
  usage_ = std::make_unique<usage::NodeUsage>(&first.clock(), config_.name);
  rate_limits_ = std::make_unique<usage::RateLimits>(
      &metrics_, [this, &first] { first.loop().Post([this] { limit_exchange_->Report(); }); });
  limit_exchange_ =
      std::make_unique<LimitExchange>(rate_limits_.get(), &service_->admin(), &first.scope(), &first.clock());
  api_servers_.reserve(shards_.size());
  for (ShardIndex i = 0; i < shards_.size(); ++i) {
    ApiEnv env = ApiEnvOf(config_, sizing, &service_->requests(i), &shards_[i]->random(), &metrics_);
    env.data = &service_->data_requests(i);
    env.listings = &service_->listings(i);
    env.redis = &service_->redis_requests(i);
    env.tables = &service_->tables(i);
    env.recovery = &service_->recovery(i);
    env.exports = &service_->exports(i);
    env.replicas = &service_->replicas(i);
    env.slot_map = service_->slot_map(i);
    env.limits.transfer_memory = &memory_->transfers;
    env.limits.request_memory = &memory_->requests;
    env.limits.response_memory = &memory_->responses;
    env.limits.redis_key_memory = &memory_->redis_keys;
    if (config_.closing || config_.tls_client.mode == TlsMode::kOptional)
      env.limits.client_register = security_->client_register();
    env.tls = security_->client();
    env.auth = security_->users();
    env.audit = security_->audit();
    env.scope = &shards_[i]->scope();
    env.clock = &shards_[i]->clock();
    env.request_stats = &request_stats_;
    env.meter = usage_->AddMeter(env.clock, config_.slow_request);
    env.rate_limits = rate_limits_.get();
    env.large_calls = &large_calls_.emplace_back(env.scope, env.clock);
    env.enforces_throughput = config_.dynamodb_enforce_throughput;
    const ApiServers::Admin admin{i == 0 ? &service_->admin() : nullptr,
                                  i == 0 ? &service_->backups() : nullptr,
                                  security_->admin(),
                                  security_->auth(),
                                  [store = store_.get()] { return DiskOf(store->Space()); },
                                  &statistics_history_,
                                  UsableCores(),
                                  &service_->sites(),
                                  &memory_->admin_transfers,
                                  usage_.get(),
                                  ClientAddresses(),
                                  SetupOf(config_, memory_->sizing),
                                  security_->client_register()};
    api_servers_.push_back(std::make_unique<ApiServers>(i, shards_[i]->loop().executor(), env, limiters_.get(), admin));
  }
}

Status Node::StartService() {
  running_ = true;
  memory_->guard.SetCaches([this](bool shrunk) { SetCachesShrunk(shrunk); });
  for (size_t i = 0; i < shards_.size(); ++i) shards_[i]->loop().Start(fmt::format("shard-{}", i));
  auto outcome = std::make_shared<std::promise<Status>>();
  ShardThread& first = *shards_.front();
  first.loop().Post([&first, this, outcome] {
    Scope* const scope = &first.scope();
    Clock* const clock = &first.clock();
    scope->Spawn(RunInto(service_->Start(), outcome));
    WatchDescriptors(scope, clock, limiters_.get(), shards_.size(), &metrics_);
    PollMetrics();
    Job::Every(scope, clock, config_.tls_reload_interval, [this] { security_->Reload(); });
    Job::Every(scope, clock, RequestStats::kSampleInterval, [this] { request_stats_.Sample(); });
    Job::Every(scope, clock, usage::NodeUsage::kTick, [this] { usage_->Tick(); });
    if (security_->users() != nullptr || config_.dynamodb_enforce_throughput)
      Job::Every(scope, clock, usage::kReportEvery, [this] { limit_exchange_->Report(); });
    Job::Every(scope, clock, StatisticsHistory::kInterval,
               [this, clock] { statistics_history_.Record(clock->WallNow(), ProcessorMicros()); });
  });
  return outcome->get_future().get();
}

// On any thread.
void Node::SetCachesShrunk(bool shrunk) {
  store_->block_cache().set_shrunk(shrunk);
  if (shrunk) store_->FlushIfLarge(/*wait=*/false);
  for (ShardIndex i = 0; i < shards_.size(); ++i)
    shards_[i]->loop().Post([this, i, shrunk] { service_->SetCacheShrunk(i, shrunk); });
}

// On shard 0. Keeps updating the metrics that have to be polled.
void Node::PollMetrics() {
  ShardThread& first = *shards_.front();
  Gauge& resident = metrics_.gauge("process_resident_memory_bytes", "Resident memory size in bytes.");
  metrics_.gauge("process_start_time_seconds", "Start time of the process since unix epoch in seconds.")
      .Set(static_cast<int64_t>(first.clock().WallNow() / 1'000'000));
  const auto poll_shard = [this](ShardIndex index) {
    const NodeService::ShardBytes bytes = service_->BytesOf(index);
    ShardThread& shard = *shards_[index];
    const size_t handshakes = shard.transport().handshakes() + (site_listener_ ? shard.from_sites().handshakes() : 0);
    memory_->metrics.SetOfShard(index, {.handshakes = handshakes * kHandshakeBytes,
                                        .object_caches = bytes.object_cache,
                                        .site_queues = bytes.site_queues});
  };
  const auto poll = [this, &resident, poll_shard, engine = std::make_shared<StoreMetrics>(&metrics_, store_.get())] {
    resident.Set(static_cast<int64_t>(ResidentMemoryBytes()));
    engine->Refresh();
    poll_shard(0);
    for (ShardIndex index = 1; index < shards_.size(); ++index) shards_[index]->loop().Post([=] { poll_shard(index); });
    MemoryShares used{.margin = memory_->bytes_of_program,
                      .connections = limiters_->admin.open() * memory_->sizing.bytes_of_an_admin,
                      .small_requests = memory_->transfers.taken() + memory_->admin_transfers.taken(),
                      .block_cache = store_->block_cache().cache()->GetUsage(),
                      .write_buffers = engine->WriteBufferBytes(),
                      .compactions = engine->CompactionBytes()};
    used.connections += limiters_->of_clients.bytes.load(std::memory_order_relaxed);
    const Headroom& headroom = memory_->guard.headroom();
    memory_->metrics.SetOfNode(used, headroom.Measure(), headroom.promised_bytes());
  };
  Job::Every(&first.scope(), &first.clock(), std::chrono::seconds(5), poll);
}

void Node::AcceptPeers() {
  const std::vector<ShardLoop*> loops = Loops();
  loops.front()->Call([this, loops] {
    peer_listener_->Start(InTurn(loops, [this](size_t shard, int descriptor, bool ipv6) {
      shards_[shard]->transport().Adopt(descriptor, ipv6);
    }));
    admin_listener_->Start([this](int descriptor, bool ipv6) { api_servers_.front()->AdoptAdmin(descriptor, ipv6); });
  });
}

Status Node::BecomeLocalCluster() {
  auto outcome = std::make_shared<std::promise<Status>>();
  ShardThread& first = *shards_.front();
  first.loop().Post([&first, this, outcome] {
    first.scope().Spawn(RunInto(CreateClusterOfOne(service_.get(), &first.scope(), Self().peer_address), outcome));
  });
  return outcome->get_future().get();
}

// After a restart, a node does not know yet which members are up, and would fail requests for lack
// of replicas. If most members really are down, it starts to serve after a timeout.
void Node::AwaitMembers() {
  auto most_are_up = std::make_shared<std::promise<void>>();
  shards_.front()->loop().Call([this, most_are_up] {
    service_->OnView([most_are_up, done = false](const ClusterViewPtr& view) mutable {
      if (done || !MostMembersAreUp(*view)) return;
      done = true;
      most_are_up->set_value();
    });
  });
  most_are_up->get_future().wait_for(kMembersUpTimeout);
}

// Until then the node would refuse its first clients.
void Node::AwaitShards() {
  auto ended = std::make_shared<std::promise<void>>();
  Duration timeout = kShardsServeTimeout;
  shards_.front()->loop().Call([this, ended, &timeout] {
    const ClusterViewPtr view = service_->view();
    if (IsOnlyMember(*view)) {
      // It waits for the probes of members that its volume may have forgotten.
      timeout += 2 * config_.service.membership.failure_detector.probe_interval;
    } else if (view->up.size() == 1) {
      // It serves only once another member has started, which may wait for this start to end.
      return ended->set_value();
    }
    service_->OnStartEnded([ended] { ended->set_value(); });
  });
  ended->get_future().wait_for(timeout);
}

// Several clients of Redis Cluster read a new map only if a node refuses their connection.
Listener::Deliver Node::UntilRemoved(Listener* listener, Listener::Deliver deliver) {
  return [this, listener, deliver = std::move(deliver)](int descriptor, bool ipv6) {
    deliver(descriptor, ipv6);
    if (!service_->redis_requests(0).CheckNotRemoved()) shards_.front()->loop().Post([listener] { listener->Stop(); });
  };
}

void Node::AcceptClients() {
  const std::vector<ShardLoop*> loops = Loops();
  loops.front()->Call([this, loops] {
    if (site_listener_)
      site_listener_->Start(InTurn(loops, [this](size_t shard, int descriptor, bool ipv6) {
        shards_[shard]->from_sites().Adopt(descriptor, ipv6);
      }));
    for (const auto& [protocol, listener] : client_listeners_) {
      Listener::Deliver deliver = InTurn(loops, [this, protocol](size_t shard, int descriptor, bool ipv6) {
        api_servers_[shard]->Adopt(protocol, descriptor, ipv6);
      });
      const bool is_in_slot_map = config_.redis_cluster && ClientProtocols()[protocol].port == &NodeConfig::redis_port;
      listener->Start(is_in_slot_map ? UntilRemoved(listener.get(), std::move(deliver)) : std::move(deliver));
    }
  });
}

void Node::Drain() {
  const auto deadline = std::chrono::steady_clock::now() + config_.drain_timeout;
  shards_.front()->loop().Call([this] {
    for (const auto& [protocol, listener] : client_listeners_) listener->Stop();
  });
  bool complete = AwaitAll(
      deadline, [this](size_t i, auto done) { service_->HandOver(static_cast<ShardIndex>(i), std::move(done)); });
  // Clients are drained before peers, since their requests may need peers.
  complete &= AwaitAll(deadline, [this](size_t i, auto done) { api_servers_[i]->Drain(std::move(done)); });
  complete &= AwaitAll(deadline, [this](size_t i, auto done) { shards_[i]->transport().Drain(std::move(done)); });
  if (complete) {
    // Peers learn that unanswered requests will not be processed, and close their connections.
    shards_.front()->loop().Call([this] { peer_listener_->Stop(); });
    AwaitAll(std::min(deadline, std::chrono::steady_clock::now() + kPeerCloseTimeout),
             [this](size_t i, auto done) { shards_[i]->transport().Leave(std::move(done)); });
  }
  complete &= AwaitAll(deadline, [this](size_t i, auto done) {
    service_->CloseSiteQueues(static_cast<ShardIndex>(i), std::move(done));
  });
  log_.Info("node_drained name={} complete={}", config_.name, complete);
}

bool Node::AwaitAll(std::chrono::steady_clock::time_point deadline, const Begin& begin) {
  // Shared with the shards, since they may finish after this function has timed out.
  struct Countdown {
    std::mutex mutex;
    std::condition_variable changed;
    size_t left;
  };
  auto countdown = std::make_shared<Countdown>();
  countdown->left = shards_.size();
  for (size_t i = 0; i < shards_.size(); ++i) {
    shards_[i]->loop().Call([&begin, countdown, i] {
      begin(i, [countdown] {
        const std::lock_guard lock(countdown->mutex);
        --countdown->left;
        countdown->changed.notify_one();
      });
    });
  }
  std::unique_lock lock(countdown->mutex);
  return countdown->changed.wait_until(lock, deadline, [&] { return countdown->left == 0; });
}

// Afterwards, only the calling thread uses the shards.
void Node::StopThreads() {
  if (!running_) return;
  memory_->guard.SetCaches(nullptr);
  shards_.front()->loop().Call([this] {
    for (const auto& [protocol, listener] : client_listeners_) listener->Stop();
    peer_listener_->Stop();
    admin_listener_->Stop();
    if (site_listener_) site_listener_->Stop();
  });
  for (size_t i = 0; i < shards_.size(); ++i) {
    shards_[i]->loop().Call([this, i] {
      api_servers_[i]->CloseAll();
      shards_[i]->StopTransports();
    });
  }
  for (const auto& shard : shards_) shard->loop().Stop();
  security_->Stop();
  running_ = false;
}

// The order that Scope requires: run ready coroutines, destroy suspended ones, then destroy what
// they used.
void Node::TakeApart() {
  const auto drain = [this] {
    // Twice, since a shard may post to another one that was drained before.
    for (int round = 0; round < 2; ++round) {
      for (const auto& shard : shards_) shard->loop().Drain();
    }
  };
  if (service_ == nullptr) return;
  for (const auto& shard : shards_) shard->scope().StopAtYield();
  drain();
  for (const auto& shard : shards_) shard->scope().Kill();
  drain();
  api_servers_.clear();
  service_.reset();
  seeds_.reset();
  // To replay a value from the log takes four times its size, and the next start may have a lower budget.
  if (!store_->settings().is_temporary) store_->FlushIfLarge(/*wait=*/true);
  log_.Info("node_stopped name={}", config_.name);
}

}  // namespace dynamo
