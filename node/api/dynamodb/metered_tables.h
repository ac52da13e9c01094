// The tables of one request of the DynamoDB API, which count each call on items and streams (usage/meter.h), audit
// it, and refuse those beyond the throughput of a table.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "node/api/dynamodb/access/request_audit.h"
#include "node/api/dynamodb/throughput.h"
#include "node/api/usage/account.h"
#include "node/env/handler/table_handler.h"

namespace dynamo::dynamodb {

class MeteredTables final : public table::TableHandler {
 public:
  // The pointers outlive this. `operation`: a literal.
  MeteredTables(const ApiEnv& env, Throughput* throughput, ItemAudit* audit, std::string_view operation);

  // As usage::Account::Admit.
  Status Admit(const User& user, bool writes) { return account_.Admit(&user, {writes}); }

  // For a request that has got this error. Counts a refusal that no call has had, as for lack of memory.
  void OnError(const Error& error, bool writes, std::string table_name);

  Async<Result<table::Written>> Write(table::TablePtr table, table::WriteItem write, TimePoint deadline) override;
  Async<Result<table::Got>> Get(table::TablePtr table, table::Item key, table::GetItem get, bool consistent,
                                TimePoint deadline) override;
  Async<std::vector<Result<table::Got>>> GetEach(table::TablePtr table, std::vector<table::Item> keys,
                                                 table::GetItem get, bool consistent, TimePoint deadline) override;
  Async<Result<table::ItemPage>> Read(table::TablePtr table, table::PageRequest request, TimePoint deadline) override;
  Async<Result<table::Transacted>> Transact(std::vector<table::TableWrite> writes, Bytes token,
                                            TimePoint deadline) override;
  Async<Result<std::vector<std::optional<table::Got>>>> GetTogether(std::vector<table::TableGet> gets, size_t bytes_max,
                                                                    TimePoint deadline) override;
  Async<Result<table::ShardPage>> ReadShard(table::ShardCursor cursor, uint32_t limit, TimePoint deadline) override;

  Status CheckServing() const override { return tables_->CheckServing(); }
  TimePoint NewDeadline() const override { return tables_->NewDeadline(); }
  table::TablePtr Cached(const std::string& name) const override { return tables_->Cached(name); }
  Async<Result<table::TablePtr>> Load(std::string name, TimePoint deadline) override {
    return tables_->Load(std::move(name), deadline);
  }
  Async<Result<std::vector<std::string>>> List(std::string after, size_t limit, TimePoint deadline) override {
    return tables_->List(std::move(after), limit, deadline);
  }
  Async<Result<std::vector<table::Task>>> Tasks(TimePoint deadline) override { return tables_->Tasks(deadline); }
  table::TableSize SizeOf(const table::TablePtr& table, uint64_t index_id) override {
    return tables_->SizeOf(table, index_id);
  }
  Async<Result<table::TableSize>> EstimateSize(table::TablePtr table, TimePoint deadline) override {
    return tables_->EstimateSize(std::move(table), deadline);
  }
  std::vector<table::PartOnDisk> PartsOnDisk() const override { return tables_->PartsOnDisk(); }
  Async<Result<table::Definition>> Create(table::Definition definition, TimePoint deadline) override {
    return tables_->Create(std::move(definition), deadline);
  }
  Async<Result<table::Definition>> Replace(table::TablePtr table, table::Definition next, TimePoint deadline) override {
    return tables_->Replace(std::move(table), std::move(next), deadline);
  }
  Async<Result<std::vector<table::StreamEntry>>> ListStreams(std::string prefix, std::string after, size_t limit,
                                                             TimePoint deadline) override {
    return tables_->ListStreams(std::move(prefix), std::move(after), limit, deadline);
  }
  Async<Result<table::StreamEntry>> LoadStream(std::string name, TimePoint deadline) override {
    return tables_->LoadStream(std::move(name), deadline);
  }
  Async<Result<table::ShardBounds>> BoundsOfShard(uint64_t stream_id, uint32_t shard, TimePoint deadline) override {
    return tables_->BoundsOfShard(stream_id, shard, deadline);
  }

 private:
  // Pays its least cost in advance, so that many calls at once do not all count on the same capacity.
  struct Call {
    usage::Account::Call counted;
    table::TablePtr table = nullptr;  // nullptr: the call consumes no capacity.
    const table::Index* index = nullptr;
    double paid_units = 0;
    std::string audit_fields = {};  // Empty: the call is not audited.
  };

  // The one page of a request. It takes a Read for each range of a SELECT, and begins again if it is too long as JSON.
  struct Page {
    Bytes first_begin, first_end;       // Of its first range.
    uint64_t size = 0, item_units = 0;  // Since it began last.
    double paid_units = 0;
  };

  Call BeginWrite(table::TablePtr table, const table::WriteItem& write, uint32_t factor);
  Call BeginRead(table::TablePtr table, const table::Index* index, std::optional<std::string> key, double units);
  Call BeginGet(const table::TablePtr& table, std::string_view key, double units);
  // `units`: of the table, or of the index that is read. `other_units`: those that are paid for already.
  void End(const Call& call, usage::Outcome outcome, uint64_t bytes = 0, double units = 0, double other_units = 0);
  void Fail(const Call& call, const Error& error);
  void EndGet(const Call& call, const Result<table::Got>& got, bool consistent);
  // `factor`: of the units of the table itself.
  void EndWrite(const Call& call, const Result<table::Written>& written, uint32_t factor);
  // The calls of a transaction or of GetEach have the trace of the last one, and need one turn together.
  Async<> BeginTogether(std::vector<Call>* calls, TimePoint deadline);

  table::TableHandler* tables_;
  Throughput* throughput_;
  ItemAudit* audit_;
  usage::Account account_;
  std::string_view operation_;
  TimePoint began_;
  bool has_refusal_ = false;
  std::optional<Page> page_;
};

}  // namespace dynamo::dynamodb
