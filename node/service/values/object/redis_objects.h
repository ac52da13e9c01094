// The procedures of objects on the keys of a consistent Redis database, which may be locked or divided into parts.
#pragma once

#include <string_view>
#include <vector>

#include "node/service/consistent/groups.h"

namespace dynamo {

// The whole reply to a call on an object that has to be repeated at the leader. No other such reply is equal to it.
inline constexpr std::string_view kObjectIsBusy = "\xff";

// See BucketType::has_transactions.
bool HasTransactions(const ShardContext& shard, const std::string& type);

// As FurtherKeys, for a call of one key.
enum class ObjectUse : uint8_t { kRead, kReplace };
std::vector<consistent::KeyName> FurtherKeysOfObject(const ShardContext& shard, const consistent::GroupId& group,
                                                     const peer::GroupCall& call, const consistent::Objects& objects,
                                                     ObjectUse use);

// Runs a procedure on the call's only key unless a transaction holds the key, and keeps the key's parts right.
consistent::Reply RunOnObject(const ShardContext& shard, const std::string& type, consistent::View* view,
                              const consistent::Procedure& procedure);

}  // namespace dynamo
