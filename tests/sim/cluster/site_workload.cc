#include "tests/sim/cluster/site_workload.h"

#include <fmt/ranges.h>

#include "common/base/text.h"
#include "node/core/crdt/crdt_codec.h"
#include "node/core/redis/key_name.h"
#include "node/core/redis/key_state.h"
#include "node/core/topology/ns_in_use.h"
#include "node/core/values/encoded_value.h"
#include "node/core/values/key_text.h"
#include "tests/sim/cluster/test_cluster.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;

constexpr uint32_t kKindsOfValue = 6, kBusyKeys = 12, kAdditionsMax = 60;
constexpr Duration kSiteCallMax = 6s;

std::string TextOfAddition(uint32_t number, size_t padding) {
  return fmt::format("<<<{:02}>>>{:.<{}}", number, "", padding);
}

void FindAdditions(std::string_view text, std::set<uint32_t>* numbers) {
  for (size_t at = text.find(">>>", 5); at != std::string_view::npos; at = text.find(">>>", at + 1)) {
    if (text.substr(at - 5, 3) == "<<<") numbers->insert(IntegerIn<uint32_t>(text.substr(at - 2, 2)).value_or(0));
  }
}

void FindBits(int64_t sum, std::set<uint32_t>* numbers) {
  for (auto bits = static_cast<uint64_t>(sum); bits != 0; bits &= bits - 1) numbers->insert(std::countr_zero(bits));
}

template <class T>
Status WithoutValue(const Result<T>& result) {
  return result.map([](const T&) {});
}

}  // namespace

SiteWorkload::SiteWorkload(SiteGroup* group, bool clocks_are_right, std::function<void(const std::string&)> say)
    : group_(group),
      clocks_are_right_(clocks_are_right),
      say_(std::move(say)),
      rng_(group->world.MakeRng("site workload")),
      ring_seed_((*group)["a"].NewestTopology()->ring_seed) {
  for (uint32_t i = 0; i < kBusyKeys; ++i)
    NewKey(static_cast<Kind>(i % kKindsOfValue))->padding = i < kKindsOfValue ? 0 : 3000;
}

SiteWorkload::Key* SiteWorkload::NewKey(Kind kind) {
  const std::string name = fmt::format("key{}", keys_.size());
  return &keys_.emplace_back(Key{kind >= Kind::kHash
                                     ? redis::ObjectOf(0, name)
                                     : ObjectKey{SiteGroup::kTypes.at(static_cast<size_t>(kind)), kBucket, name},
                                 kind});
}

bool SiteWorkload::Lists(const std::string& site, const Key& key) const {
  const auto topology = (*group_)[site].NewestTopology();
  if (topology == nullptr || !topology->sites.types.contains(key.name.type)) return false;
  const Sharing& sharing = topology->sites.types.at(key.name.type);
  return !sharing.listed.empty() || !sharing.removed.empty();
}

void SiteWorkload::Report(const char* property, const Key& key, std::string what) {
  if (say_) say_("VIOLATION " + ToString(key.name) + ": " + what);
  violations.push_back({property, ToString(key.name), std::move(what)});
}

// ---- Clients

void SiteWorkload::Start(const std::string& site, Duration think_max) {
  for (int client = 0; client < 3; ++client, ++running_) (*group_)[site].clients().Spawn(RunClient(site, think_max));
  (*group_)[site].clients().Spawn(WatchLag(site));
}

Async<> SiteWorkload::RunClient(std::string site, Duration think_max) {
  SimCluster& cluster = (*group_)[site];
  while (!stopped_) {
    co_await SleepUntil(cluster.clients(), cluster.client_clock(),
                        cluster.client_clock().Now() + Duration(rng_.Between(0, think_max.count())));
    // No later write of a key that is written once makes up for a lost one.
    const bool once = rng_.Chance(0.15);
    Key* const key = once ? NewKey(static_cast<Kind>(rng_.Below(kKindsOfValue))) : &keys_[rng_.Below(kBusyKeys)];
    if (!Lists(site, *key) || group_->world.now() < key->rests_until) continue;
    if (once && key->kind >= Kind::kHash && rng_.Chance(0.6)) {
      co_await AddAndExpire(site, key);
      continue;
    }
    if (expiring_ != nullptr && expiring_->expired_by != site && Lists(site, *expiring_) &&
        expiring_->additions.size() < kAdditionsMax && rng_.Chance(0.2))
      co_await Add(site, expiring_, {});
    const uint64_t choice = once ? 0 : rng_.Below(10);
    if (choice > 4 && choice < 9 && rng_.Chance(0.7)) {
      const Result<Reading> read = co_await Read(site, key);
      key->last = read.value_or(key->last);
    }
    Reading seen = choice > 4 ? key->last : Reading();
    if (choice == 9) {
      key->rests_until = group_->world.now() + Duration(rng_.Between(0, 8'000'000));
      static_cast<void>(co_await Remove(site, key, std::nullopt));
    } else if (choice == 8 && !seen.numbers.empty() &&
               (key->kind == Kind::kObject || key->kind == Kind::kSet || key->kind == Kind::kHash)) {
      if (key->kind != Kind::kObject) seen.numbers = {*seen.numbers.begin()};
      static_cast<void>(co_await Remove(site, key, seen));
    } else if (key->additions.size() < kAdditionsMax) {
      if (key->kind != Kind::kObject) seen = {};
      co_await Add(site, key, seen);
    }
  }
  --running_;
}

Async<Result<redis::Reply>> SiteWorkload::Execute(std::string site, const Key* key, redis::Command command) {
  CommandsRequest request{key->name, {std::move(command)}, 2, {}};
  const auto reply = co_await (*group_)[site].Execute(group_->AnyMember(site), std::move(request), kSiteCallMax);
  if (!reply) co_return Fail(reply.error());
  if (reply->replies.front().is_error()) co_return Fail(Errc::kInvalidArgument, reply->replies.front().text());
  co_return reply->replies.front();
}

Async<Result<SiteWorkload::Reading>> SiteWorkload::Read(std::string site, const Key* key) {
  Reading reading;
  Status done;
  if (key->kind >= Kind::kHash) {
    const redis::Command command{key->kind == Kind::kHash ? "hkeys" : "get", ""};
    const auto reply = co_await Execute(site, key, command);
    done = reply.map([&](const redis::Reply& got) {
      key->kind == Kind::kHash ? FindAdditions(got.text(), &reading.numbers)
                               : FindBits(IntegerIn<int64_t>(got.text()).value_or(0), &reading.numbers);
    });
  } else if (key->kind >= Kind::kCounter) {
    const FetchRequest request{key->name, {}};
    done = (co_await (*group_)[site].Fetch(group_->AnyMember(site), request, kSiteCallMax))
               .map([&](const FetchReply& got) {
                 reading.context = got.context;
                 const CrdtValue value = got.value.value_or(CrdtValue());
                 FindBits(value.counter, &reading.numbers);
                 for (const Bytes& element : value.elements) FindAdditions(element, &reading.numbers);
               });
  } else {
    const GetRequest request{key->name, {}};
    done = (co_await (*group_)[site].Get(group_->AnyMember(site), request, kSiteCallMax)).map([&](const GetReply& got) {
      reading.context = got.context;
      for (const std::string& value : ValuesOf(got.object)) FindAdditions(value, &reading.numbers);
    });
  }
  ++(done ? counts.reads : counts.reads_failed);
  if (std::erase_if(reading.numbers, [key](uint32_t number) { return number >= key->additions.size(); }) > 0)
    Report("P23", *key, site + " shows what no client has added");
  co_return done.map([&reading] { return reading; });
}

void SiteWorkload::BeginClearing(Key* key) {
  const bool by_clock = key->kind == Kind::kRegister || key->kind >= Kind::kHash;
  ++key->clearing;
  if (by_clock && !clocks_are_right_) key->cleared = TimePoint::max();
}

// A write that has failed may take effect at any later time. After a start, hybrid clocks are ahead for a moment.
void SiteWorkload::EndClearing(Key* key, const Status& done) {
  --key->clearing;
  key->cleared = std::max(key->cleared, done ? group_->world.now() + 2s : TimePoint::max());
}

void SiteWorkload::Conclude(const std::string& site, Key* key, const Numbers& removed, const Status& done,
                            const std::string& what) {
  ++(done ? counts.writes_ok : counts.writes_unknown);
  if (say_)
    say_(fmt::format("{} {} {} removes {}: {}", site, ToString(key->name), what, removed,
                     done ? "ok" : done.error().message));
  if (!done) return;
  for (const uint32_t number : removed) key->additions.at(number).removed_by.insert(site);
}

Async<> SiteWorkload::Add(std::string site, Key* key, Reading replaced) {
  const auto number = static_cast<uint32_t>(key->additions.size());
  for (const uint32_t seen : replaced.numbers) key->additions[seen].may_be_removed = true;
  key->additions.push_back({site, group_->world.now()});
  const bool clears = key->kind == Kind::kRegister && number > 0;
  if (clears) {
    BeginClearing(key);
    replaced.numbers = AtAllOwners(site, *key);
  }
  const Status done = co_await SendAddition(site, key, number, replaced.context);
  if (done) key->additions[number].acknowledged = group_->world.now();
  if (clears) EndClearing(key, done);
  Conclude(site, key, replaced.numbers, done, fmt::format("adds {},", number));
}

// Only the first addition is sure to be removed: a later one may begin a new life, or fall into the old one.
Async<> SiteWorkload::AddAndExpire(std::string site, Key* key) {
  key->cleared = TimePoint::max();
  co_await Add(site, key, {});
  const redis::Command expire{"pexpire", "", std::to_string(rng_.Between(1, 4000))};
  const Result<redis::Reply> reply = co_await Execute(site, key, expire);
  key->expired_by = site;
  expiring_ = key;
  const bool is_set = reply && reply->view().number == 1 && key->additions.front().acknowledged != TimePoint::max();
  Conclude(site, key, is_set && clocks_are_right_ ? Numbers{0} : Numbers(), WithoutValue(reply), "expires,");
}

Async<Status> SiteWorkload::SendAddition(std::string site, const Key* key, uint32_t number, Bytes context) {
  const std::string text = TextOfAddition(number, key->padding);
  const int64_t bit = int64_t{1} << number;
  if (key->kind >= Kind::kHash) {
    const redis::Command command = key->kind == Kind::kHash
                                       ? redis::Command{"hset", "", text, std::string(key->padding, '.')}
                                       : redis::Command{"incrby", "", std::to_string(bit)};
    co_return WithoutValue(co_await Execute(site, key, command));
  }
  if (key->kind >= Kind::kCounter) {
    const UpdateRequest request{key->name,
                                key->kind == Kind::kSet ? CrdtChange{CrdtType::kSet, 0, {text}, {}}
                                                        : CrdtChange{CrdtType::kCounter, bit, {}, {}},
                                {},
                                {}};
    co_return WithoutValue(co_await (*group_)[site].Update(group_->AnyMember(site), request, kSiteCallMax));
  }
  PutRequest request{key->name, {}, std::move(context), {}, {}};
  request.content.value = text;
  co_return WithoutValue(co_await (*group_)[site].Put(group_->AnyMember(site), request, kSiteCallMax));
}

Async<Status> SiteWorkload::Remove(std::string site, Key* key, std::optional<Reading> seen) {
  Numbers removed = AtAllOwners(site, *key);
  if (seen) {
    for (const uint32_t number : seen->numbers) key->additions[number].may_be_removed = true;
    std::erase_if(removed, [&seen](uint32_t number) { return !seen->numbers.contains(number); });
    if (key->kind != Kind::kHash) removed = seen->numbers;
  } else {
    BeginClearing(key);
  }
  const Status done = co_await SendRemoval(site, key, seen);
  if (!seen) EndClearing(key, done);
  Conclude(site, key, removed, done, seen ? "" : "is deleted,");
  co_return done;
}

Async<Status> SiteWorkload::SendRemoval(std::string site, const Key* key, std::optional<Reading> seen) {
  const std::string text = seen ? TextOfAddition(*seen->numbers.begin(), key->padding) : "";
  if (key->kind >= Kind::kHash) {
    const redis::Command command = seen ? redis::Command{"hdel", "", text} : redis::Command{"del", ""};
    co_return WithoutValue(co_await Execute(site, key, command));
  }
  const Bytes context = seen ? seen->context : "";
  if (key->kind >= Kind::kCounter) {
    const UpdateRequest request{
        key->name,
        {key->kind == Kind::kSet ? CrdtType::kSet : CrdtType::kCounter, 0, {}, std::vector(seen ? 1 : 0, text), !seen},
        context,
        {}};
    co_return WithoutValue(co_await (*group_)[site].Update(group_->AnyMember(site), request, kSiteCallMax));
  }
  DeleteRequest request{key->name, context, {}, {}};
  request.read_options.pr = QuorumValue::One();
  co_return co_await (*group_)[site].Delete(group_->AnyMember(site), request, kSiteCallMax);
}

// ---- Disks

SiteWorkload::OnDisk SiteWorkload::StoredOn(const SimDisk& disk, const Key& key, const Bytes& storage_key) {
  const SimDisk::Family &objects = disk.durable(ColumnFamily::kObjects), &hints = disk.durable(ColumnFamily::kHints),
                        &records = disk.durable(ColumnFamily::kElements);
  const Bytes position = storage_key.substr(0, kHash128Bytes);
  const auto object = objects.find(storage_key), hint = hints.lower_bound(position);
  OnDisk found{{}, object != objects.end(), hint != hints.end() && hint->first.starts_with(position)};
  if (!found.has_object) return found;
  if (key.kind == Kind::kCounter) {
    FindBits(DecodeState(object->second).map([](const CrdtState& state) { return ValueOf(state).counter; }).value_or(0),
             &found.numbers);
  } else if (key.kind == Kind::kSum) {
    FindBits(IntegerIn<int64_t>(redis::KeyState(DecodeObject(object->second).value_or(Object()), /*now=*/0).value())
                 .value_or(0),
             &found.numbers);
  } else {
    FindAdditions(object->second, &found.numbers);
  }

  for (auto record = records.lower_bound(position);
       IsHeadOfRecords(object->second) && record != records.end() && record->first.starts_with(position); ++record)
    FindAdditions(record->first, &found.numbers);
  std::erase_if(found.numbers, [&key](uint32_t number) { return number >= key.additions.size(); });
  return found;
}

std::vector<SiteWorkload::OnDisk> SiteWorkload::StoredAt(const std::string& site, const Key& key) {
  const Bytes storage_key = StorageKeyOf(key.name, ring_seed_);
  std::vector<OnDisk> disks;
  for (size_t node = 0; node < (*group_)[site].size(); ++node)
    disks.push_back(StoredOn((*group_)[site].node(node).disk(), key, storage_key));
  return disks;
}

SiteWorkload::Numbers SiteWorkload::AtAllOwners(const std::string& site, const Key& key) {
  SimCluster& cluster = (*group_)[site];
  const auto topology = cluster.NewestTopology();
  if (topology == nullptr || cluster.DisksHurt() > 0) return {};
  const PreferenceList list = WalkRing(*topology, PartitionOf(PositionOf(key.name, ring_seed_), topology->partitions),
                                       PlacedBy(topology->types.at(key.name.type)));
  const std::vector<OnDisk> disks = StoredAt(site, key);
  Numbers common;
  for (uint32_t number = 0; number < key.additions.size(); ++number) {
    const auto has = [&](NodeId owner) {
      return cluster.FindNode(owner) && disks[*cluster.FindNode(owner)].numbers.contains(number);
    };
    if (!key.additions[number].may_be_removed && std::ranges::all_of(list.owners, has)) common.insert(number);
  }
  return common;
}

void SiteWorkload::LookAtDisks() {
  for (auto& [site, cluster] : group_->sites) {
    for (uint32_t i = 0; i < kBusyKeys && cluster.DisksHurt() == 0; ++i) {
      const std::vector<OnDisk> disks = StoredAt(site, keys_[i]);
      const bool is_reaped =
          std::ranges::none_of(disks, [](const OnDisk& disk) { return disk.has_object || disk.has_hint; });
      for (uint32_t number = 0; number < keys_[i].additions.size(); ++number) {
        Addition& addition = keys_[i].additions[number];
        if (is_reaped && addition.seen_at.contains(site)) addition.reaped_at.insert(site);
        if (std::ranges::none_of(disks, [number](const OnDisk& disk) { return disk.numbers.contains(number); }))
          continue;
        addition.seen_at.insert(site);
        if (addition.reaped_at.erase(site) > 0)
          Report("P23", keys_[i], fmt::format("{} is back at {} after the key was reaped", number, site));
      }
    }
  }
}

// ---- Properties

Async<> SiteWorkload::WatchLag(std::string site) {
  SimCluster& cluster = (*group_)[site];
  for (;;) {
    co_await SleepUntil(cluster.clients(), cluster.client_clock(),
                        cluster.client_clock().Now() + Duration(rng_.Between(0, 600'000)));
    const size_t node = group_->AnyMember(site);
    const auto topology = cluster.node(node).started() ? cluster.node(node).admin().CurrentTopology() : nullptr;
    if (topology == nullptr) continue;
    const TimePoint asked = group_->world.now();
    const auto report = co_await cluster.ReportSites(node, 3s);
    for (const SiteStatus& other : report.value_or(std::vector<SiteStatus>())) {
      if (say_)
        say_(fmt::format("{} node {} to {}: lag {} us, {} gaps {}", site, node, other.name,
                         other.lag.value_or(-1us).count(), other.gaps, other.why));
      // After a start, the lag may rest on the wall clock.
      if (other.lag && (clocks_are_right_ || other.lag == 0s))
        CheckLag(site, other.name, topology->sites.TypesWith(other.name), asked - *other.lag);
    }
  }
}

void SiteWorkload::CheckLag(const std::string& from, const std::string& to, const std::set<std::string>& types,
                            TimePoint through) {
  for (Key& key : keys_) {
    for (uint32_t number = 0; number < key.additions.size() && types.contains(key.name.type); ++number) {
      Addition& addition = key.additions[number];
      if (addition.acknowledged >= through || addition.site != from || !addition.promised_to.insert(to).second ||
          key.MayLack(addition))
        continue;
      const auto copies = std::ranges::count_if(
          StoredAt(to, key), [number](const OnDisk& disk) { return disk.has_hint || disk.numbers.contains(number); });
      if (copies + (*group_)[to].DisksHurt() <= (*group_)[to].config().n_val / 2)
        Report("P24", key, fmt::format("the lag of {} promises {}, but {} has {} copies", from, number, to, copies));
    }
  }
}

void SiteWorkload::Judge() {
  const auto remains = [this](const std::string& site) { return !lost_.contains(site); };
  for (const Key& key : keys_) {
    std::set<Numbers> values;
    for (auto& [site, cluster] : group_->sites) {
      if (!Lists(site, key) && std::ranges::any_of(StoredAt(site, key), &OnDisk::has_object))
        Report("P25", key, "it is at site " + site);
      if (!remains(site) || !Lists(site, key) || key.additions.empty()) continue;
      const Result<Reading> read = group_->world.Await(cluster.clients(), Read(site, &key));
      if (!read) return Report("P15", key, site + ": " + read.error().message);
      values.insert(read->numbers);
      for (uint32_t number = 0; number < key.additions.size(); ++number) {
        const Addition& addition = key.additions[number];
        const bool is_owed =
            remains(addition.site) ? addition.acknowledged != TimePoint::max() : !addition.promised_to.empty();
        if (read->numbers.contains(number) ? std::ranges::any_of(addition.removed_by, remains)
                                           : is_owed && !key.MayLack(addition))
          Report("P23", key,
                 fmt::format("{} is {} at {}", number, read->numbers.contains(number) ? "not removed" : "lost", site));
      }
    }
    if (values.size() > 1) Report("P6", key, fmt::format("the sites show {}", values));
  }
}

void SiteWorkload::DeleteAll() {
  for (Key& key : keys_) {
    std::vector<std::string> sites;
    std::ranges::copy_if(group_->names(), std::back_inserter(sites),
                         [&](const std::string& site) { return !lost_.contains(site) && Lists(site, key); });
    if (sites.empty() || key.additions.empty()) continue;
    const std::string& site = sites[rng_.Below(sites.size())];
    const Status deleted = group_->world.Await((*group_)[site].clients(), Remove(site, &key, std::nullopt));
    if (!deleted) Report("P15", key, site + ": " + deleted.error().message);
  }
}

}  // namespace dynamo::sim
