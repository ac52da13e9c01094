#include "node/service/admin/type_deletion.h"

#include <fmt/format.h>

#include "common/base/error_phrases.h"
#include "common/base/text.h"
#include "node/core/values/key_text.h"
#include "node/env/async/shard_call.h"
#include "node/protocol/protocol_versions.h"
#include "node/service/base/range_scan.h"
#include "node/service/sites/calls.h"

namespace dynamo {
namespace {

// On the shard's own thread.
Async<Status> CheckHasNoKey(Shard* shard, peer::TypeCheck check) {
  LocalShard& here = shard->context();
  if (Status serving = here.CheckServing(); !serving) co_return serving;
  if (!co_await here.WaitForEpoch(check.epoch(), here.ReplicaDeadline()))
    co_return Fail(Errc::kUnavailable, "its topology is outdated");
  if (Status merged = co_await shard->groups().AwaitMerges(check.type()); !merged) co_return merged;
  if (Status written = co_await here.store.SyncAll(); !written) co_return written;
  if (here.key_index.incomplete() > 0) co_return Fail(Errc::kUnavailable, "it is still collecting the names of keys");
  if (!here.hints.empty()) co_return Fail(Errc::kUnavailable, "it has hints to deliver");
  Bytes of_type = here.key_index.prefix();
  ByteWriter(&of_type).String(check.type());
  for (Bytes begin = of_type;;) {
    const auto names = co_await here.env.storage->Scan(ColumnFamily::kNames, begin, EndOfPrefix(of_type), 1, 1);
    if (!names) co_return Fail(names.error());
    if (names->empty()) co_return Status{};
    if (check.type() == kTablesType && HasTables(here.topology()))
      co_return Fail(Errc::kConflict, "it has the catalog of tables");
    const std::string_view entry = names->front().key;
    ByteReader name(entry.substr(of_type.size()));
    const Bytes bucket(name.String());
    // What transactions of Redis have left is no key.
    begin = EndOfPrefix(Bytes(entry.substr(0, entry.size() - name.remaining())));
    if (IsTypeOfRedis(check.type()) && IsOrdered(check.type(), bucket)) continue;
    const ObjectKey key{check.type(), bucket, Bytes(name.Raw(name.remaining()))};
    co_return Fail(Errc::kConflict, phrase::kHasKey + ToString(key));
  }
}

}  // namespace

TypeDeletion::TypeDeletion(const std::vector<std::unique_ptr<Shard>>* shards, Decide decide,
                           SetBucketProperties set_properties)
    : shards_(shards),
      shard_(&shards->front()->context()),
      decide_(std::move(decide)),
      set_properties_(std::move(set_properties)) {
  shard_->peer_handlers.Add(shard_->env.scope, this, &TypeDeletion::OnCheck);
}

Async<Result<uint64_t>> TypeDeletion::Delete(TopologyChange change) {
  const std::string name = std::get<DeleteBucketType>(change.what).name;
  const auto refuse = [&name](const Error& why) {
    return Fail(why.code, fmt::format("bucket type {} is not deleted: {}", name, why.message));
  };
  if (Status serving = shard_->CheckServing(); !serving) co_return Fail(std::move(serving.error()));
  if (shard_->catch_up) static_cast<void>(co_await shard_->catch_up());
  if (const auto valid = ApplyChange(shard_->topology(), change); !valid) co_return Fail(valid.error());
  // Clients of a type that is in use must not notice the attempt.
  Status empty;
  if (shard_->HasType(name)) empty = co_await AskAllMembers(name, /*leftovers=*/false);
  if (!empty) co_return refuse(empty.error());

  const Result<uint64_t> epoch = co_await decide_(std::move(change));
  if (!epoch) co_return epoch;
  co_await shard_->WaitForEpoch(*epoch, shard_->ReplicaDeadline());
  if (shard_->HasType(name)) co_return refuse({Errc::kConflict, "it exists again since that operation; use a new id"});
  const Status finished = co_await Finish(name);
  if (finished) co_return epoch;
  co_return finished.error().code == Errc::kTimeout ? Fail(finished.error()) : refuse(finished.error());
}

Async<Status> TypeDeletion::Finish(std::string name) {
  using enum FinishDeletion::Outcome;
  const BucketType hidden = shard_->topology().types.at(name);
  if (!hidden.may_return) co_return Status{};
  // After the first round no member acknowledges a write, so the second round sees all that were acknowledged.
  Status empty;
  for (int round = 0; round < 2 && empty; ++round) empty = co_await AskAllMembers(name, /*leftovers=*/false);
  TopologyChange finish{{}, {}, FinishDeletion{name, hidden.deleted_at, empty ? kDeleted : kTypeReturns}};
  const Result<uint64_t> epoch = co_await decide_(std::move(finish));
  if (!epoch || !co_await shard_->WaitForEpoch(*epoch, shard_->ReplicaDeadline())) {
    co_return Fail(Errc::kTimeout, fmt::format("the deletion of bucket type {} is unfinished; the members finish it or "
                                               "take it back once most voters answer",
                                               name));
  }
  if (shard_->HasType(name)) co_return empty ? Fail(Errc::kUnavailable, "another member has taken that back") : empty;
  co_await ResetProperties(name);
  co_return Status{};
}

void TypeDeletion::OnTopology() {
  const auto may_return = [](const auto& type) { return type.second.may_return; };
  if (shard_->has_topology() && std::ranges::any_of(shard_->topology().types, may_return)) finishing_.Wake();
}

// A deletion counts as abandoned once two turns have seen it.
Async<Result<Duration>> TypeDeletion::FinishAbandoned() {
  const std::set<uint64_t> earlier = std::exchange(unfinished_, {});
  std::vector<std::string> abandoned;
  for (const auto& [name, type] : shard_->topology().types) {
    if (!type.may_return) continue;
    unfinished_.insert(type.deleted_at);
    if (earlier.contains(type.deleted_at) && shard_->serving) abandoned.push_back(name);
  }
  for (const std::string& name : abandoned) {
    const Status deleted = co_await Finish(name);
    if (!deleted) shard_->env.log.Warn("type_not_deleted type={} error={}", name, Quoted(deleted.error().message));
  }
  // The deleting node needs up to two rounds and a decision.
  co_return unfinished_.empty() ? Job::kUntilWoken : 3 * shard_->config->request_timeout;
}

Async<Status> TypeDeletion::CheckNameIsFree(CreateBucketType* wanted) {
  const BucketType* type = shard_->has_topology() ? shard_->TypeOf({wanted->name, {}, {}}) : nullptr;
  if (type == nullptr || !type->deleted()) co_return Status{};
  const uint64_t deleted_at = type->deleted_at;
  const Status free = co_await AskAllMembers(wanted->name, /*leftovers=*/!TakesLeftovers(shard_->topology(), *wanted));
  if (!free) {
    const bool has_key = phrase::TypeHasKey(free.error().message);
    co_return Fail(free.error().code, fmt::format("the name of the deleted bucket type {} is not free yet: {}{}",
                                                  wanted->name, free.error().message,
                                                  has_key ? "; repeat the deletion, which brings the type back" : ""));
  }
  co_await ResetProperties(wanted->name);
  wanted->after_deletion = deleted_at;
  co_return Status{};
}

Async<Status> TypeDeletion::AskAllMembers(std::string type, bool leftovers) {
  peer::TypeCheck check;
  check.set_type(type);
  check.set_epoch(shard_->epoch());
  check.set_leftovers(leftovers);
  const std::vector<NodeId> members = shard_->topology().MemberIds();
  const auto answers =
      co_await AskMembers(shard_, members, AsRequest(check), shard_->Now() + shard_->config->request_timeout);
  Status all;
  for (size_t i = 0; i < members.size(); ++i) {
    // A finding says more than a member that is silent.
    if (answers[i] || (!all && all.error().code == Errc::kConflict)) continue;
    const Member* member = shard_->topology().Find(members[i]);
    all = Fail(answers[i].error().code == Errc::kConflict ? Errc::kConflict : Errc::kUnavailable,
               fmt::format("node {}: {}", member != nullptr ? member->name : ToString(members[i]),
                           answers[i].error().message));
  }
  co_return all;
}

// After a failure the next creation tries again.
Async<> TypeDeletion::ResetProperties(std::string type) {
  std::vector<std::string> buckets;
  for (const auto& [name, entry] : shards_->front()->router().buckets()) {
    if (name.first == type && !IsEmpty(entry.set)) buckets.push_back(name.second);
  }
  BucketPropertiesChange reset;
  reset.reset = true;
  for (const std::string& bucket : buckets) static_cast<void>(co_await set_properties_(type, bucket, reset));
}

Async<Result<peer::Done>> TypeDeletion::OnCheck(peer::TypeCheck check) {
  if (Status serving = shard_->CheckServing(); !serving) co_return Fail(std::move(serving.error()));
  if (shard_->epoch() < check.epoch() && shard_->catch_up) static_cast<void>(co_await shard_->catch_up());
  Status empty;
  for (ShardIndex index = 0; empty && index < shards_->size(); ++index) {
    Shard* const there = (*shards_)[index].get();
    ShardWork<Status> work = [there, check] { return CheckHasNoKey(there, check); };
    empty = co_await CallShard<Status>(shard_->env, there->context().env, index,
                                       shard_->Now() + shard_->config->request_timeout, std::move(work));
  }
  if (empty && check.leftovers()) empty = co_await AwaitSearch(check);
  co_return empty.map([] { return peer::Done(); });
}

Async<Status> TypeDeletion::AwaitSearch(peer::TypeCheck check) {
  if (search_ == nullptr || search_->check.type() != check.type() || search_->check.epoch() != check.epoch()) {
    search_ = std::make_shared<Search>(Search{std::move(check), Event(*shard_->env.scope)});
    shard_->env.scope->Spawn(RunSearch(search_));
  }
  const std::shared_ptr<Search> search = search_;
  if (!co_await WaitUntil(search->ended, *shard_->env.clock, shard_->Now() + shard_->config->request_timeout / 2)) {
    co_return Fail(Errc::kUnavailable,
                   fmt::format("it has searched {} of {} partitions for tombstones; repeat the request", search->next,
                               shard_->topology().partitions));
  }
  if (!search->outcome && search_ == search) search_ = nullptr;
  co_return search->outcome;
}

Async<> TypeDeletion::RunSearch(std::shared_ptr<Search> search) {
  for (; search->outcome && search->next < shard_->topology().partitions; ++search->next) {
    search->outcome = co_await SearchPartition(search->check.type(), search->next);
    if (search_ != search) search->outcome = Fail(Errc::kUnavailable, "another search has begun");
  }
  search->ended.Set();
}

Async<Status> TypeDeletion::SearchPartition(std::string type, PartitionId partition) {
  constexpr size_t kObjectsAtOnce = 1024, kBytesAtOnce = 1u << 20;
  const uint32_t partitions = shard_->topology().partitions;
  RangeScan scan(shard_->env.storage, ColumnFamily::kObjects, partitions,
                 LeafKeyRange(partition, partitions, 0, kTreeLeaves - 1));
  while (!scan.at_end()) {
    const Result<std::vector<KeyValue>> page = co_await scan.Next(kObjectsAtOnce, kBytesAtOnce);
    if (!page) co_return Fail(page.error());
    for (const KeyValue& object : *page) {
      if (const Result<ObjectKey> key = ParseStorageKey(object.key); !key || key->type != type) continue;
      co_return Fail(Errc::kConflict,
                     shard_->TypeOf({type, {}, {}})->consistent()
                         ? "a consistent type that was written can return only as a consistent type with its N"
                         : "it has tombstones of the type; wait until they are reaped, after reap-age-min-ms");
    }
    co_await shard_->background_admission.Spend(BytesOf(*page));
  }
  co_return scan.unreadable() == 0 ? Status() : Fail(Errc::kUnavailable, "some of its objects are damaged");
}

}  // namespace dynamo
