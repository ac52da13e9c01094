// Makes the definition of the table that RestoreTableToPointInTime or RestoreTableFromBackup creates.
#pragma once

#include "node/api/dynamodb/parameter.h"
#include "node/core/table/definition.h"

namespace dynamo::dynamodb {

// The table has the source's key, indexes, throughputs, class and encryption, unless the request overrides them. As on
// AWS, the table has no TTL, tags, stream, deletion protection or point-in-time recovery. `pin` is empty for a restore
// to a time. ValidationException: an override is invalid.
Result<table::Definition> RestoredDefinition(Parameter request, const table::Definition& source, WallMicros time_us,
                                             std::string_view pin, WallMicros now);

}  // namespace dynamo::dynamodb
