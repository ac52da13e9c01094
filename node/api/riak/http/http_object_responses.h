// HTTP responses with objects: one value, siblings, or not found.
#pragma once

#include <optional>
#include <string_view>

#include "node/api/http/http_server.h"
#include "node/api/riak/http/http_conditions.h"
#include "node/env/handler/request_handler.h"

namespace dynamo {

// References arguments of one call; do not store it.
struct ObjectToSend {
  const Object& object;  // Must exist and not be deleted.
  std::string_view context;
  const ObjectKey& key;
  std::optional<std::string_view> vtag;  // Send this sibling only.
  std::string_view accept;
};

// 200 with the value, or 300 with the siblings: as multipart/mixed if `accept` names that, otherwise as a list
// of their tags. With "multipart/mixed;always" a single value is a part, too, which no proxy or browser changes.
HttpResponse ObjectResponse(const ObjectToSend& send);

// 304, for a conditional read.
HttpResponse NotModifiedResponse(const Validators& validators, std::string_view context);

// 404; for a deleted object with its context and X-Riak-Deleted.
HttpResponse NotFoundResponse(const GetReply& reply);

// Sets X-Dynamo-Coordinator and X-Dynamo-Replicas.
void SetParticipants(const Participants& participants, HttpResponse* response);

}  // namespace dynamo
