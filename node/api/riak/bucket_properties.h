// Bucket properties by their names in Riak, and the rules for which of them a client may set. Used by both
// client APIs.
#pragma once

#include <boost/json/object.hpp>

#include "common/base/result.h"
#include "node/api/api_env.h"
#include "node/api/audit/audit_trail.h"
#include "node/core/version/object_key.h"
#include "node/env/handler/request_handler.h"

namespace dynamo {

// The search index that clients send for a bucket without one.
inline constexpr char kNoIndex[] = "_dont_index_";

// All properties that a Riak client expects. Those without a meaning here have Riak's default.
boost::json::object PropertiesOf(const BucketProperties& properties, const ObjectKey& key);

// The change that a client requests. Properties that cannot be set are accepted if they have the present value,
// or if they turn off an unsupported feature. kInvalidArgument: the message names the rejected or unknown
// property.
Result<BucketPropertiesChange> ChangeOf(const boost::json::object& wanted, const BucketProperties& today,
                                        const ObjectKey& key);

// Of the bucket of `key`, or of its type if the bucket is empty.
AuditedChange AuditPropertiesChange(const ApiEnv& env, Requester requester, const ObjectKey& key);

}  // namespace dynamo
