// The tables on one shard: connects their parts, and serves the API, expiry and restores. docs/dev/tables.md has the
// design. Without the bucket type for tables, nothing runs here.
#pragma once

#include <functional>
#include <memory>

#include "node/core/topology/topology_change.h"
#include "node/core/version/restored_object.h"
#include "node/env/handler/table_handler.h"
#include "node/service/consistent/groups.h"

namespace dynamo::table {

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

  Status CheckServing() const override { return shard_->CheckServing(); }
  TablePtr Cached(const std::string& name) const override;
  Async<Result<TablePtr>> Load(std::string name) override;
  Async<Result<std::vector<std::string>>> List(std::string after, size_t limit) override;
  Async<Result<std::vector<Task>>> Tasks() override;
  TableSize SizeOf(const TablePtr& table, uint64_t index_id) override;
  Async<Result<Definition>> Create(Definition definition) override;
  Async<Result<Definition>> Replace(TablePtr table, Definition next) override;
  Async<Result<Written>> Write(TablePtr table, WriteItem write) override;
  Async<Result<Got>> Get(TablePtr table, Item key, GetItem get, bool consistent) override;
  Async<Result<ItemPage>> Read(TablePtr table, PageRequest request) override;
  Async<Result<Transacted>> Transact(std::vector<TableWrite> writes, Bytes token) override;
  Async<Result<std::vector<std::optional<Got>>>> GetTogether(std::vector<TableGet> gets, size_t bytes_max) override;
  Async<Result<std::vector<StreamEntry>>> ListStreams(std::string prefix, std::string after, size_t limit) override;
  Async<Result<StreamEntry>> LoadStream(std::string name) override;
  Async<Result<ShardBounds>> BoundsOfShard(uint64_t stream_id, uint32_t shard) override;
  Async<Result<ShardPage>> ReadShard(ShardCursor cursor, uint32_t limit) override;

  // Deletes the item as a client would, if it has expired by the current definition. Otherwise corrects its expiry.
  Async<> Expire(KeyPtr key);
  // Puts an object of a backup into the table. Errors as RestoredKeys::Restore.
  Async<Result<RestoreOutcome>> Restore(uint64_t table_id, Bytes object);

 private:
  struct Parts;

  consistent::Reply RunAsLeader(std::string_view arguments, consistent::View* view);
  Async<> KeepReviewing();
  Async<Status> CreateType();
  void DrawIds(Schema* schema);
  Status CheckMembersSupport(uint32_t version, std::string_view feature) const;
  // `error`: nullptr if there was none.
  void OnServed(Operation operation, const Error* error, TimePoint began);

  LocalShard* shard_;
  std::unique_ptr<Parts> parts_;
  ChangeTopology change_topology_;
  bool started_ = false;
};

}  // namespace dynamo::table
