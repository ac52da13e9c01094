#include "node/service/sites/contacts.h"

#include "common/base/site_name.h"
#include "common/base/text.h"
#include "node/protocol/protocol_versions.h"
#include "node/service/records/key_properties.h"

namespace dynamo {
namespace {

constexpr Duration kGreetEvery = std::chrono::seconds(1), kClocksApartMax = std::chrono::seconds(1);

// Of the restores into one type, so that another site cannot make the topology grow without a limit.
constexpr size_t kOriginsMax = 64;

ClusterId ClusterIn(const peer::SiteState& state) { return {ByteReader(state.cluster()).Hash()}; }

Bytes KeyOfGreeting(const std::string& site) { return "sites/greeting/" + site; }

// Changes whenever this site may have lost what it has answered for. With a single copy, each start may have dropped a
// damaged table, and each new member may replace a lost one.
uint64_t MarkOfLosses(const ClusterView& view) {
  const Topology& topology = *view.topology;
  uint64_t mark = topology.losses.empty() ? 0 : topology.losses.back().version.epoch;
  if (FewestSharedCopies(topology) > 1) return mark;
  for (const NodeId member : topology.MemberIds()) {
    const uint64_t starts = view.nodes.contains(member) ? view.nodes.at(member).incarnation >> 32 : 0;
    mark += HashOf(ToString(member), starts).low;
  }
  return mark;
}

bool AreAlike(const Topology& topology, const peer::SiteState& state) {
  return state.ring_seed() == topology.ring_seed && state.partitions() == topology.partitions &&
         state.context_secret() == topology.sites.context_secret && state.needed_in() < topology.partitions;
}

uint64_t HashOfTypesIn(const peer::SiteState& state) {
  uint64_t hash = 1;
  for (const peer::SiteState::Type& type : state.types()) hash = HashOf(type.name(), hash).low;
  return hash;
}

TypesThere TypesIn(const peer::SiteState& state) {
  TypesThere types;
  for (const peer::SiteState::Type& type : state.types()) {
    TypeThere& there = types[type.name()];
    there = {type.kind(), {type.sites().begin(), type.sites().end()}, type.may_pair()};
    for (const std::string& cluster : type.restored_from()) {
      if (there.restored_from.size() < kOriginsMax) there.restored_from.insert({ByteReader(cluster).Hash()});
    }
  }
  return types;
}

bool HasNewOrigins(const Sharing& sharing, const TypeThere& there) {
  return sharing.restored_from.size() < kOriginsMax &&
         !std::ranges::includes(sharing.restored_from, there.restored_from);
}

}  // namespace

void SiteContacts::OnTopology() {
  for (const std::string& site : shard_->sites().Remaining()) {
    if (!std::exchange(watches_, true)) shard_->env.scope->Spawn(lags_.Run());
    if (!std::exchange(contacts_[site].greeted, true)) shard_->env.scope->Spawn(KeepGreeting(site));
  }
}

Async<> SiteContacts::KeepGreeting(std::string site) {
  FailureLog failures(LogLevel::kWarn, "site_unreachable");
  Contact& contact = contacts_[site];
  constexpr uint64_t kStoredEvery = 10;
  co_await LoadGreeting(site);
  for (uint64_t answers = 0; shard_->sites().Remaining().contains(site);) {
    const bool had_answered = contact.outcome.has_value();
    Status outcome = co_await Greet(site);
    // One node that restarts there does not make the site unreachable.
    if (!outcome && had_answered) outcome = co_await Greet(site);
    contact.outcome = outcome;
    const bool has_removed_this_site =
        !outcome && outcome.error().code == Errc::kWrongCluster && shard_->sites().Remaining().contains(site);
    sites_->PostToAll([site, reached = outcome && !contact.state.stale()](ShardSites* there) {
      there->links.reachable.erase(site);
      if (reached) there->links.reachable.insert(site);
    });
    if (outcome) {
      failures.Worked(shard_->env.log);
      if (answers++ % kStoredEvery == 0) co_await StoreGreeting(site);
      co_await NoteRemoval(site, {contact.state.removed_from().begin(), contact.state.removed_from().end()});
      co_await Pair(site);
    } else if (shard_->serving) {
      if (has_removed_this_site) co_await NoteRemoval(site, shard_->sites().TypesWith(site));
      failures.Failed(shard_->env.log, shard_->Now(),
                      fmt::format("site={} error={}", site, Quoted(outcome.error().message)));
    }
    co_await shard_->env.Sleep(kGreetEvery);
  }
  contact = {};
}

Async<> SiteContacts::LoadGreeting(std::string site) {
  const auto stored = co_await shard_->env.storage->Get(ColumnFamily::kMeta, KeyOfGreeting(site));
  if (!stored || !*stored) co_return;
  ByteReader in(**stored);
  contacts_[site].state.set_wall_us(in.U64());
  contacts_[site].state.set_last_loss(in.U64());
  contacts_[site].era = in.U64();
  contacts_[site].hash_of_types = in.U64();
  // Until the site answers, its clock counts as if it had stood still while this node was stopped.
  sites_->PostToAll([site, clock = std::pair(contacts_[site].state.wall_us(), shard_->Now())](ShardSites* there) {
    there->links.clocks.emplace(site, clock);
  });
}

Async<> SiteContacts::StoreGreeting(std::string site) {
  WriteOps ops{{WriteOp::Kind::kPut, ColumnFamily::kMeta, KeyOfGreeting(site), {}}};
  ByteWriter out(&ops.front().value);
  out.U64(contacts_[site].state.wall_us());
  out.U64(contacts_[site].state.last_loss());
  out.U64(contacts_[site].era);
  out.U64(contacts_[site].hash_of_types);
  // An older greeting costs at most a comparison.
  static_cast<void>(co_await shard_->env.storage->Write(std::move(ops)));
}

Status SiteContacts::CheckBelongs(const std::string& site, const peer::SiteState& state) const {
  const Topology& topology = shard_->topology();
  if (!AreAlike(topology, state))
    return Fail(Errc::kConflict,
                "the two clusters were created independently: erase the data directories of one, and "
                "create it again with dynamoctl cluster create --like");
  return CheckKnownSite(topology.sites, site, ClusterIn(state));
}

Async<Status> SiteContacts::Greet(std::string site) {
  const TimePoint sent = shard_->Now();
  const WallMicros wall_before = shard_->CorrectedWallTime();
  auto state = co_await Expect<peer::SiteState>(sites_->links.Ask(
      site, SiteLinks::Lane::kWrites, AsRequest(peer::SiteHello()), shard_->config->site_timeout / 4));
  if (!state) co_return Fail(state.error());
  if (Status belongs = CheckBelongs(site, *state); !belongs) co_return belongs;
  Contact& contact = contacts_[site];
  const WallMicros nearest = std::max(wall_before, std::min(state->wall_us(), shard_->CorrectedWallTime()));
  contact.clock_ahead = Duration(static_cast<int64_t>(state->wall_us() - nearest));
  contact.received_through = TimeOfAge(state->lag(), sent);
  sites_->PostToAll(
      [site, clock = std::pair(state->wall_us(), sent)](ShardSites* there) { there->links.clocks[site] = clock; });
  // If all its nodes have restarted, their volumes may be older ones.
  const bool has_restarted = contact.last_greeting == kSinceEver
                                 ? state->wall_us() > contact.state.wall_us() + state->running_for()
                                 : TimeOfAge(state->running_for(), shard_->Now()) > contact.last_greeting;
  contact.last_greeting = sent;
  const bool may_have_lost =
      has_restarted || state->stale() != contact.state.stale() || state->last_loss() != contact.state.last_loss();
  // Rule 19.
  const uint64_t hash_of_types = HashOfTypesIn(*state);
  if (std::exchange(contact.hash_of_types, hash_of_types) != hash_of_types || may_have_lost)
    contact.era = shard_->env.random->Secret() | 1;
  sites_->PostToAll([site, may_have_lost, era = contact.era](ShardSites* there) {
    there->cursors.SetEra(site, era);
    if (may_have_lost) there->OnLossAt(site);
  });
  contact.state = *state;
  std::function<Async<Status>(ShardSites*)> check = [site, partition = state->needed_in(),
                                                     needed = state->needed()](ShardSites* there) {
    return there->CheckProof(site, partition, needed);
  };
  co_return co_await sites_->On<void>(shard_->ShardOf(state->needed_in()), std::move(check));
}

Async<> SiteContacts::Pair(std::string site) {
  const Topology& topology = shard_->topology();
  const peer::SiteState& state = contacts_[site].state;
  if (state.stale() || topology.sites.stale || !topology.sites.others.contains(site)) co_return;
  NoteOfSites note{site, ClusterIn(state), TypesIn(state)};
  // Rule 13: only the sites that it has paired with can tell that this one is not stale.
  std::erase_if(note.types, [&, all = note.types](const auto& type) {
    const Sharing* sharing = topology.sites.SharingOf(type.first);
    if (sharing == nullptr || !sharing->listed.contains(site)) return true;
    if (sharing->paired.contains(site)) return !HasNewOrigins(*sharing, type.second);
    return !std::ranges::includes(sites_->links.reachable, sharing->paired) ||
           !CheckPairing(topology, type.first, site, all);
  });
  for (const std::string& type : topology.sites.unseeded) {
    if (IsSeeded(type)) note.seeded.insert(type);
  }
  if (note.types.empty() && note.seeded.empty() && topology.sites.others.at(site).cluster) co_return;
  TopologyChange change{{}, {}, std::move(note)};
  const Result<uint64_t> epoch = co_await sites_->change_topology(std::move(change));
  if (!epoch) shard_->env.log.Debug("site_not_paired site={} error={}", site, Quoted(epoch.error().message));
}

Async<> SiteContacts::NoteRemoval(std::string site, std::set<std::string> types) {
  const Sites& sites = shard_->sites();
  std::erase_if(types, [&](const std::string& type) {
    return !sites.Lists(type, site) || sites.types.at(type).removed_by.contains(site);
  });
  if (types.empty()) co_return;
  NoteOfSites note{.site = site, .cluster = sites.others.at(site).cluster, .removed_from = std::move(types)};
  TopologyChange change{{}, {}, std::move(note)};
  const Result<uint64_t> epoch = co_await sites_->change_topology(std::move(change));
  if (epoch) shard_->env.log.Warn("site_removed_by site={}", site);
}

bool SiteContacts::IsSeeded(const std::string& type) {
  return std::ranges::all_of(shard_->sites().types.at(type).listed, [&](const std::string& site) {
    const Contact& contact = contacts_[site];
    return shard_->sites().Flows(type, site) && contact.received_through != kSinceEver &&
           TypesIn(contact.state).contains(type);
  });
}

uint64_t SiteContacts::HashOfAllowMult(const std::string& type) const {
  const BucketMap& buckets = router_->buckets();
  const ConflictRule of_type = router_->PropertiesOf(type, "")->conflicts();
  uint64_t hash = of_type.allow_mult ? 1 : 0;
  if (type == kDefaultType && !of_type.siblings_on_conflict) hash += 2;
  for (auto bucket = buckets.lower_bound({type, ""}); bucket != buckets.end() && bucket->first.first == type;
       ++bucket) {
    const std::string& name = bucket->first.second;
    const ConflictRule rule = router_->PropertiesOf(type, name)->conflicts();
    if (rule == of_type) continue;
    hash = HashOf(name, rule.allow_mult == of_type.allow_mult ? ~hash : hash).low;
  }
  return hash;
}

Async<Result<peer::SiteState>> SiteContacts::StateFor(std::string site) {
  std::function<void(ShardSites*, peer::SiteState*)> find_needed = [site](ShardSites* there, peer::SiteState* highest) {
    for (PartitionId partition = 0; partition < there->shard->topology().partitions; ++partition) {
      const uint64_t needed = there->shard->generations.ProofOf(partition, site).needed;
      if (needed <= highest->needed()) continue;
      highest->set_needed(needed);
      highest->set_needed_in(partition);
    }
  };
  auto state = co_await sites_->Fold<peer::SiteState>(peer::SiteState(), std::move(find_needed));
  if (!state) co_return state;
  const Topology& topology = shard_->topology();
  state->set_name(topology.sites.name);
  state->set_cluster(ToBytes(topology.cluster.value));
  state->set_partitions(topology.partitions);
  state->set_ring_seed(topology.ring_seed);
  state->set_context_secret(topology.sites.context_secret);
  state->set_stale(topology.sites.IsStaleFor(site));
  state->set_drained(topology.sites.drained);
  const std::optional<Duration> lag = lags_.LagOf(site, shard_->Now());
  state->set_lag(lag ? static_cast<uint64_t>(lag->count()) : kUnknownAge);
  state->set_last_loss(MarkOfLosses(*shard_->view()));
  state->set_running_for(AgeOf(started_, shard_->Now()));
  state->set_wall_us(shard_->CorrectedWallTime());
  uint32_t version = kProtocolVersions.newest;
  while (version > kProtocolVersions.oldest && !CheckMembersSupport(*shard_->view(), version, "")) --version;
  state->set_protocol_version(version);
  for (const std::string& name : topology.sites.TypesWith(site)) {
    const Sharing& sharing = topology.sites.types.at(name);
    peer::SiteState::Type* type = state->add_types();
    type->set_name(name);
    type->set_kind(KindOfValues(topology.types.at(name)));
    for (const std::string& listed : topology.sites.ListOf(name)) type->add_sites(listed);
    type->set_may_pair(!sharing.has_history || sharing.paired.contains(site));
    type->set_allow_mult(HashOfAllowMult(name));
    for (const ClusterId origin : sharing.restored_from) type->add_restored_from(ToBytes(origin.value));
  }
  for (const auto& [name, sharing] : topology.sites.types) {
    if (sharing.removed.contains(site)) state->add_removed_from(name);
  }
  co_return state;
}

void SiteContacts::Describe(SiteStatus* status) {
  using enum SiteStatus::State;
  const Sites& sites = shard_->sites();
  const Contact& contact = contacts_[status->name];
  const auto consider = [status](SiteStatus::State state, const std::string& why) {
    if (state < status->state) std::tie(status->state, status->why) = std::pair(state, why);
  };
  status->state = !status->lag ? kSeeding : status->gaps > 0 ? kComparing : kReplicating;
  status->protocol_version = contact.state.protocol_version();
  if (const bool here = sites.IsStaleFor(status->name); here || contact.state.stale())
    consider(kStale, here ? "it gets nothing from here; " + StaleSite(sites.name, sites.stale_for).message
                          : StaleSite(status->name).message);
  if (!contact.outcome)
    consider(IsRefusalOfSite(contact.outcome.error()) ? kRefused : kUnreachable, contact.outcome.error().message);
  const std::set<std::string> types = sites.TypesWith(status->name);
  for (const std::string& type : types) {
    if (!sites.types.at(type).removed_by.contains(status->name)) continue;
    consider(kRefused,
             fmt::format("site {0} has removed this site from bucket type {1}, which takes no writes here: use "
                         "another site, or go on without it after dynamoctl site remove {0} --type {1}",
                         status->name, type));
  }
  const TypesThere there = TypesIn(contact.state);
  for (const std::string& type : types) {
    if (const Status pairs = CheckPairing(shard_->topology(), type, status->name, there); !pairs)
      consider(kListsDiffer, pairs.error().message);
  }
  for (const peer::SiteState::Type& type : contact.state.types()) {
    if (!types.contains(type.name())) {
      consider(kListsDiffer, fmt::format("site {1} shares bucket type {0} with this site, but this site does not: run "
                                         "the same type share here, or remove this site from the type there",
                                         type.name(), status->name));
    } else if (type.allow_mult() != HashOfAllowMult(type.name())) {
      status->warnings.push_back(
          fmt::format("allow_mult differs in buckets of type {}, so the sites show different values", type.name()));
    }
  }
  if (sites.drained && contact.outcome && contact.state.drained())
    status->warnings.emplace_back("it is drained, too, so neither site takes writes");
  if (std::chrono::abs(contact.clock_ahead) > kClocksApartMax)
    status->warnings.push_back(fmt::format("its clock is {} s {}",
                                           std::chrono::abs(contact.clock_ahead) / std::chrono::seconds(1),
                                           contact.clock_ahead > Duration(0) ? "ahead" : "behind"));
  status->has_seeded_this =
      contact.received_through != kSinceEver && std::ranges::all_of(types, [&](const std::string& type) {
        return there.contains(type) && !sites.unseeded.contains(type);
      });
  for (SiteStatus::Table& table : status->tables) {
    if (status->state <= kUnreachable) table.state = std::min(table.state, SiteStatus::Table::State::kWaiting);
    if (table.state == SiteStatus::Table::State::kSeeding)
      consider(kSeeding, fmt::format("a replica of table {} is being seeded{}{}", table.name,
                                     table.why.empty() ? "" : ": ", table.why));
  }
  if (!status->has_seeded_this && !types.empty())
    consider(kSeeding, "this site does not have all earlier data of the other sites yet");
}

Async<Result<std::vector<SiteStatus>>> SiteContacts::Report() {
  if (Status serving = shard_->CheckServing(); !serving) co_return Fail(std::move(serving.error()));
  std::vector<SiteStatus> all;
  if (shard_->sites().Remaining().empty()) co_return all;
  const TimePoint asked = shard_->Now();
  const peer::LagReport report = co_await lags_.Refresh(/*of_all=*/true);
  for (const std::string& name : shard_->sites().Remaining()) {
    SiteStatus& status = all.emplace_back(SiteStatus{.name = name, .lag = lags_.LagOf(name, asked)});
    if (const auto site = std::ranges::find(report.sites(), name, &peer::LagReport::Site::name);
        site != report.sites().end()) {
      status.gaps = site->gaps();
      status.why = site->error();
    }
    if (shard_->sites().Lists(kTablesType, name)) lags_.replicas().Describe(asked, &status);
    Describe(&status);
  }
  co_return all;
}

Async<Result<CreateCluster>> SiteContacts::MakeLike(std::string address, CreateCluster request) {
  const auto refuse = [] {
    return Fail(Errc::kAlreadyExists,
                "create: this node already belongs to a cluster that was not created like that site; "
                "to create it again, first stop its nodes and erase their data directories");
  };
  if (shard_->has_topology()) {
    if (shard_->sites().name.empty()) co_return refuse();
    // Create compares the rest of the request. Only a site that is alike gets bound to its cluster.
    request.partitions = shard_->topology().partitions;
    request.ring_seed = 0;
    const auto is_bound = [&](const auto& other) { return other.second.cluster && other.second.address == address; };
    if (std::ranges::any_of(shard_->sites().others, is_bound)) co_return request;
  }
  const auto addresses = ParseSiteAddresses(address);
  if (!addresses) co_return Fail(addresses.error());
  Result<peer::SiteState> state;
  // A load balancer may choose a node that does not serve.
  constexpr size_t kAttempts = 8;
  const TimePoint until = shard_->Now() + std::chrono::seconds(3);
  for (size_t i = 0; i < addresses->size() || (i < kAttempts && shard_->Now() < until); ++i) {
    const std::string& one = (*addresses)[i % addresses->size()];
    state = co_await Expect<peer::SiteState>(sites_->links.AskAddress(one, AsRequest(peer::SiteHello())));
    if (state) break;
  }
  if (!state) co_return Fail(state.error().code, fmt::format("create like {}: {}", address, state.error().message));
  if (shard_->has_topology())
    co_return AreAlike(shard_->topology(), *state) ? Result<CreateCluster>(request) : refuse();
  if (Status valid = CheckSiteName(state->name()); !valid) co_return Fail(std::move(valid.error()));
  request.partitions = state->partitions();
  request.ring_seed = state->ring_seed();
  request.sites = {
      shard_->config->site_name, state->context_secret(), {{state->name(), {address, ClusterIn(*state)}}}, {}};
  co_return request;
}

}  // namespace dynamo
