#include "node/service/backup/restored_tables.h"

#include <fmt/format.h>

#include <set>

#include "node/core/table/item/codec.h"
#include "node/service/backup/restored_index.h"

namespace dynamo {
namespace {

constexpr Duration kTryCatalogFor = std::chrono::minutes(1), kTryCatalogAgain = std::chrono::seconds(1);

Async<Result<std::vector<table::Definition>>> ReadDefinitions(LocalShard* shard, const peer::BackupManifest* manifest,
                                                              std::string url) {
  const table::KeyName first = table::Layout(manifest->partitions()).DefinitionOf("");
  std::vector<table::Definition> definitions;
  for (const peer::BackedUpTree& tree : manifest->trees()) {
    if (tree.consistent_type() != kTablesType || tree.partition() != table::kCatalogPartition || tree.index().empty())
      continue;
    const Result<std::vector<peer::BackupRecord>> records =
        co_await ReadBucketOfIndex(shard, url, tree.index(), first.bucket);
    if (!records) co_return Fail(records.error());
    for (const peer::BackupRecord& record : *records) {
      if (!record.key().starts_with(first.key)) continue;
      Result<table::Definition> definition =
          table::ValueOfObject(record.object()).and_then(table::Decode<table::Definition>);
      if (!definition) co_return Fail(std::move(definition.error()));
      if (definition->state != table::State::kDeleting) definitions.push_back(*std::move(definition));
    }
  }
  co_return definitions;
}

table::Definition ForRestore(table::Definition definition, const BackupJob& job, uint64_t run) {
  if (!job.as.empty()) definition.name = job.as;
  definition.state = table::State::kCreating;
  definition.ttl_changing_since = 0;
  definition.restored_by = run;
  definition.restored_from = HashOf(table::Encode(job.backup, definition.schema.id)).low;
  definition.schema.id = 0;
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

bool IsWhole(const peer::BackupManifest& manifest, const table::Definition& table) {
  return table.state == table::State::kActive &&
         (!manifest.has_whole_tables() || std::ranges::count(manifest.whole_tables().ids(), table.schema.id) > 0);
}

bool AcceptsGaps(const BackupJob& job) { return !job.as.empty() && job.replace; }

bool GoesOnWith(const table::Definition& there, const table::Definition& wanted) {
  return there.restored_by == wanted.restored_by ||
         (there.state == table::State::kCreating && there.restored_from == wanted.restored_from);
}

// Returns the id.
Async<Result<uint64_t>> CreateOrResume(LocalShard* shard, table::TableHandler* tables, table::Definition definition,
                                       bool dry_run) {
  for (const TimePoint until = shard->Now() + kTryCatalogFor;;) {
    const Result<table::TablePtr> there = co_await tables->Load(definition.name, tables->NewDeadline());
    if (there && GoesOnWith((*there)->definition, definition)) co_return (*there)->schema().id;
    if (there)
      co_return Fail(Errc::kConflict, "the name is in use; delete that table first, or restore under another name");
    Result<table::Definition> created = Fail(there.error());
    if (there.error().code == Errc::kNotFound)
      created = dry_run ? definition : co_await tables->Create(definition, tables->NewDeadline());
    if (created) co_return created->schema.id;
    if (created.error().code == Errc::kTooLarge || shard->Now() >= until) co_return Fail(created.error());
    co_await shard->env.Sleep(kTryCatalogAgain);
  }
}

Async<Status> Activate(table::TableHandler* tables, peer::RestoredTable restored) {
  const Result<table::TablePtr> there = co_await tables->Load(restored.name(), tables->NewDeadline());
  if (!there) co_return Fail(there.error());
  table::Definition next = (*there)->definition;
  if (next.schema.id != restored.id() || next.state == table::State::kDeleting)
    co_return Fail(Errc::kNotFound, "it was deleted");
  next.state = table::State::kActive;
  const Result<table::Definition> replaced = co_await tables->Replace(*there, std::move(next), tables->NewDeadline());
  co_return replaced ? Status{} : Fail(replaced.error());
}

}  // namespace

Async<Status> CreateRestoredTables(LocalShard* shard, table::TableHandler* tables, const peer::BackupManifest* manifest,
                                   BackupProgressPtr progress, peer::RestoreRun* run) {
  const BackupJob& job = progress->job;
  const bool has_tables = std::ranges::any_of(manifest->types(), [](const peer::BackupType& type) {
    return type.name() == kTablesType && type.policy() == static_cast<uint32_t>(ConflictPolicy::kConsistent);
  });
  if (!has_tables || !job.Covers(kTablesType)) co_return Status{};
  if (!job.key.empty())
    co_return Fail(Errc::kInvalidArgument,
                   "a restore cannot choose single items; restore the table under another name");
  const auto definitions = co_await ReadDefinitions(shard, manifest, job.url);
  if (!definitions) {
    if (!job.type.empty()) co_return Fail(definitions.error());
    AddGap(progress.get(), "not restored: all tables: " + definitions.error().message);
    co_return Status{};
  }
  for (const table::Definition& backed_up : *definitions) {
    if (!job.bucket.empty() && job.bucket != backed_up.name) continue;
    if (!IsWhole(*manifest, backed_up)) {
      AddGap(progress.get(),
             fmt::format("table {} was being {} when the backup was made, and may lack items; use another "
                         "backup, or restore it with --as and --replace",
                         backed_up.name,
                         backed_up.state == table::State::kCreating ? "restored"
                         : backed_up.restored_by == 0               ? "deleted"
                                                                    : "restored or deleted"));
      if (!AcceptsGaps(job) && !job.bucket.empty()) co_return Fail(Errc::kConflict, progress->gaps.back());
      if (!AcceptsGaps(job)) continue;
    }
    const table::Definition definition = ForRestore(backed_up, job, run->id());
    const Result<uint64_t> id = co_await CreateOrResume(shard, tables, definition, job.dry_run);
    if (!id) {
      std::string why = fmt::format("not restored: table {}: {}", definition.name, id.error().message);
      if (!job.bucket.empty()) co_return Fail(id.error().code, std::move(why));
      AddGap(progress.get(), std::move(why));
      continue;
    }
    peer::RestoredTable* const restored = run->add_tables();
    restored->set_bucket(table::Layout(manifest->partitions()).Bucket(backed_up.schema, nullptr));
    restored->set_name(definition.name);
    restored->set_id(*id);
    ++progress->objects;
  }
  if (!job.bucket.empty() && run->tables().empty())
    co_return Fail(Errc::kNotFound, fmt::format("backup {} has no table {}", job.backup, job.bucket));
  co_return Status{};
}

Async<> ActivateRestoredTables(LocalShard* shard, table::TableHandler* tables, BackupProgressPtr progress,
                               const peer::RestoreRun* run, bool complete) {
  const TimePoint until = shard->Now() + kTryCatalogFor;
  for (const peer::RestoredTable& restored : run->tables()) {
    if (!complete && !AcceptsGaps(progress->job)) {
      AddGap(progress.get(), fmt::format("table {0} stays CREATING, because it may lack items; to accept that, repeat "
                                         "the restore with --table, --as and --replace",
                                         restored.name()));
      continue;
    }
    Status active;
    while (!(active = co_await Activate(tables, restored)) && active.error().code != Errc::kNotFound &&
           shard->Now() < until)
      co_await shard->env.Sleep(kTryCatalogAgain);
    if (!active)
      AddGap(progress.get(), fmt::format("table {} is not active: {}", restored.name(), active.error().message));
  }
}

bool HasAllItems(const peer::BackupManifest& manifest) {
  std::set<PartitionId> partitions;
  for (const peer::BackedUpTree& tree : manifest.trees()) {
    if (tree.consistent_type() != kTablesType) continue;
    if (tree.unreadable() > 0) return false;
    partitions.insert(tree.partition());
  }
  return partitions.size() == manifest.partitions();
}

const peer::RestoredTable* RestoredTableOf(const peer::RestoreRun& run, const Bytes& bucket) {
  const auto found = std::ranges::find(run.tables(), bucket, &peer::RestoredTable::bucket);
  return found == run.tables().end() ? nullptr : &*found;
}

}  // namespace dynamo
