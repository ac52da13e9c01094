// A write that is on stable storage when it returns.
#pragma once

#include <utility>

#include "node/env/storage.h"

namespace dynamo {

// The errors are those of Storage::Write and Storage::Sync.
inline Async<Status> WriteAndSync(Storage* storage, WriteOps ops) {
  auto written = co_await storage->Write(std::move(ops));
  if (!written) co_return Fail(std::move(written.error()));
  co_return co_await storage->Sync(*written);
}

inline Async<Status> StoreMeta(Storage* storage, Bytes key, Bytes value) {
  return WriteAndSync(storage, {{WriteOp::Kind::kPut, ColumnFamily::kMeta, std::move(key), std::move(value)}});
}

}  // namespace dynamo
