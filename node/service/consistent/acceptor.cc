#include "node/service/consistent/acceptor.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "common/base/check.h"
#include "node/service/base/range_scan.h"
#include "node/service/consistent/decided_objects.h"
#include "node/service/consistent/ranges.h"

namespace dynamo::consistent {
namespace {

// In ColumnFamily::kMeta, each followed by the partition and the bucket type.
constexpr std::string_view kPromisePrefix = "group/promise/", kSlotPrefix = "group/slot/";
// The writes of steps with even and odd numbers alternate between two keys, so that each step is stored once.
std::string_view WritesPrefix(uint64_t number) { return number % 2 == 0 ? "group/even/" : "group/odd/"; }

Bytes MetaKeyOf(std::string_view prefix, const GroupId& group) {
  Bytes key;
  key.reserve(prefix.size() + sizeof(group.partition) + group.type.size());
  key = prefix;
  ByteWriter(&key).U32(group.partition);
  return key.append(group.type);
}

// A round asks again after a refusal.
Result<MemoryQuota::Share> RoomForVote(GroupEnv* env, const Step& step) {
  if (BytesOf(step) <= MemoryQuota::kUncountedBytes) return {};
  MemoryQuota::Share room = env->shard->memory.disk.TakeGuess();
  if (room.Grow(BytesOf(step))) return room;
  return Fail(Errc::kOverloaded, "overload: too many steps wait for the disk");
}

WriteOp PutMeta(std::string_view prefix, const GroupId& group, Bytes value) {
  return {WriteOp::Kind::kPut, ColumnFamily::kMeta, MetaKeyOf(prefix, group), std::move(value)};
}

}  // namespace

Async<Result<std::map<GroupId, StoredVotes>>> LoadVotes(LocalShard* shard) {
  std::map<GroupId, StoredVotes> votes;
  for (const std::string_view prefix : {kPromisePrefix, kSlotPrefix}) {
    const auto stored = co_await shard->env.storage->Scan(
        ColumnFamily::kMeta, Bytes(prefix), EndOfPrefix(Bytes(prefix)), kTypesMax * kPartitionsMax, SIZE_MAX);
    if (!stored) co_return Fail(stored.error());
    for (const KeyValue& entry : *stored) {
      ByteReader key(std::string_view(entry.key).substr(prefix.size()));
      const PartitionId partition = key.U32();
      if (shard->ShardOf(partition) != shard->env.link->self()) continue;
      const Result<Slot> slot = DecodeSlot(entry.value);
      if (!slot) co_return Fail(slot.error());
      StoredVotes& group = votes[{std::string(key.Raw(key.remaining())), partition}];
      // To accept a step is also a promise.
      group.promise = std::max(group.promise, slot->term);
      if (prefix == kSlotPrefix) group.slot = *slot;
    }
  }
  co_return votes;
}

Acceptor::Acceptor(GroupContext* group, const StoredVotes& stored)
    : group_(group),
      shard_(group->shard),
      turns_(shard_->env.scope, kWaitingMax),
      promise_(stored.promise),
      slot_(stored.slot) {
  group->OnTerm(promise_);
  if (slot_.head.number > 0) group->OnMissedSteps();
}

peer::GroupAnswer Acceptor::OtherTopology() const {
  peer::GroupAnswer answer = AnswerWith(peer::GroupAnswer::OTHER_TOPOLOGY);
  answer.set_epoch(shard_->epoch());
  return answer;
}

peer::GroupAnswer Acceptor::Refusal() const {
  peer::GroupAnswer answer = AnswerWith(peer::GroupAnswer::REFUSED);
  SetTerm(promise_, answer.mutable_term());
  return answer;
}

void Acceptor::Follow(const Ballot& term, size_t bytes) {
  promise_ = std::max(promise_, term);
  group_->OnTerm(term);
  group_->OnHeardFrom(term.node, bytes);
}

Async<Answer> Acceptor::Prepare(Ballot term, TopologyVersion at) {
  Result<KeyLocks::Guard> turn = co_await turns_.Lock();
  if (!turn) co_return Fail(std::move(turn.error()));
  if (!IsAt(at)) co_return OtherTopology();
  // Two candidates that were loyal to themselves would block each other. Without any loyalty, candidates would
  // interrupt each other for good if a large slot takes longer than the senders wait.
  const bool loyal = slot_.term == promise_ || (promise_.node != shard_->self && shard_->Now() < large_opening_until_);
  const NodeId leader = loyal ? group_->ActiveLeader() : NodeId{};
  if (term < promise_ || (leader && leader != term.node)) co_return Refusal();
  Follow(term, 0);
  const Result<Proposal> held = co_await ReadSlot();
  if (!held) co_return Fail(held.error());
  const Result<MemoryQuota::Share> room = RoomForVote(group_->env, held->step);
  if (!room) co_return Fail(room.error());
  Follow(term, BytesOf(held->step));
  large_opening_until_ = shard_->DeadlineAfter(Duration(0), BytesOf(held->step));
  DYNAMO_CHECK(promise_ == term);  // Rule 1: the stored promise never falls.
  WriteOps ops;
  ops.push_back(PutMeta(kPromisePrefix, group_->id, EncodeSlot({term, {}})));
  const Result<WriteSequence> written = co_await shard_->env.storage->Write(std::move(ops));
  turn->Release();
  if (!written) co_return Fail(written.error());
  if (Status synced = co_await shard_->env.storage->Sync(*written); !synced) co_return Fail(std::move(synced.error()));
  peer::GroupAnswer answer;
  SetProposal(*held, answer.mutable_step());
  co_return answer;
}

Async<Answer> Acceptor::Accept(Proposal proposal, TopologyVersion at) {
  Result<MemoryQuota::Share> room;
  if (proposal.term.node != shard_->self) room = RoomForVote(group_->env, proposal.step);
  if (!room) co_return Fail(room.error());
  Answer answer = co_await Store(std::move(proposal), at);
  room = MemoryQuota::Share();
  if (!answer || answer->verdict() != peer::GroupAnswer::AGREED) co_return answer;
  if (Status synced = co_await shard_->store.SyncAll(); !synced) co_return Fail(std::move(synced.error()));
  co_return answer;
}

Async<Answer> Acceptor::Store(Proposal proposal, TopologyVersion at) {
  const Result<KeyLocks::Guard> turn = co_await turns_.Lock();
  if (!turn) co_return Fail(turn.error());
  if (!IsAt(at)) co_return OtherTopology();
  const Acceptance acceptance = Judge(promise_, slot_, proposal.slot());
  if (acceptance == Acceptance::kRefuse) co_return Refusal();
  Follow(proposal.term, BytesOf(proposal.step));
  if (acceptance == Acceptance::kRepeated) co_return peer::GroupAnswer();

  const Step& step = proposal.step;
  WriteOps ops;
  Result<ObjectList> previous = step.previous;
  if (acceptance == Acceptance::kNext) {
    previous = co_await Unmerged();
    if (!previous) co_return Fail(std::move(previous.error()));
  } else {
    if (step.previous == nullptr) co_return AnswerWith(peer::GroupAnswer::NEEDS_PREVIOUS);
    ops.push_back(PutMeta(WritesPrefix(step.head.number - 1), group_->id, *step.previous));
  }
  DYNAMO_CHECK(*previous != nullptr);  // Rule 4.
  AddSlot(proposal, &ops);
  const Status written = co_await MergeDecided(group_, *previous, std::nullopt, std::move(ops));
  if (!written) co_return Fail(written.error());
  OnStored(proposal);
  co_return peer::GroupAnswer();
}

bool Acceptor::TryStore(const Proposal& proposal, const TopologyVersion& at, StagedSteps* staged) {
  std::optional<KeyLocks::Guard> turn = turns_.TryLock();
  if (!turn || !IsAt(at) || unmerged_ == nullptr) return false;
  if (Judge(promise_, slot_, proposal.slot()) != Acceptance::kNext) return false;
  if (!TryAddDecided(group_, *unmerged_, &staged->batch_)) return false;
  Follow(proposal.term, BytesOf(proposal.step));
  AddSlot(proposal, &staged->batch_.ops);
  staged->changes_.push_back({this, *std::move(turn), proposal});
  return true;
}

bool Acceptor::TryMerge(const Slot& decided, StagedSteps* staged) {
  std::optional<KeyLocks::Guard> turn = turns_.TryLock();
  if (!turn || !Holds(decided) || unmerged_ == nullptr || !TryAddDecided(group_, *unmerged_, &staged->batch_))
    return false;
  staged->changes_.push_back({this, *std::move(turn), std::nullopt});
  return true;
}

Async<Status> StagedSteps::Write(LocalShard* shard, StagedSteps staged) {
  const Status written = co_await WriteDecided(shard, std::move(staged.batch_));
  for (auto& [acceptor, turn, stored] : staged.changes_) {
    if (written) stored ? acceptor->OnStored(*stored) : acceptor->OnMerged();
    turn.Release();
  }
  co_return written;
}

void Acceptor::AddSlot(const Proposal& proposal, WriteOps* ops) const {
  ops->push_back(PutMeta(WritesPrefix(proposal.step.head.number), group_->id, *proposal.step.writes));
  ops->push_back(PutMeta(kSlotPrefix, group_->id, EncodeSlot(proposal.slot())));
}

void Acceptor::OnStored(const Proposal& proposal) {
  const Step& step = proposal.step;
  // Rules 1 and 2: the step is of the promised term, and the slot never goes back.
  DYNAMO_CHECK(promise_ == proposal.term && IsEarlier(slot_, proposal.slot()));
  if (step.head.number > slot_.head.number + 1) group_->OnMissedSteps();
  OnMerged();
  merged_ = false;
  slot_ = proposal.slot();
  unmerged_ = step.writes;
  // No room limits what all groups keep here.
  if (unmerged_->size() > MemoryQuota::kSmallBytes) unmerged_ = nullptr;
}

peer::GroupAnswer Acceptor::Confirm(const Ballot& term, const TopologyVersion& at) {
  if (!IsAt(at)) return OtherTopology();
  if (promise_ > term) return Refusal();
  group_->OnTerm(term);
  group_->OnHeardFrom(term.node);
  return {};
}

Async<Answer> Acceptor::Fetch(peer::GroupFetch fetch, TopologyVersion at) {
  if (!IsAt(at)) co_return OtherTopology();
  Result<peer::GroupListing> listing;
  if (fetch.has_range()) {
    if (Status counts = CheckStoreCounts(group_); !counts) co_return Fail(std::move(counts.error()));
    listing = co_await ListVersions(group_, RangeOf(fetch.range()));
    if (!listing) co_return Fail(std::move(listing.error()));
  }
  const bool asks_nothing = fetch.keys().empty() && !fetch.has_range();
  Answer answer = co_await ReadNewer(group_, std::move(fetch));
  if (answer && asks_nothing) {
    answer->set_behind(group_->behind());
    SetTerm(group_->highest_term(), answer->mutable_term());
  }
  if (answer && !listing->keys().empty()) *answer->mutable_listing() = *std::move(listing);
  // The node may have given the partition away meanwhile, and deleted its objects.
  if (!IsAt(at)) co_return OtherTopology();
  co_return answer;
}

Async<Status> Acceptor::OnDecided(Slot decided) {
  const Result<KeyLocks::Guard> turn = co_await turns_.Lock();
  if (!turn) co_return Fail(turn.error());
  if (!Holds(decided)) co_return Fail(Errc::kNotFound, "another step");
  const Result<ObjectList> writes = co_await Unmerged();
  if (!writes) co_return Fail(writes.error());
  Status merged = co_await MergeDecided(group_, *writes, std::nullopt, {});
  if (!merged) co_return merged;
  OnMerged();
  co_return Status{};
}

bool Acceptor::Holds(const Slot& decided) const { return slot_.Holds(decided.term, decided.head.number); }

void Acceptor::OnMerged() {
  unmerged_ = group_->env->no_objects;
  merged_ = true;
  for (const std::shared_ptr<Event>& merged : std::exchange(awaiting_merge_, {})) merged->Set();
}

Async<bool> Acceptor::AwaitMerge(TimePoint deadline) {
  if (merged_) co_return true;
  const auto merged = std::make_shared<Event>(*shard_->env.scope);
  awaiting_merge_.push_back(merged);
  if (co_await WaitUntil(*merged, *shard_->env.clock, deadline)) co_return true;
  std::erase(awaiting_merge_, merged);
  co_return false;
}

Async<Result<Proposal>> Acceptor::Read() {
  const Result<KeyLocks::Guard> turn = co_await turns_.Lock();
  if (!turn) co_return Fail(turn.error());
  co_return co_await ReadSlot();
}

Async<Result<Proposal>> Acceptor::ReadSlot() {
  const Result<ObjectList> writes = co_await ReadWrites(slot_.head.number);
  if (!writes) co_return Fail(writes.error());
  const Result<ObjectList> previous = co_await ReadWrites(slot_.head.number - 1);
  if (!previous) co_return Fail(previous.error());
  if (std::exchange(damaged_, false)) {
    shard_->metrics->corrupt_repaired.Add();
    shard_->env.log.Info("slot_repaired type={} partition={}", group_->id.type, group_->id.partition);
  }
  co_return Proposal{slot_.term, {slot_.head, *writes, *previous}};
}

Async<Result<ObjectList>> Acceptor::ReadWrites(uint64_t number) {
  if (!slot_.term) co_return std::make_shared<const Bytes>();
  const Bytes key = MetaKeyOf(WritesPrefix(number), group_->id);
  auto stored = shard_->env.storage->TryGet(ColumnFamily::kMeta, key);
  if (!stored) stored = co_await shard_->env.storage->Get(ColumnFamily::kMeta, key);
  if (*stored && **stored) co_return std::make_shared<const Bytes>(std::move(***stored));
  Error error =
      *stored ? Error{Errc::kCorrupt, "the slot of a consistent partition lacks its objects"} : stored->error();
  if (error.code == Errc::kCorrupt && !std::exchange(damaged_, true)) {
    shard_->metrics->corrupt.Add();
    shard_->env.log.Warn("slot_damaged type={} partition={}", group_->id.type, group_->id.partition);
  }
  co_return Fail(std::move(error));
}

Async<Result<ObjectList>> Acceptor::Unmerged() {
  if (unmerged_ != nullptr) co_return unmerged_;
  co_return co_await ReadWrites(slot_.head.number);
}

}  // namespace dynamo::consistent
