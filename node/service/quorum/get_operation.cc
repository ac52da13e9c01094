#include "node/service/quorum/get_operation.h"

#include <algorithm>
#include <utility>

#include "node/core/values/encoded_value.h"
#include "node/service/quorum/quorum_errors.h"
#include "node/service/quorum/read_repair.h"
#include "node/service/records/key_properties.h"

namespace dynamo {
namespace {

Result<ReplicaAnswer> AnswerOf(NodeId node, bool primary, bool whole, peer::Response& response) {
  if (!response.has_replica_state()) {
    return Fail(Errc::kInternal, "unexpected response from peer: expected replica_state");
  }
  peer::ReplicaState& state = *response.mutable_replica_state();
  ReplicaAnswer answer{node, primary, state.authoritative(), {}, {}};
  if (whole) {
    answer.digest = DigestOf(state.object());
    answer.object = std::move(*state.mutable_object());
  } else if (!state.digest().empty()) {
    ByteReader in(state.digest());
    answer.digest = in.Hash();
    if (!in.at_end()) return Fail(Errc::kCorrupt, "a replica's digest is malformed");
    answer.seen = std::move(*state.mutable_seen());
  }
  return answer;
}

Async<> LearnGeneration(ReapGenerations* generations, PartitionId partition, ReapGeneration reap_generation) {
  static_cast<void>(co_await generations->Raise(partition, reap_generation));
}

}  // namespace

GetOperation::GetOperation(LocalShard* shard, GetPlan plan)
    : shard_(shard),
      plan_(std::move(plan)),
      reconciler_(plan_.quorum, plan_.notfound_ok, plan_.basic_quorum),
      decided_(*shard->env.scope) {}

Async<Result<ReadState>> GetOperation::Execute(LocalShard* shard, GetPlan plan) {
  for (;;) {
    const auto op = std::make_shared<GetOperation>(shard, plan);
    op->Start();
    if (!op->decided_.is_set()) co_await WaitUntil(op->decided_, *shard->env.clock, plan.deadline);
    // Reaping ran between the reads of the replicas: joined, their objects could show a value beside the one that
    // superseded it.
    if (!op->IsFromBeforeReaping(op->reap_generation_)) co_return op->Finish();
  }
}

void GetOperation::Start() {
  reap_generation_ = shard_->generations.Of(plan_.key->partition);
  const auto own = plan_.replicas.self ? shard_->store.cache().Peek(plan_.key->position) : std::nullopt;
  if (own && WithholdsOwn(own->bytes)) return;
  std::vector<NodeId> owners;
  for (const ReplicaTarget& target : plan_.replicas.plan.targets) {
    asked_[target.node].fallback_for = target.fallback_for;
    reconciler_.OnAsked(target.node, !target.fallback_for);
    if (!target.fallback_for) owners.push_back(target.node);
  }
  const NodeId self = shard_->self;
  data_node_ = DataNode(owners);
  for (const ReplicaTarget& target : plan_.replicas.plan.targets) {
    if (target.node != self) AskReplica(target.node, target.node == data_node_ ? Ask::kFirst : Ask::kDigest);
  }
  if (plan_.replicas.self) AskSelf();
  Advance();
  if (decided_.is_set() || !data_node_ || asked_[data_node_].answered) return;
  // The requests that have room for such a value have read this disk before. A second copy would come no sooner, and
  // neither node has counted its memory.
  if (data_node_ == self && plan_.limits.bytes_max > kUnhedgedBytes) return;
  const TimePoint now = shard_->Now();
  ArmHedge(now + std::max(shard_->config->hedge_after_min, shard_->peers.latency().P95(data_node_, now)));
}

NodeId GetOperation::DataNode(const std::vector<NodeId>& owners) const {
  const PlanWithRole& replicas = plan_.replicas;
  // A fallback has only hints: the whole object comes from an owner.
  if (replicas.self && (!replicas.self_is_fallback_for || owners.empty())) return shard_->self;
  if (owners.empty()) return replicas.plan.targets.front().node;
  return shard_->peers.latency().Fastest(owners, shard_->Now());
}

void GetOperation::AskReplica(NodeId node, Ask ask) {
  SharedBytes& body = ask == Ask::kDigest ? digest_body_ : whole_body_;
  if (body == nullptr) body = ReplicaGetBody(*shard_, *plan_.key, ask == Ask::kDigest, plan_.limits);
  ++asked_[node].outstanding;
  ++outstanding_;
  if (ask == Ask::kFetch) ++fetching_;
  // If no other node is left to ask, a slow replica may take until the client's deadline.
  const bool uses_client_deadline = ask == Ask::kFirst || plan_.replicas.plan.fallbacks.empty();
  const size_t bytes = ask == Ask::kDigest ? 0 : asked_[node].bytes;
  const TimePoint replica_deadline = uses_client_deadline ? plan_.deadline : shard_->ReplicaDeadline(bytes);
  shard_->peers.Call(node, body, std::min(plan_.deadline, replica_deadline),
                     [op = shared_from_this(), node, ask](Result<peer::Response> response) {
                       op->OnReply(node, ask, std::move(response));
                     });
}

void GetOperation::AskSelf() {
  const NodeId self = shard_->self;
  asked_[self].read_only = shard_->store.read_only();
  asked_[self].may_have_lost = shard_->lost_objects.MayBeIn(plan_.key->partition);
  auto known = shard_->replica.TryRead(*plan_.key);
  if (!known) {
    ++asked_[self].outstanding;
    ++outstanding_;
    shard_->env.scope->Spawn(ReadSelf(shared_from_this()));
    return;
  }
  fetches_ = true;
  if (!*known) return OnFailure(self, Ask::kWhole, known->error().code);
  if (WithholdsOwn((*known)->size())) return;
  OnAnswer(self, true, {self, IsPrimary(self), IsPrimary(self), DigestOf(**known), std::move(**known)});
}

Async<> GetOperation::ReadSelf(std::shared_ptr<GetOperation> op) {
  // The requests that have no room for a large object yet share one read of it.
  if (op->plan_.limits.also_own && op->plan_.limits.bytes_max <= MemoryQuota::kSmallBytes) {
    const std::optional<ObjectSummary> own = co_await op->shard_->replica.ReadHeader(op->plan_.key);
    if (op->IsAbandoned() || (own && op->WithholdsOwn(own->bytes))) co_return;
    if (MergesByContent(*op->shard_, op->plan_.key->key)) {
      const Result<Bytes> head = co_await op->shard_->replica.ReadForDigest(op->plan_.key);
      if (op->IsAbandoned() || (head && op->WithholdsOwn(DigestStateOf(*head).bytes))) co_return;
    }
  }
  const auto undecided = [decided = &op->decided_] { return !decided->is_set(); };
  Result<Bytes> state = co_await op->shard_->replica.ReadInTurn(op->plan_.key, /*digest_only=*/false, undecided);
  if (op->IsAbandoned() || (state && op->WithholdsOwn(state->size()))) co_return;
  const NodeId self = op->shard_->self;
  --op->asked_[self].outstanding;
  --op->outstanding_;
  op->fetches_ = true;
  if (state) {
    const bool primary = op->IsPrimary(self);
    op->OnAnswer(self, true, {self, primary, primary, DigestOf(*state), std::move(*state)});
  } else {
    op->OnFailure(self, Ask::kWhole, state.error().code);
  }
  op->Advance();
}

bool GetOperation::WithholdsOwn(size_t bytes) {
  if (!plan_.limits.also_own || bytes <= plan_.limits.bytes_max || decided_.is_set()) return false;
  withheld_bytes_ = bytes;
  above_limit_ = true;
  Decide();
  return true;
}

bool GetOperation::MakeRoomForRepair(const peer::ReplicaState& withheld) {
  const bool by_content = MergesByContent(*shard_, plan_.key->key);
  // The owners of a large value that is patched catch up by themselves.
  if (IsAbandoned() || room_for_repair_ || (!by_content && !withheld.seen().empty())) return false;
  if (!decided_.is_set() && !plan_.only_repairs) return false;
  room_for_repair_ = shard_->memory.kept_for_answers.TryTake(withheld.object_bytes());
  if (!room_for_repair_) return false;
  // The size that a head gives leaves out the dots of its elements.
  plan_.limits.bytes_max = by_content ? 0 : withheld.object_bytes();
  whole_body_ = nullptr;
  return true;
}

void GetOperation::OnReply(NodeId node, Ask ask, Result<peer::Response> response) {
  const bool whole = ask != Ask::kDigest;
  if (ask == Ask::kFetch) --fetching_;
  const peer::ReplicaState* state = response && response->has_replica_state() ? &response->replica_state() : nullptr;
  if (state != nullptr) {
    asked_[node].read_only = state->read_only();
    asked_[node].may_have_lost = state->may_have_lost();
  }
  const bool large = plan_.limits.unless_large && state != nullptr && !state->seen().empty();
  const bool withheld = state != nullptr && state->withheld();
  if (withheld && MakeRoomForRepair(*state)) {
    --asked_[node].outstanding;
    --outstanding_;
    return AskReplica(node, ask);
  }
  if ((large || withheld) && !decided_.is_set()) withheld_bytes_ = state->object_bytes();
  if (withheld && !decided_.is_set()) {
    above_limit_ = true;
    Decide();
  }
  if (large && !decided_.is_set() && IsPrimary(node)) {
    // That owner cannot catch up, and would read all fields from the others.
    if (asked_[node].read_only) {
      large_at_read_only_ = node;
      --asked_[node].outstanding;
      --outstanding_;
      ArmPatience();
      return Advance();
    }
    large_at_ = node;
    Decide();
  }
  if (IsAbandoned()) return;
  if ((large && whole) || withheld)
    response = Fail(Errc::kUnavailable, "the replica has sent only the digest of a large key");
  if (ask == Ask::kFirst) {
    data_node_ = {};
    if (awaited_) ask = Ask::kFetch;
  }
  --asked_[node].outstanding;
  --outstanding_;
  fetches_ = fetches_ || whole;
  auto answer = response ? AnswerOf(node, IsPrimary(node), whole, *response)
                         : Result<ReplicaAnswer>(Fail(std::move(response.error())));
  if (response && response->has_replica_state()) {
    if (!whole) asked_[node].bytes = response->replica_state().object_bytes();
    const ReapGeneration reap_generation = response->replica_state().reap_generation();
    if (IsFromBeforeReaping(reap_generation)) answer = Fail(Errc::kUnavailable, "the replica's volume is stale");
    if (answer && whole) reap_generation_ = std::min(reap_generation_, reap_generation);
    // If this node's own volume is the stale one, Raise finds that out.
    ReapGenerations& generations = shard_->generations;
    if (reap_generation > generations.Of(plan_.key->partition)) {
      shard_->env.scope->Spawn(LearnGeneration(&generations, plan_.key->partition, reap_generation));
    }
  }
  if (answer) {
    OnAnswer(node, whole, std::move(*answer));
  } else {
    OnFailure(node, ask, answer.error().code);
  }
  Advance();
}

bool GetOperation::IsFromBeforeReaping(ReapGeneration reap_generation) const {
  const ReapGeneration here = shard_->generations.Of(plan_.key->partition);
  return reap_generation < here && Compare(here, reap_generation) == GenerationOrder::kStaleVolume;
}

void GetOperation::OnAnswer(NodeId node, bool whole, ReplicaAnswer answer) {
  Asked& asked = asked_[node];
  // A digest that arrives after the whole object adds nothing.
  if (asked.whole && !whole) return;
  asked.has_nothing = answer.digest == Hash128{};
  const Status taken = reconciler_.OnAnswer(std::move(answer));
  if (!taken) {
    if (taken.error().code == Errc::kCorrupt) shard_->metrics->corrupt.Add();
    return OnFailure(node, Ask::kFetch, taken.error().code);
  }
  if (!asked.answered && !decided_.is_set()) took_part_.push_back(node);
  asked.answered = true;
  asked.whole = asked.whole || whole;
}

void GetOperation::OnFailure(NodeId node, Ask ask, Errc code) {
  Asked& asked = asked_[node];
  asked.damaged = asked.damaged || code == Errc::kCorrupt;
  if (asked.answered && ask != Ask::kFetch) return;
  std::vector<NodeId>& fallbacks = plan_.replicas.plan.fallbacks;
  // Another request to this node may succeed. A fallback does not wait for it if the node sends not even a digest.
  const bool hangs = ask == Ask::kDigest && !fallbacks.empty();
  if (asked.outstanding > 0 && !hangs) return;
  const bool over = decided_.is_set() || shard_->Now() >= plan_.deadline;
  if (fallbacks.empty() || over || std::exchange(asked.replaced, true)) return reconciler_.OnFailed(node);
  const NodeId next = fallbacks.front();
  fallbacks.erase(fallbacks.begin());
  asked_[next].fallback_for = IsPrimary(node) ? node : asked.fallback_for;
  reconciler_.OnAsked(next, /*primary=*/false);
  // The fallback probably has nothing, so the only owner keeps its time.
  const auto owners = std::ranges::count(plan_.replicas.plan.targets, NodeId{}, &ReplicaTarget::fallback_for);
  if (asked.outstanding == 0 || owners > 1 || !IsPrimary(node)) reconciler_.OnFailed(node);
  if (next == shard_->self) return AskSelf();
  AskReplica(next, Ask::kWhole);
}

void GetOperation::Advance() {
  if (IsAbandoned()) return;
  for (const NodeId node : fetches_ ? reconciler_.TakeNodesToFetch() : std::vector<NodeId>()) {
    if (node == shard_->self) continue;  // It has given the whole object already.
    if (node == data_node_) {
      awaited_ = true;
    } else {
      AskReplica(node, Ask::kFetch);
    }
  }
  if (!decided_.is_set() && reconciler_.verdict() != Verdict::kUndecided) {
    const bool awaits_damage = outstanding_ > 0 && !out_of_patience_ && MayBeDamagedOnAllOwners();
    if (awaits_damage || AwaitsWritableOwner() || AwaitsReliableOwners()) {
      ArmPatience();
    } else {
      Decide();
    }
  }
  if (!decided_.is_set() && large_at_read_only_ && (outstanding_ == 0 || out_of_patience_)) {
    large_at_ = large_at_read_only_;
    return Decide();
  }
  if (outstanding_ == 0 && decided_.is_set()) Repair();
}

bool GetOperation::AwaitsWritableOwner() const {
  uint32_t read_only = 0;
  bool writable_owner = false;
  for (const auto& [node, asked] : asked_) {
    if (asked.answered && asked.read_only) ++read_only;
    writable_owner = writable_owner || (asked.answered && !asked.read_only && !asked.fallback_for);
  }
  if (read_only < plan_.quorum.r || outstanding_ == 0 || reconciler_.verdict() != Verdict::kMet) return false;
  // A digest is of no use until its object is here.
  if (fetching_ > 0 || (data_node_ && awaited_)) return true;
  return !out_of_patience_ && (!writable_owner || !fetches_);
}

bool GetOperation::AwaitsReliableOwners() const {
  if (outstanding_ == 0 || out_of_patience_ || reconciler_.verdict() != Verdict::kMet) return false;
  if (!IsAfterLoss() && !MayBePatched(plan_.key->key)) return false;
  uint32_t answered = 0;
  bool may_answer = false;
  for (const auto& [node, asked] : asked_) {
    if (asked.fallback_for) continue;
    answered += asked.answered && !asked.may_have_lost;
    may_answer = may_answer || (!asked.answered && !asked.replaced && asked.outstanding > 0);
  }
  if (answered < std::max(plan_.quorum.r, plan_.owners_awaited) && may_answer) return true;
  // The digest that was awaited is of no use until its object is here.
  return patience_ != 0 && (fetching_ > 0 || (data_node_ && awaited_) || !fetches_);
}

bool GetOperation::IsAfterLoss() const {
  return std::ranges::any_of(asked_, [](const auto& entry) { return entry.second.may_have_lost; });
}

// If all owners have answered, fetching the lost objects would find no more. But that none has an object says nothing
// if all have lost some.
bool GetOperation::RestsOnLostObjects() const {
  if (!IsAfterLoss()) return false;
  size_t intact = 0, owners = 0;
  for (const auto& [node, asked] : asked_) {
    if (!asked.answered || !reconciler_.Includes(node)) continue;
    if (!asked.fallback_for) ++owners;
    if (!asked.may_have_lost && (!asked.fallback_for || !asked.has_nothing)) ++intact;
  }
  if (intact >= plan_.quorum.r) return false;
  if (owners < shard_->PreferenceListOf(*plan_.key).owners.size()) return true;
  return intact == 0 && reconciler_.joined().empty();
}

bool GetOperation::MayBeDamagedOnAllOwners() const {
  if (reconciler_.verdict() == Verdict::kMet) return false;
  size_t owners = 0;
  bool damaged = false;
  for (const auto& [node, asked] : asked_) {
    if (asked.fallback_for) continue;
    owners += asked.damaged || asked.has_nothing || asked.outstanding > 0;
    damaged = damaged || asked.damaged;
  }
  return damaged && owners == shard_->PreferenceListOf(*plan_.key).owners.size();
}

void GetOperation::ArmPatience() {
  if (patience_ != 0 || out_of_patience_) return;
  const TimePoint half = shard_->Now() + (plan_.deadline - shard_->Now()) / 2;
  patience_ = shard_->env.clock->At(std::min(half, shard_->ReplicaDeadline()), [op = shared_from_this()] {
    op->patience_ = 0;
    op->out_of_patience_ = true;
    if (!op->decided_.is_set()) op->Advance();
  });
}

void GetOperation::Decide() {
  shard_->env.clock->Cancel(std::exchange(hedge_, 0));
  shard_->env.clock->Cancel(std::exchange(patience_, 0));
  decided_.Set();
}

void GetOperation::ArmHedge(TimePoint at) {
  hedge_ = shard_->env.clock->At(at, [op = shared_from_this()] { op->Hedge(); });
}

void GetOperation::Hedge() {
  const NodeId self = shard_->self;
  hedge_ = 0;
  if (decided_.is_set() || !data_node_ || asked_[data_node_].whole) return;
  if (!std::exchange(whole_is_late_, true)) {
    // Its digest counts once another node has given the object, and shows that it does not hang.
    if (data_node_ != self) AskReplica(data_node_, Ask::kDigest);
    // A large object takes longer. The other replicas have reported its size.
    size_t bytes = 0;
    for (const auto& [node, asked] : asked_) bytes = std::max(bytes, asked.bytes);
    if (bytes >= kLargeBytes) return ArmHedge(shard_->DeadlineAfter(Duration(0), bytes));
  }
  // A node whose digest is known gives the object, else the fastest one.
  fetches_ = true;
  const int before = outstanding_;
  Advance();
  if (outstanding_ > before) return shard_->metrics->hedged_reads.Add();
  if (decided_.is_set()) return;
  std::vector<NodeId> others;
  for (const auto& [node, asked] : asked_) {
    if (node != data_node_ && node != self && !asked.fallback_for && !asked.whole) others.push_back(node);
  }
  const NodeId second = shard_->peers.latency().Fastest(others, shard_->Now());
  if (!second) return;
  shard_->metrics->hedged_reads.Add();
  AskReplica(second, Ask::kWhole);
}

// All replicas have answered or failed: outdated ones get the joined object.
void GetOperation::Repair() {
  std::vector<ReplicaTarget> behind;
  for (const NodeId node : reconciler_.Behind()) behind.push_back({node, asked_[node].fallback_for});
  if (!behind.empty()) {
    RepairReplicas(shard_, plan_.key, {reconciler_.joined(), reap_generation_}, std::move(behind));
  }
}

Result<ReadState> GetOperation::Finish() {
  shard_->env.clock->Cancel(std::exchange(hedge_, 0));
  shard_->env.clock->Cancel(std::exchange(patience_, 0));
  if (!decided_.is_set()) {
    // The deadline has passed. Late answers are still compared, and outdated replicas repaired.
    reconciler_.GiveUp();
    decided_.Set();
  }
  if (shard_->rolled_back) return Fail(shard_->WhyNotServing());
  if (IsAbandoned()) return ReadState{{}, {}, large_at_, withheld_bytes_};
  if (outstanding_ == 0 && MayBeDamagedOnAllOwners()) return Fail(DamagedOnAllOwners(plan_.key->key));
  if (reconciler_.verdict() != Verdict::kMet) {
    const bool late = shard_->Now() >= plan_.deadline;
    Error error = (late ? QuorumTimeout : QuorumUnmet)(reconciler_.shortfall(), plan_.key->key, Effect::kUnstated);
    const auto lacks_it = [](const auto& entry) { return entry.second.has_nothing && !entry.second.fallback_for; };
    if (!plan_.notfound_ok && std::ranges::any_of(asked_, lacks_it))
      error.message += " (with notfound_ok=false, the owners that lack the object do not count)";
    return Fail(std::move(error));
  }
  if (RestsOnLostObjects()) return Fail(MayHaveLostObjects());
  ReadState state{reconciler_.joined(), {shard_->self, took_part_}};
  if (outstanding_ > 0 && !room_for_repair_) Linger();
  return state;
}

void GetOperation::Linger() {
  lingering_ = shard_->memory.kept_for_answers.TryTake(reconciler_.joined().size());
  if (lingering_) return;
  Repair();
  // An assignment would keep the memory of the object.
  std::exchange(reconciler_, ReadReconciler(plan_.quorum, plan_.notfound_ok, plan_.basic_quorum));
  dropped_ = true;
}

}  // namespace dynamo
