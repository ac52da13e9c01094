#include <fmt/format.h>

#include <boost/beast/http/field.hpp>
#include <string>
#include <string_view>

#include "node/api/riak/http/http_api.h"
#include "node/api/riak/riak_values.h"
#include "node/core/replication/quorum.h"

namespace dynamo {
namespace {

constexpr std::string_view kNoType = "No bucket-type named '";

// The first line is exactly Riak's message, since some clients compare it; details follow on the next line.
std::string Lines(std::string riaks, std::string_view rest) {
  rest = Trim(rest);
  if (!rest.empty()) riaks += "\n" + std::string(rest);
  return riaks;
}

std::string TextOf(const Error& error) {
  const std::string_view message = error.message;
  if (error.code == Errc::kQuorumUnmet) {
    // "{w_val_unsatisfied,2,1} ..." -> "W-value unsatisfied: 1/2".
    const auto shortfall = ParseRiakTerm(message);
    if (shortfall) return Lines(RiakSentence(*shortfall), message.substr(RiakTerm(*shortfall).size()));
  } else if (error.code == Errc::kInvalidArgument) {
    const auto n = ParseNValViolation(message);
    // Riak uses this text for reads, too.
    static constexpr char kWords[] = "Specified w/dw/pw/node_confirms values invalid for bucket n value of {}";
    if (n) return Lines(fmt::format(kWords, *n), message.substr(NValViolation(*n).size()));
  } else if (error.code == Errc::kTimeout) {
    constexpr std::string_view kTimeout = "timeout: ";
    return Lines("request timed out", message.substr(message.starts_with(kTimeout) ? kTimeout.size() : 0));
  } else if (error.code == Errc::kNotFound && message.starts_with(kNoType)) {
    return fmt::format("Unknown bucket type: {}", message.substr(kNoType.size(), message.size() - kNoType.size() - 1));
  }
  return error.message;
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
  HttpResponse response = TextResponse(StatusOf(error.code), TextOf(error));
  if (error.code == Errc::kOverloaded) response.set(boost::beast::http::field::retry_after, "1");
  return response;
}

HttpResponse NotAllowed(std::string_view allow) {
  HttpResponse response = TextResponse(HttpStatus::method_not_allowed, "this resource allows " + std::string(allow));
  response.set(boost::beast::http::field::allow, allow);
  return response;
}

}  // namespace dynamo
