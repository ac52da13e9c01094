#include "node/api/dynamodb/operations/other_services.h"

#include <boost/algorithm/string/replace.hpp>

#include "common/base/text.h"
#include "node/api/dynamodb/errors.h"
#include "node/api/dynamodb/table_description.h"
#include "node/api/dynamodb/table_settings.h"

namespace dynamo::dynamodb {
namespace {

constexpr std::string_view kStsNamespace = "https://sts.amazonaws.com/doc/2011-06-15/";

}  // namespace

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
                                                {"AWSAccountId", kAccount},
                                                {"KeyManager", "AWS"},
                                                {"KeyState", "Enabled"},
                                                {"Enabled", true}});
}

Answer GetCallerIdentity(std::string_view form) {
  constexpr size_t kFormBytesMax = 1024;
  if (!fmt::format("&{}&", form.substr(0, kFormBytesMax)).contains("&Action=GetCallerIdentity&")) {
    return Refuse("InvalidAction",
                  "A request of DynamoDB needs the header X-Amz-Target; of STS, the store has only GetCallerIdentity");
  }
  return fmt::format(
      R"(<GetCallerIdentityResponse xmlns="{0}"><GetCallerIdentityResult><Arn>arn:aws:iam::{1}:root</Arn>)"
      "<UserId>{1}</UserId><Account>{1}</Account></GetCallerIdentityResult></GetCallerIdentityResponse>",
      kStsNamespace, kAccount);
}

std::string ErrorXml(const Error& error) {
  std::string message = ReplaceInvalidUtf8(error.message);
  boost::replace_all(message, "&", "&amp;");
  boost::replace_all(message, "<", "&lt;");
  return fmt::format(
      R"(<ErrorResponse xmlns="{}"><Error><Type>Sender</Type><Code>{}</Code><Message>{}</Message></Error></ErrorResponse>)",
      kStsNamespace, TypeOf(error), message);
}

}  // namespace dynamo::dynamodb
