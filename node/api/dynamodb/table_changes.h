// Makes the definition that CreateTable or UpdateTable asks for, or the exception that DynamoDB gives.
#pragma once

#include "node/api/dynamodb/parameter.h"
#include "node/core/table/definition.h"

namespace dynamo::dynamodb {

Result<table::Definition> NewDefinition(Parameter request, WallMicros now);

// What DynamoDB checks before it looks for the table.
Status CheckTableUpdate(Parameter request);
Status UpdateDefinition(Parameter request, WallMicros now, table::Definition* definition, json::value* settings);

}  // namespace dynamo::dynamodb
