// Reads and trims streams. The relay writes their records.
#pragma once

#include "node/service/values/table/catalog.h"

namespace dynamo::table {

// As the functions of TableHandler for streams. The pointers outlive the calls.
Async<Result<std::vector<StreamEntry>>> ListStreamEntries(Catalog* catalog, std::string prefix, std::string after,
                                                          size_t limit, TimePoint deadline);
Async<Result<StreamEntry>> LoadStreamEntry(Catalog* catalog, std::string name, TimePoint deadline);
Async<Result<ShardBounds>> ReadShardBounds(TableCalls* calls, uint64_t stream_id, uint32_t shard, TimePoint deadline);
Async<Result<ShardPage>> ReadShardPage(Catalog* catalog, ShardCursor cursor, uint32_t limit, TimePoint deadline);

// While this shard leads the catalog, deletes the records and the closed streams that are older than the retention.
Async<> KeepTrimmingStreams(Catalog* catalog);

}  // namespace dynamo::table
