#include "node/service/backup/earlier_hints.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

namespace dynamo {
namespace {

constexpr Duration kHintsWait = std::chrono::minutes(5);
constexpr Duration kAskEvery = std::chrono::seconds(1);  // How many hints there are.

// The fewest nodes that store a write to one of the job's bucket types with the default quorum.
size_t FewestCopiesOf(const BackupJob& job, const Topology& topology) {
  size_t fewest = topology.MemberIds().size();
  for (const auto& [name, type] : topology.types) {
    if (job.Covers(name) && !type.deleted()) fewest = std::min<size_t>(fewest, type.n_val / 2 + 1);
  }
  return fewest;
}

}  // namespace

Async<bool> EarlierHints::AwaitDelivery(BackupProgressPtr progress) {
  ShardContext& shard = *node_->shard;
  const TimePoint give_up = shard.Now() + kHintsWait;
  const size_t copies = FewestCopiesOf(progress->job, shard.topology());
  for (;;) {
    // Before the first report, too: nodes count their hints a moment later.
    co_await shard.env.Sleep(kAskEvery);
    const bool delivered = co_await AreDelivered();
    const std::set<std::string> absent = Absent(progress->job);
    if ((delivered && absent.size() < copies) || progress->cancelled) co_return true;
    if (shard.Now() >= give_up) co_return false;
    progress->error =
        delivered ? fmt::format("members are down, or have no space for their hints: {}", fmt::join(absent, ", "))
                  : "hints for nodes that were down are being delivered";
  }
}

Async<bool> EarlierHints::AreDelivered() {
  bool delivered = true;
  for (const MemberReport& report : co_await node_->reports()) delivered &= HasDelivered(report);
  co_return delivered;
}

std::set<NodeId> EarlierHints::Owners() const {
  std::set<NodeId> all;
  for (const auto& [holder, owners] : owners_) all.insert(owners.begin(), owners.end());
  return all;
}

std::set<std::string> EarlierHints::Absent(const BackupJob& job) const {
  const ShardContext& shard = *node_->shard;
  const std::set<NodeId> owners = job.kind == BackupJob::Kind::kRestore ? Owners() : std::set<NodeId>();
  std::set<std::string> names;
  for (const NodeId member : shard.topology().MemberIds()) {
    if (!shard.IsUp(member) || owners.contains(member)) names.insert(MemberNameOf(shard, member));
  }
  return names;
}

// Once a member has reported at any time that it has no hints for an owner, all earlier ones are delivered.
bool EarlierHints::HasDelivered(const MemberReport& report) {
  const ShardContext& shard = *node_->shard;
  const auto takes_hints = [&shard](NodeId node) { return shard.TakesWrites(node) && !shard.HasFullDisk(node); };
  if (report.answered) {
    std::set<NodeId> owners;
    for (const HintCount& count : report.hints) {
      if (count.hints > 0) owners.insert(count.owner);
    }
    std::set<NodeId>& before = owners_.try_emplace(report.node, owners).first->second;
    std::erase_if(before, [&owners](NodeId owner) { return !owners.contains(owner); });
  }
  const auto left = owners_.find(report.node);
  return left == owners_.end() ? !shard.IsUp(report.node) : std::ranges::none_of(left->second, takes_hints);
}

}  // namespace dynamo
