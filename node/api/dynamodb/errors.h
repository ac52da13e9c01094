// The errors of the DynamoDB API.
#pragma once

#include <fmt/format.h>

#include <optional>
#include <string>
#include <string_view>

#include "node/core/table/item/value.h"

namespace dynamo::dynamodb {

struct Throttling {
  std::string reason;    // "IndexWriteProvisionedThroughputExceeded"
  std::string resource;  // "TABLE" or "TABLE/index/INDEX", of which the Dispatcher makes the ARN.
};

// The detail of an Error whose code does not tell the type.
struct Exception {
  std::string_view type;     // A literal.
  table::Item item = {};     // That has failed a condition.
  std::string reasons = {};  // Of a cancelled transaction, as JSON.
  std::optional<Throttling> throttling = {};
};

inline constexpr std::string_view kAccessDenied = "AccessDeniedException";

inline tl::unexpected<Error> Refuse(std::string_view type, std::string message) {
  return Fail({Errc::kUnsupported, std::move(message), Effect::kNone, Exception{type}});
}

inline tl::unexpected<Error> TransactionConflict() {
  return Refuse("TransactionConflictException", "Transaction is ongoing for the item");
}

// These three make a ValidationException. DynamoDB begins some texts with a phrase, and others not.
template <class... Arguments>
tl::unexpected<Error> Invalid(fmt::format_string<Arguments...> text, Arguments&&... arguments) {
  return Fail(Errc::kInvalidArgument, fmt::vformat(text, fmt::make_format_args(arguments...)));
}
template <class... Arguments>
tl::unexpected<Error> InvalidValues(fmt::format_string<Arguments...> text, Arguments&&... arguments) {
  return Fail(table::InvalidParameter(fmt::vformat(text, fmt::make_format_args(arguments...))));
}
// Gives an invalid argument the prefix that AWS has for the errors of its validation.
inline tl::unexpected<Error> AsValidationError(Error error) {
  if (error.code == Errc::kInvalidArgument && error.As<Exception>() == nullptr)
    error.message.insert(0, "1 validation error detected: ");
  return Fail(std::move(error));
}

// "ValidationException".
std::string_view TypeOf(const Error& error);
unsigned HttpStatusOf(const Error& error);
std::string ErrorJson(const Error& error);

// For one item of a transaction, or one statement of a batch: "ValidationError".
std::string_view CodeOf(const Error& error);
std::string ReasonJson(const Error& error);

}  // namespace dynamo::dynamodb
