// Turns the parameters that are older than expressions into expressions. All fail with ValidationException.
#pragma once

#include "node/api/dynamodb/parameter.h"
#include "node/core/table/expression/expression.h"

namespace dynamo::dynamodb {

// Expected, QueryFilter, ScanFilter or KeyConditions. `join`: kAnd or kOr.
Result<table::Expression> LegacyCondition(Parameter conditions, table::Op join, bool is_expected);
// AttributeUpdates.
Result<table::Expression> LegacyUpdate(Parameter updates);
// AttributesToGet.
Result<table::Expression> LegacyProjection(Parameter names);

}  // namespace dynamo::dynamodb
