// The two questions that Terraform's provider asks other services of AWS before it manages tables: KMS for DynamoDB's
// default key, and STS for the account, from which the provider builds the ARNs of replicas.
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

// STS takes a form, and answers with XML.
Answer GetCallerIdentity(std::string_view form);
std::string ErrorXml(const Error& error);

}  // namespace dynamo::dynamodb
