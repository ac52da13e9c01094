#include "node/service/sites/sender.h"

#include "common/base/check.h"
#include "common/base/text.h"
#include "node/core/values/encoded_value.h"
#include "node/core/values/key_text.h"
#include "node/protocol/frame.h"

namespace dynamo {
namespace {

constexpr size_t kSentAloneBytesMin = 4u << 20;

constexpr Duration kBatchWait = std::chrono::milliseconds(5), kSendAgainAfter = std::chrono::milliseconds(250);
constexpr size_t kSiteBatchBytes = 1u << 20, kWindowBytes = 4u << 20, kBytesOfAnEntry = 512;
constexpr uint8_t kRefusalsPerPatchMax = 3, kRefusalsMax = kRefusalsPerPatchMax + 3;

// False: the whole state has to go instead.
bool AddDeltas(const std::list<SiteQueue::Delta>& deltas, peer::SiteObject* object) {
  std::vector<std::string_view> messages;
  for (const SiteQueue::Delta& delta : deltas) messages.emplace_back(*delta.message);
  if (MergeMethodOf(messages.front()) != MergeMethod::kAsPatch) {
    for (const std::string_view message : messages) object->add_parts(Bytes(message));
    return true;
  }
  CombinedPatch combined = CombinePatches(messages);
  object->add_parts(std::move(combined.patch));
  return combined.count == messages.size();
}

}  // namespace

peer::SiteObject StampedForSite(const LocalShard& shard, const PlacedKey& key, const std::string& site) {
  const SiteProof proof = shard.generations.ProofOf(key.partition, site);
  peer::SiteObject object;
  object.set_type(key.key.type);
  object.set_bucket(key.key.bucket);
  object.set_key(key.key.key);
  object.set_proved(proof.proved);
  object.set_needed(proof.needed);
  return object;
}

Async<Result<peer::SiteObject>> ReadForSite(LocalShard* shard, KeyPtr key, std::string site) {
  peer::SiteObject object = StampedForSite(*shard, *key, site);
  std::optional<Result<Bytes>> state = shard->replica.TryRead(*key);
  if (!state) state = co_await shard->replica.Read(key);
  if (!*state) co_return Fail(state->error().code, ToString(key->key) + ": " + state->error().message);
  if (!shard->IsOwner(shard->self, *key)) co_return Fail(Errc::kNotOwner, "the key has moved to other owners");
  if ((*state)->size() > kFrameBytesMax - kWindowBytes)
    co_return Fail(Errc::kTooLarge,
                   ToString(key->key) + " is too large for a message: resolve its siblings, or delete it");
  if (!(*state)->empty()) object.add_parts(**std::move(state));
  co_return object;
}

SiteSender::SiteSender(LocalShard* shard, SiteLinks* links, std::string site)
    : shard_(shard),
      links_(links),
      site_(std::move(site)),
      sent_(shard->env.metrics->counter("dynamo_site_sent_objects_total",
                                        "Objects and changes that another site has answered for.", {{"site", site_}})),
      overflows_(shard->env.metrics->counter("dynamo_site_queue_overflows_total",
                                             "Queues for another site that were left to comparisons.",
                                             {{"site", site_}})) {}

void SiteSender::Add(const PlacedKey& key, SiteQueue::Entry entry) {
  DYNAMO_CHECK(site_ != shard_->sites().name);  // Rule 1.
  // While the link is down, the comparison that is due anyway brings this write, too.
  if (const SharedRange range{key.partition, key.key.type};
      failing_ && queue_.has_ready() && gaps_.open().contains(range))
    return OpenGap(range, entry.since);
  queue_.Add(std::move(entry));
  if (queue_.bytes() > shard_->config->site_queue_bytes_max / shard_->env.link->count()) {
    overflows_.Add();
    DropQueue();
  }
  Wake();
}

void SiteSender::OpenGap(const SharedRange& range, TimePoint since) {
  const Sharing* sharing = shard_->sites().SharingOf(range.type);
  if (sharing != nullptr && sharing->listed.contains(site_))
    gaps_.Open(range, {since, shard_->Now(), since != kNoneMissing});
}

void SiteSender::OpenGap(const SiteQueue::Entry& entry) {
  const KeyPtr key = *PlaceStorageKey(entry.storage_key, shard_->topology());
  OpenGap({key->partition, key->key.type}, entry.since);
}

void SiteSender::OpenAllGaps(TimePoint since) {
  for (const std::string& type : shard_->sites().TypesWith(site_)) OpenGapsOf(type, since);
}

void SiteSender::OpenGapsOf(const std::string& type, TimePoint since) {
  for (SharedRange range{0, type}; range.partition < shard_->topology().partitions; ++range.partition) {
    if (shard_->ShardOf(range.partition) != shard_->env.link->self()) continue;
    // Each owner asks for the precaution, because it gets its cursor that way.
    if (since != kNoneMissing || PreferenceListOf(*shard_, range).Owns(shard_->self)) OpenGap(range, since);
  }
}

void SiteSender::OutdateDeltas(const KeyRange& range, const std::function<bool(const Bytes&)>& is_chosen) {
  queue_.OutdateDeltas(range, is_chosen);
  Wake();
}

void SiteSender::DropQueue() {
  for (const SiteQueue::Entry& dropped : queue_.Clear()) OpenGap(dropped);
}

void SiteSender::OnFailure(const Error& error) {
  error_ = error.message;
  error_at_ = shard_->Now();
  failures_.Failed(shard_->env.log, error_at_, fmt::format("site={} error={}", site_, Quoted(error_)));
}

std::string SiteSender::RecentError() const {
  return Oldest() <= error_at_ && shard_->Now() - shard_->config->site_timeout < error_at_ ? error_ : "";
}

bool SiteSender::MaySend() const { return queue_.has_ready() && bytes_on_the_way_ < (failing_ ? 1 : kWindowBytes); }

void SiteSender::Wake() {
  if (MaySend()) job_.Wake(failing_ ? kSendAgainAfter : kBatchWait);
}

Async<Result<Duration>> SiteSender::SendBatch() {
  if (!MaySend()) co_return Job::kUntilWoken;
  Batch batch = co_await Fill();
  const bool was_full = batch.bytes >= kSiteBatchBytes;
  // An empty batch finds out whether the site answers again.
  if (!batch.entries.empty() || failing_) {
    batch.bytes += kBytesOfAnEntry;
    bytes_on_the_way_ += batch.bytes;
    shard_->env.scope->Spawn(Send(std::move(batch)));
    co_await shard_->env.scope->Yield();
  }
  if (!MaySend()) co_return Job::kUntilWoken;
  if (failing_) co_return kSendAgainAfter;
  co_return was_full ? Job::kNoPause : kBatchWait;
}

Async<SiteSender::Batch> SiteSender::Fill() {
  Batch batch;
  while (batch.bytes < kSiteBatchBytes && !failing_) {
    std::optional<SiteQueue::Entry> entry = queue_.Take();
    if (!entry) break;
    batch.bytes += kBytesOfAnEntry;
    Result<peer::SiteObject> object = co_await ObjectOf(&*entry);
    if (!object) {
      OpenGap(*entry);
      queue_.Finish(*entry);
      continue;
    }
    batch.bytes += object->ByteSizeLong();
    *batch.put.add_objects() = *std::move(object);
    batch.entries.push_back(*std::move(entry));
  }
  co_return batch;
}

Async<Result<peer::SiteObject>> SiteSender::ObjectOf(SiteQueue::Entry* entry) {
  const KeyPtr key = *PlaceStorageKey(entry->storage_key, shard_->topology());
  if (Status flows = CheckFlows(*shard_, key->key.type, site_); !flows) co_return Fail(std::move(flows.error()));
  if (entry->may_be_unwritten) {
    if (const Result<KeyLocks::Guard> written = co_await shard_->store.Lock(key); !written)
      co_return Fail(written.error());
  }
  if (!entry->deltas.empty() && !queue_.IsOutdated(*entry) && shard_->IsOwner(shard_->self, *key)) {
    peer::SiteObject changes = StampedForSite(*shard_, *key, site_);
    if (AddDeltas(entry->deltas, &changes)) co_return changes;
  }
  entry->deltas.clear();
  Result<peer::SiteObject> object = co_await ReadForSite(shard_, key, site_);
  if (!object) co_return object;
  if (object->parts().empty()) co_return Fail(Errc::kNotFound, "the key was reaped or lost");
  if (const Bytes& state = object->parts(0); state.size() > MemoryQuota::kSmallBytes || BecomesPatchableHead(state))
    queue_.OnLargeState(*entry, DecodeValueHeader(state).value_or(ObjectHeader()).vclock);
  co_return object;
}

Async<Result<peer::SiteLacks>> SiteSender::Put(SiteLinks::Lane lane, peer::SitePut put) {
  for (const peer::SiteObject& object : put.objects()) {
    if (Status flows = CheckFlows(*shard_, object.type(), site_); !flows) co_return Fail(std::move(flows.error()));
  }
  const auto count = static_cast<uint32_t>(put.objects_size());
  // A large object ends a batch. It goes alone, since the other site may have too little memory for it.
  if (count > 1 && put.objects().rbegin()->ByteSizeLong() > kSentAloneBytesMin) {
    peer::SitePut last;
    last.mutable_objects()->AddAllocated(put.mutable_objects()->ReleaseLast());
    Result<peer::SiteLacks> lacks = co_await Put(lane, std::move(put));
    if (!lacks) co_return lacks;
    Result<peer::SiteLacks> of_last = co_await Put(lane, std::move(last));
    if (!of_last) co_return of_last;
    if (!of_last->places().empty()) of_last->set_places(0, count - 1);
    lacks->MergeFrom(*of_last);
    co_return lacks;
  }
  const std::string alone =
      count == 1 ? ToString(ObjectKey{put.objects(0).type(), put.objects(0).bucket(), put.objects(0).key()}) : "";
  auto lacks = co_await Expect<peer::SiteLacks>(links_->Ask(site_, lane, AsRequest(std::move(put))));
  if (lacks) sent_.Add(count);
  if (lacks || lacks.error().code != Errc::kTooLarge || count != 1) co_return lacks;
  peer::SiteLacks refused;
  refused.add_places(0);
  refused.set_why(alone + ": " + lacks.error().message);
  co_return refused;
}

Async<> SiteSender::Send(Batch batch) {
  const Result<peer::SiteLacks> lacks = co_await Put(SiteLinks::Lane::kWrites, std::move(batch.put));
  const bool is_removed = shard_->sites().TypesWith(site_).empty();
  failing_ = !lacks && !is_removed;
  failing_ ? OnFailure(lacks.error()) : failures_.Worked(shard_->env.log);
  std::set<size_t> refused;
  if (lacks) refused.insert(lacks->places().begin(), lacks->places().end());
  for (size_t i = 0; i < batch.entries.size(); ++i) {
    SiteQueue::Entry& entry = batch.entries[i];
    if (!lacks) {
      queue_.PutBack(std::move(entry));
    } else if (refused.contains(i)) {
      OnRefused(std::move(entry), lacks->owners_down());
    } else {
      queue_.Finish(entry);
    }
  }
  if (is_removed) DropQueue();
  bytes_on_the_way_ -= batch.bytes;
  Wake();
}

// Keys that the site keeps refusing must not hold up the others.
void SiteSender::OnRefused(SiteQueue::Entry entry, bool owners_down) {
  if (++entry.refusals > kRefusalsMax) {
    OpenGap(entry);
    return queue_.Finish(entry);
  }
  // A patch gets further tries, because each round of reaping refuses whatever it meets on the way.
  if (entry.refusals > kRefusalsPerPatchMax && !owners_down && !entry.deltas.empty() &&
      MergeMethodOf(*entry.deltas.front().message) == MergeMethod::kAsPatch)
    entry.deltas.clear();
  queue_.PutBack(std::move(entry));
}

}  // namespace dynamo
