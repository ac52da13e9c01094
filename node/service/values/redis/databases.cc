#include "node/service/values/redis/databases.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "node/core/redis/key_name.h"
#include "node/protocol/protocol_versions.h"
#include "node/service/values/object/redis_objects.h"
#include "node/service/values/table/status_cleanup.h"

namespace dynamo {
namespace {

Async<Result<Duration>> AddTransactionsOnce(RedisDatabases* databases, std::string type) {
  constexpr Duration kAgainAfter = std::chrono::seconds(5);
  const Status added = co_await databases->AddTransactions(std::move(type));
  co_return added ? Job::kUntilWoken : kAgainAfter;
}

}  // namespace

RedisDatabases::Type::Type(RedisDatabases* databases, consistent::Groups* groups, std::string_view name)
    : calls(databases->shard_, groups, name), adding_transactions(databases->shard_->env, [this, databases] {
        return AddTransactionsOnce(databases, calls.type());
      }) {}

RedisDatabases::RedisDatabases(LocalShard* shard, consistent::Groups* groups)
    : shard_(shard),
      changes_(shard->env.scope, /*waiters_max=*/SIZE_MAX),
      first_(this, groups, redis::kBucketType),
      further_(this, groups, redis::kConsistentBucketType) {}

void RedisDatabases::Connect(const std::function<RedisDatabases*(ShardIndex)>& of_shard,
                             ChangeTopology change_topology) {
  for (Type* const type : {&first_, &further_})
    type->calls.Connect([of_shard, type](ShardIndex index) { return of_shard(index)->CallsOf(type->calls.type()); });
  change_topology_ = std::move(change_topology);
}

RedisDatabases::Type& RedisDatabases::OfType(std::string_view name) {
  return name == redis::kBucketType ? first_ : further_;
}

// ---- Abandoned transactions

void RedisDatabases::OnView() {
  for (Type* const type : {&first_, &further_}) {
    if (!type->is_started && HasTransactions(*shard_, type->calls.type())) Start(type);
  }
}

void RedisDatabases::Start(Type* type) {
  type->is_started = true;
  for (PartitionId partition = 0; partition < shard_->topology().partitions; ++partition) {
    if (shard_->ShardOf(partition) == shard_->env.link->self())
      type->resolvers.try_emplace(partition, &type->calls, &lock_failures_, partition);
  }
  Job::Every(shard_->env.scope, shard_->env.clock, std::chrono::seconds(1), [type] {
    for (auto& [partition, resolver] : type->resolvers) resolver.Review();
  });
  shard_->env.scope->Spawn(table::KeepDeletingStatuses(&type->calls));
}

void RedisDatabases::OnLocked(const consistent::GroupId& group) {
  auto& resolvers = OfType(group.type).resolvers;
  if (const auto found = resolvers.find(group.partition); found != resolvers.end()) found->second.OnLocked();
}

// ---- The types

Async<Status> RedisDatabases::Decide(CreateBucketType wanted) {
  TopologyChange change;
  change.operation_id = fmt::format("{}-{}", wanted.type.has_transactions ? "add-transactions" : "create", wanted.name);
  change.what = std::move(wanted);
  const Result<uint64_t> epoch = co_await change_topology_(std::move(change));
  if (!epoch) co_return Fail(epoch.error());
  if (co_await shard_->WaitForEpoch(*epoch, shard_->ReplicaDeadline())) co_return Status{};
  co_return Fail(Errc::kUnavailable, "the new topology has not arrived");
}

Async<Status> RedisDatabases::Create(std::string type) {
  const TimePoint deadline = shard_->Now() + shard_->config->request_timeout;
  if (Status serving = shard_->CheckServing(); !serving) co_return serving;
  const Result<KeyLocks::Guard> turn = co_await changes_.Lock();
  Status created = Fail(Errc::kUnavailable, "earlier attempts have taken the time");
  if (shard_->Now() < deadline) {
    co_await shard_->FetchTopologyIfTypeUnknown({type, {}, {}});
    if (shard_->HasType(type)) co_return Status{};
    if (Error why = shard_->WhyNoType(type); why.code != Errc::kNotFound) co_return Fail(std::move(why));
    created = co_await Decide({type, {ConflictPolicy::kConsistent}});
  }
  // Somebody else may have created it, with another policy.
  if (!created && shard_->Now() < deadline) co_await shard_->FetchTopologyIfTypeUnknown({type, {}, {}});
  if (created || shard_->HasType(type)) co_return Status{};
  co_return Fail({Errc::kUnavailable,
                  fmt::format("cannot create the bucket type {}: {}", type, created.error().message), Effect::kNone});
}

bool RedisDatabases::MayHaveTransactions(std::string_view type) const {
  if (!shard_->has_topology() || HasTransactions(*shard_, std::string(type))) return true;
  const auto is_older = [this](NodeId member) {
    const auto known = shard_->view()->nodes.find(member);
    return known != shard_->view()->nodes.end() && known->second.protocol_version < kRelease040Version;
  };
  return std::ranges::none_of(shard_->topology().MemberIds(), is_older);
}

Async<Status> RedisDatabases::AddTransactions(std::string type) {
  const TimePoint deadline = shard_->Now() + shard_->config->request_timeout;
  const Result<KeyLocks::Guard> turn = co_await changes_.Lock();
  const BucketType* const there = shard_->topology().FindType(type);
  if (there == nullptr || !there->consistent() || there->has_transactions) co_return Status{};
  Status added = CheckMembersSupport(*shard_->view(), kRelease040Version, "that");
  if (shard_->Now() >= deadline) added = Fail(Errc::kUnavailable, "earlier attempts have taken the time");
  if (added)
    added = co_await Decide({type, {.policy = there->policy, .n_val = there->n_val, .has_transactions = true}});
  if (added) co_return added;
  co_return Fail(
      {Errc::kUnavailable,
       fmt::format("cannot prepare the bucket type {} for commands of several keys: {}", type, added.error().message),
       Effect::kNone});
}

void RedisDatabases::AddTransactionsSoon(const std::string& type) {
  Job& adding = OfType(type).adding_transactions;
  if (!adding.running() && MayHaveTransactions(type)) adding.Wake();
}

}  // namespace dynamo
