// Sends the calls of tables from this shard to the leader of any partition. The transactions of Redis use it, too.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <vector>

#include "common/base/prefix.h"
#include "node/core/table/calls.h"
#include "node/core/table/item/codec.h"
#include "node/service/consistent/groups.h"

namespace dynamo::table {

using consistent::kNoDeadline;

// Of a call that needs no turn among large values. The rest of the room is for the last object.
inline constexpr size_t kSmallPageBytes = MemoryQuota::kSmallBytes - 2 * KeyIndex::kCopiedBytesMax;

inline Range RangeWithPrefix(const KeyName& first) {
  return {.bucket = first.bucket, .begin = first.key, .end = EndOfPrefix(first.key), .bytes_max = kSmallPageBytes};
}

// The partition is that of the first key.
template <class Arguments>
consistent::Call CallOn(std::vector<KeyName> keys, const Arguments& arguments,
                        peer::GroupCall::Mode mode = peer::GroupCall::CHANGE) {
  const PartitionId partition = keys.empty() ? 0 : PartitionIn(keys.front().bucket, keys.front().key);
  return {{kTablesType, partition},
          std::move(keys),
          consistent::ProcedureId::kTable,
          Encode(Arguments::kVerb, arguments),
          mode};
}

// The partition is that in which the range begins.
template <class Arguments>
consistent::Call CallOnRange(Range range, const Arguments& arguments,
                             peer::GroupCall::Mode mode = peer::GroupCall::CHANGE) {
  consistent::Call call = CallOn({}, arguments, mode);
  call.group.partition = PartitionIn(range.bucket, range.begin);
  call.range = std::move(range);
  return call;
}

// With the fence of that partition as its key.
template <class Arguments>
consistent::Call CallOnFenceAndRange(const Layout& layout, Range range, const Arguments& arguments,
                                     peer::GroupCall::Mode mode = peer::GroupCall::CHANGE) {
  consistent::Call call = CallOnRange(std::move(range), arguments, mode);
  call.keys = {layout.Fence(call.group.partition)};
  return call;
}

// What one linearizable read has found.
struct FenceAndPage {
  Fence fence;
  Records page;
};

class TableCalls {
 public:
  // Both outlive it. `type`: the bucket type to which all calls go.
  TableCalls(LocalShard* shard, consistent::Groups* groups, std::string_view type = kTablesType)
      : shard_(shard), groups_(groups), type_(type) {}
  void Connect(std::function<TableCalls*(ShardIndex)> of_shard) { of_shard_ = std::move(of_shard); }

  LocalShard* shard() const { return shard_; }
  const std::string& type() const { return type_; }
  Layout layout() const { return Layout(shard_->topology().partitions); }
  std::optional<Ballot> TermLed(PartitionId partition) const { return groups_->TermLed({type_, partition}); }

  ChangeConsumers& consumers() { return consumers_; }
  // The log has passed these bytes. Tells the shards of the partitions that it has yet to finish.
  void OnLogProgress(uint64_t bytes, const std::vector<PartitionId>& unfinished, Duration copying_for);
  // Tells all shards that this node has copied its part of a round.
  void OnLogCopied(Duration took);
  // Waits before the answer to a write, but not until the deadline (rule F8).
  Async<> PauseWriter(Duration pause, TimePoint deadline);

  // As far as the failure detector tells.
  bool HasMajority(PartitionId partition) const;

  TimePoint NewDeadline() const { return shard_->Now() + shard_->config->request_timeout; }
  // Leaves a tenth of the time for what has to follow.
  TimePoint ShortlyBefore(TimePoint deadline) const { return deadline - (deadline - shard_->Now()) / 10; }

  // As Groups::Run. The call of a job has no deadline, and gets a new one.
  Async<consistent::Reply> Run(consistent::Call call);
  // As Groups::ReadWide, for any partitions.
  Async<consistent::WideReplies> ReadWide(consistent::WideRead read);
  // Runs some at a time. The replies are in the order of the calls.
  Async<std::vector<consistent::Reply>> RunEach(std::vector<consistent::Call> calls);
  // The same for the relays, which take turns: together they could send so much that healthy targets seem late.
  // `patience`: for each call, from its turn on.
  Async<std::vector<consistent::Reply>> DeliverEach(std::vector<consistent::Call> calls, Duration patience);
  // The same without the replies. Returns one of the errors.
  Async<Status> RunAll(std::vector<consistent::Call> calls);
  // Repeats a call whose reply is Swept for each page of its range.
  Async<Status> SweepRange(consistent::Call call);
  // Linearizable reads. The page is empty only at the end of the range's part in its first partition.
  Async<Result<Records>> ReadRecord(KeyName name, TimePoint deadline) { return ReadKeys({std::move(name)}, deadline); }
  Async<Result<Records>> ReadKeys(std::vector<KeyName> names, TimePoint deadline);
  Async<Result<Records>> ReadRecords(Range range, TimePoint deadline, Look look = {});

  // As ReadRecords, with the fence of the partition.
  Async<Result<FenceAndPage>> ReadWithFence(Range range, Look look = {});

  // Seals the partitions, each with its own arguments. One without a majority fails at once.
  using Seals = std::map<PartitionId, Result<Sealed>>;
  Async<Seals> SealEach(std::map<PartitionId, Seal> seals);
  Async<Seals> SealAll(Seal seal);
  // Whether this node leads the partition, on any shard.
  Async<bool> NodeLeads(PartitionId partition);

  // For a transaction with many items in the partition. Too many of those at once would use up its locks before any has
  // all that it needs. kOverloaded.
  Async<Result<KeyLocks::Guard>> AwaitTurnIn(PartitionId partition, TimePoint deadline);

  static constexpr size_t kCallsAtOnce = 64;

 private:
  // Most of them wait lazily at their targets. The room of the relays limits their bytes.
  static constexpr size_t kDeliveriesAtOnce = 512;

  Async<Result<bool>> LeadsHere(PartitionId partition);
  // `read` has only partitions of the shard.
  Async<Result<consistent::WideReplies>> ReadWideAt(ShardIndex index, consistent::WideRead read);
  // `reply` outlives these coroutines.
  Async<> RunInto(consistent::Call call, consistent::Reply* reply);
  Async<> DeliverInto(consistent::Call call, consistent::Reply* reply);

  LocalShard* shard_;
  consistent::Groups* groups_;
  std::string type_;
  std::function<TableCalls*(ShardIndex)> of_shard_;
  ChangeConsumers consumers_;
  Counter& paused_ms_ = shard_->env.metrics->counter(
      "dynamo_table_writers_paused_milliseconds_total",
      "Time for which answers to writes have waited, because an index, a stream, the log or a replica was behind.");
  size_t deliveries_ = 0;
  std::deque<Scope::Ticket> waiting_relays_;
  KeyLocks turns_{shard_->env.scope, shard_->config->key_waiters_max};
};

// Of the partitions that have answered.
Stamp HighestClock(const TableCalls::Seals& seals);
// The error of one partition that has not answered.
Status CheckAllSealed(const TableCalls::Seals& seals);

}  // namespace dynamo::table
