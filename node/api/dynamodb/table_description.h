// A table as DescribeTable and DescribeTimeToLive show it.
#pragma once

#include <boost/json/object.hpp>

#include "node/api/dynamodb/request.h"

namespace dynamo::dynamodb {

// `counted`: the table whose sizes are shown; nullptr: zeros.
json::object DescriptionOf(const Request& request, const table::Definition& definition,
                           const table::TablePtr& counted = nullptr);
json::object TtlDescriptionOf(const table::Definition& definition);
// The state that clients are shown. A replica that leaves is being deleted.
table::State StatusOf(const table::Definition& definition);
std::string UuidOf(uint64_t id);
// Seconds since 1970, rounded down to a millisecond.
json::value TimeJson(WallMicros time);
json::array KeySchemaJson(const table::KeySchema& key);
const char* ViewTypeOf(const table::Stream& stream);
// For the admin API.
json::object TaskDescriptionOf(const table::Task& task, const table::Schema& schema);
// `key`: an ARN, an alias or an id of KMS.
std::string ArnOfKey(std::string_view region, std::string_view key);

}  // namespace dynamo::dynamodb
