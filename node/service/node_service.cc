#include "node/service/node_service.h"

#include <utility>

#include "common/base/failure_log.h"
#include "node/env/async/shard_call.h"
#include "node/env/synced_write.h"
#include "node/service/admin/node_admin.h"
#include "node/service/backup/backups.h"
#include "node/service/backup/changes_copier.h"
#include "node/service/backup/restore.h"
#include "node/service/exports/export_runner.h"
#include "node/service/journal/journal_recovery.h"
#include "node/service/membership/membership.h"
#include "node/service/membership/node_identity.h"
#include "node/service/membership/volume_check.h"
#include "node/service/quorum/bucket_table.h"
#include "node/service/recovery/log_keeper.h"
#include "node/service/recovery/recovery.h"
#include "node/service/shard/client_requests.h"
#include "node/service/shard/shard.h"
#include "node/service/sites/site_server.h"
#include "node/service/topology/topology_consensus.h"
#include "node/service/topology/volume_rebuild.h"
#include "node/service/transfer/decommission.h"
#include "node/service/transfer/ownership_changes.h"
#include "node/service/values/redis/slot_owners.h"

namespace dynamo {
namespace {

constexpr const char* kBucketsKey = "buckets";
constexpr int kIncarnationShift = 32;  // The low bits count refutations.

Async<> CallAfter(Async<> work, std::function<void()> then) {
  co_await std::move(work);
  then();
}

}  // namespace

struct NodeService::State {
  State(ServiceConfig given, std::vector<ShardEnv> given_envs, SeedSource* given_seeds)
      : config(std::move(given)),
        envs(std::move(given_envs)),
        seeds(given_seeds),
        metrics(*envs.front().metrics),
        shards(MakeShards()),
        admin(&shards),
        buckets(config.buckets_max, config.membership.clock_ahead_max),
        backups(PartsOfBackups(), [this](const BackupNode* node, BackupProgressPtr progress) {
          return restore->Run(node, std::move(progress));
        }) {
    for (const auto& shard : shards) {
      api_servers.push_back(MakeApi(shard.get()));
      site_servers.push_back(std::make_unique<SiteServer>(&shard->sites(), &contacts));
      recoveries.push_back(std::make_unique<Recovery>(&shard->values().tables()));
      exports.push_back(std::make_unique<Exports>(shard->values().tables().catalog(), recoveries.back()->record()));
    }
    export_runner = std::make_unique<ExportRunner>(shards.front()->values().tables().calls(), exports.front().get());
    restore = MakeRestore();
    restore_for_log = MakeRestore();
    log_keeper = std::make_unique<LogKeeper>(backups.node(), recoveries.front()->record(),
                                             std::bind_front(&Restore::Run, restore_for_log.get()),
                                             [this] { export_runner->Wake(); });
  }

  std::unique_ptr<Restore> MakeRestore() {
    Shard& first = *shards.front();
    return std::make_unique<Restore>(&first.context(), &first.restores(), &admin, api_servers.front().get(),
                                     RestoredSites(&first.sites(), &contacts));
  }
  std::vector<std::unique_ptr<Shard>> MakeShards();
  std::unique_ptr<ClientRequests> MakeApi(Shard* shard);
  BackupNode PartsOfBackups();
  ShardReports ReportsOf(ShardIndex index);
  // Runs `work` on shard 0's thread, immediately if `from` is shard 0.
  void OnShard0(ShardIndex from, std::function<void()> work);
  template <class Fn>
  void OnAllShards(Fn fn);

  Async<Status> Start();
  Async<Status> SetSelfEverywhere(NodeId self);
  Async<Status> LoadBuckets();
  Async<Status> WaitLoaded();
  Async<Status> PersistBuckets();
  static Async<Status> SetProperties(State* state, std::string type, std::string bucket, BucketPropertiesChange change);
  static Async<> PersistInBackground(State* state);
  static Async<Status> CatchUp(State* state, ShardIndex from);
  static Async<Status> CatchUpHere(State* state);
  Async<Result<uint64_t>> ChangeTopology(ShardIndex from, TopologyChange change);
  void OnVolumeState(VolumeCheck::State state);
  void ReportEndOfStart();
  void OnMembershipRequest(NodeId from, const peer::Request& request, Responder respond);
  Async<Status> StartVolumeAndConsensus(StoredIdentity identity);
  TimePoint StartDeadline() const { return envs.front().clock->Now() + config.request_timeout_max; }

  ServiceConfig config;
  std::vector<ShardEnv> envs;
  SeedSource* seeds;
  ServiceMetrics metrics;
  std::vector<std::unique_ptr<Shard>> shards;
  std::vector<std::unique_ptr<ClientRequests>> api_servers;
  NodeAdmin admin;
  SiteContacts contacts{&shards.front()->sites(), &shards.front()->router()};
  std::vector<std::unique_ptr<SiteServer>> site_servers;
  std::unique_ptr<Restore> restore, restore_for_log;  // Each runs one restore at a time.
  ChangesCopier copier{shards.front()->values().tables().calls(), &shards.front()->context().peer_handlers};
  BucketTable buckets;  // Used by shard 0 only.
  Backups backups;      // The same.
  std::vector<std::unique_ptr<Recovery>> recoveries;
  std::vector<std::unique_ptr<Exports>> exports;
  std::unique_ptr<ExportRunner> export_runner;
  std::unique_ptr<LogKeeper> log_keeper;
  FailureLog bucket_failures{LogLevel::kWarn, "bucket_properties_not_stored"};
  std::unique_ptr<Membership> membership;
  std::unique_ptr<VolumeCheck> volume;
  std::unique_ptr<TopologyConsensus> topology_consensus;
  std::unique_ptr<VolumeRebuild> rebuild;
  std::unique_ptr<OwnershipChanges> ownership_changes;
  std::unique_ptr<Decommission> decommission;
  std::function<void()> restart = [] {};
  std::function<void()> on_start_ended;
};

std::vector<std::unique_ptr<Shard>> NodeService::State::MakeShards() {
  std::vector<std::unique_ptr<Shard>> made;
  made.reserve(envs.size());
  for (const ShardEnv& env : envs) {
    made.push_back(std::make_unique<Shard>(env, &config, &metrics, &shards));
    made.back()->context().catch_up = [this, index = env.link->self()] { return CatchUp(this, index); };
    made.back()->sites().of_shard = [this](ShardIndex index) { return &shards[index]->sites(); };
    made.back()->sites().change_topology = std::bind_front(&State::ChangeTopology, this, env.link->self());
    made.back()->values().tables().Connect([this](ShardIndex index) { return &shards[index]->values().tables(); },
                                           std::bind_front(&State::ChangeTopology, this, env.link->self()));
    made.back()->values().databases().Connect([this](ShardIndex index) { return &shards[index]->values().databases(); },
                                              std::bind_front(&State::ChangeTopology, this, env.link->self()));
  }
  return made;
}

std::unique_ptr<ClientRequests> NodeService::State::MakeApi(Shard* shard) {
  return std::make_unique<ClientRequests>(shard,
                                          [this](std::string type, std::string bucket, BucketPropertiesChange change) {
                                            return SetProperties(this, std::move(type), std::move(bucket), change);
                                          });
}

BackupNode NodeService::State::PartsOfBackups() {
  Shard& first = *shards.front();
  BackupNode node{
      &first.context(), &first.peers(), {}, [this] { return buckets.Encode(); }, [this] { return admin.Reports(); }};
  node.tables = &first.values().tables();
  node.copier = &copier;
  for (const auto& shard : shards) node.sources.push_back(&shard->backup_source());
  return node;
}

void NodeService::State::OnShard0(ShardIndex from, std::function<void()> work) {
  if (from == 0) {
    work();
  } else {
    envs[from].link->Post(0, std::move(work));
  }
}

template <class Fn>
void NodeService::State::OnAllShards(Fn fn) {
  fn(shards.front().get());
  for (ShardIndex i = 1; i < shards.size(); ++i) {
    envs.front().link->Post(i, [fn, shard = shards[i].get()] { fn(shard); });
  }
}

ShardReports NodeService::State::ReportsOf(ShardIndex index) {
  ShardReports reports;
  reports.on_sign = [this, index](NodeId peer, bool alive) {
    OnShard0(index, [this, peer, alive] {
      if (alive) {
        membership->OnHeardFrom(peer);
      } else {
        membership->OnPeerUnreachable(peer);
      }
    });
  };
  reports.on_hints = [this, index](std::vector<HintCount> counts) {
    OnShard0(index, [this, index, counts = std::move(counts)] { admin.OnHints(index, counts); });
  };
  reports.on_serving = [this, index] {
    OnShard0(index, [this, index] {
      admin.OnServing(index);
      ReportEndOfStart();
    });
  };
  reports.on_repair = [this, index](const RepairProgress& progress) {
    OnShard0(index, [this, index, progress] { admin.OnRepair(index, progress); });
  };
  reports.on_stale_volume = [this, index] { OnShard0(index, [this] { volume->OnRolledBack(); }); };
  reports.on_lost_objects = [this, index](bool lacks) {
    OnShard0(index, [this, index, lacks] { admin.OnLostObjects(index, lacks); });
  };
  reports.on_other_epoch = [this, index](NodeId peer) {
    OnShard0(index, [this, peer] { membership->ExchangeWith(peer); });
  };
  reports.on_covered = [this, index](uint64_t since, std::vector<PartitionId> partitions) {
    OnShard0(index,
             [this, since, partitions = std::move(partitions)] { ownership_changes->OnCovered(since, partitions); });
  };
  reports.on_drained = [this, index](uint64_t epoch) {
    OnShard0(index, [this, index, epoch] {
      decommission->OnDrained(shards.front()->context().self, epoch, index, static_cast<ShardIndex>(shards.size()));
    });
  };
  if (index == 0) reports.on_membership = std::bind_front(&State::OnMembershipRequest, this);
  return reports;
}

void NodeService::State::OnMembershipRequest(NodeId from, const peer::Request& request, Responder respond) {
  switch (request.kind_case()) {
    case peer::Request::kVote:
    case peer::Request::kPrepareForce: return topology_consensus->OnRequest(from, request, std::move(respond));
    case peer::Request::kVolumeQuestion: return volume->OnQuestion(from, request.volume_question(), respond);
    case peer::Request::kReplaceSender:
      return rebuild->OnReplaceSender(from, request.replace_sender(), std::move(respond));
    default: return membership->OnRequest(from, request, std::move(respond));
  }
}

Async<Status> NodeService::State::StartVolumeAndConsensus(StoredIdentity identity) {
  const ShardEnv& env = envs.front();
  VolumeCheck::Hooks hooks{std::bind_front(&State::OnVolumeState, this), [this] { return admin.Intact(); }};
  volume = std::make_unique<VolumeCheck>(env, config.membership, identity, membership.get(), std::move(hooks));
  topology_consensus =
      std::make_unique<TopologyConsensus>(env, config.topology_consensus, identity, membership.get(), volume.get());
  rebuild = std::make_unique<VolumeRebuild>(env, identity.node, membership.get(), volume.get(),
                                            topology_consensus.get(), restart);
  membership->OnView([this](const ClusterViewPtr&) { volume->OnView(); });
  membership->OnRolledBack([this] { volume->OnRolledBack(); });
  if (identity.rolled_back) volume->OnRolledBack();
  Status done = co_await volume->Load();
  if (done) done = co_await topology_consensus->Start();
  if (done) done = co_await rebuild->ResumeAsSuccessor();
  co_return done;
}

Async<Status> NodeService::State::Start() {
  const Result<StoredIdentity> identity = co_await LoadIdentity(envs.front());
  if (!identity) co_return Fail(identity.error());
  admin.SetIdentity(*identity);
  admin.SetRestart(restart);
  config.self.id = identity->node;
  config.boot_number = identity->boot_number;
  config.self.incarnation = identity->boot_number << kIncarnationShift;
  config.self.shards = static_cast<uint32_t>(shards.size());
  const Result<uint64_t> life = co_await RecoverJournals(envs.front(), identity->boot_number);
  if (!life) co_return Fail(life.error());
  config.journal_life = *life;
  Status done = co_await LoadBuckets();
  if (!done) co_return done;
  buckets.OnChange([this](std::shared_ptr<const BucketMap> map) {
    OnAllShards([map](Shard* shard) { shard->SetBuckets(map); });
    envs.front().scope->Spawn(PersistInBackground(this));
  });
  membership = std::make_unique<Membership>(envs.front(), config.membership, config.self, seeds, &buckets);
  membership->OnView([this](ClusterViewPtr view) {
    OnAllShards([view](Shard* shard) { shard->OnView(view); });
    if (view->topology == nullptr) return;
    contacts.OnTopology();
    admin.OnTopology();
  });
  done = co_await StartVolumeAndConsensus(*identity);
  if (!done) co_return done;
  admin.SetMembership(membership.get(), topology_consensus.get(), std::bind_front(&State::SetProperties, this));
  const auto decide = [this](TopologyChange change) { return topology_consensus->Change(std::move(change)); };
  const auto topology = [this] { return shards.front()->context().view()->topology; };
  ownership_changes = std::make_unique<OwnershipChanges>(&envs.front(), topology, decide);
  decommission = std::make_unique<Decommission>(&envs.front(), config.departure_grace, decide);
  done = co_await SetSelfEverywhere(identity->node);
  if (!done) co_return done;
  done = co_await membership->Start();
  if (!done) co_return done;
  co_return co_await WaitLoaded();
}

// The calling shard receives the new view before the result, since both are posted in this order.
Async<Status> NodeService::State::CatchUp(State* state, ShardIndex from) {
  if (from == 0) co_return co_await CatchUpHere(state);
  const ShardEnv& here = state->envs[from];
  const TimePoint deadline = here.clock->Now() + state->config.request_timeout;
  ShardWork<Status> work = [state] { return CatchUpHere(state); };
  co_return co_await CallShard<Status>(here, state->envs.front(), 0, deadline, std::move(work));
}

Async<Status> NodeService::State::CatchUpHere(State* state) {
  co_await state->membership->CatchUp();
  co_return Status{};
}

Async<Result<uint64_t>> NodeService::State::ChangeTopology(ShardIndex from, TopologyChange change) {
  return CallShard<Result<uint64_t>>(envs[from], envs.front(), 0, envs[from].clock->Now() + config.request_timeout,
                                     [this, change = std::move(change)] { return admin.Change(change); });
}

// A node whose volume has gone back continues to gossip, so that its state is visible.
void NodeService::State::OnVolumeState(VolumeCheck::State state) {
  if (state == VolumeCheck::State::kConfirmed) {
    OnAllShards([](Shard* shard) { shard->OnVolumeConfirmed(); });
  } else {
    admin.OnRolledBack();
    membership->AnnounceRollback();
    OnAllShards([](Shard* shard) { shard->OnRolledBack(); });
    if (config.rebuilds_volume) rebuild->Begin();
  }
  ReportEndOfStart();
}

// A shard serves only some time after the volume is confirmed, since it runs on its own thread and may still load.
void NodeService::State::ReportEndOfStart() {
  if (on_start_ended && !admin.Starting()) std::exchange(on_start_ended, nullptr)();
}

// Shards send reports only from here on, because membership must exist to receive them.
Async<Status> NodeService::State::SetSelfEverywhere(NodeId self) {
  for (ShardIndex i = 0; i < shards.size(); ++i) {
    Shard* shard = shards[i].get();
    ShardWork<Status> work = [this, shard, self, i]() -> Async<Status> {
      return [](State* state, Shard* target, NodeId id, ShardIndex index) -> Async<Status> {
        target->SetReports(state->ReportsOf(index));
        target->SetSelf(id);
        co_return Status{};
      }(this, shard, self, i);
    };
    const Status done = co_await CallShard<Status>(envs.front(), envs[i], i, StartDeadline(), std::move(work));
    if (!done) co_return done;
  }
  co_return Status{};
}

Async<Status> NodeService::State::LoadBuckets() {
  const auto stored = co_await envs.front().storage->Get(ColumnFamily::kMeta, kBucketsKey);
  if (!stored) co_return Fail(stored.error());
  if (!*stored) co_return Status{};
  buckets.OnChange(
      [this](std::shared_ptr<const BucketMap> map) { OnAllShards([map](Shard* shard) { shard->SetBuckets(map); }); });
  co_return buckets.Merge(**stored, envs.front().clock->WallNow());
}

// Loading may take long if a node holds many hints.
Async<Status> NodeService::State::WaitLoaded() {
  const TimePoint deadline = envs.front().clock->Now() + std::chrono::hours(24);
  for (ShardIndex i = 0; i < shards.size(); ++i) {
    Shard* shard = shards[i].get();
    ShardWork<Status> work = [shard] { return shard->WaitLoaded(); };
    const Status loaded = co_await CallShard<Status>(envs.front(), envs[i], i, deadline, std::move(work));
    if (!loaded) co_return loaded;
  }
  co_return Status{};
}

Async<Status> NodeService::State::PersistBuckets() {
  return StoreMeta(envs.front().storage, kBucketsKey, buckets.Encode());
}

Async<Status> NodeService::State::SetProperties(State* state, std::string type, std::string bucket,
                                                BucketPropertiesChange change) {
  const ShardEnv& env = state->envs.front();
  // The last change by wall clock wins, so a node with a wrong clock must not make changes.
  if (Status right = state->shards.front()->context().CheckClock(); !right) co_return right;
  const Status set = state->buckets.Set(type, bucket, change, state->config.self.id, env.clock->WallNow());
  if (!set) co_return set;
  if (Status persisted = co_await state->PersistBuckets(); !persisted) co_return persisted;
  // Clients that know of the change expect it at all nodes.
  co_await state->membership->Announce(state->buckets.Encode(type, bucket));
  co_return Status{};
}

// A failure is only logged: after a restart, gossip brings the properties again.
Async<> NodeService::State::PersistInBackground(State* state) {
  const Status persisted = co_await state->PersistBuckets();
  const ShardEnv& env = state->envs.front();
  state->bucket_failures.Record(env.log, env.clock->Now(), persisted);
}

NodeService::NodeService(ServiceConfig config, std::vector<ShardEnv> shards, SeedSource* seeds)
    : state_(std::make_unique<State>(std::move(config), std::move(shards), seeds)) {}

NodeService::~NodeService() = default;

void NodeService::OnRestartWanted(std::function<void()> restart) { state_->restart = std::move(restart); }

void NodeService::OnStartEnded(std::function<void()> done) {
  if (view()->topology == nullptr) return done();
  state_->on_start_ended = std::move(done);
  state_->ReportEndOfStart();
}

Async<Status> NodeService::Start() { return state_->Start(); }

RequestHandler& NodeService::requests(ShardIndex shard) { return *state_->api_servers[shard]; }

CrdtHandler& NodeService::data_requests(ShardIndex shard) { return *state_->api_servers[shard]; }

RedisHandler& NodeService::redis_requests(ShardIndex shard) { return *state_->api_servers[shard]; }

ListingHandler& NodeService::listings(ShardIndex shard) { return *state_->api_servers[shard]; }

table::TableHandler& NodeService::tables(ShardIndex shard) { return state_->shards[shard]->values().tables(); }

SlotMapSource NodeService::slot_map(ShardIndex shard) {
  if (state_->config.membership.redis_address.port == 0) return nullptr;
  return [context = &state_->shards[shard]->context()] { return CurrentSlotMap(*context); };
}

void NodeService::HandOver(ShardIndex shard, std::function<void()> done) {
  state_->envs[shard].scope->Spawn(CallAfter(state_->shards[shard]->groups().HandOver(), std::move(done)));
}

void NodeService::CloseSiteQueues(ShardIndex shard, std::function<void()> done) {
  state_->envs[shard].scope->Spawn(CallAfter(state_->shards[shard]->sites().Stop(), std::move(done)));
}

NodeService::ShardBytes NodeService::BytesOf(ShardIndex shard) {
  Shard& of = *state_->shards[shard];
  ShardBytes bytes{of.context().store.cache().bytes()};
  for (const auto& [site, sender] : of.sites().senders) bytes.site_queues += sender.queued_bytes();
  return bytes;
}

void NodeService::SetCacheShrunk(ShardIndex shard, bool shrunk) {
  LocalShard& of = state_->shards[shard]->context();
  of.store.cache().SetBytesMax(of.config->object_cache_bytes / (shrunk ? 8 : 1));
}

SiteHandler& NodeService::sites() { return state_->contacts; }

AdminHandler& NodeService::admin() { return state_->admin; }

ExportHandler& NodeService::exports(ShardIndex shard) { return *state_->exports[shard]; }
RecoveryHandler& NodeService::recovery(ShardIndex shard) { return *state_->recoveries[shard]; }
table::ReplicaHandler& NodeService::replicas(ShardIndex shard) { return state_->shards[shard]->global().handler(); }

BackupHandler& NodeService::backups() { return state_->backups; }

ClusterViewPtr NodeService::view() const { return state_->shards.front()->context().view(); }

void NodeService::OnView(std::function<void(ClusterViewPtr)> subscriber) {
  subscriber(view());
  state_->membership->OnView(std::move(subscriber));
}

Shard& NodeService::shard(ShardIndex index) { return *state_->shards[index]; }

}  // namespace dynamo
