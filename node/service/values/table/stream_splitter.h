// Splits the shards of the streams that are busy or large. Each leader counts the records of its own shards, so an idle
// stream costs nothing.
#pragma once

#include <vector>

#include "node/core/table/procedures.h"
#include "node/env/async/job.h"
#include "node/service/values/table/catalog.h"
#include "node/service/values/table/disk_use.h"

namespace dynamo::table {

// kAlreadyExists: the members may yet go back to release 0.3.0, which cannot read the definition of a split stream.
Status CheckStreamsMaySplit(const LocalShard& shard);

// One for each shard.
class StreamSplitter {
 public:
  // Both outlive it.
  StreamSplitter(Catalog* catalog, const DiskUse* disk_use)
      : catalog_(catalog), shard_(catalog->calls()->shard()), disk_use_(disk_use) {}

  void Start() { job_.Wake(kInterval); }
  RecordsOfShards* delivered() { return &delivered_; }

 private:
  // A shorter burst splits nothing.
  static constexpr Duration kInterval = std::chrono::seconds(10);

  struct Wish {
    TablePtr table;
    uint32_t shards = 0;
    const char* cause = "";
  };

  Async<Result<Duration>> Turn();
  // More shards would spread a stream no better, and would make the deliveries smaller.
  uint32_t UsefulShards() const;
  void AddBusyStreams(const RecordsOfShards& delivered, Duration took, std::vector<Wish>* wishes) const;
  void AddLargeStreams(std::vector<Wish>* wishes) const;
  Async<Status> Split(Wish wish);

  Catalog* catalog_;
  LocalShard* shard_;
  const DiskUse* disk_use_;
  RecordsOfShards delivered_;
  TimePoint counted_since_ = shard_->Now();
  FailureLog failures_{LogLevel::kWarn, "table_stream_split_waits"};
  Job job_{shard_->env, {{kInterval, kInterval}, &failures_}, [this] { return Turn(); }};
};

}  // namespace dynamo::table
