#include "node/service/sites/comparison.h"

#include <fmt/ranges.h>

#include "node/core/values/encoded_value.h"
#include "node/core/values/key_text.h"
#include "node/service/antientropy/key_repair.h"
#include "node/service/base/range_scan.h"
#include "node/service/base/sorted_reads.h"

namespace dynamo {
namespace {

constexpr size_t kComparedKeysAtOnce = 2048, kComparedBytesAtOnce = 512u << 10;
// For a message, with the values that its receivers read.
constexpr size_t kOfferedBytesAtOnce = 16u << 20, kNameWeight = 32;
constexpr int kAttemptsForRefused = 2;

// Takes the keys that it has read from the front of `keys`. A damaged object comes as an empty value.
Async<Result<std::vector<KeyValue>>> ReadNextOf(LocalShard* shard, std::span<const Bytes>* keys) {
  const std::span<const Bytes> asked = keys->first(std::min(keys->size(), kComparedKeysAtOnce));
  auto values = co_await ReadSome(shard->objects.many(), std::vector(asked.begin(), asked.end()),
                                  shard->config->background_page_bytes);
  if (!values) co_return Fail(std::move(values.error()));
  std::vector<KeyValue> page;
  for (size_t i = 0; i < values->size(); ++i) {
    ReadValue& value = (*values)[i];
    if (!value || *value) page.push_back({asked[i], value ? std::move(**value) : Bytes()});
  }
  *keys = keys->subspan(values->size());
  co_return page;
}

}  // namespace

Async<Status> SiteComparison::Run() {
  const std::vector<NodeId> owners = PreferenceListOf(*shard_, range_).owners;
  const uint64_t change = shard_->topology().change_since;
  Status done = CheckOwnsShared(*shard_, range_);
  if (done) done = co_await Gather();
  if (done) done = co_await SendDifferences();
  // A cancelled change can take the partition away and bring it back.
  if (owners != PreferenceListOf(*shard_, range_).owners || shard_->topology().change_since > change)
    co_return Fail(Errc::kNotOwner, "members have changed during a comparison");
  if (done && readable_) parts_.cursors->OnCompared(sender_->site(), range_, std::move(start_));
  co_return done ? readable_ : done;
}

// A write is on a majority of N disks. Each silent member, and each owner with a waiting hint, hides at most one of
// them.
Async<Status> SiteComparison::Gather() {
  const std::vector<NodeId> members = shard_->topology().MemberIds(), owners = PreferenceListOf(*shard_, range_).owners;
  const size_t copies = MajorityAmong(owners.size());
  peer::HintedGet get;
  get.mutable_range()->set_partition(range_.partition);
  const auto answers = co_await AskMembers(shard_, members, AsRequest(get), shard_->ReplicaDeadline());
  std::set<NodeId> hiding;
  for (size_t i = 0; i < members.size(); ++i) {
    if (!answers[i]) {
      hiding.insert(members[i]);
      continue;
    }
    for (const uint64_t owner : answers[i]->hinted().owners()) hiding.insert(NodeId{owner});
  }
  for (const NodeId owner : owners) {
    if (owner == shard_->self || hiding.contains(owner) || hiding.size() >= copies) continue;
    if (!co_await parts_.anti_entropy->FetchAllOf(ReplicasOf(*shard_, range_), owner)) hiding.insert(owner);
  }
  if (hiding.size() < copies) co_return Status{};
  std::set<std::string> names;
  for (const Member& member : shard_->topology().members) {
    if (hiding.contains(member.id)) names.insert(member.name);
  }
  co_return Fail(Errc::kUnavailable, fmt::format("comparisons wait for members that are down or have hints to get: {}",
                                                 fmt::join(names, ", ")));
}

Async<Status> SiteComparison::SendDifferences() {
  start_ = co_await parts_.cursors->Begin(sender_->site(), range_, awaited_);
  Result<bool> offered = false;
  if (start_.from) offered = co_await OfferJournal(start_.from->position, start_.reached.position);
  if (!offered) co_return Fail(offered.error());
  Status done;
  if (!*offered) {
    start_.from.reset();
    done = co_await OfferDifferingLeaves();
  }
  if (done) done = co_await SendOffer();
  if (done) done = co_await SendObjects();
  for (int attempt = 0; attempt < kAttemptsForRefused; ++attempt) {
    const std::vector<KeyPtr> again = std::exchange(refused_, {});
    for (size_t i = 0; done && i < again.size(); ++i) done = co_await ReadAndAdd(again[i]);
    if (done) done = co_await SendObjects();
  }
  co_return !done || refused_.empty() ? done : Fail(Errc::kUnavailable, refusal_);
}

Async<Result<bool>> SiteComparison::OfferJournal(JournalPosition from, JournalPosition to) {
  while (from != to) {
    const auto chunks = co_await shard_->journal.ReadChunks(range_.partition, &from, to.time);
    if (!chunks || chunks->empty()) co_return chunks.map([](const auto&) { return false; });
    std::set<Bytes> keys;
    for (const Bytes& chunk : *chunks) {
      const Result<std::vector<JournalEntry>> entries = ReadEntries(DecodeChunk(chunk)->entries);
      if (!entries) co_return false;
      for (const JournalEntry& entry : *entries) {
        if (TypeOfName(entry.name) != range_.type) continue;
        if (const Result<KeyPtr> key = PlaceName(entry.name, shard_->topology())) keys.insert((*key)->storage_key);
      }
    }
    if (Status done = co_await OfferKeys({keys.begin(), keys.end()}); !done) co_return Fail(std::move(done.error()));
  }
  co_return true;
}

Async<Status> SiteComparison::OfferKeys(std::vector<Bytes> keys) {
  for (std::span<const Bytes> left = keys; !left.empty();) {
    if (Status taken = co_await TakePage(ReadNextOf(shard_, &left), nullptr); !taken) co_return taken;
  }
  co_return co_await SendOffer();
}

Async<Status> SiteComparison::OfferDifferingLeaves() {
  const SharedLeaves ours = co_await parts_.trees->Leaves(range_, awaited_);
  if (RootOf(ours) == kEmptyLeaf) co_return Status{};
  peer::SiteTreeGet get;
  get.mutable_range()->set_partition(range_.partition);
  get.set_type(range_.type);
  get.set_root(RootOf(ours));
  get.set_awaited(awaited_);
  const auto tree =
      co_await Expect<peer::SiteTree>(parts_.links->Ask(sender_->site(), SiteLinks::Lane::kBulk, AsRequest(get)));
  if (!tree) co_return Fail(tree.error());
  if (tree->leaves().empty()) co_return Status{};
  SharedLeaves theirs(tree->leaves().begin(), tree->leaves().end());
  theirs.resize(kTreeLeaves, kUnknownLeaf);

  const auto differs = [&](LeafIndex leaf) {
    return ours[leaf] == kUnknownLeaf || (ours[leaf] != kEmptyLeaf && ours[leaf] != theirs[leaf]);
  };
  Status done;
  for (LeafIndex first = 0, end = 0; done && first < kTreeLeaves; first = ++end) {
    while (end < kTreeLeaves && differs(end)) ++end;
    if (end > first) done = co_await ScanLeaves(first, end - 1, &theirs);
  }
  co_return done;
}

Async<Status> SiteComparison::ScanLeaves(LeafIndex first, LeafIndex last, const SharedLeaves* theirs) {
  const uint32_t partitions = shard_->topology().partitions;
  RangeScan scan(shard_->env.storage, ColumnFamily::kObjects, partitions,
                 LeafKeyRange(range_.partition, partitions, first, last));
  while (!scan.at_end()) {
    const Status taken =
        co_await TakePage(scan.Next(kComparedKeysAtOnce, shard_->config->background_page_bytes), theirs);
    if (!taken) co_return taken;
  }
  if (scan.unreadable() > 0)
    readable_ = Fail(Errc::kCorrupt,
                     fmt::format("{} cannot read a part of partition {}", shard_->config->self.name, range_.partition));
  co_return Status{};
}

Async<Status> SiteComparison::TakePage(Async<Result<std::vector<KeyValue>>> read, const SharedLeaves* theirs) {
  Result<KeyLocks::Guard> turn = co_await parts_.trees->AwaitTurnToRead();
  if (!turn) co_return Fail(turn.error());
  const SiteProof stamp = shard_->generations.ProofOf(range_.partition, sender_->site());
  auto page = co_await std::move(read);
  if (!page) co_return Fail(page.error());
  if (Status owns = CheckOwnsShared(*shard_, range_); !owns) co_return owns;
  // A large value keeps the turn until it is sent.
  if (BytesOf(*page) <= shard_->config->background_page_bytes + kComparedBytesAtOnce) turn->Release();
  co_await parts_.trees->throttle(awaited_).Spend(BytesOf(*page));
  for (KeyValue& stored : *page) {
    const bool is_missing =
        theirs != nullptr && (*theirs)[LeafOfStorageKey(stored.key, shard_->topology().partitions)] == kEmptyLeaf;
    if (Status taken = co_await Take(std::move(stored), is_missing, stamp); !taken) co_return taken;
  }
  co_return Status{};
}

Async<Status> SiteComparison::Take(KeyValue stored, bool is_missing, SiteProof stamp) {
  const Result<KeyPtr> placed = PlaceStorageKey(std::move(stored.key), shard_->topology());
  if (!placed || (*placed)->key.type != range_.type) co_return Status{};
  const KeyPtr& key = *placed;
  const std::optional<uint64_t> fingerprint = FingerprintOf(key->storage_key, stored.value);
  if (!fingerprint) {
    parts_.anti_entropy->OnCorrupt(key->storage_key);
    readable_ = Fail(Errc::kCorrupt, ToString(key->key) + " is damaged at " + shard_->config->self.name);
    co_return Status{};
  }
  if (is_missing) {
    if (IsHeadOfRecords(stored.value) || stored.value.size() > kOfferedBytesAtOnce) {
      Bytes().swap(stored.value);
      co_return co_await ReadAndAdd(key);
    }
    peer::SiteObject object = StampedForSite(*shard_, *key, sender_->site());
    object.set_proved(stamp.proved);
    object.add_parts(std::move(stored.value));
    co_return co_await Add(key, std::move(object));
  }
  peer::SiteOffer::Key* offered = offer_.add_keys();
  offered->set_bucket(key->key.bucket);
  offered->set_key(key->key.key);
  offered->set_digest(*fingerprint);
  if (IsHeadOfRecords(stored.value)) offered->set_head(stored.value);
  offered_.push_back(key);
  offer_bytes_ += kNameWeight * key->storage_key.size() + stored.value.size();
  if (offered_.size() < kComparedKeysAtOnce && offer_bytes_ < kOfferedBytesAtOnce) co_return Status{};
  co_return co_await SendOffer();
}

// The changes that a large value lacks there are mostly on their way.
Async<Status> SiteComparison::SendOffer() {
  const Status done = co_await OfferOnce(/*again=*/true);
  if (!done || offered_.empty()) co_return done;
  co_await shard_->env.Sleep(kChangesArriveWithin);
  co_return co_await OfferOnce(/*again=*/false);
}

Async<Status> SiteComparison::OfferOnce(bool again) {
  Status done = CheckFlows(*shard_, range_.type, sender_->site());
  if (!done || offered_.empty()) co_return done;
  offer_.mutable_range()->set_partition(range_.partition);
  offer_.set_type(range_.type);
  offer_bytes_ = 0;
  const std::vector<KeyPtr> keys = std::exchange(offered_, {});
  const peer::Request request = AsRequest(std::exchange(offer_, {}));
  const auto lacks =
      co_await Expect<peer::SiteLacks>(parts_.links->Ask(sender_->site(), SiteLinks::Lane::kBulk, request));
  if (!lacks) co_return Fail(lacks.error());
  for (const uint32_t place : lacks->places()) {
    if (!done || place >= keys.size()) break;
    if (const peer::SiteOffer::Key& offered = request.site_offer().keys(static_cast<int>(place));
        again && !offered.head().empty()) {
      *offer_.add_keys() = offered;
      offered_.push_back(keys[place]);
    } else {
      done = co_await ReadAndAdd(keys[place]);
    }
  }
  co_return done;
}

Async<Status> SiteComparison::ReadAndAdd(KeyPtr key) {
  Result<peer::SiteObject> object = co_await ReadForSite(shard_, key, sender_->site());
  if (!object) readable_ = Fail(object.error());
  if (!object || object->parts().empty()) co_return Status{};
  co_return co_await Add(std::move(key), *std::move(object));
}

Async<Status> SiteComparison::Add(KeyPtr key, peer::SiteObject object) {
  put_bytes_ += object.ByteSizeLong();
  *put_.add_objects() = std::move(object);
  in_put_.push_back(std::move(key));
  if (in_put_.size() < kComparedKeysAtOnce && put_bytes_ < kComparedBytesAtOnce) co_return Status{};
  co_return co_await SendObjects();
}

Async<Status> SiteComparison::SendObjects() {
  if (in_put_.empty()) co_return Status{};
  const std::vector<KeyPtr> keys = std::exchange(in_put_, {});
  peer::SitePut put = std::exchange(put_, {});
  put_bytes_ = 0;
  const Result<peer::SiteLacks> lacks = co_await sender_->Put(SiteLinks::Lane::kBulk, std::move(put));
  if (!lacks) co_return Fail(lacks.error());
  for (const uint32_t place : lacks->places()) {
    if (place < keys.size()) refused_.push_back(keys[place]);
    refusal_ = fmt::format("site {} refuses objects: {}", sender_->site(), lacks->why());
  }
  co_return lacks->owners_down() || refused_.size() > kComparedKeysAtOnce ? Fail(Errc::kUnavailable, refusal_)
                                                                          : Status();
}

}  // namespace dynamo
