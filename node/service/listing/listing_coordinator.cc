#include "node/service/listing/listing_coordinator.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "node/env/async/task_group.h"
#include "node/protocol/names_messages.h"
#include "node/service/records/key_properties.h"

namespace dynamo {
namespace {

// A thousand names as strings, and the messages that bring them.
constexpr size_t kMemoryOfAPageBytes = 256u << 10;

// Nodes sort buckets with their length before them.
Bytes SortedName(const std::string& name, bool buckets) {
  if (!buckets || name.empty()) return name;
  Bytes sorted;
  ByteWriter(&sorted).String(name);
  return sorted;
}

std::string PlainName(Bytes sorted, bool buckets) {
  return buckets ? std::string(ByteReader(sorted).String()) : std::move(sorted);
}

NamePage PlainPage(NamesPage page, bool buckets) {
  NamePage plain;
  plain.names.reserve(page.names.size());
  for (Bytes& name : page.names) plain.names.push_back(PlainName(std::move(name), buckets));
  plain.more = page.through.has_value();
  if (page.through) plain.through = PlainName(std::move(*page.through), buckets);
  return plain;
}

}  // namespace

// Of one page.
struct ListingCoordinator::Progress {
  std::string after;
  TimePoint deadline;
  CoverageRound round;
  std::vector<NamesPage> pages = {};

  // Why partitions have no answer.
  bool other_owners = false;  // By the topology of a node that was asked.
  bool incomplete = false;    // Their names are still being collected.
  std::string failure = {};
  bool consistent = false;  // An owner may then be silent because it waits for a majority.
};

ListingCoordinator::ListingCoordinator(LocalShard* shard, NamesServer* own) : shard_(shard), own_(own) {}

CoveragePlan ListingCoordinator::NextNodes(const std::string& type, CoverageRound* round) const {
  const uint32_t n = shard_->NOf({type, {}, {}});
  const auto owners_up = [&](PartitionId partition) {
    std::vector<NodeId> owners = shard_->OwnersOf(partition, n);
    std::erase_if(owners, [&](NodeId node) { return !shard_->IsUp(node); });
    // A full disk keeps the names of keys that were deleted since. A majority has each name that a majority has stored.
    std::vector<NodeId> with_space = owners;
    std::erase_if(with_space, [&](NodeId node) { return shard_->HasFullDisk(node); });
    return 2 * with_space.size() > n ? with_space : owners;
  };
  return round->Next(owners_up);
}

Async<std::vector<Result<peer::NamesPage>>> ListingCoordinator::Ask(const CoveragePlan& plan, peer::NamesGet get,
                                                                    TimePoint deadline) const {
  get.set_epoch(shard_->epoch());
  std::vector<Async<Result<peer::NamesPage>>> calls;
  for (const auto& [node, partitions] : plan) {
    get.set_partitions(EncodePartitions(partitions));
    calls.push_back(node == shard_->self ? own_->Read(get) : shard_->peers.Call<peer::NamesPage>(node, get, deadline));
  }
  return AwaitAll(shard_->env.scope, std::move(calls));
}

void ListingCoordinator::OnAnswer(NodeId node, const std::vector<PartitionId>& asked,
                                  const Result<peer::NamesPage>& answer, Progress* progress) const {
  const Topology& topology = shard_->topology();
  Result<NamesPage> page = answer ? PageOf(*answer, progress->after) : Fail(answer.error());
  const auto refused = page ? DecodePartitions(answer->refused(), topology.partitions) : Fail(page.error());
  if (refused) {
    progress->round.OnAnswer(node, asked, *refused);
    progress->pages.push_back(std::move(*page));
    if (answer->incomplete() > 0) progress->round.OnIncomplete(node);
    progress->incomplete |= answer->incomplete() > 0;
    progress->other_owners |= refused->size() > answer->incomplete();
    return;
  }
  progress->round.OnFailure(node);
  const Member* member = topology.Find(node);
  const std::string name = member == nullptr ? ToString(node) : member->name;
  progress->failure = "; " + name + ": " + refused.error().message;
}

Async<bool> ListingCoordinator::CatchUp() {
  const TopologyVersion before = shard_->topology().version;
  if (shard_->catch_up) static_cast<void>(co_await shard_->catch_up());
  co_return shard_->topology().version != before;
}

Error ListingCoordinator::WhyNotDone(const Progress& progress) const {
  if (shard_->Now() >= progress.deadline) {
    return {Errc::kTimeout, "not all names were read in time" + progress.failure};
  }
  const std::string partitions =
      fmt::format("{} of {} partitions", progress.round.uncovered(), shard_->topology().partitions);
  if (progress.incomplete) {
    return {Errc::kUnavailable, "the names in " + partitions + " are still being collected: try again later"};
  }
  return {Errc::kUnavailable,
          fmt::format("no {} of {} answers{}", progress.consistent ? "majority of the owners" : "owner", partitions,
                      progress.failure)};
}

Async<Result<NamePage>> ListingCoordinator::List(ListRequest request, TimePoint deadline) {
  const ObjectKey type{request.type, {}, {}};
  co_await shard_->FetchTopologyIfTypeUnknown(type);
  if (!shard_->HasType(request.type)) co_return Fail(shard_->WhyNoType(request.type));
  const Result<MemoryQuota::Share> room = co_await shard_->memory.answers.Await(kMemoryOfAPageBytes, deadline);
  if (!room) co_return Fail(Errc::kOverloaded, "overload: too many listings at once; try again later");
  const bool buckets = request.bucket.empty();
  peer::NamesGet get;
  get.set_type(request.type);
  get.set_bucket(request.bucket);
  get.set_after(SortedName(request.after, buckets));
  Progress progress{get.after(), deadline, CoverageRound(shard_->topology().partitions)};
  const BucketType* const listed = shard_->TypeOf(type);
  progress.consistent = listed != nullptr && listed->consistent();
  for (;;) {
    // All owners that are up: an acknowledged name may be on one of them only, until hints are delivered.
    const CoveragePlan plan = NextNodes(request.type, &progress.round);
    if (plan.empty() && progress.round.uncovered() == 0) break;
    const TimePoint now = shard_->Now();
    if (now >= deadline) co_return Fail(WhyNotDone(progress));
    if (plan.empty()) {
      // A node that has refused may know of owners that this one does not.
      if (!std::exchange(progress.other_owners, false) || !co_await CatchUp()) co_return Fail(WhyNotDone(progress));
      progress.round.OnTopology();
      continue;
    }
    // Half of the time that is left: if a node does not answer, others can be asked.
    const auto answers = co_await Ask(plan, get, now + (deadline - now) / 2);
    auto answer = answers.begin();
    for (const auto& [node, partitions] : plan) OnAnswer(node, partitions, *answer++, &progress);
  }
  NamePage page = PlainPage(JoinPages(std::move(progress.pages)), buckets);
  const uint32_t n = shard_->NOf(type);
  // Any majority has all writes of a consistent type.
  const auto is_full = [&](NodeId node) { return !progress.consistent && shard_->HasFullDisk(node); };
  const bool may_hint = !WritesReachAnOwner(*shard_, request.type, request.bucket) &&
                        !std::ranges::all_of(shard_->topology().MemberIds(), is_full);
  page.no_majority = progress.round.LacksMajority([&](PartitionId partition) { return shard_->OwnersOf(partition, n); },
                                                  [&](NodeId node) { return shard_->IsUp(node); }, is_full, may_hint);
  co_return page;
}

}  // namespace dynamo
