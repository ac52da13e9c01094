#include "node/service/reap/reaper.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "node/core/reap/prune.h"
#include "node/core/values/encoded_value.h"
#include "node/env/async/task_group.h"
#include "node/protocol/reap_messages.h"
#include "node/service/base/range_scan.h"
#include "node/service/base/sorted_reads.h"
#include "node/service/journal/reap_list.h"
#include "node/service/records/key_properties.h"

namespace dynamo {
namespace {

constexpr Duration kAskAgain{200'000};
constexpr size_t kFindItems = 1024;
constexpr size_t kRoundBytes = 4u << 20;  // Of objects: each owner reads them three times.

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
    }
    if (shard_->removed() || shard_->rolled_back) co_return Fail(shard_->WhyNotServing());
    co_await shard_->env.Sleep(kAskAgain);
  }
}

// ---- Leading rounds

void Reaper::Start() {
  if (shard_->config->reaps()) job_.Wake(DrawPause());
}

Duration Reaper::DrawPause() {
  const Duration interval = shard_->config->reap_interval;
  return interval / 2 + Duration(shard_->env.random->rng().Between(0, interval.count()));
}

Async<Result<Duration>> Reaper::Turn() {
  co_await ReapAll();
  int64_t listed = 0;
  for (PartitionId partition = 0; partition < shard_->topology().partitions; ++partition)
    listed += static_cast<int64_t>(shard_->journal.StateOf(partition).listed);
  shard_->metrics->reap_listed.Add(listed - std::exchange(listed_, listed));
  co_return shard_->serving ? DrawPause() : Job::kUntilWoken;
}

bool Reaper::MayBegin() const {
  const Topology& topology = shard_->topology();
  const std::vector<NodeId> members = topology.MemberIds();
  return shard_->config->reaps() && shard_->serving && topology.pending.empty() && topology.change_since == 0 &&
         std::all_of(members.begin(), members.end(), [&](NodeId node) { return shard_->TakesWrites(node); });
}

bool Reaper::Leads(PartitionId partition) {
  return shard_->OwnersOf(partition, shard_->topology().LargestN()).front() == shard_->self;
}

Async<> Reaper::ReapAll() {
  const uint32_t partitions = shard_->topology().partitions;
  // Continues where the last search stopped, so that all partitions get their turn.
  for (uint32_t searched = 0, first = next_; searched < partitions; ++searched) {
    const PartitionId partition = (first + searched) % partitions;
    if (shard_->ShardOf(partition) != shard_->env.link->self()) continue;
    const bool may = MayBegin();
    shard_->metrics->reap_stopped.Set(may ? 0 : 1);
    // The metric also counts what waits for a member that is down.
    if (shard_->serving && shard_->topology().change_since == 0) co_await CompleteLists(partition);
    if (!may) continue;
    next_ = (partition + 1) % partitions;
    if (shard_->journal.StateOf(partition).listed == 0 && !shard_->journal.HasOpenList(partition)) continue;
    if (!co_await shard_->journal.Close(partition)) continue;
    for (const Reapable list : {Reapable::kNow, Reapable::kWhenOld}) co_await ReapListed(partition, list);
    co_await RecountIfEmpty(partition);
  }
}

Async<> Reaper::RecountIfEmpty(PartitionId partition) {
  Journal& journal = shard_->journal;
  const uint64_t last_listed = journal.StateOf(partition).last_listed;
  if (journal.StateOf(partition).listed == 0 || !co_await journal.Close(partition)) co_return;
  for (const Reapable list : {Reapable::kNow, Reapable::kWhenOld}) {
    const auto first = co_await shard_->env.storage->Scan(ColumnFamily::kNames,
                                                          ReapListKey(partition, list, read_to_[{partition, list}]),
                                                          ReapListKey(partition, list, last_listed + 1), 1, 1);
    if (!first || !first->empty()) co_return;
  }
  if (journal.StateOf(partition).last_listed == last_listed) journal.Change(partition).listed = 0;
}

uint64_t Reaper::Settings() const {
  return shard_->config->reap_vclock_entries_max ^ ServiceConfig().reap_vclock_entries_max;
}

void Reaper::OnTombstoneBesideValue(PartitionId partition) {
  const std::optional<uint64_t> listed_for = shard_->journal.StateOf(partition).listed_for;
  if (!listed_for || listed_for == SettingsWithAllowMult()) return;
  shard_->journal.Change(partition).listed_for =
      listed_for == Settings() ? std::optional(SettingsWithAllowMult()) : std::nullopt;
}

Async<> Reaper::CompleteLists(PartitionId partition) {
  Journal& journal = shard_->journal;
  const Span whole = SpanOfLeaves(partition, shard_->topology().partitions);
  const std::optional<uint64_t> listed_for = journal.StateOf(partition).listed_for;
  if (listed_for != Settings() && listed_for != SettingsWithAllowMult()) {
    if (listed_for) journal.Change(partition).listed_for.reset();
    // What only another owner has reaches the first one by anti-entropy.
    if (Leads(partition) && co_await ListStored(partition, whole)) journal.Change(partition).listed_for = Settings();
  }
  // The receipt of a member becomes reapable without a write, and the topology may have forgotten that member already.
  const TopologyVersion version = shard_->topology().version;
  const uint64_t stamp = (uint64_t{version.generation} << 40) + version.epoch;
  if (!shard_->topology().HasConsistentTypes() || journal.StateOf(partition).receipts_listed_at == stamp) co_return;
  const Span receipts{whole.first, whole.first | (UINT64_MAX >> (8 * kPositionInKeyBytes))};
  if (co_await ListStored(partition, receipts)) journal.Change(partition).receipts_listed_at = stamp;
}

Async<bool> Reaper::ListStored(PartitionId partition, Span span) {
  RangeScan scan(shard_->env.storage, ColumnFamily::kObjects, shard_->topology().partitions, KeyRangeOf(span));
  const uint64_t origin = shard_->journal.StateOf(partition).origin;
  while (!scan.at_end()) {
    const auto page = co_await scan.Next(kFindItems, shard_->config->background_page_bytes);
    if (!page) co_return false;
    for (const KeyValue& item : *page) {
      const Result<KeyPtr> key = PlaceStorageKey(item.key, shard_->topology());
      if (key && ReapableOf(*shard_, (*key)->key, item.value) != Reapable::kNo)
        shard_->journal.List(**key, Reapable::kNow);
    }
    if (shard_->journal.HasOpenList(partition) && !co_await shard_->journal.Close(partition)) co_return false;
    co_await throttle_.Spend(BytesOf(*page));
  }
  // A bulk load begins a new journal.
  co_return scan.unreadable() == 0 && origin == shard_->journal.StateOf(partition).origin;
}

Async<> Reaper::ReapListed(PartitionId partition, Reapable list) {
  // The other owners mostly find that the first one has removed their keys by then.
  const Duration delay = (list == Reapable::kWhenOld ? shard_->config->reap_age_min : Duration(0)) +
                         (Leads(partition) ? Duration(0) : 2 * shard_->config->reap_interval);
  const uint64_t now = std::max(shard_->journal.Now(), shard_->journal.StateOf(partition).last_listed);
  uint64_t& from = read_to_[{partition, list}];
  ReapList pages(shard_, &shard_->journal, partition, list, from, now - std::min<uint64_t>(now, delay.count()));
  for (bool goes_on = true; goes_on;) {
    const Result<std::vector<KeyPtr>> keys = co_await pages.Next();
    if (!keys || keys->empty()) co_return;
    co_await throttle_.Spend(pages.bytes());
    std::map<uint32_t, std::vector<KeyPtr>> by_n;
    for (const KeyPtr& key : *keys) by_n[shard_->NOf(key->key)].push_back(key);
    for (auto& [n_val, some] : by_n) {
      if (!co_await ReapKeys({partition, n_val}, std::move(some))) goes_on = false;
    }
    if (!co_await pages.Done()) co_return;
    from = pages.from();
  }
}

Async<bool> Reaper::ReapKeys(ReplicaRange tree, std::vector<KeyPtr> keys) {
  std::span<const KeyPtr> left = keys;
  bool works = true;
  while (works && !left.empty()) {
    Result<Found> found = co_await Find(&left);
    if (!found) break;
    if (found->keys.empty()) continue;
    if (Leads(tree.partition)) {
      // Two steps push the tombstones out of the slots. Otherwise the owners keep these tombstones.
      if (found->consistent && co_await groups_->Settle(tree)) static_cast<void>(co_await groups_->Settle(tree));
      works = co_await RunRound(tree, std::move(found->items));
      // A round leaves out the objects in which owners differ.
      for (std::span<const KeyPtr> asked = found->keys; !asked.empty();) {
        const Result<Found> stays = co_await Find(&asked);
        for (const KeyPtr& key : stays ? std::span(stays->keys) : std::exchange(asked, {}))
          KeepListed(*key, Reapable::kNow);
      }
    } else {
      for (const KeyPtr& key : found->keys) KeepListed(*key, Reapable::kNow);
    }
  }
  for (const KeyPtr& key : left) shard_->journal.List(*key, Reapable::kNow);
  co_return works&& left.empty();
}

void Reaper::KeepListed(const PlacedKey& key, Reapable list) {
  shard_->journal.NoteAgain(key);
  shard_->journal.List(key, list);
}

Async<Result<Reaper::Found>> Reaper::Find(std::span<const KeyPtr>* keys) {
  std::vector<Bytes> names;
  for (const KeyPtr& key : keys->first(std::min(keys->size(), kFindItems))) names.push_back(key->storage_key);
  const auto values = co_await ReadSome(shard_->objects.many(), std::move(names), kRoundBytes);
  if (!values) co_return Fail(values.error());
  Found found;
  uint64_t bytes = 0;
  for (const ReadValue& value : *values) {
    const KeyPtr& key = keys->front();
    *keys = keys->subspan(1);
    // Damaged objects are left to anti-entropy.
    if (!value || (*value && !DecodeValueHeader(**value))) {
      shard_->journal.List(*key, Reapable::kWhenOld);
    } else if (*value) {
      bytes += key->storage_key.size() + (*value)->size();
      Examine(key, **value, &found);
    }
  }
  co_await throttle_.Spend(bytes);
  co_return found;
}

void Reaper::Examine(const KeyPtr& key, const Bytes& stored, Found* found) {
  if (groups_->IsNeededReceipt(key->key)) return;
  const bool by_content = MergeMethodOf(stored) == MergeMethod::kByContent;
  const Result<Object> object = by_content ? Object() : DecodeToReap(*shard_, key->key, stored);
  const WallMicros now = shard_->CorrectedWallTime();
  const ReapLimits old{shard_->config->reap_vclock_entries_max, now - shard_->config->reap_age_min.count(), now};
  const ReapLimits any{old.vclock_entries_max, std::numeric_limits<WallMicros>::max()};
  if (object && !object->deleted() && std::ranges::any_of(object->siblings, &Sibling::tombstone))
    OnTombstoneBesideValue(key->partition);
  if (by_content ? HasValue(stored) : !object || !IsWorthReaping(*object, any)) return;
  // This node may own the key again before it has deleted its copy, and no write would list the key then.
  if (!shard_->IsOwner(shard_->self, *key)) return shard_->journal.List(*key, Reapable::kWhenOld);
  if (!by_content && !IsWorthReaping(*object, old)) return shard_->journal.List(*key, Reapable::kWhenOld);
  if (lead_of(key->key.type) != Lead::kThisSite) return KeepListed(*key, Reapable::kWhenOld);
  if (by_content || object->deleted()) {
    // The clock may have restarted without having seen this timestamp. A tombstone from the future must stay, because
    // the next write would be older.
    if (!by_content && !shard_->hybrid_clock.Observe(TimeOfDeletion(key->key, *object, now)))
      return shard_->journal.List(*key, Reapable::kWhenOld);
    found->items.objects.push_back({key->storage_key, DigestOf(stored), false});
  } else {
    found->items.vectors.push_back({key->storage_key, DeadEntriesOf(*object)});
  }
  found->keys.push_back(key);
  found->consistent |= groups_->Has(key->key.type);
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
    static_cast<void>(co_await reap_at_all_sites(std::move(range), std::move(some)));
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
