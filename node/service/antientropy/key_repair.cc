#include "node/service/antientropy/key_repair.h"

#include <algorithm>
#include <span>
#include <utility>

#include "node/core/replication/local_state.h"
#include "node/core/values/encoded_value.h"
#include "node/service/replica/object_batches.h"

namespace dynamo {
namespace {

constexpr size_t kKeysPerFetch = 512, kRepairBytes = 512u << 10;

using FoundObject = peer::ObjectsFound::Found;

// The other requests would fail in the same way.
bool EndsRepair(const Error& error) { return error.code == Errc::kTimeout || error.code == Errc::kUnavailable; }

class KeyFetch {
 public:
  explicit KeyFetch(Comparison* comparison) : comparison_(comparison), shard_(comparison->shard) {}

  // Returns how many of the first keys it has handled. The keys outlive the call.
  Async<Result<size_t>> FetchSome(std::span<const WantedKey> keys) {
    auto get = comparison_->NewRequest<peer::ObjectsGet>();
    get.set_only_tombstones(shard_->HasFullDisk(shard_->self));
    size_t asked = 0;
    for (; asked < std::min(keys.size(), kKeysPerFetch) && get.entries().size() < kRepairBytes; ++asked)
      AppendEntry({NameIn(keys[asked].key->storage_key), keys[asked].own_digest}, get.mutable_entries());
    auto answer =
        co_await shard_->peers.Call<peer::ObjectsFound>(comparison_->peer, std::move(get), comparison_->Deadline());
    if (!answer) co_return Fail(std::move(answer.error()));
    const auto is_asked = [&answer](const FoundObject& found) { return found.place() < answer->answered(); };
    if (answer->answered() == 0 || answer->answered() > asked || !std::ranges::all_of(answer->found(), is_asked))
      co_return Fail(Errc::kInternal, "a peer has answered for other keys");
    co_await comparison_->reader.throttle->Spend(answer->ByteSizeLong());
    std::vector<SentObject> objects;
    for (FoundObject& found : *answer->mutable_found()) {
      const WantedKey& wanted = keys[found.place()];
      if (found.kind() == FoundObject::UNREADABLE) {
        OnUnreadable(*wanted.key);
      } else if (found.kind() == FoundObject::WITHHELD) {
        OnMissed(*wanted.key);
      } else if (found.kind() == FoundObject::LARGE) {
        large_.emplace_back(wanted.key, std::move(*found.mutable_object()));
      } else if (!AddsNothing(wanted, found.object())) {
        objects.push_back({wanted.key, std::move(*found.mutable_object()), answer->reap_generation()});
      }
    }
    co_return (co_await Merge(std::move(objects))).map([&answer] { return size_t{answer->answered()}; });
  }

  // The changes that a large value lacks here are mostly on their way, and it would travel whole.
  Async<Status> FetchLarge() {
    bool waited = false;
    for (const auto& [key, head] : std::exchange(large_, {})) {
      Result<bool> has = co_await HasChangesOf(key, head);
      if (has == false && !std::exchange(waited, true)) {
        co_await shard_->env.Sleep(kChangesArriveWithin);
        has = co_await HasChangesOf(key, head);
      }
      if (has == true) continue;
      if (Status fetched = co_await FetchWhole(key); !fetched) co_return fetched;
    }
    co_return Status{};
  }

 private:
  static bool AddsNothing(const WantedKey& wanted, const Bytes& object) {
    if (!wanted.own_header || wanted.own_header->merges_by_content) return false;
    const Result<ObjectHeader> header = DecodeValueHeader(object);
    return header && RelationOf(*wanted.own_header, *header) == Relation::kContained;
  }

  // An error: the two states are not both heads.
  Async<Result<bool>> HasChangesOf(KeyPtr key, Bytes head) {
    const Result<Bytes> own = head.empty() ? Bytes() : co_await shard_->store.Get(std::move(key));
    if (!own || !IsHeadOfRecords(*own)) co_return Fail(Errc::kNotFound, "no head");
    co_return DigestOf(*own) == DigestOf(head) || IsBeyond(*own, head);
  }

  Async<Status> FetchWhole(KeyPtr key) {
    const TimePoint deadline =
        shard_->DeadlineAfter(shard_->config->transfer_timeout, shard_->config->stored_bytes_max());
    auto state = co_await shard_->peers.Call<peer::ReplicaState>(
        comparison_->peer, ReplicaGetBody(*shard_, *key, /*digest_only=*/false), deadline);
    if (!state && EndsRepair(state.error())) co_return Fail(std::move(state.error()));
    if (!state) state.error().code == Errc::kCorrupt ? OnUnreadable(*key) : OnMissed(*key);
    if (!state || state->object().empty()) co_return Status{};
    co_await comparison_->reader.throttle->Spend(state->object().size());
    std::vector<SentObject> one;
    one.push_back({std::move(key), std::move(*state->mutable_object()), state->reap_generation()});
    co_return co_await Merge(std::move(one));
  }

  Async<Status> Merge(std::vector<SentObject> objects) {
    // The key may be of a bucket type that this node does not know yet.
    std::erase_if(objects, [this](const SentObject& sent) {
      const bool holds = MayHold(*shard_, shard_->self, {sent.key->partition, shard_->NOf(sent.key->key)});
      if (!holds) OnMissed(*sent.key);
      return !holds;
    });
    std::vector<KeyPtr> keys(objects.size());
    std::ranges::transform(objects, keys.begin(), &SentObject::key);
    const std::vector<Status> merged = co_await MergeInBatches(shard_, std::move(objects));
    Status all;
    for (size_t i = 0; i < keys.size(); ++i) {
      if (merged[i]) ++comparison_->found.keys_repaired;
      if (merged[i]) continue;
      OnMissed(*keys[i]);
      if (merged[i].error().code == Errc::kConflict || merged[i].error().code == Errc::kReadOnly) all = merged[i];
    }
    // The peer's reap generation is older than this node's.
    if (!all && all.error().code == Errc::kConflict) co_await AskToRaise(shard_, comparison_->peer, comparison_->range);

    co_return all || all.error().code == Errc::kConflict || comparison_->goes_on_when_full ? Status() : all;
  }

  void OnMissed(const PlacedKey& key) {
    ++comparison_->found.keys_failed;
    ++comparison_->found.keys_missed;
    comparison_->missing.Add({key.position.high, key.position.high});
  }
  void OnUnreadable(const PlacedKey& key) {
    comparison_->OnUnreadableAtPeer(LeafOf(key.position, shard_->topology().partitions),
                                    {key.position.high, key.position.high});
  }

  Comparison* comparison_;
  LocalShard* shard_;
  std::vector<std::pair<KeyPtr, Bytes>> large_;  // With the peer's head, if there is one.
};

// `counted`: for each object.
Async<Status> SendToPeer(Comparison* comparison, std::vector<SentObject> objects, std::vector<bool> counted) {
  const std::vector<Status> sent = co_await SendAll(comparison->shard, comparison->peer, std::move(objects));
  for (size_t i = 0; i < sent.size(); ++i) {
    if (!sent[i] && EndsRepair(sent[i].error())) co_return sent[i];
    if (!sent[i]) ++comparison->found.keys_failed;
    if (!sent[i] && sent[i].error().code == Errc::kReadOnly) comparison->peer_is_full = true;
    if (sent[i] && !counted[i]) ++comparison->found.keys_repaired;
  }
  co_return Status{};
}

}  // namespace

void Comparison::OnUnreadableAtPeer(LeafIndex leaf, Span span) {
  ++found.keys_failed;
  found.unreadable.insert(leaf);
  missing.Add(span);
}

Async<Status> FetchKeys(Comparison* comparison, std::vector<WantedKey> keys) {
  KeyFetch fetch(comparison);
  for (std::span<const WantedKey> left = keys; !left.empty();) {
    const Result<size_t> handled = co_await fetch.FetchSome(left);
    if (!handled) co_return Fail(handled.error());
    left = left.subspan(*handled);
    if (Status large = co_await fetch.FetchLarge(); !large) co_return large;
  }
  co_return Status{};
}

Async<Status> SendKeys(Comparison* comparison, std::vector<OfferedKey> keys) {
  LocalShard* const shard = comparison->shard;
  for (auto next = keys.begin(); next != keys.end();) {
    std::vector<SentObject> objects;
    std::vector<bool> counted;
    size_t bytes = 0;
    for (; next != keys.end() && bytes < kRepairBytes; ++next) {
      const ReapGeneration reap_generation = shard->generations.Of(next->key->partition);
      Result<Bytes> own = Fail(Errc::kReadOnly, "the peer's disk is full");
      if (!comparison->peer_is_full) own = co_await shard->replica.Read(next->key);
      if (own && (own->empty() || ShortDigest(DigestOf(*own)) == next->their_digest)) continue;
      if (!own || !DecodeValueHeader(*own)) {
        ++comparison->found.keys_failed;
        continue;
      }
      bytes += own->size();
      objects.push_back({next->key, *std::move(own), reap_generation});
      counted.push_back(next->counted);
    }
    co_await comparison->reader.throttle->Spend(bytes);
    if (Status sent = co_await SendToPeer(comparison, std::move(objects), std::move(counted)); !sent) co_return sent;
  }
  co_return Status{};
}

Async<Result<peer::ObjectsFound>> FindObjects(LocalShard* shard, peer::ObjectsGet get) {
  const Result<std::vector<JournalEntry>> entries = ReadEntries(get.entries());
  std::vector<Bytes> keys;
  for (size_t i = 0; entries && i < std::min(entries->size(), kKeysPerFetch); ++i) {
    const Result<KeyPtr> key = PlaceName((*entries)[i].name, shard->topology());
    if (!key || (*key)->partition != get.range().partition() || (!keys.empty() && (*key)->storage_key <= keys.back()))
      break;
    keys.push_back((*key)->storage_key);
  }
  if (keys.empty() || keys.size() != entries->size())
    co_return Fail(Errc::kInvalidArgument, "fetch: the keys are too many, or do not ascend within the partition");
  peer::ObjectsFound answer;
  answer.set_reap_generation(shard->generations.Of(get.range().partition()));
  for (auto& stored : co_await shard->objects.GetMany(std::move(keys), kRepairBytes)) {
    if (!stored && stored.error().code != Errc::kCorrupt) co_return Fail(std::move(stored.error()));
    const uint32_t place = answer.answered();
    answer.set_answered(place + 1);
    if (stored && (!*stored || ShortDigest(DigestOf(**stored)) == (*entries)[place].digest)) continue;
    FoundObject* const found = answer.add_found();
    found->set_place(place);
    if (!stored || !DecodeValueHeader(**stored)) {
      found->set_kind(FoundObject::UNREADABLE);
      const Error damaged = stored ? Error{Errc::kCorrupt, "the object fails its checksum"} : stored.error();
      shard->store.OnReadFailed(**PlaceName((*entries)[place].name, shard->topology()), damaged);
      continue;
    }
    if (get.only_tombstones() && HasValue(**stored)) {
      found->set_kind(FoundObject::WITHHELD);
      continue;
    }
    const bool is_head = IsHeadOfRecords(**stored), is_small = (*stored)->size() <= kRepairBytes;
    found->set_kind(is_small && !is_head ? FoundObject::OBJECT : FoundObject::LARGE);
    if (is_small || is_head) found->set_object(std::move(**stored));
  }
  co_return answer;
}

}  // namespace dynamo
