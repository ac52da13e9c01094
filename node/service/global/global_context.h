// What the parts of global tables share on one shard: the definitions of these tables, and the calls to other sites.
#pragma once

#include <functional>
#include <map>

#include "node/env/handler/replica_handler.h"
#include "node/service/global/site_calls.h"
#include "node/service/sites/calls.h"
#include "node/service/values/table/catalog.h"
#include "node/service/values/table/tables.h"

namespace dynamo::table {

inline Route RouteTo(const Table& table, ReplicaId other) { return {table.schema().replica->id, other}; }

// Errors as TableHandler.
class GlobalContext {
 public:
  // Both outlive it.
  GlobalContext(Tables* tables, SiteLinks* links);

  Tables* const tables;
  TableCalls* const calls;
  Catalog* const catalog;
  LocalShard* const shard;
  SiteLinks* const links;
  FailureLog failures{LogLevel::kWarn, "table_replica_waits"};
  SiteApi api;

  // Afterwards the global tables are those of a time after this call.
  Async<Status> Refresh();
  // Another site knows of a change that this shard may have missed.
  void RefreshSoon();
  // Precedes all other calls. `on_change` is called after each refresh that has found one.
  void KeepRefreshing(std::function<void()> on_change);
  // By this site's replica.
  const std::map<ReplicaId, TablePtr>& all() const { return tables_; }
  // A refresh does not change it.
  std::vector<TablePtr> CopyOfAll() const;
  // nullptr: this site does not have the replica.
  TablePtr Find(ReplicaId self) const;

  // Reads the definition, changes it, and stores it after Conclude. Repeats that while others change the definition.
  // kNotFound: the table is being deleted, or has another replica than `table` has.
  using Change = std::function<Status(Definition*)>;
  Async<Result<Definition>> ChangeDefinition(TablePtr table, Change change, TimePoint deadline);

  // The errors name the site.
  template <class Call>
  Async<Result<typename Call::Reply>> Ask(std::string site, const Call& call, TimePoint deadline,
                                          SiteLinks::Lane lane = SiteLinks::Lane::kWrites) {
    const size_t bytes_max = Call::kVerb == SiteVerb::kGreet ? SIZE_MAX : kSiteCallBytesMax;
    return Decoded<typename Call::Reply>(Send(std::move(site), Encode(Call::kVerb, call), deadline, lane, bytes_max));
  }
  // kInvalidArgument: this site's list for tables lacks the site.
  Status CheckTrusts(const std::string& site) const;
  // For the batches on their way to the site.
  MemoryQuota& RoomOf(const std::string& site);

  struct Counters {
    Counter &sent, &walked;
  };
  Counters CountersOf(const std::string& site) const;

 private:
  template <class Reply>
  static Async<Result<Reply>> Decoded(Async<Result<Bytes>> sent) {
    co_return (co_await std::move(sent)).and_then(Decode<Reply>);
  }
  Async<Result<Bytes>> Send(std::string site, Bytes call, TimePoint deadline, SiteLinks::Lane lane, size_t reply_max);
  Async<Status> ReadCatalog();
  Async<Result<Duration>> Turn();

  std::map<ReplicaId, TablePtr> tables_;
  std::function<void()> on_change_;
  Mutex refreshing_;
  uint64_t refreshes_ = 0;  // That have begun.
  Status refreshed_;        // By the last of them.
  TimePoint may_hurry_at_{};
  std::map<std::string, MemoryQuota> rooms_;
  Job job_;
};

}  // namespace dynamo::table
