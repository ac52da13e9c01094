#include "node/service/shard/forward_server.h"

#include <algorithm>
#include <utility>

#include "node/protocol/messages.h"
#include "node/service/values/forward/forward_codec.h"

namespace dynamo {
namespace {

// 0: the request is not a forwarded write.
uint64_t NumberOf(const peer::Request& request) {
  if (request.has_group()) return request.group().call().request_id();
  if (request.has_forward_put()) return request.forward_put().request_id();
  if (request.has_forward_delete()) return request.forward_delete().request_id();
  if (request.has_forward_update()) return request.forward_update().request_id();
  if (request.has_forward_commands()) return request.forward_commands().request_id();
  return 0;
}

// How long the request has been on its way, as far as the two wall clocks tell.
Duration AgeOf(const peer::Request& request, WallMicros now) {
  const WallMicros sent_at = request.sent_at_us();
  return Duration(sent_at == 0 ? 0 : now - std::min(now, sent_at));
}

SharedBytes EncodeLate(WallMicros now) {
  peer::Response response;
  response.mutable_forward_late()->set_now_us(now);
  return EncodeResponse(response);
}

// Two messages in a row are parsed as one. A large response is not worth the copy.
SharedBytes WithPhases(SharedBytes response, const PhaseTimes& times) {
  std::optional<peer::Phases> phases = PhasesOf(times);
  if (!phases || response->size() > MemoryQuota::kSmallBytes) return response;
  peer::Response rest;
  *rest.mutable_phases() = *std::move(phases);
  return std::make_shared<const Bytes>(*response + rest.SerializeAsString());
}

}  // namespace

ForwardServer::ForwardServer(ShardContext* shard, Values* values)
    : shard_(shard),
      values_(values),
      requests_(shard->config->request_ids_max),
      rejected_(shard->config->request_ids_max) {}

void ForwardServer::Reject(NodeId from, TimePoint deadline, const peer::Request& request, const Error& why,
                           Responder respond) {
  SharedBytes answer = EncodeFailure(why);
  const ForwardedRequests::RequestId id{from, NumberOf(request)};
  const TimePoint now = shard_->Now();
  const TimePoint keep_until = std::max(deadline, now + shard_->config->request_id_retention);
  if (id.second != 0 && rejected_.Begin(id, now, keep_until, respond) == ForwardedRequests::Arrival::kNew) {
    return rejected_.Finish(id, std::move(answer));
  }
  respond(std::move(answer));
}

bool ForwardServer::RepeatRejection(NodeId from, const peer::Request& request, const Responder& respond) {
  const uint64_t number = NumberOf(request);
  return number != 0 && rejected_.Repeat({from, number}, respond);
}

void ForwardServer::OnForward(NodeId from, TimePoint deadline, KeyPtr key, peer::Request request, Responder respond) {
  // The answer must arrive before the forwarding node gives up.
  const TimePoint now = shard_->Now();
  const Duration margin = std::min(Duration(10'000), (deadline - now) / 10);
  // The deadline counts from the arrival. A write that ran after its client's timeout could undo the client's next one.
  const WallMicros wall = shard_->CorrectedWallTime();
  const Duration age = AgeOf(request, wall);
  const Origin origin{deadline - margin - age, /*forwarded=*/true, request.forward_commands().purpose()};
  const uint64_t number = NumberOf(request);
  if (number == 0) {
    shard_->env.scope->Spawn(Coordinate(std::move(key), std::move(request), origin, std::move(respond)));
    return;
  }
  const ForwardedRequests::RequestId id{from, number};
  const TimePoint keep_until = std::max(deadline, now + shard_->config->request_id_retention);
  switch (requests_.Begin(id, now, keep_until, respond)) {
    case ForwardedRequests::Arrival::kDuplicate: return;
    case ForwardedRequests::Arrival::kFull:
      shard_->metrics->shed.Add();
      return respond(EncodeFailure({Errc::kOverloaded, "overload: too many forwarded requests in progress"}));
    case ForwardedRequests::Arrival::kNew: break;
  }
  // The age may be a difference of the clocks, which must take little of the write's time.
  const Duration age_max = request.by_receivers_clock() ? (deadline - now) * 3 / 4 : (deadline - now) / 10;
  if (age > Duration(0) && age > age_max) return requests_.Finish(id, EncodeLate(wall));
  shard_->env.scope->Spawn(Coordinate(std::move(key), std::move(request), origin,
                                      [this, id](SharedBytes answer) { requests_.Finish(id, std::move(answer)); }));
}

bool ForwardServer::HasRoomFor(Tenant tenant, size_t bytes) const {
  // Their number bounds the memory of these.
  constexpr size_t kSmallBytes = 4u << 10;
  // Waiting writes may take half as much memory as the Redis commands of a shard, and each takes twice its bytes.
  const size_t bytes_max = shard_->config->step_memory_bytes_max / 4;
  // One write of any size has room beside short ones.
  return bytes <= kSmallBytes || bytes_in_progress_.total() <= bytes_max / 64 ||
         bytes_in_progress_.Admits(tenant, bytes, bytes_max);
}

Async<> ForwardServer::Coordinate(KeyPtr key, peer::Request request, Origin origin, Responder respond) {
  const size_t bytes = request.ByteSizeLong();
  const auto run = [&](auto decoded) {
    if (!HasRoomFor(shard_->env.scope->trace().tenant, bytes))
      decoded = Fail(Errc::kOverloaded, "overload: too many large writes wait at the key's owner");
    return Run(std::move(decoded), std::move(key), origin, bytes, std::move(respond));
  };
  switch (request.kind_case()) {
    case peer::Request::kForwardPut: return run(DecodeForward(request.forward_put()));
    case peer::Request::kForwardUpdate: return run(DecodeForward(request.forward_update()));
    case peer::Request::kForwardCommands: return run(DecodeForward(request.forward_commands()));
    default: return run(DecodeForward(request.forward_delete()));
  }
}

template <class Request>
Async<> ForwardServer::Run(Result<Request> request, KeyPtr key, Origin origin, size_t bytes, Responder respond) {
  if (!request) co_return respond(EncodeFailure(request.error()));
  const Trace trace = shard_->env.scope->trace() = Trace::Measured(shard_->env.scope->trace().tenant);
  const TenantUsage::Hold in_progress(&bytes_in_progress_, trace.tenant, bytes);
  const auto reply = co_await values_->Serve(std::move(key), std::move(*request), origin);
  respond(WithPhases(EncodeForwardReply(reply), *trace.times));
}

}  // namespace dynamo
