#include "node/service/values/object/redis_objects.h"

#include <utility>

#include "node/core/consistent/stored_redis_key.h"
#include "node/core/redis/key_name.h"
#include "node/core/table/locked_keys.h"

namespace dynamo {

bool HasTransactions(const ShardContext& shard, const std::string& type) {
  const auto found = shard.topology().types.find(type);
  return found != shard.topology().types.end() && found->second.has_transactions;
}

std::vector<consistent::KeyName> FurtherKeysOfObject(const ShardContext& shard, const consistent::GroupId& group,
                                                     const peer::GroupCall& call, const consistent::Objects& objects,
                                                     ObjectUse use) {
  if (call.keys_size() != 1 || !redis::HasDatabases(group.type) || !HasTransactions(shard, group.type)) return {};
  const uint32_t partitions = shard.topology().partitions;
  const consistent::KeyName name{call.keys(0).bucket(), call.keys(0).key()};
  std::vector<consistent::KeyName> further;
  if (const auto directory = use == ObjectUse::kRead ? redis::DirectoryOf(objects.at(name)) : std::nullopt)
    further = consistent::NamesOfAllParts(name, *directory, partitions);
  further.push_back(table::Layout(partitions).Fence(group.partition));
  return further;
}

consistent::Reply RunOnObject(const ShardContext& shard, const std::string& type, consistent::View* view,
                              const consistent::Procedure& procedure) {
  if (view->names().size() != 1 || !redis::HasDatabases(type) || !HasTransactions(shard, type)) return procedure(view);
  const consistent::KeyName& name = view->names().front();
  if (!redis::IsRedisKey({type, name.bucket, {}}) || !redis::HasPositionOfItsKey(name.key)) return procedure(view);
  const uint32_t partitions = shard.topology().partitions;
  const Result<table::LockedKeys> locks = table::LockedKeys::In(view, table::Layout(partitions));
  if (!locks) return Fail(locks.error());
  if (locks->AreHeld(/*attempt=*/0)) {
    view->Wait();
    return Bytes(kObjectIsBusy);
  }
  consistent::StoredRedisKey key(view, 0, partitions);
  consistent::Reply reply = procedure(view);
  if (reply && view->has_writes()) key.OnReplaced();
  return reply;
}

}  // namespace dynamo
