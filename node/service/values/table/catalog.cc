#include "node/service/values/table/catalog.h"

#include <set>

#include "common/base/prefix.h"
#include "node/protocol/protocol_versions.h"

namespace dynamo::table {
namespace {

void AddKeysOfReplica(const Table& table, const consistent::Call& call, std::vector<KeyName>* keys) {
  const ReplicaId replica = table.schema().replica->id;
  keys->push_back(table.layout.RecordOf(replica, call.group.partition));
  for (const KeyName& name : call.keys) {
    if (KindOf(name.bucket) == BucketKind::kItems) keys->push_back(table.layout.DeleteMarker(replica, name.key));
  }
}

consistent::Call FencedCall(const consistent::Call& call, const Table& table) {
  consistent::Call fenced = call;
  fenced.keys.insert(fenced.keys.begin(), table.layout.Fence(call.group.partition));
  if (table.schema().replica && NeedsReplica(VerbOf(call.arguments))) AddKeysOfReplica(table, call, &fenced.keys);
  fenced.arguments = WithFence(call.arguments, table.revision_and_schema);
  return fenced;
}

}  // namespace

Async<Status> Catalog::CheckType() {
  if (Status serving = shard_->CheckServing(); !serving) co_return serving;
  const ObjectKey type{kTablesType, {}, {}};
  co_await shard_->FetchTopologyIfTypeUnknown(type);
  if (HasTables(shard_->topology())) co_return Status{};
  // The other members may have tables of which this node has not heard.
  const std::vector<NodeId> members = shard_->topology().MemberIds();
  if (2 * std::ranges::count_if(members, [this](NodeId member) { return shard_->IsUp(member); }) <= std::ssize(members))
    co_return Fail(Errc::kUnavailable, "this node does not reach a majority of the members");
  co_return Fail(NoSuchTable());
}

TablePtr Catalog::Cached(const std::string& name) const {
  const auto found = cache_.find(name);
  return found == cache_.end() ? nullptr : found->second;
}

Async<Result<TablePtr>> Catalog::Load(std::string name, TimePoint deadline) {
  if (Status there = co_await CheckType(); !there) co_return Fail(std::move(there.error()));
  const Result<Records> found = co_await calls_->ReadRecord(calls_->layout().DefinitionOf(name), deadline);
  if (!found) co_return Fail(found.error());
  const Record& record = found->records.front();
  cache_.erase(name);
  if (record.value.empty()) co_return Fail(NoSuchTable());
  co_return Remember(record, found->next_version - 1);
}

TablePtr Catalog::TableAt(Revision revision, Definition definition, consistent::Version version) const {
  Bytes encoded = Encode(revision, definition.schema);
  return std::make_shared<const Table>(std::move(definition), calls_->layout(), revision, version, std::move(encoded));
}

Result<TablePtr> Catalog::Remember(const Record& record, Revision revision) {
  Result<Definition> definition = Decode<Definition>(record.value);
  if (!definition) return Fail(std::move(definition.error()));
  TablePtr table = TableAt(revision, *std::move(definition), record.version);
  if (table->definition.state != State::kDeleting) cache_[table->definition.name] = table;
  return table;
}

void Catalog::ForgetIfLost() {
  for (const LossRecord& loss : shard_->topology().losses) {
    if (loss.version <= last_loss_ || loss.kind != LossRecord::Kind::kAcceptedLoss) continue;
    last_loss_ = loss.version;
    if (!std::ranges::binary_search(loss.partitions, kCatalogPartition)) continue;
    cache_.clear();
    refreshed_ = 0;
  }
}

Async<Result<Duration>> Catalog::Turn() {
  if (!shard_->CheckServing()) co_return kRefreshEvery;
  co_return (co_await Refresh(kNoDeadline)).map([] { return kRefreshEvery; });
}

Async<Status> Catalog::Refresh(TimePoint deadline) {
  std::vector<KeyName> keys{calls_->layout().CatalogHead()};
  if (on_log_) keys.push_back(calls_->layout().StateOfLog());
  const Result<Records> head = co_await calls_->ReadKeys(std::move(keys), deadline);
  if (!head) co_return Fail(head.error());
  if (on_log_) on_log_(head->records.back());
  const consistent::Version changed = head->records.front().version;
  if (changed == refreshed_) co_return Status{};
  std::vector<CatalogHead::Change> changes =
      Decode<CatalogHead>(head->records.front().value).value_or(CatalogHead()).changes;
  changes.erase(changes.begin(), std::ranges::find(changes, refreshed_, &CatalogHead::Change::before));
  auto loading =
      changes.empty() ? LoadAll(deadline) : LoadChanged(std::move(changes), head->next_version - 1, deadline);
  Status read = co_await std::move(loading);
  if (!read) co_return read;
  std::erase_if(cache_, [changed](const auto& cached) { return cached.second->revision < changed; });
  refreshed_ = changed;
  co_return Status{};
}

Async<Status> Catalog::LoadChanged(std::vector<CatalogHead::Change> changes, Revision revision, TimePoint deadline) {
  std::set<std::string> names;
  for (CatalogHead::Change& change : changes) names.insert(std::move(change.table));
  for (auto& [name, table] : cache_) {
    const bool has_stayed = table->revision >= changes.front().before && !names.contains(name);
    if (has_stayed && table->revision < revision) table = TableAt(revision, table->definition, table->version);
  }
  for (const std::string& name : names) {
    Result<TablePtr> table = co_await Load(name, deadline);
    if (!table && table.error().code != Errc::kNotFound) co_return Fail(std::move(table.error()));
  }
  co_return Status{};
}

Async<Status> Catalog::LoadAll(TimePoint deadline) {
  constexpr size_t kBytesMax = 2u << 20;  // Further definitions are read when they are used.
  Range range = RangeWithPrefix(calls_->layout().DefinitionOf(""));
  for (size_t bytes = 0; bytes < kBytesMax; bytes += range.bytes_max) {
    const Result<Records> page = co_await calls_->ReadRecords(range, deadline);
    if (!page) co_return Fail(page.error());
    for (const Record& record : page->records) {
      if (auto table = Remember(record, page->next_version - 1); !table) co_return Fail(std::move(table.error()));
    }
    if (!page->through) break;
    range.KeepAfter(*page->through);
  }
  co_return Status{};
}

Async<Result<TablePtr>> Catalog::FindById(uint64_t id, TimePoint deadline) {
  const Result<KeyLocks::Guard> turn = co_await loading_.Acquire({id, id});
  for (const auto& [name, table] : cache_) {
    if (table->schema().id == id) co_return table;
  }
  if (Status there = co_await CheckType(); !there) co_return Fail(std::move(there.error()));
  const Result<Records> name = co_await calls_->ReadRecord(calls_->layout().NameOfId(id), deadline);
  if (!name) co_return Fail(name.error());
  Result<TablePtr> table = co_await Load(name->records.front().value, deadline);
  if (table && (*table)->schema().id != id) co_return Fail(NoSuchTable());
  co_return table;
}

Async<Result<std::vector<std::string>>> Catalog::List(std::string after, size_t limit, TimePoint deadline) {
  std::vector<std::string> names;
  const Status there = co_await CheckType();
  if (!there && there.error().code != Errc::kNotFound) co_return Fail(there.error());
  if (!there) co_return names;
  const KeyName prefix = calls_->layout().DefinitionOf("");
  const auto records = co_await ListRecords(prefix, prefix.key + after, limit, {.with_values = false}, deadline);
  if (!records) co_return Fail(records.error());
  for (const Record& record : *records) names.push_back(record.key.substr(prefix.key.size()));
  co_return names;
}

Async<Result<std::vector<Record>>> Catalog::ListRecords(KeyName prefix, Bytes after, size_t limit, Look look,
                                                        TimePoint deadline) {
  std::vector<Record> records;
  Range range = RangeWithPrefix(prefix);
  for (std::optional<Bytes> through = after; through && records.size() < limit;) {
    range.KeepAfter(*through);
    range.keys_max = static_cast<uint32_t>(limit - records.size());
    Result<Records> page = co_await calls_->ReadRecords(range, deadline, look);
    if (!page) co_return Fail(page.error());
    std::ranges::move(page->records, std::back_inserter(records));
    through = page->through;
  }
  co_return records;
}

Async<Result<std::map<Bytes, Task>>> Catalog::Tasks(TimePoint deadline) {
  std::map<Bytes, Task> tasks;
  for (Range range{.bucket = calls_->layout().Bucket(BucketKind::kTasks), .bytes_max = kSmallPageBytes};;) {
    const Result<Records> page = co_await calls_->ReadRecords(range, deadline);
    if (!page) co_return Fail(page.error());
    for (const Record& record : page->records) {
      Result<Task> task = Decode<Task>(record.value);
      if (!task) co_return Fail(std::move(task.error()));
      tasks.emplace(record.key, *std::move(task));
    }
    if (!page->through) co_return tasks;
    range.KeepAfter(*page->through);
  }
}

Async<Result<std::optional<Definition>>> Catalog::Swap(std::string name, SwapDefinition swap, TimePoint deadline) {
  const Layout layout = calls_->layout();
  consistent::Call call =
      CallOn({layout.CatalogHead(), layout.DefinitionOf(name), layout.Fence(kCatalogPartition)}, swap);
  const consistent::Reply reply = co_await calls_->Run(Until(deadline, std::move(call)));
  if (reply) cache_.erase(name);
  for (const std::shared_ptr<Event>& swapped : std::exchange(next_swaps_, {})) swapped->Set();
  co_return reply.and_then(Decode<SwapDefinition::Reply>);
}

std::shared_ptr<Event> Catalog::NextSwap() {
  std::erase_if(next_swaps_, [](const std::shared_ptr<Event>& event) { return event.use_count() == 1; });
  return next_swaps_.emplace_back(std::make_shared<Event>(*shard_->env.scope));
}

Async<> Catalog::RaiseClock() {
  const Seal above_items{HighestClock(co_await calls_->SealAll({}))};
  co_await calls_->SealEach({{kCatalogPartition, above_items}});
}

bool Catalog::IsCachedAfter(const Table& outdated) const {
  const TablePtr cached = Cached(outdated.definition.name);
  return cached != nullptr && cached->revision > outdated.revision;
}

Async<Result<TablePtr>> Catalog::NewerThan(TablePtr outdated, TimePoint deadline) {
  // A fence that refuses one definition may refuse all.
  if (const Result<KeyLocks::Guard> of_all = co_await loading_.Acquire({});
      of_all && refreshed_ <= outdated->revision && !IsCachedAfter(*outdated)) {
    if (Status refreshed = co_await Refresh(deadline); !refreshed) co_return Fail(std::move(refreshed.error()));
  }
  const Result<KeyLocks::Guard> turn = co_await loading_.Acquire(HashOf(outdated->definition.name));
  if (!turn) co_return Fail(turn.error());
  if (IsCachedAfter(*outdated)) co_return Cached(outdated->definition.name);
  co_return co_await Load(outdated->definition.name, deadline);
}

Async<consistent::Reply> Catalog::RunFenced(TablePtr table, const consistent::Call* call, uint64_t index_id) {
  const uint64_t id = table->schema().id;
  peer::GroupCall::Mode mode = call->mode;
  for (const TimePoint deadline = std::min(call->deadline, calls_->NewDeadline());;) {
    const Index* const index = table->schema().IndexWithId(index_id);
    const bool lacks_index = index_id != 0 && (index == nullptr || index->state == State::kDeleting);
    if (table->schema().id != id || table->definition.state == State::kDeleting || lacks_index)
      co_return Fail(NoSuchTable());
    shard_->env.scope->trace().tenant = TenantOf(kTablesType, table->definition.name);
    if (shard_->HasDebts() && BeginsWrites(VerbOf(call->arguments))) {
      const size_t bytes = call->range ? call->range->bytes_max : call->arguments.size();
      Status turn =
          co_await shard_->AwaitCompactions(call->group.partition, shard_->NOf({kTablesType, {}, {}}), bytes, deadline);
      if (!turn) co_return Fail(std::move(turn.error()));
    }
    // Each call holds several copies of its table's schema, which a few bytes of a request can multiply.
    constexpr size_t kCopies = 8;
    Result<MemoryQuota::Share> room;
    if (const size_t bytes = kCopies * table->revision_and_schema.size(); bytes > MemoryQuota::kUncountedBytes)
      room = co_await shard_->memory.answers.Await(std::min(bytes, MemoryQuota::kSmallBytes), deadline);
    if (!room) co_return Fail(std::move(room.error()));
    consistent::Call attempt = FencedCall(*call, *table);
    attempt.mode = mode;
    attempt.deadline = mode == peer::GroupCall::LEADER_READ ? calls_->ShortlyBefore(deadline) : deadline;
    consistent::Reply reply = co_await calls_->Run(std::move(attempt));
    if (reply) co_return reply;
    const Errc code = reply.error().code;
    if (mode == peer::GroupCall::LEADER_READ && (code == Errc::kUnavailable || code == Errc::kTimeout)) {
      mode = peer::GroupCall::STALE_READ;
      continue;
    }
    if (code != Errc::kConflict) co_return reply;
    if (shard_->Now() >= deadline)
      co_return Fail(Errc::kOverloaded, "overload: the catalog of the tables keeps changing");
    Result<TablePtr> newer = co_await NewerThan(table, deadline);
    if (!newer)
      co_return Fail(newer.error().code == Errc::kTimeout ? newer.error().WithCode(Errc::kUnavailable) : newer.error());
    table = *std::move(newer);
  }
}

Async<consistent::WideReplies> Catalog::ReadWideFenced(TablePtr table, consistent::WideRead read) {
  read.arguments = WithFence(read.arguments, table->revision_and_schema);
  // A leader may copy the arguments for each part, and only a call waits for room.
  if (read.arguments.size() > MemoryQuota::kUncountedBytes) co_return consistent::WideReplies(read.parts.size());
  shard_->env.scope->trace().tenant = TenantOf(kTablesType, table->definition.name);
  read.deadline = calls_->ShortlyBefore(std::min(read.deadline, calls_->NewDeadline()));
  for (consistent::WideRead::Part& part : read.parts)
    part.keys.insert(part.keys.begin(), table->layout.Fence(part.partition));
  consistent::WideReplies replies = co_await calls_->ReadWide(std::move(read));
  for (std::optional<consistent::Reply>& reply : replies) {
    if (reply && !*reply && reply->error().code != Errc::kTooLarge) reply.reset();
  }
  co_return replies;
}

}  // namespace dynamo::table
