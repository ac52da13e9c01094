#include "node/service/sites/site_server.h"

#include "common/base/site_name.h"
#include "node/env/async/task_group.h"
#include "node/protocol/compression.h"
#include "node/protocol/frame.h"
#include "node/protocol/messages.h"
#include "node/protocol/parsing_cost.h"
#include "node/service/records/key_properties.h"

namespace dynamo {
namespace {

constexpr size_t kSiteRequestsBytesMax = 16u << 20, kRequestBytes = 4096;
// Several times that of the largest message that a node makes: 2,048 objects, or a megabyte of operations.
constexpr size_t kParsingCostMax = 16u << 20;

template <class Message>
Async<Result<peer::Response>> AsResponse(Async<Result<Message>> work) {
  Result<Message> message = co_await std::move(work);
  if (!message) co_return Fail(std::move(message.error()));
  peer::Response response;
  MessageIn<Message>(&response) = *std::move(message);
  co_return response;
}

Async<Result<peer::Response>> RefuseWith(Error why) { co_return Fail(std::move(why)); }

// Only values that merge by content need them, to tell later changes from those that the restore takes back.
bool RestoreNeedsNewActors(const LocalShard& shard, const std::string& site) {
  return std::ranges::any_of(shard.sites().TypesWith(site), [&shard](const std::string& type) {
    return MergesByContent(shard, ObjectKey{type, "", ""});
  });
}

Async<std::vector<Result<peer::Response>>> PassHoldOn(LocalShard* shard, LeaseRequest lease) {
  return AskMembers(shard, shard->topology().MemberIds(), AsRequest(EncodeLeaseRequest(lease)),
                    shard->Now() + shard->config->site_timeout / 2);
}

// A member begins a restore when it is held with a stamp. It then takes new actors for all bucket types, and each of
// these stays in the counters and sets that it changes. So the stamp and the hold go in separate messages.
Async<std::vector<Result<peer::Response>>> HoldWithSameActors(LocalShard* shard, LeaseRequest lease) {
  const std::vector<NodeId> members = shard->topology().MemberIds();
  const Duration timeout = shard->config->site_timeout / 4;
  const LeaseRequest only_stamp{/*run=*/0, LeaseRequest::Release(), lease.stamp};  // The end of no run.
  const auto stamped =
      co_await AskMembers(shard, members, AsRequest(EncodeLeaseRequest(only_stamp)), shard->Now() + timeout);
  lease.stamp = 0;
  auto held = co_await AskMembers(shard, members, AsRequest(EncodeLeaseRequest(lease)), shard->Now() + timeout);
  for (size_t i = 0; i < members.size(); ++i) {
    if (!stamped[i]) held[i] = Fail(stamped[i].error());
  }
  co_return held;
}

// On shard 0. The results of this site's own restores are not the other site's business.
Async<Result<peer::SiteHeld>> HoldMembers(LocalShard* shard, std::string site, LeaseRequest lease) {
  if (shard->sites().TypesWith(site).empty())
    co_return Fail(Errc::kConflict, "no bucket type is shared with site " + site);
  if (auto* release = std::get_if<LeaseRequest::Release>(&lease.kind)) release->result.reset();
  if (lease.Is<LeaseRequest::Cancel>()) lease.kind = LeaseRequest::Acquire();
  lease.run = HashOf(site, lease.run).low;
  const bool keeps_actors = lease.MayBegin() && !RestoreNeedsNewActors(*shard, site);
  const auto ask_members = keeps_actors ? HoldWithSameActors : PassHoldOn;
  const auto answers = co_await ask_members(shard, std::move(lease));
  peer::SiteHeld held;
  for (const Result<peer::Response>& answer : answers) {
    if (answer) *held.add_members() = answer->restore_held();
  }
  held.set_all(held.members_size() == std::ssize(answers));
  co_return held;
}

}  // namespace

SiteServer::SiteServer(ShardSites* sites, SiteContacts* contacts)
    : sites_(sites), shard_(sites->shard), contacts_(contacts) {
  if (shard_->env.to_sites != nullptr) shard_->env.to_sites->SetHandler(this);
}

Result<std::string> SiteServer::SiteOf(NodeId from) const {
  const std::string& own = shard_->config->site_name;
  if (const Status serving = shard_->CheckServing(); !serving)
    return Fail(Errc::kUnavailable,
                fmt::format("{} of site {} says: {}", shard_->config->self.name, own, serving.error().message));
  for (const auto& [site, other] : shard_->sites().others) {
    if (IdOfSite(site) != from || own != shard_->sites().name) continue;
    if (const Status known = CheckKnownSite(shard_->sites(), site, other.cluster); !known) return Fail(known.error());
    return site;
  }
  return Fail(Errc::kConflict, from == IdOfSite(own)
                                   ? "both ends have the certificate of site " + own
                                   : fmt::format("site {} has not added this site: run dynamoctl site add there", own));
}

Status SiteServer::CheckSender(NodeId peer) const {
  return SiteOf(peer).map([](const std::string& /*site*/) {});
}

// Rule 11.
Status SiteServer::CheckClusters(const std::string& site, const peer::Request& request) const {
  if (Status known = CheckKnownSite(shard_->sites(), site, {ByteReader(request.from_cluster()).Hash()});
      !known || request.has_site_hello())
    return known;
  if (request.to_cluster() == 0)
    return Fail(Errc::kUnavailable, "the sites have not greeted each other yet: try again in a few seconds");
  if (request.to_cluster() != shard_->topology().cluster.value.low)
    return Fail(Errc::kConflict, "site " + shard_->sites().name + " is another cluster than before");
  return {};
}

void SiteServer::OnPeerRequest(PeerRequest request, Responder respond) {
  const Result<std::string> site = SiteOf(request.from);
  if (!site) return respond(EncodeFailure(site.error()));
  const auto refuse = [&] {
    respond(EncodeFailure(
        {Errc::kOverloaded, "overload: " + shard_->config->self.name + " cannot store as fast as other sites send"}));
  };
  const bool is_busy = bytes_ > kSiteRequestsBytesMax;
  if (is_busy && request.body.size() > kRequestBytes) return refuse();
  // As parsed, and for each of three owners as an object and as a message.
  constexpr uint64_t kCopies = 6;
  const uint64_t size = DecompressedSize(request.body), memory = size > kFrameBytesMax ? 0 : kCopies * size;
  const Headroom& headroom = shard_->config->headroom;
  if (const Status fits = headroom.CheckEverFits(memory); !fits) return respond(EncodeFailure(fits.error()));
  Headroom::Reservation copies;
  if (size > kRequestBytes && !headroom.Grow(&copies, Headroom::Rank::kValues, memory)) return refuse();
  Result<Bytes> plain = Decompressed(std::exchange(request.body, {}), kFrameBytesMax);
  Result<peer::Request> parsed = plain.and_then([](const Bytes& bytes) {
    return CheckParsingCost(bytes, kParsingCostMax).and_then([&bytes] { return ParseRequest(bytes); });
  });
  if (!parsed) return respond(EncodeFailure(parsed.error()));
  if (const Status known = CheckClusters(*site, *parsed); !known) return respond(EncodeFailure(known.error()));
  if (is_busy && !parsed->has_site_hello()) return refuse();
  const size_t bytes = kRequestBytes + std::exchange(*plain, {}).size();
  bytes_ += bytes;
  shard_->env.scope->Spawn(Respond(*site, *std::move(parsed), bytes, std::move(copies), std::move(respond)));
}

Async<> SiteServer::Respond(std::string site, peer::Request request, size_t bytes, Headroom::Reservation /*copies*/,
                            Responder respond) {
  const Result<peer::Response> response = co_await Serve(std::move(site), std::move(request));
  bytes_ -= bytes;
  respond(response ? EncodeResponse(*response) : EncodeFailure(response.error()));
}

template <class Message, class Work>
SiteServer::Answer SiteServer::InRange(std::string site, Message message, Work work) {
  const PartitionId partition = message.range().partition();
  if (partition >= shard_->topology().partitions) co_return Fail(Errc::kInvalidArgument, "there is no such partition");
  if (Status flows = CheckFlows(*shard_, message.type(), site); !flows) co_return Fail(std::move(flows.error()));
  std::function<Answer(ShardSites*)> run = [work, message = std::move(message)](ShardSites* there) {
    return work(there, message);
  };
  co_return co_await sites_->On<peer::Response>(shard_->ShardOf(partition), std::move(run));
}

// Each restore takes memory at all members for an hour, and may make them draw new actors. A run can begin again after
// its end, so each end counts.
bool SiteServer::AdmitRestore(const std::string& site, const LeaseRequest& lease) {
  constexpr size_t kRunsMax = 256;
  auto& [running, ended] = restores_[site];
  const TimePoint now = shard_->Now();
  const auto is_old = [now](TimePoint heard) { return heard + std::chrono::hours(1) < now; };
  std::erase_if(running, [&is_old](const auto& run) { return is_old(run.second); });
  std::erase_if(ended, is_old);
  if (running.size() + ended.size() >= kRunsMax && !running.contains(lease.run)) return false;
  if (lease.Is<LeaseRequest::Release>()) {
    running.erase(lease.run);
    ended.push_back(now);
  } else {
    running[lease.run] = now;
  }
  return true;
}

SiteServer::Answer SiteServer::Serve(std::string site, peer::Request request) {
  const auto ask_owners = [](ShardSites* there, const auto& message) {
    return AsResponse(there->trees.AskOwners(message));
  };
  switch (request.kind_case()) {
    case peer::Request::kSitePut: return AsResponse(Store(std::move(site), std::move(*request.mutable_site_put())));
    case peer::Request::kSiteTreeGet: return InRange(std::move(site), request.site_tree_get(), ask_owners);
    case peer::Request::kSiteOffer:
      return InRange(std::move(site), std::move(*request.mutable_site_offer()), ask_owners);
    case peer::Request::kSiteStep:
      return InRange(site, request.site_step(), [site](ShardSites* there, const peer::SiteStep& step) {
        return there->site_reaper.RunAtFirstOwner(site, step);
      });
    case peer::Request::kSiteTableCall:
      return AsResponse(
          sites_->serve_table_call(std::move(site), std::move(*request.mutable_site_table_call()->mutable_call())));
    case peer::Request::kSiteHello:
      return sites_->On<peer::Response>(
          0, [contacts = contacts_, site](ShardSites*) { return AsResponse(contacts->StateFor(site)); });
    case peer::Request::kRestoreLease: {
      const LeaseRequest lease = DecodeLeaseRequest(request.restore_lease());
      if (!AdmitRestore(site, lease))
        return RefuseWith({Errc::kOverloaded, "overload: too many restores within an hour"});
      return sites_->On<peer::Response>(
          0, [site, lease](ShardSites* first) { return AsResponse(HoldMembers(first->shard, site, lease)); });
    }
    default: return RefuseWith({Errc::kUnsupported, "the site port does not serve this kind of request"});
  }
}

Async<Result<peer::SiteLacks>> SiteServer::Store(std::string site, peer::SitePut put) {
  using Arrivals = std::vector<SiteReceiver::Arrival>;
  std::map<ShardIndex, Arrivals> of_shards;
  uint32_t place = 0;
  for (peer::SiteObject& object : *put.mutable_objects()) {
    const KeyPtr key = PlaceOnRing({object.type(), object.bucket(), object.key()}, shard_->topology());
    of_shards[shard_->ShardOf(key->partition)].push_back({key, std::move(object), place++});
  }
  std::vector<Async<Result<peer::SiteLacks>>> calls;
  for (auto& [index, arrivals] : of_shards) {
    calls.push_back(sites_->On<peer::SiteLacks>(
        index, [site, moved = std::make_shared<Arrivals>(std::move(arrivals))](ShardSites* there) {
          return there->receiver.Store(site, std::move(*moved));
        }));
  }
  const auto answers = co_await AwaitAll(shard_->env.scope, std::move(calls));
  peer::SiteLacks lacks;
  for (const Result<peer::SiteLacks>& some : answers) {
    if (!some) co_return some;
    lacks.MergeFrom(*some);
  }
  co_return lacks;
}

}  // namespace dynamo
