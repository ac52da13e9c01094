#include "tests/sim/cluster/cluster.h"

#include <algorithm>
#include <set>
#include <type_traits>
#include <utility>

#include "node/protocol/protocol_versions.h"
#include "node/service/shard/shard.h"

namespace dynamo::sim {
namespace {

// Shared by a client and the node that serves it; either may end first.
template <class Reply>
struct CallState {
  explicit CallState(Scope& client) : answered(client) {}
  std::optional<Result<Reply>> reply;
  Event answered;
};

Async<Result<GetReply>> Handle(RequestHandler* handler, GetRequest request) {
  co_return co_await handler->Get(std::move(request));
}
Async<Result<PutReply>> Handle(RequestHandler* handler, PutRequest request) {
  co_return co_await handler->Put(std::move(request));
}
Async<Status> Handle(RequestHandler* handler, DeleteRequest request) {
  co_return co_await handler->Delete(std::move(request));
}
Async<Result<FetchReply>> Handle(CrdtHandler* handler, FetchRequest request) {
  co_return co_await handler->Fetch(std::move(request));
}
Async<Result<UpdateReply>> Handle(CrdtHandler* handler, UpdateRequest request) {
  co_return co_await handler->Update(std::move(request));
}
Async<Result<CommandsReply>> Handle(RedisHandler* handler, CommandsRequest request) {
  co_return co_await handler->Execute(std::move(request));
}
Async<Result<NamePage>> Handle(ListingHandler* handler, ListRequest request) {
  co_return co_await handler->List(std::move(request));
}
Async<Status> Handle(table::TableHandler* tables, SimCluster::TablesCall call) { return call(tables); }
Async<Status> Handle(RecoveryHandler* recovery, SimCluster::RecoveryCall call) { return call(recovery); }
struct TimedCall {
  consistent::Call call;
  Duration timeout;
};
Async<Result<Bytes>> Handle(Shard* shard, TimedCall timed) {
  if (Status serving = shard->context().CheckServing(); !serving) co_return Fail(serving.error());
  if (!shard->groups().Has(timed.call.group.type)) co_return Fail(Errc::kNotFound, "no such type");
  co_return co_await shard->groups().Run(Until(shard->context().Now() + timed.timeout, std::move(timed.call)));
}
Async<Result<std::vector<SiteStatus>>> Handle(SiteHandler* handler, std::monostate /*request*/) {
  return handler->Report();
}
Async<Result<uint64_t>> Handle(AdminHandler* handler, TopologyChange change) {
  co_return co_await handler->Change(std::move(change));
}

Async<Status> Handle(RequestHandler* handler, SimCluster::BucketChange change) {
  co_return co_await handler->SetProperties(change.type, change.bucket, change.change);
}
Async<Result<BackupProgress>> Handle(BackupHandler* handler, SimCluster::BackupsCall call) { co_return call(*handler); }

template <class Reply, class Handler, class Request>
Async<> Serve(Handler* handler, Request request, std::shared_ptr<CallState<Reply>> state) {
  state->reply = co_await Handle(handler, std::move(request));
  state->answered.Set();
}

}  // namespace

SimCluster::SimCluster(SimWorld* world, SimClusterConfig config)
    : world_(world),
      config_(std::move(config)),
      network_(world, config_.network),
      backups_(world),
      rng_(world->MakeRng("cluster")),
      client_clock_(world, kNobody, TimePoint{}, 0),
      clients_(world->executor()) {
  planted_bug = config_.planted;
  has_bug = config_.planted != kNoBug || config_.bug != PortBug::kNone;
  auto address = [](size_t index) { return "10.0.0." + std::to_string(index + 1) + ":8099"; };
  for (size_t index = 0; index < config_.nodes; ++index) {
    SimNodeConfig node;
    node.host = static_cast<HostId>(index + 1);
    node.shards = config_.shards;
    for (size_t seed = 0; seed < std::min(config_.nodes, config_.seeds); ++seed) node.seeds.push_back(address(seed));
    node.service = config_.service;
    if (config_.spares == 0) node.service.rebuilds_volume = false;
    node.service.self.name = "node" + std::to_string(index + 1);
    node.service.self.zone = "zone" + std::to_string(index % config_.zones + 1);
    node.service.self.peer_address = address(index);
    node.service.self.shards = config_.shards;
    node.service.self.protocol_version = config_.protocol_version;
    node.disk = config_.disk;
    node.backups = &backups_;
    node.sites = config_.sites;
    node.bug = config_.bug;
    node.runs_other_releases = config_.runs_other_releases;
    node.drift_ppm = rng_.Between(-config_.drift_ppm_max, config_.drift_ppm_max);
    if (config_.log) {
      node.log_sink = [log = config_.log, index](LogLevel level, std::string_view line) { log(index, level, line); };
    }
    nodes_.push_back(std::make_unique<SimNode>(world_, &network_, std::move(node)));
  }
}

SimCluster::~SimCluster() {
  nodes_.clear();
  clients_.Kill();
  world_->Settle();
}

Status SimCluster::Create(Duration limit) {
  CreateCluster request;
  request.operation_id = "create";
  request.partitions = config_.partitions;
  request.n_val = config_.n_val;
  for (auto& node : nodes_) {
    node->Start();
    if (request.members.size() + config_.spares < nodes_.size()) request.members.push_back({node->address(), "", 0});
  }
  const TimePoint deadline = world_->now() + limit;
  auto all_started = [this] { return std::ranges::all_of(nodes_, [](const auto& node) { return node->started(); }); };
  if (!world_->RunUntil(all_started, deadline)) return Fail(Errc::kTimeout, "nodes do not start");
  for (const auto& node : nodes_) {
    if (const Status outcome = node->start_outcome(); !outcome) return outcome;
  }
  for (bool asks = !config_.like.empty(); asks;) {
    const auto like = world_->Await(nodes_[0]->scope(0), nodes_[0]->service().sites().MakeLike(config_.like, request));
    if (!like && world_->now() > deadline) return Fail(like.error());
    request = like.value_or(request);
    asks = !like;
  }
  const auto created = world_->Await(nodes_[0]->scope(0), nodes_[0]->admin().Create(std::move(request)), limit);
  if (!created) return Fail(created.error());
  if (!world_->RunUntil([this] { return IsWhole(); }, deadline)) {
    return Fail(Errc::kTimeout, "not all nodes serve and see all others");
  }
  return {};
}

std::shared_ptr<const Topology> SimCluster::NewestTopology() {
  std::shared_ptr<const Topology> newest;
  for (const auto& node : nodes_) {
    if (!node->started()) continue;
    const auto held = node->admin().CurrentTopology();
    if (held != nullptr && (newest == nullptr || newest->version < held->version)) newest = held;
  }
  return newest;
}

bool SimCluster::IsWhole() {
  std::vector<NodeId> members;
  for (size_t i = 0; i < size(); ++i) {
    if (IsOut(i)) continue;
    SimNode& node = *nodes_[i];
    if (!node.started() || !node.start_outcome() || !node.admin().Ready()) return false;
    members.push_back(node.admin().Identity().node);
  }
  for (size_t i = 0; i < size(); ++i) {
    if (IsOut(i)) continue;
    const ClusterViewPtr view = nodes_[i]->service().view();
    if (!view || !view->topology) return false;
    if (!std::ranges::all_of(members, [&](NodeId id) { return view->IsUp(id); })) return false;
  }
  return true;
}

uint32_t SimCluster::DisksHurt() {
  uint32_t hurt = disks_renewed_;
  for (const auto& node : nodes_) {
    const SimDisk& disk = node->disk();
    hurt += disk.erasures() + (disk.lost() || disk.spoiled() ? 1 : 0);
  }
  return hurt;
}

NodeId SimCluster::IdOf(size_t index) {
  const SimDisk::Family& meta = nodes_[index]->disk().durable(ColumnFamily::kMeta);
  const auto identity = meta.find("identity");
  if (identity == meta.end()) return {};
  ByteReader in(identity->second);
  static_cast<void>(in.U8());  // The version.
  return NodeId{in.U64()};
}

std::optional<size_t> SimCluster::FindNode(NodeId id) {
  for (size_t i = 0; i < size(); ++i) {
    if (IdOf(i) == id) return i;
  }
  return std::nullopt;
}

bool SimCluster::IsMember(size_t index) {
  const auto topology = NewestTopology();
  const NodeId id = IdOf(index);
  return id && topology != nullptr && topology->StatusOf(id) == MembershipStatus::kMember;
}

bool SimCluster::IsSpare(size_t index) { return config_.spares > 0 && NewestTopology() != nullptr && !IsMember(index); }

std::vector<NodeId> SimCluster::LostMembers() {
  std::vector<NodeId> lost;
  const auto topology = NewestTopology();
  if (topology == nullptr) return lost;
  for (const Member& member : topology->members) {
    if (topology->StatusOf(member.id) != MembershipStatus::kMember) continue;
    const auto at = FindNode(member.id);
    if (!at || nodes_[*at]->disk().lost()) lost.push_back(member.id);
  }
  return lost;
}

void SimCluster::Renew(size_t index) {
  SimNode& node = *nodes_[index];
  if (node.running()) node.Crash();
  if (node.disk().lost() || node.disk().spoiled()) ++disks_renewed_;
  node.disk().Renew();
  node.Start();
}

void SimCluster::SwapAddresses(size_t one, size_t other, Duration remembered) {
  SimNode& node = *nodes_[one];
  SimNode& with = *nodes_[other];
  const std::string before = node.listens_at();
  node.ListenAt(one == other ? "10.0.1." + std::to_string(++fresh_addresses_) + ":8099" : with.listens_at());
  if (one != other) with.ListenAt(before);
  for (const size_t moved : {one, other}) {
    network_.LeadTo(nodes_[moved]->address(), nodes_[moved]->listens_at(), world_->now() + remembered);
  }
}

uint64_t SimCluster::HintsAtRest() {
  std::set<NodeId> members;
  for (const auto& node : nodes_) {
    if (node->started() && !node->disk().lost()) members.insert(node->admin().Identity().node);
  }
  uint64_t hints = 0;
  for (auto& node : nodes_) {
    if (!node->started() || node->disk().lost()) continue;
    for (const HintCount& count : node->admin().Hints()) {
      // Where lost members are replaced, all hints must go.
      hints += config_.spares > 0 || members.contains(count.owner) ? count.hints : 0;
    }
  }
  return hints;
}

template <class Reply, class Handler, class Request>
Async<Result<Reply>> SimCluster::Call(size_t node, Handler handler, Request request, Duration limit) {
  SimNode& target = *nodes_[node];
  if (!target.running()) co_return Fail(Errc::kUnavailable, "connection refused");
  const TimePoint deadline = client_clock_.Now() + limit;
  auto state = std::make_shared<CallState<Reply>>(clients_);
  // The first shard serves administrators.
  ShardIndex shard = 0;
  constexpr bool kAdministrates = std::is_same_v<Request, TopologyChange> || std::is_same_v<Request, BackupsCall> ||
                                  std::is_same_v<Request, std::monostate>;
  if constexpr (!kAdministrates) shard = static_cast<ShardIndex>(rng_.Below(config_.shards));

  const Duration delay(rng_.Between(20, 500));
  // As an event of the node, which waits while the node is paused and ends with it.
  world_->At(target.process(), world_->now() + delay, [&target, shard, state, handler, moved = std::move(request)] {
    ShardIndex at = shard;
    if constexpr (std::is_same_v<Request, TimedCall>)
      at = target.service().shard(0).context().ShardOf(moved.call.group.partition);
    target.scope(at).Spawn(Serve<Reply>(handler(target, at), moved, state));
  });
  if (!co_await WaitUntil(state->answered, client_clock_, deadline)) {
    co_return Fail(Errc::kTimeout, "no answer to the client in time");
  }
  co_return std::move(*state->reply);
}

namespace {
RequestHandler* RequestsOf(SimNode& node, ShardIndex shard) { return &node.service().requests(shard); }
CrdtHandler* DataRequestsOf(SimNode& node, ShardIndex shard) { return &node.service().data_requests(shard); }
RedisHandler* RedisRequestsOf(SimNode& node, ShardIndex shard) { return &node.service().redis_requests(shard); }
ListingHandler* ListingsOf(SimNode& node, ShardIndex shard) { return &node.service().listings(shard); }
AdminHandler* AdminOf(SimNode& node, ShardIndex /*shard*/) { return &node.admin(); }
BackupHandler* BackupsOf(SimNode& node, ShardIndex /*shard*/) { return &node.service().backups(); }
}  // namespace

Async<Result<GetReply>> SimCluster::Get(size_t node, GetRequest request, Duration limit) {
  return Call<GetReply>(node, RequestsOf, std::move(request), limit);
}
Async<Result<PutReply>> SimCluster::Put(size_t node, PutRequest request, Duration limit) {
  return Call<PutReply>(node, RequestsOf, std::move(request), limit);
}
Async<Status> SimCluster::Delete(size_t node, DeleteRequest request, Duration limit) {
  return Call<void>(node, RequestsOf, std::move(request), limit);
}
Async<Result<FetchReply>> SimCluster::Fetch(size_t node, FetchRequest request, Duration limit) {
  return Call<FetchReply>(node, DataRequestsOf, std::move(request), limit);
}
Async<Result<UpdateReply>> SimCluster::Update(size_t node, UpdateRequest request, Duration limit) {
  return Call<UpdateReply>(node, DataRequestsOf, std::move(request), limit);
}
Async<Result<CommandsReply>> SimCluster::Execute(size_t node, CommandsRequest request, Duration limit) {
  return Call<CommandsReply>(node, RedisRequestsOf, std::move(request), limit);
}
Async<Status> SimCluster::SetProperties(size_t node, BucketChange change, Duration limit) {
  return Call<void>(node, RequestsOf, std::move(change), limit);
}
Async<Result<NamePage>> SimCluster::List(size_t node, ListRequest request, Duration limit) {
  return Call<NamePage>(node, ListingsOf, std::move(request), limit);
}
Async<Result<Bytes>> SimCluster::RunInGroup(size_t node, consistent::Call call, Duration timeout, Duration limit) {
  const auto shard_of = [](SimNode& target, ShardIndex shard) { return &target.service().shard(shard); };
  return Call<Bytes>(node, shard_of, TimedCall{std::move(call), timeout}, limit);
}

Async<Status> SimCluster::OnTables(size_t node, TablesCall call, Duration limit) {
  const auto tables_of = [](SimNode& target, ShardIndex shard) { return &target.service().tables(shard); };
  return Call<void>(node, tables_of, std::move(call), limit);
}

Async<Status> SimCluster::OnRecovery(size_t node, RecoveryCall call, Duration limit) {
  const auto recovery_of = [](SimNode& target, ShardIndex shard) { return &target.service().recovery(shard); };
  return Call<void>(node, recovery_of, std::move(call), limit);
}

Async<Result<uint64_t>> SimCluster::Change(size_t node, TopologyChange change, Duration limit) {
  return Call<uint64_t>(node, AdminOf, std::move(change), limit);
}
Async<Result<std::vector<SiteStatus>>> SimCluster::ReportSites(size_t node, Duration limit) {
  const auto sites_of = [](SimNode& target, ShardIndex) { return &target.service().sites(); };
  return Call<std::vector<SiteStatus>>(node, sites_of, std::monostate(), limit);
}

Async<Result<BackupProgress>> SimCluster::AskBackups(size_t node, BackupsCall call, Duration limit) {
  return Call<BackupProgress>(node, BackupsOf, std::move(call), limit);
}

}  // namespace dynamo::sim
