// Tells the services of AWS apart that share the port, and answers the one question that Terraform's provider asks KMS
// before it manages tables: that for DynamoDB's default key.
#pragma once

#include <string>
#include <string_view>

#include "node/api/dynamodb/operations.h"
#include "node/api/http/http_server.h"

namespace dynamo::dynamodb {

inline constexpr std::string_view kDescribeKeyTarget = "TrentService.DescribeKey";

// The service that a request is for, as the scope of its signature names it: "dynamodb", "kms" or "sts".
std::string_view ServiceOf(const HttpRequest& head);

Async<Answer> DescribeKey(Request* request);

}  // namespace dynamo::dynamodb
