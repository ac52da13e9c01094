#include "node/service/listing/names_server.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "node/env/async/shard_call.h"
#include "node/env/async/task_group.h"
#include "node/protocol/names_messages.h"
#include "node/service/base/range_scan.h"
#include "node/service/base/sorted_reads.h"
#include "node/service/records/key_properties.h"

namespace dynamo {
namespace {

constexpr size_t kNamesPageBytes = 64u << 10;
// Of buckets. Each takes a read of its own, unless it is small.
constexpr Duration kReadingMax{20'000};
constexpr size_t kReadsPerPage = 32;
// Of the objects that are read for a page of keys.
constexpr size_t kLookedAtBytesMax = 8u << 20;
// Large objects may follow many small ones.
constexpr size_t kLookedAtInARowMax = 16;
// How often a page is read if the topology changes meanwhile.
constexpr int kPageAttempts = 5;
// For a topology that the asking node has. It brings this one up to date.
constexpr Duration kTopologyWait{500'000};

// `entry`: of the key index, without the prefix and the type. Returns the bucket with its length.
Bytes BucketOf(std::string_view entry) {
  ByteReader in(entry);
  in.String();
  return Bytes(entry.substr(0, entry.size() - in.remaining()));
}

// The node that has asked waits for half of a request's time. A page of keys gives way twice within it.
Async<> GiveWay(ShardContext& shard, size_t bytes) {
  return shard.background_admission.Spend(bytes, Urgency::kScheduled, shard.config->request_timeout / 10);
}

}  // namespace

struct NamesServer::Asked {
  peer::NamesGet get;
  std::vector<PartitionId> partitions;
};

// What a shard says about its partitions.
struct NamesServer::Holding {
  TopologyVersion topology;
  std::vector<PartitionId> refused;
  uint32_t incomplete = 0;
};

// Tells whether a name is of an object in some partitions.
class NamesServer::InPartitions {
 public:
  InPartitions(const Topology& topology, size_t prefix_bytes)
      : ring_seed_(topology.ring_seed), prefix_bytes_(prefix_bytes), partitions_(topology.partitions) {}

  void Set(PartitionId partition, bool in) { partitions_[partition] = in; }
  // `entry`: of the key index.
  bool Has(std::string_view entry) const {
    const Hash128 position = PositionOfName(entry.substr(prefix_bytes_), ring_seed_);
    return partitions_[PartitionOf(position, static_cast<uint32_t>(partitions_.size()))];
  }

 private:
  uint64_t ring_seed_;
  size_t prefix_bytes_;
  std::vector<bool> partitions_;
};

NamesServer::NamesServer(LocalShard* shard, PeerHandlers* handlers, OfShard of_shard, AwaitMerges await_merges)
    : shard_(shard), of_shard_(std::move(of_shard)), await_merges_(std::move(await_merges)) {
  handlers->Add(this, &NamesServer::OnGet);
}

void NamesServer::OnGet(NodeId /*from*/, peer::NamesGet get, PeerReply<peer::NamesPage> reply) {
  shard_->env.scope->Spawn(ReplyWith(std::move(reply), Read(std::move(get))));
}

Async<Result<peer::NamesPage>> NamesServer::Read(peer::NamesGet get) {
  static_cast<void>(co_await shard_->WaitForEpoch(get.epoch(), shard_->Now() + kTopologyWait));
  auto partitions = DecodePartitions(get.partitions(), shard_->topology().partitions);
  if (!partitions) co_return Fail(std::move(partitions.error()));
  const auto asked = std::make_shared<const Asked>(Asked{std::move(get), std::move(*partitions)});
  for (int attempt = 0; attempt < kPageAttempts; ++attempt) {
    const Result<std::vector<Holding>> before = co_await AskShards(asked, /*before_reading=*/true);
    if (!before) co_return Fail(before.error());
    peer::NamesPage answer;
    std::vector<PartitionId> refused;
    InPartitions answered(shard_->topology(), shard_->key_index.prefix().size());
    for (const PartitionId partition : asked->partitions) answered.Set(partition, true);
    for (const Holding& holding : *before) {
      for (const PartitionId partition : holding.refused) answered.Set(partition, false);
      refused.insert(refused.end(), holding.refused.begin(), holding.refused.end());
      answer.set_incomplete(answer.incomplete() + holding.incomplete);
    }
    answer.set_refused(EncodePartitions(refused));
    if (refused.size() == asked->partitions.size()) co_return answer;
    Result<NamesPage> page = asked->get.bucket().empty() ? co_await ReadBuckets(asked, std::move(answered))
                                                         : co_await ReadKeys(asked, std::move(answered));
    if (!page) co_return Fail(std::move(page.error()));
    const Result<std::vector<Holding>> after = co_await AskShards(asked, /*before_reading=*/false);
    if (!after) co_return Fail(after.error());
    // Otherwise a shard may have removed objects of a partition that it owned before, or owns again.
    if (std::ranges::equal(*before, *after, {}, &Holding::topology, &Holding::topology)) {
      ToProto(std::move(*page), &answer);
      co_return answer;
    }
  }
  co_return Fail(Errc::kUnavailable, "the topology changed whenever a page of names was read");
}

Async<Result<std::vector<NamesServer::Holding>>> NamesServer::AskShards(std::shared_ptr<const Asked> asked,
                                                                        bool before_reading) {
  const ShardContext& here = *shard_;
  // A consistent type may have to find new leaders first.
  const BucketType* type = here.TypeOf({asked->get.type(), {}, {}});
  const TimePoint deadline =
      type != nullptr && type->consistent() ? here.Now() + here.config->request_timeout : here.ReplicaDeadline();
  std::vector<Async<Result<Holding>>> calls;
  for (ShardIndex index = 0; index < here.env.link->count(); ++index) {
    NamesServer* there = of_shard_(index);
    ShardWork<Result<Holding>> work = [=] { return LookAt(there, asked, before_reading); };
    calls.push_back(CallShard<Result<Holding>>(here.env, there->shard_->env, index, deadline, std::move(work)));
  }
  std::vector<Holding> holdings;
  std::vector<Result<Holding>> answers = co_await AwaitAll(here.env.scope, std::move(calls));
  for (Result<Holding>& holding : answers) {
    if (!holding) co_return Fail(std::move(holding.error()));
    holdings.push_back(std::move(*holding));
  }
  co_return holdings;
}

Async<Result<NamesServer::Holding>> NamesServer::LookAt(NamesServer* here, std::shared_ptr<const Asked> asked,
                                                        bool before_reading) {
  ShardContext& shard = *here->shard_;
  if (!shard.serving) co_return Fail(shard.WhyNotServing());
  if (before_reading) {
    if (Status merged = co_await here->await_merges_(asked->get.type()); !merged)
      co_return Fail(std::move(merged.error()));
  }
  const BucketType* type = shard.TypeOf({asked->get.type(), {}, {}});
  Holding holding{shard.topology().version, {}, 0};
  for (const PartitionId partition : asked->partitions) {
    if (shard.ShardOf(partition) != shard.env.link->self()) continue;
    const bool owned = type != nullptr && shard.PreferenceListOf(partition, PlacedBy(*type)).Owns(shard.self);
    const bool has_all = here->shard_->key_index.complete(partition) && !here->shard_->lost_objects.MayBeIn(partition);
    if (owned && has_all) continue;
    holding.refused.push_back(partition);
    if (owned) ++holding.incomplete;
  }
  co_return holding;
}

// ---- The key index: the prefix, then type and bucket with their lengths, then the key

Async<Result<std::vector<KeyValue>>> NamesServer::Scan(Bytes begin, Bytes end, size_t max_names, bool gives_way) {
  const ShardEnv& env = shard_->env;
  auto entries =
      co_await env.storage->Scan(ColumnFamily::kNames, std::move(begin), std::move(end), max_names, kNamesPageBytes);
  if (entries && gives_way) co_await GiveWay(*shard_, BytesOf(*entries));
  co_return entries;
}

Async<Result<NamesPage>> NamesServer::ReadKeys(std::shared_ptr<const Asked> asked, InPartitions answered) {
  const peer::NamesGet& get = asked->get;
  const size_t names_max = shard_->config->listing_page_names;
  Bytes bucket = shard_->key_index.prefix();
  ByteWriter writer(&bucket);
  writer.String(get.type());
  writer.String(get.bucket());
  // The first page is a request of a client like any other. A long listing gives way to the others.
  const auto entries = co_await Scan(bucket + get.after() + '\0', EndOfPrefix(bucket), names_max, !get.after().empty());
  if (!entries) co_return Fail(entries.error());
  NamesPage page;
  for (const KeyValue& entry : *entries) {
    if (answered.Has(entry.key)) page.names.push_back(entry.key.substr(bucket.size()));
  }
  if (IsFull(*entries, names_max, kNamesPageBytes)) page.through = entries->back().key.substr(bucket.size());
  const ObjectKey in{get.type(), get.bucket(), {}};
  if (!MayHideValue(*shard_, in)) co_return page;
  co_return co_await WithoutHidden(in, std::move(page), !get.after().empty());
}

// Ends the page early if its objects are large. Each read takes as many as all before it, which tell how large they
// are, up to a limit.
Async<Result<NamesPage>> NamesServer::WithoutHidden(ObjectKey bucket, NamesPage page, bool gives_way) {
  NamesPage shown{{}, std::move(page.through)};
  const std::span<const Bytes> names = page.names;
  size_t done = 0, bytes = 0;
  while (done < names.size() && bytes < kLookedAtBytesMax) {
    const auto next =
        names.subspan(done, std::min(names.size() - done, std::clamp<size_t>(done, 1, kLookedAtInARowMax)));
    const Result<size_t> read = co_await AddShown(bucket, next, &shown.names);
    if (!read) co_return Fail(read.error());
    done += next.size();
    bytes += *read;
  }
  if (done < names.size()) shown.through = names[done - 1];
  std::ranges::sort(shown.names);
  if (gives_way) co_await GiveWay(*shard_, bytes);
  co_return shown;
}

Async<Result<size_t>> NamesServer::AddShown(ObjectKey bucket, std::span<const Bytes> names, std::vector<Bytes>* shown) {
  std::vector<std::pair<Bytes, const Bytes*>> objects;  // Storage keys with their names.
  for (const Bytes& name : names) {
    bucket.key = name;
    objects.emplace_back(StorageKeyOf(bucket, shard_->topology().ring_seed), &name);
  }
  std::ranges::sort(objects, {}, &std::pair<Bytes, const Bytes*>::first);
  std::vector<Bytes> keys;
  keys.reserve(objects.size());
  for (auto& object : objects) keys.push_back(std::move(object.first));
  size_t bytes = 0;
  const auto look = [&](size_t index, const Result<std::optional<Bytes>>& stored) {
    bucket.key = *objects[index].second;
    if (stored && *stored) bytes += (*stored)->size();
    // A damaged object may have a value.
    if (!stored || (*stored && ShowsValue(*shard_, bucket, **stored))) shown->push_back(bucket.key);
  };
  const auto turn =
      co_await shard_->memory.disk.Await(kLookedAtBytesMax, shard_->Now() + shard_->config->request_timeout);
  if (!turn) co_return Fail(turn.error());
  const Status read =
      co_await ReadSorted(shard_->objects.many(), std::move(keys), shard_->config->background_page_bytes, look);
  if (!read) co_return Fail(read.error());
  co_return bytes;
}

// `entry`: of the key index, without the prefix.
Async<Result<bool>> NamesServer::IsShown(Bytes entry) {
  const Result<ObjectKey> key = ParseStorageKey(Bytes(kHash128Bytes, '\0') + entry);
  if (!key || !MayHideValue(*shard_, *key)) co_return true;
  std::vector<Bytes> shown;
  const Result<size_t> read = co_await AddShown(*key, {&key->key, 1}, &shown);
  if (!read) co_return Fail(read.error());
  co_return !shown.empty();
}

// Reads of each bucket only as many names as it takes to find one in these partitions.
Async<Result<NamesPage>> NamesServer::ReadBuckets(std::shared_ptr<const Asked> asked, InPartitions answered) {
  const peer::NamesGet& get = asked->get;
  const size_t names_max = shard_->config->listing_page_names;
  const size_t step = std::max<size_t>(1, names_max / kReadsPerPage);
  const TimePoint enough = shard_->Now() + kReadingMax;
  Bytes type = shard_->key_index.prefix();
  ByteWriter(&type).String(get.type());
  Bytes begin = get.after().empty() ? type : EndOfPrefix(type + get.after());
  NamesPage page;
  size_t bytes = 0;
  while (true) {
    const auto entries = co_await Scan(begin, EndOfPrefix(type), step, !get.after().empty());
    if (!entries) co_return Fail(entries.error());
    for (const KeyValue& entry : *entries) {
      Bytes bucket = BucketOf(std::string_view(entry.key).substr(type.size()));
      if ((!page.names.empty() && page.names.back() == bucket) || !answered.Has(entry.key)) continue;
      const Result<bool> shown = co_await IsShown(entry.key.substr(shard_->key_index.prefix().size()));
      if (!shown) co_return Fail(shown.error());
      if (!*shown) continue;
      bytes += bucket.size();
      page.names.push_back(std::move(bucket));
    }
    if (!IsFull(*entries, step, kNamesPageBytes)) co_return page;
    const Bytes& last = entries->back().key;
    const bool found =
        !page.names.empty() && last.compare(type.size(), page.names.back().size(), page.names.back()) == 0;
    begin = found ? EndOfPrefix(type + page.names.back()) : last + '\0';
    // A page ends with a bucket that was found, so that the next one need not know about the keys of a bucket.
    if (found && (page.names.size() >= names_max || bytes >= kNamesPageBytes || shard_->Now() >= enough)) {
      page.through = page.names.back();
      co_return page;
    }
  }
}

}  // namespace dynamo
