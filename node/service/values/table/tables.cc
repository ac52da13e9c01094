#include "node/service/values/table/tables.h"

#include <fmt/format.h>

#include "node/protocol/protocol_versions.h"
#include "node/service/values/table/backlog_limit.h"
#include "node/service/values/table/disk_use.h"
#include "node/service/values/table/dropped_buckets.h"
#include "node/service/values/table/floors.h"
#include "node/service/values/table/items.h"
#include "node/service/values/table/lock_resolver.h"
#include "node/service/values/table/relay.h"
#include "node/service/values/table/status_cleanup.h"
#include "node/service/values/table/stream_splitter.h"
#include "node/service/values/table/streams.h"
#include "node/service/values/table/table_sizes.h"
#include "node/service/values/table/task_runner.h"
#include "node/service/values/table/transactions.h"

namespace dynamo::table {
namespace {

// The waiters of AWS's SDKs look a second time only after 20 s.
constexpr Duration kTasksAwaitedFor = std::chrono::seconds(2), kLookAtTasksEvery = std::chrono::milliseconds(20);

constexpr size_t kUnpaidSweepBytesMax = 1u << 20;

size_t CountSplits(const Schema& schema) { return schema.stream ? schema.stream->splits.size() : 0; }

Result<Item> ItemOfObject(std::string_view object) {
  const Result<Bytes> value = ValueOfObject(object);
  return value.and_then(DecodeStoredItem).map([](const StoredItem& stored) { return Item(stored.item); });
}

}  // namespace

struct Tables::Parts {
  Parts(LocalShard* shard, consistent::Groups* groups)
      : calls(shard, groups),
        catalog(&calls),
        sizes(shard, &catalog),
        backlog(shard, groups, &calls.consumers()),
        floors(&calls, std::bind_front(&BacklogLimit::OnFence, &backlog)),
        dropped(shard),
        disk_use(shard, &catalog),
        splitter(&catalog, &disk_use),
        parked(shard->env.metrics->gauge(
            "dynamo_table_parked_targets",
            "Number of queues in which changes wait for a partition of a global index or a stream.",
            {{"shard", std::to_string(shard->env.link->self())}})),
        expired(shard->env.metrics->counter("dynamo_table_items_expired_total",
                                            "Number of items that their TTL has deleted.")),
        delay(
            shard->env.metrics->gauge("dynamo_table_index_delay_seconds",
                                      "Age of the oldest write that has not reached its global indexes or its stream.",
                                      {{"shard", std::to_string(shard->env.link->self())}})),
        lock_age(shard->env.metrics->gauge("dynamo_table_lock_age_seconds", "Age of the oldest lock of a transaction.",
                                           {{"shard", std::to_string(shard->env.link->self())}})) {}

  TableCalls calls;
  Catalog catalog;
  TableSizes sizes;
  BacklogLimit backlog;
  Floors floors;
  DroppedBuckets dropped;
  DiskUse disk_use;
  StreamSplitter splitter;
  size_t unpaid_sweep_bytes = 0, tail_bytes = 0;

  Gauge& parked;
  Counter& expired;
  Gauge &delay, &lock_age;  // Also without tables, because alerts use them.
  FailureLog relay_failures{LogLevel::kWarn, "table_index_waits"};
  FailureLog lock_failures{LogLevel::kWarn, "table_lock_waits"};

  struct PartitionJobs {
    PartitionJobs(Parts* parts, PartitionId partition)
        : relay(&parts->calls, &parts->relay_failures, &parts->tail_bytes, partition),
          locks(&parts->calls, &parts->lock_failures, partition) {}

    Relay relay;
    LockResolver locks;
  };
  // nullptr: the partition of the prefix is not of this shard.
  PartitionJobs* JobsOf(uint32_t prefix) {
    const auto found = jobs.find(prefix * calls.layout().partitions() / kPrefixes);
    return found == jobs.end() ? nullptr : &found->second;
  }

  std::map<PartitionId, PartitionJobs> jobs;
  std::optional<TaskRunner> tasks;
};

Tables::Tables(LocalShard* shard, consistent::Groups* groups)
    : shard_(shard), parts_(std::make_unique<Parts>(shard, groups)) {
  groups->AddProcedure(consistent::ProcedureId::kTable,
                       [this](const std::string& type, std::string_view arguments, consistent::View* view) {
                         if (type == kTablesType) return RunAsLeader(arguments, view);
                         // The calls on the statuses and locks of the transactions of Redis.
                         ProcedureContext context{parts_->calls.layout()};
                         return IsTypeOfRedis(type) ? RunProcedure(arguments, view, &context) : Fail(MalformedRecord());
                       });
  groups->AddProcedure(consistent::ProcedureId::kTableSize,
                       [this](const std::string&, std::string_view question, consistent::View*) {
                         return parts_->sizes.Answer(question);
                       });
  groups->OnStepDecided([this](const consistent::GroupId& group, std::string_view writes) {
    const auto jobs = group.type == kTablesType ? parts_->jobs.find(group.partition) : parts_->jobs.end();
    if (jobs != parts_->jobs.end()) jobs->second.relay.OnStepDecided(writes);
  });
}

Tables::~Tables() = default;

void Tables::Connect(std::function<Tables*(ShardIndex)> of_shard, ChangeTopology change_topology) {
  parts_->calls.Connect([of_shard = std::move(of_shard)](ShardIndex index) { return &of_shard(index)->parts_->calls; });
  change_topology_ = std::move(change_topology);
}

TableCalls* Tables::calls() const { return &parts_->calls; }

Catalog* Tables::catalog() const { return &parts_->catalog; }

// ---- Jobs

void Tables::OnView() {
  parts_->catalog.ForgetIfLost();
  if (!HasTables(shard_->topology()) || std::exchange(started_, true)) return;
  for (PartitionId partition = 0; partition < shard_->topology().partitions; ++partition) {
    if (shard_->ShardOf(partition) != shard_->env.link->self()) continue;
    parts_->jobs.try_emplace(partition, parts_.get(), partition);
    if (partition == kCatalogPartition) parts_->tasks.emplace(&parts_->calls, &parts_->catalog);
  }
  Job::Every(shard_->env.scope, shard_->env.clock, std::chrono::seconds(1), [this] { Review(); });
  parts_->catalog.KeepRefreshing();
  parts_->floors.Start();
  parts_->dropped.Start();
  parts_->splitter.Start();
  if (shard_->env.link->self() == 0) parts_->disk_use.Start();
  shard_->env.scope->Spawn(KeepDeletingStatuses(&parts_->calls));
  if (parts_->tasks) shard_->env.scope->Spawn(KeepTrimmingStreams(&parts_->catalog));
}

void Tables::OnObjectWritten(const PlacedKey& key) {
  if (!started_ || !IsOrdered(key.key) || key.key.type != kTablesType) return;
  parts_->floors.OnObjectWritten(key);
  parts_->dropped.OnObjectWritten(key);
}

bool Tables::Leads(const PlacedKey& key) const {
  return key.key.type == kTablesType && parts_->calls.TermLed(key.partition).has_value();
}

Async<> Tables::PayForSweep(size_t bytes) {
  co_await shard_->background_admission.Spend(bytes, Urgency::kAwaited);
  parts_->unpaid_sweep_bytes -= bytes;
}

void Tables::Review() {
  int64_t parked = 0;
  Duration longest{0}, oldest{0};
  for (auto& [partition, jobs] : parts_->jobs) {
    jobs.relay.Review();
    jobs.locks.Review();
    longest = std::max(longest, jobs.relay.delay());
    parked += static_cast<int64_t>(jobs.relay.parked_targets());
    oldest = std::max(oldest, jobs.locks.age());
  }
  parts_->backlog.Review();
  parts_->calls.consumers().Review(shard_->Now());
  parts_->parked.Set(parked);
  parts_->lock_age.Set(std::chrono::duration_cast<std::chrono::seconds>(oldest).count());
  parts_->delay.Set(std::chrono::duration_cast<std::chrono::seconds>(longest).count());
  if (parts_->tasks) parts_->tasks->Review();
}

namespace {

// Some owners lack something, and those that are up and do not lack it are no majority.
bool DeniesMajority(LocalShard* shard, PartitionId partition, const std::function<bool(NodeId)>& lacks) {
  const std::vector<NodeId> owners = shard->OwnersOf(partition, shard->NOf({kTablesType, {}, {}}));
  const auto is_missing = [&](NodeId owner) { return lacks(owner) || !shard->IsUp(owner); };
  return std::ranges::any_of(owners, lacks) && 2 * std::ranges::count_if(owners, is_missing) >= std::ssize(owners);
}

bool IsReserveLow(LocalShard* shard, const Layout& layout, const consistent::View& view) {
  const auto is_low = [shard](NodeId owner) { return shard->ReserveLevelOf(owner) != ReserveLevel::kAmple; };
  if (!is_low(shard->self) && shard->view()->short_reserves.empty()) return false;
  const bool has_page = view.page() != nullptr && !view.page()->values.empty();
  if (view.names().empty() && !has_page) return false;
  const Bytes& key = has_page ? view.page()->values.front().first : view.names().front().key;
  return is_low(shard->self) || DeniesMajority(shard, PartitionIn(layout.Bucket(BucketKind::kFeeds), key), is_low);
}

}  // namespace

consistent::Reply Tables::RunAsLeader(std::string_view arguments, consistent::View* view) {
  const std::vector<KeyName>& names = view->names();
  ProcedureContext context{parts_->calls.layout()};
  Parts::PartitionJobs* const jobs = names.empty() ? nullptr : parts_->JobsOf(PrefixOfKey(names[0].key));
  if (jobs != nullptr) {
    context.feed_delay = jobs->relay.cursor_delay();
    context.reap_generation = shard_->generations.Of(PartitionIn(names[0].bucket, names[0].key));
    context.waiters = jobs->locks.waiters();
  }
  if (!shard_->view()->full_disks.empty()) {
    context.is_full = [this](PartitionId partition) {
      return DeniesMajority(shard_, partition, [this](NodeId owner) { return shard_->HasFullDisk(owner); });
    };
  }
  context.reserve_is_low = IsReserveLow(shard_, context.layout, *view);
  context.steady_now = shard_->Now();
  const bool may_be_behind = parts_->calls.consumers().MayBeBehind(context.steady_now) ||
                             context.feed_delay > ChangeConsumers::kRelayIsFarBehindAfter;
  // A coordinator of release 0.3.0 takes an answer with a pause for malformed.
  if (may_be_behind && CheckMembersSupport(*shard_->view(), kRelease040Version, "pauses of writers"))
    context.consumers = &parts_->calls.consumers();
  context.sweeps_wait = parts_->unpaid_sweep_bytes >= kUnpaidSweepBytesMax;
  context.delivered = parts_->splitter.delivered();
  context.backlog_max = parts_->backlog.PartitionMax();
  if (leader_epoch_ == 0 && !shard_->sites().name.empty()) leader_epoch_ = shard_->env.random->Secret() | 1;
  context.leader_epoch = leader_epoch_;
  context.outbox_bytes_max = shard_->config->outbox_bytes_max;
  context.site_is_drained = shard_->sites().drained;
  context.site_is_removed = !shard_->sites().types.empty() && shard_->sites().IsRemovedFrom(kTablesType);
  context.replicas_are_lost = shard_->sites().replicas_lost;
  consistent::Reply reply = RunProcedure(arguments, view, &context);

  if (context.replica_news && on_replica_news_)
    on_replica_news_(PartitionIn(names[0].bucket, names[0].key), *context.replica_news);
  parts_->unpaid_sweep_bytes += context.swept_bytes;
  if (context.swept_bytes > 0) shard_->env.scope->Spawn(PayForSweep(context.swept_bytes));
  if (context.added_to_feed && jobs != nullptr) jobs->relay.OnAppended();
  if (context.added_to_feed) parts_->backlog.OnAppended();
  if (context.passed_by_reader) parts_->backlog.OnQuietSeal(view->partition(), *context.passed_by_reader);
  if (context.added_lock && jobs != nullptr) jobs->locks.OnLocked();
  if (auto* const probed = context.probed_prefix ? parts_->JobsOf(*context.probed_prefix) : nullptr)
    probed->relay.StoreCursorSoon();
  if (context.added_tasks && parts_->tasks) parts_->tasks->OnTasksAdded();
  return reply;
}

// ---- Definitions

TimePoint Tables::NewDeadline() const { return parts_->calls.NewDeadline(); }

TablePtr Tables::Cached(const std::string& name) const {
  TablePtr table = parts_->catalog.Cached(name);
  return table != nullptr && table->definition.state == State::kActive ? table : nullptr;
}

Async<Result<TablePtr>> Tables::Load(std::string name, TimePoint deadline) {
  return parts_->catalog.Load(std::move(name), deadline);
}

Async<Result<std::vector<std::string>>> Tables::List(std::string after, size_t limit, TimePoint deadline) {
  return parts_->catalog.List(std::move(after), limit, deadline);
}

Async<Result<std::map<uint64_t, bool>>> Tables::ActiveTables() {
  constexpr size_t kAtOnce = 64;
  std::map<uint64_t, bool> active;
  const KeyName prefix = parts_->calls.layout().DefinitionOf("");
  for (Bytes after = prefix.key;;) {
    const auto records = co_await parts_->catalog.ListRecords(prefix, after, kAtOnce, Look(), kNoDeadline);
    if (!records) co_return Fail(records.error());
    for (const Record& record : *records) {
      const Result<Definition> definition = Decode<Definition>(record.value);
      if (!definition) co_return Fail(definition.error());
      if (definition->state == State::kActive) active[definition->schema.id] = definition->restored_by != 0;
    }
    if (records->size() < kAtOnce) co_return active;
    after = records->back().key;
  }
}

Async<Result<std::vector<Task>>> Tables::Tasks(TimePoint deadline) {
  if (Status there = co_await parts_->catalog.CheckType(); !there) co_return Fail(std::move(there.error()));
  Result<std::map<Bytes, Task>> by_key = co_await parts_->catalog.Tasks(deadline);
  if (!by_key) co_return Fail(std::move(by_key.error()));
  std::vector<Task> tasks;
  for (auto& [key, task] : *by_key) tasks.push_back(std::move(task));
  co_return tasks;
}

TableSize Tables::SizeOf(const TablePtr& table, uint64_t index_id) { return parts_->sizes.Of(table, index_id); }

std::vector<PartOnDisk> Tables::PartsOnDisk() const { return parts_->disk_use.parts(); }

Async<Result<TableSize>> Tables::EstimateSize(TablePtr table, TimePoint deadline) {
  return parts_->sizes.Sample(std::move(table), /*index_id=*/0, deadline);
}

void Tables::DrawIds(Schema* schema) {
  if (schema->id == 0) schema->id = shard_->env.random->Secret() | 1;
  if (schema->stream && schema->stream->id == 0) schema->stream->id = shard_->env.random->Secret() | 1;
  for (Index& index : schema->indexes) {
    if (index.id == 0) index.id = shard_->env.random->Secret() | 1;
  }
}

Async<Status> Tables::CreateType() {
  if (shard_->HasType(kTablesType))
    co_return Fail(Errc::kUnsupported,
                   "this cluster cannot have tables, because its bucket type tables is not consistent; if that type "
                   "has no keys, run dynamoctl type delete tables");
  const CreateBucketType create = CreationOfTablesType();
  TopologyChange change;
  change.operation_id = fmt::format("create-tables-{}", create.type.n_val);
  change.what = create;
  const Result<uint64_t> epoch = co_await change_topology_(std::move(change));
  if (epoch) co_await shard_->WaitForEpoch(*epoch, shard_->ReplicaDeadline());
  if (HasTables(shard_->topology())) co_return Status{};
  co_return Fail(Errc::kUnavailable,
                 "cannot create the bucket type tables: " + (epoch ? "timeout" : epoch.error().message));
}

Async<Status> Tables::EnsureType() {
  const Status there = co_await parts_->catalog.CheckType();
  co_return !there && there.error().code == Errc::kNotFound ? co_await CreateType() : there;
}

Async<Result<Definition>> Tables::Create(Definition definition, TimePoint deadline) {
  if (Status ready = co_await EnsureType(); !ready) co_return Fail(std::move(ready.error()));
  DrawIds(&definition.schema);
  definition.created_us = shard_->CorrectedWallTime();
  const auto stored = co_await parts_->catalog.Swap(definition.name, SwapDefinition{0, definition}, deadline);
  if (stored) co_return definition;
  if (stored.error().code == Errc::kConflict)
    co_return Fail(Errc::kAlreadyExists, "Table already exists: " + definition.name);
  co_return Fail(stored.error());
}

// The tasks may run on another shard, whose changes only a read shows.
Async<> Tables::AwaitTasksOf(std::string name, TimePoint deadline) {
  for (const TimePoint until = std::min(shard_->Now() + kTasksAwaitedFor, deadline); shard_->Now() < until;) {
    const std::shared_ptr<Event> swapped = parts_->catalog.NextSwap();
    const Result<TablePtr> now = co_await Load(name, deadline);
    if (!now || (*now)->definition.settled()) co_return;
    co_await WaitUntil(*swapped, *shard_->env.clock, shard_->Now() + kLookAtTasksEvery);
  }
}

Async<Result<Definition>> Tables::Replace(TablePtr table, Definition next, TimePoint deadline) {
  DrawIds(&next.schema);
  if (CountSplits(next.schema) > CountSplits(table->schema())) {
    if (Status may = CheckStreamsMaySplit(*shard_); !may) co_return Fail(std::move(may.error()));
  }
  auto stored = co_await parts_->catalog.Swap(next.name, SwapDefinition{table->version, next}, deadline);
  if (!stored) co_return Fail(std::move(stored.error()));
  const bool has_tasks = next.state == State::kDeleting || Encode(next.schema) != Encode(table->schema());
  if (has_tasks) co_await AwaitTasksOf(next.name, deadline);
  co_return stored->value_or(next);
}

// ---- Items

void Tables::OnServed(Operation operation, const Error* error, TimePoint began) {
  // The caller asks again, with room for the item.
  if (error != nullptr && error->code == Errc::kTooLarge) return;
  shard_->metrics->OnCoordinated(operation, error, shard_->Now() - began);
  if (error == nullptr) shard_->background_admission.RecordClientLatency(shard_->Now() - began);
}

Async<Result<Written>> Tables::Write(TablePtr table, WriteItem write, TimePoint deadline) {
  const TimePoint began = shard_->Now();
  const Operation operation = write.kind == WriteItem::Kind::kDelete ? Operation::kDelete : Operation::kPut;
  Result<Written> written = co_await WriteOne(&parts_->catalog, std::move(table), std::move(write), deadline);
  OnServed(operation, written ? nullptr : &written.error(), began);
  co_return written;
}

Async<Result<Got>> Tables::Get(TablePtr table, Item key, GetItem get, bool consistent, TimePoint deadline) {
  const TimePoint began = shard_->Now();
  Result<Got> got =
      co_await GetOne(&parts_->catalog, std::move(table), std::move(key), std::move(get), consistent, deadline);
  OnServed(Operation::kGet, got ? nullptr : &got.error(), began);
  co_return got;
}

Async<std::vector<Result<Got>>> Tables::GetEach(TablePtr table, std::vector<Item> keys, GetItem get, bool consistent,
                                                TimePoint deadline) {
  const TimePoint began = shard_->Now();
  std::vector<Result<Got>> items =
      co_await GetEachOf(&parts_->catalog, std::move(table), std::move(keys), std::move(get), consistent, deadline);
  for (const Result<Got>& got : items) OnServed(Operation::kGet, got ? nullptr : &got.error(), began);
  co_return items;
}

Async<Result<ItemPage>> Tables::Read(TablePtr table, PageRequest request, TimePoint deadline) {
  return ReadPage(&parts_->catalog, std::move(table), std::move(request), deadline);
}

Async<> Tables::Expire(KeyPtr key) {
  const TimePoint deadline = NewDeadline();
  const Result<TablePtr> table = co_await parts_->catalog.FindById(IdOf(key->key.bucket), deadline);
  // Rule R12: a later change in the log may renew the item.
  if (!table || (*table)->definition.state == State::kCreating) co_return;
  consistent::Call call =
      CallOn({{key->key.bucket, key->key.key}},
             WriteItem{.kind = WriteItem::Kind::kExpire, .item = {}, .expired_by = shard_->CorrectedWallTime()});
  const Result<Written> written =
      co_await RunWrite(&parts_->catalog, *table, Until(deadline, std::move(call)), deadline);
  if (written && written->outcome == Written::Outcome::kDone) parts_->expired.Add();
  if (written) co_await parts_->calls.PauseWriter(written->pause(), deadline);
}

Async<Result<RestoreOutcome>> Tables::Restore(uint64_t table_id, Bytes key, Bytes object, Stamp stamp) {
  const TimePoint deadline = NewDeadline();
  const Result<TablePtr> table = co_await parts_->catalog.FindById(table_id, deadline);
  if (!table)
    co_return Fail(table.error().code, "cannot find a table that is being restored: " + table.error().message);
  const auto fail = [&table](const Error& why) {
    return Fail(why.code, fmt::format("an item of table {}: {}", (*table)->definition.name, why.message));
  };
  const bool deletes = object.empty();
  Result<Item> item = stamp == 0 ? ItemOfObject(object)
                      : deletes  ? KeyAttributesOf((*table)->schema().key, key)
                                 : std::move(object);
  if (!item) co_return fail(item.error());
  if (!MeasureItem(*item)) co_return fail(NestedTooDeeply());
  WriteItem write{WriteItem::Kind::kRestore, *std::move(item)};
  if (stamp != 0) write.replayed = {stamp, deletes};
  const Result<Written> written = co_await WriteOne(&parts_->catalog, *table, std::move(write), deadline);
  if (!written) co_return fail(written.error());
  if (written->outcome == Written::Outcome::kIndexesBehind)
    co_return fail({Errc::kOverloaded, "the global indexes are behind"});
  co_return written->outcome == Written::Outcome::kDone ? RestoreOutcome::kRestored : RestoreOutcome::kDone;
}

// ---- Transactions and streams

Async<Result<Transacted>> Tables::Transact(std::vector<TableWrite> writes, Bytes token, TimePoint deadline) {
  Result<Transacted> transacted =
      co_await RunTransaction(&parts_->catalog, std::move(writes), std::move(token), deadline);
  if (!transacted) co_return transacted;
  Duration pause{0};
  for (const Result<Written>& written : transacted->writes) {
    if (written) pause = std::max(pause, written->pause());
  }
  co_await parts_->calls.PauseWriter(pause, deadline);
  co_return transacted;
}

Async<Result<std::vector<std::optional<Got>>>> Tables::GetTogether(std::vector<TableGet> gets, size_t bytes_max,
                                                                   TimePoint deadline) {
  return ReadAtOneMoment(&parts_->catalog, std::move(gets), bytes_max, deadline);
}

Async<Result<std::vector<StreamEntry>>> Tables::ListStreams(std::string prefix, std::string after, size_t limit,
                                                            TimePoint deadline) {
  return ListStreamEntries(&parts_->catalog, std::move(prefix), std::move(after), limit, deadline);
}

Async<Result<StreamEntry>> Tables::LoadStream(std::string name, TimePoint deadline) {
  return LoadStreamEntry(&parts_->catalog, std::move(name), deadline);
}

Async<Result<ShardBounds>> Tables::BoundsOfShard(uint64_t stream_id, uint32_t shard, TimePoint deadline) {
  return ReadShardBounds(&parts_->calls, stream_id, shard, deadline);
}

Async<Result<ShardPage>> Tables::ReadShard(ShardCursor cursor, uint32_t limit, TimePoint deadline) {
  return ReadShardPage(&parts_->catalog, std::move(cursor), limit, deadline);
}

}  // namespace dynamo::table
