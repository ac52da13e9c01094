#include "node/service/reap/reaper.h"

#include <algorithm>
#include <utility>

#include "node/core/antientropy/leaf_range.h"
#include "node/core/reap/prune.h"
#include "node/core/values/encoded_value.h"
#include "node/env/async/task_group.h"
#include "node/protocol/reap_messages.h"
#include "node/service/base/range_scan.h"
#include "node/service/records/key_properties.h"

namespace dynamo {
namespace {

constexpr Duration kAskAgain{200'000};
constexpr size_t kFindItems = 1024;
constexpr size_t kFindBytes = 1u << 20;
constexpr size_t kRoundBytes = 4u << 20;  // Of objects: each owner reads them three times.

// A read during a removal may restore the object at some owners. Without anti-entropy they would stay different.
bool IsOn(const ServiceConfig& config) {
  return config.reap_interval > Duration::zero() && config.anti_entropy_interval > Duration::zero();
}

// Values that a tombstone hides go with it. A write that completed the deletion could hide a client's concurrent write.
Result<Object> DecodeToReap(const ShardContext& shard, const ObjectKey& key, std::string_view stored) {
  Result<Object> object = DecodeObjectOrHead(stored);
  if (!object || std::ranges::none_of(object->siblings, &Sibling::tombstone)) return object;
  Object shown = AsShown(shard, key, *object);
  if (shown.deleted()) return shown;
  return object;
}

// Rules 9 and 13 of docs/dev/sites.md. Raises `next` above the member's proofs.
bool HasProofs(const ReapAnswer& member, const SiteProofs& expected, uint64_t* next) {
  for (const auto& [site, proof] : member.proofs) *next = std::max(*next, proof.proved + 1);
  return std::ranges::all_of(expected, [&member](const auto& least) {
    const auto found = member.proofs.find(least.first);
    return found != member.proofs.end() && found->second.proved >= least.second.proved;
  });
}

}  // namespace

Reaper::Reaper(LocalShard* shard, consistent::Groups* groups, PeerHandlers* handlers)
    : shard_(shard),
      groups_(groups),
      throttle_(&shard->env, &shard->background_admission, Urgency::kScheduled, shard->config->reap_bytes_per_second),
      participant_(shard, groups, &throttle_, handlers) {}

// ---- Start on a new volume

Async<Status> Reaper::LearnGenerations() {
  ReapGenerations& generations = shard_->generations;
  const std::vector<PartitionId> unknown = generations.Unknown();
  if (unknown.empty()) co_return Status{};
  // In a new cluster nothing was reaped yet. A volume with data and without generations comes from a release without
  // reaping, and no member reaps while another one runs such a release.
  bool zero = shard_->topology().version == TopologyVersion{1, 1};
  for (const PartitionId partition : unknown) {
    const Result<bool> nothing = co_await generations.HoldsNothing(partition);
    if (!nothing) co_return Fail(nothing.error());
    zero = zero || !*nothing;
  }
  std::map<PartitionId, ReapGeneration> first;
  NodeId answered;
  for (const PartitionId partition : unknown) {
    const Result<ReapGeneration> asked =
        zero ? Result<ReapGeneration>(0) : co_await AskGeneration(partition, &answered);
    if (!asked && shard_->rolled_back) co_return Status{};  // It will not serve.
    if (!asked) co_return Fail(asked.error());
    first[partition] = *asked;
  }
  co_return co_await generations.SetFirst(std::move(first));
}

// Asks until a member answers: with a generation that is too low, this volume would look stale. The member that
// `answered` for the last partition is asked first, because each silent one costs a timeout.
Async<Result<ReapGeneration>> Reaper::AskGeneration(PartitionId partition, NodeId* answered) {
  for (;;) {
    std::vector<NodeId> members = shard_->topology().MemberIds();
    std::erase(members, shard_->self);
    if (const auto last = std::ranges::find(members, *answered); last != members.end()) {
      std::iter_swap(members.begin(), last);
    }
    for (const NodeId member : members) {
      SharedBytes body = Encode({ReapRound::Phase::kCheck, {partition, shard_->topology().LargestN()}, 0, {}, 0});
      const auto state =
          co_await shard_->peers.Call<peer::ReapState>(member, std::move(body), shard_->ReplicaDeadline());
      if (state) {
        const Status observed = co_await shard_->hybrid_clock.ObserveDurably(state->clock());
        // Ignored if it is too far in the future: a node with such a clock completes no round.
        if (!observed && observed.error().code != Errc::kInvalidArgument) co_return Fail(observed.error());
        const Status noted = co_await shard_->generations.RaiseProofs(partition, ProofsOf(state->proofs()));
        if (!noted) co_return Fail(noted.error());
        *answered = member;
        co_return state->reap_generation();
      }
      // No member reaps while one runs a release without reaping.
      if (!state && state.error().code == Errc::kUnsupported) co_return 0;
    }
    if (shard_->removed() || shard_->rolled_back) co_return Fail(shard_->WhyNotServing());
    co_await shard_->env.Sleep(kAskAgain);
  }
}

// ---- Leading rounds

void Reaper::Start() {
  if (IsOn(*shard_->config)) job_.Wake(DrawPause());
}

Duration Reaper::DrawPause() {
  const Duration interval = shard_->config->reap_interval;
  return interval / 2 + Duration(shard_->env.random->rng().Between(0, interval.count()));
}

Async<Result<Duration>> Reaper::Turn() {
  co_await ReapAll();
  co_return shard_->serving ? DrawPause() : Job::kUntilWoken;
}

bool Reaper::MayBegin() const {
  const Topology& topology = shard_->topology();
  const std::vector<NodeId> members = topology.MemberIds();
  return IsOn(*shard_->config) && shard_->serving && topology.pending.empty() && topology.change_since == 0 &&
         std::all_of(members.begin(), members.end(), [&](NodeId node) { return shard_->IsUp(node); });
}

Async<> Reaper::ReapAll() {
  const uint32_t partitions = shard_->topology().partitions;
  if (std::exchange(quiet_at_, shard_->topology().version) != shard_->topology().version) quiet_.clear();
  // Continues where the last search stopped, so that all partitions get their turn.
  for (uint32_t searched = 0; searched < partitions; ++searched, next_ = (next_ + 1) % partitions) {
    const PartitionId partition = next_;
    if (shard_->ShardOf(partition) != shard_->env.link->self()) continue;
    for (const uint32_t n_val : NsInUse(shard_->topology())) {
      if (quiet_.contains({partition, n_val})) continue;
      const bool may = MayBegin();
      shard_->metrics->reap_stopped.Set(may ? 0 : 1);
      if (!may) co_return;
      const bool leads = shard_->OwnersOf(partition, n_val).front() == shard_->self;
      if (leads) co_await ReapTree({partition, n_val});
    }
  }
}

Async<> Reaper::ReapTree(ReplicaRange tree) {
  quiet_.insert(tree);
  Bytes begin = std::exchange(go_on_[tree], {});
  bool all = begin.empty();
  if (all) begin = LeafKeyRange(tree.partition, shard_->topology().partitions, 0, kTreeLeaves - 1).begin;
  for (bool more = true; more;) {
    Result<Found> found = co_await Find(tree, begin);
    if (!found) {
      quiet_.erase(tree);
      co_return;
    }
    all = all && !found->young;
    more = found->next.has_value();
    if (more) begin = std::move(*found->next);
    // Two steps push the tombstones out of the slots. Otherwise the owners keep these tombstones.
    if (found->consistent && co_await groups_->Settle(tree)) static_cast<void>(co_await groups_->Settle(tree));
    if (found->items.empty() || co_await RunRound(tree, std::move(found->items))) continue;
    // The obstacle may persist: the next search continues after this page.
    if (more) go_on_[tree] = begin;
    more = all = false;
  }
  if (!all) quiet_.erase(tree);
}

Async<Result<Reaper::Found>> Reaper::Find(ReplicaRange tree, Bytes begin) {
  const KeyRange range = LeafKeyRange(tree.partition, shard_->topology().partitions, 0, kTreeLeaves - 1);
  const Duration age = shard_->config->reap_age_min;
  const WallMicros now = shard_->CorrectedWallTime();
  const ReapLimits old{shard_->config->reap_vclock_entries_max, now - age.count(), now};
  const ReapLimits any{old.vclock_entries_max, std::numeric_limits<WallMicros>::max()};
  Found found;
  RangeScan scan(shard_->env.storage, ColumnFamily::kObjects, shard_->topology().partitions,
                 {std::move(begin), range.end});
  // A round asks all members, however few objects it removes. So it takes more than those of one page.
  uint64_t to_reap = 0;  // Bytes.
  const auto keys = [&found] { return found.items.objects.size() + found.items.vectors.size(); };
  while (!scan.at_end() && keys() < kFindItems / 2 && to_reap < kRoundBytes) {
    const auto page = co_await scan.Next(kFindItems - keys(), kFindBytes);
    if (!page) co_return Fail(page.error());
    for (const KeyValue& item : *page) {
      const Result<ObjectKey> key = ParseStorageKey(item.key);
      if (!key || shard_->NOf(*key) != tree.n_val || groups_->IsNeededReceipt(*key)) continue;
      if (const Lead lead = lead_of(key->type); lead != Lead::kThisSite) {
        found.young |= lead != Lead::kOtherSite;
        continue;
      }
      // Corrupt objects are left to anti-entropy.
      if (MergeMethodOf(item.value) == MergeMethod::kByContent) {
        if (!HasValue(item.value)) found.items.objects.push_back({item.key, DigestOf(item.value), false});
        continue;
      }
      const Result<Object> object = DecodeToReap(*shard_, *key, item.value);
      if (!object || !IsWorthReaping(*object, any)) continue;
      if (!IsWorthReaping(*object, old)) {
        found.young = true;
        continue;
      }
      found.consistent |= groups_->Has(key->type);
      to_reap += item.key.size() + item.value.size();
      if (!object->deleted()) {
        found.items.vectors.push_back({item.key, DeadEntriesOf(*object)});
        continue;
      }
      // The clock may have restarted without having seen this timestamp. A tombstone from the future must stay, because
      // the next write would be older.
      if (!shard_->hybrid_clock.Observe(TimeOfDeletion(*key, *object, now))) {
        found.young = true;
        continue;
      }
      found.items.objects.push_back({item.key, DigestOf(item.value), false});
    }
    co_await throttle_.Spend(BytesOf(*page));
  }
  if (!scan.at_end()) found.next = scan.next_begin();
  co_return found;
}

Async<bool> Reaper::RunRound(ReplicaRange tree, ReapItems items) {
  if (!MayBegin()) co_return false;
  std::map<std::string, ReapItems> shared;
  if (!shard_->sites().name.empty()) shared = items.ByType();
  std::erase_if(shared, [this](const auto& type) { return shard_->sites().SharingOf(type.first) == nullptr; });
  for (auto& [type, some] : shared) {
    items.RemoveType(type);
    SharedRange range{tree.partition, type};
    // Another site does not keep the search from the items of other types.
    if (!co_await reap_at_all_sites(std::move(range), std::move(some))) quiet_.erase(tree);
  }
  if (items.empty()) co_return true;
  co_return !(co_await RunStep(tree, std::move(items), SiteStep())).items.empty();
}

Async<Reaper::Passed> Reaper::RunStep(ReplicaRange tree, ReapItems items, SiteStep step) {
  if (!MayBegin()) co_return Passed();
  uint64_t proof = shard_->CorrectedWallTime();
  ReapRound round(shard_->topology().MemberIds(), shard_->OwnersOf(tree.partition, tree.n_val), items.size(),
                  shard_->topology().version);
  while (round.phase() != ReapRound::Phase::kOver) {
    if (step.only_proves && round.reaped()) co_return Passed{round.items(), proof};
    ReapRequest request{round.phase(), tree, round.target(), {}, shard_->hybrid_clock.last()};
    const bool seals = request.phase == ReapRound::Phase::kSeal;
    for (const auto& [site, of_site] : step.proofs)
      request.proofs[site] = {seals && step.only_proves ? proof : 0, of_site.needed};
    if (request.phase != ReapRound::Phase::kRaise && !seals) {
      request.items = items.At(round.items());
    }
    const std::vector<NodeId> asked = round.asked();
    std::vector<Async<Result<ReapAnswer>>> calls;
    for (const NodeId node : asked) {
      ReapRequest part = request;
      if (!round.IsOwner(node)) part.items = {};
      calls.push_back(Ask(node, std::move(part)));
    }
    std::vector<Result<ReapAnswer>> answers = co_await AwaitAll(shard_->env.scope, std::move(calls));
    for (size_t i = 0; i < asked.size(); ++i) {
      if (answers[i] && !seals && !HasProofs(*answers[i], step.proofs, &proof)) continue;
      if (answers[i]) round.OnAnswer(asked[i], std::move(*answers[i]));
    }
    round.EndPhase();
  }
  (round.reaped() ? shard_->metrics->reap_rounds : shard_->metrics->reap_rounds_abandoned).Add();
  if (round.reaped()) {
    const ReapItems reaped = items.At(round.items());
    shard_->env.log.Info("reaped partition={} n={} objects={} vectors_cut={} reap_generation={}", tree.partition,
                         tree.n_val, reaped.objects.size(), reaped.vectors.size(), round.target());
  } else {
    shard_->env.log.Debug("reap_abandoned partition={} n={} reason={}", tree.partition, tree.n_val, round.why());
  }
  co_return round.reaped() ? Passed{round.items()} : Passed();
}

Async<Result<ReapAnswer>> Reaper::Ask(NodeId node, ReapRequest request) {
  if (node == shard_->self) co_return co_await participant_.Answer(std::move(request));
  const auto state =
      co_await shard_->peers.Call<peer::ReapState>(node, Encode(request), shard_->Now() + shard_->config->reap_timeout);
  if (!state) co_return Fail(state.error());
  co_return AnswerOf(*state, request.items.objects.size(), request.items.entries());
}

SharedBytes Reaper::Encode(const ReapRequest& request) const {
  switch (request.phase) {
    case ReapRound::Phase::kRaise:
    case ReapRound::Phase::kSeal: return ReapRaiseBody(*shard_, request.tree, request.generation, request.proofs);
    case ReapRound::Phase::kRemove: {
      peer::ReapRemove remove;
      ToProto(*shard_, request.tree, remove.mutable_range());
      remove.set_reap_generation(request.generation);
      ToProto(request.items, remove.mutable_keys(), remove.mutable_vectors());
      return RequestBody(std::move(remove));
    }
    default: {
      peer::ReapCheck check;
      ToProto(*shard_, request.tree, check.mutable_range());
      ToProto(request.items, check.mutable_keys(), check.mutable_vectors());
      check.set_clock(request.clock);
      ToProto(request.proofs, check.mutable_proofs());
      return RequestBody(std::move(check));
    }
  }
}

}  // namespace dynamo
