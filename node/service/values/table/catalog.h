// Reads and changes the definitions of tables, and caches them for one shard (rules 1 and 2 of docs/dev/tables.md).
#pragma once

#include <map>
#include <string>

#include "node/env/async/job.h"
#include "node/env/handler/table_handler.h"
#include "node/service/values/table/table_calls.h"

namespace dynamo::table {

// Errors as TableHandler.
class Catalog {
 public:
  // `calls` outlives it.
  explicit Catalog(TableCalls* calls)
      : calls_(calls), shard_(calls->shard()), loading_(shard_->env.scope, kWaitingMax) {}

  TableCalls* calls() const { return calls_; }

  // kNotFound: the cluster has no consistent bucket type for tables.
  Async<Status> CheckType();

  // Never a table that was read as being deleted.
  TablePtr Cached(const std::string& name) const;
  const std::map<std::string, TablePtr>& cached() const { return cache_; }
  Async<Result<TablePtr>> Load(std::string name, TimePoint deadline);
  // Fills the cache after each change of the catalog, so that the tables stay usable if the catalog loses its majority.
  void KeepRefreshing() { refreshing_.Wake(kRefreshEvery); }
  void RefreshSoon() { refreshing_.Hurry(); }
  // Empties the cache after each accepted loss of the catalog's partition, which may have taken definitions with it.
  void ForgetIfLost();
  // Each refresh then also reads the state of the log, so that a cluster without a log sends no message for it.
  void WatchLog(std::function<void(const Record&)> on_log) { on_log_ = std::move(on_log); }
  // From the cache if possible.
  Async<Result<TablePtr>> FindById(uint64_t id, TimePoint deadline);
  Async<Result<std::vector<std::string>>> List(std::string after, size_t limit, TimePoint deadline);
  // Those whose keys begin with that of `prefix`, and follow `after`.
  Async<Result<std::vector<Record>>> ListRecords(KeyName prefix, Bytes after, size_t limit, Look look,
                                                 TimePoint deadline);
  // By their keys, the oldest first.
  Async<Result<std::map<Bytes, Task>>> Tasks(TimePoint deadline);
  Async<Result<std::optional<Definition>>> Swap(std::string name, SwapDefinition swap, TimePoint deadline);
  // Is set when this shard has next changed a definition.
  std::shared_ptr<Event> NextSwap();
  // Precedes the activation of a table that was filled, so that no cut has it as active without its items (rule R4).
  Async<> RaiseClock();

  // A partition's *fence* is its record of the lowest revision of each table's definition that it accepts.
  //
  // Adds the fence, the revision and the schema to a call on items, and repeats the call with a newer definition while
  // the fence refuses it. Without a majority, any owner answers a LEADER_READ. `index_id`: the call needs that index.
  // `call` outlives the coroutine.
  Async<consistent::Reply> RunFenced(TablePtr table, const consistent::Call* call, uint64_t index_id = 0);
  // The same for a wide read, which is not repeated: a part that the fence refuses has no reply.
  Async<consistent::WideReplies> ReadWideFenced(TablePtr table, consistent::WideRead read);

 private:
  static constexpr size_t kWaitingMax = 1u << 16;
  static constexpr Duration kRefreshEvery = std::chrono::seconds(5);

  Async<Result<Duration>> Turn();
  Async<Status> Refresh(TimePoint deadline);
  // `changes`: all up to `revision` since the last refresh.
  Async<Status> LoadChanged(std::vector<CatalogHead::Change> changes, Revision revision, TimePoint deadline);
  Async<Status> LoadAll(TimePoint deadline);
  TablePtr TableAt(Revision revision, Definition definition, consistent::Version version) const;
  bool IsCachedAfter(const Table& outdated) const;
  Result<TablePtr> Remember(const Record& record, Revision revision);
  // Of the calls that one fence refuses, only the first reads the catalog.
  Async<Result<TablePtr>> NewerThan(TablePtr outdated, TimePoint deadline);

  TableCalls* calls_;
  LocalShard* shard_;
  std::function<void(const Record&)> on_log_;
  KeyLocks loading_;
  std::vector<std::shared_ptr<Event>> next_swaps_;
  std::map<std::string, TablePtr> cache_;
  consistent::Version refreshed_ = 0;  // Of the catalog's head.
  TopologyVersion last_loss_;
  FailureLog failures_{LogLevel::kWarn, "table_catalog_waits"};
  Job refreshing_{shard_->env, {{kRefreshEvery, kRefreshEvery}, &failures_}, [this] { return Turn(); }};
};

}  // namespace dynamo::table
