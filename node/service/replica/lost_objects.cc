#include "node/service/replica/lost_objects.h"

#include <string>
#include <utility>

#include "node/env/synced_write.h"
#include "node/service/membership/membership_volume.h"
#include "node/service/membership/node_identity.h"

namespace dynamo {
namespace {

// Its value is the last loss after which the partition was fetched.
Bytes RefetchedKey(PartitionId partition) { return "refetched/" + std::to_string(partition); }

}  // namespace

Async<Status> LostObjects::Load() {
  Storage* storage = shard_->env.storage;
  auto loss = co_await storage->Get(ColumnFamily::kMeta, kLastLossKey);
  if (!loss) co_return Fail(std::move(loss.error()));
  if (!*loss) co_return Status{};
  loss_ = std::move(**loss);
  const auto accepted = co_await storage->Get(ColumnFamily::kMeta, kAcceptedLossKey);
  if (!accepted) co_return Fail(accepted.error());
  is_accepted_ = *accepted == loss_;
  for (PartitionId partition = 0; partition < shard_->topology().partitions; ++partition) {
    if (shard_->ShardOf(partition) != shard_->env.link->self()) continue;
    const auto refetched = co_await storage->Get(ColumnFamily::kMeta, RefetchedKey(partition));
    if (!refetched) co_return Fail(refetched.error());
    if (*refetched != loss_) partitions_.insert(partition);
  }
  co_return Status{};
}

// The fetched objects precede this write in the log, so that its sync covers them.
Async<> LostObjects::OnRefetched(PartitionId partition) {
  const Status stored = co_await StoreMeta(shard_->env.storage, RefetchedKey(partition), loss_);
  if (stored) partitions_.erase(partition);
  if (partitions_.empty() && on_all_refetched_) on_all_refetched_();
}

Error MayHaveLostObjects() {
  return {Errc::kUnavailable,
          "an owner has dropped damaged files, and has not yet fetched their objects from the other owners; see "
          "dynamoctl doctor"};
}

}  // namespace dynamo
