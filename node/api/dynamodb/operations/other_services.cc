#include "node/api/dynamodb/operations/other_services.h"

#include "common/aws/aws_account.h"
#include "node/api/dynamodb/errors.h"
#include "node/api/dynamodb/table_description.h"
#include "node/api/dynamodb/table_settings.h"

namespace dynamo::dynamodb {

std::string_view ServiceOf(const HttpRequest& head) {
  const std::string_view target = head["X-Amz-Target"];
  if (!target.empty()) return target.starts_with("TrentService.") ? "kms" : "dynamodb";
  const std::string_view type = head[boost::beast::http::field::content_type];
  return type.starts_with("application/x-www-form-urlencoded") ? "sts" : "dynamodb";
}

Async<Answer> DescribeKey(Request* request) {
  // Terraform asks one endpoint for the key of each replica.
  const std::string& region = request->caller->region;
  const std::string arn = ArnOfKey(region.empty() ? request->OwnRegion() : region, kDefaultKey);
  if (const std::string_view asked = (*request)["KeyId"].text(); asked != kDefaultKey && asked != arn)
    co_return Refuse("UnsupportedOperationException",
                     fmt::format("The store is no KMS, and knows only {}", kDefaultKey));
  co_return Wrapped("KeyMetadata", json::object{{"KeyId", kDefaultKey},
                                                {"Arn", arn},
                                                {"AWSAccountId", kAwsAccount},
                                                {"KeyManager", "AWS"},
                                                {"KeyState", "Enabled"},
                                                {"Enabled", true}});
}

}  // namespace dynamo::dynamodb
