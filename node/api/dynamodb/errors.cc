#include "node/api/dynamodb/errors.h"

#include "common/base/text.h"
#include "node/api/dynamodb/item_json.h"

namespace dynamo::dynamodb {
namespace {

// A text may quote any part of the request.
constexpr size_t kMessageBytesMax = 16u << 10;

std::string_view NamespaceOf(std::string_view type) {
  if (type == "ValidationException") return "com.amazon.coral.validate";
  if (type == "ThrottlingException") return "com.amazon.coral.availability";
  for (const std::string_view own : {"Conditional",
                                     "Resource",
                                     "Limit",
                                     "Provisioned",
                                     "Internal",
                                     "Table",
                                     "Transaction",
                                     "Idempotent",
                                     "Duplicate",
                                     "Expired",
                                     "Trimmed",
                                     "Policy",
                                     "Backup",
                                     "Export",
                                     "Import",
                                     "GlobalTable",
                                     "ContinuousBackups",
                                     "PointInTime",
                                     "InvalidRestoreTime",
                                     "InvalidExportTime"}) {
    if (type.starts_with(own)) return "com.amazonaws.dynamodb.v20120810";
  }
  return "com.amazon.coral.service";
}

void WriteThrottling(std::string_view type, const Throttling& throttling, std::string* out) {
  // As AWS's model spells the member.
  *Member(type == "ThrottlingException" ? "throttlingReasons" : "ThrottlingReasons", out) += "[{";
  WriteString(throttling.reason, Member("reason", out));
  WriteString(throttling.resource, Member("resource", out));
  *out += "}]";
}

// `body` ends with the name of the message. The object stays open.
std::string WithDetails(std::string body, const Error& error) {
  WriteString(ReplaceInvalidUtf8(error.message.substr(0, kMessageBytesMax)), &body);
  if (const auto* exception = error.As<Exception>()) {
    if (!exception->item.empty()) WriteItemJson(exception->item, Member("Item", &body));
    if (!exception->reasons.empty()) *Member("CancellationReasons", &body) += exception->reasons;
  }
  return body;
}

}  // namespace

std::string_view TypeOf(const Error& error) {
  if (const auto* exception = error.As<Exception>()) return exception->type;
  switch (error.code) {
    case Errc::kInvalidArgument:
    case Errc::kUnsupported:
    case Errc::kTooLarge: return "ValidationException";
    case Errc::kNotFound: return "ResourceNotFoundException";
    case Errc::kAlreadyExists: return "ResourceInUseException";
    case Errc::kConflict:
    case Errc::kOverloaded: return "ThrottlingException";
    case Errc::kUnavailable:
    case Errc::kReadOnly:
    case Errc::kWrongCluster: return "ServiceUnavailable";
    default: return "InternalServerError";
  }
}

unsigned HttpStatusOf(const Error& error) {
  const std::string_view type = TypeOf(error);
  return type == "InternalServerError" ? 500 : type == "ServiceUnavailable" ? 503 : 400;
}

std::string ErrorJson(const Error& error) {
  // As AWS's model spells the member.
  const std::string_view type = TypeOf(error);
  const bool has_capital = type.starts_with("TransactionCanceled") || type.starts_with("TransactionInProgress") ||
                           type.starts_with("Idempotent");
  std::string body = WithDetails(
      fmt::format(R"({{"__type":"{}#{}","{}":)", NamespaceOf(type), type, has_capital ? "Message" : "message"), error);
  if (const auto* exception = error.As<Exception>(); exception != nullptr && exception->throttling)
    WriteThrottling(type, *exception->throttling, &body);
  return std::move(body += '}');
}

std::string_view CodeOf(const Error& error) {
  const std::string_view type = TypeOf(error);
  if (type == "ValidationException") return "ValidationError";
  if (type == "ThrottlingException") return "ThrottlingError";
  return HttpStatusOf(error) >= 500 ? "InternalServerError" : type.substr(0, type.find("Exception"));
}

std::string ReasonJson(const Error& error) {
  return WithDetails(fmt::format(R"({{"Code":"{}","Message":)", CodeOf(error)), error) + '}';
}

}  // namespace dynamo::dynamodb
