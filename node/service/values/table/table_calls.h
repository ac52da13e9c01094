// Sends the calls of tables from this shard to the leader of any partition.
#pragma once

#include <functional>
#include <vector>

#include "node/core/table/calls.h"
#include "node/core/table/item/codec.h"
#include "node/service/consistent/groups.h"

namespace dynamo::table {

using consistent::kNoDeadline;

// Of a call that needs no turn among large values. The rest of the room is for the last object.
inline constexpr size_t kSmallPageBytes = ValueRoom::kSmallBytes - 2 * KeyIndex::kCopiedBytesMax;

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

class TableCalls {
 public:
  // Both outlive it.
  TableCalls(LocalShard* shard, consistent::Groups* groups) : shard_(shard), groups_(groups) {}
  void Connect(std::function<TableCalls*(ShardIndex)> of_shard) { of_shard_ = std::move(of_shard); }

  LocalShard* shard() const { return shard_; }
  Layout layout() const { return Layout(shard_->topology().partitions); }
  std::optional<Ballot> TermLed(PartitionId partition) const { return groups_->TermLed({kTablesType, partition}); }

  TimePoint NewDeadline() const { return shard_->Now() + shard_->config->request_timeout; }
  // Leaves a tenth of the time for what has to follow.
  TimePoint ShortlyBefore(TimePoint deadline) const { return deadline - (deadline - shard_->Now()) / 10; }

  // As Groups::Run. The call of a job has no deadline, and gets a new one.
  Async<consistent::Reply> Run(consistent::Call call);
  // Runs some at a time, and starts no more after a failure. The replies are in any order.
  Async<Result<std::vector<Bytes>>> Collect(std::vector<consistent::Call> calls);
  // The same without the replies.
  Async<Status> RunAll(std::vector<consistent::Call> calls);
  // Repeats a call whose reply is Swept for each page of its range.
  Async<Status> SweepRange(consistent::Call call);
  // Linearizable reads. The page is empty only at the end of the range's part in its first partition.
  Async<Result<Records>> ReadRecord(KeyName name, TimePoint deadline);
  Async<Result<Records>> ReadRecords(Range range, TimePoint deadline, Look look = {});

  // For a transaction with many items in the partition. Too many of those at once would use up its locks before any has
  // all that it needs. kOverloaded.
  Async<Result<KeyLocks::Guard>> AwaitTurnIn(PartitionId partition, TimePoint deadline);

  static constexpr size_t kCallsAtOnce = 64;

 private:
  // `all` outlives the coroutine.
  Async<> RunAmong(consistent::Call call, Result<std::vector<Bytes>>* all);

  LocalShard* shard_;
  consistent::Groups* groups_;
  std::function<TableCalls*(ShardIndex)> of_shard_;
  KeyLocks turns_{shard_->env.scope, shard_->config->key_waiters_max};
};

}  // namespace dynamo::table
