#include "tests/sim/disk.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "node/core/values/encoded_value.h"
#include "node/core/version/object.h"
#include "node/core/version/object_key.h"
#include "node/env/space_need.h"
#include "node/env/sst_files_dropped.h"

namespace dynamo::sim {
namespace {

void FlipBit(Bytes& bytes, uint64_t bit) { bytes[bit / 8] = static_cast<char>(bytes[bit / 8] ^ (1 << (bit % 8))); }

// The newest version of a key that is written or deleted is in another table.
void LeaveOut(ColumnFamily family, const WriteOps& ops, std::set<Bytes>& keys) {
  for (const WriteOp& op : ops) {
    if (op.family == family) keys.erase(op.key);
  }
}

bool IsOfMemoryType(const WriteOp& op) {
  if (op.family != ColumnFamily::kObjects) return false;
  const Result<ObjectKey> key = ParseStorageKey(op.key);
  return key && key->type.ends_with("-memory");
}

uint64_t BytesOf(const WriteOps& ops) {
  uint64_t bytes = 0;
  for (const WriteOp& op : ops) bytes += op.key.size() + op.value.size();
  return bytes;
}

}  // namespace

SimDisk::SimDisk(SimWorld* world, Rng rng, SimDiskConfig config) : world_(world), rng_(rng), config_(config) {}

void SimDisk::ApplyTo(Families& families, const WriteOps& ops) const {
  for (const WriteOp& op : ops) {
    Family& family = families[static_cast<size_t>(op.family)];
    switch (op.kind) {
      case WriteOp::Kind::kAppend:
      case WriteOp::Kind::kPut: family[op.key] = op.value; break;
      case WriteOp::Kind::kDelete: family.erase(op.key); break;
    }
  }
}

SimDisk::LogIndex SimDisk::Apply(const WriteOps& ops) {
  for (const WriteOp& op : ops) ++written_ops_[static_cast<size_t>(op.family)];
  ApplyTo(applied_, ops);
  for (Contents::Block& block : contents_.rotten) LeaveOut(block.family, ops, block.applied);
  Compact();
  log_.push_back(ops);
  if (config_.bug == PortBug::kMemoryTypesNotLogged) std::erase_if(log_.back(), IsOfMemoryType);
  SyncInTheBackground();
  if (watch_.visible) watch_.visible(ops);
  return log_end();
}

void SimDisk::TakeOver(const WriteOps& ops) {
  ApplyTo(applied_, ops);
  for (Contents::Block& block : contents_.rotten) LeaveOut(block.family, ops, block.applied);
  std::set<std::pair<ColumnFamily, Bytes>> keys;
  for (const WriteOp& op : ops) keys.emplace(op.family, op.key);
  for (WriteOps& logged : log_) {
    std::erase_if(logged, [&keys](const WriteOp& op) { return keys.contains({op.family, op.key}); });
  }
  if (watch_.visible) watch_.visible(ops);
  MakeDurable(ops);
}

void SimDisk::MakeDurable(const WriteOps& ops) {
  ApplyTo(durable_, ops);
  ++contents_.position;
  for (Contents::Block& block : contents_.rotten) LeaveOut(block.family, ops, block.durable);
  if (watch_.durable) watch_.durable(ops);
}

void SimDisk::Compact() {
  if (!contents_.rotten.empty() && rng_.Chance(config_.compactions)) refuses_writes_ = true;
}

void SimDisk::SyncInTheBackground() {
  if (config_.sync_interval == Duration(0) || std::exchange(background_sync_due_, true)) return;
  world_->At(process_, world_->now() + config_.sync_interval, [this] {
    background_sync_due_ = false;
    Sync([] {});
  });
}

void SimDisk::Sync(std::function<void()> done) {
  waiting_.push_back(std::move(done));
  StartSyncIfAwaited();
}

void SimDisk::StartSyncIfAwaited() {
  if (!waiting_.empty() && !syncing_ && !full_ && !stalled_since_) StartSync();
}

void SimDisk::SetFull(bool full) {
  full_ = full;
  StartSyncIfAwaited();
}

void SimDisk::SetStalled(bool stalled) {
  stalled_since_ = stalled ? std::optional(stalled_since_.value_or(world_->now())) : std::nullopt;
  StartSyncIfAwaited();
}

// Sooner than a real store, so that most stalls of a run are noticed.
bool SimDisk::is_known_stalled() const {
  return stalled_since_ && world_->now() >= *stalled_since_ + std::chrono::seconds(2);
}

ReserveLevel SimDisk::reserve_level() const {
  if (full_ || tombstone_bytes_left_ == 0) return ReserveLevel::kUsedUp;
  const bool is_low = tombstone_bytes_left_ && *tombstone_bytes_left_ < tombstone_bytes_given_ / 2;
  return is_low ? ReserveLevel::kLow : ReserveLevel::kAmple;
}

void SimDisk::CountDecidedTombstones(const WriteOps& ops) {
  for (const WriteOp& op : ops) {
    if (op.kind != WriteOp::Kind::kPut || !DeletesData(op)) continue;
    const uint64_t bytes = op.key.size() + op.value.size();
    const uint64_t covered = std::min(bytes, *tombstone_bytes_left_);
    *tombstone_bytes_left_ -= covered;
    overdrawn_bytes_ += bytes - covered;
  }
}

bool SimDisk::TakeSpaceFor(const WriteOps& ops) {
  if (full_) return false;
  if (!tombstone_bytes_left_) return true;
  const SpaceNeed need = SpaceNeedOf(ops);
  if (need == SpaceNeed::kNone) CountDecidedTombstones(ops);
  if (need != SpaceNeed::kTombstones) return need == SpaceNeed::kNone;
  const uint64_t bytes = BytesOf(ops);
  if (config_.bug == PortBug::kDeletesNeedSpace || bytes > *tombstone_bytes_left_) return false;
  *tombstone_bytes_left_ -= bytes;
  return true;
}

Duration SimDisk::Occupy(uint64_t bytes) {
  if (config_.bytes_per_second == 0) return {};
  constexpr uint64_t kMicros = 1'000'000;
  busy_until_ = std::max(busy_until_, world_->now()) +
                Duration(static_cast<int64_t>(bytes * kMicros / config_.bytes_per_second)) * slowness_;
  return busy_until_ - world_->now();
}

void SimDisk::StartSync() {
  syncing_ = true;
  served_ = std::exchange(waiting_, {});
  if (std::exchange(fail_next_sync_, false)) {
    // Without a call to the waiting writers: none of their writes may be acknowledged.
    ++failed_syncs_;
    if (sync_failed_) sync_failed_();
    return;
  }
  uint64_t bytes = 0;
  if (config_.bytes_per_second > 0) {
    for (const WriteOps& ops : log_) bytes += BytesOf(ops);
  }
  const Duration latency = DrawLatency(config_.sync_min, config_.sync_max) + Occupy(bytes);
  world_->At(process_, world_->now() + latency, [this, end = log_end()] { FinishSync(end); });
}

void SimDisk::FinishSync(LogIndex end) {
  for (; log_begin_ < end; ++log_begin_) {
    MakeDurable(log_.front());
    log_.pop_front();
  }
  syncing_ = false;
  for (auto& done : std::exchange(served_, {})) done();
  StartSyncIfAwaited();
}

void SimDisk::Crash() {
  DYNAMO_CHECK(!world_->alive(process_));
  syncing_ = false;
  background_sync_due_ = false;
  served_.clear();
  waiting_.clear();
  // All survives if only the process died. After a loss of power nothing does, or a part.
  const uint64_t draw = rng_.Below(4);
  const size_t survive = draw == 0 ? log_.size() : draw == 1 ? rng_.Below(log_.size() + 1) : 0;
  for (size_t i = 0; i < survive; ++i) MakeDurable(log_[i]);
  // The batch after the last surviving one may be torn.
  if (survive < log_.size() && rng_.Chance(0.5)) ++torn_batches_;
  lost_batches_ += log_.size() - survive;
  Lose(survive);
  log_begin_ = log_end();
  log_.clear();
  refuses_writes_ = false;
}

// Drops the state in memory, and with it the batches from `first` on, which are on no stable storage.
void SimDisk::Lose(size_t first) {
  std::set<std::pair<ColumnFamily, Bytes>> lost;
  for (size_t i = first; i < log_.size(); ++i) {
    for (const WriteOp& op : log_[i]) lost.insert({op.family, op.key});
  }
  const Families before = std::exchange(applied_, durable_);
  for (const auto& [family, key] : lost) {
    const Family& had = before[static_cast<size_t>(family)];
    const auto was = had.find(key);
    if (watch_.forgotten && was != had.end()) watch_.forgotten(family, key, was->second);
  }
  for (Contents::Block& block : contents_.rotten) {
    const std::set<Bytes> known = std::exchange(block.applied, block.durable);
    for (const Bytes& key : block.applied) {
      // The newer version, which was readable, is lost.
      if (!known.contains(key) && watch_.spoiled) watch_.spoiled(block.family, key);
    }
  }
}

bool SimDisk::DrawReadError() {
  if (read_errors_ == 0 || !rng_.Chance(read_errors_)) return false;
  ++failed_reads_;
  return true;
}

void SimDisk::Wipe() {
  DYNAMO_CHECK(!world_->alive(process_));
  applied_ = durable_ = {};
  contents_ = {};
  contents_.lost = true;
  if (watch_.replaced) watch_.replaced();
}

void SimDisk::Renew() {
  DYNAMO_CHECK(!world_->alive(process_));
  applied_ = durable_ = {};
  contents_ = {};
  if (watch_.replaced) watch_.replaced();
}

void SimDisk::RestoreSnapshot() {
  DYNAMO_CHECK(!world_->alive(process_) && contents_.snapshot);
  applied_ = durable_ = *contents_.snapshot;
  contents_.position = contents_.snapshot_position;
  contents_.flipped.clear();
  contents_.rotten.clear();
  contents_.lost = true;
  if (watch_.replaced) watch_.replaced();
}

void SimDisk::NoticeLostLog() {
  ChangeOffline({{WriteOp::Kind::kPut, ColumnFamily::kMeta, kRolledBackKey, "1"}});
  SetLossIsEvident();
}

void SimDisk::EraseIfOrdered() {
  if (!contents_.kept_after_erasure) return;
  WriteOps ops;
  for (const auto& [key, value] : *contents_.kept_after_erasure)
    ops.push_back({WriteOp::Kind::kPut, ColumnFamily::kMeta, key, value});
  ++erasures_;
  Renew();
  ChangeOffline(ops);
}

void SimDisk::SwapContents(SimDisk& other) {
  DYNAMO_CHECK(!world_->alive(process_) && !world_->alive(other.process_));
  std::swap(applied_, other.applied_);
  std::swap(durable_, other.durable_);
  std::swap(contents_, other.contents_);
  if (watch_.replaced) watch_.replaced();
  if (other.watch_.replaced) other.watch_.replaced();
}

bool SimDisk::SpoilOne() {
  Family& objects = applied_[static_cast<size_t>(ColumnFamily::kObjects)];
  if (objects.empty()) return false;
  const auto victim = std::next(objects.begin(), static_cast<ptrdiff_t>(rng_.Below(objects.size())));
  if (contents_.flipped.contains(victim->first)) return false;
  const uint64_t bit = rng_.Below(victim->second.size() * 8);
  Family& platter = durable_[static_cast<size_t>(ColumnFamily::kObjects)];
  const auto twin = platter.find(victim->first);
  if (twin != platter.end() && twin->second == victim->second) FlipBit(twin->second, bit);
  FlipBit(victim->second, bit);
  contents_.flipped[victim->first] = {bit, rng_.Chance(0.5)};
  contents_.spoiled = true;
  if (watch_.spoiled) watch_.spoiled(ColumnFamily::kObjects, victim->first);
  return true;
}

void SimDisk::Rot(ColumnFamily family, Bytes begin, Bytes end) {
  Contents::Block block{family, std::move(begin), std::move(end), {}, {}};
  const Family& platter = durable_[static_cast<size_t>(family)];
  const auto last = block.end.empty() ? platter.end() : platter.lower_bound(block.end);
  for (auto item = platter.lower_bound(block.begin); item != last; ++item) block.durable.insert(item->first);
  block.applied = block.durable;
  for (const WriteOps& ops : log_) LeaveOut(family, ops, block.applied);
  contents_.spoiled = true;
  if (watch_.spoiled) {
    for (const Bytes& key : block.applied) watch_.spoiled(family, key);
  }
  contents_.rotten.push_back(std::move(block));
}

bool SimDisk::HasRotten(ColumnFamily family, const Bytes& begin, const Bytes& end) const {
  return std::ranges::any_of(contents_.rotten, [&](const Contents::Block& block) {
    return block.family == family && (end.empty() || block.begin < end) && (block.end.empty() || begin < block.end);
  });
}

void SimDisk::ChangeOffline(const WriteOps& ops) {
  DYNAMO_CHECK(!world_->alive(process_));
  ApplyTo(applied_, ops);
  ApplyTo(durable_, ops);
}

void SimDisk::DropRotten() {
  if (!contents_.rotten.empty()) {
    const WriteOps mark{{WriteOp::Kind::kPut, ColumnFamily::kMeta, kSstFilesDroppedKey, {}}};
    ApplyTo(applied_, mark);
    ApplyTo(durable_, mark);
  }
  for (const Contents::Block& block : std::exchange(contents_.rotten, {})) {
    for (const Bytes& key : block.durable) {
      for (Families* families : {&applied_, &durable_}) {
        Family& family = (*families)[static_cast<size_t>(block.family)];
        family.erase(key);
        if (block.family == ColumnFamily::kElements) family.erase(FirstRecordAt(key));
      }
    }
  }
}

bool SimDisk::EngineRefuses(ColumnFamily family, const Bytes& key) const {
  const auto holds = [&](const Contents::Block& block) {
    return block.family == family && block.applied.contains(key);
  };
  if (std::ranges::any_of(contents_.rotten, holds)) return true;
  if (contents_.flipped.empty() || family != ColumnFamily::kObjects) return false;
  const auto flip = contents_.flipped.find(key);
  if (flip == contents_.flipped.end() || !flip->second.engine_finds) return false;
  const auto stored = applied(family).find(key);
  return stored != applied(family).end() && !IsIntact(stored->second);
}

void SimDisk::Mend() {
  contents_.rotten.clear();
  for (const auto& [key, flip] : std::exchange(contents_.flipped, {})) {
    for (Families* families : {&applied_, &durable_}) {
      Family& objects = (*families)[static_cast<size_t>(ColumnFamily::kObjects)];
      const auto found = objects.find(key);
      // An object that decodes was written after the flip.
      if (found != objects.end() && !IsIntact(found->second)) FlipBit(found->second, flip.bit);
    }
  }
}

}  // namespace dynamo::sim
