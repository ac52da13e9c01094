#include "node/api/riak/http/http_object_responses.h"

#include <algorithm>
#include <charconv>
#include <compare>
#include <iterator>
#include <string>
#include <vector>

#include "common/base/text.h"
#include "node/api/riak/http/http_content.h"
#include "node/api/riak/riak_values.h"

namespace dynamo {
namespace {

HttpResponse OneValue(const Sibling& sibling, const ObjectKey& key) {
  HttpResponse response(HttpStatus::ok, kHttp11);
  for (const auto& [name, value] : HeadersOf(sibling, key)) AddHeader(response, name, value);
  response.body() = sibling.content.value;
  return response;
}

void AddValidators(const Validators& validators, HttpResponse* response) {
  AddHeader(*response, "ETag", '"' + validators.tag + '"');
  AddHeader(*response, "Last-Modified", HttpDate(validators.last_modified_us));
}

struct Preference {
  double weight = 0;
  int exactness = 0;  // Increases from */* over type/* to type/subtype.
  friend auto operator<=>(const Preference&, const Preference&) = default;
};

// The preference for `type` in an Accept header, by the most specific range (RFC 9110, section 12.5.1).
Preference PreferenceFor(std::string_view accept, std::string_view type) {
  const std::string ranges[] = {"*/*", std::string(type.substr(0, type.find('/'))) + "/*", std::string(type)};
  Preference preference;
  while (!accept.empty()) {
    const size_t end = std::min(accept.find(','), accept.size());
    const std::string one = ToLower(accept.substr(0, end));
    accept.remove_prefix(std::min(end + 1, accept.size()));
    const auto range = std::ranges::find(ranges, TrimAscii(one.substr(0, one.find(';'))));
    const auto exactness = static_cast<int>(range - std::begin(ranges));
    if (range == std::end(ranges) || exactness < preference.exactness) continue;
    preference = {1, exactness};
    const size_t weight = one.find("q=");
    if (weight != std::string::npos)
      std::from_chars(one.data() + weight + 2, one.data() + one.size(), preference.weight);
  }
  return preference;
}

// Sends parts only to clients that name a multipart type, since others may not be able to read them.
bool AcceptsParts(std::string_view accept) {
  const Preference parts = PreferenceFor(accept, "multipart/mixed");
  return parts.weight > 0 && parts.exactness > 0 && parts >= PreferenceFor(accept, "text/plain");
}

HttpResponse Siblings(const std::vector<const Sibling*>& siblings, const ObjectToSend& send) {
  HttpResponse response(HttpStatus::multiple_choices, kHttp11);
  if (AcceptsParts(send.accept)) {
    const std::string boundary = BoundaryFor(siblings);
    AddHeader(response, "Content-Type", "multipart/mixed; boundary=" + boundary);
    response.body() = MultipartBody(siblings, send.key, boundary);
  } else {
    AddHeader(response, "Content-Type", "text/plain");
    response.body() = "Siblings:\n";
    for (const Sibling* sibling : siblings) response.body() += EntityTagOf(*sibling) + "\n";
  }
  return response;
}

}  // namespace

HttpResponse ObjectResponse(const ObjectToSend& send) {
  const std::vector<const Sibling*> siblings = SortedSiblings(send.object);
  HttpResponse response;
  if (send.vtag) {
    const auto found = std::find_if(siblings.begin(), siblings.end(),
                                    [&send](const Sibling* sibling) { return EntityTagOf(*sibling) == *send.vtag; });
    if (found == siblings.end()) return TextResponse(HttpStatus::not_found, "no sibling has this vtag");
    response = OneValue(**found, send.key);
  } else if (siblings.size() == 1 && !send.accept.starts_with("multipart/mixed;always")) {
    response = OneValue(*siblings[0], send.key);
  } else {
    response = Siblings(siblings, send);
  }
  AddValidators(*ValidatorsOf(send.object, send.vtag), &response);
  AddHeader(response, "X-Riak-Vclock", Base64Encode(send.context));
  return response;
}

HttpResponse NotModifiedResponse(const Validators& validators, std::string_view context) {
  HttpResponse response(HttpStatus::not_modified, kHttp11);
  AddValidators(validators, &response);
  AddHeader(response, "X-Riak-Vclock", Base64Encode(context));
  return response;
}

HttpResponse NotFoundResponse(const GetReply& reply) {
  HttpResponse response = TextResponse(HttpStatus::not_found, "not found");
  if (!reply.context.empty()) AddHeader(response, "X-Riak-Vclock", Base64Encode(reply.context));
  if (reply.object.deleted()) AddHeader(response, "X-Riak-Deleted", "true");
  return response;
}

void SetParticipants(const Participants& participants, HttpResponse* response) {
  if (participants.coordinator) AddHeader(*response, "X-Dynamo-Coordinator", ToString(participants.coordinator));
  std::string replicas;
  for (NodeId node : participants.replicas) {
    if (!replicas.empty()) replicas += ", ";
    replicas += ToString(node);
  }
  if (!replicas.empty()) AddHeader(*response, "X-Dynamo-Replicas", replicas);
}

}  // namespace dynamo
