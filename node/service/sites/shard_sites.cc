#include "node/service/sites/shard_sites.h"

#include "node/env/synced_write.h"
#include "node/protocol/reap_messages.h"

namespace dynamo {
namespace {

void OpenGapsOfNewRanges(LocalShard* shard, SiteSenders& senders, const Topology& before) {
  for (const PartitionId partition : PartitionsWithOtherOwners(before, shard->topology())) {
    if (shard->ShardOf(partition) != shard->env.link->self()) continue;
    for (const auto& [name, type] : before.types) {
      if (before.sites.SharingOf(name) == nullptr || !PreferenceListOf(*shard, {partition, name}).Owns(shard->self) ||
          WalkRing(before, partition, PlacedBy(type)).Owns(shard->self))
        continue;
      for (auto& [site, sender] : senders) sender.OpenGap({partition, name}, kSinceEver);
    }
  }
}

// Rule 8.
void OutdateDeltasOfCheckedKeys(LocalShard* shard, SiteSenders* senders, PartitionId partition,
                                const ReapItems& items) {
  const auto may_be_reaped = [&](const Bytes& key) {
    return items.Has(key) || !shard->IsOwner(shard->self, **PlaceStorageKey(key, shard->topology()));
  };
  for (CrossSiteWrites::Unqueued& write : shard->cross_site_writes.unqueued) {
    if (write.key->partition == partition && may_be_reaped(write.key->storage_key)) write.may_be_reaped = true;
  }
  const KeyRange range = LeafKeyRange(partition, shard->topology().partitions, 0, kTreeLeaves - 1);
  for (auto& [site, sender] : *senders) sender.OutdateDeltas(range, may_be_reaped);
}

bool HasOtherSites(const std::string& type, const Topology* before, const Sites& now) {
  const Sharing* was = before == nullptr ? nullptr : before->sites.SharingOf(type);
  return was == nullptr || *was != now.types.at(type) || before->sites.IsStale(type) != now.IsStale(type);
}

}  // namespace

ShardSites::ShardSites(LocalShard* shard, AntiEntropy* anti_entropy, Reaper* reaper)
    : shard(shard),
      receiver(shard,
               [this](const std::string& site, PartitionId partition, uint64_t needed) {
                 if (!std::exchange(suspects_, true)) this->shard->env.scope->Spawn(Suspect(site, partition, needed));
               }),
      site_reaper(shard, reaper, &links, &senders),
      closer_({shard, anti_entropy, &trees, &links, &cursors}, &senders) {
  shard->cross_site_writes.queue = [this, shard](const PlacedKey& key, const SiteQueue::Entry& entry) {
    const Sharing* sharing = shard->sites().SharingOf(key.key.type);
    if (sharing == nullptr) return;
    for (const std::string& site : sharing->listed) senders.at(site).Add(key, entry);
  };
  shard->cross_site_writes.on_reap_check = std::bind_front(OutdateDeltasOfCheckedKeys, shard, &senders);
  shard->cross_site_writes.open_gap = [this](const PlacedKey& key) {
    for (auto& [site, sender] : senders) sender.OpenGap({key.partition, key.key.type}, kSinceEver);
  };
}

void ShardSites::OnTopology(const Topology* before) {
  const Topology& now = shard->topology();
  if (now.sites.name.empty() && senders.empty()) return;
  for (const std::string& site : now.sites.Remaining()) {
    const auto [sender, is_new] = senders.try_emplace(site, shard, &links, site);
    if (!is_new) continue;
    shard->env.scope->Spawn(closer_.KeepComparing(&sender->second));
    shard->env.scope->Spawn(closer_.KeepAsking(&sender->second));
  }
  if (before == nullptr || before->sites.types != now.sites.types) {
    trees.OnTypesChanged();
    cursors.OnTypesChanged();
  }
  // A member that has gone takes its queues and gaps along. It may have come and gone between the two topologies.
  const bool member_has_gone = before != nullptr && (!std::ranges::includes(now.MemberIds(), before->MemberIds()) ||
                                                     std::ranges::any_of(now.members, [&](const Member& member) {
                                                       return before->Find(member.id) == nullptr &&
                                                              now.StatusOf(member.id) == MembershipStatus::kRemoved;
                                                     }));
  for (auto& [site, sender] : senders) {
    const std::set<std::string> types = now.sites.TypesWith(site);
    sender.gaps().KeepOnly([&types](const std::string& type) { return types.contains(type); });
    if (types.empty()) sender.DropQueue();
    for (const std::string& type : types) {
      if (HasOtherSites(type, before, now.sites) || member_has_gone) sender.OpenGapsOf(type, kSinceEver);
    }
  }
  if (before != nullptr) OpenGapsOfNewRanges(shard, senders, *before);
}

Bytes ShardSites::KeyOfMark() const { return fmt::format("sites/clean/{}", shard->env.link->self()); }

Bytes ShardSites::MarkOf(uint64_t run) const {
  // Zero for the shards of release 0.2.0, whose marks therefore count.
  uint64_t dealt = 0;
  for (PartitionId partition = 0; partition < shard->topology().partitions; ++partition) {
    const ShardIndex index = shard->ShardOf(partition);
    if (index != partition % shard->env.link->count()) dealt += HashOf({}, uint64_t{index} << 32 | partition).low;
  }
  return fmt::format("{} {} {}.{}", run, shard->env.link->count() + dealt, shard->topology().version.generation,
                     shard->epoch());
}

Async<> ShardSites::Load() {
  if (senders.empty()) co_return;
  const auto mark = co_await shard->env.storage->Get(ColumnFamily::kMeta, KeyOfMark());
  if (!mark || *mark != MarkOf(shard->config->boot_number - 1)) co_return;
  for (auto& [site, sender] : senders) sender.gaps() = {};
}

Async<> ShardSites::Stop() {
  constexpr Duration kSendsFor = std::chrono::seconds(2), kLookEvery = std::chrono::milliseconds(10);
  if (!shard->serving || senders.empty()) co_return;
  CrossSiteWrites& writes = shard->cross_site_writes;
  writes.closed = true;
  const auto is_sending = [](const auto& sender) { return sender.second.is_sending(); };
  for (const TimePoint until = shard->Now() + kSendsFor;
       writes.undecided > 0 || std::ranges::any_of(senders, is_sending);) {
    if (shard->Now() >= until) co_return;
    co_await shard->env.Sleep(kLookEvery);
  }
  if (std::ranges::any_of(senders, [](const auto& sender) { return sender.second.Oldest() != kNoneMissing; }))
    co_return;
  WriteOps mark{{WriteOp::Kind::kPut, ColumnFamily::kMeta, KeyOfMark(), MarkOf(shard->config->boot_number)}};
  // Without the mark, the next start compares.
  static_cast<void>(co_await WriteAndSync(shard->env.storage, std::move(mark)));
}

Async<Status> ShardSites::CheckProof(std::string site, PartitionId partition, uint64_t needed) {
  if (shard->generations.ProofOf(partition, site).proved >= needed) co_return Status{};
  peer::ReapCheck check;
  ToProto(*shard, {partition, shard->topology().LargestN()}, check.mutable_range());
  const auto answers =
      co_await AskMembers(shard, shard->topology().MemberIds(), AsRequest(check), shard->ReplicaDeadline());
  const auto lacks_proof = [&](const Result<peer::Response>& answer) {
    return answer && ProofsOf(answer->reap_state().proofs())[site].proved < needed;
  };
  const auto lacking = std::ranges::count_if(answers, lacks_proof);
  // If any member has the proof, only single volumes are old, which the reap generations show.
  if (2 * lacking > std::ssize(answers) &&
      lacking == std::ranges::count_if(answers, &Result<peer::Response>::has_value) &&
      !shard->sites().IsStaleFor(site) && !shard->sites().TypesWith(site).empty()) {
    shard->env.log.Error("site_stale other={} partition={}", site, partition);
    NoteOfSites note{.site = site, .cluster = shard->sites().others.at(site).cluster, .stale = true};
    TopologyChange change{{}, {}, std::move(note)};
    // The next greeting tries again.
    static_cast<void>(co_await change_topology(std::move(change)));
  }
  co_return Fail(Errc::kConflict, fmt::format("the volume of {} is a copy from before site {} removed tombstones",
                                              shard->config->self.name, site));
}

void ShardSites::OnLossAt(const std::string& site) {
  for (const std::string& type : shard->sites().TypesWith(site)) {
    for (const std::string& other : shard->sites().types.at(type).listed)
      senders.at(other).OpenGapsOf(type, kSinceEver);
  }
}

Async<> ShardSites::Suspect(std::string site, PartitionId partition, uint64_t needed) {
  static_cast<void>(co_await CheckProof(std::move(site), partition, needed));
  suspects_ = false;
}

void ShardSites::PostToAll(const std::function<void(ShardSites*)>& work) const {
  for (ShardIndex index = 0; index < shard->env.link->count(); ++index)
    index == shard->env.link->self() ? work(of_shard(index))
                                     : shard->env.link->Post(index, std::bind_front(work, of_shard(index)));
}

}  // namespace dynamo
