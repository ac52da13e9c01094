#include "node/adapter/rocksdb/rocksdb_health.h"

#include <fmt/format.h>

#include <utility>

#include "common/base/text.h"
#include "node/adapter/rocksdb/rocksdb_status.h"

namespace dynamo {
namespace {

bool Reads(rocksdb::FileOperationType operation) {
  return operation == rocksdb::FileOperationType::kRead || operation == rocksdb::FileOperationType::kOpen;
}

bool Syncs(rocksdb::FileOperationType operation) {
  return operation == rocksdb::FileOperationType::kSync || operation == rocksdb::FileOperationType::kFsync ||
         operation == rocksdb::FileOperationType::kRangeSync;
}

}  // namespace

StoreHealth::StoreHealth(Logger log, Metrics* metrics, std::function<void(const std::string&)> stop)
    : log_(std::move(log)),
      stop_(std::move(stop)),
      read_only_gauge_(&metrics->gauge("dynamo_storage_read_only", "1 while the disk is full and writes are rejected")),
      failed_gauge_(&metrics->gauge("dynamo_storage_failed",
                                    "1 while the disk has failed or stalled, and all writes are rejected")) {}

void StoreHealth::BecomeReadOnly(const std::string& why) {
  if (read_only_.exchange(true)) return;
  read_only_gauge_->Set(1);
  log_.Error("storage_read_only reason={}", Quoted(why));
  if (on_read_only_) on_read_only_();
}

void StoreHealth::MarkReadOnly(const std::string& why) {
  std::lock_guard lock(mutex_);
  BecomeReadOnly(why);
}

void StoreHealth::MarkOutOfSpace(const std::string& why) {
  std::lock_guard lock(mutex_);
  out_of_space_.store(true, std::memory_order_release);
  BecomeReadOnly(why);
}

void StoreHealth::set_on_read_only(std::function<void()> call) {
  std::lock_guard lock(mutex_);
  on_read_only_ = std::move(call);
}

void StoreHealth::MarkResumed() {
  std::lock_guard lock(mutex_);
  out_of_space_.store(false, std::memory_order_release);
  log_torn_.store(false, std::memory_order_release);
}

void StoreHealth::MarkRecovered() {
  std::lock_guard lock(mutex_);
  if (out_of_space() || !read_only_.exchange(false)) return;
  read_only_gauge_->Set(0);
  log_.Warn("storage_writable_again");
}

void StoreHealth::SetStalled(bool stalled) {
  stalled_.store(stalled, std::memory_order_release);
  failed_gauge_->Set(refuses_writes() || stopped() ? 1 : 0);
  if (stalled) {
    log_.Error("storage_stalled do=\"check the volume: a sync neither ends nor fails\"");
  } else {
    log_.Warn("storage_stall_ended");
  }
}

void StoreHealth::Stop(const std::string& why) {
  if (stopped_.exchange(true)) return;
  failed_gauge_->Set(1);
  log_.Error("storage_stops_the_process reason={}", Quoted(why));
  stop_(why);
}

void StoreHealth::OnIOError(const rocksdb::IOErrorInfo& info) {
  if (Reads(info.operation)) return;  // The reader gets the error.
  const std::string why = fmt::format("{}: {}", info.file_path, info.io_status.ToString());
  // Without space at a sync, earlier writes may be lost.
  if (!IsOutOfSpace(info.io_status) || Syncs(info.operation)) return Stop(why);
  // For other files, the background error that follows says whether RocksDB stops writing.
  if (!info.file_path.ends_with(".log")) return MarkReadOnly(why);
  MarkOutOfSpace(why);
  std::lock_guard lock(mutex_);
  log_torn_.store(true, std::memory_order_release);
}

void StoreHealth::OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* error) {
  Classify(reason, error);
  LetWritersGo();  // Their next attempt returns the error.
}

void StoreHealth::Classify(rocksdb::BackgroundErrorReason reason, rocksdb::Status* error) {
  const std::string why = error->ToString();
  using Reason = rocksdb::BackgroundErrorReason;
  if (IsOutOfSpace(*error) && reason == Reason::kCompaction) {
    // Otherwise RocksDB would stop its flushes, too, and soon store no vote, without which no consistent key is read.
    *error = rocksdb::Status::OK();
    return MarkReadOnly(why);
  }
  if (IsOutOfSpace(*error)) {
    // RocksDB treats two cases as fatal: no space for the next log file, because buffered records might be lost,
    // and an exceeded quota, which it does not recognise. Our records are not buffered: each write goes to the
    // kernel.
    const bool harmless = reason == Reason::kMemTable || !error->IsNoSpace();
    if (harmless && error->severity() == rocksdb::Status::kFatalError)
      *error = rocksdb::Status(*error, rocksdb::Status::kHardError);
    return MarkOutOfSpace(why);
  }
  // A compaction also reads. A permanently unreadable sector must not end the process at every start.
  const bool reads = reason == Reason::kCompaction;
  if (reads ? on_damage_ && on_damage_(*error) : error->IsIOError()) return Stop(why);
  refuses_writes_.store(true, std::memory_order_release);
  failed_gauge_->Set(1);
  log_.Error("storage_refuses_writes reason={}", Quoted(why));
}

void StoreHealth::OnceWritersGo(std::function<void()> call) {
  std::lock_guard lock(mutex_);
  once_writers_go_.push_back(std::move(call));
}

void StoreHealth::LetWritersGo() {
  std::vector<std::function<void()>> calls;
  {
    std::lock_guard lock(mutex_);
    calls.swap(once_writers_go_);
  }
  for (const auto& call : calls) call();
}

void StoreHealth::OnStallConditionsChanged(const rocksdb::WriteStallInfo& info) {
  if (info.condition.cur != rocksdb::WriteStallCondition::kStopped) LetWritersGo();
}

void StoreHealth::OnErrorRecoveryBegin(rocksdb::BackgroundErrorReason, rocksdb::Status, bool* automatic) {
  // The syncer resumes instead, at its own interval.
  *automatic = false;
}

}  // namespace dynamo
