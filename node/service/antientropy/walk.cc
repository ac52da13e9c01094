#include "node/service/antientropy/walk.h"

#include <algorithm>
#include <map>
#include <utility>

namespace dynamo {
namespace {

constexpr size_t kKeysPerSlice = 1u << 16, kKeysPerSliceLeaf = 32, kKeysPerListing = 2048;

Span SpanOfPartition(const ShardContext& shard, PartitionId partition) {
  return SpanOfLeaves(partition, shard.topology().partitions);
}

auto MalformedWalk() { return Fail(Errc::kInternal, "a peer's answer to a walk is malformed"); }

// `root`: nullopt to get the entries.
Async<Result<peer::WalkStep>> AskWalk(Comparison* comparison, Span span, std::optional<uint64_t> root) {
  auto get = comparison->NewRequest<peer::WalkGet>();
  get.set_first(span.first);
  get.set_last(span.last);
  get.mutable_excluded()->Add(comparison->excluded.begin(), comparison->excluded.end());
  if (root) get.set_root(*root);
  get.set_awaited(comparison->urgency == Urgency::kAwaited);
  auto step =
      co_await comparison->shard->peers.Call<peer::WalkStep>(comparison->peer, std::move(get), comparison->Deadline());
  if (!step) co_return step;
  if (!span.Contains({step->last(), step->last()}) ||
      !std::ranges::all_of(step->unreadable(), [](LeafIndex leaf) { return leaf < kTreeLeaves; }))
    co_return MalformedWalk();
  co_return step;
}

void NoteUnreadable(Comparison* comparison, const peer::WalkStep& step) {
  for (const LeafIndex leaf : step.unreadable()) {
    const Span span = SpanOfLeaves(comparison->range.partition, comparison->shard->topology().partitions, leaf, leaf);
    comparison->missing.Add(span);
    if (comparison->found.unreadable.contains(leaf)) continue;
    ++comparison->found.leaves_differing;
    comparison->OnUnreadableAtPeer(leaf, span);
  }
}

struct ComparedSlice {
  uint64_t last = 0;
  std::vector<Span> differing = {};  // Neighbouring leaves are one span.
  std::vector<LeafIndex> unreadable_here = {};
};

Async<Result<ComparedSlice>> CompareSlice(Comparison* comparison, Span span) {
  SliceWanted wanted{span, comparison->excluded, /*with_entries=*/false, kKeysPerSlice,
                     comparison->shard->config->anti_entropy_bytes_max};
  const Result<Slice> own = co_await ReadSlice(comparison->reader, std::move(wanted));
  if (!own) co_return Fail(own.error());
  span.last = own->last;
  const Result<peer::WalkStep> theirs = co_await AskWalk(comparison, span, own->SumOf(span));
  if (!theirs) co_return Fail(theirs.error());
  const auto& lasts = theirs->leaf_lasts();
  if (lasts.size() != theirs->leaf_hashes_size() || (lasts.empty() ? span.last : *lasts.rbegin()) != theirs->last() ||
      std::ranges::adjacent_find(lasts, std::greater_equal<>()) != lasts.end() ||
      (!lasts.empty() && lasts[0] < span.first))
    co_return MalformedWalk();
  NoteUnreadable(comparison, *theirs);
  ComparedSlice compared{theirs->last(), {}, own->unreadable};
  comparison->found.leaves_differing += own->unreadable.size();
  for (int i = 0; i < lasts.size(); ++i) {
    const Span leaf{i == 0 ? span.first : lasts[i - 1] + 1, lasts[i]};
    if (own->SumOf(leaf) == theirs->leaf_hashes(i)) continue;
    ++comparison->found.leaves_differing;
    if (compared.differing.empty() || compared.differing.back().last + 1 != leaf.first)
      compared.differing.push_back(leaf);
    compared.differing.back().last = leaf.last;
  }
  co_return compared;
}

// The digests of a key at both owners; nullopt: the owner lacks it.
struct ListedKey {
  KeyPtr key;
  std::optional<uint64_t> own, theirs;
};
using ListedKeys = std::map<Bytes, ListedKey>;

// Leaves out the entries beyond the span. False: malformed.
bool AddListing(const Topology& topology, std::string_view listing, Span span,
                std::optional<uint64_t> ListedKey::* side, ListedKeys* keys) {
  const Result<std::vector<JournalEntry>> entries = ReadEntries(listing);
  if (!entries) return false;
  for (const JournalEntry& entry : *entries) {
    const Result<KeyPtr> key = PlaceName(entry.name, topology);
    if (!key || !span.Contains({(*key)->position.high, (*key)->position.high})) continue;
    ListedKey& listed = (*keys)[(*key)->storage_key];
    listed.key = *key;
    listed.*side = entry.digest;
  }
  return true;
}

Async<Status> RepairListed(Comparison* comparison, ListedKeys keys) {
  std::vector<WantedKey> wanted;
  std::vector<OfferedKey> offered;
  for (const auto& [storage_key, listed] : keys) {
    const bool is_damaged_here = listed.own == JournalEntry::kNoDigest;
    if (listed.own == listed.theirs && !is_damaged_here) continue;
    if (listed.theirs) wanted.push_back({listed.key, listed.own.value_or(JournalEntry::kNoDigest)});
    // An owner repairs a damaged object itself, from all other owners.
    const LeafIndex leaf = LeafOf(listed.key->position, comparison->shard->topology().partitions);
    if (is_damaged_here && !listed.theirs) ++comparison->found.keys_failed;
    if (!listed.own || is_damaged_here || listed.theirs == JournalEntry::kNoDigest ||
        (!listed.theirs && comparison->found.unreadable.contains(leaf)))
      continue;
    offered.push_back({listed.key, listed.theirs.value_or(JournalEntry::kNoDigest), listed.theirs.has_value()});
  }
  if (Status fetched = co_await FetchKeys(comparison, std::move(wanted)); !fetched) co_return fetched;
  co_return co_await SendKeys(comparison, std::move(offered));
}

Async<Status> RepairSpan(Comparison* comparison, Span span) {
  for (;;) {
    const Result<peer::WalkStep> theirs = co_await AskWalk(comparison, span, std::nullopt);
    if (!theirs) co_return Fail(theirs.error());
    NoteUnreadable(comparison, *theirs);
    SliceWanted wanted{
        {span.first, theirs->last()}, comparison->excluded, /*with_entries=*/true, 2 * kKeysPerListing, UINT64_MAX};
    const Result<Slice> own = co_await ReadSlice(comparison->reader, std::move(wanted));
    if (!own) co_return Fail(own.error());
    const Topology& topology = comparison->shard->topology();
    ListedKeys keys;
    if (!AddListing(topology, own->entries, {span.first, own->last}, &ListedKey::own, &keys) ||
        !AddListing(topology, theirs->entries(), {span.first, own->last}, &ListedKey::theirs, &keys))
      co_return MalformedWalk();
    if (Status repaired = co_await RepairListed(comparison, std::move(keys)); !repaired) co_return repaired;
    if (own->last == span.last) co_return Status{};
    span.first = own->last + 1;
  }
}

void AddLeaves(const Slice& slice, peer::WalkStep* step) {
  uint64_t sum = 0;
  size_t keys = 0;
  for (auto item = slice.items.begin(); item != slice.items.end(); ++item) {
    sum += item->fingerprint;
    const auto next = std::next(item);
    if (++keys < kKeysPerSliceLeaf || next == slice.items.end() || next->point == item->point) continue;
    step->add_leaf_lasts(item->point);
    step->add_leaf_hashes(std::exchange(sum, 0));
    keys = 0;
  }
  step->add_leaf_lasts(slice.last);
  step->add_leaf_hashes(sum);
}

}  // namespace

Async<Result<uint64_t>> WalkSlice(Comparison* comparison, Span span) {
  const Result<ComparedSlice> compared = co_await CompareSlice(comparison, span);
  if (!compared) co_return Fail(compared.error());
  for (const Span differing : compared->differing) {
    if (Status repaired = co_await RepairSpan(comparison, differing); !repaired)
      co_return Fail(std::move(repaired.error()));
  }
  co_return compared->last;
}

Async<Status> WalkPartition(Comparison* comparison, std::function<bool()> wanted) {
  for (Span left = SpanOfPartition(*comparison->shard, comparison->range.partition);;) {
    if (wanted && !wanted()) co_return Fail(Errc::kUnavailable, "the walk was interrupted");
    const Result<uint64_t> last = co_await WalkSlice(comparison, left);
    if (!last) co_return Fail(last.error());
    if (*last == left.last) co_return Status{};
    left.first = *last + 1;
  }
}

Async<Result<std::vector<LeafIndex>>> FindDifferingLeaves(Comparison* comparison) {
  const uint32_t partitions = comparison->shard->topology().partitions;
  std::set<LeafIndex> leaves;
  for (Span left = SpanOfPartition(*comparison->shard, comparison->range.partition);;) {
    const Result<ComparedSlice> compared = co_await CompareSlice(comparison, left);
    if (!compared) co_return Fail(compared.error());
    for (const Span span : compared->differing) {
      for (LeafIndex leaf = LeafOf({span.first, 0}, partitions); leaf <= LeafOf({span.last, 0}, partitions); ++leaf)
        leaves.insert(leaf);
    }
    leaves.insert(compared->unreadable_here.begin(), compared->unreadable_here.end());
    if (compared->last == left.last) break;
    left.first = compared->last + 1;
  }
  leaves.insert(comparison->found.unreadable.begin(), comparison->found.unreadable.end());
  co_return std::vector(leaves.begin(), leaves.end());
}

Async<Result<peer::WalkStep>> AnswerWalk(SliceReader reader, peer::WalkGet get) {
  const ShardContext& shard = *reader.shard;
  const Span span{get.first(), get.last()};
  if (span.first > span.last || !SpanOfPartition(shard, get.range().partition()).Contains(span))
    co_return Fail(Errc::kInvalidArgument, "walk: the span is not within the partition");
  // The span is a slice of the asking node, which should fit although this node has somewhat more.
  SliceWanted wanted{span,
                     {get.excluded().begin(), get.excluded().end()},
                     /*with_entries=*/!get.has_root(),
                     get.has_root() ? 2 * kKeysPerSlice : kKeysPerListing,
                     2 * shard.config->anti_entropy_bytes_max,
                     shard.Now() + shard.config->anti_entropy_timeout / 4};
  Result<Slice> slice = co_await ReadSlice(std::move(reader), std::move(wanted));
  if (!slice) co_return Fail(std::move(slice.error()));
  peer::WalkStep step;
  step.set_last(slice->last);
  step.set_entries(std::move(slice->entries));
  step.mutable_unreadable()->Add(slice->unreadable.begin(), slice->unreadable.end());
  if (get.has_root() && (slice->last != span.last || slice->SumOf(span) != get.root())) AddLeaves(*slice, &step);
  co_return step;
}

}  // namespace dynamo
