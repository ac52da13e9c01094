#include "node/service/sites/calls.h"

#include "common/base/site_name.h"
#include "node/env/async/task_group.h"
#include "node/protocol/compression.h"
#include "node/protocol/messages.h"

namespace dynamo {
namespace {

// Calls `start` with the function that takes the answer.
Async<Result<peer::Response>> AwaitAnswer(Scope* scope, std::function<void(ReplyCallback)> start) {
  const auto state = std::make_shared<std::pair<Event, Result<Bytes>>>(Event(*scope), Bytes());
  std::exchange(start, nullptr)([state](Result<Bytes> answer) {
    state->second = std::move(answer);
    state->first.Set();
  });
  co_await state->first.Wait();
  co_return state->second.and_then(ParseResponse);
}

SharedBytes BodyForSite(peer::Request request) {
  const Bytes plain = std::exchange(request, {}).SerializeAsString();
  return std::make_shared<const Bytes>(Compressed(plain));
}

}  // namespace

Async<Result<peer::Response>> AskMember(LocalShard* shard, NodeId member, peer::Request request, TimePoint deadline) {
  if (!shard->IsUp(member)) {
    const Member* known = shard->topology().Find(member);
    co_return Fail(Errc::kUnavailable, (known == nullptr ? ToString(member) : known->name) + " is down");
  }
  if (member != shard->self) co_return co_await shard->peers.Ask(member, EncodeRequest(request), deadline);
  co_return co_await AwaitAnswer(shard->env.scope, [&](ReplyCallback reply) {
    shard->peer_handlers.Handle(member, std::move(request),
                                [reply = std::move(reply)](const SharedBytes& answer) { reply(*answer); });
  });
}

Async<std::vector<Result<peer::Response>>> AskMembers(LocalShard* shard, std::vector<NodeId> members,
                                                      peer::Request request, TimePoint deadline) {
  std::vector<Async<Result<peer::Response>>> calls;
  for (const NodeId member : members) calls.push_back(AskMember(shard, member, request, deadline));
  co_return co_await AwaitAll(shard->env.scope, std::move(calls));
}

size_t FewestSharedCopies(const Topology& topology) {
  size_t owners = std::set(topology.current.owners().begin(), topology.current.owners().end()).size();
  for (const auto& [name, type] : topology.types) {
    if (topology.sites.SharingOf(name) != nullptr)
      owners = std::min<size_t>({owners, type.n_val, type.NWhere(/*moved=*/true)});
  }
  return MajorityAmong(owners);
}

const PreferenceList& PreferenceListOf(ShardContext& shard, const SharedRange& range) {
  return shard.PreferenceListOf(range.partition, ReplicasOf(shard, range).n_val);
}

Status CheckOwnsShared(ShardContext& shard, const SharedRange& range) {
  if (shard.serving && range.partition < shard.topology().partitions &&
      shard.sites().SharingOf(range.type) != nullptr && PreferenceListOf(shard, range).Owns(shard.self))
    return {};
  return Fail(Errc::kNotOwner, fmt::format("the owners or the sites of partition {} have changed", range.partition));
}

Status CheckFlows(const ShardContext& shard, const std::string& type, const std::string& site) {
  if (shard.sites().Flows(type, site)) return {};
  return Fail(Errc::kConflict,
              fmt::format("site {} does not exchange bucket type {:.64} with site {}", shard.sites().name, type, site));
}

SiteLinks::SiteLinks(ShardContext* shard) : shard_(shard) {
  for (Transport* transport : {shard->env.to_sites, shard->env.to_sites_bulk}) {
    if (transport != nullptr) transport->SetSelf(IdOfSite(shard->config->site_name));
  }
}

Status SiteLinks::CheckPort() const {
  const ServiceConfig& config = *shard_->config;
  if (shard_->env.to_sites == nullptr)
    return Fail(Errc::kInvalidArgument, config.self.name + " has no site port: start it with tls-site-folder");
  if (!shard_->has_topology() || shard_->sites().name == config.site_name) return {};
  return Fail(Errc::kInvalidArgument, fmt::format("{} has a certificate of site {}, but belongs to site {}",
                                                  config.self.name, config.site_name, shard_->sites().name));
}

void SiteLinks::Connect(const std::string& site, Transport* transport, Connection* connection) {
  constexpr Duration kKeptFor = std::chrono::milliseconds(200);
  const std::string& text = shard_->sites().others.at(site).address;
  if (text == connection->addresses && (!connection->failed || shard_->Now() < connection->made + kKeptFor)) return;
  if (connection->sent == nullptr) {
    connection->number = shard_->env.random->rng().Next();
    connection->sent = &shard_->env.metrics->counter("dynamo_site_sent_bytes_total",
                                                     "Compressed requests sent to another site.", {{"site", site}});
  }
  const auto addresses = ParseSiteAddresses(text).value_or(std::vector{text});
  transport->SetAddress(IdOfSite(site), addresses[++connection->number % addresses.size()]);
  connection->addresses = text;
  connection->failed = false;
  connection->made = shard_->Now();
}

Async<Result<peer::Response>> SiteLinks::Ask(std::string site, Lane lane, peer::Request request, Duration timeout) {
  Status may = shard_->CheckServing().and_then([this] { return CheckPort(); });
  if (may && !shard_->sites().Remaining().contains(site)) may = Fail(Errc::kConflict, "site " + site + " was removed");
  if (!may) co_return Fail(std::move(may.error()));
  Transport* const transport = lane == Lane::kBulk ? shard_->env.to_sites_bulk : shard_->env.to_sites;
  Connection& connection = connections_[{site, lane}];
  Connect(site, transport, &connection);
  request.set_from_cluster(ToBytes(shard_->topology().cluster.value));
  request.set_to_cluster(shard_->sites().others.at(site).cluster.value.low);
  const bool is_greeting = request.has_site_hello();
  SharedBytes body = BodyForSite(std::exchange(request, {}));
  const uint64_t bytes = body->size(), number = connection.number;
  connection.sent->Add(bytes);
  connection.bytes += bytes;
  const TimePoint began = shard_->Now();
  const Duration per_byte = connection.time_per_byte, for_bytes = per_byte * static_cast<int64_t>(connection.bytes);
  const TimePoint deadline = began + (timeout == Duration(0) ? shard_->config->site_timeout : timeout) + for_bytes;
  Result<peer::Response> response = co_await AwaitAnswer(shard_->env.scope, [&](ReplyCallback reply) {
    transport->Call(IdOfSite(site), std::move(body), deadline, std::move(reply));
  });
  connection.bytes -= bytes;
  if (bytes > kTimedBytesMin && !response && response.error().code == Errc::kTimeout)
    connection.time_per_byte = std::min(4 * per_byte, kTimePerByteMax);
  if (response && 8 * (shard_->Now() - began) < for_bytes && bytes > kTimedBytesMin)
    connection.time_per_byte = std::max(per_byte / 4, kTimePerByteMin);
  connection.failed |= number == connection.number && (response ? response->site_lacks().owners_down()
                                                                : is_greeting || !IsRefusalOfSite(response.error()));
  co_return response;
}

Async<Result<peer::Response>> SiteLinks::AskAddress(std::string address, peer::Request request) {
  if (Status may = CheckPort(); !may) co_return Fail(std::move(may.error()));
  co_return co_await AwaitAnswer(shard_->env.scope, [&](ReplyCallback reply) {
    shard_->env.to_sites->CallAddress(address, BodyForSite(request), shard_->Now() + shard_->config->request_timeout,
                                      std::move(reply));
  });
}

}  // namespace dynamo
