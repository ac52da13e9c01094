#include "node/service/consistent/groups.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "common/base/check.h"
#include "node/env/async/task_group.h"
#include "node/service/base/range_scan.h"
#include "node/service/consistent/group.h"
#include "node/service/consistent/ranges.h"
#include "node/service/consistent/step_batcher_votes.h"
#include "node/service/records/key_properties.h"

namespace dynamo::consistent {
namespace {

constexpr Duration kReviewEvery = std::chrono::seconds(1);
// Only so many terms of a shard begin or end at a time without a client that waits for them.
constexpr size_t kReviewedAtOnce = 8;
constexpr Duration kShortPause = std::chrono::milliseconds(5);
// A shard whose slow work makes no progress, as with a hanging disk, stops saying that it is busy.
constexpr Duration kAnnounceFor = std::chrono::seconds(2), kAnnounceEvery = GroupContext::kLoyalFor / 2;

}  // namespace

Groups::Groups(LocalShard* shard, AntiEntropy* anti_entropy)
    : shard_(shard),
      batches_(shard),
      wide_reads_(shard, std::bind_front(&Groups::Find, this)),
      notices_(shard),
      step_batcher_(shard),
      env_{shard, &batches_, &step_batcher_},
      catch_ups_(shard->env.scope, anti_entropy) {
  shard->peer_handlers.Add(this, &Groups::OnRequest);
  shard->peer_handlers.Add(this, &Groups::OnVotes);
  shard->peer_handlers.Add(this, &Groups::OnReads);
  shard->peer_handlers.Add(this, &Groups::OnSteps);
  shard->peer_handlers.Add(this, &Groups::OnNotices);
  anti_entropy->OnRepairing([this](const PlacedKey& key) { OnDamaged(key); });
  anti_entropy->OnRescan([this](ReplicaRange range) { return RepairSlots(range); });
  env_.on_slow_work = [this] { OnSlowWork(); };
  AddProcedure(ProcedureId::kNothing, [](const std::string&, std::string_view, View*) { return Reply(); });
}

Groups::~Groups() = default;

void Groups::AddProcedure(ProcedureId id, TypedProcedure procedure, ReplyBySize by_size) {
  env_.procedures[id] = std::move(procedure);
  if (by_size != nullptr) env_.replies_by_size[id] = by_size;
}

// A node stores a topology before it votes in one of its types.
Async<Status> Groups::Load() {
  if (types_.empty()) co_return Status{};
  const auto stored = co_await LoadVotes(shard_);
  if (!stored) co_return Fail(stored.error());
  last_used_.clear();
  for (const auto& [id, votes] : *stored)
    groups_[id] = std::make_unique<Group>(&env_, id, votes, &notices_, &catch_ups_);
  co_return Status{};
}

Group& Groups::Of(const GroupId& id) {
  DYNAMO_CHECK(shard_->ShardOf(id.partition) == shard_->env.link->self());
  if (id.partition >= last_used_.size()) last_used_.resize(id.partition + 1);
  Group*& last = last_used_[id.partition];
  if (last != nullptr && last->context.id.type == id.type) return *last;
  std::unique_ptr<Group>& group = groups_[id];
  if (group == nullptr) group = std::make_unique<Group>(&env_, id, StoredVotes(), &notices_, &catch_ups_);
  last = group.get();
  return *last;
}

Group* Groups::Find(std::string_view type, PartitionId partition) {
  const GroupId id{std::string(type), partition};
  return IsHere(id) ? &Of(id) : nullptr;
}

void Groups::OnTopology() {
  const Topology& topology = shard_->topology();
  for (const auto& [name, type] : topology.types) {
    if (type.consistent()) types_.insert(name);
    // The name of a deleted type that was never written may return with another policy.
    if (type.consistent() || types_.erase(name) == 0) continue;
    for (const auto& [id, group] : groups_) {
      if (id.type == name) group->leader.Resign();
    }
  }
  if (types_.empty()) return;
  reviewing_.Wake(kReviewEvery);
  env_.future.reset();
  if (!topology.pending.empty()) env_.future.emplace(AfterChange(topology));
  // A former owner deletes its objects (rule 6).
  for (const auto& [id, group] : groups_) {
    const bool in_office = group->leader.leads() || group->leader.busy();
    if (in_office && !group->context.majorities().IsPresentOwner(shard_->self)) group->leader.Resign();
  }
}

Async<Result<Duration>> Groups::ReviewAll() {
  env_.is_under_load = std::exchange(env_.steps, 0) >= shard_->config->lazy_from_steps_per_second;
  if (!env_.HasWaitedForTheseMembers()) env_.view_without_majority = nullptr;
  size_t changes = 0;
  for (const auto& [id, group] : groups_) {
    if (!shard_->serving || env_.stopping) break;
    const auto state = [&leader = group->leader] { return std::pair(leader.leads(), leader.busy()); };
    const auto before = state();
    group->Review();
    if (state() != before && ++changes % kReviewedAtOnce == 0) co_await shard_->env.Sleep(kShortPause);
  }
  const auto led = std::ranges::count_if(groups_, [](const auto& group) { return group.second->leader.leads(); });
  shard_->metrics->groups_led.Add(led - std::exchange(led_, led));
  co_return kReviewEvery;
}

void Groups::OnSlowWork() {
  announces_until_ = shard_->Now() + kAnnounceFor;
  announcing_.Wake();
}

// Otherwise the senders would make other owners take over, which would repeat the work and send the large slots, too.
Async<Result<Duration>> Groups::AnnounceBusyLeaders() {
  if (shard_->Now() >= announces_until_) co_return Job::kUntilWoken;
  for (const auto& [id, group] : groups_) {
    if (!group->leader.busy()) continue;
    group->context.OnBusy(shard_->self);
    notices_.OnBusy(&group->context);
  }
  co_return kAnnounceEvery;
}

Async<Reply> Groups::Run(Call call) {
  DYNAMO_CHECK(call.deadline != kNoDeadline);
  if (!shard_->serving) co_return Fail(shard_->WhyNotServing());
  if (call.keys.size() > kCallKeysMax || call.arguments.size() > kArgumentBytesMax) {
    co_return Fail({Errc::kTooLarge,
                    fmt::format("a request to a consistent bucket type can have at most {} bytes and {} keys",
                                kCallBytesMax, kCallKeysMax),
                    Effect::kNone});
  }
  Group& group = Of(call.group);
  if (std::optional<Reply> quick =
          group.leader.TryRead({call.mode, call.procedure, call.arguments, call.keys, call.range}))
    co_return *std::move(quick);
  peer::GroupCall message;
  for (const KeyName& name : call.keys) {
    if (name.bucket == kReceiptBucket) co_return Fail(Errc::kInvalidArgument, "the bucket's name is reserved");
    SetKey(name, message.add_keys());
  }
  if (call.range) SetRange(*call.range, message.mutable_range());
  message.set_mode(call.mode);
  message.set_is_part(call.is_part);
  message.set_has_short_reply(call.has_short_reply);
  message.set_is_lazy(call.is_lazy);
  message.set_procedure(static_cast<uint32_t>(call.procedure));
  message.set_arguments(std::move(call.arguments));
  Sender& sender = group.sender;
  Reply reply = co_await sender.Run(std::move(message), call.deadline);
  if (call.returns_values && call.mode == peer::GroupCall::CHANGE) sender.OnValuesInReceipt();
  co_return reply;
}

std::optional<Ballot> Groups::TermLed(const GroupId& id) const {
  const auto group = groups_.find(id);
  if (group == groups_.end() || !group->second->leader.leads()) return std::nullopt;
  return group->second->acceptor.promise();
}

PartitionCounters Groups::CountersOf(const GroupId& id) const {
  const auto group = groups_.find(id);
  return group == groups_.end() ? PartitionCounters() : group->second->acceptor.slot().head.counters;
}

Async<GroupState> Groups::Describe(GroupId id) {
  Call nothing{.group = id, .keys = {}, .mode = peer::GroupCall::READ};
  const Reply read = co_await Run(Until(shard_->Now() + 2 * Sender::kWithoutMajorityMax, std::move(nothing)));
  const Group& group = Of(id);
  const Ballot& term = group.context.highest_term();
  GroupState state{read ? term.node : NodeId{}, term.round, read ? "" : read.error().message};
  state.last_pause = group.sender.last_pause().length;
  if (state.last_pause != Duration(0)) state.since_last_pause = shard_->Now() - group.sender.last_pause().ended;
  co_return state;
}

// ---- Messages

bool Groups::IsHere(const GroupId& id) const {
  return types_.contains(id.type) && id.partition < shard_->topology().partitions &&
         shard_->ShardOf(id.partition) == shard_->env.link->self();
}

void Groups::OnRequest(NodeId from, peer::GroupRequest request, PeerReply<peer::GroupAnswer> reply) {
  Serve(from, std::move(request), std::move(reply));
}

void Groups::OnVotes(NodeId from, peer::GroupVotes votes, PeerReply<peer::GroupVoted> reply) {
  const auto serve = [this, from](peer::GroupRequest request, OnAnswer answer) {
    Serve(from, std::move(request), std::move(answer));
  };
  batches_.Unpack(votes, serve, std::move(reply));
}

void Groups::OnReads(NodeId from, peer::GroupReads reads, PeerReply<peer::GroupVoted> reply) {
  wide_reads_.Serve(from, reads, std::move(reply));
}

void Groups::OnSteps(NodeId from, peer::GroupSteps steps, PeerReply<peer::GroupStepsVoted> reply) {
  VoteOnSteps(shard_, steps, std::bind_front(&Groups::Find, this), std::bind_front(&Groups::Serve, this, from),
              std::move(reply));
}

void Groups::Serve(NodeId from, peer::GroupRequest request, OnAnswer answer) {
  if (dynamo::VersionOf(request.range()) > shard_->topology().version)
    return shard_->env.scope->Spawn(ServeAtItsTopology(from, std::move(request), std::move(answer)));
  const GroupId id{request.type(), request.range().partition()};
  if (!IsHere(id)) return answer(Fail(Errc::kInvalidArgument, "no such partition of a consistent bucket type"));
  Of(id).OnRequest(from, std::move(request), std::move(answer));
}

Async<> Groups::ServeAtItsTopology(NodeId from, peer::GroupRequest request, OnAnswer answer) {
  const TopologyVersion sent_at = dynamo::VersionOf(request.range());
  co_await shard_->WaitForEpoch(sent_at.epoch, shard_->ReplicaDeadline());
  // Another copy of the message may arrive after the topology, so this is no refusal.
  if (sent_at > shard_->topology().version)
    co_return answer(Fail(Errc::kTimeout, "an owner of the key has an outdated topology"));
  Serve(from, std::move(request), std::move(answer));
}

void Groups::OnNotices(NodeId from, peer::GroupNotices notices, PeerReply<peer::Done> reply) {
  for (const peer::GroupNotices::Notice& notice : notices.notices()) {
    if (Group* const group = Find(notice.type(), notice.partition())) group->OnNotice(from, notice);
  }
  reply(peer::Done());
}

// ---- For backups, listings, transfers, reaping, repairs and the end of the process

Async<Result<std::unique_ptr<StorageScanner>>> Groups::OpenSnapshot(const GroupId& id) {
  // While nobody leads, each owner may expect another one to. A call ends that.
  Call nothing{.group = id, .keys = {}, .mode = peer::GroupCall::READ};
  Group& group = Of(id);
  const Reply read = co_await Run(Until(shard_->Now() + shard_->config->request_timeout, std::move(nothing)));
  if (!read) co_return Fail(read.error());
  co_return co_await group.OpenSnapshot();
}

Async<Status> Groups::AwaitMerges(std::string type) {
  if (!Has(type)) co_return Status{};
  std::vector<Async<Status>> merges;
  for (const auto& [id, group] : groups_) {
    if (id.type == type) merges.push_back(group->AwaitMerge());
  }
  const std::vector<Status> all = co_await AwaitAll(shard_->env.scope, std::move(merges));
  const auto failed = std::ranges::find_if(all, [](const Status& merged) { return !merged; });
  co_return failed == all.end() ? Status{} : *failed;
}

std::vector<GroupId> Groups::GroupsIn(ReplicaRange range) const {
  std::vector<GroupId> groups;
  for (const std::string& type : types_) {
    if (shard_->NOf({type, {}, {}}) == range.n_val) groups.push_back({type, range.partition});
  }
  return groups;
}

Async<Status> Groups::Settle(ReplicaRange range) {
  for (GroupId& id : GroupsIn(range)) {
    Call nothing{std::move(id), {}};
    const Reply reply = co_await Run(Until(shard_->Now() + shard_->config->request_timeout, std::move(nothing)));
    if (!reply) co_return Fail(reply.error());
  }
  co_return Status{};
}

Async<Result<uint64_t>> Groups::CheckDonor(ReplicaRange range, NodeId owner) {
  const std::vector<GroupId> groups = GroupsIn(range);
  if (groups.empty()) co_return 0;
  co_return (co_await AskWhetherStoreCounts(&Of(groups.front()).context, owner)).map([](OwnerStore store) {
    return store.boot;
  });
}

bool Groups::IsNeededReceipt(const ObjectKey& key) const {
  if (!types_.contains(key.type)) return false;
  const NodeId sender = SenderOfReceipt({key.bucket, key.key});
  return sender && shard_->topology().StatusOf(sender) == MembershipStatus::kMember;
}

Async<bool> Groups::MayReap(KeyPtr key) {
  if (IsNeededReceipt(key->key)) co_return false;
  // Only the tombstone of a floor tells an owner to delete the entries that have reached it late.
  if (const std::optional<Range> entries = EntriesOfFloor(key->key)) {
    const auto listed = co_await ListVersions(&Of({key->key.type, key->partition}).context, *entries);
    if (!listed || !listed->keys().empty()) co_return false;
  }
  const Result<Bytes> stored = co_await shard_->store.GetCached(key);
  const Result<ObjectHeader> header = stored.and_then(DecodeObjectHeader);
  co_return header&& consistent::MayReap(Of({key->key.type, key->partition}).acceptor.slot(), header->timestamp);
}

void Groups::OnDamaged(const PlacedKey& key) {
  if (!types_.contains(key.key.type)) return;
  // Until the repair, each step that has the key fails here.
  shard_->store.cache().Forget(key.position);
  Of({key.key.type, key.partition}).leader.Resign();
}

Async<bool> Groups::RepairSlots(ReplicaRange range) {
  bool readable = true;
  for (const GroupId& id : GroupsIn(range)) {
    if (groups_.contains(id) && !co_await Of(id).RepairSlot()) readable = false;
  }
  co_return readable;
}

Async<> Groups::HandOver() {
  env_.stopping = true;
  if (!shard_->serving) co_return;
  std::vector<Group*> owned;
  for (const std::string& type : types_) {
    for (GroupId id{type, 0}; id.partition < shard_->topology().partitions; ++id.partition) {
      if (IsHere(id) && Of(id).context.majorities().IsPresentOwner(shard_->self)) owned.push_back(&Of(id));
    }
  }
  for (Group* group : owned) group->leader.Resign();
  const auto idle = std::make_shared<Event>(*shard_->env.scope);
  env_.on_leader_idle = [idle, owned] {
    if (std::ranges::none_of(owned, [](const Group* group) { return group->leader.busy(); })) idle->Set();
  };
  env_.on_leader_idle();
  co_await WaitUntil(*idle, *shard_->env.clock, shard_->ReplicaDeadline());
  env_.on_leader_idle = nullptr;
  step_batcher_.SendNotices();
  // The notices are sent once more, so that their answers can be awaited.
  for (Group* group : owned) notices_.OnResigned(&group->context);
  co_await notices_.Flush();
}

}  // namespace dynamo::consistent
