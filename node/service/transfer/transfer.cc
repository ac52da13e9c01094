#include "node/service/transfer/transfer.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "node/core/topology/disaster_recovery.h"
#include "node/protocol/names_messages.h"
#include "node/service/antientropy/intact_owner.h"
#include "node/service/base/range_scan.h"

namespace dynamo {
namespace {

// How often other receivers are asked whether they are ready, and changes of ownership are proposed.
constexpr Duration kProposeEvery{1'000'000};
constexpr Duration kReceiveAgain{1'000'000};
// Fewer equal leaves between others are copied with them, for the sake of fewer requests.
constexpr LeafIndex kLeavesWorthSkipping = 8;

// How much of a partition lies under the leaves from `first` to before `end`.
double ShareOf(LeafIndex first, LeafIndex end) { return static_cast<double>(end - first) / kTreeLeaves; }

// All members compute the same, whatever has moved so far. Newcomers are first, because they receive most.
std::vector<NodeId> ProposersOf(const Topology& topology) {
  std::vector<NodeId> proposers = topology.MemberIds();
  std::erase_if(proposers, [&](NodeId member) { return topology.pending.TokensOf(member) == 0; });
  std::ranges::sort(proposers, {},
                    [&](NodeId member) { return std::pair(topology.current.TokensOf(member) > 0, member); });
  return proposers;
}

// `leaves` ascend.
std::vector<LeafRun> RunsOf(const std::vector<LeafIndex>& leaves) {
  std::vector<LeafRun> runs;
  for (const LeafIndex leaf : leaves) {
    if (runs.empty() || leaf - runs.back().second > kLeavesWorthSkipping) runs.emplace_back(leaf, leaf);
    runs.back().second = leaf;
  }
  return runs;
}

}  // namespace

Transfer::Transfer(LocalShard* shard, Comparisons* comparisons, consistent::Groups* groups, PeerHandlers* handlers)
    : shard_(shard),
      comparisons_(comparisons),
      groups_(groups),
      throttle_(&shard->env, &shard->background_admission, Urgency::kAwaited, shard->config->transfer_bytes_per_second),
      turns_(shard->env.scope),
      source_(shard, &throttle_, handlers),
      job_(shard->env, [this] { return Advance(); }) {
  handlers->Add(this, &Transfer::OnStatus);
}

void Transfer::OnTopology() {
  const Topology& topology = shard_->topology();
  if (topology.change_since != round_) {
    round_ = topology.change_since;
    receiving_.clear();
    copies_.clear();
    proposers_ = ProposersOf(topology);
  }
  target_.reset();
  if (!topology.pending.empty()) target_.emplace(AfterChange(topology));
  for (PartitionId partition = 0; partition < shard_->topology().partitions; ++partition) {
    if (shard_->ShardOf(partition) != shard_->env.link->self()) continue;
    if (!IsMoving(partition)) {
      receiving_.erase(partition);
    } else {
      receiving_.try_emplace(partition);
    }
  }
  LookAtAll();
  job_.Hurry();
}

bool Transfer::IsMoving(PartitionId partition) const {
  const Topology& topology = shard_->topology();
  return !topology.pending.empty() && !topology.HasMoved(partition);
}

OwnersChange Transfer::ChangeOf(ReplicaRange range) {
  OwnersChange change{shard_->PreferenceListOf(range.partition, range.n_val).owners, {}};
  if (!IsMoving(range.partition)) return change;
  change.pending = target_->For(range.partition, range.n_val).owners;
  change.shrinks = NAfter(range.n_val) < NBefore(range.n_val);
  return change;
}

bool Transfer::IsReceiver(ReplicaRange range) {
  const std::vector<NodeId> receivers = ReceiversOf(ChangeOf(range));
  return std::find(receivers.begin(), receivers.end(), shard_->self) != receivers.end();
}

bool Transfer::IsReady(PartitionId partition) {
  const auto found = receiving_.find(partition);
  if (found == receiving_.end()) return false;
  const std::set<uint32_t> n_vals = NsInUse(shard_->topology());
  return std::all_of(n_vals.begin(), n_vals.end(), [&](uint32_t n_val) { return Covers({partition, n_val}); });
}

bool Transfer::IsSettled(ReplicaRange range) {
  return !groups_->HasGroupsIn(range) || receiving_[range.partition].settled.contains(range.n_val);
}

std::optional<NodeId> Transfer::OwnerLeftOut(const OwnersChange& change) const {
  const ClusterViewPtr view = shard_->view();
  if (view->rolled_back.empty() || change.current.size() < 2 || change.pending.size() < 2) return std::nullopt;
  std::set<NodeId> unfit(change.current.begin(), change.current.end());
  unfit.insert(change.pending.begin(), change.pending.end());
  std::erase_if(unfit, [this](NodeId owner) { return shard_->TakesWrites(owner); });
  if (unfit.size() != 1 || !view->rolled_back.contains(*unfit.begin())) return std::nullopt;
  return *unfit.begin();
}

bool Transfer::Covers(ReplicaRange range) {
  // A node whose storage has failed cannot adopt the change, so that it never confirms it.
  const auto is_up = [this](NodeId node) { return shard_->TakesWrites(node); };
  if (!IsReceiver(range)) return true;
  const OwnersChange change = ChangeOf(range);
  std::set<NodeId> not_waited_for = NotWaitedFor(shard_->topology(), range.partition);
  if (const auto left_out = OwnerLeftOut(change)) not_waited_for.insert(*left_out);
  return IsSettled(range) && IsEveryLeafCovered(change, shard_->self, receiving_[range.partition].compared[range.n_val],
                                                is_up, not_waited_for);
}

// ---- Proposing changes of ownership

std::set<NodeId> Transfer::OtherReceiversOf(PartitionId partition) {
  std::set<NodeId> receivers;
  for (const uint32_t n_val : NsInUse(shard_->topology())) {
    const OwnersChange change = ChangeOf({partition, n_val});
    std::vector<NodeId> some = ReceiversOf(change);
    if (const auto left_out = OwnerLeftOut(change)) std::erase(some, *left_out);
    receivers.insert(some.begin(), some.end());
  }
  receivers.erase(shard_->self);
  // A node whose disk was declared lost receives nothing and is not waited for.
  const std::set<NodeId> given_up = GivenUp(shard_->topology(), partition);
  std::erase_if(receivers, [&](NodeId receiver) {
    return shard_->topology().StatusOf(receiver) == MembershipStatus::kRemoved ||
           (given_up.contains(receiver) && !shard_->IsUp(receiver));
  });
  return receivers;
}

// One node proposes for all partitions, so that few changes are decided. If two nodes do, because they see different
// nodes up, that is harmless.
bool Transfer::Leads() const {
  for (const NodeId proposer : proposers_) {
    if (shard_->TakesWrites(proposer)) return proposer == shard_->self;
  }
  return false;
}

void Transfer::ProposeReady(bool ask) {
  std::vector<PartitionId> covered;
  std::set<std::pair<NodeId, PartitionId>> asked;
  for (auto& [partition, receiving] : receiving_) {
    if (!Leads() || !IsReady(partition)) continue;
    bool all = true;
    for (const NodeId receiver : OtherReceiversOf(partition)) {
      if (receiving.ready_peers.contains(receiver)) continue;
      all = false;
      const uint32_t shard = shard_->ShardAt(receiver, partition);
      // Also nodes that are marked down: the call is cheap, and one that answers is up.
      if (ask && asked.emplace(receiver, shard).second) AskWhetherReady(partition, receiver);
    }
    if (all) covered.push_back(partition);
  }
  if (!covered.empty() && covered_) covered_(round_, std::move(covered));
}

void Transfer::AskWhetherReady(PartitionId partition, NodeId receiver) {
  peer::TransferStatus status;
  ToProto(*shard_, {partition, 0}, status.mutable_range());
  shard_->peers.Call<peer::TransferReady>(
      receiver, std::move(status), shard_->ReplicaDeadline(),
      [this, partition, receiver, round = round_](const Result<peer::TransferReady>& response) {
        if (round != round_ || !response) return;
        auto ready = DecodePartitions(response->partitions(), shard_->topology().partitions);
        if (!ready) return;
        if (response->ready()) ready->push_back(partition);
        for (const PartitionId one : *ready) {
          const auto found = receiving_.find(one);
          if (found != receiving_.end()) found->second.ready_peers.insert(receiver);
        }
        if (!ready->empty()) ProposeReady(/*ask=*/false);
      });
}

void Transfer::OnStatus(NodeId, peer::TransferStatus status, PeerReply<peer::TransferReady> reply) {
  peer::TransferReady ready;
  // A node with an older topology would answer for the change before this one.
  if (VersionOf(status.range()) > shard_->topology().version) return reply(std::move(ready));
  std::vector<PartitionId> partitions;
  for (const auto& [partition, receiving] : receiving_) {
    if (IsReady(partition)) partitions.push_back(partition);
  }
  ready.set_ready(IsReady(status.range().partition()));
  ready.set_partitions(EncodePartitions(partitions));
  reply(std::move(ready));
}

CopyShares Transfer::Copies() {
  CopyShares sum;
  for (const auto& [range, share] : copies_) sum[range.n_val] += share;
  for (const auto& [partition, receiving] : receiving_) {
    for (const uint32_t n_val : NsInUse(shard_->topology())) {
      const ReplicaRange range{partition, n_val};
      if (!copies_.contains(range) && IsReceiver(range)) sum[n_val] += {1, 0, 0};
    }
  }
  return sum;
}

// ---- Receiving

Async<Result<Duration>> Transfer::Advance() {
  if (!shard_->serving || shard_->config->transfer_max_concurrent == 0) co_return Job::kUntilWoken;
  const bool due = shard_->Now() >= look_at_;
  if (due) {
    look_at_ = shard_->Now() + kProposeEvery;
    LookAtAll();
  }
  StartSome();
  // The last partitions do not wait for the next look.
  if (due || (running_ == 0 && waiting_.empty())) ProposeReady(/*ask=*/due);
  co_return receiving_.empty() ? Job::kUntilWoken : look_at_ - shard_->Now();
}

void Transfer::LookAtAll() {
  waiting_.clear();
  for (const auto& [partition, receiving] : receiving_) {
    if (!receiving.running && !IsReady(partition)) waiting_.insert(partition);
  }
}

void Transfer::StartSome() {
  for (auto next = waiting_.begin(); next != waiting_.end() && running_ < shard_->config->transfer_max_concurrent;) {
    Receiving& receiving = receiving_.at(*next);
    if (shard_->Now() < receiving.retry_at) {
      ++next;
      continue;
    }
    receiving.running = true;
    ++running_;
    shard_->env.scope->Spawn(ReceivePartition(this, *next, round_));
    next = waiting_.erase(next);
  }
}

Async<> Transfer::ReceivePartition(Transfer* self, PartitionId partition, Round round) {
  bool all = true;
  for (const uint32_t n_val : NsInUse(self->shard_->topology())) {
    if (!co_await self->ReceiveTree({partition, n_val}, round)) all = false;
  }
  --self->running_;
  const auto found = self->receiving_.find(partition);
  if (round == self->round_ && found != self->receiving_.end()) {
    found->second.running = false;
    if (!all) {
      found->second.retry_at = self->shard_->Now() + kReceiveAgain;
      self->waiting_.insert(partition);
    }
  }
  self->job_.Hurry();
}

Async<bool> Transfer::ReceiveTree(ReplicaRange range, Round round) {
  const auto is_up = [this](NodeId node) { return shard_->IsUp(node); };
  const auto goes_on = [&] { return round == round_ && receiving_.contains(range.partition); };
  if (!goes_on() || !IsReceiver(range)) co_return true;
  if (!IsSettled(range)) {
    const Status settled = co_await groups_->Settle(range);
    if (!settled) OnFailed(range, ChangeOf(range).current.front(), settled.error().message);
    if (!settled || !goes_on()) co_return false;
    receiving_[range.partition].settled.insert(range.n_val);
  }
  for (const NodeId donor : DonorsOf(ChangeOf(range), shard_->self, is_up)) {
    // The owner that this node replaces is enough, if it can read everything.
    if (Covers(range)) co_return true;
    const ComparedOwners& compared = receiving_[range.partition].compared[range.n_val];
    const auto before = compared.find(donor);
    // An owner may have repaired unreadable leaves since.
    if (before != compared.end() && before->second.empty()) continue;
    auto unreadable = co_await ReceiveChecked(range, donor, round);
    if (!goes_on()) co_return false;
    if (unreadable) {
      if (unreadable->empty()) failures_.Worked(shard_->env.log);
      receiving_[range.partition].compared[range.n_val][donor] = std::move(*unreadable);
    } else {
      OnFailed(range, donor, unreadable.error().message);
    }
    if (!goes_on()) co_return false;
  }
  if (Covers(range)) co_return true;
  for (const auto& [donor, unreadable] : receiving_[range.partition].compared[range.n_val]) {
    if (unreadable.empty()) continue;
    OnFailed(range, donor,
             fmt::format("{} of {} leaves are unreadable there, and no other owner has provided them yet",
                         unreadable.size(), kTreeLeaves));
  }
  co_return false;
}

void Transfer::OnFailed(ReplicaRange range, NodeId owner, const std::string& why) {
  shard_->metrics->transfer_failures.Add();
  failures_.Failed(
      shard_->env.log, shard_->Now(),
      fmt::format("partition={} n={} from={} error=\"{}\"", range.partition, range.n_val, ToString(owner), why));
}

Async<Result<std::set<LeafIndex>>> Transfer::ReceiveFrom(ReplicaRange range, NodeId donor, Round round) {
  // Before anything is read: what the owner stores later has been sent to this node as well.
  const Status confirmed = co_await Confirm(range, donor);
  if (!confirmed) co_return Fail(confirmed.error());
  auto receiving = receiving_.find(range.partition);
  if (round != round_ || receiving == receiving_.end()) co_return Fail(Errc::kConflict, "the topology has changed");
  // One copy is enough: what other owners have in addition is found by comparing.
  if (!receiving->second.copied.contains(range.n_val)) {
    Result<Copied> copied = co_await Copy(range, donor);
    if (!copied) co_return Fail(copied.error());
    receiving = receiving_.find(range.partition);
    if (round != round_ || receiving == receiving_.end()) co_return Fail(Errc::kConflict, "the topology has changed");
    receiving->second.copied.insert(range.n_val);
    if (*copied) co_return std::move(**copied);
  }
  co_return co_await Compare(range, donor);
}

Async<Result<std::set<LeafIndex>>> Transfer::ReceiveChecked(ReplicaRange range, NodeId donor, Round round) {
  const Result<uint64_t> boot = co_await groups_->CheckDonor(range, donor);
  if (!boot) co_return Fail(boot.error());
  const Status intact = co_await CheckIsIntact(shard_, range, donor);
  auto unreadable = co_await ReceiveFrom(range, donor, round);
  // A donor that has dropped tables does not know which leaves they held.
  for (LeafIndex leaf = 0; unreadable && !intact && leaf < kTreeLeaves; ++leaf) unreadable->insert(leaf);
  if (unreadable && co_await groups_->CheckDonor(range, donor) != boot)
    co_return Fail(Errc::kUnavailable, "the owner may have restarted during the copy");
  co_return unreadable;
}

Async<Status> Transfer::Confirm(ReplicaRange range, NodeId owner) {
  peer::TransferConfirm confirm;
  ToProto(*shard_, range, confirm.mutable_range());
  const TimePoint deadline = shard_->Now() + shard_->config->transfer_timeout;
  const auto confirmed = co_await shard_->peers.Call<peer::Done>(owner, std::move(confirm), deadline);
  co_return confirmed ? Status{} : Fail(confirmed.error());
}

Async<Result<Transfer::Copied>> Transfer::Copy(ReplicaRange range, NodeId donor) {
  std::vector<LeafRun> runs{{0, kTreeLeaves - 1}};
  bool whole = true;
  const Result<bool> little = co_await HoldsLittle(range.partition);
  if (!little) co_return Fail(little.error());
  if (!*little) {
    auto leaves = co_await comparisons_->DifferingLeaves(range, donor, &throttle_);
    if (!leaves) co_return Fail(leaves.error());
    // Continues an interrupted copy, which goes from the first leaf to the last. Earlier leaves that differ again,
    // because of new writes, are left to the comparison, which fetches just the objects that differ.
    const auto receiving = receiving_.find(range.partition);
    const LeafIndex begin = receiving == receiving_.end() ? 0 : receiving->second.copied_to[range.n_val];
    whole = std::erase_if(*leaves, [begin](LeafIndex leaf) { return leaf < begin; }) == 0;
    runs = RunsOf(*leaves);
  }
  CopyShare& share = copies_[range];
  share.to_copy = share.copied;
  for (const auto& [first, last] : runs) share.to_copy += ShareOf(first, last + 1);
  const auto stored = [this, range](LeafIndex begin, LeafIndex end, uint64_t bytes) {
    copies_[range] += {0, ShareOf(begin, end), bytes};
    const auto receiving = receiving_.find(range.partition);
    if (receiving != receiving_.end()) receiving->second.copied_to[range.n_val] = end;
    shard_->metrics->transfer_bytes.Add(bytes);
    rate_.Add(shard_->Now(), bytes);
  };
  RangeCopy copy(shard_, &throttle_, &turns_, range, donor, stored);
  for (const LeafRun& run : runs) {
    const auto copied = co_await copy.Run(run);
    if (!copied) co_return Fail(copied.error());
    whole = whole && *copied == RangeCopy::Copied::kAll;
  }
  if (!whole) co_return std::nullopt;
  const Status synced = co_await shard_->store.SyncAll();
  if (!synced) co_return Fail(synced.error());
  co_return copy.unreadable();
}

Async<Result<bool>> Transfer::HoldsLittle(PartitionId partition) {
  KeyRange key_range = LeafKeyRange(partition, shard_->topology().partitions, 0, kTreeLeaves - 1);
  const size_t bytes = shard_->config->transfer_chunk_bytes;
  const auto page = co_await shard_->env.storage->Scan(ColumnFamily::kObjects, std::move(key_range.begin),
                                                       std::move(key_range.end), kChunkObjectsMax, bytes);
  if (!page && page.error().code == Errc::kCorrupt) co_return false;
  if (!page) co_return Fail(page.error());
  co_return !IsFull(*page, kChunkObjectsMax, bytes);
}

Async<Result<std::set<LeafIndex>>> Transfer::Compare(ReplicaRange range, NodeId owner) {
  Result<Differences> found = co_await comparisons_->CompareAll(range, owner, Urgency::kAwaited, &throttle_);
  if (!found) co_return Fail(std::move(found.error()));
  // Objects that the owner rejects are left to anti-entropy.
  if (found->keys_missed > 0) co_return Fail(Errc::kUnavailable, "not all objects could be compared");
  const Status synced = co_await shard_->store.SyncAll();
  if (!synced) co_return Fail(synced.error());
  co_return std::move(found->unreadable);
}

}  // namespace dynamo
