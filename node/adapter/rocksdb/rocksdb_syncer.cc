#include "node/adapter/rocksdb/rocksdb_syncer.h"

#include <fmt/format.h>

#include <algorithm>
#include <future>
#include <utility>

#include "node/adapter/rocksdb/rocksdb_status.h"

namespace dynamo {
namespace {

constexpr std::chrono::milliseconds kSpaceCheckInterval(100);

}  // namespace

RocksdbSyncer::RocksdbSyncer(SyncerSettings settings, rocksdb::DB* db, StoreHealth* health, const LogWatch* watch,
                             Metrics* metrics)
    : settings_(settings),
      db_(db),
      health_(health),
      watch_(watch),
      sync_latency_(&metrics->histogram("dynamo_storage_sync_seconds", "Duration of a sync of the write-ahead log")),
      free_bytes_(&metrics->gauge("dynamo_storage_free_bytes", "Free space on the disk with the data directory")) {
  // A node that starts on a full disk must not take values for a moment.
  CheckSpace();
  next_space_check_ = {};
  thread_ = std::thread([this] { Run(); });
}

RocksdbSyncer::~RocksdbSyncer() {
  {
    std::lock_guard lock(mutex_);
    stop_ = true;
  }
  wake_.notify_all();
  thread_.join();
}

void RocksdbSyncer::Request(std::function<void()> done) {
  {
    std::lock_guard lock(mutex_);
    requests_.push_back(std::move(done));
    if (busy_) return;  // The thread checks for requests after the current sync.
  }
  wake_.notify_all();
}

void RocksdbSyncer::ScheduleIntervalSync() {
  if (dirty_.exchange(true) || settings_.interval == Duration::zero()) return;
  {
    std::lock_guard lock(mutex_);
    dirty_deadline_ = Clock::now() + settings_.interval;
  }
  wake_.notify_all();
}

void RocksdbSyncer::Wake() {
  {
    std::lock_guard lock(mutex_);
    next_recovery_ = Clock::now() + settings_.recovery_interval;
  }
  wake_.notify_all();
}

bool RocksdbSyncer::MustSync(Clock::time_point now) const {
  return !health_->out_of_space() && (!requests_.empty() || now >= dirty_deadline_);
}

void RocksdbSyncer::WaitForWork(std::unique_lock<std::mutex>& lock) {
  while (!stop_) {
    const auto now = Clock::now();
    if (health_->stopped()) {
      wake_.wait(lock);
    } else if (MustSync(now) || now >= NextLookAtSpace()) {
      return;
    } else {
      wake_.wait_until(lock,
                       health_->out_of_space() ? NextLookAtSpace() : std::min(dirty_deadline_, NextLookAtSpace()));
    }
  }
}

void RocksdbSyncer::Run() {
  std::unique_lock lock(mutex_);
  for (;;) {
    WaitForWork(lock);
    if (stop_) return;
    if (!health_->low_on_space() || Clock::now() < next_recovery_) {
      if (MustSync(Clock::now())) SyncRound(lock);
      lock.unlock();
      CheckSpace();
      TryIdleDisk();
      lock.lock();
      continue;
    }
    lock.unlock();
    TryRecover();
    TryIdleDisk();
    lock.lock();
    next_recovery_ = Clock::now() + settings_.recovery_interval;
  }
}

void RocksdbSyncer::SyncRound(std::unique_lock<std::mutex>& lock) {
  std::vector<std::function<void()>> served = std::exchange(requests_, {});
  dirty_deadline_ = Clock::time_point::max();
  busy_ = true;
  lock.unlock();
  const std::optional<uint64_t> synced = SyncNow();
  if (synced && !served.empty()) {
    requested_sequence_ = *synced;
    for (const auto& done : served) done();
  }
  lock.lock();
  busy_ = false;
  if (synced) return;
  // The disk is full. The writes are in memory and partly in the log; their callers wait until the store is
  // writable again and synced.
  served.insert(served.end(), std::make_move_iterator(requests_.begin()), std::make_move_iterator(requests_.end()));
  requests_ = std::move(served);
}

std::optional<uint64_t> RocksdbSyncer::SyncNow() {
  dirty_.store(false);
  const auto start = Clock::now();
  const rocksdb::SequenceNumber covered = db_->GetLatestSequenceNumber();
  const rocksdb::Status status = stalls_.Watch([this] { return db_->SyncWAL(); });
  last_sync_ = Clock::now();
  sync_latency_->Record(std::chrono::duration_cast<Duration>(last_sync_ - start));
  if (status.ok()) {
    watch_->OnSynced(covered);
    return covered;
  }
  if (!health_->out_of_space()) health_->Stop(ToError(status, "sync the write-ahead log").message);
  return std::nullopt;
}

// Without it, an idle node would pass for healthy until another one is stopped.
void RocksdbSyncer::TryIdleDisk() {
  if (Clock::now() < last_sync_ + settings_.stall_after / 2) return;
  stalls_.Watch([this] {
    watch_->Touch();
    return true;
  });
  last_sync_ = Clock::now();
}

std::optional<FreeSpace> RocksdbSyncer::MeasureSpace() {
  const std::optional<FreeSpace> space = stalls_.Watch([this] { return FreeSpace::Of(db_); });
  if (!space) return std::nullopt;
  free_bytes_->Set(static_cast<int64_t>(space->free_bytes));
  if (space->spare_bytes() <= settings_.free_bytes_min / 4) {
    reserve_level_ = ReserveLevel::kUsedUp;
  } else if (space->spare_bytes() <= settings_.free_bytes_min / 2) {
    reserve_level_ = ReserveLevel::kLow;
  } else {
    reserve_level_ = ReserveLevel::kAmple;
  }
  return space;
}

void RocksdbSyncer::CheckSpace() {
  next_idle_check_ = Clock::now() + settings_.idle_check_interval;
  if (Clock::now() < next_space_check_) return;
  // On a full disk little may be written between two checks.
  next_space_check_ = Clock::now() + (health_->low_on_space() ? kSpaceCheckInterval / 10 : kSpaceCheckInterval);
  const std::optional<FreeSpace> space = MeasureSpace();
  if (space && space->free_bytes < settings_.free_bytes_min) {
    health_->MarkReadOnly(
        fmt::format("{} bytes are free on the disk, the minimum is {}", space->free_bytes, settings_.free_bytes_min));
  }
}

void RocksdbSyncer::TryRecover() {
  const std::optional<FreeSpace> space = MeasureSpace();
  const bool has_space = !space || space->free_bytes >= 2 * settings_.free_bytes_min;
  // A store that stays read-only still stores votes and the topology once it is resumed, and only then frees space.
  const bool flush_fits = has_space || space->spare_bytes() > settings_.free_bytes_min / 16;
  if (health_->out_of_space() && flush_fits) Resume();
  if (has_space) health_->MarkRecovered();
}

void RocksdbSyncer::Resume() {
  uint64_t in_memory = 0;
  db_->GetAggregatedIntProperty(rocksdb::DB::Properties::kNumEntriesActiveMemTable, &in_memory);
  if (health_->log_torn() && in_memory == 0) {
    // With atomic flushes and nothing to flush, RocksDB would keep the torn log and append to it.
    return health_->Stop("there is space again, but RocksDB does not resume: it would keep a torn log");
  }
  // Flushes the memtables and starts a new log, so the torn one is no longer needed.
  std::future<rocksdb::Status> resumed = std::async(std::launch::async, [this] { return db_->Resume(); });
  if (resumed.wait_for(settings_.recovery_max) != std::future_status::ready) {
    // RocksDB 7 abandons a flush that was about to start when the disk became full, and Resume waits for it.
    health_->Stop(fmt::format("there is space again, but RocksDB does not resume within {} s",
                              std::chrono::duration_cast<std::chrono::seconds>(settings_.recovery_max).count()));
  }
  if (resumed.get().ok()) health_->MarkResumed();
}

}  // namespace dynamo
