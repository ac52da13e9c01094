#include "node/service/recovery/table_restores.h"

#include <fmt/format.h>

#include "node/env/async/awaited.h"
#include "node/service/values/table/tables.h"

namespace dynamo {
namespace {

constexpr Duration kLookAtRestoreEvery = std::chrono::seconds(2);

}  // namespace

Async<Result<std::vector<table::TablePtr>>> ReadWaitingRestores(table::Tables* tables) {
  const table::KeyName prefix = tables->calls()->layout().RestoreOf(std::nullopt);
  const auto listed = co_await tables->catalog()->ListRecords(prefix, prefix.key, table::CatalogHead::kTablesMax, {},
                                                              table::kNoDeadline);
  if (!listed) co_return Fail(listed.error());
  std::vector<table::TablePtr> waiting;
  for (const table::Record& record : *listed) {
    const Result<table::TablePtr> table = co_await tables->Load(record.value, table::kNoDeadline);
    if (!table && table.error().code != Errc::kNotFound) co_return Fail(table.error());
    if (table && (*table)->definition.restoring) waiting.push_back(*table);
  }
  co_return waiting;
}

TableRestores::TableRestores(const BackupNode* node, LogRecord* record, Backups::RunRestore restore)
    : node_(node),
      shard_(node->shard),
      record_(record),
      restore_(std::move(restore)),
      job_(shard_->env, {{std::chrono::seconds(2), std::chrono::minutes(1)}, &failures_}, [this] { return Turn(); }) {}

Async<Result<Duration>> TableRestores::Turn() {
  if (!co_await node_->tables->calls()->NodeLeads(table::kCatalogPartition)) co_return Job::kUntilWoken;
  const auto waiting = co_await ReadWaitingRestores(node_->tables);
  if (!waiting) co_return Fail(waiting.error());
  Status all;
  for (const table::TablePtr& table : *waiting) {
    const Status filled = co_await Fill(table);
    if (!filled)
      all = Fail(filled.error().code, fmt::format("table {}: {}", table->definition.name, filled.error().message));
  }
  co_return (co_await record_->NoteOutcome(&peer::LogState::mutable_restore_error, all)).map([] {
    return Job::kUntilWoken;
  });
}

Async<bool> TableRestores::IsStillWanted(table::TablePtr table) {
  if (!co_await node_->tables->calls()->NodeLeads(table::kCatalogPartition)) co_return false;
  const Result<table::TablePtr> now = co_await node_->tables->Load(table->definition.name, table::kNoDeadline);
  co_return now ? (*now)->schema().id == table->schema().id && (*now)->definition.restoring
                : now.error().code != Errc::kNotFound;
}

Async<Status> TableRestores::Fill(table::TablePtr table) {
  if (!co_await IsStillWanted(table)) co_return Status{};
  const std::string& name = table->definition.name;
  const std::optional<table::Restoring>& source = table->definition.restoring;
  const auto progress = std::make_shared<BackupProgress>();
  // Each node has its own, so that a former leader does not end the hold of the next one.
  progress->operation_id = fmt::format("restore-{}-{:016x}", name, shard_->self.value);
  BackupJob& job = progress->job;
  job.kind = BackupJob::Kind::kRestore;
  job.url = source->url;
  job.type = kTablesType;
  job.as = name;
  job.at_us = source->time_us;
  job.pin = source->pin;
  job.source_table = source->source_id;
  job.target_table = table->schema().id;

  const Awaited<Status> ended(shard_->env.scope);
  shard_->env.scope->Spawn(PassResult(restore_(node_, progress), ended));
  while (!co_await ended.WaitUntil(shard_->env.clock, shard_->Now() + kLookAtRestoreEvery)) {
    if (!progress->cancelled) progress->cancelled = !co_await IsStillWanted(table);
  }
  if (!co_await IsStillWanted(table)) co_return Status{};
  const Status done = ended.Take();
  co_return done && !progress->gaps.empty() ? Fail(Errc::kUnavailable, progress->gaps.front()) : done;
}

}  // namespace dynamo
