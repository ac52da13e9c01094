#include "node/service/membership/probes.h"

#include <algorithm>
#include <chrono>
#include <set>
#include <string_view>
#include <utility>
#include <variant>

#include "common/base/bytes.h"
#include "node/protocol/messages.h"
#include "node/service/membership/peer_call.h"

namespace dynamo {
namespace {

// `Message`: a Ping or an Ack.
template <class Message>
void ReportHealth(const MembershipContext& context, Message* message) {
  const ShardEnv& env = context.env;
  message->set_refuses_writes(env.storage->refuses_writes() || context.is_rolled_back);
  message->set_rolled_back(context.is_rolled_back);
  message->set_disk_full(env.storage->disk_full());
  message->set_reserve_level(std::to_underlying(env.storage->reserve_level()));
  if (const auto debt = context.debts.find(context.self_id()); debt != context.debts.end())
    message->set_debt_level(debt->second);
  const Duration off = context.clocks.Off(env.clock->WallNow(), env.clock->Now());
  message->set_clock_wrong(std::chrono::abs(off) > context.config.clock_ahead_max);
  message->set_shard_table(Bytes(context.ShardTableOf(context.self_id())));
  if (!context.is_rolled_back && context.config.redis_address.port != 0)
    message->set_redis_address(ToString(context.config.redis_address));
}

void OnRedisAddress(MembershipContext* context, NodeId from, std::string_view text) {
  if (!context->IsMember(from) || context->config.redis_address.port == 0) return;
  const Result<HostPort> address = text.empty() ? HostPort() : ParseHostPort(text);
  if (!address) context->CountDropped("malformed");
  context->redis_addresses[from] = address.value_or(HostPort());
}

void OnReserveLevel(MembershipContext* context, NodeId from, uint32_t number) {
  const auto level = static_cast<ReserveLevel>(std::min<uint32_t>(number, std::to_underlying(ReserveLevel::kUsedUp)));
  if (level == ReserveLevel::kAmple) {
    context->short_reserves.erase(from);
  } else {
    context->short_reserves[from] = level;
  }
}

void OnDebtLevel(MembershipContext* context, NodeId node, DebtLevel level) {
  if (level == 0) {
    context->debts.erase(node);
  } else {
    context->debts[node] = std::min(level, kDebtLevelMax);
  }
}

// A member that has not noticed a restart of this node announces nothing to it. Its Ack has its address, though.
void OnAnnounced(MembershipContext* context, NodeId member, const Result<Bytes>& reply) {
  const auto answer = ParseReply(reply);
  if (!answer || !answer->has_ack()) return;
  if (context->IsMember(member)) context->SetShardTable(member, answer->ack().shard_table());
  if (!answer->ack().redis_address().empty() || !context->redis_addresses.contains(member))
    OnRedisAddress(context, member, answer->ack().redis_address());
  context->Refresh();
}

template <class Message>
void OnHealth(MembershipContext* context, NodeId from, const Message& message) {
  if (!context->IsMember(from) || context->table.Find(from) == nullptr) return;
  const auto note = [&](std::set<NodeId>& nodes, bool applies, const char* begins, const char* ends) {
    if (applies && nodes.insert(from).second) context->env.log.Warn("{} node={}", begins, ToString(from));
    if (!applies && nodes.erase(from) > 0) context->env.log.Info("{} node={}", ends, ToString(from));
  };
  note(context->refuse_writes, message.refuses_writes(), "node_refuses_writes", "node_accepts_writes");
  note(context->rolled_back, message.rolled_back(), "node_rolled_back", "node_volume_accepted");
  note(context->full_disks, message.disk_full(), "node_disk_full", "node_disk_has_space");
  note(context->wrong_clocks, message.clock_wrong(), "node_clock_wrong", "node_clock_right");
  OnReserveLevel(context, from, message.reserve_level());
  OnDebtLevel(context, from, message.debt_level());
  OnRedisAddress(context, from, message.redis_address());
  if (from != context->self_id()) context->SetShardTable(from, message.shard_table());
}

}  // namespace

Async<Result<Duration>> Probes::Tick() {
  const ShardEnv& env = context_->env;
  Perform(context_->detector.Tick(env.clock->Now()));
  MeasureDebt();
  AnnounceHealth();
  NoteFullDisks();
  context_->Refresh();
  // A failed request may give the detector earlier work in the meantime, so do not sleep for long.
  const TimePoint now = env.clock->Now();
  const TimePoint latest = now + context_->config.failure_detector.probe_interval / 10;
  co_return std::clamp(context_->detector.NextWake(), now + Duration(1000), latest) - now;
}

void Probes::MeasureDebt() {
  const ShardEnv& env = context_->env;
  const TimePoint now = env.clock->Now();
  if (now < measures_debt_at_) return;
  measures_debt_at_ = now + std::chrono::milliseconds(500);
  debt_.Observe(now, env.storage->compaction_debt());
  OnDebtLevel(context_, context_->self_id(), debt_.level());
  env.metrics
      ->gauge("dynamo_storage_debt_level", "From 0 to 32: how much writers are slowed down for this node's compactions")
      .Set(debt_.level());
}

// Nodes choose the owner that runs a key's commands by these flags. Probes alone would take a second for each member to
// spread them, and for so long two owners would run the commands.
void Probes::AnnounceHealth() {
  peer::Request request;
  ReportHealth(*context_, request.mutable_ping());
  const peer::Ping& ping = request.ping();
  const Health health{ping.refuses_writes(), ping.disk_full(), ping.clock_wrong(), ping.reserve_level(),
                      ping.debt_level()};
  const std::vector<NodeId>& up = context_->up_peers();
  if (health == announced_ && up == told_) return;
  if (std::exchange(announced_, health) != health) told_.clear();
  // A member may remember the flags from before it lost sight of this node, or from before this node's start.
  const std::vector<NodeId> before = std::exchange(told_, up);
  const SharedBytes body = EncodeRequest(request);
  for (const NodeId member : told_) {
    if (std::ranges::find(before, member) != before.end()) continue;
    context_->env.transport->Call(member, body, ReplyDeadline(),
                                  [this, member](const Result<Bytes>& reply) { OnAnnounced(context_, member, reply); });
  }
}

// A node stays among `had_full_disks` while its disk is full, so that no view lacks it when it gets space.
void Probes::NoteFullDisks() {
  // No node knows when all hints for another one are delivered. That takes seconds, and minutes after a long time.
  constexpr std::chrono::minutes kUntilHintsArrive{5};
  const TimePoint now = context_->env.clock->Now();
  for (const NodeId node : context_->full_disks) last_full_[node] = now;
  if (context_->env.storage->disk_full()) last_full_[context_->self_id()] = now;
  std::erase_if(last_full_, [&](const auto& entry) { return now - entry.second > kUntilHintsArrive; });
  context_->had_full_disks.clear();
  for (const auto& [node, time] : last_full_) context_->had_full_disks.insert(node);
}

void Probes::OnUpdates(NodeId from, const EncodedUpdates& encoded) {
  for (const std::string& bytes : encoded) {
    ByteReader in(bytes);
    const NodeInfo update = DecodeNodeInfo(in);
    if (in.at_end()) {
      OnUpdate(from, update);
    } else {
      context_->CountDropped("malformed");
    }
  }
}

void Probes::OnUpdate(NodeId from, const NodeInfo& update) {
  const MemberTable::Outcome outcome = updates_->Apply(from, update);
  Perform(context_->detector.OnUpdate(update.id, outcome, context_->env.clock->Now()));
}

void Probes::OnHeardFrom(NodeId node) { Perform(context_->detector.OnHeardFrom(node, context_->env.clock->Now())); }

void Probes::OnUnreachable(NodeId node) {
  Perform(context_->detector.OnRequestFailed(node, context_->env.clock->Now()));
}

void Probes::Perform(const DetectorActions& actions) {
  for (const DetectorAction& action : actions) {
    if (const auto* ping = std::get_if<SendPing>(&action)) {
      SendProbe(*ping);
    } else if (const auto* request = std::get_if<SendPingRequest>(&action)) {
      SendIndirectProbe(*request);
    } else {
      updates_->Spread(std::get<Spread>(action).info);
    }
  }
}

TimePoint Probes::ReplyDeadline() const {
  return context_->In(context_->config.failure_detector.probe_timeout * 2 * (1 + context_->detector.awareness()));
}

peer::Request Probes::PingTo(NodeId to) {
  peer::Request request;
  ReportHealth(*context_, request.mutable_ping());
  updates_->Piggyback(to, request.mutable_ping()->mutable_updates());
  return request;
}

void Probes::SendProbe(const SendPing& ping) {
  const TimePoint sent = context_->env.clock->Now();
  context_->env.transport->Call(ping.to, EncodeRequest(PingTo(ping.to)), ReplyDeadline(),
                                [this, ping, sent](const Result<Bytes>& reply) {
                                  const bool refused = !reply && reply.error().code == Errc::kUnavailable;
                                  const auto answer = ParseReply(reply);
                                  const TimePoint now = context_->env.clock->Now();
                                  if (answer && answer->has_ack()) {
                                    OnUpdates(ping.to, answer->ack().updates());
                                    OnHealth(context_, ping.to, answer->ack());
                                    clocks_->OnResponse(ping.to, answer->ack().wall_us(), sent);
                                    context_->detector.OnAck(ping.sequence, ping.to, now);
                                  } else if (reply || refused) {
                                    Perform(context_->detector.OnNack(ping.sequence, ping.to, now));
                                  }
                                  context_->Refresh();
                                });
}

void Probes::SendIndirectProbe(const SendPingRequest& indirect) {
  peer::Request request;
  request.mutable_ping_request()->set_target(indirect.target.value);
  updates_->Piggyback(indirect.via, request.mutable_ping_request()->mutable_updates());
  context_->env.transport->Call(indirect.via, EncodeRequest(request), ReplyDeadline(),
                                [this, indirect](const Result<Bytes>& reply) {
                                  if (!reply) return;  // The intermediary failed, which says nothing about the target.
                                  const auto answer = ParseReply(reply);
                                  const TimePoint now = context_->env.clock->Now();
                                  if (answer && answer->has_ack()) {
                                    OnUpdates(indirect.via, answer->ack().updates());
                                    context_->detector.OnAck(indirect.sequence, indirect.via, now);
                                  } else {
                                    Perform(context_->detector.OnNack(indirect.sequence, indirect.via, now));
                                  }
                                  context_->Refresh();
                                });
}

void Probes::HandlePing(NodeId from, const peer::Ping& ping, const Responder& respond) {
  OnUpdates(from, ping.updates());
  OnHealth(context_, from, ping);
  OnHeardFrom(from);
  peer::Response response;
  ReportHealth(*context_, response.mutable_ack());
  updates_->Piggyback(from, response.mutable_ack()->mutable_updates());
  response.mutable_ack()->set_wall_us(context_->env.clock->WallNow());
  respond(EncodeResponse(response));
}

void Probes::HandlePingRequest(NodeId from, const peer::PingRequest& request, Responder respond) {
  OnUpdates(from, request.updates());
  OnHeardFrom(from);
  const NodeId target{request.target()};
  if (target == context_->self_id() || context_->table.Find(target) == nullptr) {
    respond(EncodeFailure({Errc::kNotFound, "indirect ping: node " + ToString(target) + " is unknown here"}));
    return;
  }
  const TimePoint deadline = context_->In(context_->config.failure_detector.probe_timeout);
  context_->env.transport->Call(
      target, EncodeRequest(PingTo(target)), deadline,
      [this, from, target, respond = std::move(respond)](const Result<Bytes>& reply) {
        const auto answer = ParseReply(reply);
        if (!answer || !answer->has_ack()) {
          return respond(EncodeFailure({Errc::kUnavailable, "node " + ToString(target) + " does not answer"}));
        }
        OnUpdates(target, answer->ack().updates());
        OnHeardFrom(target);
        peer::Response response;
        updates_->Piggyback(from, response.mutable_ack()->mutable_updates());
        // Include the target's own entry, which may refute a suspicion. A non-member may have been forgotten
        // meanwhile.
        const NodeInfo* known = context_->table.Find(target);
        if (known != nullptr) AppendUpdate(*known, response.mutable_ack()->mutable_updates());
        respond(EncodeResponse(response));
        context_->Refresh();
      });
}

}  // namespace dynamo
