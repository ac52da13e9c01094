// Faults of disks. Those that damage data have a budget of disks.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <iterator>
#include <utility>

#include "node/service/membership/volume_check.h"
#include "tests/sim/cluster/chaos.h"
#include "tests/sim/names.h"

namespace dynamo::sim {
namespace {

constexpr Duration kRestoreAfterMax{20'000'000};
constexpr int64_t kReserveMax = 20'000;

Bytes MetaOf(const SimDisk& disk, const Bytes& key) {
  const SimDisk::Family& meta = disk.durable(ColumnFamily::kMeta);
  const auto found = meta.find(key);
  return found == meta.end() ? Bytes() : found->second;
}

// Each other member has a mark on stable storage that the disk of this node lacks.
bool AllMembersCanProveLoss(SimCluster& cluster, size_t index) {
  const SimDisk& disk = cluster.node(index).disk();
  std::optional<VolumeHistory> history = VolumeHistory::Decode(MetaOf(disk, kVolumeHistoryKey));
  if (!history || !cluster.IsMember(index)) return false;
  history->BeginRun(history->MarkAt(0).boot + 1, /*run=*/0, disk.position());
  const Bytes key = Bytes(kVolumeMarkPrefix) + ToString(cluster.IdOf(index));
  for (size_t other = 0; other < cluster.size(); ++other) {
    if (other == index || !cluster.IsMember(other)) continue;
    if (!history->Lacks(DecodeVolumeMark(MetaOf(cluster.node(other).disk(), key)))) return false;
  }
  return true;
}

}  // namespace

void Chaos::ReadErrors() {
  const size_t index = rng_.Below(cluster_->size());
  SimDisk& disk = cluster_->node(index).disk();
  const Duration length = Length(plan_.disk_max);
  const double rate = rng_.Chance(0.3) ? 1.0 : plan_.read_error_rate;
  Say(fmt::format("disk of node {} fails {:.0f} % of reads for {} ms", index, rate * 100, length.count() / 1000));
  disk.SetReadErrors(rate);
  EndAfter(FaultKind::kReadError, index, length, [&disk] { disk.SetReadErrors(0); });
}

void Chaos::SyncError() {
  const auto index = DrawRunning();
  if (!index) return;
  Say(fmt::format("the next sync of node {} fails", *index));
  cluster_->node(*index).disk().FailNextSync(true);
}

void Chaos::FillDisk() {
  const size_t index = rng_.Below(cluster_->size());
  SimDisk& disk = cluster_->node(index).disk();
  const Duration length = Length(plan_.disk_max);
  Say(fmt::format("disk of node {} full for {} ms", index, length.count() / 1000));
  disk.SetFull(true);
  ++cluster_->faults()[FaultKind::kDiskFull];
  EndAfter(FaultKind::kDiskFull, index, length, [&disk] { disk.SetFull(false); });
}

void Chaos::SlowDisk() {
  const size_t index = rng_.Below(cluster_->size());
  SimDisk& disk = cluster_->node(index).disk();
  const int64_t factor = rng_.Between(2, plan_.disk_slowness_max);
  const Duration length = Length(plan_.disk_max);
  Say(fmt::format("disk of node {} {} times slower for {} ms", index, factor, length.count() / 1000));
  disk.SetSlowness(factor);
  ++cluster_->faults()[FaultKind::kSlowDisk];
  EndAfter(FaultKind::kSlowDisk, index, length, [&disk] { disk.SetSlowness(1); });
}

void Chaos::StallDisk() {
  const size_t index = rng_.Below(cluster_->size());
  SimDisk& disk = cluster_->node(index).disk();
  const Duration length = Length(plan_.disk_max);
  Say(fmt::format("disk of node {} stalled for {} ms", index, length.count() / 1000));
  disk.SetStalled(true);
  ++cluster_->faults()[FaultKind::kStalledDisk];
  EndAfter(FaultKind::kStalledDisk, index, length, [&disk] { disk.SetStalled(false); });
}

void Chaos::FlipBit() {
  const auto index = DrawDiskToHurt();
  if (!index || !cluster_->node(*index).disk().SpoilOne()) return;
  Say(fmt::format("bit flip on the disk of node {}", *index));
  ++cluster_->faults()[FaultKind::kBitFlip];
}

void Chaos::Rot() {
  size_t index = rng_.Below(cluster_->size());
  for (size_t tries = 0; tries < cluster_->size() && !MayHurt(index); ++tries) index = (index + 1) % cluster_->size();
  if (!MayHurt(index)) return;
  SimDisk& disk = cluster_->node(index).disk();
  ColumnFamily family = rng_.Chance(0.2) ? ColumnFamily::kHints : ColumnFamily::kObjects;
  // Without anti-entropy a set that has lost elements is not repaired.
  const bool repairs = cluster_->config().service.anti_entropy_interval > Duration(0);
  if (repairs && !disk.durable(ColumnFamily::kElements).empty() && rng_.Chance(0.3)) family = ColumnFamily::kElements;
  const SimDisk::Family& names = disk.durable(ColumnFamily::kNames);
  const auto [first_copy, end_of_copies] = RangeOfCopies(disk);
  const SimDisk::Family copies(names.lower_bound(first_copy), names.lower_bound(end_of_copies));
  if (repairs && !copies.empty() && rng_.Chance(0.4)) family = ColumnFamily::kNames;
  const SimDisk::Family& stored = family == ColumnFamily::kNames ? copies : disk.durable(family);
  if (stored.empty()) return;
  const uint64_t first = rng_.Below(stored.size());
  const uint64_t last = first + rng_.Below(std::min(stored.size() - first, 1 + stored.size() / 4));
  const Bytes begin = std::next(stored.begin(), static_cast<ptrdiff_t>(first))->first;
  const Bytes end = std::next(stored.begin(), static_cast<ptrdiff_t>(last))->first + '\0';
  constexpr std::array<const char*, kColumnFamilies> kWhat{"objects", "hints", "", "elements", "copies"};
  Say(fmt::format("{} of {} {} are in a rotten block on the disk of node {}", last - first + 1, stored.size(),
                  kWhat.at(std::to_underlying(family)), index));
  disk.Rot(family, begin, end);
  ++cluster_->faults()[FaultKind::kRot];
}

// On one disk, or on all: then only deletes succeed.
void Chaos::LeaveLittleSpace() {
  const bool all = rng_.Chance(0.3);
  const size_t victim = rng_.Below(cluster_->size());
  const Duration length = Length(plan_.disk_max);
  const auto tombstone_bytes = static_cast<uint64_t>(rng_.Between(0, kReserveMax));
  Say(fmt::format("little space on {} for {} ms", all ? "all disks" : fmt::format("the disk of node {}", victim),
                  length.count() / 1000));
  ++cluster_->faults()[FaultKind::kLittleSpace];
  for (size_t index = 0; index < cluster_->size(); ++index) {
    if (!all && index != victim) continue;
    SimDisk& disk = cluster_->node(index).disk();
    disk.SetLittleSpace(tombstone_bytes);
    EndAfter(FaultKind::kLittleSpace, index, length, [&disk] { disk.SetLittleSpace(std::nullopt); });
  }
}

void Chaos::Wipe() {
  const auto index = DrawDiskToHurt();
  if (!index) return;
  const Duration down = Length(plan_.crash_max);
  Say(fmt::format("wipe of the disk of node {}, back in {} ms", *index, down.count() / 1000));
  WipeNow(*index);
  StartAfter(down, *index);
}

void Chaos::WipeNow(size_t index) {
  SimNode& node = cluster_->node(index);
  if (node.running()) node.Crash();
  node.disk().Wipe();
  ++cluster_->faults()[FaultKind::kWipe];
}

// The disk goes back to the snapshot some time after that was taken. The node may have restarted in between.
void Chaos::RollBack() {
  const auto index = DrawDiskToHurt();
  if (!index) return;
  SimNode& node = cluster_->node(*index);
  const Duration restore = Length(kRestoreAfterMax), down = Length(plan_.crash_max);
  Say(fmt::format("snapshot of the disk of node {}", *index));
  node.disk().TakeSnapshot();
  if (rng_.Chance(0.5)) RestartAgain(*index, {restore / 4, restore / 4});
  const bool cuts_log = rng_.Chance(0.3);
  After(restore, [this, &node, index = *index, down, cuts_log] {
    if (!node.disk().has_snapshot() || !MayHurt(index)) return;
    if (node.running()) node.Crash();
    node.disk().RestoreSnapshot();
    const bool is_witnessed = AllMembersCanProveLoss(*cluster_, index);
    const bool is_cut = cuts_log || (!is_witnessed && plan_.losses_are_evident);
    if (is_witnessed) node.disk().SetLossIsEvident();
    if (is_cut) node.disk().NoticeLostLog();
    Say(fmt::format("{} on the disk of node {}, back in {} ms",
                    is_cut ? "log cut at the snapshot" : "snapshot restored", index, down.count() / 1000));
    ++cluster_->faults()[FaultKind::kRollback];
    StartAfter(down, index);
  });
}

void Chaos::SwapDisks() {
  const size_t one = rng_.Below(cluster_->size()), other = rng_.Below(cluster_->size());
  if (one == other) return;
  const Duration down = Length(plan_.crash_max);
  Say(fmt::format("nodes {} and {} get each other's disk, back in {} ms", one, other, down.count() / 1000));
  for (const size_t index : {one, other}) {
    if (cluster_->node(index).running()) cluster_->node(index).Crash();
  }
  cluster_->node(one).disk().SwapContents(cluster_->node(other).disk());
  ++cluster_->faults()[FaultKind::kDiskSwap];
  StartAfter(down, one);
  StartAfter(down, other);
}

}  // namespace dynamo::sim
