// Bucket types with a data type hold counters or sets, all others hold objects. Both client APIs find out here which of
// them a request is for.
#pragma once

#include <optional>

#include "common/base/result.h"
#include "node/api/api_env.h"
#include "node/core/crdt/crdt_type.h"
#include "node/core/version/object_key.h"
#include "node/env/async/async.h"
#include "node/env/handler/request_handler.h"

namespace dynamo {

// Whether clients receive contexts for the data type: only removals need one.
inline bool HasContext(CrdtType type) { return type == CrdtType::kSet; }

// The data type of the key's bucket type. `operation`: the type that the request is for, if it names one.
// kInvalidArgument: the bucket type has none or another one, or kCountersType does not exist; the message says what to
// create. kNotFound: no such bucket type.
Async<Result<CrdtType>> FindDataType(RequestHandler* handler, ObjectKey key,
                                     std::optional<CrdtType> operation = std::nullopt);

// Deletes an object, counter or set. `env` outlives the call.
Async<Status> DeleteAny(const ApiEnv* env, DeleteRequest request);

}  // namespace dynamo
