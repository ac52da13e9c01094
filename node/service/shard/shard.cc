#include "node/service/shard/shard.h"

#include <algorithm>
#include <utility>

namespace dynamo {
namespace {

constexpr Duration kHintReportEvery{100'000};
constexpr Duration kLoadRetry = std::chrono::seconds(1);

}  // namespace

Shard::Shard(ShardEnv env, const ServiceConfig* config, ServiceMetrics* metrics,
             const std::vector<std::unique_ptr<Shard>>* shards)
    : context_(std::move(env), config, metrics),
      object_batches_(&context_, &context_.peer_handlers),
      router_(&context_),
      anti_entropy_(&context_),
      groups_(&context_, &anti_entropy_),
      values_(&context_, &router_, &groups_, &reaper_),
      handoff_(&context_),
      transfer_(&context_, &anti_entropy_.comparisons(), &groups_, &context_.peer_handlers),
      unowned_(&context_, &transfer_.source()),
      unowned_proofs_(&context_, &context_.peer_handlers),
      backup_source_(&context_, &anti_entropy_, &groups_, &context_.peer_handlers),
      reaper_(&context_, &groups_, &context_.peer_handlers),
      names_server_(
          &context_, &context_.peer_handlers, [shards](ShardIndex index) { return &(*shards)[index]->names_server(); },
          [this](std::string type) { return groups_.AwaitMerges(std::move(type)); }),
      listings_(&context_, &names_server_),
      restores_(&context_, &router_, &values_, &context_.peer_handlers,
                [shards](ShardIndex index) { return &(*shards)[index]->restores(); }),
      replica_server_(&context_),
      forward_server_(&context_, &values_),
      shards_(shards),
      peer_requests_(&context_, &replica_server_, &forward_server_, &context_.peer_handlers, &reports_,
                     [shards](ShardIndex index) { return &(*shards)[index]->peer_requests(); }),
      loaded_(*context_.env.scope) {
  context_.env.transport->SetHandler(&peer_requests_);
  context_.hides_siblings = [this](const ObjectKey& key) {
    const BucketType* type = context_.TypeOf(key);
    return type != nullptr && HidesSiblings(*type, router_.buckets(), context_.config->buckets_max, key);
  };
  context_.peers.OnAlive([this](NodeId peer) {
    if (reports_.on_sign) reports_.on_sign(peer, true);
  });
  context_.hint_writer.OnHintsChanged([this](bool misplaced) {
    if (misplaced) {
      handoff_.ReloadAll();
    } else {
      handoff_.Wake(/*at_once=*/false);
    }
    ReportHintsSoon();
    ReportIfDrained();
  });
  context_.store.OnObjectWritten([this](const PlacedKey& key) {
    values_.tables().OnObjectWritten(key);
    unowned_.OnObjectWritten(key);
    sites_.trees.OnObjectWritten(key);
  });
  context_.generations.SetWithoutUnowned([this](PartitionId partition) { return unowned_.HasNone(partition); });
  context_.generations.OnStaleVolume([this] {
    OnRolledBack();
    if (reports_.on_stale_volume) reports_.on_stale_volume();
  });
  context_.peers.OnStale([this](PartitionId partition, ReapGeneration generation) {
    context_.env.scope->Spawn(AdoptGeneration(this, partition, generation));
  });
  context_.store.OnCorrupt([this](const PlacedKey& key) { anti_entropy_.OnCorrupt(key.storage_key); });
  anti_entropy_.OnProgress([this](const RepairProgress& progress) {
    if (reports_.on_repair) reports_.on_repair(progress);
  });
  context_.lost_objects.OnAllRefetched([this] { ReportLostObjects(); });
  unowned_.OnDrained([this] { ReportIfDrained(); });
  unowned_.OnCorrupt([this](const Bytes& storage_key) { anti_entropy_.OnCorrupt(storage_key); });
  transfer_.OnCovered([this](uint64_t since, std::vector<PartitionId> partitions) {
    if (reports_.on_covered) reports_.on_covered(since, std::move(partitions));
  });
}

void Shard::SetSelf(NodeId self) {
  context_.self = self;
  context_.env.transport->SetSelf(self);
}

void Shard::SetBuckets(std::shared_ptr<const BucketMap> buckets) {
  reaper_.OnAllowMult(HashOfAllowMult(*buckets));
  router_.SetBuckets(std::move(buckets));
}

void Shard::OnView(ClusterViewPtr view) {
  const ClusterViewPtr before = context_.view();
  const auto topology_before = before == nullptr ? nullptr : before->topology;
  const bool other_topology = context_.Adopt(view);
  UseAddresses(*view);
  if (view->topology != nullptr) values_.OnView();
  if (other_topology) OnTopology(context_.topology(), topology_before.get());
  const bool node_came_up = std::any_of(view->up.begin(), view->up.end(), [&](NodeId node) {
    return view->TakesWrites(node) && (before == nullptr || !before->TakesWrites(node));
  });
  const bool disk_has_space = before != nullptr && !std::ranges::includes(view->full_disks, before->full_disks);
  if (context_.serving && (node_came_up || disk_has_space)) handoff_.Wake(/*at_once=*/true);
  if (context_.serving && node_came_up) anti_entropy_.OnMemberUp();
  if (context_.serving && other_topology) handoff_.ReloadAll();
  // The clocks of other nodes may be known only now.
  if (context_.serving) context_.hybrid_clock.SetBackIfAhead(context_.env.clock->WallNow());
}

void Shard::UseAddresses(const ClusterView& view) {
  for (const auto& [id, info] : view.nodes) {
    if (id == context_.self || info.peer_address.empty()) continue;
    std::string& known = addresses_[id];
    if (known == info.peer_address) continue;
    known = info.peer_address;
    context_.env.transport->SetAddress(id, known);
  }
}

void Shard::OnTopology(const Topology& topology, const Topology* before) {
  context_.env.transport->SetCluster(topology.cluster);
  groups_.OnTopology();
  transfer_.OnTopology();
  unowned_.OnTopology();
  sites_.OnTopology(before);
  global_.OnTopology();
  if (before != nullptr) {
    for (PartitionId partition : PartitionsWithOtherOwners(*before, topology)) context_.actors.RetireActorOf(partition);
  }
  if (!std::exchange(loading_, true)) context_.env.scope->Spawn(LoadAndServe(this));
}

void Shard::OnRolledBack() {
  context_.rolled_back = true;
  context_.serving = false;
  volume_checked_.Set();
  handoff_.Wake(/*at_once=*/true);
}

Async<Status> Shard::Load(Shard* shard) {
  Status loaded = co_await shard->context_.Load();
  if (loaded) loaded = co_await shard->groups_.Load();
  if (!loaded) co_return loaded;
  co_await shard->sites_.Load();
  // Peers may be unreachable for long. That must not delay the start.
  if (!shard->generations().Unknown().empty()) shard->loaded_.Set();
  co_return co_await shard->reaper_.LearnGenerations();
}

Async<> Shard::LoadAndServe(Shard* shard) {
  // A failure during the start ends the process. A node that gets its first topology later retries: no start waits for
  // the result.
  while (!(shard->load_status_ = co_await Load(shard))) {
    shard->context_.env.log.Error("shard_not_loaded shard={} error={}", shard->context_.env.link->self(),
                                  shard->load_status_.error().message);
    shard->loaded_.Set();
    co_await shard->context_.env.Sleep(kLoadRetry);
  }
  // The other members may be unreachable for long. That must not delay the start.
  if (!shard->volume_checked_.is_set()) shard->loaded_.Set();
  co_await shard->volume_checked_.Wait();
  if (shard->context_.rolled_back) {
    shard->context_.env.log.Error("shard_not_serving shard={} reason=volume_rolled_back",
                                  shard->context_.env.link->self());
  } else {
    shard->context_.serving = true;
    shard->context_.hybrid_clock.SetBackIfAhead(shard->context_.env.clock->WallNow());
    shard->handoff_.Wake(/*at_once=*/true);
    shard->context_.journal.Start();
    shard->anti_entropy_.Start();
    shard->transfer_.Start();
    shard->unowned_.Start();
    shard->reaper_.Start();
    shard->values_.Start();
    shard->context_.store.StartBackgroundWork();
    shard->ReportHintsSoon();
    shard->ReportLostObjects();
    if (shard->reports_.on_serving) shard->reports_.on_serving();
  }
  shard->loaded_.Set();
}

// The partition comes from a peer and may not exist.
Async<> Shard::AdoptGeneration(Shard* shard, PartitionId partition, ReapGeneration generation) {
  const bool here = partition < shard->context_.topology().partitions &&
                    shard->context_.ShardOf(partition) == shard->context_.env.link->self();
  if (here) static_cast<void>(co_await shard->context_.generations.Raise(partition, generation));
}

Async<Status> Shard::WaitLoaded() {
  if (!loading_) co_return Status{};
  co_await loaded_.Wait();
  co_return load_status_;
}

void Shard::ReportHintsSoon() {
  if (std::exchange(hint_report_due_, true)) return;
  context_.env.clock->At(context_.Now() + kHintReportEvery, [this] {
    hint_report_due_ = false;
    if (reports_.on_hints) reports_.on_hints(context_.hints.Counts());
  });
}

void Shard::ReportLostObjects() const {
  if (reports_.on_lost_objects) reports_.on_lost_objects(!context_.lost_objects.partitions().empty());
}

bool Shard::IsDrained() { return context_.departing() && unowned_.drained() && context_.hints.empty(); }

void Shard::ReportIfDrained() {
  if (IsDrained() && reports_.on_drained) context_.env.scope->Spawn(SyncAndReportDrained(this));
}

// A node that has left gets no more updates, so its deletions must be on stable storage before.
Async<> Shard::SyncAndReportDrained(Shard* shard) {
  const Status synced = co_await shard->context_.store.SyncAll();
  if (synced && shard->IsDrained()) shard->reports_.on_drained(shard->context_.epoch());
}

}  // namespace dynamo
