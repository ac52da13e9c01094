#include "node/service/backup/restored_tables.h"

#include <fmt/format.h>

#include <set>

#include "node/core/table/item/codec.h"
#include "node/service/backup/restored_index.h"
#include "node/service/backup/stored_log.h"
#include "node/service/values/table/catalog.h"
#include "node/service/values/table/restored_features.h"
#include "node/service/values/table/tables.h"
#include "node/service/values/table/task_walk.h"

namespace dynamo {
namespace {

constexpr Duration kTryCatalogFor = std::chrono::minutes(1), kTryCatalogAgain = std::chrono::seconds(1);
constexpr Duration kAwaitIndexesFor = std::chrono::minutes(10);
constexpr Duration kLookAtStreamEvery = std::chrono::milliseconds(50);

// By key: the stamp, and the encoded definition, which is empty if the table was deleted.
using Definitions = std::map<Bytes, std::pair<table::Stamp, Bytes>>;

// `catalog`: its bucket. `definitions` outlives the call.
Async<Status> ApplyChangedDefinitions(BackupStoragePtr storage, peer::ChangesFile file, table::Stamp cut, Bytes catalog,
                                      Definitions* definitions) {
  ChangesInFile changes;
  if (Status read = co_await changes.Read(std::move(storage), file.name(), file.bytes()); !read) co_return read;
  for (size_t block = 0; block < changes.blocks(); ++block) {
    const Result<peer::BackupRecords> records = changes.Block(block);
    if (!records) co_return Fail(records.error());
    for (const peer::BackupRecord& record : records->records()) {
      if (record.bucket() != catalog || record.stamp() < file.lowest() || record.stamp() > cut) continue;
      // An assignment would keep the space of each deleted definition.
      if (auto& last = (*definitions)[record.key()]; record.stamp() > last.first)
        std::pair(record.stamp(), record.object()).swap(last);
    }
  }
  co_return Status{};
}

Async<Result<std::vector<table::Definition>>> ReadDefinitions(LocalShard* shard, const peer::BackupManifest* manifest,
                                                              std::string url) {
  const table::KeyName first = table::Layout(manifest->partitions()).DefinitionOf("");
  Definitions encoded;
  for (const peer::BackedUpPart& part : manifest->parts()) {
    if (part.consistent_type() != kTablesType || part.partition() != table::kCatalogPartition || part.index().empty())
      continue;
    const Result<std::vector<peer::BackupRecord>> records =
        co_await ReadBucketOfIndex(shard, url, part.index(), first.bucket);
    if (!records) co_return Fail(records.error());
    for (const peer::BackupRecord& record : *records) {
      if (!record.key().starts_with(first.key)) continue;
      Result<Bytes> value = table::ValueOfObject(record.object());
      if (!value) co_return Fail(std::move(value.error()));
      encoded[record.key()] = {0, *std::move(value)};
    }
  }
  const Result<BackupStoragePtr> storage = shard->env.backups->Open(url);
  if (!storage) co_return Fail(storage.error());
  for (const peer::ChangesFile& file : manifest->cut().files()) {
    if (file.lowest() > manifest->cut().stamp() || std::ranges::count(file.tables(), 0) == 0) continue;
    const Status applied =
        co_await ApplyChangedDefinitions(*storage, file, manifest->cut().stamp(), first.bucket, &encoded);
    if (!applied) co_return Fail(applied.error());
  }
  std::vector<table::Definition> definitions;
  for (const auto& [key, last] : encoded) {
    if (last.second.empty()) continue;
    Result<table::Definition> definition = table::Decode<table::Definition>(last.second);
    if (!definition) co_return Fail(std::move(definition.error()));
    if (definition->state != table::State::kDeleting) definitions.push_back(*std::move(definition));
  }
  co_return definitions;
}

// In Definition::restored_from, these bits are zero if the source is a backup, and not the log.
constexpr uint64_t kBitsOfLog = 0xffff;

uint64_t HashOfBackup(const std::string& backup, uint64_t table_id) {
  return HashOf(table::Encode(backup, table_id)).low & ~kBitsOfLog;
}

table::Definition ForRestore(table::Definition definition, const BackupJob& job, table::Stamp cut, uint64_t run) {
  if (!job.as.empty() && job.as != definition.name) {
    definition.name = job.as;
    MakeCopy(&definition);
  }
  definition.restored_by = run;
  const uint64_t id = definition.schema.id;
  definition.restored_from = job.reads_log() ? HashOf(table::Encode(cut, id)).low | 1 : HashOfBackup(job.backup, id);
  return AsEmptyTable(std::move(definition));
}

bool IsStale(const table::Definition& table) {
  return table.replication && table.replication->phase() == table::ReplicaPhase::kStale;
}

std::string_view WhyNotWhole(const table::Definition& table) {
  if (IsStale(table)) return "a stale replica";
  if (table.state == table::State::kCreating) return table.replication ? "being seeded" : "being restored";
  return table.restored_by == 0 ? "being deleted" : "being restored or deleted";
}

bool IsWhole(const peer::BackupManifest& manifest, const table::Definition& table) {
  return table.state == table::State::kActive && !IsStale(table) &&
         (manifest.has_cut() || !manifest.has_whole_tables() ||
          std::ranges::count(manifest.whole_tables().ids(), table.schema.id) > 0);
}

bool AcceptsGaps(const BackupJob& job) { return !job.as.empty() && job.replace; }

bool GoesOnWith(const table::Definition& there, const table::Definition& wanted) {
  return (there.restored_from | kBitsOfLog) == (wanted.restored_from | kBitsOfLog) &&
         (there.restored_by == wanted.restored_by || there.state == table::State::kCreating);
}

// Returns the id.
Async<Result<uint64_t>> CreateOrResume(LocalShard* shard, table::TableHandler* tables, table::Definition definition,
                                       bool dry_run) {
  for (const TimePoint until = shard->Now() + kTryCatalogFor;;) {
    const Result<table::TablePtr> there = co_await tables->Load(definition.name, tables->NewDeadline());
    if (there) {
      if (GoesOnWith((*there)->definition, definition)) co_return (*there)->schema().id;
      co_return Fail(Errc::kConflict, "the name is in use; delete that table first, or restore under another name");
    }
    Result<table::Definition> created = Fail(there.error());
    if (there.error().code == Errc::kNotFound) {
      if (dry_run) co_return definition.schema.id;
      created = co_await tables->Create(definition, tables->NewDeadline());
    }
    if (created) co_return created->schema.id;
    if (created.error().code == Errc::kTooLarge || shard->Now() >= until) co_return Fail(created.error());
    co_await shard->env.Sleep(kTryCatalogAgain);
  }
}

Async<Result<table::TablePtr>> LoadRestored(table::TableHandler* tables, peer::RestoredTable restored) {
  const Result<table::TablePtr> there = co_await tables->Load(restored.name(), tables->NewDeadline());
  if (there && ((*there)->schema().id != restored.id() || (*there)->definition.state == table::State::kDeleting))
    co_return Fail(Errc::kNotFound, "it was deleted");
  co_return there;
}

// Returns when each partition records the table's writes.
Async<Status> StartStream(LocalShard* shard, table::Tables* tables, peer::RestoredTable restored,
                          table::Stream source) {
  for (const TimePoint until = shard->Now() + kTryCatalogFor; shard->Now() < until;) {
    const Result<table::TablePtr> there = co_await LoadRestored(tables, restored);
    if (!there) co_return Fail(there.error());
    table::Definition next = (*there)->definition;
    if (next.state == table::State::kActive) co_return Status{};
    if (next.schema.stream && next.schema.stream->state == table::State::kActive) co_return Status{};
    if (!next.schema.stream) {
      RenewStream(source, shard->CorrectedWallTime(), &next);
      next.schema.stream->id = shard->env.random->Secret() | 1;
      table::SwapDefinition swap{(*there)->version, std::move(next)};
      const auto swapped = co_await tables->catalog()->Swap(restored.name(), std::move(swap), tables->NewDeadline());
      if (!swapped) co_return Fail(swapped.error());
    }
    co_await shard->env.Sleep(kLookAtStreamEvery);
  }
  co_return Fail(Errc::kTimeout, "its stream has not started");
}

Async<Status> Activate(LocalShard* shard, table::Tables* tables, peer::RestoredTable restored,
                       std::optional<table::Stream> stream) {
  if (stream) {
    if (Status started = co_await StartStream(shard, tables, restored, *stream); !started) co_return started;
  }
  const Result<table::TablePtr> there = co_await LoadRestored(tables, restored);
  if (!there) co_return Fail(there.error());
  table::Definition next = (*there)->definition;
  next.state = table::State::kActive;
  RenewRecovery(table::IdOf(restored.bucket()), shard->CorrectedWallTime(), &next);
  const Result<table::Definition> replaced = co_await tables->Replace(*there, std::move(next), tables->NewDeadline());
  co_return replaced ? Status{} : Fail(replaced.error());
}

Async<bool> MayHaveGlobalIndexes(table::Tables* tables, const peer::RestoreRun* run) {
  for (const peer::RestoredTable& restored : run->tables()) {
    const Result<table::TablePtr> there = co_await tables->Load(restored.name(), tables->NewDeadline());
    if (!there || std::ranges::any_of((*there)->schema().indexes, &table::Index::global)) co_return true;
  }
  co_return false;
}

void AddRestoredTable(const peer::BackupManifest& manifest, uint64_t source_id, const std::string& name, uint64_t id,
                      peer::RestoreRun* run) {
  peer::RestoredTable* const restored = run->add_tables();
  restored->set_bucket(table::Layout(manifest.partitions()).Bucket({source_id, {}}, nullptr));
  restored->set_name(name);
  restored->set_id(id);
}

}  // namespace

table::Definition AsEmptyTable(table::Definition definition) {
  definition.state = table::State::kCreating;
  definition.ttl_changing_since = 0;
  definition.restoring.reset();
  definition.replication.reset();
  definition.highest_rank.reset();
  definition.schema.replica.reset();
  definition.schema.first_id.reset();
  definition.schema.id = 0;
  definition.schema.created.reset();
  definition.schema.stream.reset();
  definition.latest_stream_label.clear();
  std::erase_if(definition.schema.indexes,
                [](const table::Index& index) { return index.state == table::State::kDeleting; });
  for (table::Index& index : definition.schema.indexes) {
    index.id = index.since = 0;
    index.state = table::State::kActive;
  }
  return definition;
}

bool IsRestoredFrom(const table::Definition& restored, const std::string& backup, uint64_t table_id) {
  return restored.restored_from == HashOfBackup(backup, table_id);
}

bool IsRestoredFromABackup(const table::Definition& table) {
  return table.restored_from != 0 && (table.restored_from & kBitsOfLog) == 0;
}

Async<Result<std::vector<table::Definition>>> ReadWholeTables(LocalShard* shard, const peer::BackupManifest* manifest,
                                                              std::string url) {
  auto tables = co_await ReadDefinitions(shard, manifest, std::move(url));
  if (tables) std::erase_if(*tables, [manifest](const table::Definition& table) { return !IsWhole(*manifest, table); });
  co_return tables;
}

Async<Status> CreateRestoredTables(LocalShard* shard, table::TableHandler* tables, const peer::BackupManifest* manifest,
                                   BackupProgressPtr progress, peer::RestoreRun* run, StreamsToRenew* streams) {
  const BackupJob& job = progress->job;
  const bool has_tables = std::ranges::any_of(manifest->types(), [](const peer::BackupType& type) {
    return type.name() == kTablesType && type.policy() == static_cast<uint32_t>(ConflictPolicy::kConsistent);
  });
  if (!has_tables || !job.Covers(kTablesType)) co_return Status{};
  if (!job.key.empty())
    co_return Fail(Errc::kInvalidArgument,
                   "a restore cannot choose single items; restore the table under another name");
  if (job.target_table != 0) {
    AddRestoredTable(*manifest, job.source_table, job.as, job.target_table, run);
    co_return Status{};
  }
  const auto definitions = co_await ReadDefinitions(shard, manifest, FolderUrlOf(job));
  if (!definitions) {
    if (!job.type.empty()) co_return Fail(definitions.error());
    AddWarning(progress.get(), "not restored: all tables: " + definitions.error().message);
    co_return Status{};
  }
  for (const table::Definition& backed_up : *definitions) {
    if (!job.bucket.empty() && job.bucket != backed_up.name) continue;
    if (!IsWhole(*manifest, backed_up)) {
      AddWarning(progress.get(),
                 fmt::format("table {} was {} when the backup was made, and may lack items; use another "
                             "backup, or restore it with --as and --replace",
                             backed_up.name, WhyNotWhole(backed_up)));
      if (!AcceptsGaps(job)) {
        if (job.bucket.empty()) continue;
        co_return Fail(Errc::kConflict, progress->gaps.back());
      }
    }
    const table::Definition definition = ForRestore(backed_up, job, manifest->cut().stamp(), run->id());
    const Result<uint64_t> id = co_await CreateOrResume(shard, tables, definition, job.dry_run);
    if (!id) {
      std::string why = fmt::format("not restored: table {}: {}", definition.name, id.error().message);
      if (!job.bucket.empty()) co_return Fail(id.error().code, std::move(why));
      AddWarning(progress.get(), std::move(why));
      continue;
    }
    AddRestoredTable(*manifest, backed_up.schema.id, definition.name, *id, run);
    const std::optional<table::Stream>& stream = backed_up.schema.stream;
    if (definition.name == backed_up.name && stream && stream->state != table::State::kDeleting)
      streams->emplace(*id, *stream);
    if (const auto note = NoteOnFeatures(backed_up, definition.name)) progress->notes.push_back(*note);
    ++progress->objects;
  }
  if (job.bucket.empty() || !run->tables().empty()) co_return Status{};
  co_return Fail(Errc::kNotFound, job.reads_log() ? fmt::format("there was no table {} at {}", job.bucket,
                                                                FormatLogTime(manifest->cut().time_us()))
                                                  : fmt::format("backup {} has no table {}", job.backup, job.bucket));
}

Async<> ActivateRestoredTables(LocalShard* shard, table::Tables* tables, BackupProgressPtr progress,
                               const peer::RestoreRun* run, StreamsToRenew streams, bool complete) {
  if (run->tables().empty()) co_return;
  Status indexed;
  if (co_await MayHaveGlobalIndexes(tables, run))
    indexed = co_await table::AwaitFeeds(tables->catalog(), shard->Now() + kAwaitIndexesFor);
  if (!indexed)
    co_return AddWarning(progress.get(), "the tables stay CREATING; repeat the restore: " + indexed.error().message);
  co_await tables->catalog()->RaiseClock();
  for (const peer::RestoredTable& restored : run->tables()) {
    if (!complete && !AcceptsGaps(progress->job)) {
      AddWarning(progress.get(),
                 fmt::format("table {0} stays CREATING, because it may lack items; to accept that, repeat "
                             "the restore with --table, --as and --replace",
                             restored.name()));
      continue;
    }
    std::optional<table::Stream> stream;
    if (streams.contains(restored.id())) stream = streams.at(restored.id());
    const TimePoint until = shard->Now() + kTryCatalogFor;
    Status active;
    while (!(active = co_await Activate(shard, tables, restored, stream)) && active.error().code != Errc::kNotFound &&
           shard->Now() < until)
      co_await shard->env.Sleep(kTryCatalogAgain);
    if (!active)
      AddWarning(progress.get(), fmt::format("table {} is not active: {}", restored.name(), active.error().message));
  }
}

bool HasAllItems(const peer::BackupManifest& manifest) {
  std::set<PartitionId> partitions;
  for (const peer::BackedUpPart& part : manifest.parts()) {
    if (part.consistent_type() != kTablesType) continue;
    if (part.unreadable() > 0) return false;
    partitions.insert(part.partition());
  }
  return partitions.size() == manifest.partitions();
}

const peer::RestoredTable* RestoredTableOf(const peer::RestoreRun& run, const Bytes& bucket) {
  // The bucket of a replica has a second id.
  const auto found =
      std::ranges::find_if(run.tables(), [&bucket](const auto& table) { return bucket.starts_with(table.bucket()); });
  return found == run.tables().end() ? nullptr : &*found;
}

}  // namespace dynamo
