// The tables on one shard: connects their parts, and serves the API, expiry and restores. docs/dev/tables.md has the
// design. Without the bucket type for tables, nothing runs here.
#pragma once

#include <functional>
#include <map>
#include <memory>

#include "node/core/table/procedures.h"
#include "node/core/topology/topology_change.h"
#include "node/core/version/restored_object.h"
#include "node/env/handler/table_handler.h"
#include "node/service/consistent/groups.h"

namespace dynamo::table {

class Catalog;
class TableCalls;

class Tables final : public TableHandler {
 public:
  // Both outlive it.
  Tables(LocalShard* shard, consistent::Groups* groups);
  ~Tables() override;

  // As AdminHandler::Change, from this shard.
  using ChangeTopology = std::function<Async<Result<uint64_t>>(TopologyChange)>;
  // Precedes all other calls.
  void Connect(std::function<Tables*(ShardIndex)> of_shard, ChangeTopology change_topology);
  void OnView();
  void OnObjectWritten(const PlacedKey& key);
  // Whether the key is of the tables, and this shard leads its group.
  bool Leads(const PlacedKey& key) const;

  Status CheckServing() const override { return shard_->CheckServing(); }
  TimePoint NewDeadline() const override;
  TablePtr Cached(const std::string& name) const override;
  Async<Result<TablePtr>> Load(std::string name, TimePoint deadline) override;
  Async<Result<std::vector<std::string>>> List(std::string after, size_t limit, TimePoint deadline) override;
  Async<Result<std::vector<Task>>> Tasks(TimePoint deadline) override;
  TableSize SizeOf(const TablePtr& table, uint64_t index_id) override;
  Async<Result<TableSize>> EstimateSize(TablePtr table, TimePoint deadline) override;
  std::vector<PartOnDisk> PartsOnDisk() const override;
  Async<Result<Definition>> Create(Definition definition, TimePoint deadline) override;
  Async<Result<Definition>> Replace(TablePtr table, Definition next, TimePoint deadline) override;
  Async<Result<Written>> Write(TablePtr table, WriteItem write, TimePoint deadline) override;
  Async<Result<Got>> Get(TablePtr table, Item key, GetItem get, bool consistent, TimePoint deadline) override;
  Async<std::vector<Result<Got>>> GetEach(TablePtr table, std::vector<Item> keys, GetItem get, bool consistent,
                                          TimePoint deadline) override;
  Async<Result<ItemPage>> Read(TablePtr table, PageRequest request, TimePoint deadline) override;
  Async<Result<Transacted>> Transact(std::vector<TableWrite> writes, Bytes token, TimePoint deadline) override;
  Async<Result<std::vector<std::optional<Got>>>> GetTogether(std::vector<TableGet> gets, size_t bytes_max,
                                                             TimePoint deadline) override;
  Async<Result<std::vector<StreamEntry>>> ListStreams(std::string prefix, std::string after, size_t limit,
                                                      TimePoint deadline) override;
  Async<Result<StreamEntry>> LoadStream(std::string name, TimePoint deadline) override;
  Async<Result<ShardBounds>> BoundsOfShard(uint64_t stream_id, uint32_t shard, TimePoint deadline) override;
  Async<Result<ShardPage>> ReadShard(ShardCursor cursor, uint32_t limit, TimePoint deadline) override;

  // Deletes the item as a client would, if it has expired by the current definition. Otherwise corrects its expiry.
  Async<> Expire(KeyPtr key);
  // Applies a record of a backup or of the log to the table. The other arguments are those of peer::BackupRecord.
  // Errors as RestoredKeys::Restore.
  Async<Result<RestoreOutcome>> Restore(uint64_t table_id, Bytes key, Bytes object, Stamp stamp);

  // For backups and the log.
  TableCalls* calls() const;
  Catalog* catalog() const;
  // Creates the bucket type for tables if the cluster lacks it.
  Async<Status> EnsureType();

  // For global tables. `listener` is called while a procedure runs, before its step is decided.
  using ReplicaListener = std::function<void(PartitionId, const ProcedureContext::ReplicaNews&)>;
  void WatchReplicas(ReplicaListener listener) { on_replica_news_ = std::move(listener); }
  // As in ProcedureContext, once this shard has run a procedure.
  uint64_t leader_epoch() const { return leader_epoch_; }
  // Draws the ids that are 0.
  void DrawIds(Schema* schema);

  // For backups: the ids of the active tables, and whether a restore has created them. The type of tables exists.
  Async<Result<std::map<uint64_t, bool>>> ActiveTables();

 private:
  struct Parts;

  consistent::Reply RunAsLeader(std::string_view arguments, consistent::View* view);
  void Review();
  Async<> PayForSweep(size_t bytes);
  Async<Status> CreateType();
  // Returns when the tasks of the table have ended, or after a short time.
  Async<> AwaitTasksOf(std::string name, TimePoint deadline);
  // `error`: nullptr if there was none.
  void OnServed(Operation operation, const Error* error, TimePoint began);

  LocalShard* shard_;
  std::unique_ptr<Parts> parts_;
  ChangeTopology change_topology_;
  ReplicaListener on_replica_news_;
  uint64_t leader_epoch_ = 0;
  bool started_ = false;
};

}  // namespace dynamo::table
