#include "node/service/values/redis/consistent_commands.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "node/core/redis/consistent/transaction_plan.h"
#include "node/service/consistent/admission.h"
#include "node/service/values/object/redis_objects.h"
#include "node/service/values/redis/commands_procedure.h"
#include "node/service/values/redis/transaction.h"

namespace dynamo {

Duration ExtraTimeFor(const CommandsRequest& request) {
  constexpr Duration kOfAKey{200};
  constexpr size_t kBytesOfAMicrosecond = 5;
  size_t bytes = 0;
  for (const redis::Command& command : request.commands) {
    for (const Bytes& word : command) bytes += word.size();
  }
  return kOfAKey * std::ssize(request.named_keys) + Duration(bytes / kBytesOfAMicrosecond);
}

ConsistentCommands::ConsistentCommands(RedisKeys* keys, consistent::Groups* groups)
    : keys_(keys),
      shard_(keys->shard),
      groups_(groups),
      databases_(shard_, groups),
      transactions_(&shard_->env, std::bind_front(&ConsistentCommands::RunTransaction, this)) {
  AddCommandsProcedure(keys, std::bind_front(&RedisDatabases::OnLocked, &databases_), groups);
}

Async<Result<CommandsReply>> ConsistentCommands::Execute(KeyPtr key, CommandsRequest request, TimePoint deadline) {
  const std::string& type = key->key.type;
  const bool has_transactions = HasTransactions(*shard_, type);
  if (!has_transactions) databases_.AddTransactionsSoon(type);
  request.seed = shard_->env.random->rng().Next();
  if (IsOfOnePartition(*key, request)) {
    Result<CommandsReply> reply = co_await RunAsOneStep(key, &request, deadline);
    if (reply || reply.error().code != Errc::kTooLarge) co_return reply;
    // Smaller pieces help only commands that work on each key alone.
    const bool may_be_cut =
        request.named_keys.size() > 1 && std::ranges::none_of(request.commands, redis::NeedsSeveralValues);
    if (!has_transactions || !may_be_cut) co_return reply;
  }
  if (!has_transactions) {
    if (Status added = co_await databases_.AddTransactions(type); !added) co_return Fail(std::move(added.error()));
  }
  Result<CommandsReply> reply = co_await transactions_.Run(std::move(request), deadline);
  if (reply && reply->copies != 0) reply->copies = MajorityOf(*key);
  co_return reply;
}

bool ConsistentCommands::IsOfOnePartition(const PlacedKey& key, const CommandsRequest& request) const {
  if (request.named_keys.empty()) return true;
  const auto is_here = [&](const Bytes& name) {
    return redis::PartitionOfObjectKey(name, shard_->topology().partitions) == key.partition;
  };
  const auto changes_database = [](const redis::Command& command) {
    return SameWord(command.front(), "select") || redis::TargetDatabaseOf(command);
  };
  return std::ranges::all_of(request.named_keys, is_here) && std::ranges::none_of(request.commands, changes_database);
}

Async<Result<CommandsReply>> ConsistentCommands::RunAsOneStep(KeyPtr key, const CommandsRequest* request,
                                                              TimePoint deadline) {
  Result<consistent::Call> call = CallOfCommands(*shard_, key->partition, *request, /*piece=*/nullptr);
  if (!call) co_return Fail(std::move(call.error()));
  call->deadline = deadline;
  const bool reads = !request->commands.empty() && std::ranges::all_of(request->commands, redis::IsRead);
  for (call->mode = reads ? peer::GroupCall::READ : peer::GroupCall::CHANGE;; call->mode = peer::GroupCall::CHANGE) {
    const consistent::Reply encoded = co_await consistent::RunWhenAdmitted(&shard_->env, groups_, &*call, kNotAdmitted);
    if (!encoded) co_return Fail(encoded.error());
    if (*encoded == kNotAdmitted) co_return Fail(NeverAdmitted());
    Result<CommandsOutcome> outcome = OutcomeOfCommands(*request, *encoded);
    if (!outcome) co_return Fail(std::move(outcome.error()));
    if (outcome->has_written && call->mode == peer::GroupCall::READ) continue;
    if (outcome->has_written) outcome->reply.copies = MajorityOf(*key);
    co_return std::move(outcome->reply);
  }
}

Async<Result<CommandsReply>> ConsistentCommands::RunTransaction(CommandsRequest request, TimePoint deadline) {
  table::TableCalls* const calls = databases_.CallsOf(request.key.type);
  return RunRedisTransaction(keys_, calls, std::move(request), deadline);
}

uint32_t ConsistentCommands::MajorityOf(const PlacedKey& key) const {
  return static_cast<uint32_t>(shard_->PreferenceListOf(key).owners.size() / 2 + 1);
}

}  // namespace dynamo
