// Classification of RocksDB's I/O errors, and the resulting state of the store.
#pragma once

#include <rocksdb/listener.h>

#include <atomic>
#include <functional>
#include <mutex>
#include <string>
#include <vector>

#include "common/base/log.h"
#include "common/base/metrics.h"

namespace dynamo {

// Classifies errors where they occur:
//  - no space: the store is read-only until MarkRecovered, as it is when little space is left and RocksDB itself
//    still writes. A compaction that lacks space gives back what it has taken, so RocksDB goes on writing;
//  - another failed write or sync: calls `stop`, once. After a failed fsync the kernel may have dropped the pages,
//    and a second fsync would report success: only a restart reads what is really on the disk;
//  - corruption or a failed read in a compaction: RocksDB rejects all writes from then on. Calls `stop` if the next
//    start will drop the damaged table; otherwise the node continues to serve reads;
//  - a sync that does not return: the store refuses writes until it has returned. A restart would hang as well.
// Thread-safe.
class StoreHealth final : public rocksdb::EventListener {
 public:
  // `stop` ends the process. If it returns, as in tests, the store keeps its state and never answers pending syncs.
  StoreHealth(Logger log, Metrics* metrics, std::function<void(const std::string& why)> stop);

  // The free space is below the reserve, so only writes that need no space pass.
  bool low_on_space() const { return read_only_.load(std::memory_order_acquire); }
  // RocksDB itself ran out of space, and writes nothing until it is resumed.
  bool out_of_space() const { return out_of_space_.load(std::memory_order_acquire); }
  // The last record in RocksDB's log is incomplete.
  bool log_torn() const { return log_torn_.load(std::memory_order_acquire); }
  bool stopped() const { return stopped_.load(std::memory_order_acquire); }
  // A sync has not returned for long.
  bool stalled() const { return stalled_.load(std::memory_order_acquire); }
  // The disk is stalled, or RocksDB rejects writes since a compaction met damage.
  bool refuses_writes() const { return stalled() || refuses_writes_.load(std::memory_order_acquire); }
  // For compactions. A store that is read-only because space is low needs them most.
  bool MayWrite() const { return !out_of_space() && !stopped() && !refuses_writes(); }

  // Calls `call` once, when blocked writes may continue: a flush or a compaction has ended or failed.
  void OnceWritersGo(std::function<void()> call);
  void LetWritersGo();

  // `call` receives the read errors of compactions and returns whether the next start will drop the damaged table.
  // Set it before the database is opened.
  void set_on_damage(std::function<bool(const rocksdb::Status&)> call) { on_damage_ = std::move(call); }
  // Called when the store becomes read-only. A replaced callback is not called any more.
  void set_on_read_only(std::function<void()> call);
  void MarkReadOnly(const std::string& why);
  void MarkOutOfSpace(const std::string& why);
  // Ends out_of_space. May be called too early: RocksDB reports an error before it records it, and resuming in between
  // has no effect. The next rejected write then marks the store again.
  void MarkResumed();
  // Ends low_on_space, unless the store is out of space.
  void MarkRecovered();
  void SetStalled(bool stalled);
  void Stop(const std::string& why);

  bool ShouldBeNotifiedOnFileIO() override { return true; }
  void OnIOError(const rocksdb::IOErrorInfo& info) override;
  void OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* error) override;
  void OnStallConditionsChanged(const rocksdb::WriteStallInfo& info) override;
  void OnErrorRecoveryBegin(rocksdb::BackgroundErrorReason reason, rocksdb::Status error, bool* automatic) override;

 private:
  void Classify(rocksdb::BackgroundErrorReason reason, rocksdb::Status* error);
  void BecomeReadOnly(const std::string& why);  // Under mutex_.

  const Logger log_;
  const std::function<void(const std::string&)> stop_;
  std::function<bool(const rocksdb::Status&)> on_damage_;
  std::mutex mutex_;
  std::function<void()> on_read_only_;  // Guarded by mutex_, like the next member.
  std::vector<std::function<void()>> once_writers_go_;
  std::atomic<bool> read_only_{false}, out_of_space_{false}, log_torn_{false};  // Changed under mutex_.
  std::atomic<bool> stopped_{false}, refuses_writes_{false}, stalled_{false};
  Gauge* read_only_gauge_;
  Gauge* failed_gauge_;
};

}  // namespace dynamo
