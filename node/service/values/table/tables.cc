#include "node/service/values/table/tables.h"

#include <fmt/format.h>

#include "node/core/table/procedures.h"
#include "node/protocol/protocol_versions.h"
#include "node/service/values/table/items.h"
#include "node/service/values/table/relay.h"
#include "node/service/values/table/table_sizes.h"
#include "node/service/values/table/task_runner.h"

namespace dynamo::table {
namespace {

// The waiters of AWS's SDKs look a second time only after 20 s.
constexpr Duration kTasksAwaitedFor = std::chrono::seconds(2), kLookAtTasksEvery = std::chrono::milliseconds(20);
// A relay has its entries in memory several times.
constexpr size_t kBytesOfRelays = 4u << 20;

}  // namespace

struct Tables::Parts {
  Parts(LocalShard* shard, consistent::Groups* groups)
      : calls(shard, groups),
        catalog(&calls),
        sizes(shard, &catalog),
        relay_room(shard->env.scope, shard->env.clock, kBytesOfRelays),
        expired(shard->env.metrics->counter("dynamo_table_items_expired_total",
                                            "Number of items that their TTL has deleted.")) {}

  TableCalls calls;
  Catalog catalog;
  TableSizes sizes;
  ValueRoom relay_room;
  Counter& expired;
  FailureLog relay_failures{LogLevel::kWarn, "table_index_waits"};
  std::map<PartitionId, Relay> relays;
  std::optional<TaskRunner> tasks;
};

Tables::Tables(LocalShard* shard, consistent::Groups* groups)
    : shard_(shard), parts_(std::make_unique<Parts>(shard, groups)) {
  groups->AddProcedure(consistent::ProcedureId::kTable,
                       [this](const std::string& type, std::string_view arguments, consistent::View* view) {
                         return type == kTablesType ? RunAsLeader(arguments, view) : Fail(MalformedRecord());
                       });
}

Tables::~Tables() = default;

void Tables::Connect(std::function<Tables*(ShardIndex)> of_shard, ChangeTopology change_topology) {
  parts_->calls.Connect([of_shard = std::move(of_shard)](ShardIndex index) { return &of_shard(index)->parts_->calls; });
  change_topology_ = std::move(change_topology);
}

// ---- Jobs

void Tables::OnView() {
  if (!HasTables(shard_->topology()) || std::exchange(started_, true)) return;
  for (PartitionId partition = 0; partition < shard_->topology().partitions; ++partition) {
    if (shard_->ShardOf(partition) != shard_->env.link->self()) continue;
    parts_->relays.try_emplace(partition, &parts_->calls, &parts_->relay_room, &parts_->relay_failures, partition);
    if (partition == kCatalogPartition) parts_->tasks.emplace(&parts_->calls, &parts_->catalog);
  }
  shard_->env.scope->Spawn(KeepReviewing());
  shard_->env.scope->Spawn(parts_->catalog.KeepRefreshing());
}

Async<> Tables::KeepReviewing() {
  Gauge& delay = shard_->env.metrics->gauge("dynamo_table_index_delay_seconds",
                                            "Age of the oldest write that has not reached its global indexes.",
                                            {{"shard", std::to_string(shard_->env.link->self())}});
  for (;;) {
    co_await SleepUntil(*shard_->env.scope, *shard_->env.clock, shard_->Now() + std::chrono::seconds(1));
    Duration longest{0};
    for (auto& [partition, relay] : parts_->relays) {
      relay.Review();
      longest = std::max(longest, relay.delay());
    }
    delay.Set(std::chrono::duration_cast<std::chrono::seconds>(longest).count());
    if (parts_->tasks) parts_->tasks->Review();
  }
}

consistent::Reply Tables::RunAsLeader(std::string_view arguments, consistent::View* view) {
  const std::vector<KeyName>& names = view->names();
  const auto relay =
      names.empty() ? parts_->relays.end() : parts_->relays.find(PartitionIn(names[0].bucket, names[0].key));
  const bool has_relay = relay != parts_->relays.end();
  Surroundings surroundings{parts_->calls.layout(), has_relay && relay->second.delay() > Relay::kDelayMax};
  consistent::Reply reply = RunProcedure(arguments, view, &surroundings);
  if (surroundings.appended > 0 && has_relay) relay->second.OnAppended();
  if (surroundings.added_tasks && parts_->tasks) parts_->tasks->OnTasksAdded();
  return reply;
}

// ---- Definitions

TablePtr Tables::Cached(const std::string& name) const {
  TablePtr table = parts_->catalog.Cached(name);
  return table != nullptr && table->definition.state == State::kActive ? table : nullptr;
}

Async<Result<TablePtr>> Tables::Load(std::string name) { return parts_->catalog.Load(std::move(name)); }

Async<Result<std::vector<std::string>>> Tables::List(std::string after, size_t limit) {
  return parts_->catalog.List(std::move(after), limit);
}

Async<Result<std::vector<Task>>> Tables::Tasks() {
  if (Status there = co_await parts_->catalog.CheckType(); !there) co_return Fail(std::move(there.error()));
  Result<std::map<Bytes, Task>> by_key = co_await parts_->catalog.Tasks();
  if (!by_key) co_return Fail(std::move(by_key.error()));
  std::vector<Task> tasks;
  for (auto& [key, task] : *by_key) tasks.push_back(std::move(task));
  co_return tasks;
}

TableSize Tables::SizeOf(const TablePtr& table, uint64_t index_id) { return parts_->sizes.Of(table, index_id); }

void Tables::DrawIds(Schema* schema) {
  if (schema->id == 0) schema->id = shard_->env.random->Secret() | 1;
  for (Index& index : schema->indexes) {
    if (index.id == 0) index.id = shard_->env.random->Secret() | 1;
  }
}

Async<Status> Tables::CreateType() {
  if (shard_->topology().types.contains(kTablesType))
    co_return Fail(Errc::kUnsupported,
                   "this cluster cannot have tables, because its bucket type tables is not consistent");
  const uint32_t n_val = shard_->topology().MemberIds().size() < 3 ? 1 : 3;
  TopologyChange change;
  change.operation_id = fmt::format("create-tables-{}", n_val);
  change.what = CreateBucketType{kTablesType, {ConflictPolicy::kConsistent, n_val}};
  const Result<uint64_t> epoch = co_await change_topology_(std::move(change));
  if (epoch) co_await shard_->WaitForEpoch(*epoch, shard_->ReplicaDeadline());
  if (HasTables(shard_->topology())) co_return Status{};
  co_return Fail(Errc::kUnavailable,
                 "cannot create the bucket type tables: " + (epoch ? "timeout" : epoch.error().message));
}

Async<Result<Definition>> Tables::Create(Definition definition) {
  Status ready = co_await parts_->catalog.CheckType();
  if (!ready && ready.error().code == Errc::kNotFound) ready = co_await CreateType();
  if (!ready) co_return Fail(std::move(ready.error()));
  ready = CheckMembersSupport(*shard_->view(), kTablesVersion, "a table", UnknownRelease::kIgnored);
  if (!ready) co_return Fail(ready.error().WithCode(Errc::kUnavailable));
  DrawIds(&definition.schema);
  definition.created_us = shard_->CorrectedWallTime();
  const auto stored = co_await parts_->catalog.Swap(definition.name, SwapDefinition{0, definition});
  if (stored) co_return definition;
  if (stored.error().code == Errc::kConflict)
    co_return Fail(Errc::kAlreadyExists, "Table already exists: " + definition.name);
  co_return Fail(stored.error());
}

Async<Result<Definition>> Tables::Replace(TablePtr table, Definition next) {
  DrawIds(&next.schema);
  auto stored = co_await parts_->catalog.Swap(next.name, SwapDefinition{table->version, next});
  if (!stored) co_return Fail(std::move(stored.error()));
  const bool has_tasks = next.state == State::kDeleting || Encode(next.schema) != Encode(table->schema());
  for (const TimePoint until = shard_->Now() + kTasksAwaitedFor; has_tasks && shard_->Now() < until;) {
    co_await SleepUntil(*shard_->env.scope, *shard_->env.clock, shard_->Now() + kLookAtTasksEvery);
    const Result<TablePtr> now = co_await Load(next.name);
    if (!now || (*now)->definition.settled()) break;
  }
  co_return stored->value_or(next);
}

// ---- Items

void Tables::OnServed(Operation operation, const Error* error, TimePoint began) {
  // The caller asks again, with room for the item.
  if (error != nullptr && error->code == Errc::kTooLarge) return;
  shard_->metrics->OnCoordinated(operation, error, shard_->Now() - began);
  if (error == nullptr) shard_->background_admission.RecordClientLatency(shard_->Now() - began);
}

Async<Result<Written>> Tables::Write(TablePtr table, WriteItem write) {
  const TimePoint began = shard_->Now();
  const Operation operation = write.kind == WriteItem::Kind::kDelete ? Operation::kDelete : Operation::kPut;
  Result<Written> written = co_await WriteOne(&parts_->catalog, std::move(table), std::move(write));
  OnServed(operation, written ? nullptr : &written.error(), began);
  co_return written;
}

Async<Result<Got>> Tables::Get(TablePtr table, Item key, GetItem get, bool consistent) {
  const TimePoint began = shard_->Now();
  Result<Got> got = co_await GetOne(&parts_->catalog, std::move(table), std::move(key), std::move(get), consistent);
  OnServed(Operation::kGet, got ? nullptr : &got.error(), began);
  co_return got;
}

Async<Result<ItemPage>> Tables::Read(TablePtr table, PageRequest request) {
  return ReadPage(&parts_->catalog, shard_->env.scope, std::move(table), std::move(request));
}

Async<> Tables::Expire(KeyPtr key) {
  const Result<TablePtr> table = co_await parts_->catalog.FindById(IdOf(key->key.bucket));
  if (!table) co_return;
  consistent::Call call =
      CallOn({{key->key.bucket, key->key.key}},
             WriteItem{.kind = WriteItem::Kind::kExpire, .item = {}, .expired_by = shard_->CorrectedWallTime()});
  const Result<Written> written =
      (co_await parts_->catalog.RunFenced(*table, std::move(call))).and_then(Decode<Written>);
  if (written && written->outcome == Written::Outcome::kDone) parts_->expired.Add();
}

Async<Result<RestoreOutcome>> Tables::Restore(uint64_t table_id, Bytes object) {
  const Result<Bytes> value = ValueOfObject(object);
  const Result<StoredItem> stored = value.and_then(DecodeStoredItem);
  if (!stored) co_return Fail(stored.error());
  if (!MeasureItem(stored->item)) co_return Fail(NestedTooDeeply());
  const Result<TablePtr> table = co_await parts_->catalog.FindById(table_id);
  if (!table) co_return Fail(table.error());
  WriteItem write{WriteItem::Kind::kRestore, Item(stored->item)};
  const Result<Written> written = co_await WriteOne(&parts_->catalog, *table, std::move(write));
  if (!written) co_return Fail(written.error());
  if (written->outcome == Written::Outcome::kIndexesBehind)
    co_return Fail(Errc::kOverloaded, "the global indexes are behind");
  co_return written->outcome == Written::Outcome::kDone ? RestoreOutcome::kRestored : RestoreOutcome::kDone;
}

}  // namespace dynamo::table
