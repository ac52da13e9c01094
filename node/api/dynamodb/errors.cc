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
  for (const std::string_view own : {"Conditional", "Resource", "Limit", "Provisioned", "Internal", "Table"}) {
    if (type.starts_with(own)) return "com.amazonaws.dynamodb.v20120810";
  }
  return "com.amazon.coral.service";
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
  std::string body = fmt::format(R"({{"__type":"{}#{}","message":)", NamespaceOf(TypeOf(error)), TypeOf(error));
  WriteString(ReplaceInvalidUtf8(error.message.substr(0, kMessageBytesMax)), &body);
  if (const auto* exception = error.As<Exception>(); exception != nullptr && !exception->item.empty())
    WriteItem(exception->item, Member("Item", &body));
  return body + '}';
}

}  // namespace dynamo::dynamodb
