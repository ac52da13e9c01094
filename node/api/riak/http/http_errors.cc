#include <fmt/format.h>

#include <boost/beast/http/field.hpp>
#include <string>
#include <string_view>

#include "common/base/error_phrases.h"
#include "node/api/riak/http/http_api.h"
#include "node/protocol/error_text.h"

namespace dynamo {
namespace {

// The text of Riak's HTTP API, which some clients compare. nullopt: Riak has none.
std::optional<std::string> RiakSentence(const Error& error) {
  if (error.code == Errc::kTimeout) return "request timed out";
  if (const auto* violation = error.As<NViolation>()) {
    // Riak uses this text for reads, too.
    return fmt::format("Specified w/dw/pw/node_confirms values invalid for bucket n value of {}", violation->n);
  }
  const auto* shortfall = error.As<QuorumShortfall>();
  if (shortfall == nullptr || error.code != Errc::kQuorumUnmet) return std::nullopt;
  std::string name(Name(shortfall->which));
  if (shortfall->which != QuorumShortfall::Which::kNodeConfirms) {
    for (char& c : name) c = static_cast<char>(c - 'a' + 'A');
  }
  return fmt::format("{}{}{}/{}", name, phrase::kUnsatisfiedSentence, shortfall->got, shortfall->want);
}

std::string ErrorBody(const Error& error) {
  if (const auto* type = error.As<UnknownBucketType>()) return std::string(phrase::kUnknownType) + type->name;
  const std::optional<std::string> sentence = RiakSentence(error);
  if (!sentence) return FullText(error);
  return error.message.empty() ? *sentence : fmt::format("{}\n{}{}", *sentence, error.message, TextOf(error.effect));
}

HttpStatus StatusOf(Errc code) {
  switch (code) {
    case Errc::kInvalidArgument:
    case Errc::kBadContext: return HttpStatus::bad_request;
    case Errc::kNotFound: return HttpStatus::not_found;
    case Errc::kAlreadyExists:
    case Errc::kConflict: return HttpStatus::conflict;
    case Errc::kTooLarge: return HttpStatus::payload_too_large;
    case Errc::kTooManySiblings: return HttpStatus::unprocessable_entity;
    case Errc::kUnsupported: return HttpStatus::not_implemented;
    case Errc::kQuorumUnmet:
    case Errc::kTimeout:
    case Errc::kUnavailable:
    case Errc::kOverloaded:
    case Errc::kReadOnly:
    case Errc::kNotReady:
    case Errc::kNotOwner:
    case Errc::kWrongCluster: return HttpStatus::service_unavailable;
    case Errc::kCorrupt:
    case Errc::kStorage:
    case Errc::kInternal: break;
  }
  return HttpStatus::internal_server_error;
}

}  // namespace

HttpResponse ErrorResponse(const Error& error) {
  HttpResponse response = TextResponse(StatusOf(error.code), ErrorBody(error));
  if (error.code == Errc::kOverloaded) response.set(boost::beast::http::field::retry_after, "1");
  return response;
}

HttpResponse NotAllowed(std::string_view allow) {
  HttpResponse response = TextResponse(HttpStatus::method_not_allowed, "this resource allows " + std::string(allow));
  response.set(boost::beast::http::field::allow, allow);
  return response;
}

}  // namespace dynamo
