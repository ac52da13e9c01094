// The interface through which the client APIs read and change counters and sets (Riak's data types). As RequestHandler,
// of which it is a part for bucket types with a data type.
#pragma once

#include <optional>

#include "common/base/result.h"
#include "node/core/crdt/crdt_type.h"
#include "node/env/async/async.h"
#include "node/env/handler/request_handler.h"

namespace dynamo {

struct FetchRequest {
  ObjectKey key;
  ReadOptions options;
};

struct FetchReply {
  CrdtType type = CrdtType::kCounter;  // Of the bucket type.
  std::optional<CrdtValue> value;      // nullopt: not found, which includes an empty set.
  Bytes context;                       // For removals; empty for counters, and if the key was never written.
  Participants participants;
};

struct UpdateRequest {
  ObjectKey key;
  CrdtChange change;
  Bytes context;  // Of a fetch: only what it has seen is removed. Empty: what a read finds.
  WriteOptions options;
  bool return_value = false;
};

struct UpdateReply {
  std::optional<CrdtValue> value;  // After the change, if return_value is set.
  Bytes context;
  Participants participants;
};

// The errors are those of RequestHandler. kInvalidArgument also: the bucket type has no data type, or another one; a
// change beyond a limit. kBadContext also: the context is too old; fetch again.
class CrdtHandler {
 public:
  virtual ~CrdtHandler() = default;

  virtual Async<Result<FetchReply>> Fetch(FetchRequest request) = 0;
  // A repeated increment counts twice.
  virtual Async<Result<UpdateReply>> Update(UpdateRequest request) = 0;
};

}  // namespace dynamo
