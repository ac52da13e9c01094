// The tables of one request of the DynamoDB API, which count each call on items and streams; see usage/meter.h.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "node/api/usage/account.h"
#include "node/env/handler/table_handler.h"

namespace dynamo::dynamodb {

class MeteredTables final : public table::TableHandler {
 public:
  // Both outlive this. `operation`: a literal. `user`: empty if authentication is off.
  MeteredTables(table::TableHandler* tables, usage::Meter* meter, std::string_view operation, std::string_view user);

  // For a request that has got this error. Counts a refusal that no call has had, as for lack of memory.
  void OnError(const Error& error, bool writes, std::string table_name);

  Async<Result<table::Written>> Write(table::TablePtr table, table::WriteItem write, TimePoint deadline) override;
  Async<Result<table::Got>> Get(table::TablePtr table, table::Item key, table::GetItem get, bool consistent,
                                TimePoint deadline) override;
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
  using Call = usage::Account::Call;

  Call BeginOnItem(bool writes, const table::Table& table, std::string_view item) const;
  void Fail(const Call& call, const Error& error);
  // `factor`: of the units of the table itself.
  void EndWrite(const Call& call, const Result<table::Written>& written, size_t bytes, uint32_t factor);

  table::TableHandler* tables_;
  usage::Account account_;
  std::string_view operation_;
  TimePoint began_;
  bool has_refusal_ = false;
};

}  // namespace dynamo::dynamodb
