#include "node/service/values/forward/forward_codec.h"

#include <utility>

#include "node/core/redis/resp_writer.h"
#include "node/core/version/content_codec.h"
#include "node/core/version/object.h"
#include "node/protocol/messages.h"
#include "node/service/base/placed_key.h"
#include "node/service/base/typed_call.h"

namespace dynamo {
namespace {

void EncodeQuorum(const QuorumValue& value, peer::Quorum* out) {
  out->set_kind(static_cast<uint32_t>(value.kind));
  out->set_number(value.number);
}

QuorumValue DecodeQuorum(const peer::Quorum& message) {
  // An unknown kind becomes a number above every N.
  if (message.kind() > static_cast<uint32_t>(QuorumValue::Kind::kAll)) return QuorumValue::Number(UINT32_MAX);
  return {static_cast<QuorumValue::Kind>(message.kind()), message.number()};
}

void EncodeOptions(const ReadOptions& options, peer::ReadOptions* out) {
  EncodeQuorum(options.r, out->mutable_r());
  EncodeQuorum(options.pr, out->mutable_pr());
  EncodeQuorum(options.node_confirms, out->mutable_node_confirms());
  if (options.basic_quorum) out->set_basic_quorum(*options.basic_quorum);
  if (options.notfound_ok) out->set_notfound_ok(*options.notfound_ok);
  if (options.sloppy_quorum) out->set_sloppy_quorum(*options.sloppy_quorum);
  if (options.n_val) out->set_n_val(*options.n_val);
  if (options.timeout) out->set_timeout_us(static_cast<uint64_t>(options.timeout->count()));
}

ReadOptions DecodeOptions(const peer::ReadOptions& message) {
  ReadOptions options;
  options.r = DecodeQuorum(message.r());
  options.pr = DecodeQuorum(message.pr());
  options.node_confirms = DecodeQuorum(message.node_confirms());
  if (message.has_basic_quorum()) options.basic_quorum = message.basic_quorum();
  if (message.has_notfound_ok()) options.notfound_ok = message.notfound_ok();
  if (message.has_sloppy_quorum()) options.sloppy_quorum = message.sloppy_quorum();
  if (message.has_n_val()) options.n_val = message.n_val();
  if (message.has_timeout_us()) options.timeout = Duration(static_cast<Duration::rep>(message.timeout_us()));
  return options;
}

void EncodeOptions(const WriteOptions& options, peer::WriteOptions* out) {
  EncodeQuorum(options.w, out->mutable_w());
  EncodeQuorum(options.dw, out->mutable_dw());
  EncodeQuorum(options.pw, out->mutable_pw());
  EncodeQuorum(options.node_confirms, out->mutable_node_confirms());
  if (options.sloppy_quorum) out->set_sloppy_quorum(*options.sloppy_quorum);
  if (options.n_val) out->set_n_val(*options.n_val);
  if (options.timeout) out->set_timeout_us(static_cast<uint64_t>(options.timeout->count()));
}

WriteOptions DecodeOptions(const peer::WriteOptions& message) {
  WriteOptions options;
  options.w = DecodeQuorum(message.w());
  options.dw = DecodeQuorum(message.dw());
  options.pw = DecodeQuorum(message.pw());
  options.node_confirms = DecodeQuorum(message.node_confirms());
  if (message.has_sloppy_quorum()) options.sloppy_quorum = message.sloppy_quorum();
  if (message.has_n_val()) options.n_val = message.n_val();
  if (message.has_timeout_us()) options.timeout = Duration(static_cast<Duration::rep>(message.timeout_us()));
  return options;
}

template <class Message>
void EncodeParticipants(const Participants& participants, Message* out) {
  out->set_coordinator(participants.coordinator.value);
  for (const NodeId node : participants.replicas) out->add_replicas(node.value);
}

template <class Message>
Participants DecodeParticipants(const Message& message) {
  Participants participants{NodeId{message.coordinator()}, {}};
  for (const uint64_t node : message.replicas()) participants.replicas.push_back(NodeId{node});
  return participants;
}

Result<CrdtType> DecodeType(uint32_t type) {
  const auto last = static_cast<uint32_t>(CrdtType::kGrowOnlySet);
  if (type < 1 || type > last) return Fail(Errc::kCorrupt, "a forwarded request has an unknown data type");
  return static_cast<CrdtType>(type);
}

void EncodeValue(const std::optional<CrdtValue>& value, peer::ForwardDataReply* out) {
  if (!value) return;
  out->set_found(true);
  out->set_counter(value->counter);
  for (const Bytes& element : value->elements) out->add_elements(element);
}

std::optional<CrdtValue> DecodeValue(const peer::ForwardDataReply& message, CrdtType type) {
  if (!message.found()) return std::nullopt;
  return CrdtValue{type, message.counter(), {message.elements().begin(), message.elements().end()}};
}

template <class Message>
SharedBytes BodyOfForward(Message forward, const Forwarding& forwarding) {
  forward.set_request_id(forwarding.request_id);
  peer::Request request;
  MessageIn<Message>(&request) = std::move(forward);
  request.set_sent_at_us(forwarding.sent_at);
  request.set_by_receivers_clock(forwarding.by_receivers_clock);
  return EncodeRequest(request);
}

}  // namespace

SharedBytes EncodeForward(const PutRequest& request, Forwarding forwarding) {
  peer::ForwardPut forward;
  ToProto(request.key, forward.mutable_key());
  forward.set_content(EncodeContent(request.content));
  forward.set_context(request.context);
  forward.set_condition(static_cast<uint32_t>(request.condition.kind));
  forward.set_condition_value(request.condition.value);
  EncodeOptions(request.options, forward.mutable_options());
  forward.set_return_object(request.return_object);
  return BodyOfForward(std::move(forward), forwarding);
}

SharedBytes EncodeForward(const DeleteRequest& request, Forwarding forwarding) {
  peer::ForwardDelete forward;
  ToProto(request.key, forward.mutable_key());
  forward.set_context(request.context);
  forward.set_unmodified(request.unmodified);
  EncodeOptions(request.read_options, forward.mutable_read_options());
  EncodeOptions(request.options, forward.mutable_options());
  return BodyOfForward(std::move(forward), forwarding);
}

Result<PutRequest> DecodeForward(const peer::ForwardPut& message) {
  Result<Content> content = DecodeContent(message.content());
  if (!content) return Fail(std::move(content.error()));
  if (message.condition() > static_cast<uint32_t>(PutCondition::Kind::kMatchesTag)) {
    return Fail(Errc::kInvalidArgument, "a forwarded put has an unknown condition");
  }
  PutRequest request;
  request.key = FromProto(message.key());
  request.content = std::move(*content);
  request.context = message.context();
  request.condition = {static_cast<PutCondition::Kind>(message.condition()), message.condition_value()};
  request.options = DecodeOptions(message.options());
  request.return_object = message.return_object();
  return request;
}

Result<DeleteRequest> DecodeForward(const peer::ForwardDelete& message) {
  return DeleteRequest{FromProto(message.key()), message.context(), DecodeOptions(message.read_options()),
                       DecodeOptions(message.options()), message.unmodified()};
}

SharedBytes EncodeForwardReply(const Result<PutReply>& reply) {
  if (!reply) return EncodeFailure(reply.error());
  peer::Response response;
  peer::ForwardReply* forward = response.mutable_forward_reply();
  if (reply->object) forward->set_object(EncodeObject(*reply->object));
  forward->set_context(reply->context);
  EncodeParticipants(reply->participants, forward);
  return EncodeResponse(response);
}

SharedBytes EncodeForwardReply(const Status& reply) {
  if (!reply) return EncodeFailure(reply.error());
  peer::Response response;
  response.mutable_done();
  return EncodeResponse(response);
}

Result<PutReply> DecodeForwardReply(const PutRequest& request, peer::Response response) {
  const auto message = ResponseAs<peer::ForwardReply>(std::move(response));
  if (!message) return Fail(message.error());
  PutReply reply{message->context(), std::nullopt, DecodeParticipants(*message)};
  if (!request.return_object) return reply;
  Result<Object> object = DecodeObject(message->object());
  if (!object) return Fail(std::move(object.error()));
  reply.object = std::move(*object);
  return reply;
}

Status DecodeForwardReply(const DeleteRequest& /*request*/, peer::Response response) {
  const auto done = ResponseAs<peer::Done>(std::move(response));
  return done ? Status{} : Fail(done.error());
}

// ---- Counters and sets

SharedBytes EncodeForward(const UpdateRequest& request, Forwarding forwarding) {
  peer::ForwardUpdate forward;
  ToProto(request.key, forward.mutable_key());
  forward.set_datatype(static_cast<uint32_t>(request.change.type));
  forward.set_increment(request.change.increment);
  for (const Bytes& element : request.change.add) forward.add_add(element);
  for (const Bytes& element : request.change.remove) forward.add_remove(element);
  forward.set_clear(request.change.clear);
  forward.set_context(request.context);
  EncodeOptions(request.options, forward.mutable_options());
  forward.set_return_value(request.return_value);
  return BodyOfForward(std::move(forward), forwarding);
}

Result<UpdateRequest> DecodeForward(const peer::ForwardUpdate& message) {
  const Result<CrdtType> type = DecodeType(message.datatype());
  if (!type) return Fail(type.error());
  UpdateRequest request;
  request.key = FromProto(message.key());
  request.change = {*type,
                    message.increment(),
                    {message.add().begin(), message.add().end()},
                    {message.remove().begin(), message.remove().end()},
                    message.clear()};
  request.context = message.context();
  request.options = DecodeOptions(message.options());
  request.return_value = message.return_value();
  return request;
}

SharedBytes EncodeForwardReply(const Result<UpdateReply>& reply) {
  if (!reply) return EncodeFailure(reply.error());
  peer::Response response;
  peer::ForwardDataReply* forward = response.mutable_forward_data_reply();
  EncodeValue(reply->value, forward);
  forward->set_context(reply->context);
  EncodeParticipants(reply->participants, forward);
  return EncodeResponse(response);
}

Result<UpdateReply> DecodeForwardReply(const UpdateRequest& request, peer::Response response) {
  const auto message = ResponseAs<peer::ForwardDataReply>(std::move(response));
  if (!message) return Fail(message.error());
  return UpdateReply{DecodeValue(*message, request.change.type), message->context(), DecodeParticipants(*message)};
}

// ---- Redis commands

SharedBytes EncodeForward(const CommandsRequest& request, Forwarding forwarding) {
  peer::ForwardCommands forward;
  forward.set_purpose(forwarding.purpose);
  ToProto(request.key, forward.mutable_key());
  for (const redis::Command& command : request.commands) {
    peer::RedisCommand* out = forward.add_commands();
    for (const Bytes& word : command) out->add_words(word);
  }
  forward.set_protocol(static_cast<uint32_t>(request.protocol));
  forward.set_denied(request.denied);
  forward.set_reply_bytes_max(request.reply_bytes_max);
  forward.set_seed(request.seed);
  EncodeOptions(request.options, forward.mutable_options());
  return BodyOfForward(std::move(forward), forwarding);
}

Result<CommandsRequest> DecodeForward(const peer::ForwardCommands& message) {
  CommandsRequest request;
  request.key = FromProto(message.key());
  for (const peer::RedisCommand& command : message.commands()) {
    request.commands.emplace_back(command.words().begin(), command.words().end());
  }
  request.protocol = message.protocol() == 3 ? 3 : 2;
  request.denied = static_cast<redis::Rights>(message.denied());
  request.reply_bytes_max = message.reply_bytes_max();
  request.seed = message.seed();
  request.options = DecodeOptions(message.options());
  return request;
}

SharedBytes EncodeForwardReply(const Result<CommandsReply>& reply) {
  if (!reply) return EncodeFailure(reply.error());
  peer::Response response;
  peer::ForwardCommandsReply* forward = response.mutable_forward_commands_reply();
  for (const redis::Reply& one : reply->replies) redis::WriteResp(one.view(), reply->protocol, forward->add_replies());
  for (const std::string& name : reply->unknown) forward->add_unknown(name);
  forward->set_copies(reply->copies);
  forward->set_at_limit(reply->at_limit);
  forward->set_value_bytes(reply->value_bytes);
  forward->set_withheld_bytes(reply->withheld_bytes);
  return EncodeResponse(response);
}

Result<CommandsReply> DecodeForwardReply(const CommandsRequest& request, peer::Response response) {
  const auto message = ResponseAs<peer::ForwardCommandsReply>(std::move(response));
  if (!message) return Fail(message.error());
  if (message->withheld_bytes() != 0) return CommandsReply{.replies = {}, .withheld_bytes = message->withheld_bytes()};
  if (static_cast<size_t>(message->replies_size()) != request.commands.size()) {
    return Fail(Errc::kCorrupt, "a forwarded request has another number of replies than of commands");
  }
  CommandsReply reply{{}, message->copies(), {message->unknown().begin(), message->unknown().end()}};
  reply.at_limit = message->at_limit();
  reply.value_bytes = message->value_bytes();
  for (const Bytes& written : message->replies()) {
    std::optional<redis::Reply> one = redis::ReadResp(written);
    if (!one) return Fail(Errc::kCorrupt, "the reply to a forwarded command is malformed");
    reply.replies.push_back(*std::move(one));
  }
  return reply;
}

}  // namespace dynamo
