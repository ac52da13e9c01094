#include "node/service/quorum/reads.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "common/base/backoff.h"
#include "node/core/replication/local_state.h"
#include "node/core/values/encoded_value.h"
#include "node/service/quorum/quorum_errors.h"
#include "node/service/records/key_properties.h"

namespace dynamo {
namespace {

// The requirement that the planned nodes cannot meet.
std::optional<QuorumShortfall> ShortfallOfPlan(const GetPlan& plan) {
  using Which = QuorumShortfall::Which;
  const std::vector<ReplicaTarget>& targets = plan.replicas.plan.targets;
  const auto nodes = static_cast<uint32_t>(targets.size());
  const auto owners = static_cast<uint32_t>(std::ranges::count(targets, NodeId{}, &ReplicaTarget::fallback_for));
  if (nodes < plan.quorum.r) return QuorumShortfall{Which::kR, plan.quorum.r, nodes};
  if (nodes < plan.quorum.node_confirms) return QuorumShortfall{Which::kNodeConfirms, plan.quorum.node_confirms, nodes};
  if (owners < plan.quorum.pr) return QuorumShortfall{Which::kPR, plan.quorum.pr, owners};
  return std::nullopt;
}

// Owners with full disks miss the writes that another owner and a fallback acknowledge. Once they have space they agree
// on the old value until their hints arrive, so a read that they could answer alone waits for one owner more.
uint32_t OwnersAwaited(const ShardContext& shard, const GetPlan& plan) {
  const std::set<NodeId>& lately = shard.view()->had_full_disks;
  if (lately.size() < 2) return 0;
  const auto was_full = [&](const ReplicaTarget& target) {
    return !target.fallback_for && lately.contains(target.node);
  };
  const auto behind = static_cast<uint32_t>(std::ranges::count_if(plan.replicas.plan.targets, was_full));
  return behind >= std::max(plan.quorum.r, 2U) ? behind + 1 : 0;
}

Result<GetPlan> PlanRead(ShardContext& shard, const KeyPtr& key, const BucketProperties& properties,
                         const ReadOptions& options, TimePoint deadline) {
  const Result<uint32_t> asked = NForRead(options, properties);
  if (!asked) return Fail(asked.error());
  // A request that lowers N gets that N, any other the N that the partition has now.
  const PreferenceList& list =
      shard.PreferenceListOf(key->partition, *asked < properties.n_val ? *asked : shard.NOf(key->key));
  Result<ResolvedRead> read = ResolveRead(options, properties, static_cast<uint32_t>(list.owners.size()));
  if (!read) return Fail(std::move(read.error()));
  // A fallback has only single operations of such a value.
  if (MergesByContent(properties)) read->quorum.pr = std::max(read->quorum.pr, 1U);
  GetPlan plan{key,
               read->quorum,
               read->notfound_ok,
               read->basic_quorum,
               deadline,
               ChooseReplicas(shard, list, read->sloppy, {})};
  // A fallback does not get the changes of a large value, and keeps the last state in which that was small.
  const bool owner_is_up = std::ranges::count(plan.replicas.plan.targets, NodeId{}, &ReplicaTarget::fallback_for) > 0;
  if (owner_is_up && MayBePatched(key->key)) plan.quorum.pr = std::max(plan.quorum.pr, 1U);
  if (MayBePatched(key->key)) plan.owners_awaited = OwnersAwaited(shard, plan);
  if (const auto shortfall = ShortfallOfPlan(plan)) return Fail(QuorumOutOfReach(*shortfall, plan.quorum.n, key->key));
  return plan;
}

// For comparisons with this node's own state. If this node refuses writes, that state alone proves nothing.
Result<GetPlan> PlanComparison(LocalShard* shard, const KeyPtr& key, const BucketProperties& properties,
                               TimePoint deadline) {
  Result<GetPlan> plan = PlanRead(*shard, key, properties, {}, deadline);
  if (!plan || !shard->store.read_only()) return plan;
  const auto owners = std::ranges::count(plan->replicas.plan.targets, NodeId{}, &ReplicaTarget::fallback_for);
  if (owners > 1) plan->quorum.r = std::max(plan->quorum.r, 2U);
  return plan;
}

bool IsAtOwner(const GetPlan& plan) { return plan.replicas.self && !plan.replicas.self_is_fallback_for; }

bool OwnCopyCounts(const LocalShard& shard, const GetPlan& plan) {
  return IsAtOwner(plan) && !shard.rolled_back && !shard.lost_objects.MayBeIn(plan.key->partition);
}

// The other owners whose equal copies complete the read. nullopt: the read has to ask all replicas.
std::optional<std::vector<NodeId>> OtherOwnersToAsk(LocalShard* shard, const GetPlan& plan) {
  if (plan.deadline < shard->ReplicaDeadline() || plan.owners_awaited != 0) return std::nullopt;
  const uint32_t needed = std::max({plan.quorum.r, plan.quorum.pr, plan.quorum.node_confirms, 1U});
  return shard->read_batches.Choose(plan.replicas.plan.targets, IsAtOwner(plan) ? needed - 1 : needed);
}

// Whether this node and enough other owners for the read have the object with this digest.
Async<bool> OwnersHave(LocalShard* shard, const GetPlan* plan, Hash128 digest) {
  const std::optional<std::vector<NodeId>> others =
      OwnCopyCounts(*shard, *plan) ? OtherOwnersToAsk(shard, *plan) : std::nullopt;
  if (!others || others->empty()) co_return others.has_value();
  const std::optional<OwnerCopy> copy = co_await shard->read_batches.Read(plan->key, &*others, /*bytes_max=*/0);
  co_return copy.has_value() && copy->digest == digest;
}

// Whether the owners that a read has not asked are compared afterwards. Otherwise reads of a single owner would never
// repair it, and owners that have lost an object would confirm each other's "not found".
bool ComparesTheRest(LocalShard* shard, const OwnerCopy& copy, size_t owners_asked) {
  constexpr uint64_t kSingleReadsPerComparison = 16;
  if (copy.object == nullptr) return true;
  // No limit of the client's request covers the memory of a later read.
  if (owners_asked != 1 || copy.object->size() > kCopyBytesMax) return false;
  return shard->env.random->rng().Below(kSingleReadsPerComparison) == 0 || !HasValue(*copy.object);
}

// A full read repairs the replicas, unless the owners beside `asked` have the digest, too.
Async<> CompareTheRest(LocalShard* shard, GetPlan plan, std::vector<NodeId> asked, Hash128 digest) {
  std::vector<NodeId> rest;
  for (const ReplicaTarget& target : plan.replicas.plan.targets) {
    if (!target.fallback_for && std::ranges::count(asked, target.node) == 0) rest.push_back(target.node);
  }
  if (rest.empty()) co_return;
  const TimePoint late = shard->Now() + shard->config->hedge_after_min;
  const std::optional<OwnerCopy> copy = co_await shard->read_batches.Read(plan.key, &rest, /*bytes_max=*/0);
  // Full reads would pile up behind an owner that hangs, since no client waits for them.
  if (copy ? copy->digest == digest : shard->Now() >= late) co_return;
  plan.only_repairs = true;
  shard->metrics->full_reads.Add();
  static_cast<void>(co_await GetOperation::Execute(shard, std::move(plan)));
}

// The object, if as many owners as the read needs have the same.
Async<std::optional<ReadState>> ReadEqualOwners(LocalShard* shard, const GetPlan* plan) {
  const bool at_owner = IsAtOwner(*plan);
  // This node knows that its state may be outdated, or that an owner has missed a write.
  if (at_owner ? plan->quorum.r == 1 && shard->store.read_only() : shard->hints.Has(plan->key->position))
    co_return std::nullopt;
  std::optional<std::vector<NodeId>> owners = OtherOwnersToAsk(shard, *plan);
  if (!owners) co_return std::nullopt;
  if (at_owner) owners->push_back(shard->self);
  const ReadLimits& limits = plan->limits;
  const size_t sent_max = limits.bytes_max == 0 ? kCopyBytesMax : std::min(limits.bytes_max, kCopyBytesMax);
  const size_t own_max = limits.also_own ? limits.bytes_max : SIZE_MAX;
  const auto copy = co_await shard->read_batches.Read(plan->key, &*owners, at_owner ? own_max : sent_max);
  if (!copy) co_return std::nullopt;
  if (copy->object == nullptr && !plan->notfound_ok) co_return std::nullopt;
  if (copy->object != nullptr && limits.unless_large && HasLargeSiblings(*copy->object)) co_return std::nullopt;
  if (ComparesTheRest(shard, *copy, owners->size()))
    shard->env.scope->Spawn(CompareTheRest(shard, *plan, *owners, copy->digest));
  co_return ReadState{copy->object == nullptr ? Bytes() : *copy->object, {shard->self, *std::move(owners)}};
}

// What other owners answer about a large value.
struct OwnersAsked {
  Event enough, all;
  size_t outstanding = 0;
  size_t missing = 0;       // Answers that the read still needs.
  std::vector<Bytes> seen;  // Of those that have counted, unless they have nothing.
};

// The version vectors of the other owners that answer first, as many as the read needs. nullopt: too few have one.
Async<std::optional<std::vector<Bytes>>> VectorsOfOthers(LocalShard* shard, const GetPlan* plan) {
  const auto asked =
      std::make_shared<OwnersAsked>(OwnersAsked{Event(*shard->env.scope), Event(*shard->env.scope), 0, 0, {}});
  asked->missing = std::max({plan->quorum.r, plan->quorum.pr, plan->quorum.node_confirms, 1U}) - 1;
  std::vector<NodeId> others;
  for (const ReplicaTarget& target : plan->replicas.plan.targets) {
    if (target.node != shard->self && !target.fallback_for) others.push_back(target.node);
  }
  if (others.size() < asked->missing) co_return std::nullopt;
  const bool awaits_all = plan->owners_awaited != 0 && !others.empty();
  if (asked->missing == 0 && !awaits_all) co_return std::vector<Bytes>();
  asked->outstanding = others.size();
  const auto on_answer = [asked, shard, awaits_all, partition = plan->key->partition,
                          notfound_ok = plan->notfound_ok](Result<peer::Response> response) {
    const Result<peer::ReplicaState> state = ResponseAs<peer::ReplicaState>(std::move(response));
    --asked->outstanding;
    // Two nodes with full disks miss the same writes.
    const bool counts = state && !state->may_have_lost() && !(state->read_only() && shard->store.read_only());
    if (counts && (asked->missing > 0 || awaits_all) && state->reap_generation() == shard->generations.Of(partition)) {
      const bool has_nothing = state->digest().empty() && state->authoritative() && notfound_ok;
      // An object without a vector has to be read, which an empty one brings about.
      if (!state->digest().empty()) asked->seen.push_back(state->seen());
      if (asked->missing > 0 && (!state->digest().empty() || has_nothing)) --asked->missing;
    }
    if (asked->missing == 0 || asked->outstanding < asked->missing) asked->enough.Set();
    if (asked->outstanding == 0) asked->all.Set();
  };
  const SharedBytes body = ReplicaGetBody(*shard, *plan->key, /*digest_only=*/true);
  // As in any read, a slow owner may take until the client's deadline if no other node is left to ask.
  const bool uses_client_deadline = plan->replicas.plan.fallbacks.empty();
  const TimePoint deadline = uses_client_deadline ? plan->deadline : std::min(plan->deadline, shard->ReplicaDeadline());
  for (const NodeId node : others) shard->peers.Call(node, body, deadline, on_answer);
  const TimePoint until = std::min(shard->ReplicaDeadline(), shard->Now() + (plan->deadline - shard->Now()) / 2);
  if (awaits_all) co_await WaitUntil(asked->all, *shard->env.clock, until);
  if (asked->missing > 0) co_await asked->enough.Wait();
  if (asked->missing > 0) co_return std::nullopt;
  co_return asked->seen;
}

// A change that another owner has may be on its way here, or to this node's disk. To wait for it costs less than to
// read all fields.
constexpr Duration kFirstWaitForPatch{500}, kLastWaitForPatch{32'000};

// Whether R replicas have nothing of it that is not here. While it is being changed, their digests differ.
Async<bool> HasAllOf(LocalShard* shard, const GetPlan* plan) {
  if (!OwnCopyCounts(*shard, *plan)) co_return false;
  const std::optional<std::vector<Bytes>> others = co_await VectorsOfOthers(shard, plan);
  if (!others || std::ranges::any_of(*others, &Bytes::empty)) co_return false;
  for (Backoff backoff(kFirstWaitForPatch, 2 * kLastWaitForPatch);;) {
    const Duration wait = backoff.Next();
    const std::optional<ObjectSummary> own = co_await shard->replica.ReadHeader(plan->key);
    if (!own || shard->rolled_back) co_return false;
    const auto covered = [&](const Bytes& theirs) { return CoversSeen(own->header.vclock, theirs); };
    if (std::ranges::all_of(*others, covered)) co_return true;
    if (wait > kLastWaitForPatch || shard->store.read_only()) co_return false;
    co_await shard->env.Sleep(wait);
  }
}

// kReadOnly: another owner has changes of a large value that this node lacks, and has no space for.
Async<Status> CheckSpaceToCatchUp(LocalShard* shard, KeyPtr key, BucketProperties properties, TimePoint deadline) {
  const Status space = co_await shard->store.CheckSpace();
  if (space || space.error().code != Errc::kReadOnly) co_return Status{};
  const Result<GetPlan> plan = PlanComparison(shard, key, properties, deadline);
  if (!plan) co_return Status{};
  const std::optional<std::vector<Bytes>> others = co_await VectorsOfOthers(shard, &*plan);
  const Result<Bytes> stored = co_await shard->replica.ReadForDigest(key);
  if (!others || !stored) co_return Status{};
  const Result<ObjectHeader> own = stored->empty() ? ObjectHeader{} : DecodeValueHeader(*stored);
  const auto has_more = [&own](const Bytes& theirs) { return !theirs.empty() && !CoversSeen(own->vclock, theirs); };
  co_return own&& std::ranges::any_of(*others, has_more) ? space : Status{};
}

}  // namespace

Result<ResolvedRead> ResolveRead(const ReadOptions& options, const BucketProperties& properties, uint32_t effective_n) {
  ResolvedRead read;
  read.quorum.n = std::max(effective_n, options.n_val.value_or(properties.n_val));
  read.quorum.r = Resolve(options.r, properties.r, effective_n);
  read.quorum.pr = Resolve(options.pr, properties.pr, effective_n);
  read.quorum.node_confirms = Resolve(options.node_confirms, properties.node_confirms, effective_n);
  if (Status valid = Validate(read.quorum); !valid) return Fail(std::move(valid.error()));
  read.quorum.n = effective_n;
  read.notfound_ok = options.notfound_ok.value_or(properties.notfound_ok);
  read.basic_quorum = options.basic_quorum.value_or(properties.basic_quorum);
  read.sloppy = options.sloppy_quorum.value_or(properties.sloppy_quorum);
  return read;
}

Result<uint32_t> NForRead(const ReadOptions& options, const BucketProperties& properties) {
  const uint32_t n = options.n_val.value_or(properties.n_val);
  if (n == 0 || n > properties.n_val) return Fail(NotTheBucketsN(n));
  return n;
}

Async<bool> IsCurrent(LocalShard* shard, KeyPtr key, BucketProperties properties, TimePoint deadline) {
  const std::optional<ObjectSummary> own = co_await shard->replica.ReadHeader(key);
  if (!own || own->digest == Hash128{}) co_return false;
  const Result<GetPlan> plan = PlanComparison(shard, key, properties, deadline);
  if (!plan) co_return false;
  const TimePoint began = shard->Now();
  bool current = co_await OwnersHave(shard, &*plan, own->digest);
  if (!current && own->is_large_key()) current = co_await HasAllOf(shard, &*plan);
  if (current) shard->background_admission.RecordClientLatency(shard->Now() - began);
  co_return current;
}

Async<Result<CaughtUp>> CatchUpIfLarge(LocalShard* shard, KeyPtr key, BucketProperties properties, TimePoint deadline) {
  if (shard->store.read_only() && !MergesByContent(properties)) {
    const Status space = co_await CheckSpaceToCatchUp(shard, key, properties, deadline);
    if (!space) co_return Fail(space.error());
  }
  const std::optional<ObjectSummary> own = co_await shard->replica.ReadHeader(key);
  if (!own || !own->is_large_key() || !shard->IsOwner(shard->self, *key)) co_return CaughtUp::kNo;
  const Result<KeyLocks::Guard> turn = co_await shard->fetches.Acquire(key->position);
  if (!turn) co_return Fail(turn.error());
  // Another request may have fetched it meanwhile.
  if (shard->Now() < deadline && co_await IsCurrent(shard, key, properties, deadline)) co_return CaughtUp::kMerged;
  if (shard->Now() >= deadline) {
    co_return Fail(TimeoutBeforeWrite("this node could not catch up with the key's replicas"));
  }
  Result<MemoryQuota::Share> room = co_await shard->memory.fetches.Await(kDecodedFieldsFactor * own->bytes, deadline);
  if (!room) co_return Fail(room.error());
  ReapGeneration reap_generation = 0;
  // The key may have grown since this node had it.
  Result<ReadState> found = co_await WithRoom(&shard->memory.fetches, &*room, deadline, [&] {
    reap_generation = shard->generations.Of(key->partition);
    const size_t bytes = room->bytes() / kDecodedFieldsFactor;
    return ReadWithin(shard, key, properties, {}, deadline, {.bytes_max = bytes + bytes / 2}, kDecodedFieldsFactor);
  });
  if (!found) co_return Fail(std::move(found.error()));
  if (found->joined.empty() || !shard->IsOwner(shard->self, *key)) co_return CaughtUp::kNo;
  const auto merged = co_await shard->replica.Merge(key, std::move(found->joined), reap_generation, /*sync=*/false);
  co_return merged ? CaughtUp::kMerged : CaughtUp::kNo;
}

Async<Result<CaughtUp>> CatchUp(LocalShard* shard, KeyPtr key, BucketProperties properties, TimePoint deadline,
                                std::function<Async<Result<ReadState>>()> read) {
  if (co_await IsCurrent(shard, key, properties, deadline)) co_return CaughtUp::kWasCurrent;
  Result<CaughtUp> large = co_await CatchUpIfLarge(shard, key, properties, deadline);
  if (large != CaughtUp::kNo) co_return large;
  for (;;) {
    const ReapGeneration reap_generation = shard->generations.Of(key->partition);
    auto reading = read ? read() : ReadReplicas(shard, key, properties, {}, deadline);
    Result<ReadState> found = co_await std::move(reading);
    if (!found) co_return Fail(std::move(found.error()));
    // A node that no longer owns the key does not coordinate the update either.
    if (found->joined.empty() || !shard->IsOwner(shard->self, *key)) co_return CaughtUp::kMerged;
    const auto merged = co_await shard->replica.Merge(key, std::move(found->joined), reap_generation, /*sync=*/false);
    if (merged) co_return CaughtUp::kMerged;
    if (merged.error().code == Errc::kCorrupt) co_return Fail(OwnStateUnreadable(merged.error()));
    // Tombstones were removed since the read, which may have found one: read again.
    if (merged.error().code != Errc::kConflict) co_return Fail(merged.error());
    // A read from memory with R=1 does not suspend: without this wait the shard would never do anything else.
    const Status raised = co_await shard->generations.FinishRaising(key->partition);
    if (!raised) co_return Fail(raised.error());
  }
}

Async<Result<ReadState>> ReadReplicas(LocalShard* shard, KeyPtr key, BucketProperties properties, ReadOptions options,
                                      TimePoint deadline, ReadLimits limits) {
  Result<GetPlan> plan = PlanRead(*shard, key, properties, options, deadline);
  while (!plan && plan.error().code == Errc::kQuorumUnmet && co_await shard->WaitForLateMembers(deadline))
    plan = PlanRead(*shard, key, properties, options, deadline);
  if (!plan) co_return Fail(std::move(plan.error()));
  plan->limits = limits;
  plan->limits.unless_large &= !IsAtOwner(*plan) || shard->store.read_only();
  const TimePoint began = shard->Now();
  Result<ReadState> state;
  // The replicas of a busy counter or set seldom have equal digests.
  std::optional<ReadState> equal;
  if (!MergesByContent(properties)) equal = co_await ReadEqualOwners(shard, &*plan);
  if (equal) {
    state = *std::move(equal);
  } else {
    state = co_await GetOperation::Execute(shard, std::move(*plan));
    // The caller repeats a read whose object was withheld.
    if (!state || state->withheld_bytes == 0) shard->metrics->full_reads.Add();
  }
  shard->background_admission.RecordClientLatency(shard->Now() - began);
  co_return state;
}

Async<Result<ReadState>> ReadWithin(LocalShard* shard, KeyPtr key, BucketProperties properties, ReadOptions options,
                                    TimePoint deadline, ReadLimits limits, size_t factor, MemoryQuota::Share /*held*/) {
  Result<ReadState> state = co_await ReadReplicas(shard, std::move(key), properties, options, deadline, limits);
  const size_t bytes = state && !state->large_at ? state->withheld_bytes : 0;
  if (bytes == 0) co_return state;
  if (options.bytes_max != 0 && bytes > options.bytes_max)
    co_return Fail(Errc::kTooLarge,
                   fmt::format("the object has {} bytes; this read takes {}", bytes, options.bytes_max));
  co_return Fail(NeedsRoomError(factor * bytes));
}

Async<Result<ReadState>> ReadInRoom(LocalShard* shard, KeyPtr key, BucketProperties properties, ReadOptions options,
                                    TimePoint deadline, MemoryQuota::Share* share) {
  const size_t factor = MergesByContent(properties) ? kDecodedFieldsFactor : 1;
  *share = shard->memory.values.TakeGuess();
  return WithRoom(&shard->memory.values, share, deadline, [=, key = std::move(key), is_guess = true]() mutable {
    const size_t value_bytes = share->bytes() / factor;
    // A value that grows a little meanwhile needs no further read.
    const size_t bytes = std::exchange(is_guess, false) ? value_bytes : share->bytes() + value_bytes / 2;
    const size_t bytes_max = options.bytes_max == 0 ? bytes : std::min<size_t>(bytes, options.bytes_max);
    return ReadWithin(shard, key, properties, options, deadline, {.bytes_max = bytes_max, .also_own = true}, factor);
  });
}

}  // namespace dynamo
