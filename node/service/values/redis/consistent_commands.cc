#include "node/service/values/redis/consistent_commands.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "node/core/redis/key_name.h"
#include "node/protocol/messages.h"
#include "node/service/values/forward/forward_codec.h"

namespace dynamo {
namespace {

// The arguments and the reply are those of a forwarded request, each after one of these bytes.
constexpr char kOfOneKey = 1, kOfNamedKeys = 2;
constexpr char kUnchanged = 1, kChanged = 2;

redis::ExecContext ContextAtLeader(const LocalShard& shard, const CommandsRequest& request,
                                   const consistent::View& view) {
  const size_t value_bytes_max = std::min(shard.config->object_bytes_max, consistent::kCallBytesMax);
  redis::ExecContext context{view.now(), request.protocol, value_bytes_max, request.denied, &view.Get(0)};
  context.reap_generation = shard.generations.Of(PlaceOnRing(request.key, shard.topology())->partition);
  context.thread_time = shard.env.clock->thread_time();
  context.memory_bytes_max = shard.config->step_memory_bytes_max;
  context.reply_bytes_max = request.reply_bytes_max;
  return context;
}

// The procedure.
consistent::Reply RunCommandsCall(const LocalShard* shard, const std::string& /*type*/, std::string_view arguments,
                                  consistent::View* view) {
  if (arguments.empty() || view->names().empty()) return Fail(Errc::kInvalidArgument, "the commands are malformed");
  const Result<peer::Request> message = ParseRequest(arguments.substr(1));
  const Result<CommandsRequest> request = message ? DecodeForward(message->forward_commands()) : Fail(message.error());
  if (!request) return Fail(request.error());

  redis::NamedKeys keys;
  std::vector<redis::KeyState*> states;
  for (size_t place = 0; place < view->names().size(); ++place) {
    const Object& object = view->Get(place);
    const auto named = keys.try_emplace(Bytes(redis::KeyIn(view->names()[place].key)),
                                        redis::NamedKey{{object, view->now()}, &object});
    states.push_back(&named.first->second.state);
    states.back()->BeginWrite({view->now(), consistent::kActorOfChanges}, redis::MetadataFormat::kLives);
  }
  const redis::ExecContext context = ContextAtLeader(*shard, *request, *view);
  Result<redis::Results> ran = arguments.front() == kOfNamedKeys
                                   ? redis::Run(request->commands, context, &keys)
                                   : redis::Run(request->commands, context, states.front());
  if (!ran) return Fail(std::move(ran.error()));
  if (request->reply_bytes_max != 0 && ran->bytes > request->reply_bytes_max)
    return kUnchanged +
           *EncodeForwardReply(Result<CommandsReply>(CommandsReply{.replies = {}, .withheld_bytes = ran->bytes}));

  for (size_t place = 0; place < states.size(); ++place) {
    if (!states[place]->changed()) continue;
    states[place]->exists() ? view->Put(place, states[place]->ToContent(view->now())) : view->Delete(place);
  }
  const Result<CommandsReply> reply = CommandsReply{.replies = std::move(ran->replies),
                                                    .unknown = std::move(ran->unknown),
                                                    .protocol = request->protocol,
                                                    .at_limit = ran->at_limit};
  return (std::ranges::any_of(states, &redis::KeyState::changed) ? kChanged : kUnchanged) + *EncodeForwardReply(reply);
}

}  // namespace

ConsistentCommands::ConsistentCommands(LocalShard* shard, consistent::Groups* groups) : shard_(shard), groups_(groups) {
  groups->AddProcedure(consistent::ProcedureId::kRedis, std::bind_front(RunCommandsCall, shard));
}

Async<Result<CommandsReply>> ConsistentCommands::Execute(KeyPtr key, CommandsRequest request, TimePoint deadline) {
  consistent::Call call{{key->key.type, key->partition}, {}, consistent::ProcedureId::kRedis};
  if (request.named_keys.empty()) call.keys.push_back({key->key.bucket, key->key.key});
  for (Bytes& named : request.named_keys) call.keys.push_back({key->key.bucket, std::move(named)});
  call.arguments = (request.named_keys.empty() ? kOfOneKey : kOfNamedKeys) + *EncodeForward(request, {});

  consistent::Reply encoded;
  const bool reads = !request.commands.empty() && std::ranges::all_of(request.commands, redis::IsRead);
  if (reads) {
    call.mode = peer::GroupCall::READ;
    encoded = co_await groups_->Run(call, deadline);
  }
  if (!reads || (encoded && encoded->starts_with(kChanged))) {
    call.mode = peer::GroupCall::CHANGE;
    encoded = co_await groups_->Run(std::move(call), deadline);
  }
  if (!encoded) co_return Fail(std::move(encoded.error()));
  Result<peer::Response> response =
      ParseResponse(std::string_view(*encoded).substr(std::min<size_t>(encoded->size(), 1)));
  if (!response) co_return Fail(std::move(response.error()));
  Result<CommandsReply> reply = DecodeForwardReply(request, *std::move(response));
  if (reply && encoded->starts_with(kChanged))
    reply->copies = static_cast<uint32_t>(shard_->PreferenceListOf(*key).owners.size() / 2 + 1);
  co_return reply;
}

}  // namespace dynamo
